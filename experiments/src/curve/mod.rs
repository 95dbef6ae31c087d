//! Finds the highest constant load that a scenario sustains, and measures its latency up to there.
//!
//! `docs/guides/capacity.md` describes the method.
//!
//! If no processor, link or task has a cost, one seed first tries loads in steps of four, up to four
//! times the scenario's rate and, for a workload, on to `MAX_WITHOUT_COST` operations per run. Unless
//! it finds a queue, overload or doubled latency, the result is that no cost saturates.

mod bottleneck;

use std::ops::Range;

use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::constant_load::ConstantLoad;
use rehearsal_sim::record::{ResourceKind, RunSummary, SteadyState, ViolationKind};

use crate::compare;
use crate::error::Failure;
use crate::progress::Indicator;
use crate::runner::Options;

/// The number of operations for which a run lasts.
const OPERATIONS: f64 = 6_000.0;
/// The search ends before a run would have more operations, or more input records, than this.
const MAX_OPERATIONS: f64 = 200_000.0;
const MAX_RECORDS: f64 = 4_000_000.0;
/// The limit on operations if no processor, link or task has a cost.
const MAX_WITHOUT_COST: f64 = 50_000.0;
/// A job's load is not doubled after a run with this many events.
const MAX_JOB_EVENTS: u64 = 500_000;
/// A load is sustained if at most this share of it is not completed.
const MAX_SHORTFALL: f64 = 0.01;
/// A shortfall that chance does not explain, at which the load is not raised further.
const CLEAR_SHORTFALL: f64 = 0.1;
/// Throughput has collapsed if overload lowers it to this share of the capacity.
const COLLAPSE: f64 = 0.8;
/// The ratio between a sustained and an excessive load at which bisection ends.
const RESOLUTION: f64 = 1.025;
/// The overloaded load of a finished curve, as a multiple of the highest sustained one.
const BEYOND: f64 = 1.1;
/// The loads of a finished curve, as shares of the highest sustained one.
const SHARES: [f64; 9] = [0.1, 0.25, 0.4, 0.55, 0.7, 0.8, 0.9, 0.95, 1.0];

/// The runs at one load.
#[derive(Clone, Debug)]
pub struct Sample {
    /// Operations or input records per second.
    pub rate: f64,
    /// One for each seed. A run that exceeded a limit of the simulation has completed nothing.
    pub runs: Vec<SteadyState>,
    pub is_overloaded: bool,
    events: u64,
}

impl Sample {
    fn offered(&self) -> f64 {
        self.runs.iter().map(|run| run.offered as f64).sum::<f64>().max(1.0)
    }

    /// The completed share of the load.
    fn share(&self) -> f64 {
        let shares = self.runs.iter().map(|run| run.completed as f64 / run.offered.max(1) as f64);
        (shares.sum::<f64>() / self.runs.len() as f64).min(1.0)
    }

    /// The work completed per second.
    pub fn throughput(&self) -> f64 {
        self.rate * self.share()
    }

    /// The median over the seeds of the p50 latency, in nanoseconds.
    fn latency(&self) -> Option<u64> {
        let mut all = Vec::from_iter(self.runs.iter().filter_map(|run| Some(run.latency_ns?[0])));
        all.sort_unstable();
        all.get(all.len().saturating_sub(1) / 2).copied()
    }
}

/// What ended a search.
#[derive(Debug)]
pub enum Limit {
    /// Higher loads are not sustained.
    Saturated { capacity: f64, bottleneck: Option<String> },
    /// Every load that could be simulated was sustained. It has the busiest resources, if any.
    NotReached(Option<(String, u64)>),
    /// No processor, link or task has a cost, and this load was sustained.
    NoCost(f64),
    /// Nothing was completed at any load.
    NoWork,
    /// A run violated a safety property or panicked. It has the text of that run's scenario.
    Violated(Box<RunSummary>, String),
}

/// The result for one scenario.
#[derive(Debug)]
pub struct Curve {
    /// In the order of their loads.
    pub samples: Vec<Sample>,
    pub limit: Limit,
}

impl Curve {
    /// The highest throughput before the median latency has doubled from its lowest value.
    pub fn knee(&self) -> Option<f64> {
        let Limit::Saturated { capacity, .. } = self.limit else { return None };
        let sustained = || self.samples.iter().filter(|sample| !sample.is_overloaded);
        let lowest = sustained().filter_map(Sample::latency).min()?;
        let mut fast = sustained().filter(|it| it.latency().is_some_and(|own| own / 2 <= lowest));
        fast.next_back().map(|it| it.throughput().min(capacity))
    }

    /// Whether failures set the capacity, because a higher load still raises the throughput.
    pub fn is_limited_by_failures(&self) -> bool {
        let Limit::Saturated { capacity, .. } = self.limit else { return false };
        let is_higher = |it: &Sample| it.throughput() > capacity * f64::midpoint(1.0, BEYOND);
        self.samples.last().is_some_and(|beyond| beyond.is_overloaded && is_higher(beyond))
    }

