"""Runs `hadoop` scenarios on HDFS."""
