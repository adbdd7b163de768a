//! Tests of the whole console with a cluster in memory: what it shows, what it allows, and what it sends.

pub mod driver;
mod few_rights;
mod first_day;
mod forms;
mod jobs;
mod looped;
mod meanwhile;
mod random;
mod records;
mod reports;
mod screens;
mod speed;
mod stories;
mod themes;
mod together;
mod world;