    /// The sample above the capacity, if its throughput is far below the capacity.
    pub fn collapse(&self) -> Option<&Sample> {
        let Limit::Saturated { capacity, .. } = self.limit else { return None };
        self.samples.last().filter(|beyond| beyond.throughput() < COLLAPSE * capacity)
    }
}

/// Measures the curve of one scenario. Each finished run is reported to `indicator`.
pub fn measure(
    load: &ConstantLoad<'_>,
    seeds: &Range<u64>,
    options: Options,
    indicator: &mut dyn Indicator,
) -> Result<Curve, Failure> {
    let options = Options { progress: |_| Box::new(()), ..options };
    let mut search = Search { load, seeds, options, indicator, known: Vec::new(), light: None };
    match search.curve() {
        Ok(curve) => Ok(curve),
        Err(Stop::Limit(limit)) => Ok(Curve { samples: Vec::new(), limit }),
        Err(Stop::Error(failure)) => Err(failure),
    }
}

enum Stop {
    Limit(Limit),
    Error(Failure),
}

struct Search<'a> {
    load: &'a ConstantLoad<'a>,
    seeds: &'a Range<u64>,
    options: Options,
    indicator: &'a mut dyn Indicator,
    known: Vec<Sample>,
    /// A light load, whose failures and latency are not caused by load.
    light: Option<Sample>,
}

