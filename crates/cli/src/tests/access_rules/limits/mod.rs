//! Local limits (AC-30), through the command line's handlers.

mod chain;
mod changes;
mod conversion;
mod files;
mod histories;
mod oracle;
mod probes;
mod views;
