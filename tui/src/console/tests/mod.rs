//! Tests of the whole console with a cluster in memory: what it shows, what it allows, and what it
//! sends.

mod attachments;
mod changes;
mod details;
mod directories;
pub mod driver;
mod few_rights;
mod first_day;
mod forms;
mod group_sets;
mod home;
mod import_wizard;
mod jobs;
mod labels;
mod looped;
mod matrices;
mod people;
mod races;
mod random;
mod records;
mod reports;
mod reviews;
mod schedules;
mod screens;
mod shell;
mod sign_in;
mod signed_out;
mod speed;
mod stories;
mod temporary_places;
mod themes;
mod together;
mod versions;
mod who_can;
mod world;
mod zone_groups;
