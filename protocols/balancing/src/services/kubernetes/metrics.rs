//! Turns a pod's cumulative usage into utilization, like metrics-server.

use super::Usage;

/// What the autoscaler knows about one pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Reading {
    /// The pod has not been ready for a whole measurement interval.
    #[default]
    Unready,
    /// The pod did not report during the last interval.
    Missing,
    /// The utilization of its cores and of its workers, in millionths.
    Measured([u64; 2]),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Meter {
    pub(super) latest: Option<Usage>,
    /// The latest report at the time of the previous scrape.
    scraped: Option<Usage>,
    pub(super) reading: Reading,
}

impl Meter {
    /// The meter of a pod that has been ready and unused since the start of the run.
    pub(super) fn initial() -> Meter {
        Meter { latest: None, scraped: Some(Usage::default()), reading: Reading::Unready }
    }

    pub(super) fn scrape(&mut self) {
        let Some(end) = self.latest else { return };
        self.reading = match self.scraped.replace(end).filter(|start| start.since == end.since) {
            None => Reading::Unready,
            Some(start) if end.uptime <= start.uptime => Reading::Missing,
            Some(start) => Reading::Measured([0, 1].map(|resource| {
                let busy = end.busy[resource].0.saturating_sub(start.busy[resource].0);
                (u128::from(busy) * 1_000_000 / u128::from((end.uptime - start.uptime).0)) as u64
            })),
        };
    }
}

/// The measured utilizations of one resource: 0 for cores, and 1 for workers.
pub(super) fn measured(readings: &[Reading], resource: usize) -> impl Iterator<Item = u64> + Clone {
    readings.iter().filter_map(move |reading| match reading {
        Reading::Measured(values) => Some(values[resource]),
        _ => None,
    })
}
