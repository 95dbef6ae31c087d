//! Cases in which this model is known to behave differently from Kafka. Nodes record them as gauges,
//! and the headline lists them.

use rehearsal_sim::assessment::Assessment;

use super::Fx;

#[derive(Clone, Copy)]
pub(super) enum Limit {
    FullBuffer,
    RecordSize,
    SessionTimeout,
    InternalReplicas,
    RetentionBehindTransaction,
}

/// The gauge and the warning of each limit, in the order of the variants.
const LIMITS: [(&str, &str); 5] = [
    ("limit_full_buffer", "sends failed on a full buffer, where Kafka's producer would block"),
    ("limit_record_size", "records were accepted that exceed Kafka's default size limit"),
    ("limit_session_timeout", "a consumer joined with a session timeout that Kafka refuses"),
    ("limit_internal_replicas", "an internal topic was used that needs more brokers"),
    ("limit_retention", "an open transaction delayed retention, which it does not in Kafka"),
];

impl Limit {
    pub(super) fn record_if(self, is_reached: bool, fx: &mut Fx<'_>) {
        if is_reached {
            fx.gauge(LIMITS[self as usize].0, 1);
        }
    }
}

/// Adds the limits that the run reached to its headline.
pub fn warn_of_limits(run: &mut Assessment) {
    for (gauge, text) in LIMITS {
        if run.metric(&format!("{gauge}_max")) > 0 {
            run.warn(&format!("model limit: {text}"));
        }
    }
}
