//! Windows over streams: which records belong together, and when their result is told.
//!
//! **Problem.** "How many clicks between 12:00 and 12:02?" has no answer as long as records that are
//! that old may still come. **Idea.** Records carry the time at which they happened (*event time*), a
//! *watermark* says up to when all of them are thought to have come, and a *trigger* says when a window
//! tells its result: before the watermark has passed its end (early), when it does (on time), and for
//! what comes after (late).
//!
//! ```text
//!   arrival   12:04:59    12:05:39        12:06:00            12:08:19
//!   record    5 @12:00:26 7 @12:02:24                         9 @12:01:25
//!   watermark                             12:02:00
//!   [12:00, 12:02)                        on time: 5          late: 14, or dropped
//! ```
//!
//! **What breaks without it.** By processing time the 9 is counted in a window in which it did not
//! happen; without a watermark no result is ever final; without a bound on lateness windows are kept for
//! ever. Terms and the running example of the tests are those of Akidau, Chernyak & Lax, *Streaming
//! Systems* (O'Reilly 2018), chapters 2 to 4, after Akidau et al., *The Dataflow Model*, PVLDB 8(12), 2015.
//!
//! # Conventions
//!
//! - Event time is in whole milliseconds since 1970, as in Flink, Kafka Streams and Spark.
//! - A window is half open: `[start, end)`.
//! - A watermark `w` says that no record from before `w` is expected. Flink's watermarks are one
//!   millisecond less, because they name the last moment that is complete.
//! - A record is late for a window, and dropped, once `end + lateness <= watermark`.
//! - Whether sessions that only touch are one session is a parameter: Flink joins them, Beam does not.
//!
//! Windows by *processing* time ([`Time`]) need none of this: a record belongs to the window in which it comes, the
//! operator's clock closes it, and nobody is late. What they say depends on the day.
//!
//! The products differ in what a watermark is, not in what is done with it: [`Disorder`] is Flink's,
//! [`StreamTime`] that of Kafka Streams, [`Batches`] that of Spark. [`Paced`] is an operator with the rule of
//! a [`Profile`].

mod assign;
mod operator;
mod panes;
mod profile;
#[cfg(test)]
mod tests;
mod time;
mod trigger;
mod watermark;

pub use assign::Windows;
pub use operator::{Rules, Time, Windowing};
pub use panes::{Fired, Fold, Timing};
pub use profile::{Paced, Profile};
pub use time::{EventTime, Window};
pub use trigger::{Early, OnTime, Trigger};
pub use watermark::{Batches, Disorder, StreamTime, Watermarks};
