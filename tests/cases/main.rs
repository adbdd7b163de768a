//! The test cases, one file per subject. A case that needs a cluster starts its own, and
//! `.config/nextest.toml` says which cases may run together.

mod support;

mod apis;
mod attachments;
mod audit_feed;
mod audit_retention;
mod certificate_files;
mod certificates;
mod codes;
mod command_line;
mod compat;
mod console;
mod credentials;
mod decision_log;
mod dev;
mod effects;
mod erasure;
mod hostile;
mod imports;
mod keystrokes;
mod moments;
mod monitoring;
mod named_members;
mod notifications;
mod offline;
mod open_files;
mod operating;
mod owners;
mod ownership;
mod planner;
mod proposals;
mod reference;
mod rejections;
mod reports;
mod resilience;
mod scenarios;
mod simulation;
mod slow;
mod tidy;
mod versions;
mod visibility;
