//! Work that waits for a person or for a time: proposals, schedules and reviews.

pub mod intent;
pub mod proposal;
pub mod review;
pub mod schedule;
