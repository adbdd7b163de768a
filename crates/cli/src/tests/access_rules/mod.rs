//! Rules, their conditions and opening hours.

pub(crate) mod conditions;
pub(crate) mod hours;
mod limits;
pub(crate) mod rule_edits;
pub(crate) mod rule_files;
pub(crate) mod rule_reports;
pub(crate) mod rules;
