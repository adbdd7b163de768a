//! Tests of the whole console with a cluster in memory: what it shows, what it allows, and what it
//! sends.

mod attachments;
mod built_ins;
mod changes;
mod details;
mod directories;
pub mod driver;
mod few_rights;
mod followers;
mod forms;
mod group_sets;
mod home;
mod import_wizard;
mod labels;
mod limits;
mod matrices;
mod names;
mod people;
mod random;
mod records;
mod reports;
mod reviews;
mod roles;
mod schedules;
mod screens;
mod session;
mod shell;
mod speed;
mod stores;
mod tasks;
mod temporary_places;
mod themes;
mod versions;
mod who_can;
mod world;
mod zone_groups;
