//! Decides who may see an object, who may run a command, and which access an administrator may
//! grant to others.
//!
//! Start at `authorize`, which checks a command twice. Before planning, it compares what the
//! command needs (`requirements`) with what the actor holds (`rights`). After planning,
//! `authorize::check_plan` passes the changed objects to `delegation` and to the files that guard
//! one kind of object each. Reads are filtered by `visibility`, their rules by `rule_view`, and the
//! places in messages by `place_view`.

mod action_tables;
mod attachments;
mod auditors;
pub mod authorize;
pub mod delegation;
pub mod directories;
pub mod former_staff;
mod gateway_place;
mod group_sets;
pub mod out_of_reach;
pub mod place_view;
mod placed_memberships;
mod requirements;
pub mod reviews;
pub mod rights;
pub mod rule_view;
mod rules;
mod temporary_places;
pub mod visibility;
