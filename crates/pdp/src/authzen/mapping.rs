//! Translates AuthZEN's actions and resources into those of a check. Names are looked up in the
//! state that decides the check, so that both come from one revision.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bailiwick_policy::condition::Properties;
use bailiwick_policy::decide::evaluate::endpoints;
use bailiwick_policy::decide::request::{Ask, Context};
use bailiwick_policy::decide::selection::Target;
use bailiwick_policy::ids::{EndpointId, Tick};
use bailiwick_policy::limits::PATH_SEGMENTS_MAX;
use bailiwick_policy::path::{Part, template, unheard_of};
use bailiwick_policy::platform::Platform;
use bailiwick_policy::scopes;
use bailiwick_policy::state::OrgState;

use crate::check::normalize_action;
use crate::gateway::BODILESS_METHODS;

/// The only action on a scope.
const SCOPE_ACTION: &str = "use";
const MODULE_ACTIONS: [&str; 5] = ["view", "create", "edit", "delete", "approve"];

/// The type of a resource.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ResourceType<'a> {
    /// The ID is the path of a call.
    Endpoint,
    /// The ID is the template of an endpoint.
    Route,
    Module,
    Scope,
    /// The ID names an instance of this entity. Instances are not stored, so it is not used.
    Entity(&'a str),
}

impl<'a> ResourceType<'a> {
    pub fn parse(name: &'a str) -> Self {
        match name {
            "endpoint" => Self::Endpoint,
            "route" => Self::Route,
            "module" => Self::Module,
            "scope" => Self::Scope,
            entity => Self::Entity(entity),
        }
    }

    /// Every action that can be permitted on a resource of this type.
    pub fn actions(self, platform: &Platform, org: &OrgState) -> BTreeSet<String> {
        match self {
            Self::Endpoint | Self::Route => {
                let methods = endpoints(platform, org).map(|endpoint| endpoint.method());
                methods.chain(["HEAD"]).map(str::to_owned).collect()
            }
            Self::Module => MODULE_ACTIONS.map(str::to_owned).into(),
            Self::Scope => [SCOPE_ACTION.to_owned()].into(),
            Self::Entity(entity) => org.actions_of(entity).into_iter().map(str::to_owned).collect(),
        }
    }

    /// The IDs of all stored resources of this type. Endpoints are listed by their templates.
    pub fn ids(self, platform: &Platform, org: &OrgState, action: &str) -> BTreeSet<String> {
        match self {
            Self::Endpoint | Self::Route => {
                let method = normalize_action(action);
                endpoints(platform, org)
                    .filter(|endpoint| serving_methods(&method).any(|it| it == endpoint.method()))
                    .map(|endpoint| endpoint.template().to_owned())
                    .collect()
            }
            Self::Module => {
                org.modules(platform).iter().map(|module| module.id.to_string()).collect()
            }
            Self::Scope => scopes::all(platform, org).iter().map(ToString::to_string).collect(),
            Self::Entity(_) => BTreeSet::new(),
        }
    }

    /// The entity and its action, if the resource is a store and the action is `ENTITY/ACTION`. An
    /// action table for the type `store` takes precedence.
    pub fn action_at_store<'n>(
        self,
        org: Option<&OrgState>,
        action: &'n str,
    ) -> Option<(&'n str, &'n str)> {
        let Self::Entity(kind @ "store") = self else { return None };
        let mut rows = org?.table_for(kind).into_iter().flat_map(|table| &table.rows);
        action.split_once('/').filter(|_| rows.all(|row| *row.action != *action))
    }
}

/// An action on a resource, in the terms of a check.
pub(crate) struct Mapped<'a> {
    org: Option<&'a OrgState>,
    kind: ResourceType<'a>,
    action: Cow<'a, str>,
    /// For a route, a path that stands for all its calls.
    id: Cow<'a, str>,
    /// The place, if the resource is a store.
    store: Option<String>,
    /// The resource for recorded denials and the decision log, if it is an endpoint or a module.
    pub label: String,
    /// No endpoint has the route's template. It must be denied without a check, in which another
    /// endpoint could match its path.
    pub is_unknown_route: bool,
}

