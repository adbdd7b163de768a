//! The `User` resource: its representation, and the effect of operations on it.

use std::sync::Arc;

use bailiwick_policy::directory::DirectoryUser;
use bailiwick_policy::limits::NAME_CHARS_MAX;
use bailiwick_policy::object::Profile;
use serde_json::{Value, json};

use super::body::{attribute, boolean, elements, text};
use super::patch::{Operation, Operations, Verb};
use super::query::Projection;
use super::{ScimError, USER_SCHEMA, meta};
use crate::service::{DirectoryView, LinkedUser};

pub fn render(view: &DirectoryView, user: &LinkedUser, base: &str, wanted: &Projection) -> Value {
    let attributes = &user.attributes;
    let Profile { title, first, middle, last, mobile } = &attributes.profile;
    let email = |email: &Arc<str>| json!([{"value": email, "type": "work", "primary": !attributes.email_secondary}]);
    let groups = view.groups_of(&user.id).into_iter().map(|group| {
        let location = format!("{base}/Groups/{}", group.id);
        json!({"value": group.id, "display": group.attributes.name, "$ref": location})
    });
    wanted.apply(json!({
        "schemas": [USER_SCHEMA],
        "id": user.id,
        "externalId": attributes.external_id,
        "userName": attributes.user_name,
        "displayName": attributes.display_name,
        "name": {
            "honorificPrefix": title,
            "givenName": first,
            "middleName": middle,
            "familyName": last,
        },
        "active": (!attributes.active_unassigned).then_some(attributes.active),
        "emails": attributes.email.as_ref().map(email),
        "phoneNumbers": mobile.as_ref().map(|number| json!([{"value": number, "type": "mobile"}])),
        "groups": groups.collect::<Vec<_>>(),
        "meta": meta(base, "User", user.id.as_str(), user.created, user.modified),
    }))
}

/// Replaces all attributes. `active` is kept if it is absent, so that no omission reactivates a
/// user.
pub fn replace(user: &mut DirectoryUser, operations: &Operations) -> Result<(), ScimError> {
    *user = DirectoryUser { active: user.active, ..DirectoryUser::default() };
    patch(user, operations)
}

/// Applies every valid operation, and returns the error of the first other one.
pub fn patch(user: &mut DirectoryUser, operations: &Operations) -> Result<(), ScimError> {
    let mut result = Ok(());
    for operation in operations {
        let applied = operation.as_ref().map_err(Clone::clone).and_then(|it| apply(user, it));
        result = result.and(applied);
    }
    result?;
    if user.user_name.is_empty() {
        return Err(ScimError::invalid_value("`userName` is required"));
    }
    Ok(())
}

fn apply(user: &mut DirectoryUser, operation: &Operation) -> Result<(), ScimError> {
    let value = operation.assigned();
    match (operation.path.attribute.as_str(), operation.path.sub_attribute.as_deref()) {
        ("username", None) if operation.verb == Verb::Remove => {
            return Err(ScimError::mutability("`userName` is required, and cannot be removed"));
        }
        ("username", None) => user.user_name = text("userName", value)?.unwrap_or_default().into(),
        ("externalid", None) => {
            user.external_id = parsed("externalId", text("externalId", value)?)?
        }
        ("displayname", None) => {
            user.display_name = parsed("displayName", name_text("displayName", value)?)?
        }
        ("active", None) => {
            let active = boolean("active", value)?;
            user.active = active.unwrap_or(user.active);
            user.active_unassigned = active.is_none();
        }
        ("name", Some(part)) => set_name_part(&mut user.profile, part, value)?,
        ("name", None) => match value {
            Value::Null => {
                user.profile = Profile { mobile: user.profile.mobile.take(), ..Profile::default() };
            }
            Value::Object(parts) => {
                for (part, value) in parts {
                    set_name_part(&mut user.profile, part, value)?;
                }
            }
            _ => return Err(ScimError::invalid_value("`name`: expected an object")),
        },
        ("emails", _) => {
            let mut email = Slot { value: user.email.clone(), is_secondary: user.email_secondary };
            email.apply(&EMAILS, operation)?;
            user.email_secondary = email.is_secondary && email.value.is_some();
            user.email = email.value;
        }
        ("phonenumbers", _) => {
            let mut mobile = Slot { value: user.profile.mobile.clone(), is_secondary: false };
            mobile.apply(&PHONE_NUMBERS, operation)?;
            user.profile.mobile = mobile.value.as_deref().map(without_direction_marks);
        }
        _not_stored => {}
    }
    Ok(())
}

