//! State that a job declares by its size. It is never allocated: only byte counts move.
//!
//! A worker transfers a task's declared bytes before it stores or fetches the task's snapshot.
//!
//! | File | Contents |
//! |---|---|
//! | `sizes.rs` | The bytes that a task uploads and downloads |
//! | `uploads.rs` | When a worker starts and cancels an upload |
//! | `transfers.rs` | Flow control and retransmission on a worker |
//! | `store_queue.rs` | The store's bandwidth |
//! | `message.rs` | The messages |

mod message;
pub(super) mod sizes;
mod store_queue;
mod transfers;
mod uploads;

pub(super) use message::StateMessage;
pub(super) use store_queue::StoreQueue;
pub(super) use transfers::{Purpose, Transfers};
pub(super) use uploads::DeclaredSnapshot;
