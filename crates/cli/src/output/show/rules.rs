//! Formats rules and opening hours as phrases, in cards and in changes.

use bailiwick_admin::results::change::ChangeRecord;
use bailiwick_admin::results::item::Related;
use bailiwick_admin::results::object::{ObjectFields, ObjectRecord};
use bailiwick_admin::results::rules::LimitRecord;
use serde_json::Value;

pub(super) const HOURS: &str = "hours";
pub(super) const RULES: &str = "rules";
pub(super) const TESTS: &str = "tests";

/// The field of a card that has the related rules or hours, with one line for each.
pub fn related_lines(related: &Related) -> Option<(String, Value)> {
    match related {
        Related::Members { rules, .. } | Related::Inherited { rules, .. } => {
            let lines = rules.iter().map(|rule| format!("{}: {}", rule.id, rule.describe()));
            Some((RULES.to_owned(), lines.collect()))
        }
        Related::Hours { hours } => {
            let lines = hours.iter().map(|hours| {
                format!("{}: {} (set on {})", hours.day(), hours.describe(), hours.place)
            });
            Some((HOURS.to_owned(), lines.collect()))
        }
        Related::Endpoints { .. } | Related::Keys { .. } | Related::UserGroups { .. } => None,
    }
}

/// Describes a change of a rule or of hours in full, because the loss of a limit grants access.
pub(super) fn change_lines(change: &ChangeRecord) -> Option<Vec<String>> {
    let id = change.id.as_ref()?;
    let before = change.before.as_ref().map(|record| &record.fields);
    let after = change.after.as_ref().map(|record| &record.fields);

    Some(match (before, after) {
        (None, Some(new)) => vec![format!("+ {id}  {}", describe(new)?)],
        (Some(old), None) => vec![format!("- {id}  {}", describe(old)?)],
        (Some(old), Some(new)) => vec![
            format!("~ {id}"),
            format!("    - {}", describe(old)?),
            format!("    + {}", describe(new)?),
        ],
        (None, None) => return None,
    })
}

/// Lists the local limits that a change removes from a rule, and those that it adds.
pub(super) fn limit_lines(change: &ChangeRecord) -> Option<Vec<String>> {
    let before = limits_of(change.before.as_ref());
    let after = limits_of(change.after.as_ref());
    before.or(after)?;

    let mut lines = vec![format!("~ {}", change.target.as_ref()?)];
    for (sign, own, other) in [("-", before, after), ("+", after, before)] {
        let differing =
            own.into_iter().flatten().filter(|it| !other.unwrap_or_default().contains(it));
        lines.extend(differing.map(|limit| format!("    {sign} {}", limit.describe())));
    }
    Some(lines)
}

fn limits_of(record: Option<&ObjectRecord>) -> Option<&[LimitRecord]> {
    let ObjectFields::Attachment(fields) = &record?.fields else { return None };
    fields.limits.as_deref()
}

fn describe(fields: &ObjectFields) -> Option<String> {
    match fields {
        ObjectFields::Rule(rule) => Some(rule.describe()),
        ObjectFields::Hours(hours) => Some(hours.describe()),
        _other => None,
    }
}
