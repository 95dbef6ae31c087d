"""Records `dataflow` scenarios, and `pipeline` scenarios that use Flink, on a standalone Flink cluster."""
