//! Tests of what commands change, and why they are refused.

#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

mod ac_undo;
mod app_sequences;
mod authority;
mod catalogue;
mod compound;
mod credential_terms;
mod deferred;
mod deferred_assignments;
mod directories;
mod fallbacks;
mod follower_keys;
mod group_sets_delegation;
mod matrix_cells;
mod periods;
mod places;
mod restored;
mod rule_authority;
mod sign_ins;
mod um_routes;
