//! The forms of a command line: parsing, help, and the words and retry key of a command.

pub(crate) mod help;
pub mod invocation;
pub(crate) mod parsing;
pub(crate) mod retry_key;
mod suggestions;
mod synonyms;
pub(crate) mod to_words;
