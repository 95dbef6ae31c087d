//! The kinds of fault that a property test can enable or disable.

use rehearsal_scenarios::schedule::Kind;
use rehearsal_sim::plan::{
    Change, DiskFault, Fault, NetworkChange, Occurrence, PlannedFault, When,
};

/// A kind of fault that [`Scenarios`](super::scenarios::Scenarios) generates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum FaultKind {
    /// One, several or all nodes of a role crash at a random time.
    Crash,
    /// A node crashes right after it sends a message of a random kind.
    CrashAfterSend,
    /// A node crashes while its disk syncs.
    CrashDuringSync,
    /// Nodes are paused, and their monotonic clocks stop.
    Pause,
    /// Disks stall, so that no sync completes.
    DiskStall,
    /// Two groups of nodes cannot communicate.
    Partition,
    /// Messages between two groups are dropped in one direction.
    OneWay,
    /// Some or all links lose messages. The loss may be limited to certain message kinds.
    Loss,
    /// Messages are held back, reordered or delivered much later. If the network duplicates
    /// messages, the duplicates can be delayed too.
    Latency,
    /// A timer fires early. This is off by default, because it breaks protocols that rely on leases.
    EarlyTimer,
    /// Messages arrive twice, because of a fault or of the generated network.
    Duplication,
    /// The generated network delivers the messages on a link out of order. Without this, links are
    /// FIFO even under a `Latency` fault.
    Reordering,
    /// The generated network loses up to 20 % of all messages throughout the run.
    BackgroundLoss,
    /// A crash keeps some of the unsynced writes, and may tear the last one.
    TornWrite,
}

impl FaultKind {
    /// The kinds that are enabled by default.
    pub(super) const ALL: &[Self] = &[
        Self::Crash,
        Self::CrashAfterSend,
        Self::CrashDuringSync,
        Self::Pause,
        Self::DiskStall,
        Self::Partition,
        Self::OneWay,
        Self::Loss,
        Self::Latency,
    ];

    /// The kinds that the generated network and disk have. They are enabled by default too.
    pub(super) const CONDITIONS: &[Self] =
        &[Self::Duplication, Self::Reordering, Self::BackgroundLoss, Self::TornWrite];

    /// The schedule generator's finer-grained fault kinds that belong to this kind.
    pub(super) fn parts(self) -> &'static [Kind] {
        match self {
            Self::Crash => &[Kind::Crash, Kind::CrashOfMany],
            Self::CrashAfterSend => &[Kind::CrashAfterSend],
            Self::CrashDuringSync => &[Kind::CrashDuringSync],
            Self::Pause => &[Kind::Pause],
            Self::DiskStall => &[Kind::DiskStall],
            Self::Partition => &[Kind::Partition, Kind::Bridge],
            Self::OneWay => &[Kind::OneWay],
            Self::Loss => &[Kind::Drop, Kind::Loss],
            Self::Latency => &[Kind::Clog, Kind::Swizzle, Kind::Delay, Kind::Jitter],
            Self::EarlyTimer => &[Kind::Fire],
            Self::Duplication | Self::Reordering | Self::BackgroundLoss | Self::TornWrite => &[],
        }
    }

    pub(super) fn of(planned: &PlannedFault) -> Option<Self> {
        Some(match (&planned.fault, &planned.when) {
            (Fault::Crash(_), When::On(trigger)) => match trigger.occurrence {
                Occurrence::Sent { .. } => Self::CrashAfterSend,
                Occurrence::SyncBegins { .. } => Self::CrashDuringSync,
                _ => Self::Crash,
            },
            (Fault::Crash(_) | Fault::PowerOff(_) | Fault::CrashLoop { .. }, _) => Self::Crash,
            (Fault::Pause(_), _) => Self::Pause,
            (Fault::Disk { fault: DiskFault::Stall, .. }, _) => Self::DiskStall,
            (Fault::Partition(_), _) => Self::Partition,
            (Fault::OneWay { .. }, _) => Self::OneWay,
            (Fault::Loss(_) | Fault::Weather(NetworkChange { change: Change::Loss(_), .. }), _) => {
                Self::Loss
            }
            (
                Fault::Latency(_)
                | Fault::Weather(NetworkChange { change: Change::Latency(_), .. }),
                _,
            ) => Self::Latency,
            (Fault::Weather(NetworkChange { change: Change::Clog, .. }), _) => Self::Latency,
            (Fault::Fire { .. }, _) => Self::EarlyTimer,
            _ => return None,
        })
    }

    pub(super) fn is_node_fault(self) -> bool {
        !matches!(
            self,
            Self::Partition | Self::OneWay | Self::Loss | Self::Latency | Self::EarlyTimer
        )
    }
}
