//! History files: failure explanations, exported runs and published histories.

mod exported;
mod failures;
mod porcupine;
