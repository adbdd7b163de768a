//! Finds the options that have no effect, because the file has no column for them to read.

use super::columns::{ACTIVE, DAILY_HOURS, END_DATE, GROUPS, PLACES, START_DATE};
use super::header::Header;
use super::layout::Layout;

const DATES: &[&str] = &[START_DATE, END_DATE];

/// A warning for each given option whose columns are all missing.
pub(crate) fn warnings(header: &Header, layout: &Layout) -> Vec<String> {
    let users = &layout.users;
    let options: [(&str, bool, &[&str]); 8] = [
        ("create-zones", layout.places.create_zones, &["zone"]),
        ("create-concepts", layout.places.create_concepts, &["concept"]),
        ("daily-hours", layout.daily_hours, &DAILY_HOURS),
        ("time-zone-alias", !layout.time_zone_aliases.is_empty(), &["time_zone"]),
        ("staff-list", users.staff_list, &[PLACES, GROUPS]),
        ("reactivate", users.reactivate, &[ACTIVE]),
        ("date-order", users.date_order.is_some(), DATES),
        ("time-zone", users.time_zone.is_some(), DATES),
    ];
    let is_read =
        |column: &&str| header.index_of(column).is_some() || layout.default_of(column).is_some();

    let mut warnings = Vec::new();
    for (option, is_given, columns) in options {
        if is_given && !columns.iter().any(is_read) {
            warnings.push(warning(option, columns, layout));
        }
    }
    warnings
}

fn warning(option: &str, columns: &[&str], layout: &Layout) -> String {
    let example = columns.first().copied().unwrap_or_default();
    format!(
        "{} has no effect, because the file has none of the columns that it reads ({}): name each \
         column's header, as in {}",
        layout.syntax.name(option),
        columns.join(", "),
        layout.syntax.option("map", &format!("{example}=HEADER")),
    )
}