impl<'a> Mapped<'a> {
    /// `org` is `None` if the organisation is unknown, which the check itself reports.
    pub fn new(
        platform: &Platform,
        org: Option<&'a OrgState>,
        action: &'a str,
        (kind, id): (ResourceType<'a>, &'a str),
    ) -> Self {
        let mut mapped = Self {
            org,
            kind,
            action: action.into(),
            id: id.into(),
            store: None,
            label: String::new(),
            is_unknown_route: false,
        };
        match kind {
            ResourceType::Endpoint | ResourceType::Route => {
                mapped.action = normalize_action(action);
                mapped.label = format!("endpoint:{id}");
            }
            ResourceType::Module => mapped.label = format!("module:{id}"),
            ResourceType::Scope | ResourceType::Entity(_) => {}
        }
        if let ResourceType::Route = kind {
            let found = org.map(|org| route_path(platform, org, &mapped.action, id));
            mapped.is_unknown_route = matches!(found, Some(None));
            mapped.id = found.flatten().unwrap_or_default().into();
        }
        if let Some((entity, action)) = kind.action_at_store(org, action) {
            (mapped.kind, mapped.action) = (ResourceType::Entity(entity), action.into());
            mapped.store = Some(format!("store:{id}"));
        }
        mapped
    }

    pub fn target(&'a self, properties: &'a Properties, now: impl FnOnce() -> Tick) -> Target<'a> {
        let (action, id) = (&*self.action, &*self.id);
        let body_type = properties.resource.text(Properties::BODY_TYPE);
        let mut context = Context { place: self.store.as_deref(), body_type, ..Context::default() };
        let ask = match self.kind {
            ResourceType::Entity(entity) => {
                return Target::of_action(self.org, (entity, action), properties, context, || {
                    Some(now())
                });
            }
            ResourceType::Endpoint | ResourceType::Route => {
                if !BODILESS_METHODS.contains(&action) {
                    // The type in the body may differ from the query's (APP-4).
                    context.body_type.get_or_insert_default();
                }
                Some(Ask::Endpoint { method: action, path: id })
            }
            ResourceType::Module => {
                action.parse().ok().map(|action| Ask::Module { module: id, action })
            }
            ResourceType::Scope => {
                action.eq_ignore_ascii_case(SCOPE_ACTION).then_some(Ask::Scope { scope: id })
            }
        };
        Target::plain(ask, context).with_properties(self.org, properties, None)
    }
}

/// The methods of the endpoints that serve a method: `GET` also serves `HEAD` (AG-4).
fn serving_methods(method: &str) -> impl Iterator<Item = &str> {
    std::iter::once(method).chain((method == "HEAD").then_some("GET"))
}

/// A path that stands for the calls of the endpoint with this template, if there is one. Its
/// parameters have a value that no template has as a literal and no object has as its ID.
fn route_path(platform: &Platform, org: &OrgState, method: &str, route: &str) -> Option<String> {
    let exists = |canonical: &str| {
        serving_methods(method).any(|method| {
            format!("{method} {canonical}")
                .parse::<EndpointId>()
                .is_ok_and(|id| org.endpoints.contains_key(&id) || platform.endpoint(&id).is_some())
        })
    };
    let route = template(route).ok().filter(|route| route.matchable && exists(&route.canonical))?;
    let Some(prefix) = route.canonical.strip_suffix(Part::Tail.as_str()) else {
        return Some(unheard_of(&route.canonical));
    };
    // A trailing wildcard gets only the paths whose length no template with plain parameters has.
    (1..=PATH_SEGMENTS_MAX)
        .map(|count| format!("{prefix}{}", vec![Part::Parameter.as_str(); count].join("/")))
        .find(|candidate| !exists(candidate))
        .map(|candidate| unheard_of(&candidate))
}
