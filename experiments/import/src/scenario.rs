//! Writes a model as a commented scenario file.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;
use rehearsal_experiments::text::counted;
use rehearsal_sim::time::Span;

use crate::distribution::{approximate, duration, quantile, round, table};
use crate::model::{Call, Operation, Variant};
use crate::names::{Name, Names, is_taken, toml_key, toml_string};
use crate::requests::Traces;

/// The length of the run: this many requests give the median to about 1.5 %.
const REQUESTS: f64 = 10_000.0;
/// A run is shorter if it would make more calls than this.
const CALLS: f64 = 300_000.0;
/// The rate per second if the traces do not give one.
const DEFAULT_RATE: f64 = 10.0;
const MAX_REPEAT_ROWS: usize = 12;

/// What all candidate scenarios have in common.
pub(crate) struct Source<'a> {
    pub(crate) traces: &'a Traces,
    names: &'a Names,
    services: &'a BTreeMap<Name, String>,
    /// The latencies of the successful traces, in ascending order.
    pub(crate) latencies: Vec<u64>,
    /// A timeout that no traced call would have reached.
    timeout: String,
}

impl<'a> Source<'a> {
    pub(crate) fn new(
        traces: &'a Traces,
        names: &'a Names,
        services: &'a BTreeMap<Name, String>,
    ) -> Source<'a> {
        let successful = traces.roots().iter().filter(|root| !root.failed);
        let mut latencies: Vec<u64> = successful.map(|root| root.duration).collect();
        latencies.compact_sort();
        let longest = traces.requests.iter().map(|request| request.elapsed).max().unwrap_or(0);
        let timeout = duration((10.0 * longest as f64).max(60e9));
        Source { traces, names, services, latencies, timeout }
    }

    pub(crate) fn header(&self, warnings: &[String]) -> String {
        let mut text = format!(
            "# Imported from {}. The run's report compares simulated and observed latency.\n\
             #\n\
             # Traces do not show the following. Set them before you raise the load:\n\
             # - Concurrency limits: `replicas`, `concurrency` (workers per replica) and `queue`. As imported,\n\
             #   nothing queues. Remove `blocking` if a service does not hold a worker during its calls.\n\
             # - Timeouts and retries: `timeout` is a placeholder, and no call has `retries`.\n\
             # - The sampling rate: if one request in 100 was traced, multiply `workload.rate` by 100.\n\
             # - Queueing during the recording. It is part of the times below, so record at low load.\n",
            counted(self.traces.roots().len() as u64, "trace")
        );
        if !warnings.is_empty() {
            text += "#\n# Warnings:\n";
            text.extend(warnings.iter().map(|warning| format!("# - {warning}\n")));
        }
        text
    }

    pub(crate) fn write(&self, model: &[Operation]) -> String {
        let graph = Graph::new(self, model);
        let busiest = model.iter().max_by_key(|operation| operation.roots);
        let entry = busiest.map_or("", |operation| &self.services[&operation.service]);
        let ranks = [0.0, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 0.999, 1.0];
        let observed = table(&ranks.map(|rank| (rank, quantile(&self.latencies, rank))), "");
        let mut text = format!(
            "title = {}\nprotocol = \"services\"\n{}\n\
             [network]\nlatency = \"0s\"  # the measured time is in the `network_time` of each call\n\n\
             [services]\n# End-to-end latency of the successful traces. It is only plotted.\n\
             observed_latency = {observed}\n\n{}",
            toml_string(&format!("Imported traces: {entry}")),
            self.load(),
            graph.client(),
        );
        text.extend(graph.order.iter().map(|service| graph.service(*service)));
        text
    }

    /// The `duration` key and the `[workload]` table.
    fn load(&self) -> String {
        let roots = self.traces.roots();
        let starts = || roots.iter().map(|root| root.start);
        let window = (starts().max().unwrap_or(0) - starts().min().unwrap_or(0)) as f64;
        let (rate, origin) = if window > 0.0 {
            let origin = format!(
                "{} in {}",
                counted(roots.len() as u64, "trace"),
                Span(round(window) as u64)
            );
            (round(((roots.len() - 1) as f64 * 1e9 / window).clamp(1.0 / 3600.0, 1e6)), origin)
        } else {
            (DEFAULT_RATE, "a placeholder: the traces have only one start time".to_owned())
        };
        let calls_per_trace = self.traces.requests.len() as f64 / roots.len() as f64;
        let arrivals = (CALLS / calls_per_trace).clamp(10.0, REQUESTS) * 1e9 / rate;
        // If arrivals last only a few latencies, let the slow requests finish.
        let slow = quantile(&self.latencies, 0.99) as f64;
        let (length, stop) = if arrivals < 20.0 * slow {
            (arrivals + 3.0 * slow, format!("stop = {}\n", duration(arrivals)))
        } else {
            (arrivals, String::new())
        };
        let rate =
            if rate >= 0.1 { format!("{rate}/s") } else { format!("{}/h", round(rate * 3600.0)) };
        let length = duration(length);
        format!(
            "duration = {length}  # shorten it if you raise the rate\n\n[workload]\nrate = \"{rate}\"  # {origin}\n{stop}"
        )
    }
}

