//! Exposes the items of [`Protocol`] and [`Config`] that have no field in [`Entry`].
//!
//! `Entry` cannot gain fields without breaking users, so [`Entry::configure`] returns these items
//! when it is called with a reserved string (`docs/decisions/0008-extending-released-types.md`).

use std::sync::Arc;

use serde_json::Value;

use super::{ConfigError, Entry, downcast_config};
use crate::bug::BugInfo;
use crate::extension::{self, Wrapper};
use crate::metrics::MetricDefinitions;
use crate::plan::{ErasedConfig, Plan};
use crate::protocol::{Config, ConfigDiagnostic, Message, NodeGroups, NodePosition, Protocol};
use crate::time::Span;
use crate::uses::Uses;
use crate::vocabulary::{self, Vocabulary};

/// The reserved argument that makes [`Entry::configure`] return the [`Capabilities`].
const QUERY: &str = "rehearsal:layout";

#[derive(Clone, Copy)]
struct Capabilities {
    aliases: &'static [&'static str],
    vocabulary: Vocabulary,
    input_tables: &'static [&'static str],
    prefers_fifo: bool,
    has_subtypes: bool,
    metric_definitions: fn() -> MetricDefinitions,
    has_groups: bool,
    groups: fn(&ErasedConfig) -> Option<NodeGroups>,
    has_names: bool,
    name: fn(&ErasedConfig, NodePosition) -> Option<String>,
    review: fn(&ErasedConfig, Span) -> Vec<(String, ConfigDiagnostic)>,
    starter: Option<&'static str>,
    uses: fn(&Plan) -> Option<Uses>,
    default_uses: fn() -> Option<Uses>,
    value_size: fn(&ErasedConfig) -> u64,
    wrapper_key: Option<&'static str>,
    selected_wrapper: fn(&ErasedConfig) -> Option<Wrapper>,
    wrapper: fn(&Entry, &ErasedConfig) -> Option<Entry>,
}

/// Returns `entry` with the kinds, metrics and capabilities of its wrapper. Its own functions already
/// run the wrapper, so a program that only loads scenarios links none of the wrapper's code.
fn wrapped<P: Protocol>(entry: &Entry, config: &ErasedConfig) -> Option<Entry> {
    let (messages, timers, ranks, metrics, configure) = const {
        match P::WRAPPER {
            Some(it) => Some((it.messages, it.timers, it.ranks, it.metrics, it.configure)),
            None => None,
        }
    }?;
    let wrapped = Entry { messages, timers, ranks, metrics, configure, ..*entry };
    extension::is_wrapped::<P>(config).then_some(wrapped)
}

#[inline(never)]
pub(super) fn configure<P: Protocol>(table: &Value) -> Result<ErasedConfig, ConfigError> {
    if table != QUERY {
        return super::configure::<P::Config>(table);
    }
    Ok(ErasedConfig(Arc::new(Capabilities {
        aliases: P::ALIASES,
        vocabulary: P::VOCABULARY,
        input_tables: P::INPUT_TABLES,
        prefers_fifo: P::PREFERS_FIFO,
        has_subtypes: P::Message::HAS_SUBTYPES,
        metric_definitions: MetricDefinitions::of::<P>,
        has_groups: P::Config::NODE_GROUPS.is_some(),
        groups: |config| Some(P::Config::NODE_GROUPS?(downcast_config(config))),
        has_names: P::Config::NODE_NAME.is_some(),
        name: |config, node| P::Config::NODE_NAME?(downcast_config(config), node),
        review: |config, round_trip| downcast_config::<P::Config>(config).review_nested(round_trip),
        starter: P::Config::STARTER,
        uses: Uses::of::<P>,
        default_uses: || P::uses(&P::Config::default()),
        value_size: extension::value_size::<P::Config>,
        wrapper_key: P::Config::extension().and_then(|extension| extension.wrapper_key),
        selected_wrapper: |config| extension::split::<P::Config>(config).1?.selected_wrapper(),
        wrapper: wrapped::<P>,
    })))
}

#[doc(hidden)]
impl Entry {
    fn capabilities(&self) -> Option<Capabilities> {
        (self.configure)(&QUERY.into()).ok()?.0.downcast_ref().copied()
    }

