//! Recognises what a file contains: its kind, its columns, the system that wrote it and the order
//! of its dates. Also defines the options with which a caller overrides that.

pub(super) mod columns;
pub(super) mod dates;
mod guess;
pub(super) mod header;
pub(super) mod idle_options;
pub(super) mod kind;
pub(super) mod layout;
pub(super) mod matrix_headers;
pub(super) mod providers;
pub(super) mod search;
pub(super) mod syntax;
pub(super) mod wrong_file;
