//! The two listeners of a node, one for callers and one for other nodes, over real TLS on loopback
//! with a small service behind them. Tests check who is let in, what the others are told, and that
//! nobody who misbehaves disturbs the rest.

#![expect(clippy::unwrap_used, clippy::panic, reason = "in a test, a surprise is a failure")]

mod callers;
mod fixture;
mod golden;
mod load;
mod peers;
mod protocol_violations;
mod renewal;
mod shared;
