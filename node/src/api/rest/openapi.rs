//! Builds the OpenAPI 3.1 document from the table of operations.

mod authzen;

use std::collections::BTreeMap;

use axum::http::StatusCode;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

pub use self::authzen::with_authzen;
use super::problem::{PROBLEM_JSON, ProblemDetails, meaning};
use super::table::{Api, Location, Operation, Parameter, Success};

const SCHEMAS: &str = "#/components/schemas/";
/// Where the schemas of requests are until [`Schemas::finish`] moves them.
const INPUTS: &str = "#/components/inputs/";

/// The response headers, with their types and descriptions.
const HEADERS: [(&str, &str, &str); 10] = [
    ("ETag", "string", "The version of the object, for `If-Match` and `If-None-Match`."),
    (
        "Location",
        "string",
        "The path of the new object, proposal or schedule, or of the request's outcome.",
    ),
    ("Retry-After", "integer", "The seconds to wait before a retry."),
    ("Idempotent-Replayed", "boolean", "Present if an earlier request made the change."),
    ("X-Bailiwick-Revision", "integer", "The revision that was read or written."),
    ("X-Bailiwick-Receipt", "string", "That revision, for the consistency level `at_least`."),
    ("X-Bailiwick-Staleness-Ms", "integer", "An upper bound for the age of what was read."),
    ("X-Bailiwick-Partial", "boolean", "Present if the file may lack rows or columns."),
    ("X-Bailiwick-Request-Id", "string", "The ID of the change in the audit log."),
    ("X-Bailiwick-Warnings", "string", "The warnings of the change, as a JSON array of strings."),
];

/// The named schemas. A type has one schema in requests and another in responses, because a field
/// with a default is optional only in the former.
pub struct Schemas {
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
}

impl Default for Schemas {
    fn default() -> Self {
        let settings = |path: &'static str| {
            let path = path.trim_start_matches('#').trim_end_matches('/');
            SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = path.into())
        };
        Self {
            inputs: settings(INPUTS).for_deserialize().into_generator(),
            outputs: settings(SCHEMAS).for_serialize().into_generator(),
        }
    }
}

impl Schemas {
    /// Refers to the schema of a type in a request.
    pub fn input<T: JsonSchema>(&mut self) -> Value {
        self.inputs.subschema_for::<T>().to_value()
    }

    /// Refers to the schema of a type in a response.
    pub fn output<T: JsonSchema>(&mut self) -> Value {
        self.outputs.subschema_for::<T>().to_value()
    }

    /// The schema of a type in a request, without giving it a name.
    pub fn unnamed_input<T: JsonSchema>(&mut self) -> Value {
        T::json_schema(&mut self.inputs).to_value()
    }

    /// Names a schema of a request, and refers to it.
    pub fn define_input(&mut self, name: &str, schema: Value) -> Value {
        self.inputs.definitions_mut().insert(name.to_owned(), schema);
        json!({ "$ref": format!("{INPUTS}{name}") })
    }

    /// Merges all schemas, and returns the final references for the provisional ones of requests.
    fn finish(&mut self) -> (Map<String, Value>, BTreeMap<String, String>) {
        let mut schemas = self.outputs.take_definitions(true);
        // A type that refuses unknown fields in a request may still gain fields in a response.
        for schema in schemas.values_mut().filter_map(Value::as_object_mut) {
            schema.retain(|keyword, value| keyword != "additionalProperties" || *value != false);
        }
        let mut references = BTreeMap::new();
        for (name, schema) in self.inputs.take_definitions(true) {
            let unique =
                if schemas.contains_key(&name) { format!("{name}Input") } else { name.clone() };
            references.insert(format!("{INPUTS}{name}"), format!("{SCHEMAS}{unique}"));
            schemas.insert(unique, schema);
        }
        (schemas, references)
    }
}

/// The schema of a type in a request, without references.
pub fn inline_schema<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|it| it.inline_subschemas = true);
    T::json_schema(&mut settings.for_deserialize().into_generator()).to_value()
}

