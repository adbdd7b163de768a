//! Translates AuthZEN's subjects, actions and resources into those of a check. Names are looked up
//! in the state that decides the check, so that both come from one revision.

use std::collections::BTreeSet;

use bailiwick_policy::decision::{Ask, Subject};
use bailiwick_policy::ids::EndpointId;
use bailiwick_policy::limits::PATH_SEGMENTS_MAX;
use bailiwick_policy::path::{Part, template, unheard_of};
use bailiwick_policy::platform::Platform;
use bailiwick_policy::reference::endpoints;
use bailiwick_policy::report::who_can::{SubjectKind, SubjectlessRequest};
use bailiwick_policy::scopes;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::CheckContext;

use super::request::{Entity, Properties};
use crate::check::normalize_action;
use crate::gateway::BODILESS_METHODS;

/// The only action on a scope.
const SCOPE_ACTION: &str = "use";
const MODULE_ACTIONS: [&str; 5] = ["view", "create", "edit", "delete", "approve"];
/// The actions on an entity: the name, the action of the check, and whether it is about a single
/// instance. `view` must not become the check's `view`, which opens a navigation node even without
/// a scope (AC-14).
const ENTITY_ACTIONS: [(&str, &str, bool); 9] = [
    ("read", "read", true),
    ("view", "read", true),
    ("list", "read", false),
    ("create", "create", false),
    ("write", "manage", true),
    ("update", "manage", true),
    ("edit", "manage", true),
    ("delete", "manage", true),
    ("manage", "manage", true),
];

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
            Self::Entity(_) => ENTITY_ACTIONS.map(|(name, ..)| name.to_owned()).into(),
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
            Self::Module => platform.modules.iter().map(|module| module.id.to_string()).collect(),
            Self::Scope => scopes::all(platform, org).iter().map(ToString::to_string).collect(),
            Self::Entity(_) => BTreeSet::new(),
        }
    }
}

/// The kind of subject that a type names.
pub(crate) fn subject_kind(name: &str) -> Option<SubjectKind> {
    match name {
        "identity" => Some(SubjectKind::User),
        other => SubjectKind::from_prefix(other).ok(),
    }
}

/// The subject of a kind with exactly this ID.
pub(crate) fn subject_with_id(kind: SubjectKind, id: &str) -> Subject<'_> {
    match kind {
        SubjectKind::User => Subject::User(id),
        SubjectKind::Application => Subject::Application(id),
        SubjectKind::Store => Subject::Store(id),
        SubjectKind::Till => Subject::Till(id),
    }
}

/// The subject of a check, or `None` if the type is unknown.
pub(crate) fn subject<'a>(state: &'a State, org: &str, entity: &'a Entity) -> Option<Subject<'a>> {
    Some(match subject_kind(&entity.kind)? {
        SubjectKind::User => Subject::User(user_id(state, org, &entity.id)),
        kind => subject_with_id(kind, &entity.id),
    })
}

/// The ID of the user with this email address. Any other name is returned unchanged. An ID cannot
/// contain `@`, so no name is ambiguous.
fn user_id<'a>(state: &'a State, org: &str, name: &'a str) -> &'a str {
    if !name.contains('@') {
        return name;
    }
    state.orgs.get(org).and_then(|org| org.user_with_email(name)).map_or(name, |id| &**id)
}

/// An action on a resource, in the terms of a check.
pub(crate) struct Target {
    action: String,
    resource: String,
    context: CheckContext,
    /// The template of a route. `resource` is then a path that stands for all its calls.
    route: Option<String>,
    /// No endpoint has the route's template. It must be denied without a check, in which another
    /// endpoint could match its path.
    pub is_unknown_route: bool,
}

impl Target {
    /// Returns `None` if the resource has no such action.
    pub fn new(
        state: &State,
        org: &str,
        action: &str,
        (kind, id): (ResourceType<'_>, &str),
        properties: &Properties,
    ) -> Option<Self> {
        let owner = |name: &str| user_id(state, org, name).to_owned();
        let mut context = CheckContext {
            place: properties.place.as_deref().map(str::to_owned),
            created_by: properties.created_by.as_deref().map(owner),
            assigned_to: properties.assigned_to.as_deref().map(owner),
            body_type: properties.body_type.as_deref().map(str::to_owned),
            ..CheckContext::default()
        };
        let mut action = normalize_action(action).into_owned();
        if context.body_type.is_none() && !BODILESS_METHODS.contains(&action.as_str()) {
            // The type in the body may differ from the query's (APP-4).
            context.body_type = Some(String::new());
        }
        let (mut route, mut is_unknown_route) = (None, false);
        let resource = match kind {
            ResourceType::Endpoint => format!("endpoint:{id}"),
            ResourceType::Route => {
                let found =
                    state.orgs.get(org).map(|org| route_path(&state.platform, org, &action, id));
                // The check itself reports an unknown organisation.
                is_unknown_route = matches!(found, Some(None));
                route = Some(format!("endpoint:{id}"));
                format!("endpoint:{}", found.flatten().unwrap_or_default())
            }
            ResourceType::Module => format!("module:{id}"),
            ResourceType::Scope if action.eq_ignore_ascii_case(SCOPE_ACTION) => {
                format!("scope:{id}")
            }
            ResourceType::Scope => return None,
            ResourceType::Entity(entity) => {
                let (_, checked, is_instance) = ENTITY_ACTIONS
                    .into_iter()
                    .find(|(name, ..)| name.eq_ignore_ascii_case(&action))?;
                action = checked.to_owned();
                context.instance = is_instance;
                format!("entity:{entity}")
            }
        };
        Some(Self { action, resource, context, route, is_unknown_route })
    }

    /// The check without its subject, or `None` if the resource has no such action.
    pub fn request<'a>(&'a self, org: &'a str) -> Option<SubjectlessRequest<'a>> {
        let ask = Ask::parse(&self.action, &self.resource).ok()?;
        Some(SubjectlessRequest { org, ask, context: self.context.read() })
    }

    /// The resource for the deny feed and the decision log.
    pub fn label(&self) -> &str {
        self.route.as_deref().unwrap_or(&self.resource)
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
