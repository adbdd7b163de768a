//! The endpoints of an organisation's API catalogue.

use std::sync::Arc;

use bailiwick_policy::access::{Class, Level};
use bailiwick_policy::command::{Command, EndpointRow, Field, PutMode};
use bailiwick_policy::ids::{EndpointId, ObjectId, OrgCode, ResourceId, ScopeId};
use bailiwick_policy::model::method;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::Routes;
use bailiwick_policy::permission::Permission;
use bailiwick_policy::plan::{endpoint_id, is_instance};
use bailiwick_policy::report::list::{Item, List};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::differences;
use super::fields::{enumeration, immutable, sorted, unexpected, valid_list};
use crate::api::rest::types::replacing;
use crate::api::rest::{Api, Editable, Edits, Kind, Metadata, Problem, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Endpoints", "The methods and path templates of the organisation's own APIs.");
    api.readable::<Endpoints>();
    api.creatable::<Endpoints>();
    api.replaceable::<Endpoints>(false);
    api.deletable_with_force::<Endpoints>()
        .description("`force` is required if a broader endpoint would then permit its calls.");
}

pub struct Endpoints;

enumeration!(EndpointClass = Class { Data = "Data", Config = "Config" });
enumeration!(EndpointLevel = Level { Read = "Read", Write = "Write" });

#[derive(Deserialize, JsonSchema)]
pub struct EndpointPath {
    /// The endpoint's ID: its `signature` in base64url, without padding.
    #[serde(deserialize_with = "decode")]
    #[schemars(with = "String", regex(pattern = "^[A-Za-z0-9_-]+$"))]
    id: EndpointId,
}

#[derive(Deserialize, JsonSchema)]
pub struct EndpointFilter {
    /// Keeps the endpoints of this resource.
    resource: Option<Valid<ResourceId>>,
    /// Keeps the endpoints of this class.
    class: Option<EndpointClass>,
}

/// An endpoint.
#[derive(Serialize, JsonSchema)]
pub struct Endpoint {
    /// `signature` in base64url, without padding.
    id: String,
    /// The method and the path without parameter names, such as `GET /orders/{}`.
    signature: String,
    method: Arc<str>,
    path: Arc<str>,
    name: Option<Valid<Name>>,
    resource: Option<Valid<ResourceId>>,
    class: EndpointClass,
    level: EndpointLevel,
    /// False if no request can match the path.
    matchable: bool,
    open: bool,
    scopes: Vec<Valid<ScopeId>>,
    all_scopes: bool,
    permissions: Vec<String>,
    instance: bool,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EndpointBody {
    /// The HTTP method, which never changes.
    #[schemars(regex(pattern = "^[A-Za-z0-9_-]{1,20}$"))]
    method: Arc<str>,
    /// The path template, such as `/orders/{id}`, which never changes.
    path: Arc<str>,
    name: Option<Valid<Name>>,
    /// The resource whose cells in access groups permit a call.
    resource: Option<Valid<ResourceId>>,
    /// The default is `Data`.
    class: Option<EndpointClass>,
    /// The default is `Read` for GET and HEAD, and `Write` for other methods.
    level: Option<EndpointLevel>,
    /// Permits every caller.
    #[serde(default)]
    open: bool,
    /// Any one of these scopes permits a call.
    #[serde(default)]
    scopes: Vec<Valid<ScopeId>>,
    /// Requires all of `scopes` instead.
    #[serde(default)]
    all_scopes: bool,
    /// Any one of these permissions permits a call. Each is `MODULE/SUB-MODULE:ACTION`.
    #[serde(default)]
    permissions: Vec<String>,
    /// Whether the endpoint addresses one instance, so that `own` scopes need an ownership check.
    /// The default is true if the path has a parameter other than the tenant.
    instance: Option<bool>,
}

impl Kind for Endpoints {
    const NAME: &'static str = "endpoint";
    const PLURAL: &'static str = "endpoints";
    const COLLECTION: &'static str = "/v1/orgs/{org}/endpoints";
    const ITEM: &'static str = "/v1/orgs/{org}/endpoints/{id}";

    type Path = EndpointPath;
    type Filter = EndpointFilter;
    type View = Endpoint;

