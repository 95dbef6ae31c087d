//! Connection pools, as in HikariCP 6.3: a fixed number of connections, and a FIFO queue of the
//! attempts that wait for one.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::time::{LocalTime, Span};

use super::{Branch, Caller};
use crate::load_balancing::Slots;
use crate::services::config::ConnectionPool;
use crate::services::message::{Event, Timer};
use crate::services::{Bug, Fx};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pool {
    /// The first edge that uses this pool.
    edge: usize,
    idle: u32,
    waiters: Slots<Waiter>,
    /// The waiters' IDs, oldest first. It can also hold the IDs of those that have timed out.
    queue: VecDeque<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Waiter {
    branch: u64,
    edge: usize,
    since: LocalTime,
}

impl Pool {
    pub(super) fn new(edge: usize, config: ConnectionPool, epoch: u64) -> Pool {
        let idle = config.maximum_pool_size;
        Pool { edge, idle, waiters: Slots::new(epoch), queue: VecDeque::new() }
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiters.count()
    }

    /// Gives an idle connection to the oldest waiter.
    fn serve(&mut self) -> Option<(u64, Waiter)> {
        while self.idle > 0 {
            let id = self.queue.pop_front()?;
            if let Some(waiter) = self.waiters.remove(id) {
                self.idle -= 1;
                return Some((id, waiter));
            }
        }
        None
    }

    fn cancel(&mut self, id: u64) -> Option<Waiter> {
        let waiter = self.waiters.remove(id);
        while self.queue.front().is_some_and(|oldest| !self.waiters.contains(*oldest)) {
            self.queue.pop_front();
        }
        waiter
    }
}

impl Caller {
    /// Takes a connection for a branch's next attempt. Returns false if the attempt has to wait.
    pub(super) fn borrow(&mut self, id: u64, branch: &Branch, fx: &mut Fx<'_>) -> bool {
        let (edge, deadline, now) = (branch.call.edge, branch.call.deadline, fx.now());
        let Some(config) = self.config(edge, fx).pool else { return true };
        let callee = self.upstreams[edge].service;
        let pool = self.pools.get_mut(&callee).expect("the edge has a pool");
        if pool.idle > 0 {
            pool.idle -= 1;
            return true;
        }
        let waiter = pool.waiters.insert(Waiter { branch: id, edge, since: now });
        pool.queue.push_back(waiter);
        self.branches.get_mut(id).expect("the branch exists").outstanding += 1;
        // The breaker wraps the whole attempt, so it has admitted it before the wait.
        self.upstreams[edge].breaker.acquire();
        let own_limit = Some(config.timeout()).filter(|limit| *limit > Span::ZERO);
        let limit = own_limit.into_iter().chain(deadline.map(|end| end.since(now))).min();
        if let Some(timeout) = limit {
            fx.emit(Event::Sent { edge, at: now, timeout, deadline });
            fx.arm(Timer::PoolTimeout(callee as u32, waiter), timeout);
        }
        self.report_pool(callee, fx);
        false
    }

    /// Returns an attempt's connection, if the edge has a pool.
    pub(super) fn give_back(&mut self, edge: usize, fx: &Fx<'_>) {
        if self.config(edge, fx).pool.is_some() {
            let pool = self.pools.get_mut(&self.upstreams[edge].service);
            pool.expect("the edge has a pool").idle += 1;
        }
    }

    /// Sends the waiting attempts for which the pool of this callee has connections.
    pub(super) fn serve_waiters(&mut self, callee: usize, fx: &mut Fx<'_>) {
        while let Some((id, waiter)) = self.pools.get_mut(&callee).and_then(Pool::serve) {
            fx.disarm(Timer::PoolTimeout(callee as u32, id));
            let Waiter { branch, edge, since } = waiter;
            if self.is_needed(branch) {
                self.branches.get_mut(branch).expect("a needed branch exists").outstanding -= 1;
                self.dispatch(branch, Some(since), fx);
            } else {
                self.give_back(edge, fx);
                self.upstreams[edge].breaker.release();
                self.retry(branch, self.config(edge, fx), fx);
            }
        }
        self.report_pool(callee, fx);
    }

    pub(super) fn on_pool_timeout(&mut self, callee: usize, id: u64, fx: &mut Fx<'_>) {
        let waiter = self.pools.get_mut(&callee).and_then(|pool| pool.cancel(id));
        let Some(Waiter { branch, edge, since }) = waiter else { return };
        let (config, waited) = (self.config(edge, fx), fx.now().since(since));
        let is_pool_timeout =
            config.pool.is_some_and(|pool| Span::ZERO < pool.timeout() && pool.timeout() <= waited);
        fx.count(if is_pool_timeout { "pool_timeouts" } else { "deadline_exceeded" }, 1);
        fx.series_add(&self.upstreams[edge].label, "edge_rejections", 1);
        self.upstreams[edge].record(config, true, waited, fx);
        mutant!(fx, Bug::PoolTimeoutFreesConnection, (), self.give_back(edge, fx));
        self.retry(branch, config, fx);
        self.serve_waiters(callee, fx);
    }

    pub(super) fn report_pool(&self, callee: usize, fx: &mut Fx<'_>) {
        let Some(pool) = self.pools.get(&callee) else { return };
        let size = self.config(pool.edge, fx).pool.map_or(0, |config| config.maximum_pool_size);
        fx.gauge("pool_waiting", pool.waiting() as i64);
        let upstream = &self.upstreams[pool.edge];
        upstream.plot("Pool connections in use", size.saturating_sub(pool.idle).into(), fx);
        upstream.plot("Calls waiting for a connection", pool.waiting() as u64, fx);
    }
}
