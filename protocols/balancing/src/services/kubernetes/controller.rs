//! The control plane. It keeps its decisions on disk, so that a restart does not disturb the pods.

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::autoscaler::History;
use super::metrics;
use super::pods::Pods;
use crate::services::message::{Message, Timer};
use crate::services::store::Record;
use crate::services::{Fx, Services, after, callers_of, uniform};

/// The interval at which the control plane repeats its messages.
const RESYNC: Span = Span::secs(1);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Controller(Vec<Managed>);

/// One managed service.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Managed {
    service: usize,
    name: Arc<str>,
    /// The desired number of pods.
    replicas: u32,
    pods: Pods,
    history: History,
    is_rolling_out: bool,
    /// The endpoints that callers are given, and the changes that are still on their way.
    published: Arc<[bool]>,
    delayed: VecDeque<(LocalTime, Arc<[bool]>)>,
    /// Increases with each message, also across restarts, so that receivers can drop stale ones.
    version: u64,
}

impl Controller {
    pub(crate) fn new(log: &[Record], fx: &mut Fx<'_>) -> Controller {
        let services = fx.config().graph.services.iter().enumerate();
        let managed = services.filter(|(_, service)| service.is_managed());
        Controller(managed.map(|(service, _)| Managed::new(service, log, fx)).collect())
    }

    fn managed(&mut self, service: usize) -> Option<&mut Managed> {
        self.0.iter_mut().find(|managed| managed.service == service)
    }

    fn of_node(&mut self, node: NodeId, fx: &Fx<'_>) -> Option<&mut Managed> {
        self.managed(fx.config().graph.service_of(node)?)
    }

    pub(crate) fn step(&mut self, input: &Input<Services>, fx: &mut Fx<'_>) -> Option<()> {
        match *input {
            Input::Message { from, body: Message::PodStatus(status) } => {
                let managed = self.of_node(from, fx)?;
                let config = fx.config().graph.deployment(managed.service);
                let entry = managed.pods.at(from)?;
                entry.on_status(status, config, fx.now());
                if entry.save(fx) {
                    managed.reconcile(fx);
                }
            }
            Input::Message { from, body: Message::Watch { service } } => {
                self.managed(service)?.send_endpoints([from].into_iter(), fx);
            }
            Input::Timer(Timer::Resync(service)) => self.managed(service)?.resync(fx),
            Input::Timer(Timer::Rollout(service)) => self.managed(service)?.reconcile(fx),
            Input::Timer(Timer::Publish(service)) => self.managed(service)?.publish(fx),
            Input::Timer(Timer::Scrape(service)) => self.managed(service)?.scrape(fx),
            Input::Timer(Timer::Autoscale(service)) => self.managed(service)?.autoscale(fx),
            _ => {}
        }
        let ready: u32 = self.0.iter().map(|managed| managed.pods.ready()).sum();
        fx.level("ready_pods", ready.into());
        Some(())
    }

    /// Handles the exit of a node's process, which Kubernetes notices without a probe.
    pub(crate) fn on_reset(&mut self, node: NodeId, fx: &mut Fx<'_>) -> Option<()> {
        let managed = self.of_node(node, fx)?;
        managed.pods.at(node)?.lose();
        managed.reconcile(fx);
        Some(())
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("desired pods", self.0.iter().map(|one| one.replicas).sum::<u32>());
        view.field("ready pods", self.0.iter().map(|one| one.pods.ready()).sum::<u32>());
    }
}

/// The key of a service's desired size in the log, where the other keys are node IDs.
fn size_key(service: usize) -> u64 {
    u64::MAX - service as u64
}

impl Managed {
    fn new(service: usize, log: &[Record], fx: &mut Fx<'_>) -> Managed {
        let graph = &fx.config().graph;
        let saved = log.iter().rfind(|(key, _)| *key == size_key(service));
        let replicas = saved.map_or(graph.services[service].replicas, |(_, size)| *size as u32);
        fx.arm(Timer::Resync(service), Span::ZERO);
        if let Some(autoscaler) = &graph.services[service].autoscaler {
            // The metrics pipeline is not synchronized with the autoscaler.
            let phase = uniform(Span::ZERO, autoscaler.metric_resolution, fx);
            fx.arm(Timer::Scrape(service), phase);
            fx.arm(Timer::Autoscale(service), autoscaler.sync_period);
        }
        let pods = Pods::new(service, log, fx);
        Managed {
            service,
            name: graph.names[service].as_str().into(),
            replicas,
            published: pods.endpoints(),
            pods,
            history: History::new(replicas, fx.now()),
            is_rolling_out: false,
            delayed: VecDeque::new(),
            version: fx.incarnation() << 40,
        }
    }

