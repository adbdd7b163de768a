//! The forms of a command line: parsing, help, and the words and retry key of a command.

pub(crate) mod help;
pub mod invocation;
mod parsing;
pub(crate) mod retry_key;
pub(crate) mod to_words;
