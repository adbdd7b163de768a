//! The two doors of a node, one listener for callers and one for other nodes, over real TLS on loopback with a small
//! service behind them. Tests check who is let in, what the others are told, and that nobody who misbehaves disturbs
//! the rest.

#![expect(clippy::unwrap_used, clippy::panic, reason = "in a test, a surprise is a failure")]

mod callers;
mod golden;
mod load;
mod peers;
mod renewal;
mod rude;
mod shared;
mod toy;
