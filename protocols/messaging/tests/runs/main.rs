//! Runs each protocol in the engine: without faults, with faults, and with its planted bugs.

mod family;
mod kafka;
mod kafka_4;
mod kafka_operations;
mod work_queue;
