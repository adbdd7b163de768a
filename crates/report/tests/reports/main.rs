//! Tests of lists, previews, lint, reviews and the other reports.

#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

mod abilities;
mod approvers;
mod attachment_reports;
mod audit_visibility;
mod lint;
mod matrix_import;
mod queries;
mod reviews;
mod risk;
mod rule_descriptions;
mod selectors;
mod suggest;
