//! What an operation says, in words that every monitor knows.
//!
//! A monitor judges queues or locks of any model: it asks the model for the [`Act`] that each
//! operation and its reply stand for ([`Sequential::act`]) and looks at nothing else.
//!
//! [`Sequential::act`]: crate::service::Sequential::act

/// Which value a container gives back first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Order {
    /// What was put first (a queue).
    First,
    /// What was put last (a stack).
    Last,
    /// The greatest (a priority queue).
    Greatest,
}

/// What one operation, with the reply it got, does to a well-known object that begins empty, at
/// zero, or free.
///
/// Where a field is an `Option` named after the reply, `None` says that nobody knows the reply.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Act {
    /// Puts a value into a container.
    Put {
        /// What kind of container.
        order: Order,
        /// The value.
        value: u64,
    },
    /// Takes a value out of a container; it takes nothing only if there is nothing.
    Take {
        /// What kind of container.
        order: Order,
        /// What it took; `Some(None)` for nothing.
        taken: Option<Option<u64>>,
    },
    /// Adds an element to a set, and says whether it was missing before.
    Add {
        /// The element.
        element: u64,
        /// Whether it was missing.
        was_missing: Option<bool>,
    },
    /// Makes sure that an element is in a set, and says nothing.
    Ensure {
        /// The element.
        element: u64,
    },
    /// Removes an element from a set, and says whether it was there.
    Remove {
        /// The element.
        element: u64,
        /// Whether it was there.
        was_there: Option<bool>,
    },
    /// Asks whether an element is in a set.
    Contains {
        /// The element.
        element: u64,
        /// Whether it is there.
        is_there: Option<bool>,
    },
    /// Asks for all the elements of a set.
    Elements {
        /// All of them, ascending.
        elements: Option<Vec<u64>>,
    },
    /// Adds to a counter, and says nothing.
    Count {
        /// How much, maybe a negative number.
        amount: i64,
    },
    /// Adds to a counter, and says what is there then.
    CountAndGet {
        /// How much, maybe a negative number.
        amount: i64,
        /// What is there then.
        total: Option<i64>,
    },
    /// Asks a counter.
    Total {
        /// What is there.
        total: Option<i64>,
    },
    /// Takes a lock if it is free.
    Acquire {
        /// For whom.
        holder: u64,
        /// Whether it was free.
        is_granted: Option<bool>,
    },
    /// Gives a lock back if it is this holder's.
    Release {
        /// Whose.
        holder: u64,
        /// Whether it was this holder's.
        is_granted: Option<bool>,
    },
}
