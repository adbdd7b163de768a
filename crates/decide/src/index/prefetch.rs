//! Asks the processor to fetch memory that a check will read soon. The only unsafe code of the
//! crate: without it a check at a million stores takes half as long again.

/// Bytes of a cache line.
const LINE: usize = 64;

/// Bytes that are prefetched at most: the usual size of a bucket.
const AHEAD: usize = 8 * LINE;

/// Starts to fetch the memory of these bytes.
#[inline(always)]
pub fn bytes(bytes: &[u8]) {
    let ahead = bytes.get(..bytes.len().min(AHEAD)).unwrap_or_default();
    for line in ahead.chunks(LINE) {
        fetch(line.as_ptr());
    }
    // The bytes may begin in the middle of a cache line, so the last line is fetched separately.
    if let Some(last) = ahead.last() {
        fetch(std::ptr::from_ref(last));
    }
}

/// Starts to fetch the cache line in which a value begins.
#[inline(always)]
pub fn value<T>(value: &T) {
    fetch(std::ptr::from_ref(value).cast());
}

#[inline(always)]
#[cfg(target_arch = "x86_64")]
#[expect(unsafe_code, reason = "the intrinsic takes a raw pointer")]
fn fetch(at: *const u8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
    // SAFETY: a prefetch has no visible effect and never faults, whatever the address.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(at.cast()) }
}

#[inline(always)]
#[cfg(not(target_arch = "x86_64"))]
fn fetch(_at: *const u8) {}
