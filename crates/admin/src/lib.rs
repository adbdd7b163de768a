//! Management logic that the command line, the console and the node's APIs share: policy files,
//! imports, exports and typed results. This crate has no terminal, file system or argument parser.

pub mod backend;
pub mod cell;
pub mod parse;
pub mod request_id;
pub mod results;
pub mod submit;

#[cfg(test)]
mod testing;