impl Search<'_> {
    fn curve(&mut self) -> Result<Curve, Stop> {
        let light = self.light_load()?;
        (self.known, self.light) = (vec![light.clone()], Some(light.clone()));
        if bottleneck::busiest(&light.runs).is_none()
            && let Some(rate) = self.probe(&light)?
        {
            return Err(Stop::Limit(Limit::NoCost(rate)));
        }
        let (mut sustained, mut last) = (light.rate, light.clone());
        while last.share() >= light.share() * (1.0 - CLEAR_SHORTFALL)
            && self.can_run(last.rate * 2.0)
            && (!self.load.is_job() || last.events < MAX_JOB_EVENTS)
        {
            last = self.sample(last.rate * 2.0)?;
            sustained = if last.is_overloaded { sustained } else { last.rate };
        }
        if !last.is_overloaded {
            let limit = Limit::NotReached(bottleneck::busiest(&last.runs));
            return Ok(Curve { samples: std::mem::take(&mut self.known), limit });
        }
        let sustained = self.bisect(sustained, last.rate)?;
        let samples = SHARES.iter().map(|share| self.sample(sustained * share));
        let mut samples = samples.collect::<Result<Vec<_>, _>>()?;
        let (full, beyond) = (self.sample(sustained)?, self.sample(sustained * BEYOND)?);
        let bottleneck = self.bottleneck(&full, &beyond, &last)?;
        samples.push(beyond);
        Ok(Curve { samples, limit: Limit::Saturated { capacity: full.throughput(), bottleneck } })
    }

    /// The highest sustained load below the overloaded `highest`.
    fn bisect(&mut self, mut sustained: f64, highest: f64) -> Result<f64, Stop> {
        loop {
            let overloaded = self.known.iter().filter(|it| it.is_overloaded && it.rate > sustained);
            let mut excessive = overloaded.map(|it| it.rate).fold(highest, f64::min);
            while excessive > sustained * RESOLUTION {
                let middle = self.sample(sustained.midpoint(excessive))?;
                *(if middle.is_overloaded { &mut excessive } else { &mut sustained }) = middle.rate;
            }
            // If a clearly higher load is sustained, the excessive one fell short by chance.
            let beyond = self.sample(sustained * BEYOND)?;
            if beyond.is_overloaded || beyond.rate >= highest {
                return Ok(sustained);
            }
            sustained = beyond.rate;
        }
    }

    /// Looks for a queue or a limit of the protocol, with one seed and in large steps. If there is
    /// no sign of either, returns the highest load that was tried.
    fn probe(&mut self, light: &Sample) -> Result<Option<f64>, Stop> {
        let (mut rate, seed) = (light.rate, self.seeds.start..self.seeds.start + 1);
        loop {
            let next = rounded(rate * 4.0);
            // A job's runs do not get shorter as its rate rises.
            let is_cheap = !self.load.is_job() && next * self.length(next) <= MAX_WITHOUT_COST;
            if !(is_cheap || rate < 2.0 * self.load.rate) || !self.can_run(next) {
                return Ok(Some(rate));
            }
            let sample = self.run(next, self.scenario(next)?, &seed)?;
            let mut used = sample.runs[0].resources.iter();
            let is_slower = sample.latency().map(|own| own / 2) > light.latency();
            if sample.is_overloaded || is_slower || used.any(|it| it.kind != ResourceKind::Disk) {
                return Ok(None);
            }
            rate = next;
        }
    }

    /// What limits the throughput at the `full` load or just `beyond` it, or else at the `highest`.
    fn bottleneck(
        &mut self,
        full: &Sample,
        beyond: &Sample,
        highest: &Sample,
    ) -> Result<Option<String>, Stop> {
        // After a collapse, retries also fill the resources that did not cause it.
        let has_collapsed = beyond.throughput() < COLLAPSE * full.throughput();
        let found = bottleneck::at_capacity(&full.runs, &beyond.runs).filter(|_| has_collapsed);
        let found = found.or_else(|| bottleneck::saturated(&beyond.runs));
        if (found.is_none() || bottleneck::has_room(&full.runs))
            && let Some(disks) =
                bottleneck::busy_disks(&full.runs).or_else(|| bottleneck::busy_disks(&beyond.runs))
        {
            // A disk that is always syncing may still have room, so test whether it matters.
            let mut scenario = self.scenario(beyond.rate)?;
            scenario.plan.settings_mut().has_instant_disks = true;
            if !self.run(beyond.rate, scenario, self.seeds)?.is_overloaded {
                return Ok(Some(disks));
            }
        }
        let found = found.or_else(|| bottleneck::dominant(&beyond.runs));
        Ok(found.or_else(|| bottleneck::saturated(&highest.runs)))
    }

    /// Lowers the load for as long as that raises the completed share.
    fn light_load(&mut self) -> Result<Sample, Stop> {
        let mut rate = self.load.rate / 4.0;
        while rate > 1.0 && !self.can_run(rate) {
            rate /= 4.0;
        }
        let mut light = self.sample(rate)?;
        for _ in 0..8 {
            if light.share() >= 1.0 - MAX_SHORTFALL / 4.0 {
                break;
            }
            let lighter = self.sample(light.rate / 4.0)?;
            if light.share() > 0.0 && !falls_short(&light, &lighter) {
                break;
            }
            light = lighter;
        }
        if light.share() > 0.0 { Ok(light) } else { Err(Stop::Limit(Limit::NoWork)) }
    }

    /// The seconds for which a run has its load.
    fn length(&self, rate: f64) -> f64 {
        let own = self.load.original.plan.duration.0 as f64 / 1e9;
        if self.load.is_job() {
            return own.max(20.0);
        }
        let latency = self.light.as_ref().and_then(Sample::latency).unwrap_or(0) as f64 / 1e9;
        (OPERATIONS / rate).min((5.0 * own).max(200.0)).max(100.0 * latency).max(1.0)
    }

    fn can_run(&self, rate: f64) -> bool {
        let most = if self.load.is_job() { MAX_RECORDS } else { MAX_OPERATIONS };
        // The last sample of a curve has a slightly higher load.
        rate * self.length(rate) <= most
            && self.load.at(rounded(rate * BEYOND), self.length(rate)).is_ok()
    }

    fn sample(&mut self, rate: f64) -> Result<Sample, Stop> {
        let rate = rounded(rate);
        if let Some(known) = self.known.iter().find(|sample| sample.rate == rate) {
            return Ok(known.clone());
        }
        let sample = self.run(rate, self.scenario(rate)?, self.seeds)?;
        self.known.push(sample.clone());
        Ok(sample)
    }

    fn scenario(&self, rate: f64) -> Result<Loaded, Stop> {
        self.load.at(rate, self.length(rate)).map_err(|it| Stop::Error(it.into()))
    }

    fn run(&mut self, rate: f64, loaded: Loaded, seeds: &Range<u64>) -> Result<Sample, Stop> {
        self.indicator.load(rate);
        let heads = compare::run(&[&loaded], seeds, self.options, |record| record.head);
        let mut sample = Sample { rate, runs: Vec::new(), is_overloaded: false, events: 0 };
        for mut head in heads.map_err(Stop::Error)?.remove(0) {
            self.indicator.finished(false);
            // Overload can stall a correct system.
            head.violations.retain(|violation| violation.kind != ViolationKind::Liveness);
            if !head.violations.is_empty() {
                return Err(Stop::Limit(Limit::Violated(head.into(), loaded.text)));
            }
            sample.events = sample.events.max(head.events);
            sample.runs.push(head.steady_state().unwrap_or_default());
        }
        sample.is_overloaded = self.light.as_ref().is_some_and(|light| falls_short(&sample, light));
        Ok(sample)
    }
}

/// Whether `sample` completes a smaller share than `light`, by more than random failures explain.
fn falls_short(sample: &Sample, light: &Sample) -> bool {
    let share = light.share();
    let variance = share * (1.0 - share) * (1.0 / sample.offered() + 1.0 / light.offered());
    let excess = share * (1.0 - MAX_SHORTFALL) - sample.share();
    excess > 0.0 && excess * excess > 4.0 * variance
}

/// Rounds to three significant digits.
fn rounded(rate: f64) -> f64 {
    format!("{rate:.2e}").parse().expect("a formatted number")
}