    /// See [`Protocol::ALIASES`].
    pub fn aliases(&self) -> &'static [&'static str] {
        self.capabilities().map_or(&[], |capabilities| capabilities.aliases)
    }

    /// See [`Protocol::VOCABULARY`].
    pub fn vocabulary(&self) -> Vocabulary {
        self.capabilities().map_or(Vocabulary::NONE, |capabilities| capabilities.vocabulary)
    }

    /// Whether `name` is the slug, the alias or the ID of one of this protocol's bugs.
    pub fn names_bug(&self, name: &str, bug: &BugInfo) -> bool {
        let names = [Some(bug.slug), bug.id, vocabulary::alias(self.vocabulary().bugs, bug.slug)];
        names.into_iter().flatten().any(|known| vocabulary::is_same_name(known, name))
    }

    /// See [`Protocol::INPUT_TABLES`].
    pub fn input_tables(&self) -> &'static [&'static str] {
        self.capabilities().map_or(&[], |capabilities| capabilities.input_tables)
    }

    /// See [`Protocol::PREFERS_FIFO`].
    pub fn prefers_fifo(&self) -> bool {
        self.capabilities().is_some_and(|capabilities| capabilities.prefers_fifo)
    }

    /// See [`Message::HAS_SUBTYPES`].
    pub fn has_subtypes(&self) -> bool {
        self.capabilities().is_some_and(|capabilities| capabilities.has_subtypes)
    }

    /// See [`Protocol::define_metrics`].
    pub fn metric_definitions(&self) -> MetricDefinitions {
        self.capabilities().map(|all| (all.metric_definitions)()).unwrap_or_default()
    }

    /// Whether `name` is this protocol's name or an alias, spelled with `-` or `_`.
    pub fn is_named(&self, name: &str) -> bool {
        self.aliases().iter().chain([&self.name]).any(|own| vocabulary::is_same_name(own, name))
    }

    /// The entry with this name, or else with this alias.
    pub fn find<'c>(catalog: &'c [Entry], name: &str) -> Option<&'c Entry> {
        let by_alias = || catalog.iter().find(|entry| entry.is_named(name));
        catalog.iter().find(|entry| entry.name == name).or_else(by_alias)
    }

    /// Whether the settings, rather than `[cluster]`, declare the nodes of the first role.
    pub fn has_node_groups(&self) -> bool {
        self.capabilities().is_some_and(|capabilities| capabilities.has_groups)
    }

    /// See [`Config::NODE_GROUPS`].
    pub fn node_groups(&self, config: &ErasedConfig) -> Option<NodeGroups> {
        (self.capabilities()?.groups)(config)
    }

    /// Whether the settings may rename nodes.
    pub fn has_node_names(&self) -> bool {
        self.capabilities().is_some_and(|capabilities| capabilities.has_names)
    }

    /// See [`Config::NODE_NAME`].
    pub fn node_name(&self, config: &ErasedConfig, node: NodePosition) -> Option<String> {
        (self.capabilities()?.name)(config, node)
    }

    /// See [`Config::review_nested`].
    pub fn review_nested(
        &self,
        config: &ErasedConfig,
        round_trip: Span,
    ) -> Vec<(String, ConfigDiagnostic)> {
        self.capabilities()
            .map_or_else(Vec::new, |capabilities| (capabilities.review)(config, round_trip))
    }

    /// See [`Protocol::uses`].
    pub fn uses(&self, plan: &Plan) -> Option<Uses> {
        (self.capabilities()?.uses)(plan)
    }

    /// This entry without the kinds that cannot occur in a plan. See [`Uses::first_kinds`].
    #[must_use]
    pub fn with_kinds_of(mut self, plan: &Plan) -> Entry {
        if let Some([messages, timers, events]) = self.uses(plan).and_then(|uses| uses.kinds) {
            self.messages = &self.messages[..messages];
            self.timers = &self.timers[..timers];
            self.events = &self.events[..events];
        }
        self
    }

    /// [`Protocol::uses`] with the default settings.
    pub fn default_uses(&self) -> Option<Uses> {
        (self.capabilities()?.default_uses)()
    }

    /// See [`extension::ConfigExtension::value_size`].
    pub fn value_size(&self, config: &ErasedConfig) -> u64 {
        self.capabilities().map_or(0, |capabilities| (capabilities.value_size)(config))
    }

    /// See [`extension::ConfigExtension::WRAPPER_KEY`].
    pub fn wrapper_key(&self) -> Option<&'static str> {
        self.capabilities()?.wrapper_key
    }

    /// The wrapper that these settings select, even if it does not wrap this protocol.
    pub fn selected_wrapper(&self, config: &ErasedConfig) -> Option<Wrapper> {
        (self.capabilities()?.selected_wrapper)(config)
    }

    /// The entry that runs in place of this one with these settings.
    pub fn wrapper(&self, config: &ErasedConfig) -> Option<Entry> {
        (self.capabilities()?.wrapper)(self, config)
    }

    /// See [`Config::STARTER`].
    pub fn starter_settings(&self) -> Option<&'static str> {
        self.capabilities()?.starter
    }
}
