//! Access to the items of [`Config`] that have no field in [`Entry`] (decision 0008).

use std::sync::Arc;

use serde_json::Value;

use super::{Entry, open};
use crate::plan::ErasedConfig;
use crate::protocol::{Config, NodeGroups, Remark};
use crate::time::Span;

/// The reserved argument of [`Entry::configure`].
const QUERY: &str = "rehearsal:layout";

#[derive(Clone, Copy)]
struct Layout {
    has_groups: bool,
    groups: fn(&ErasedConfig) -> Option<NodeGroups>,
    review: fn(&ErasedConfig, Span) -> Vec<(String, Remark)>,
    starter: Option<&'static str>,
}

pub(super) fn answer<C: Config>(query: &Value) -> Option<ErasedConfig> {
    let layout = Layout {
        has_groups: C::NODE_GROUPS.is_some(),
        groups: |config| Some(C::NODE_GROUPS?(open(config))),
        review: |config, round_trip| open::<C>(config).review_nested(round_trip),
        starter: C::STARTER,
    };
    (query == QUERY).then(|| ErasedConfig(Arc::new(layout)))
}

#[doc(hidden)]
impl Entry {
    fn layout(&self) -> Option<Layout> {
        (self.configure)(&QUERY.into()).ok()?.0.downcast_ref().copied()
    }

    /// Whether the settings, rather than `[cluster]`, declare the nodes of the first role.
    pub fn has_node_groups(&self) -> bool {
        self.layout().is_some_and(|layout| layout.has_groups)
    }

    /// See [`Config::NODE_GROUPS`].
    pub fn node_groups(&self, config: &ErasedConfig) -> Option<NodeGroups> {
        (self.layout()?.groups)(config)
    }

    /// See [`Config::review_nested`].
    pub fn review_nested(&self, config: &ErasedConfig, round_trip: Span) -> Vec<(String, Remark)> {
        self.layout().map_or_else(Vec::new, |layout| (layout.review)(config, round_trip))
    }

    /// See [`Config::STARTER`].
    pub fn starter_settings(&self) -> Option<&'static str> {
        self.layout()?.starter
    }
}
