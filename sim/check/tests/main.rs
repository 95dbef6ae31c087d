//! Tests of the history checkers.

mod linearizable;
mod monitors;
mod transactions;
