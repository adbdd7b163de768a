//! The bodies of POST, PUT and PATCH. All three are derived from two types: `Body`, the writable
//! fields, and `View`, what a read returns.
//!
//! A field that only `View` has is read-only, and is ignored in a request. A field of `Body` that
//! has the name of a path parameter is taken from the path.

use std::marker::PhantomData;

use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::input::{body_object, from_object};
use super::openapi::inline_schema;
use super::table::{Input, JSON};
use super::{Call, Describe, Problem};

const MERGE_PATCH_JSON: &str = "application/merge-patch+json";

/// The body of a POST.
pub struct Creation<Body, View>(Body, PhantomData<fn() -> View>);

/// The body of a PUT.
pub struct Replacement<Body, View>(Body, PhantomData<fn() -> View>);

/// The body of a PATCH: a JSON Merge Patch (RFC 7396).
pub struct MergePatch<Body, View> {
    patch: Map<String, Value>,
    fields: Fields,
    types: PhantomData<fn() -> (Body, View)>,
}

impl<Body, View> Creation<Body, View> {
    pub fn into_inner(self) -> Body {
        self.0
    }
}

impl<Body, View> Replacement<Body, View> {
    pub fn into_inner(self) -> Body {
        self.0
    }
}

impl<Body: DeserializeOwned + JsonSchema, View: JsonSchema> Input for Creation<Body, View> {
    fn describe(operation: &mut Describe<'_>) {
        describe::<Body, View>(operation, Purpose::Create);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let members = Fields::from_schemas::<Body, View>().writable_members(call)?;
        Ok(Self(from_object(members)?, PhantomData))
    }
}

impl<Body: DeserializeOwned + JsonSchema, View: JsonSchema> Input for Replacement<Body, View> {
    fn describe(operation: &mut Describe<'_>) {
        describe::<Body, View>(operation, Purpose::Replace);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let members = Fields::from_schemas::<Body, View>().writable_members(call)?;
        Ok(Self(from_object(members)?, PhantomData))
    }
}

impl<Body: JsonSchema, View: JsonSchema> Input for MergePatch<Body, View> {
    fn describe(operation: &mut Describe<'_>) {
        describe::<Body, View>(operation, Purpose::Patch);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let fields = Fields::from_schemas::<Body, View>();
        Ok(Self { patch: fields.writable_members(call)?, fields, types: PhantomData })
    }
}

impl<Body: DeserializeOwned, View: Serialize> MergePatch<Body, View> {
    /// The body of the PUT that has the same effect on the current object.
    pub fn apply(self, current: &View) -> Result<Body, Problem> {
        let current = serde_json::to_value(current).unwrap_or_default();
        from_object(self.fields.merge(current, self.patch))
    }
}

/// The schemas of the top-level fields.
struct Fields {
    writable: Map<String, Value>,
    read_only: Vec<String>,
}

impl Fields {
    fn from_schemas<Body: JsonSchema, View: JsonSchema>() -> Self {
        Self::new(&inline_schema::<Body>(), &inline_schema::<View>())
    }

    fn new(body: &Value, view: &Value) -> Self {
        let writable = properties(body);
        let mut read_only: Vec<String> = properties(view).into_iter().map(|it| it.0).collect();
        read_only.retain(|name| !writable.contains_key(name));
        Self { writable, read_only }
    }

    /// The body without its read-only fields, and with those that the path implies.
    fn writable_members(&self, call: &Call) -> Result<Map<String, Value>, Problem> {
        let mut members = body_object(call)?;
        members.retain(|name, _| !self.read_only.contains(name));
        for (name, value) in call.path().iter().filter(|it| self.writable.contains_key(it.0)) {
            if members.insert(name.clone(), value.clone()).is_some_and(|sent| sent != *value) {
                return Err(Problem::invalid(name, "differs from the path, and cannot be changed"));
            }
        }
        Ok(members)
    }

    /// Null clears a nullable field, and resets any other field to its default.
    fn merge(&self, current: Value, patch: Map<String, Value>) -> Map<String, Value> {
        let mut members = if let Value::Object(members) = current { members } else { Map::new() };
        members.retain(|name, _| self.writable.contains_key(name));
        for (name, value) in patch {
            match (value, self.writable.get(&name)) {
                (Value::Null, Some(schema)) if !is_nullable(schema) => drop(members.remove(&name)),
                (value, _) => merge_value(members.entry(name).or_insert(Value::Null), value),
            }
        }
        members
    }
}

fn merge_value(target: &mut Value, patch: Value) {
    match (target, patch) {
        (Value::Object(members), Value::Object(patch)) => {
            for (name, value) in patch {
                if value.is_null() {
                    members.remove(&name);
                } else {
                    merge_value(members.entry(name).or_insert(Value::Null), value);
                }
            }
        }
        (target, patch) => *target = patch,
    }
}

fn properties(schema: &Value) -> Map<String, Value> {
    schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default()
}

fn is_nullable(schema: &Value) -> bool {
    let list = |keyword: &str| schema.get(keyword).and_then(Value::as_array).into_iter().flatten();
    schema.get("type").is_some_and(|name| name == "null")
        || list("type").any(|name| name == "null")
        || list("anyOf").any(is_nullable)
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Purpose {
    Create,
    Replace,
    Patch,
}

fn describe<Body: JsonSchema, View: JsonSchema>(operation: &mut Describe<'_>, purpose: Purpose) {
    let schema = operation.schemas.unnamed_input::<Body>();
    let name = format!("{}{purpose:?}", View::schema_name());
    define(operation, &name, schema, &Fields::from_schemas::<Body, View>().read_only, purpose);
}

fn define(
    operation: &mut Describe<'_>,
    name: &str,
    body: Value,
    read_only: &[String],
    purpose: Purpose,
) {
    let mut required = body.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let mut fields = properties(&body);

    if purpose == Purpose::Patch {
        for (name, schema) in &mut fields {
            adapt_to_patch(schema, required.contains(&json!(name)));
        }
        required.clear();
    }

    // A field that the path names is optional in the body.
    let path = &operation.operation.path;
    required.retain(|name| !path.contains(&format!("{{{}}}", name.as_str().unwrap_or(""))));

    for name in read_only {
        fields.insert(name.clone(), json!({ "description": "Read-only. It is ignored." }));
    }

    let schema = json!({
        "type": "object",
        "properties": fields,
        "required": required,
        "additionalProperties": false,
    });
    let reference = operation.schemas.define_input(name, schema);
    operation.body(if purpose == Purpose::Patch { MERGE_PATCH_JSON } else { JSON }, reference);
}

/// Changes a field's schema for a merge patch, in which `null` clears an optional field.
fn adapt_to_patch(schema: &mut Value, is_required: bool) {
    // A generated client would send a default, and so overwrite the current value.
    if let Some(keywords) = schema.as_object_mut() {
        keywords.remove("default");
    }
    if is_required || is_nullable(schema) {
        return;
    }

    let description = schema.as_object_mut().and_then(|keywords| keywords.remove("description"));
    *schema = json!({ "anyOf": [schema.take(), { "type": "null" }] });
    if let (Some(keywords), Some(text)) = (schema.as_object_mut(), description) {
        keywords.insert("description".to_owned(), text);
    }
}
