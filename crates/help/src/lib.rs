//! Man pages and shell completion for both binaries, generated from their clap definitions.

pub mod completion;
pub mod man;
