//! Replaces the clocks and the entropy of threads that opt in. An internal crate of
//! `rehearsal-tokio`, with no stable API.
//!
//! The executable defines the C functions `clock_gettime`, `getrandom` and `syscall`, which takes
//! precedence over the C library. std's clocks, `HashMap` and the `getrandom` crate call them. On
//! threads that have not opted in, they pass through. `pthread_create` is only observed.

use std::cell::Cell;

/// Whether the overrides exist on this platform. Elsewhere, the functions here have no effect.
pub const SUPPORTED: bool = cfg!(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    target_pointer_width = "64",
    not(target_feature = "crt-static")
));

/// The readings of a thread's clocks, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// The monotonic clock.
    pub monotonic: u64,
    /// The time since the Unix epoch.
    pub wall: u64,
}

// These have no destructors, so they are accessible during the whole life of a thread.
thread_local! {
    static CLOCKS: Cell<Option<Clocks>> = const { Cell::new(None) };
    static ENTROPY: Cell<Option<u64>> = const { Cell::new(None) };
    static HAS_STARTED_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Sets this thread's clocks, or restores the real ones. Returns the previous setting.
#[inline]
pub fn set_clocks(clocks: Option<Clocks>) -> Option<Clocks> {
    CLOCKS.replace(clocks)
}

/// Derives this thread's entropy from `seed`, until the thread ends. It is then predictable.
pub fn seed_entropy(seed: u64) {
    ENTROPY.set(Some(seed));
}

/// Whether this thread has started another one while its clocks were set.
pub fn has_started_thread() -> bool {
    HAS_STARTED_THREAD.get()
}

/// Advances a SplitMix64 generator and returns its next number.
#[inline]
pub fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    target_pointer_width = "64",
    not(target_feature = "crt-static")
))]
#[allow(unsafe_code, reason = "defines functions of the C library")]
mod linux;

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher, RandomState};
    use std::thread;
    use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

    use super::*;

    fn hash_on_new_thread(seed: Option<u64>) -> u64 {
        let thread = thread::spawn(move || {
            seed.into_iter().for_each(seed_entropy);
            RandomState::new().hash_one(0)
        });
        thread.join().unwrap()
    }

    #[test]
    fn only_seeded_threads_repeat_their_entropy() {
        assert_eq!(hash_on_new_thread(Some(1)) == hash_on_new_thread(Some(1)), SUPPORTED);
        assert_ne!(hash_on_new_thread(Some(1)), hash_on_new_thread(Some(2)));
        assert_ne!(hash_on_new_thread(None), hash_on_new_thread(None));
    }

    #[test]
    fn every_version_of_the_getrandom_crate_is_seeded() {
        let bytes = |seed: Option<u64>| {
            let thread = thread::spawn(move || {
                seed.into_iter().for_each(seed_entropy);
                let mut bytes = [[0; 8]; 2];
                getrandom_02::getrandom(&mut bytes[0]).unwrap();
                getrandom::fill(&mut bytes[1]).unwrap();
                bytes
            });
            thread.join().unwrap()
        };
        assert_eq!(bytes(Some(1)) == bytes(Some(1)), SUPPORTED);
        let (one, other) = (bytes(None), bytes(None));
        assert!(one[0] != other[0] && one[1] != other[1]);
    }

    #[test]
    fn other_system_calls_keep_their_errors() {
        // std reports a timeout only if the `futex` call sets `errno` to `ETIMEDOUT`.
        let (lock, condition) = (std::sync::Mutex::new(()), std::sync::Condvar::new());
        let wait = condition.wait_timeout(lock.lock().unwrap(), Duration::from_millis(1));
        assert!(wait.unwrap().1.timed_out());
    }

    #[test]
    fn clocks_are_replaced_on_one_thread_until_restored() {
        let is_real = || SystemTime::now() > UNIX_EPOCH + Duration::from_secs(1_000_000);
        set_clocks(Some(Clocks { monotonic: 5, wall: 7 }));
        let start = Instant::now();
        set_clocks(Some(Clocks { monotonic: 3_000_000_005, wall: 7 }));
        assert_eq!(start.elapsed() == Duration::from_secs(3), SUPPORTED);
        assert_eq!(SystemTime::now() == UNIX_EPOCH + Duration::from_nanos(7), SUPPORTED);
        assert!(!has_started_thread());
        assert!(thread::spawn(is_real).join().unwrap());
        assert_eq!(has_started_thread(), SUPPORTED);
        set_clocks(None);
        assert!(is_real());
    }
}