/// A number that was copied from a contact card has invisible marks, which cannot be stored.
fn without_direction_marks(number: &str) -> Arc<str> {
    let is_mark = |it: char| matches!(it, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    number.replace(is_mark, "").into()
}

/// A name, truncated to the longest that can be stored. Refusing it would leave out the user.
fn name_text(attribute: &str, value: &Value) -> Result<Option<String>, ScimError> {
    let truncate = |name: String| match name.char_indices().nth(NAME_CHARS_MAX) {
        Some((end, _)) => name.split_at(end).0.trim_end().to_owned(),
        None => name,
    };
    Ok(text(attribute, value)?.map(truncate))
}

fn parsed<T>(name: &str, text: Option<String>) -> Result<Option<T>, ScimError>
where
    T: std::str::FromStr<Err: std::fmt::Display>,
{
    let parsed = text.map(|text| text.parse::<T>()).transpose();
    parsed.map_err(|cause| ScimError::invalid_value(format!("`{name}`: {cause}")))
}

fn set_name_part(profile: &mut Profile, part: &str, value: &Value) -> Result<(), ScimError> {
    let field = match part.to_ascii_lowercase().as_str() {
        "honorificprefix" => &mut profile.title,
        "givenname" => &mut profile.first,
        "middlename" => &mut profile.middle,
        "familyname" => &mut profile.last,
        _not_stored => return Ok(()),
    };
    *field = name_text(&format!("name.{part}"), value)?.map(Into::into);
    Ok(())
}

/// A multi-valued attribute of which one element is stored.
struct MultiValued {
    name: &'static str,
    /// The `type` of the stored element.
    kind: &'static str,
    /// Whether an element of another type is stored if there is no better one.
    has_fallback: bool,
}

const EMAILS: MultiValued = MultiValued { name: "emails", kind: "work", has_fallback: true };
const PHONE_NUMBERS: MultiValued =
    MultiValued { name: "phoneNumbers", kind: "mobile", has_fallback: false };

/// The stored element of a [`MultiValued`] attribute.
#[derive(Default)]
struct Slot {
    value: Option<Arc<str>>,
    is_secondary: bool,
}

impl Slot {
    fn apply(&mut self, of: &MultiValued, operation: &Operation) -> Result<(), ScimError> {
        let Operation { verb, path, value } = operation;
        // A selector by type or primacy matches even an empty slot, which the operation then fills.
        let selects = |(name, wanted): &(String, String)| match name.as_str() {
            "type" => wanted.eq_ignore_ascii_case(of.kind),
            "primary" => {
                of.has_fallback && wanted.eq_ignore_ascii_case("true") != self.is_secondary
            }
            "value" => self.holds(wanted),
            _ => false,
        };
        if !path.selector.iter().all(selects) {
            return Ok(());
        }
        let assigned = operation.assigned();
        match (path.sub_attribute.as_deref(), verb) {
            (Some("value"), _) => self.value = text(of.name, assigned)?.map(Into::into),
            (Some("primary"), _) => {
                self.is_secondary = boolean("primary", assigned)? == Some(false)
            }
            (Some(_), _) => {}
            (None, Verb::Remove) => {
                let is_named = |element: &Value| {
                    text(of.name, element).is_ok_and(|it| it.is_some_and(|it| self.holds(&it)))
                };
                if value.is_null() || elements(value).iter().any(is_named) {
                    *self = Self::default();
                }
            }
            (None, Verb::Replace) => {
                *self = choose(of, value, of.has_fallback)?.unwrap_or_default()
            }
            (None, Verb::Add) => {
                if let Some(chosen) = choose(of, value, of.has_fallback && self.value.is_none())? {
                    *self = chosen;
                }
            }
        }
        Ok(())
    }

    fn holds(&self, value: &str) -> bool {
        self.value.as_deref().is_some_and(|own| own.eq_ignore_ascii_case(value))
    }
}

/// The element to store. The right type is best, then no type, and among equals the primary one.
fn choose(of: &MultiValued, list: &Value, any_type: bool) -> Result<Option<Slot>, ScimError> {
    let mut candidates = Vec::new();
    for element in elements(list) {
        let part = |name: &str| element.as_object().and_then(|parts| attribute(parts, name));
        let value = if element.is_object() { part("value") } else { Some(element) };
        let Some(value) = text(of.name, value.unwrap_or(&Value::Null))? else { continue };
        let primary = boolean("primary", part("primary").unwrap_or(&Value::Null))?;
        let kind = part("type").and_then(Value::as_str);
        let is_other = kind.is_some_and(|kind| !kind.eq_ignore_ascii_case(of.kind));
        if any_type || !is_other {
            let rank = (is_other, kind.is_none(), primary != Some(true));
            let is_secondary = primary == Some(false);
            candidates.push((rank, Slot { value: Some(value.into()), is_secondary }));
        }
    }
    Ok(candidates.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, slot)| slot))
}
