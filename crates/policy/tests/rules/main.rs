//! Tests of administration: the rules by name, by way of `execute`, and the invariants that hold
//! for every sequence of commands.

#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

mod ac;
mod ac_decisions;
mod access_group_modes;
mod administrators;
mod app;
mod attachments;
mod chain;
mod condition_mistakes;
mod conditions;
mod directory_histories;
mod documents;
mod erasure;
mod follower_rules;
mod followers;
mod groups;
mod guards;
mod held_rules;
mod histories;
mod impact;
mod invariants;
mod issuer_options;
mod issuers;
mod labels;
mod matrix_cells;
mod million;
mod names;
mod platform;
mod previews;
mod rejections;
mod rejections_ac;
mod rejections_app;
mod rejections_um;
mod requests;
mod rule_reports;
mod staff;
mod trees;
mod trials;
mod unrelated_changes;
mod version_1;
mod workflow;
