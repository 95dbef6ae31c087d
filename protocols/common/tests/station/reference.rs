//! Compares the station on random workloads with a simple reference model, which tracks the
//! remaining work of every job and scans all jobs at each event.

use rehearsal_protocols_common::station::{Discipline, FULL_SPEED, Station, StationConfig};
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::time::{LocalTime, Span};

/// The reference model's time units per nanosecond. They are fine enough to make its rounding
/// errors negligible.
const PARTS: u128 = 1 << 48;
/// Times that differ by less than this count as equal.
const SAME: u128 = 1 << 20;

/// An input to a station.
#[derive(Clone, Copy, Debug)]
enum Event {
    Arrive { demand: u64, priority: u8 },
    Speed(u32),
}

struct Job {
    number: usize,
    left: u128,
    priority: u8,
    served: bool,
}

struct Reference {
    config: StationConfig,
    speed: u128,
    now: u128,
    /// The jobs in the station, in arrival order.
    inside: Vec<Job>,
    ends: Vec<(usize, u64)>,
}

impl Reference {
    /// Starts waiting jobs while a server is free.
    fn fill(&mut self) {
        let discipline = self.config.discipline;
        let servers = match discipline {
            Discipline::ProcessorSharing => usize::MAX,
            _ => self.config.servers as usize,
        };
        while self.inside.iter().filter(|job| job.served).count() < servers {
            let mut waiting = self.inside.iter_mut().filter(|job| !job.served);
            let next = match discipline {
                Discipline::Lifo => waiting.next_back(),
                Discipline::Priority => waiting.min_by_key(|job| job.priority),
                _ => waiting.next(),
            };
            let Some(next) = next else { return };
            next.served = true;
        }
    }

    /// Simulates until `end`, one completion at a time.
    fn work_until(&mut self, end: u128) {
        loop {
            let end = end.max(self.now);
            self.fill();
            let served = self.inside.iter().filter(|job| job.served);
            let (count, first) = (served.clone().count() as u128, served.map(|job| job.left).min());
            let busy = count.min(u128::from(self.config.servers));
            let rate = busy * self.speed;
            let needed =
                first.and_then(|left| (left * count * u128::from(FULL_SPEED)).checked_div(rate));
            let next = needed.map(|needed| self.now + needed).filter(|next| *next <= end + SAME);
            let until = next.unwrap_or(end);
            let done = ((until - self.now) * rate)
                .checked_div(count * u128::from(FULL_SPEED))
                .unwrap_or(0);
            for job in self.inside.iter_mut().filter(|job| job.served) {
                job.left = job.left.saturating_sub(done);
            }
            self.now = until;
            if next.is_none() {
                return;
            }
            let at = u64::try_from((until - SAME.min(until)).div_ceil(PARTS)).unwrap();
            let ended = self.inside.iter().filter(|job| job.served && job.left < SAME);
            self.ends.extend(ended.map(|job| (job.number, at)));
            self.inside.retain(|job| !job.served || job.left >= SAME);
        }
    }
}

/// Runs the station and the reference model. Returns each one's completion times, by job number.
fn run_both(config: &StationConfig, workload: &[(u64, Event)]) -> [Vec<(usize, u64)>; 2] {
    let mut station = Station::new(config);
    let mut reference = Reference {
        config: config.clone(),
        speed: u128::from(FULL_SPEED),
        now: 0,
        inside: Vec::new(),
        ends: Vec::new(),
    };
    for (number, (now, event)) in workload.iter().enumerate() {
        reference.work_until(u128::from(*now) * PARTS);
        match *event {
            Event::Speed(speed) => {
                station.set_speed(LocalTime(*now), speed);
                reference.speed = u128::from(speed);
            }
            Event::Arrive { demand, priority } => {
                let room = config.room.map_or(usize::MAX, |room| room as usize);
                let accepted =
                    station.arrive(LocalTime(*now), number, Span(demand), priority).is_ok();
                assert_eq!(accepted, reference.inside.len() < room, "room for {number} at {now}");
                if accepted {
                    let left = u128::from(demand) * PARTS;
                    reference.inside.push(Job { number, left, priority, served: false });
                }
            }
        }
    }
    let end = 1 << 40;
    reference.work_until(end * PARTS);
    let ended = station.finish(LocalTime(u64::try_from(end).unwrap()));
    let mut ends = [ended.map(|ended| (ended.job, ended.ended.0)).collect(), reference.ends];
    for ends in &mut ends {
        ends.sort();
    }
    ends
}

/// Generates a workload that keeps the station busy most of the time.
fn workload(rng: &mut Stream, servers: u32, speeds: bool) -> Vec<(u64, Event)> {
    let mut now = 0;
    let mut events = Vec::new();
    for _ in 0..300 {
        now += rng.below(200 / u64::from(servers));
        let event = match rng.below(20) {
            0 if speeds => Event::Speed([0, 1, 300, 777, 1000, 3000][rng.below(6) as usize]),
            _ => Event::Arrive { demand: 1 + rng.below(170), priority: rng.below(3) as u8 },
        };
        events.push((now, event));
    }
    events.push((now, Event::Speed(FULL_SPEED)));
    events
}

#[test]
fn random_workloads_match_the_reference_model() {
    let mut rng = Stream::new(Seed(7), Purpose::Pick, 0);
    let disciplines =
        [Discipline::Fcfs, Discipline::Lifo, Discipline::Priority, Discipline::ProcessorSharing];
    for case in 0..400 {
        let discipline = disciplines[case % 4];
        let servers = 1 + rng.below(4) as u32;
        let room = (rng.below(3) == 0).then(|| servers + rng.below(6) as u32);
        let config = StationConfig { servers, discipline, room };
        let speeds = case % 8 >= 4;
        let workload = workload(&mut rng, servers, speeds);
        let [found, expected] = run_both(&config, &workload);
        assert_eq!(found.len(), expected.len(), "case {case}: {config:?}");
        // Under processor sharing, the undivided remainder can shift a completion by at most 1 ns.
        let off = u64::from(discipline == Discipline::ProcessorSharing);
        for (found, expected) in found.into_iter().zip(expected) {
            let same = found.0 == expected.0 && found.1.abs_diff(expected.1) <= off;
            assert!(same, "case {case}, {config:?}: {found:?} and not {expected:?}");
        }
    }
}