    fn object_id(org: OrgCode, path: EndpointPath) -> ObjectId {
        ObjectId::Endpoint(org, path.id)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Endpoint(_, id) = id else { return None };
        Some(URL_SAFE_NO_PAD.encode(id.as_str()))
    }

    fn list(filter: EndpointFilter) -> List {
        let resource = filter.resource.map(|it| it.0);
        let class = filter.class.map(Into::into);
        List::Endpoints { resource, class }
    }

    fn view(entry: &Entry) -> Option<Endpoint> {
        let Item::Endpoint { endpoint } = &entry.item else { return None };
        let default = || Routes { instance: is_instance(&endpoint.template), ..Routes::default() };
        let routes = endpoint.routes.as_deref().cloned().unwrap_or_else(default);
        Some(Endpoint {
            id: URL_SAFE_NO_PAD.encode(endpoint.id.as_str()),
            signature: endpoint.id.to_string(),
            method: endpoint.method.clone(),
            path: endpoint.template.clone(),
            name: endpoint.name.clone().map(Valid),
            resource: endpoint.resource.clone().map(Valid),
            class: endpoint.class.into(),
            level: endpoint.level.into(),
            matchable: endpoint.matchable,
            open: routes.open,
            scopes: valid_list(&routes.scopes),
            all_scopes: routes.all_scopes,
            permissions: routes.permissions.iter().map(ToString::to_string).collect(),
            instance: routes.instance,
            metadata: (&endpoint.meta).into(),
        })
    }
}

impl Editable for Endpoints {
    type Body = EndpointBody;

    fn create(edits: &mut Edits<'_>, body: EndpointBody) -> Result<(), Problem> {
        endpoint_id(&body.method, &body.path)
            .map_err(|(field, cause)| Problem::invalid(field, cause))?;
        let org = edits.org.clone();
        let rows = vec![body.row()?];
        edits.push(Command::PutEndpoints { org, mode: PutMode::Create, rows });
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: EndpointBody) -> Result<(), Problem> {
        let Item::Endpoint { endpoint } = &current.item else { return Err(unexpected(current)) };
        immutable("method", method::normalize(&body.method) != *endpoint.method)?;
        let is_same = body.path == endpoint.template
            || endpoint_id(&body.method, &body.path)
                .is_ok_and(|(_, template)| *template.shown == *endpoint.template);
        immutable("path", !is_same)?;
        let mut row = EndpointRow { path: endpoint.template.clone(), ..body.row()? };
        differences::of_endpoint(&mut row, endpoint);
        let org = edits.org.clone();
        let rows = vec![row];
        edits.push(Command::PutEndpoints { org, mode: PutMode::Edit, rows });
        Ok(())
    }
}

impl EndpointBody {
    fn row(self) -> Result<EndpointRow, Problem> {
        let parse = |(index, text): (usize, &String)| {
            let parsed = text.parse::<Permission>();
            parsed.map_err(|cause| Problem::invalid(&format!("permissions[{index}]"), cause))
        };
        let permissions: Result<Vec<_>, _> =
            self.permissions.iter().enumerate().map(parse).collect();
        let by_method = Level::of_method(&method::normalize(&self.method));
        Ok(EndpointRow {
            resource: replacing(self.resource.map(|it| it.0)),
            class: Some(self.class.map_or(Class::Data, Into::into)),
            level: Some(self.level.map_or(by_method, Into::into)),
            name: replacing(self.name.map(|it| it.0)),
            scopes: Field::To(sorted(&self.scopes)),
            all_scopes: Some(self.all_scopes),
            permissions: Field::To(permissions?),
            open: Some(self.open),
            instance: Some(self.instance.unwrap_or_else(|| is_instance(&self.path))),
            method: self.method,
            path: self.path,
        })
    }
}

fn decode<'de, D: Deserializer<'de>>(deserializer: D) -> Result<EndpointId, D::Error> {
    let bytes = URL_SAFE_NO_PAD.decode(String::deserialize(deserializer)?).ok();
    let id = bytes.and_then(|bytes| String::from_utf8(bytes).ok()?.parse().ok());
    id.ok_or_else(|| {
        D::Error::custom(
            "expected an endpoint's `id`: its `signature` in base64url without padding",
        )
    })
}