/// A model with the names that its operations have in the scenario.
struct Graph<'a> {
    source: &'a Source<'a>,
    model: &'a [Operation],
    labels: Vec<String>,
    /// The services in the order in which a request reaches them.
    order: Vec<Name>,
    /// The operations in that order. One that only failed requests call may be absent.
    used: Vec<usize>,
}

impl<'a> Graph<'a> {
    fn new(source: &'a Source<'a>, model: &'a [Operation]) -> Graph<'a> {
        let mut used: Vec<usize> = (0..model.len()).filter(|at| model[*at].roots > 0).collect();
        used.compact_sort_by_key(|at| (!model[*at].roots, source.names.text(model[*at].name)));
        let mut is_used: Vec<bool> = model.iter().map(|operation| operation.roots > 0).collect();
        let mut next = 0;
        while let Some(at) = used.get(next) {
            let calls = model[*at].variants.iter().flat_map(|variant| &variant.calls);
            let callees = calls.map(|call| call.target.operation);
            used.extend(callees.filter(|at| !std::mem::replace(&mut is_used[*at], true)));
            next += 1;
        }
        let (mut labels, mut order) = (vec![String::new(); model.len()], Vec::new());
        let mut taken = BTreeSet::new();
        for at in &used {
            let Operation { service, name, .. } = model[*at];
            order.extend(Some(service).filter(|service| !order.contains(service)));
            let name = if name == Name::NONE { "(any)" } else { source.names.text(name) };
            let mut free =
                std::iter::once(name.to_owned()).chain((2..).map(|n| format!("{name} #{n}")));
            labels[*at] =
                free.find(|label| taken.insert((service, label.clone()))).unwrap_or_default();
        }
        Graph { source, model, labels, order, used }
    }

    fn operations(&self, service: Name) -> Vec<usize> {
        let mut all = self.used.clone();
        all.retain(|at| self.model[*at].service == service);
        all.compact_sort_by_key(|at| self.source.names.text(self.model[*at].name));
        all
    }

    /// The keys that address an operation.
    fn address(&self, operation: usize) -> Vec<String> {
        let service = self.model[operation].service;
        let mut keys = vec![format!("to = {}", toml_string(&self.source.services[&service]))];
        if self.used.iter().any(|at| *at != operation && self.model[*at].service == service) {
            keys.push(format!("operation = {}", toml_string(&self.labels[operation])));
        }
        keys
    }

    fn client(&self) -> String {
        let timeout = format!("timeout = {}", self.source.timeout);
        let table =
            |keys: &[String]| format!("[services.client]\n{}\n{timeout}\n", keys.join("\n"));
        let entries: Vec<usize> = self
            .order
            .iter()
            .flat_map(|service| self.operations(*service))
            .filter(|at| self.model[*at].roots > 0)
            .collect();
        let is_only_entry = |at: &usize| {
            let requests: usize =
                self.model[*at].variants.iter().map(|variant| variant.requests).sum();
            requests.abs_diff(self.model[*at].roots) <= requests / 100
        };
        if let [entry] = entries[..] {
            return table(&self.address(entry));
        }
        if entries == self.operations(self.order[0]) && entries.iter().all(is_only_entry) {
            return table(&self.address(entries[0])[..1]);
        }
        let mut name = "entry".to_owned();
        while is_taken(&name, self.source.services) {
            name += "-point";
        }
        let mut text = table(&[format!("to = \"{name}\"")]);
        text += &format!(
            "\n# Not a real service: it divides the requests among the entry points.\n\
             [services.graph.{name}]\nservice_time = \"0s\"\nexclusive = true\ncalls = [\n"
        );
        // Rounding the cumulative share keeps the sum at exactly 1.
        let (total, mut seen, mut written) = (self.source.traces.roots().len(), 0, 0);
        let scale = 10_usize.pow(total.ilog10().max(2) + 1);
        for at in entries {
            seen += self.model[at].roots;
            let share = seen * scale / total - written;
            written += share;
            let (address, share) = (self.address(at).join(", "), share as f64 / scale as f64);
            text += &format!("  {{ {address}, probability = {share}, {timeout} }},\n");
        }
        text + "]\n"
    }

    fn service(&self, service: Name) -> String {
        let (name, original) = (&self.source.services[&service], self.source.names.text(service));
        let key = toml_key(name);
        let note = if name == original {
            String::new()
        } else {
            format!("  # {} in the traces", toml_string(original))
        };
        let mut text =
            format!("\n[services.graph.{key}]{note}\nconcurrency = 1_000_000  # unknown\n");
        let of = |at: usize| self.model[at].variants.iter().map(move |variant| (at, variant));
        let variants: Vec<(usize, &Variant)> =
            self.operations(service).into_iter().flat_map(of).collect();
        if variants.iter().flat_map(|(_, variant)| &variant.calls).any(|call| !call.target.is_async)
        {
            text += "blocking = true\n";
        }
        if let [(_, only)] = variants[..] {
            return text + &self.variant(only);
        }
        for (at, variant) in variants {
            let label = toml_string(&self.labels[at]);
            text += &format!(
                "[[services.graph.{key}.operations]]\nname = {label}\nweight = {}\n",
                variant.requests
            );
            text += &self.variant(variant);
        }
        text
    }

    fn variant(&self, variant: &Variant) -> String {
        let mut text =
            format!("service_time = {}\n", approximate(&variant.own_times, variant.duration, ""));
        if variant.error_rate > 0.0 {
            text += &format!("error_rate = {:?}\n", round(variant.error_rate));
        }
        if !variant.calls.is_empty() {
            let calls = variant.calls.iter().map(|call| format!("  {{ {} }},\n", self.call(call)));
            text += &format!("calls = [\n{}]\n", calls.collect::<String>());
        }
        text
    }

    fn call(&self, call: &Call) -> String {
        let mut keys = self.address(call.target.operation);
        let mut add = |is_set: bool, key: &str, value: String| {
            keys.extend(is_set.then(|| format!("{key} = {value}")));
        };
        add(round(call.probability) < 1.0, "probability", round(call.probability).to_string());
        add(call.repeats.keys().ne([&1]), "repeat", repeat(&call.repeats));
        add(
            call.concurrency > 1 && !call.target.is_async,
            "repeat_concurrency",
            call.concurrency.to_string(),
        );
        add(call.is_parallel, "parallel", true.to_string());
        add(call.is_optional, "optional", true.to_string());
        add(call.target.is_async, "async", true.to_string());
        add(true, "timeout", self.source.timeout.clone());
        let has_network = call.network_times.last() > Some(&0);
        add(has_network, "network_time", approximate(&call.network_times, call.elapsed, "  "));
        keys.join(", ")
    }
}

/// A count, or a table of counts and weights. Neighbouring counts of a long table are merged.
fn repeat(counts: &BTreeMap<usize, usize>) -> String {
    let rows: Vec<(&usize, &usize)> = counts.iter().collect();
    if let [(count, _)] = rows[..] {
        return count.to_string();
    }
    let total: usize = counts.values().sum();
    let (mut merged, mut calls, mut weight) = (Vec::new(), 0, 0);
    for (at, (count, requests)) in rows.iter().enumerate() {
        (calls, weight) = (calls + *count * *requests, weight + *requests);
        if rows.len() <= MAX_REPEAT_ROWS
            || weight * MAX_REPEAT_ROWS >= total
            || at + 1 == rows.len()
        {
            merged.push(format!("{} = {weight}", (calls + weight / 2) / weight));
            (calls, weight) = (0, 0);
        }
    }
    format!("{{ {} }}", merged.join(", "))
}
