//! Parallel breadth-first search whose result does not depend on the number of threads.
//!
//! A level is processed in batches. Threads expand consecutive parts of a batch from the model's cache.
//! The calling thread then expands the states that missed the cache, and threads insert the successors,
//! each into its own shards and in the order of the batch.

use rehearsal_sim::simulation::model_check::{
    Candidates, Model, SHARDS, Shard, StateRef, Successors,
};

use super::{Options, Statistics};

/// Each level starts with a small batch, which warms the transition cache for the larger batches.
const MIN_BATCH: usize = 64;
const MAX_BATCH: usize = 1 << 16;
/// The minimum number of states per thread, below which starting a thread costs more than it saves.
const STATES_PER_THREAD: usize = 512;

pub(super) enum End {
    Exhausted,
    DepthLimit,
    StateLimit,
    MemoryLimit,
    /// The violated property, and the script commands of each step that leads to the violation.
    Violation(&'static str, Vec<Vec<String>>),
}

/// One thread's results for a batch.
#[derive(Default)]
#[repr(align(128))] // Avoids false sharing.
struct Worker {
    successors: Successors,
    candidates: Candidates,
    missed: Vec<StateRef>,
    transitions: u64,
    /// The violation with the fewest faults: its fault count, the preceding state and the property.
    violation: Option<(u32, StateRef, &'static str)>,
}

impl Worker {
    fn collect(&mut self, parent: StateRef) {
        for state in self.successors.states() {
            self.transitions += 1;
            self.candidates.push(state, parent);
        }
        if let Some((faults, property)) = self.successors.violation() {
            self.violation = self.violation.into_iter().chain([(faults, parent, property)]).min();
        }
    }
}

pub(super) struct Search<'s, 'a> {
    model: &'s mut Model<'a>,
    options: &'s Options,
    shards: Vec<Shard>,
    /// One worker per thread, plus a final one for the states that missed the transition cache.
    workers: Vec<Worker>,
    depth: u32,
    /// The peak memory used for the successors of one batch.
    buffer_bytes: usize,
}

impl<'s, 'a> Search<'s, 'a> {
    pub(super) fn new(model: &'s mut Model<'a>, options: &'s Options) -> Self {
        let mut shards: Vec<Shard> = (0..SHARDS).map(Shard::new).collect();
        let mut root = Candidates::default();
        root.push(model.initial(), StateRef::default());
        for shard in &mut shards {
            shard.insert(&root);
        }
        let workers =
            (0..=options.jobs.clamp(1, SHARDS.into())).map(|_| Worker::default()).collect();
        Search { model, options, shards, workers, depth: 0, buffer_bytes: 0 }
    }

    pub(super) fn run(&mut self) -> End {
        while self.shards.iter_mut().fold(false, |any, shard| shard.start_level() | any) {
            if self.options.max_depth == Some(self.depth) {
                return End::DepthLimit;
            }
            let limit = self.expand_level();
            if let Some((_, last, property)) = self.violation() {
                let parents = std::iter::successors(Some(last), |at| Some(at.get(&self.shards).1));
                let states = parents.map(|at| at.get(&self.shards).0);
                let mut path: Vec<_> = states.take(self.depth as usize + 1).collect();
                path.reverse();
                return End::Violation(property, self.model.commands(&path));
            }
            if let Some(limit) = limit {
                return limit;
            }
            self.depth += 1;
            self.model.evict_checks();
            (self.options.progress)(&self.statistics());
        }
        End::Exhausted
    }

    pub(super) fn statistics(&self) -> Statistics {
        let stored: usize = self.shards.iter().map(Shard::bytes).sum();
        Statistics {
            states: self.shards.iter().map(|shard| shard.states() as u64).sum(),
            transitions: self.workers.iter().map(|worker| worker.transitions).sum(),
            depth: self.depth,
            memory_bytes: (stored + 2 * self.buffer_bytes + self.model.bytes()) as u64,
        }
    }

    fn violation(&self) -> Option<(u32, StateRef, &'static str)> {
        self.workers.iter().filter_map(|worker| worker.violation).min()
    }

    /// Expands every state at the current depth. Returns early with the limit if one is reached.
    fn expand_level(&mut self) -> Option<End> {
        let mut size = MIN_BATCH;
        loop {
            let queue =
                self.shards.iter_mut().flat_map(|shard| std::iter::from_fn(|| shard.dequeue()));
            let batch: Vec<StateRef> = queue.take(size).collect();
            if batch.is_empty() {
                return None;
            }
            let Statistics { states, memory_bytes, .. } = self.statistics();
            if memory_bytes > self.options.max_memory {
                return Some(End::MemoryLimit);
            }
            if self.options.max_states.is_some_and(|limit| states > limit) {
                return Some(End::StateLimit);
            }
            let threads = (batch.len() / STATES_PER_THREAD).clamp(1, self.workers.len() - 1);
            self.expand_batch(&batch, threads);
            self.store(threads);
            // Keep each batch to a small fraction of the stored states, so that it cannot overshoot
            // a limit by much.
            let stored: usize = self.shards.iter().map(Shard::states).sum();
            size = (2 * size).min(stored / 128).clamp(MIN_BATCH, MAX_BATCH);
        }
    }

    fn expand_batch(&mut self, batch: &[StateRef], threads: usize) {
        let (last, workers) = self.workers.split_last_mut().expect("there are workers");
        let (cache, shards) = (self.model.transitions(), &self.shards);
        let parts = batch.chunks(batch.len().div_ceil(threads));
        in_parallel(parts.zip(workers.iter_mut()), |(part, worker)| {
            for &at in part {
                if cache.expand(at.get(shards).0, &mut worker.successors) {
                    worker.collect(at);
                } else {
                    worker.missed.push(at);
                }
            }
        });
        for at in workers.iter_mut().flat_map(|worker| worker.missed.drain(..)) {
            self.model.expand(at.get(shards).0, &mut last.successors);
            last.collect(at);
        }
    }

    fn store(&mut self, threads: usize) {
        if self.violation().is_none() {
            let (workers, size) = (&self.workers, self.shards.len().div_ceil(threads));
            in_parallel(self.shards.chunks_mut(size), |shards| {
                for shard in shards {
                    for worker in workers {
                        shard.insert(&worker.candidates);
                    }
                }
            });
        }
        let bytes = self.workers.iter_mut().map(|worker| worker.candidates.clear()).sum();
        self.buffer_bytes = self.buffer_bytes.max(bytes);
    }
}

/// Runs the first task on this thread, and every other task on a new thread.
fn in_parallel<T: Send>(mut tasks: impl Iterator<Item = T>, run: impl Fn(T) + Sync) {
    std::thread::scope(|scope| {
        let first = tasks.next();
        for task in tasks {
            scope.spawn(|| run(task));
        }
        first.map(&run);
    });
}
