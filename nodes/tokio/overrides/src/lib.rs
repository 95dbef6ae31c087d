//! Replaces the clocks and the entropy of threads that opt in. An internal crate of
//! `rehearsal-tokio`, with no stable API.
//!
//! The executable defines the C functions `clock_gettime` and `getrandom`, which takes precedence
//! over the C library. std's clocks, `HashMap` and the `getrandom` crate call them. On threads that
//! have not opted in, they make the system call.

use std::cell::Cell;

/// Whether the overrides exist on this platform. Elsewhere, the functions here have no effect.
pub const SUPPORTED: bool = cfg!(all(
    target_os = "linux",
    target_env = "gnu",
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
    target_pointer_width = "64",
    not(target_feature = "crt-static")
))]
#[allow(unsafe_code, reason = "defines two functions of the C library")]
#[allow(clippy::cast_possible_truncation, reason = "`syscall` widens each result to a `long`")]
mod linux {
    use libc::{c_int, c_uint, clockid_t, timespec};

    use super::{CLOCKS, ENTROPY, split_mix};

    /// # Safety
    /// `out` must be valid for `len` bytes of writes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn getrandom(out: *mut u8, len: usize, flags: c_uint) -> isize {
        let Some(mut state) = ENTROPY.get() else {
            // SAFETY: the system call has the same contract as this function.
            return unsafe { libc::syscall(libc::SYS_getrandom, out, len, flags) } as isize;
        };
        for offset in 0..len {
            // SAFETY: the offset is less than `len`.
            unsafe { out.add(offset).write(split_mix(&mut state) as u8) };
        }
        ENTROPY.set(Some(state));
        len as isize
    }

    /// # Safety
    /// `out` must be valid for writes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn clock_gettime(clock: clockid_t, out: *mut timespec) -> c_int {
        let nanos = match (CLOCKS.get(), clock) {
            (Some(clocks), libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE) => clocks.wall,
            (
                Some(clocks),
                libc::CLOCK_MONOTONIC
                | libc::CLOCK_MONOTONIC_COARSE
                | libc::CLOCK_MONOTONIC_RAW
                | libc::CLOCK_BOOTTIME,
            ) => clocks.monotonic,
            // SAFETY: the system call has the same contract as this function.
            _ => return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, out) } as c_int,
        };
        let (seconds, nanos) = (nanos / 1_000_000_000, nanos % 1_000_000_000);
        // SAFETY: the caller guarantees that `out` is valid.
        unsafe { out.write(timespec { tv_sec: seconds as i64, tv_nsec: nanos as i64 }) };
        0
    }
}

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
    fn clocks_are_replaced_on_one_thread_until_restored() {
        let is_real = || SystemTime::now() > UNIX_EPOCH + Duration::from_secs(1_000_000);
        set_clocks(Some(Clocks { monotonic: 5, wall: 7 }));
        let start = Instant::now();
        set_clocks(Some(Clocks { monotonic: 3_000_000_005, wall: 7 }));
        assert_eq!(start.elapsed() == Duration::from_secs(3), SUPPORTED);
        assert_eq!(SystemTime::now() == UNIX_EPOCH + Duration::from_nanos(7), SUPPORTED);
        assert!(thread::spawn(is_real).join().unwrap());
        set_clocks(None);
        assert!(is_real());
    }
}
