//! The queueing station: cases computed by hand, a slow reference, and queueing theory.

#![allow(clippy::cast_possible_truncation)] // small numbers

mod cases;
mod mistakes;
mod reference;
mod theory;