    fn resync(&mut self, fx: &mut Fx<'_>) {
        self.pods.expire(fx.config().graph.deployment(self.service).unready_after, fx.now());
        self.reconcile(fx);
        self.version += 1;
        for entry in &self.pods.0 {
            fx.send_synced(entry.node, Message::Pod { version: self.version, spec: entry.spec });
        }
        self.send_endpoints(callers_of(self.service, fx).into_iter(), fx);
        fx.arm(Timer::Resync(self.service), RESYNC);
    }

    fn reconcile(&mut self, fx: &mut Fx<'_>) {
        let (config, now) = (fx.config().graph.deployment(self.service), fx.now());
        let starts = config.rollouts.iter().map(|start| LocalTime(start.0));
        let revision = starts.clone().filter(|start| *start <= now).count() as u32;
        if let Some(next) = starts.filter(|start| *start > now).min() {
            fx.arm(Timer::Rollout(self.service), next.since(now));
        }
        self.track_rollout(revision, fx);
        self.pods.reconcile(config, self.replicas, revision, fx);
        self.track_rollout(revision, fx);
        self.version += 1;
        for entry in &mut self.pods.0 {
            if entry.save(fx) {
                fx.send_synced(
                    entry.node,
                    Message::Pod { version: self.version, spec: entry.spec },
                );
            }
        }
        let endpoints = self.pods.endpoints();
        if endpoints != *self.delayed.back().map_or(&self.published, |(_, latest)| latest) {
            self.delayed.push_back((after(now, config.endpoint_delay), endpoints));
            self.publish(fx);
        }
        fx.series_max_level(&self.name, "Desired pods", self.replicas.into());
        fx.series_min_level(&self.name, "Ready pods", self.pods.ready().into());
    }

    fn track_rollout(&mut self, revision: u32, fx: &mut Fx<'_>) {
        let (has_old, is_done) = (self.pods.has_old(revision), self.pods.is_rolled_out(revision));
        let has_changed = if self.is_rolling_out { is_done } else { has_old };
        if has_changed {
            self.is_rolling_out = has_old;
            fx.band(&self.name, "rollout", has_old);
            fx.count("rollouts_finished", is_done.into());
        }
    }

    /// Sends the endpoints whose delay has passed.
    fn publish(&mut self, fx: &mut Fx<'_>) {
        let due = self.delayed.iter().take_while(|(at, _)| *at <= fx.now()).count();
        let latest = self.delayed.drain(..due).next_back();
        if let Some((_, endpoints)) = latest {
            self.published = endpoints;
            self.send_endpoints(callers_of(self.service, fx).into_iter(), fx);
        }
        if let Some((at, _)) = self.delayed.front() {
            fx.arm(Timer::Publish(self.service), at.since(fx.now()));
        }
    }

    fn send_endpoints(&mut self, callers: impl Iterator<Item = NodeId>, fx: &mut Fx<'_>) {
        self.version += 1;
        let Managed { service, version, .. } = *self;
        for caller in callers {
            fx.send(caller, Message::Endpoints { service, version, ready: self.published.clone() });
        }
    }

    fn scrape(&mut self, fx: &mut Fx<'_>) {
        let Some(config) = &fx.config().graph.services[self.service].autoscaler else { return };
        self.pods.0.iter_mut().for_each(|entry| entry.meter.scrape());
        let readings = self.pods.readings();
        for (resource, name) in [(0, "CPU utilization (%)"), (1, "Worker utilization (%)")] {
            let values = metrics::measured(&readings, resource);
            if let Some(mean) = values.clone().sum::<u64>().checked_div(values.count() as u64) {
                fx.series_max_level(&self.name, name, mean / 10_000);
            }
        }
        fx.arm(Timer::Scrape(self.service), config.metric_resolution);
    }

    fn autoscale(&mut self, fx: &mut Fx<'_>) {
        let Some(config) = &fx.config().graph.services[self.service].autoscaler else { return };
        let desired = self.history.decide(config, &self.pods.readings(), self.replicas, fx.now());
        if desired != self.replicas {
            fx.count(if desired > self.replicas { "scale_ups" } else { "scale_downs" }, 1);
            fx.append((size_key(self.service), desired.into()));
            self.replicas = desired;
            self.reconcile(fx);
        }
        fx.arm(Timer::Autoscale(self.service), config.sync_period);
    }
}
