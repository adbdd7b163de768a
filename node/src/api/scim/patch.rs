//! Converts the body of a PATCH, PUT or POST request to operations on one attribute each.

use bailiwick_policy::name::abbreviate;
use serde_json::Value;

use super::body::{Object, attribute, elements};
use super::path::Path;
use super::{GROUP_SCHEMA, ScimError, USER_SCHEMA};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    Add,
    Replace,
    Remove,
}

#[derive(Debug)]
pub struct Operation {
    pub verb: Verb,
    pub path: Path,
    /// Null if there is none.
    pub value: Value,
}

/// An invalid operation stays in the list, so that a deactivation after it can still be found.
pub type Operations = Vec<Result<Operation, ScimError>>;

impl Operation {
    /// The value to assign, which is null for a removal.
    pub fn assigned(&self) -> &Value {
        if self.verb == Verb::Remove { &Value::Null } else { &self.value }
    }
}

/// The operations that assign the attributes of a whole resource. Its `id` is ignored.
pub fn of_resource(resource: Object) -> Operations {
    let mut operations = Vec::new();
    expand(Verb::Replace, resource, &mut operations);
    operations.retain(|it| !it.as_ref().is_ok_and(|it| it.path.attribute == "id"));
    operations
}

/// The operations of a PATCH request for the resource with the given ID.
pub fn of_patch(body: &Object, id: &str) -> Result<Operations, ScimError> {
    let listed = attribute(body, "Operations").map(elements).unwrap_or_default();
    if listed.is_empty() {
        return Err(ScimError::invalid_syntax("`Operations`: expected at least one operation"));
    }
    let mut operations = Vec::new();
    for (index, operation) in listed.iter().enumerate() {
        if let Err(error) = parse(&format!("Operations[{index}]"), operation, &mut operations) {
            operations.push(Err(error));
        }
    }
    // Okta repeats the ID in its updates.
    let keeps_id = |operation: Operation| {
        if operation.path.attribute == "id" && operation.assigned().as_str() != Some(id) {
            return Err(ScimError::mutability("`id` cannot be changed: omit it"));
        }
        Ok(operation)
    };
    Ok(operations.into_iter().map(|operation| operation.and_then(keeps_id)).collect())
}

fn parse(at: &str, operation: &Value, operations: &mut Operations) -> Result<(), ScimError> {
    let Value::Object(operation) = operation else {
        return Err(ScimError::invalid_syntax(format!("`{at}`: expected an object")));
    };
    let op = attribute(operation, "op").and_then(Value::as_str).unwrap_or_default();
    let verb = match op.to_ascii_lowercase().as_str() {
        "add" => Verb::Add,
        "replace" => Verb::Replace,
        "remove" => Verb::Remove,
        _ => {
            let detail = format!("`{at}.op`: expected add, replace or remove");
            return Err(ScimError::invalid_syntax(detail));
        }
    };
    if verb != Verb::Remove && !operation.keys().any(|key| key.eq_ignore_ascii_case("value")) {
        return Err(ScimError::invalid_value(format!("`{at}` requires a `value`")));
    }
    let path = match attribute(operation, "path") {
        None => "",
        Some(Value::String(path)) => path.trim(),
        Some(_) => return Err(ScimError::invalid_path(format!("`{at}.path`: expected a string"))),
    };
    let value = attribute(operation, "value").cloned().unwrap_or_default();
    if !path.is_empty() && !is_core_schema(path) {
        let path = Path::parse(path).map_err(|cause| {
            ScimError::invalid_path(format!(
                "`{at}.path`: invalid path `{}`: {cause}",
                abbreviate(path)
            ))
        })?;
        operations.push(Ok(Operation { verb, path, value }));
        return Ok(());
    }
    match (verb, value) {
        (Verb::Remove, _) => Err(ScimError::no_target(format!("`{at}` requires a `path`"))),
        (_, Value::Object(attributes)) => {
            expand(verb, attributes, operations);
            Ok(())
        }
        _ => Err(ScimError::invalid_value(format!("`{at}` requires a `path` or an object value"))),
    }
}

/// Adds an operation for each attribute. A name that is no path is an unknown attribute.
fn expand(verb: Verb, attributes: Object, operations: &mut Operations) {
    for (name, value) in attributes {
        match value {
            Value::Object(nested) if is_core_schema(&name) => expand(verb, nested, operations),
            value => {
                let path = Path::parse(&name).ok();
                operations.extend(path.map(|path| Ok(Operation { verb, path, value })));
            }
        }
    }
}

fn is_core_schema(name: &str) -> bool {
    [USER_SCHEMA, GROUP_SCHEMA].iter().any(|schema| schema.eq_ignore_ascii_case(name))
}
