//! The event loop, concurrent changes, and signing in and out.

pub(crate) mod concurrent_edits;
pub(crate) mod event_loop;
pub(crate) mod races;
pub(crate) mod sign_in;
pub(crate) mod signed_out;
pub(crate) mod switch;
