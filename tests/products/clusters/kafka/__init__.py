"""Records Apache Kafka."""
