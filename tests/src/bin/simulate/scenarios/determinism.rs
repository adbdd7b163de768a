//! Properties of the simulation itself, without which a seed would not repeat its run.

use std::hint::black_box;
use std::thread;

use crate::scheduler;

/// Enough blocks to make the allocator extend its pages, for which it needs random numbers.
const BLOCKS: usize = 100_000;

/// When the allocator needs random numbers depends on addresses, which differ between runs. If it
/// took them from a thread's sequence, all later numbers of that thread would differ too.
pub fn allocator_randomness() {
    let allocating = thread::spawn(|| {
        black_box(Vec::from_iter((0..BLOCKS).map(Box::new)));
        scheduler::has_drawn_random()
    });

    let has_drawn = allocating.join().expect("the allocating thread");
    assert!(!has_drawn, "the allocator drew from the thread's random numbers");
}
