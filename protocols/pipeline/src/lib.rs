//! Pipelines for rehearsal: Flink, Kafka Streams and Spark between Kafka topics.

pub mod entries;
mod pipeline;
