//! The replaced functions. Each has the safety contract of its namesake in the C library.

#![allow(clippy::cast_possible_truncation, reason = "system calls pass everything in registers")]

use std::arch::asm;
use std::ffi::CStr;
use std::mem::transmute;
use std::ptr::with_exposed_provenance_mut;
use std::sync::OnceLock;

use libc::{c_int, c_long, c_uint, c_void, clockid_t, pthread_attr_t, pthread_t, timespec};

use super::{CLOCKS, ENTROPY, HAS_STARTED_THREAD, split_mix};

type Clock = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;

/// The C library's function, which is much faster than a system call. `pthread_create` looks it up,
/// because `dlsym` may allocate, and an allocator may read the clock.
static REAL_CLOCK: OnceLock<Option<Clock>> = OnceLock::new();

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
        _ => {
            if let Some(Some(real)) = REAL_CLOCK.get() {
                // SAFETY: it has the same contract as this function.
                return unsafe { real(clock, out) };
            }
            let arguments = [clock as usize, out.expose_provenance(), 0, 0, 0, 0];
            // SAFETY: the system call has the same contract as this function.
            return unsafe { kernel(libc::SYS_clock_gettime, arguments) } as c_int;
        }
    };
    let (seconds, nanos) = (nanos / 1_000_000_000, nanos % 1_000_000_000);
    // SAFETY: the caller guarantees that `out` is valid.
    unsafe { out.write(timespec { tv_sec: seconds as i64, tv_nsec: nanos as i64 }) };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(out: *mut u8, len: usize, flags: c_uint) -> isize {
    let Some(mut state) = ENTROPY.get() else {
        let arguments = [out.expose_provenance(), len, flags as usize, 0, 0, 0];
        // SAFETY: the system call has the same contract as this function.
        return unsafe { kernel(libc::SYS_getrandom, arguments) };
    };
    for offset in 0..len {
        // SAFETY: the caller guarantees that `out` is valid for `len` bytes.
        unsafe { out.add(offset).write(split_mix(&mut state) as u8) };
    }
    ENTROPY.set(Some(state));
    len as isize
}

/// Version 0.2 of the `getrandom` crate, and so `rand` 0.8, gets its entropy through this function.
///
/// It is variadic in C. Both architectures pass variadic integers like fixed ones, and the C library
/// also forwards six arguments however many there are.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> isize {
    // SAFETY: the caller guarantees that the arguments are valid for this system call.
    unsafe {
        match number {
            libc::SYS_getrandom => getrandom(with_exposed_provenance_mut(a), b, c as c_uint),
            _ => kernel(number, [a, b, c, d, e, f]),
        }
    }
}

type Start = extern "C" fn(*mut c_void) -> *mut c_void;
type Create =
    unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, Start, *mut c_void) -> c_int;

#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    thread: *mut pthread_t,
    attributes: *const pthread_attr_t,
    start: Start,
    argument: *mut c_void,
) -> c_int {
    static REAL: OnceLock<Option<Create>> = OnceLock::new();
    if CLOCKS.get().is_some() {
        HAS_STARTED_THREAD.set(true);
    }
    // SAFETY: the next definitions are the C library's, which have these types and contracts.
    unsafe {
        let find = |name: &CStr| libc::dlsym(libc::RTLD_NEXT, name.as_ptr());
        REAL_CLOCK.get_or_init(|| transmute::<*mut c_void, Option<Clock>>(find(c"clock_gettime")));
        let real =
            REAL.get_or_init(|| transmute::<*mut c_void, Option<Create>>(find(c"pthread_create")));
        real.map_or(libc::ENOSYS, |create| create(thread, attributes, start, argument))
    }
}

/// Makes a system call. Like the C library, it reports an error as -1 and `errno`.
///
/// # Safety
/// The arguments must be valid for the system call.
unsafe fn kernel(number: c_long, [a, b, c, d, e, f]: [usize; 6]) -> isize {
    let result: isize;
    // SAFETY: these are the calling conventions in syscall(2).
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!(
            "syscall", inlateout("rax") number as isize => result,
            in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d, in("r8") e, in("r9") f,
            lateout("rcx") _, lateout("r11") _, options(nostack),
        );
        #[cfg(target_arch = "aarch64")]
        asm!(
            "svc 0", in("x8") number, inlateout("x0") a => result,
            in("x1") b, in("x2") c, in("x3") d, in("x4") e, in("x5") f, options(nostack),
        );
    }
    if !(-4095..0).contains(&result) {
        return result;
    }
    // SAFETY: `errno` is a valid thread-local.
    unsafe { *libc::__errno_location() = -result as c_int };
    -1
}
