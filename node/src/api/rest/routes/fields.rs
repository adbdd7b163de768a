//! Fields and filters that several kinds of object share.

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ExternalId, OrgCode};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, Delta, Object};
use bailiwick_policy::report::list::List;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::api::rest::{Problem, Valid};
use crate::service::Entry;

/// Defines the JSON form of an enumeration of the model, with conversions both ways.
macro_rules! enumeration {
    ($name:ident = $model:ty { $($variant:ident = $text:literal),* $(,)? }) => {
        #[derive(Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[derive(schemars::JsonSchema)]
        pub enum $name {
            $(#[serde(rename = $text)] $variant),*
        }

        impl From<$model> for $name {
            fn from(value: $model) -> Self {
                type Model = $model;
                match value {
                    $(Model::$variant => Self::$variant),*
                }
            }
        }

        impl From<$name> for $model {
            fn from(value: $name) -> Self {
                match value {
                    $($name::$variant => Self::$variant),*
                }
            }
        }
    };
}

pub(super) use enumeration;

enumeration!(Audience = object::Audience { Employee = "employee", Customer = "customer" });

/// The filter of a list that also has the platform's objects.
#[derive(Deserialize, JsonSchema)]
pub struct OriginFilter {
    /// Keeps the platform's objects, or the organisation's own.
    predefined: Option<bool>,
}

impl OriginFilter {
    pub fn apply(self, list: List) -> List {
        filtered(list, None, self.predefined.map(|is| if is { "predefined" } else { "custom" }))
    }
}

/// The rows of a list that are active or not, and of a kind.
pub fn filtered(list: List, active: Option<bool>, kind: Option<&str>) -> List {
    if active.is_none() && kind.is_none() {
        return list;
    }
    List::Only { list: Box::new(list), active, kind: kind.map(Into::into) }
}

pub fn valid_list<T: Clone>(values: &[T]) -> Vec<Valid<T>> {
    values.iter().map(Valid::from).collect()
}

/// A list as it is stored: sorted and without duplicates.
pub fn sorted<T: Ord + Clone>(values: &[Valid<T>]) -> Vec<T> {
    let unique: BTreeSet<T> = values.iter().map(|value| value.0.clone()).collect();
    unique.into_iter().collect()
}

/// The wanted value, if it differs from the current one.
pub fn changed<T: PartialEq>(current: &T, wanted: T) -> Option<T> {
    (wanted != *current).then_some(wanted)
}

/// Fails if a field differs for which no command exists.
pub fn immutable(field: &str, differs: bool) -> Result<(), Problem> {
    if differs {
        return Err(Problem::invalid(field, "cannot be changed: create a new object instead"));
    }
    Ok(())
}

/// Replaces an object whose kind has no edit command. Like a policy file, this needs an owner.
pub fn replace_object(org: OrgCode, before: Object, after: Object) -> Command {
    let changes = vec![Delta { before: Some(before), after: Some(after) }];
    Mutation::Apply { org, changes }.into_command()
}

pub fn external_id(entry: &Entry) -> Option<Valid<ExternalId>> {
    match entry.attachment(AttachmentKind::ExternalId)? {
        AttachmentValue::ExternalId(id) => Some(id.into()),
        _other => None,
    }
}

/// The problem of an entry whose kind is not the one that its ID implies.
pub fn unexpected(entry: &Entry) -> Problem {
    Problem::not_found(entry.item.key())
}
