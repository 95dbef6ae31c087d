//! Guards: tests over the whole catalog, which check that no input is silently ignored and that
//! every measurement can reveal a problem. They cover a new protocol automatically.

mod cases;
mod expectations;
mod figures;
mod generic;
mod metrics;
mod settings;
mod stalls;
mod support;
mod witness;
mod work;
