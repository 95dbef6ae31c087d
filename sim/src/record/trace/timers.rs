//! The next timer of each node over time, which the replay draws as a countdown.

/// A limit on the memory that a long run uses for countdowns.
const MAX_COUNTDOWNS: usize = 200_000;
/// A timer that is reset within this fraction of its duration extends the previous countdown.
const MERGE_DIVISOR: u64 = 16;

/// From `at_ns` on, a node's next timer is `timer`. Not a stable API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Countdown {
    /// The node's index.
    pub node: u32,
    /// The simulated time at which the countdown starts.
    pub at_ns: u64,
    /// The timer's kind, and the simulated time at which it is due. `None` if no timer is armed.
    pub timer: Option<(&'static str, u64)>,
}

/// Collects the countdowns of a run in order of their start.
#[derive(Debug, Default)]
pub(crate) struct CountdownLog {
    pub(crate) all: Vec<Countdown>,
    /// For each node, the index of its latest countdown.
    latest: Vec<Option<usize>>,
}

impl CountdownLog {
    pub(crate) fn is_full(&self) -> bool {
        self.all.len() >= MAX_COUNTDOWNS
    }

    pub(crate) fn add(&mut self, new: Countdown) {
        let node = new.node as usize;
        self.latest.resize(self.latest.len().max(node + 1), None);
        match (self.latest[node].map(|index| &mut self.all[index]), new.timer) {
            (None, None) => return,
            (Some(old), _) if old.timer == new.timer => return,
            (Some(old), Some((kind, due)))
                if old.timer.is_some_and(|(old_kind, _)| old_kind == kind)
                    && new.at_ns - old.at_ns < due.saturating_sub(old.at_ns) / MERGE_DIVISOR =>
            {
                old.timer = new.timer;
                return;
            }
            _ => {}
        }
        self.latest[node] = Some(self.all.len());
        self.all.push(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_visible_changes_are_kept() {
        let mut log = CountdownLog::default();
        let election = |due| Some(("Election", due));
        for (at_ns, timer) in [
            (0, None),
            (0, election(200)),
            (1, election(260)),
            (30, election(260)),
            (50, election(220)),
            (60, None),
        ] {
            log.add(Countdown { node: 2, at_ns, timer });
        }
        let kept: Vec<_> = log.all.iter().map(|one| (one.at_ns, one.timer)).collect();
        assert_eq!(kept, [(0, election(260)), (50, election(220)), (60, None)]);
    }
}
