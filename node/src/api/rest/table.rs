//! The table of operations: each one's route, handler and documentation.

use std::collections::BTreeMap;

use axum::http::{Method, StatusCode};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde_json::{Map, Value, json};

use super::openapi::{Schemas, inline_schema};
use super::{Call, Problem};

/// Maximum size of the JSON body of a management API request.
///
/// An operation can set another limit.
// limits.md: requests
const BODY_BYTES_MAX: usize = 1_024 * 1_024;
pub const JSON: &str = "application/json";

/// A running handler.
pub type Handling = BoxFuture<'static, Result<Response, Problem>>;

/// An argument of a handler.
pub trait Input: Sized {
    fn describe(operation: &mut Describe<'_>);
    fn extract(call: &Call) -> Result<Self, Problem>;
}

/// The result of a handler.
pub trait Output: 'static {
    fn describe(operation: &mut Describe<'_>);
    fn respond(self) -> Response;
}

/// An async function of a [`Call`] and some [`Input`]s, which returns an [`Output`].
pub trait Handler<Arguments>: Send + Sync + 'static {
    fn describe(operation: &mut Describe<'_>);
    fn start(&self, call: &Call) -> Result<Handling, Problem>;
}

macro_rules! handler {
    ($($input:ident),*) => {
        impl<F, Running, Out, $($input),*> Handler<($($input,)*)> for F
        where
            F: Fn(Call, $($input),*) -> Running + Send + Sync + 'static,
            Running: Future<Output = Result<Out, Problem>> + Send + 'static,
            Out: Output,
            $($input: Input,)*
        {
            fn describe(operation: &mut Describe<'_>) {
                $($input::describe(operation);)*
                Out::describe(operation);
            }

            fn start(&self, call: &Call) -> Result<Handling, Problem> {
                let running = self(call.clone(), $($input::extract(call)?),*);
                Ok(running.map(|result| result.map(Out::respond)).boxed())
            }
        }
    };
}

handler!();
handler!(A);
handler!(A, B);
handler!(A, B, C);
handler!(A, B, C, D);
handler!(A, B, C, D, E);
handler!(A, B, C, D, E, G);

/// The table under construction.
#[derive(Default)]
pub struct Api {
    pub operations: Vec<Operation>,
    /// Names and descriptions.
    pub tags: Vec<(&'static str, &'static str)>,
    pub schemas: Schemas,
    current_tag: &'static str,
}

type Start = Box<dyn Fn(&Call) -> Result<Handling, Problem> + Send + Sync>;

/// One method on one path.
pub struct Operation {
    pub method: Method,
    pub path: String,
    pub id: String,
    pub tag: &'static str,
    pub summary: String,
    pub description: String,
    pub parameters: Vec<Parameter>,
    /// The schema of the request body, by media type. Empty if the operation takes no body.
    pub body: Map<String, Value>,
    pub body_bytes_max: usize,
    /// The responses other than problems, by status.
    pub responses: BTreeMap<u16, Success>,
    /// The statuses of the problems that can occur.
    pub problems: Vec<StatusCode>,
    pub start: Start,
}

/// Where a parameter is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Location {
    Path,
    Query,
    Header,
}

pub struct Parameter {
    pub location: Location,
    pub name: String,
    pub description: String,
    pub is_required: bool,
    pub schema: Value,
    /// Whether the parameter has the same meaning in every operation that has it.
    pub is_shared: bool,
}

/// A response that is not a problem.
#[derive(Default)]
pub struct Success {
    pub description: String,
    /// The possible schemas of the body, by media type.
    pub content: BTreeMap<&'static str, Vec<Value>>,
    /// Names of headers that `openapi` describes.
    pub headers: Vec<&'static str>,
}

impl Api {
    /// Sets the tag of the operations that are added next.
    pub fn tag(&mut self, name: &'static str, description: &'static str) {
        if self.tags.iter().all(|(known, _)| *known != name) {
            self.tags.push((name, description));
        }
        self.current_tag = name;
    }

    pub fn get<A, H: Handler<A>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        self.add(Method::GET, path, id, summary, handler)
    }

    pub fn post<A, H: Handler<A>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        self.add(Method::POST, path, id, summary, handler)
    }

    pub fn put<A, H: Handler<A>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        self.add(Method::PUT, path, id, summary, handler)
    }

    pub fn patch<A, H: Handler<A>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        self.add(Method::PATCH, path, id, summary, handler)
    }

    pub fn delete<A, H: Handler<A>>(
        &mut self,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        self.add(Method::DELETE, path, id, summary, handler)
    }

    fn add<A, H: Handler<A>>(
        &mut self,
        method: Method,
        path: &str,
        id: &str,
        summary: &str,
        handler: H,
    ) -> Describe<'_> {
        let start: Start = Box::new(move |call: &Call| handler.start(call));
        let mut operation = self.insert(method, path, id, summary, start);
        H::describe(&mut operation);
        operation
    }

    fn insert(
        &mut self,
        method: Method,
        path: &str,
        id: &str,
        summary: &str,
        start: Start,
    ) -> Describe<'_> {
        self.operations.push(Operation {
            method,
            path: path.to_owned(),
            id: id.to_owned(),
            tag: self.current_tag,
            summary: summary.to_owned(),
            description: String::new(),
            parameters: Vec::new(),
            body: Map::new(),
            body_bytes_max: BODY_BYTES_MAX,
            responses: BTreeMap::new(),
            problems: Vec::new(),
            start,
        });

        let operation = self.operations.last_mut().expect("an operation was just added");
        let mut operation = Describe { operation, schemas: &mut self.schemas };
        operation.problems(&[
            StatusCode::BAD_REQUEST,
            StatusCode::UNAUTHORIZED,
            StatusCode::FORBIDDEN,
            StatusCode::NOT_FOUND,
            StatusCode::GONE,
            StatusCode::TOO_MANY_REQUESTS,
            StatusCode::SERVICE_UNAVAILABLE,
        ]);

        if path.contains("{org}") {
            <super::Org as Input>::describe(&mut operation);
        }
        operation
    }
}

