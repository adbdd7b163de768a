//! The parameters of a search, and the selection of the attributes to return.

use std::num::IntErrorKind;

use axum::extract::Query;
use axum::http::Uri;
use bailiwick_policy::name::abbreviate;
use serde_json::Value;

use super::ScimError;
use super::body::{Object, attribute, elements, text};
use super::filter::{self, Scope};
use super::path::Path;
use crate::service::Condition;

/// Maximum number of users or groups in one page of a SCIM list.
// limits.md: requests
pub const PAGE_RESOURCES_MAX: usize = 1_000;
/// The size of a page if the request has no `count`.
const DEFAULT_COUNT: usize = 100;
/// Maximum number of names in SCIM's `attributes` or `excludedAttributes`.
// limits.md: requests
const SELECTED_MAX: usize = 100;

/// The parameters of a URL, in the form of the body of a search. Unknown ones are ignored.
pub fn parameters(uri: &Uri) -> Result<Object, ScimError> {
    let Query(pairs) = Query::<Vec<(String, String)>>::try_from_uri(uri)
        .map_err(|error| ScimError::invalid_syntax(error.body_text()))?;
    Ok(pairs.into_iter().map(|(name, value)| (name, value.into())).collect())
}

pub struct Search {
    pub scope: Scope,
    pub conditions: Vec<Condition>,
    /// The number of results before the page.
    pub skip: usize,
    pub count: usize,
    pub projection: Projection,
}

impl Search {
    pub fn parse(parameters: &Object, scope: Scope) -> Result<Self, ScimError> {
        let conditions = match string(parameters, "filter")? {
            Some(filter) => filter::conditions(&filter, scope)?,
            None => Vec::new(),
        };
        Ok(Self {
            scope,
            conditions,
            skip: number(parameters, "startIndex")?.unwrap_or(1).saturating_sub(1),
            count: number(parameters, "count")?.unwrap_or(DEFAULT_COUNT).min(PAGE_RESOURCES_MAX),
            projection: Projection::parse(parameters)?,
        })
    }
}

/// The attributes to return.
pub struct Projection {
    /// Empty for all attributes.
    included: Vec<Path>,
    excluded: Vec<Path>,
}

impl Projection {
    pub fn parse(parameters: &Object) -> Result<Self, ScimError> {
        let included = paths(parameters, "attributes")?;
        Ok(Self { included, excluded: paths(parameters, "excludedAttributes")? })
    }

    /// This projection, without one more attribute.
    pub fn without(&self, attribute: &str) -> Self {
        let mut excluded = self.excluded.clone();
        excluded.push(Path { attribute: attribute.to_owned(), ..Path::default() });
        Self { included: self.included.clone(), excluded }
    }

    /// Whether the request names the attributes that it wants.
    pub fn is_explicit(&self) -> bool {
        !self.included.is_empty()
    }

    /// Whether any part of an attribute is returned.
    pub fn includes(&self, name: &str) -> bool {
        let names = |path: &Path| path.attribute.eq_ignore_ascii_case(name);
        (self.included.is_empty() || self.included.iter().any(names))
            && !self.excluded.iter().any(|path| names(path) && path.sub_attribute.is_none())
    }

    /// Removes what is not requested or has no value.
    pub fn apply(&self, mut resource: Value) -> Value {
        if let Some(attributes) = resource.as_object_mut() {
            attributes.retain(|name, value| {
                matches!(name.as_str(), "id" | "schemas")
                    || (self.includes(name) && self.trim(name, value))
            });
        }
        resource
    }

    /// Removes sub-attributes from a value, and returns whether anything is left.
    fn trim(&self, name: &str, value: &mut Value) -> bool {
        match value {
            Value::Null => false,
            // An empty list tells a client that `members` was not excluded.
            Value::Array(elements) => {
                elements.retain_mut(|element| self.trim(name, element));
                !elements.is_empty() || name == "members"
            }
            Value::Object(parts) => {
                parts.retain(|part, value| !value.is_null() && self.includes_part(name, part));
                !parts.is_empty()
            }
            _ => true,
        }
    }

    fn includes_part(&self, name: &str, part: &str) -> bool {
        let covers = |path: &Path| {
            path.attribute.eq_ignore_ascii_case(name)
                && path.sub_attribute.as_ref().is_none_or(|own| own.eq_ignore_ascii_case(part))
        };
        (self.included.is_empty() || self.included.iter().any(covers))
            && !self.excluded.iter().any(covers)
    }
}

fn string(parameters: &Object, name: &str) -> Result<Option<String>, ScimError> {
    attribute(parameters, name).map_or(Ok(None), |value| text(name, value))
}

/// An integer. SCIM treats a negative one as zero.
fn number(parameters: &Object, name: &str) -> Result<Option<usize>, ScimError> {
    let Some(digits) = string(parameters, name)? else { return Ok(None) };
    match digits.trim().parse::<i32>() {
        Ok(number) => Ok(Some(usize::try_from(number).unwrap_or(0))),
        Err(error) if *error.kind() == IntErrorKind::PosOverflow => Ok(Some(i32::MAX as usize)),
        Err(_) => Err(ScimError::invalid_value(format!(
            "`{name}`: expected an integer, not `{}`",
            abbreviate(&digits)
        ))),
    }
}

fn paths(parameters: &Object, name: &str) -> Result<Vec<Path>, ScimError> {
    let invalid = |cause: String| ScimError::invalid_value(format!("`{name}`: {cause}"));
    let mut paths = Vec::new();
    for list in attribute(parameters, name).map(elements).unwrap_or_default() {
        let list = text(name, list)?.unwrap_or_default();
        for path in list.split(',').filter(|path| !path.trim().is_empty()) {
            paths.push(Path::parse(path).map_err(invalid)?);
        }
    }
    if paths.len() > SELECTED_MAX {
        return Err(invalid(format!("expected at most {SELECTED_MAX} attributes")));
    }
    Ok(paths)
}