/// The document of the management API. This takes the schemas out of `api`.
pub fn document(api: &mut Api) -> Value {
    let problem = api.schemas.output::<ProblemDetails>();
    let mut components = Components { problem, ..Components::default() };

    let mut paths = BTreeMap::<&str, Map<String, Value>>::new();
    for operation in &api.operations {
        let method = operation.method.as_str().to_ascii_lowercase();
        paths.entry(&operation.path).or_default().insert(method, components.operation(operation));
    }

    let (schemas, references) = api.schemas.finish();
    let tags = api.tags.iter().map(|(name, text)| json!({ "name": name, "description": text }));
    let mut document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Bailiwick management API",
            "version": "1",
            "description": "Reads and changes the policy of an organisation. A change accepts \
                `dry_run=true`, which returns a `Preview` instead, and `propose=true`, which \
                returns 202. Errors are RFC 9457 problem details with a stable `code`. Later \
                versions may add fields to responses.",
            "license": {
                "name": env!("CARGO_PKG_LICENSE"),
                "identifier": env!("CARGO_PKG_LICENSE"),
            },
        },
        "servers": [{ "url": "/", "description": "The node that serves this document." }],
        "security": [{ "bearer": [] }],
        "tags": tags.collect::<Vec<_>>(),
        "paths": paths,
        "components": {
            "securitySchemes": {
                "bearer": {
                    "type": "http",
                    "scheme": "bearer",
                    "description": "The key of a credential. A client certificate can replace it.",
                },
            },
            "schemas": schemas,
            "parameters": components.parameters,
            "responses": components.responses,
            "headers": components.headers,
        },
    });

    replace_references(&mut document, &references);
    document
}

/// What several operations share.
#[derive(Default)]
struct Components {
    /// The reference to the schema of problems.
    problem: Value,
    parameters: Map<String, Value>,
    responses: Map<String, Value>,
    headers: Map<String, Value>,
}

impl Components {
    fn operation(&mut self, operation: &Operation) -> Value {
        let mut responses = Map::new();
        for (status, success) in &operation.responses {
            responses.insert(status.to_string(), self.success(success));
        }
        for status in &operation.problems {
            responses.insert(status.as_str().to_owned(), self.problem(*status));
        }

        let parameters: Vec<Value> =
            operation.parameters.iter().map(|parameter| self.parameter(parameter)).collect();
        let content: Map<String, Value> = (operation.body.iter())
            .map(|(media_type, schema)| (media_type.clone(), json!({ "schema": schema })))
            .collect();
        let body = (!content.is_empty()).then(|| json!({ "required": true, "content": content }));

        without_blanks(json!({
            "operationId": operation.id,
            "tags": [operation.tag],
            "summary": operation.summary,
            "description": operation.description,
            "parameters": parameters,
            "requestBody": body,
            "responses": responses,
        }))
    }

    fn parameter(&mut self, parameter: &Parameter) -> Value {
        let Parameter { location, name, description, is_required, schema, is_shared } = parameter;
        let location = match location {
            Location::Path => "path",
            Location::Query => "query",
            Location::Header => "header",
        };
        let object = without_blanks(json!({
            "name": name,
            "in": location,
            "description": description,
            "required": is_required,
            "schema": schema,
        }));
        if !is_shared {
            return object;
        }
        self.parameters.insert(name.clone(), object);
        json!({ "$ref": format!("#/components/parameters/{name}") })
    }

    fn success(&mut self, success: &Success) -> Value {
        let media = |(media_type, schemas): (&&str, &Vec<Value>)| {
            let schema = match schemas.as_slice() {
                [only] => only.clone(),
                several => json!({ "anyOf": several }),
            };
            ((*media_type).to_owned(), json!({ "schema": schema }))
        };
        let content: Map<String, Value> = success.content.iter().map(media).collect();
        let headers = self.headers(&success.headers);
        without_blanks(
            json!({ "description": success.description, "headers": headers, "content": content }),
        )
    }

    fn problem(&mut self, status: StatusCode) -> Value {
        let name = status.canonical_reason().unwrap_or("Error").replace(' ', "");
        let headers = self.headers(match status {
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => &["Retry-After"],
            StatusCode::GATEWAY_TIMEOUT => &["Location"],
            _ => &[],
        });
        let response = without_blanks(json!({
            "description": meaning(status),
            "headers": headers,
            "content": { PROBLEM_JSON: { "schema": self.problem } },
        }));
        self.responses.insert(name.clone(), response);
        json!({ "$ref": format!("#/components/responses/{name}") })
    }

    fn headers(&mut self, names: &[&str]) -> Map<String, Value> {
        let mut references = Map::new();
        for (name, kind, description) in HEADERS.iter().filter(|(name, ..)| names.contains(name)) {
            let header = json!({ "description": description, "schema": { "type": kind } });
            self.headers.insert((*name).to_owned(), header);
            let reference = json!({ "$ref": format!("#/components/headers/{name}") });
            references.insert((*name).to_owned(), reference);
        }
        references
    }
}

/// Removes the members of an object that are null or empty.
fn without_blanks(mut object: Value) -> Value {
    if let Some(members) = object.as_object_mut() {
        members.retain(|_, value| ![json!(null), json!(""), json!([]), json!({})].contains(value));
    }
    object
}

fn replace_references(value: &mut Value, references: &BTreeMap<String, String>) {
    match value {
        Value::String(text) => {
            if let Some(replacement) = references.get(text) {
                text.clone_from(replacement);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|it| replace_references(it, references)),
        Value::Object(members) => {
            members.values_mut().for_each(|it| replace_references(it, references));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
