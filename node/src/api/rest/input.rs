//! The arguments of handlers that come from the path, the query, the headers and the body.

use axum::http::StatusCode;
use bailiwick_pdp::http::authzen::consistency;
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::list::{Anchor, List, ListQuery};
use bailiwick_rpc::api::{At, RowsReply, RowsRequest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::percent_decode_str;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::output::{etag, matches_etag};
use super::table::{Input, JSON, Location, Operation};
use super::{Call, Describe, Page, Problem, Reply, Tagged, Valid};
use crate::service::{Entry, Snapshot};

/// The rows of a page whose request has no `limit`.
const DEFAULT_PAGE_ROWS: usize = 100;

/// The organisation in the path.
pub struct Org(pub OrgCode);

#[derive(Deserialize, JsonSchema)]
struct OrgParameter {
    /// The organisation's code.
    org: Valid<OrgCode>,
}

impl Input for Org {
    fn describe(operation: &mut Describe<'_>) {
        operation.parameters::<OrgParameter>(Location::Path, true);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let OrgParameter { org } = from_object(call.path().clone())?;
        Ok(Self(org.0))
    }
}

/// Parameters of the path.
pub struct Path<T>(pub T);

impl<T: DeserializeOwned + JsonSchema> Input for Path<T> {
    fn describe(operation: &mut Describe<'_>) {
        operation.parameters::<T>(Location::Path, false);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        from_object(call.path().clone()).map(Self)
    }
}

/// Parameters of the query. A `Vec` field takes a repeated parameter.
pub struct Query<T>(pub T);

impl<T: DeserializeOwned + JsonSchema> Input for Query<T> {
    fn describe(operation: &mut Describe<'_>) {
        operation.parameters::<T>(Location::Query, false);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        from_object(call.query().clone()).map(Self)
    }
}

/// A JSON object in the body of a request or of a response.
pub struct Json<T>(pub T);

impl<T: DeserializeOwned + JsonSchema> Input for Json<T> {
    fn describe(operation: &mut Describe<'_>) {
        let schema = operation.schemas.input::<T>();
        operation.body(JSON, schema);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        from_object(body_object(call)?).map(Self)
    }
}

/// The consistency level of a read.
pub struct Consistency(pub At);

impl Input for Consistency {
    fn describe(operation: &mut Describe<'_>) {
        operation.header(
            "X-Bailiwick-Consistency",
            "`linearizable` (the default), `local`, `max_staleness=DURATION`, `at_least=RECEIPT` \
             or `at_exactly=REVISION`.",
        );
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let at = consistency(&call.head().headers, At::Linearizable);
        at.map(Self).map_err(|error| Problem::from(error).at("X-Bailiwick-Consistency"))
    }
}

/// A conditional read of one object.
pub struct Reading {
    call: Call,
    at: At,
}

impl Input for Reading {
    fn describe(operation: &mut Describe<'_>) {
        Consistency::describe(operation);
        operation.header("If-None-Match", IF_NONE_MATCH);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        Ok(Self { call: call.clone(), at: Consistency::extract(call)?.0 })
    }
}

pub const IF_NONE_MATCH: &str = "In a read, an ETag: the response is 304 if the object is \
    unchanged. In a PUT, `*`: the object is created, and the response is 412 if it exists.";

impl Reading {
    /// Reads an object, or a part of it, with the object's ETag. `None` from `view` is a 404.
    pub async fn object<T: Serialize>(
        &self,
        id: &ObjectId,
        view: impl FnOnce(&Entry) -> Option<T>,
    ) -> Result<Tagged<T>, Problem> {
        let snapshot = self.snapshot().await?;
        let entry = snapshot.complete_entry(id).await?;
        let body = entry.as_ref().and_then(view).ok_or_else(|| Problem::not_found(id))?;
        self.tagged(&snapshot, id, body)
    }

    pub async fn snapshot(&self) -> Result<Snapshot, Problem> {
        self.call.snapshot(self.at.clone()).await
    }

    /// Responds with a body that depends only on the object `id`, which need not exist.
    pub fn tagged<T: Serialize>(
        &self,
        snapshot: &Snapshot,
        id: &ObjectId,
        body: T,
    ) -> Result<Tagged<T>, Problem> {
        let etag = etag(snapshot, id);
        let known = self.call.etags("If-None-Match")?;
        let is_known = known.is_some_and(|tags| matches_etag(&tags.replace("W/", ""), &etag));
        let status = if is_known { StatusCode::NOT_MODIFIED } else { StatusCode::OK };
        Ok(Tagged::new(Reply::from_snapshot(&self.call, snapshot, body), status, &etag))
    }
}

/// The page of a list that a request asks for.
pub struct Paging {
    pub limit: usize,
    /// The key of the last row of the previous page.
    pub after: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
struct PagingParameters {
    /// The most items to return. The default is 100.
    #[schemars(range(min = 1, max = PAGE_ROWS_MAX))]
    limit: Option<usize>,
    /// The `next_cursor` of the previous page.
    cursor: Option<String>,
}

impl Input for Paging {
    fn describe(operation: &mut Describe<'_>) {
        operation.parameters::<PagingParameters>(Location::Query, true);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        let PagingParameters { limit, cursor } = from_object(call.query().clone())?;
        let limit = limit.unwrap_or(DEFAULT_PAGE_ROWS);
        if !(1..=PAGE_ROWS_MAX).contains(&limit) {
            return Err(Problem::invalid("limit", format!("must be from 1 to {PAGE_ROWS_MAX}")));
        }
        let decode = |cursor: String| {
            let key = URL_SAFE_NO_PAD.decode(cursor).ok().and_then(|it| String::from_utf8(it).ok());
            key.and_then(|key| key.strip_prefix(CURSOR_PREFIX).map(str::to_owned)).ok_or_else(
                || Problem::invalid("cursor", "expected the `next_cursor` of the previous page"),
            )
        };
        Ok(Self { limit, after: cursor.map(decode).transpose()? })
    }
}

/// Tells a cursor from other text that happens to be base64.
const CURSOR_PREFIX: &str = "after:";

impl Paging {
    /// The cursor of the page that follows the row with this key.
    pub fn cursor(key: &str) -> String {
        URL_SAFE_NO_PAD.encode(format!("{CURSOR_PREFIX}{key}"))
    }

    /// The request for this page, of a read that has its own cursors.
    pub fn request<Filter>(self, call: &Call, filter: Filter, at: At) -> RowsRequest<Filter> {
        let mut request = RowsRequest::new(call.org().cloned(), filter, at);
        request.cursor = self.after;
        request.max = self.limit;
        request
    }

    /// Converts the reply to [`Self::request`].
    pub fn reply<Row, T: Serialize>(
        call: &Call,
        reply: RowsReply<Row>,
        view: impl Fn(Row) -> Option<T>,
    ) -> Reply<Page<T>> {
        let next_cursor = reply.next.as_deref().map(Self::cursor);
        let items = reply.rows.into_iter().filter_map(view).collect();
        Reply::new(call, reply.revision, None, Page { items, next_cursor })
    }

    /// Reads the page of a list. `text` keeps the rows that contain each of its words.
    pub async fn list<T: Serialize>(
        self,
        call: &Call,
        snapshot: &Snapshot,
        list: List,
        text: Option<String>,
        view: impl Fn(&Entry) -> Option<T>,
    ) -> Result<Reply<Page<T>>, Problem> {
        let query = ListQuery {
            org: call.org().cloned(),
            list,
            text: text.unwrap_or_default(),
            anchor: self.after.map_or(Anchor::Start, Anchor::After),
            limit: self.limit,
        };
        let (entries, has_more) = snapshot.list(query).await?;
        let last = entries.last().filter(|_| has_more);
        let next_cursor = last.map(|entry| Self::cursor(&entry.item.key()));
        let items = entries.iter().filter_map(view).collect();
        Ok(Reply::from_snapshot(call, snapshot, Page { items, next_cursor }))
    }
}

/// Parses the body as a JSON object. The parser limits the nesting to 128 levels.
pub fn body_object(call: &Call) -> Result<Map<String, Value>, Problem> {
    // Windows programs start a file with a byte order mark.
    let body: &[u8] = call.body();
    match serde_json::from_slice(body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body)) {
        Ok(Value::Object(members)) => Ok(members),
        Ok(_) => Err(Problem::bad_request("the request body must be a JSON object")),
        Err(error) => Err(Problem::bad_request(format!("the request body is not JSON: {error}"))),
    }
}

/// Converts an object to a type. The error names the field.
pub fn from_object<T: DeserializeOwned>(members: Map<String, Value>) -> Result<T, Problem> {
    serde_path_to_error::deserialize(Value::Object(members))
        .map_err(|error| invalid_field(&error.path().to_string(), &error.inner().to_string()))
}

fn invalid_field(path: &str, cause: &str) -> Problem {
    /// Serde quotes the offending value, which can be as long as the body.
    const CAUSE_CHARS: usize = 500;
    let missing = cause.strip_prefix("missing field `").and_then(|rest| rest.strip_suffix('`'));
    let cause: String = cause.chars().take(CAUSE_CHARS).collect();
    let path: String = path.chars().take(CAUSE_CHARS).collect();
    match (path.as_str(), missing) {
        (".", Some(name)) => Problem::invalid(name, "is required"),
        (parent, Some(name)) => Problem::invalid(&format!("{parent}.{name}"), "is required"),
        (".", None) => Problem::bad_request(cause),
        (field, None) => Problem::invalid(field, cause),
    }
}

/// Decodes a query, and gives each parameter the type that the operation documents for it.
pub fn query_parameters(operation: &Operation, query: &str) -> Result<Map<String, Value>, Problem> {
    let known = || operation.parameters.iter().filter(|known| known.location == Location::Query);
    let decode = |text: &str| {
        percent_decode_str(&text.replace('+', " ")).decode_utf8().map(|text| text.into_owned())
    };

    let mut parameters = Map::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, text) = pair.split_once('=').unwrap_or((pair, ""));
        let (Ok(name), Ok(text)) = (decode(name), decode(text)) else {
            return Err(Problem::invalid(&abbreviate(name), "is not percent-encoded UTF-8"));
        };

        let Some(parameter) = known().find(|known| known.name == name) else {
            let names: Vec<&str> = known().map(|known| known.name.as_str()).collect();
            let expected = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            let cause = format!("unknown query parameter; this operation takes {expected}");
            return Err(Problem::invalid(&abbreviate(&name), cause));
        };

        if let Some(schema) = parameter.schema.get("items") {
            let values = parameters.entry(name).or_insert_with(|| Value::Array(Vec::new()));
            if let Value::Array(values) = values {
                values.push(typed(schema, text));
            }
        } else if parameters.insert(name, typed(&parameter.schema, text)).is_some() {
            return Err(Problem::invalid(&parameter.name, "must occur only once"));
        }
    }
    Ok(parameters)
}

/// Text that does not have the schema's type stays text, which [`from_object`] then refuses.
fn typed(schema: &Value, text: String) -> Value {
    let value = match schema.get("type").and_then(Value::as_str) {
        // Python writes `True` and `False`.
        Some("boolean") => text.to_ascii_lowercase().parse().ok().map(Value::Bool),
        Some("integer" | "number") => text.parse().ok().map(Value::Number),
        _ => None,
    };
    value.unwrap_or(Value::String(text))
}
