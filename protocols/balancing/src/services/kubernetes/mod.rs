//! Services that run as Kubernetes Deployments.
//!
//! ```text
//!   control plane --PodSpec--> node: start or delete a pod --PodStatus--> control plane
//!         |                                                  (readiness and usage)
//!         '--Endpoints, after `endpoint_delay`--> callers
//! ```
//!
//! Each node of such a service hosts at most one pod at a time (`pod.rs`). One further node is the
//! control plane (`controller.rs`). It runs the autoscaler (`autoscaler.rs`), which sets the desired
//! number of pods, and the rollout logic (`pods.rs`), which creates and deletes them. Every message
//! carries a whole state and is repeated each second, so a lost one only delays a change.

mod autoscaler;
mod controller;
mod metrics;
mod pod;
mod pods;

use rehearsal_sim::time::{LocalTime, Span};

pub(super) use controller::Controller;
pub(super) use pod::Pod;

/// What the control plane wants on a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct PodSpec {
    /// Identifies the pod. Later pods have higher numbers, and the initial ones have 0.
    number: u32,
    is_deleted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Phase {
    Absent,
    Starting,
    Ready,
    Terminating,
}

/// What a node reports to the control plane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PodStatus {
    number: u32,
    phase: Phase,
    usage: Usage,
}

/// A pod's cumulative use of its resources.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Usage {
    /// When the pod became ready, on its own clock.
    since: LocalTime,
    uptime: Span,
    /// The time for which the average core and the average worker were busy.
    busy: [Span; 2],
}

fn seconds(count: u32) -> Span {
    Span::secs(count.into())
}
