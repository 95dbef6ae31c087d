//! A setting for the time that an application needs per message.

use rehearsal_sim::distribution::{Distribution, Sampler};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::protocol::Protocol;
use rehearsal_sim::time::{Span, SpanRange};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A duration, a range or any other distribution. Its schema is that of [`Distribution`].
#[derive(Clone, Debug)]
pub struct ProcessingTime(Form);

#[derive(Clone, Debug)]
enum Form {
    /// The timer samples a range itself, from its own random stream.
    Range(SpanRange),
    Other(Distribution, Sampler),
}

impl ProcessingTime {
    /// Returns the delay for a timer that fires when one message has been processed.
    pub fn next<P: Protocol>(&self, fx: &mut Effects<'_, P>) -> SpanRange {
        match &self.0 {
            Form::Range(range) => *range,
            Form::Other(_, sampler) => Span(fx.sample(sampler)).into(),
        }
    }

    /// Returns the end of a range, or else the 99.99th percentile. For a mixture, that is the largest
    /// one of its components.
    pub fn longest(&self) -> Span {
        let percentile = |sampler: &Sampler| Span(sampler.draw(u64::MAX / 10_000 * 9_999));
        match &self.0 {
            Form::Range(range) => range.hi,
            Form::Other(Distribution::Mixture(parts), _) => {
                parts.iter().map(|part| percentile(&part.law.compile())).max().unwrap_or_default()
            }
            Form::Other(_, sampler) => percentile(sampler),
        }
    }
}

impl From<Span> for ProcessingTime {
    fn from(span: Span) -> ProcessingTime {
        ProcessingTime(Form::Range(span.into()))
    }
}

impl<'de> Deserialize<'de> for ProcessingTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ProcessingTime, D::Error> {
        Ok(ProcessingTime(match Distribution::deserialize(deserializer)? {
            Distribution::Constant(span) => Form::Range(span.into()),
            Distribution::Uniform { from: lo, to: hi } if lo <= hi => {
                Form::Range(SpanRange { lo, hi })
            }
            other => {
                other.check().map_err(D::Error::custom)?;
                let sampler = other.compile();
                Form::Other(other, sampler)
            }
        }))
    }
}

impl Serialize for ProcessingTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Form::Range(range) => range.serialize(serializer),
            Form::Other(distribution, _) => distribution.serialize(serializer),
        }
    }
}
