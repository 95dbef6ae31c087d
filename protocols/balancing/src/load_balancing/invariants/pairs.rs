//! What observers keep of each backend, for each balancer that tells of it.
//!
//! A request is told of twice, and each time several observers look up the same balancer and the same
//! backend. With a hundred balancers and a thousand backends a look into memory takes longer than all that is
//! reckoned there: what every request needs is kept small and apart, and the rest of the two side by side.

use std::cell::{Cell, OnceCell};

use rehearsal_sim::invariant::{Cluster, Shared};
use rehearsal_sim::protocol::NodeId;

/// What is kept of one balancer and one backend. Each field has one observer that writes it, but for the last
/// four: they belong to the observer of what the balancer's policy promises, and no policy promises two things.
#[derive(Clone, Debug, Default)]
pub(super) struct Pair {
    /// What makes the backend a wrong choice, a bit for each observer: of `none_to_the_down` and
    /// `none_to_the_draining`.
    pub(super) spared: Cell<u8>,
    /// The most requests that it may have at a time, 0 where nothing was said yet. Whoever hears of it writes it.
    pub(super) most: Cell<u32>,
    /// In sixteenths, so at most 4096; nothing where it is not there.
    pub(super) weight: Cell<u16>,
    /// Requests that it has, as the balancer tells; with a policy of turns those that it got.
    pub(super) count: Cell<u32>,
    /// Whether it has as many as it may have.
    pub(super) is_full: Cell<bool>,
}

impl Pair {
    fn forget(&self) {
        self.weight.set(0);
        self.count.set(0);
        self.is_full.set(false);
    }

    /// The backend is there and counts for so much, or it is not there.
    pub(super) fn weighs(&self, weight: u32) {
        self.weight.set(u16::try_from(weight).expect("weights are at most 4096 sixteenths"));
    }
}

/// What is kept of each backend, by its number.
#[derive(Debug)]
pub(super) struct Row {
    /// Requests that were sent there and have not ended: of `requests_add_up`, which hears of each first.
    /// All other observers need the rest only where there is a reason to.
    pub(super) sent: Box<[Cell<u32>]>,
    pairs: Box<[Pair]>,
}

impl Row {
    /// What is kept of a backend.
    #[inline]
    pub(super) fn of(&self, backend: NodeId) -> &Pair {
        &self.pairs[backend.index()]
    }

    /// All backends, in order.
    pub(super) fn all(&self) -> impl Iterator<Item = (NodeId, &Pair)> {
        (0..).map(NodeId).zip(&self.pairs)
    }

    /// The balancer begins anew: what its promise is judged by is forgotten.
    pub(super) fn forget(&self) {
        self.pairs.iter().for_each(Pair::forget);
    }
}

/// All of it.
pub(super) struct Pairs(Vec<OnceCell<Row>>);

impl Pairs {
    /// The one table of a run.
    pub(super) fn of(cluster: &Cluster) -> Shared<Pairs> {
        cluster.ghost(|cluster| Pairs((0..cluster.names.len()).map(|_| OnceCell::new()).collect()))
    }

    /// What is kept of a balancer.
    #[inline]
    pub(super) fn row(&self, balancer: NodeId) -> &Row {
        let count = self.0.len();
        let new = || Row {
            sent: vec![Cell::new(0); count].into(),
            pairs: vec![Pair::default(); count].into(),
        };
        self.0[balancer.index()].get_or_init(new)
    }

    /// What is kept of a balancer and a backend.
    #[inline]
    pub(super) fn at(&self, balancer: NodeId, backend: NodeId) -> &Pair {
        self.row(balancer).of(backend)
    }
}
