//! The standard names of this protocol's items, and hints for unknown keys.

use rehearsal_sim::vocabulary::Vocabulary;

pub(super) const VOCABULARY: Vocabulary = Vocabulary {
    roles: &[("outlet", "sink"), ("outlets", "sinks")],
    properties: &[
        ("rows_as_written", "expected_output"),
        ("watermark_is_the_least", "minimum_watermark"),
    ],
    messages: &[
        ("Hello", "RequestRegistration"),
        ("Here", "Heartbeat"),
        ("Go", "Start"),
        ("Going", "Running"),
        ("Saved", "CheckpointAck"),
        ("Reached", "Watermark"),
        ("Slowest", "MinWatermark"),
        ("Lost", "TaskFailed"),
        ("Kept", "PutAck"),
        ("Got", "GetResponse"),
        ("Forget", "Discard"),
        ("Judge", "CheckOutput"),
        ("Judged", "OutputChecked"),
        ("Ask", "Lookup"),
        ("Answer", "LookupResponse"),
    ],
    timers: &[
        ("Beat", "Heartbeat"),
        ("Ring", "ProcessingTime"),
        ("Repeat", "Retry"),
        ("Again", "Deadline"),
    ],
    keywords: &[
        "flink",
        "stream",
        "streams",
        "streaming",
        "stream-processing",
        "checkpoint",
        "checkpoints",
        "checkpointing",
        "checkpoint-recovery",
    ],
    hints: &[
        ("checkpoint checkpoints", "checkpointing"),
        ("checkpoint_interval", "checkpointing.interval"),
        ("checkpoint_timeout", "checkpointing.timeout"),
        ("checkpoint_mode guarantee semantics", "checkpointing.mode"),
        ("state state_size state_bytes", "write `state_size = \"200GB\"` in [dataflow.tasks.NAME]"),
        ("taskmanagers task_managers", "cluster.workers"),
        ("jobmanagers job_managers", "cluster.coordinators"),
        ("no_data_loss no_duplicates", "expect.results_exactly_once"),
        (
            "dataflow.rate source_rate input_rate source",
            "write the input rate in the source operator, such as `source = { every = \"1ms\" }` in [dataflow.operators.NAME]",
        ),
        ("parallelism", "write `parallelism = 2` for each operator, in [dataflow.operators.NAME]"),
    ],
    ..Vocabulary::NONE
};
