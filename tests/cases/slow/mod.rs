//! Tests that wait for the kernel's timers. Only `scripts/test --all` runs them, on the release
//! build.

mod apart;
mod tcp;