/// Documents an operation. The router enforces the documented query parameters and media types.
pub struct Describe<'a> {
    pub operation: &'a mut Operation,
    pub schemas: &'a mut Schemas,
}

impl Describe<'_> {
    /// Adds details to the summary, in CommonMark.
    pub fn description(&mut self, text: &str) -> &mut Self {
        text.clone_into(&mut self.operation.description);
        self
    }

    /// Declares further statuses of problems.
    pub fn problems(&mut self, statuses: &[StatusCode]) -> &mut Self {
        self.operation.problems.extend(statuses);
        self
    }

    /// Accepts a body of text. A request without `Content-Type` is always accepted.
    pub fn consumes(&mut self, media_type: &str) -> &mut Self {
        // The text can have any encoding.
        self.body(media_type, json!({ "type": "string", "format": "binary" }))
    }

    /// Accepts a body with a schema.
    pub fn body(&mut self, media_type: &str, schema: Value) -> &mut Self {
        self.operation.body.insert(media_type.to_owned(), schema);
        self.problems(&[
            StatusCode::REQUEST_TIMEOUT,
            StatusCode::PAYLOAD_TOO_LARGE,
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
        ])
    }

    /// Replaces the default limit on the body.
    pub fn body_limit(&mut self, bytes_max: usize) -> &mut Self {
        self.operation.body_bytes_max = bytes_max;
        self
    }

    /// Declares a 200 response of text.
    pub fn produces(&mut self, media_type: &'static str, description: &str) -> &mut Self {
        let success = self.response(StatusCode::OK, description, &[]);
        success.content.entry(media_type).or_default().push(json!({ "type": "string" }));
        self
    }

    /// Declares a JSON response. Several types under one status are alternatives.
    pub fn returns<T: JsonSchema>(
        &mut self,
        status: StatusCode,
        description: &str,
        headers: &[&'static str],
    ) -> &mut Self {
        let schema = self.schemas.output::<T>();
        self.response(status, description, headers).content.entry(JSON).or_default().push(schema);
        self
    }

    /// Declares a response, or extends the one with this status.
    pub fn response(
        &mut self,
        status: StatusCode,
        description: &str,
        headers: &[&'static str],
    ) -> &mut Success {
        let success = self.operation.responses.entry(status.as_u16()).or_default();
        if !success.description.contains(description) {
            success.description =
                format!("{} {description}", success.description).trim().to_owned();
        }
        success.headers.extend(headers);
        success
    }

    /// Declares an optional request header, which must mean the same in every operation.
    pub fn header(&mut self, name: &str, description: &str) -> &mut Self {
        self.parameter(Parameter {
            location: Location::Header,
            name: name.to_owned(),
            description: description.to_owned(),
            is_required: false,
            schema: json!({ "type": "string" }),
            is_shared: true,
        })
    }

    /// Declares the fields of a struct as parameters.
    pub fn parameters<T: JsonSchema>(&mut self, location: Location, is_shared: bool) -> &mut Self {
        self.parameters_of(&inline_schema::<T>(), location, is_shared)
    }

    fn parameters_of(&mut self, object: &Value, location: Location, is_shared: bool) -> &mut Self {
        let required = object.get("required").and_then(Value::as_array);
        let properties = object.get("properties").and_then(Value::as_object);
        for (name, schema) in properties.into_iter().flatten() {
            let mut schema = schema.as_object().cloned().unwrap_or_default();
            let description = schema.remove("description");
            remove_null(&mut schema);
            self.parameter(Parameter {
                location,
                name: name.clone(),
                description: description.as_ref().and_then(Value::as_str).unwrap_or("").to_owned(),
                is_required: required.is_some_and(|names| names.contains(&json!(name))),
                schema: Value::Object(schema),
                is_shared,
            });
        }
        self
    }

    fn parameter(&mut self, new: Parameter) -> &mut Self {
        let parameters = &mut self.operation.parameters;
        if !parameters.iter().any(|old| old.location == new.location && old.name == new.name) {
            parameters.push(new);
        }
        self
    }
}

/// An optional parameter is omitted, and is never null.
fn remove_null(schema: &mut Map<String, Value>) {
    if let Some(Value::Array(alternatives)) = schema.get("anyOf")
        && let [Value::Object(only), null] = alternatives.as_slice()
        && null.get("type").is_some_and(|name| name == "null")
    {
        *schema = only.clone();
    }
    if let Some(Value::Array(types)) = schema.get("type")
        && let Some(only) = types.iter().find(|name| *name != "null").cloned()
    {
        schema.insert("type".to_owned(), only);
    }
    if let Some(Value::Array(values)) = schema.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if schema.get("default").is_some_and(Value::is_null) {
        schema.remove("default");
    }
}
