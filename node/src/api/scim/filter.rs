//! Converts a filter to the conditions of a search.

use bailiwick_policy::name::abbreviate;

use super::ScimError;
use super::path::{Path, parse_filter};
use crate::service::Condition;

/// Precedes the attributes of the enterprise extension, in lower case.
const ENTERPRISE_PREFIX: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:user:";

/// The resources that a search covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Users,
    Groups,
    All,
}

pub fn conditions(filter: &str, scope: Scope) -> Result<Vec<Condition>, ScimError> {
    let invalid = |cause: String| {
        let attributes = match scope {
            Scope::Users => "id, externalId, userName, displayName or emails",
            Scope::Groups => "id, externalId, displayName or members",
            Scope::All => "id, externalId, userName, displayName, emails or members",
        };
        ScimError::invalid_filter(format!(
            "unsupported filter: {cause}: compare {attributes} with `eq`, and combine comparisons \
             with `and`"
        ))
    };
    let mut conditions = Vec::new();
    for (path, value) in parse_filter(filter).map_err(invalid)? {
        let Path { attribute, selector, sub_attribute } = path;
        let selected = selector.into_iter().map(|(name, value)| (Some(name), value));
        for (sub_attribute, value) in selected.chain(value.map(|value| (sub_attribute, value))) {
            let found = condition(&attribute, sub_attribute.as_deref(), value, scope);
            conditions.push(found.ok_or_else(|| {
                let suffix = sub_attribute.map(|name| format!(".{name}")).unwrap_or_default();
                invalid(format!(
                    "cannot search by `{}`",
                    abbreviate(&format!("{attribute}{suffix}"))
                ))
            })?);
        }
    }
    Ok(conditions)
}

fn condition(
    attribute: &str,
    sub_attribute: Option<&str>,
    value: String,
    scope: Scope,
) -> Option<Condition> {
    let (has_users, has_groups) = (scope != Scope::Groups, scope != Scope::Users);
    Some(match (attribute, sub_attribute) {
        ("id", None) => Condition::Id(value),
        ("externalid", None) => Condition::ExternalId(value),
        ("displayname", None) => Condition::DisplayName(value),
        ("username", None) if has_users => Condition::UserName(value),
        ("emails", None | Some("value")) if has_users => Condition::Email(value),
        ("emails", Some("type")) if has_users && value.eq_ignore_ascii_case("work") => {
            Condition::HasEmail
        }
        ("members", None | Some("value")) if has_groups => Condition::Member(value),
        // Entra ID asks for this before it sets a manager. A URN keeps its sub-attribute.
        _ if has_users && is_manager(attribute) => Condition::Manager,
        _ => return None,
    })
}

fn is_manager(attribute: &str) -> bool {
    let name = attribute.strip_prefix(ENTERPRISE_PREFIX).unwrap_or(attribute);
    matches!(name, "manager" | "manager.value")
}
