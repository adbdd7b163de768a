//! Management logic that the command line, the console and the node's APIs share: policy files,
//! imports, exports and typed results. This crate has no terminal, file system or argument parser.

pub mod action_table;
pub mod backend;
pub mod catalogue;
pub mod cell;
pub mod check;
pub mod directories;
pub mod export;
pub mod import;
pub mod keys;
pub mod locale;
pub mod parse;
pub mod policy_file;
pub mod policy_tests;
pub mod request_id;
pub mod results;
pub mod reviews;
pub mod rights;
pub mod schedule;
pub mod sniff;
pub mod submit;
pub mod suggest;
pub mod time;
pub mod yaml;

#[cfg(test)]
mod testing;
