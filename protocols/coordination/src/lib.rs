//! Coordination protocols for rehearsal: transactions, locks, ZooKeeper, gossip, Consul and Akka.

#[cfg_attr(test, allow(dead_code))]
mod akka;
pub mod bank;
#[cfg_attr(test, allow(dead_code))]
mod consul;
pub mod controller;
mod duration_limits;
#[cfg(not(test))]
#[cfg(not(test))]
mod gossip;
pub mod lock;
#[cfg(not(test))]
mod transactions;
#[cfg(not(test))]
mod zookeeper;

// An entry instantiates the engine, which unit tests do not need.
#[cfg(not(test))]
pub mod entries;
