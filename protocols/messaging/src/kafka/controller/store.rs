//! The state machine that the controllers replicate: a register for the latest metadata.

use std::sync::Arc;

use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::service::{Operation, OperationParams, Sequential, Service};

use crate::kafka::metadata::Metadata;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::kafka) struct MetadataStore(Arc<Metadata>);

/// Stores the metadata if its version is newer, and returns what is then stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(in crate::kafka) struct Publish(pub(in crate::kafka) Arc<Metadata>);

impl Operation for Publish {
    const KINDS: &'static [&'static str] = &["publish"];

    fn kind(&self) -> usize {
        0
    }

    fn object(&self) -> u64 {
        0
    }
}

impl Sequential for Publish {
    type Operation = Publish;
    type Reply = Arc<Metadata>;
    type State = Arc<Metadata>;

    fn initial() -> Self::State {
        Arc::default()
    }

    fn apply(stored: &Self::State, Publish(new): &Publish) -> (Self::State, Self::Reply) {
        let latest = if new.version > stored.version { new } else { stored };
        (latest.clone(), latest.clone())
    }
}

impl Service for MetadataStore {
    type Operation = Publish;
    type Reply = Arc<Metadata>;
    type Model = Publish;

    fn compose(_: &OperationParams) -> Publish {
        unreachable!("the workload does not call controllers")
    }
}

impl Machine for MetadataStore {
    type Service = Self;
    const RAFT: &'static str = "kafka-metadata";
    const MULTI_PAXOS: &'static str = Self::RAFT;

    fn apply(&mut self, operation: &Publish) -> Arc<Metadata> {
        self.0 = Publish::apply(&self.0, operation).0;
        self.0.clone()
    }

    fn digest(operation: &Publish) -> u64 {
        operation.0.version
    }
}
