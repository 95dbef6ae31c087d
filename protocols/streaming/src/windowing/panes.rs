//! What a window holds of a key, and the results that it tells.

use std::fmt::Debug;
use std::hash::Hash;

use rehearsal_sim::time::LocalTime;

use super::Window;

/// How records become a result: a sum, a count, a list.
pub trait Fold: 'static {
    /// What is folded.
    type Value;
    /// What has come of it so far.
    type State: Clone + Debug + Default + Eq + Hash;
    /// Takes a value in.
    fn add(state: &mut Self::State, value: &Self::Value);
    /// Takes in what another window had: sessions grow together.
    fn merge(state: &mut Self::State, other: Self::State);
}

/// A result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Fired<K, S> {
    /// Whose.
    pub key: K,
    /// Of when.
    pub window: Window,
    /// What has come of the records.
    pub state: S,
    /// Before, when or after the watermark passed the window's end.
    pub timing: Timing,
    /// The how-manieth result of this window it is, from 0. A session that grows together with another
    /// begins anew.
    pub index: u32,
}

/// When a result was told, as seen from the watermark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timing {
    /// Before it had passed the window's end.
    Early,
    /// When it did.
    OnTime,
    /// After.
    Late,
}

/// The records of one key in one window.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Pane<S> {
    pub(super) state: S,
    /// Records that no result has told.
    pub(super) new: u64,
    /// Results told.
    pub(super) told: u32,
    /// When the next early result is due, by the worker's clock.
    pub(super) due: Option<LocalTime>,
}

impl<S: Clone + Default> Pane<S> {
    /// Tells what is there.
    pub(super) fn fire<K>(
        &mut self,
        key: K,
        window: Window,
        timing: Timing,
        discarding: bool,
    ) -> Fired<K, S> {
        let state = if discarding { std::mem::take(&mut self.state) } else { self.state.clone() };
        let index = self.told;
        self.told += 1;
        self.new = 0;
        self.due = None;
        Fired { key, window, state, timing, index }
    }
}
