//! Tests of administration: the rules by name, by way of `execute`, and the invariants that hold
//! for every sequence of commands.

#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

mod people;
mod world;

mod abilities;
mod ac;
mod ac_decisions;
mod ac_undo;
mod access_group_modes;
mod access_requests;
mod app;
mod app_sequences;
mod approvers;
mod attachment_reports;
mod attachments;
mod audit_visibility;
mod authority;
mod catalogue;
mod chain;
mod compound;
mod condition_mistakes;
mod conditions;
mod credential_terms;
mod deferred;
mod deferred_assignments;
mod directories;
mod directory_histories;
mod document;
mod document_files;
mod document_omissions;
mod erasure;
mod exclusions;
mod follower_keys;
mod follower_rules;
mod followers;
mod group_sets;
mod group_sets_delegation;
mod groups;
mod guards;
mod held_rules;
mod histories;
mod impact;
mod invariants;
mod issuer_options;
mod issuers;
mod labels;
mod lint;
mod million;
mod names;
mod patches;
mod periods;
mod places;
mod platform;
mod previews;
mod proposals;
mod queries;
mod reassignment;
mod rejections;
mod rejections_ac;
mod rejections_app;
mod rejections_um;
mod requests;
mod restored;
mod reviews;
mod rule_authority;
mod rule_descriptions;
mod rule_reports;
mod schedules;
mod selectors;
mod sequences;
mod sign_ins;
mod temporary_places;
mod temporary_places_delegation;
mod time;
mod trees;
mod um;
mod um_admin;
mod um_routes;
mod um_visibility;
mod undo;
mod unrelated_changes;
mod user_status;
