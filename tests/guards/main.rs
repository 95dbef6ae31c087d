//! Guards over the whole catalog: no input is silently ignored, and every measurement can report
//! trouble. A new protocol joins each guard automatically.

mod cases;
mod expectations;
mod figures;
mod generic;
mod settings;
mod support;
mod witness;
