//! The client against fake nodes. Their connections are real (TLS, preface, tarpc over loopback),
//! but their behaviour is a few lines. They die, hang, refuse requests and lose answers, and the
//! client must still report the truth.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "in a test, a surprise is a failure"
)]

mod authz;
mod calling;
mod failing_over;
mod fake;
mod sessions;
mod stale;
mod strangers;
mod writing;
