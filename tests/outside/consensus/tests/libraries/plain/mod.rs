//! Reproduces each finding without the simulator. A test asserts the faulty behaviour of one release,
//! and has a control in which the library behaves well.

mod noraft;
mod omnipaxos;
mod raft_rs;
