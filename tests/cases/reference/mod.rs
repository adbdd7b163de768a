//! Keeps the pages of `docs/reference/` in step with the code, with one module per page.
//!
//! `UPDATE_DOCS=1 scripts/test reference` rewrites the generated parts. The other parts are written
//! by hand, and the tests compare their tables with the code.

mod commands;
mod error_codes;
mod json_output;
mod limits;
mod metrics;
mod page;
mod policy_file;
mod settings;
pub mod source;
