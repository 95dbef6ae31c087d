//! End-to-end tests. CONTRIBUTING.md describes the test tiers and how to regenerate golden files.

mod cli;
mod guards;
mod suite;
