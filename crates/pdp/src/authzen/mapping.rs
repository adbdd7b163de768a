//! Translates AuthZEN's actions and resources into those of a check. Names are looked up in the
//! state that decides the check, so that both come from one revision.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use bailiwick_policy::action_table::ActionTable;
use bailiwick_policy::decide::evaluate::{endpoints, nearness, people};
use bailiwick_policy::decide::request::{Ask, Decision, Obligations, Request, Subject};
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::ids::EndpointId;
use bailiwick_policy::limits::PATH_SEGMENTS_MAX;
use bailiwick_policy::path::{Part, template, unheard_of};
use bailiwick_policy::platform::Platform;
use bailiwick_policy::scopes;
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::CheckContext;

use super::properties::{ASSIGNED_TO, BODY_TYPE, CREATED_BY, PLACE, Properties};
use super::subjects;
use crate::check::normalize_action;
use crate::gateway::BODILESS_METHODS;

/// Only a custom entity has an action table, and it cannot take the ID of a platform entity, such
/// as `user`. A type without a custom entity uses the table of the entity with this prefix.
const STAND_IN_PREFIX: &str = "authzen.";
/// The only action on a scope.
const SCOPE_ACTION: &str = "use";
const MODULE_ACTIONS: [&str; 5] = ["view", "create", "edit", "delete", "approve"];
/// The actions on an entity whose action table has no rows: the name, the action of the check, and
/// whether it is about a single instance. `view` must not become the check's `view`, which opens a
/// navigation node even without a scope (AC-14).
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
            Self::Entity(_) => {
                match self.action_table(org).filter(|table| !table.rows.is_empty()) {
                    Some(table) => table.rows.iter().map(|row| row.action.to_string()).collect(),
                    None => ENTITY_ACTIONS.map(|(name, ..)| name.to_owned()).into(),
                }
            }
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

    fn action_table(self, org: &OrgState) -> Option<&ActionTable> {
        let Self::Entity(entity) = self else { return None };
        let stand_in = || org.entities.get_key_value(format!("{STAND_IN_PREFIX}{entity}").as_str());
        let (entity, _) = org.entities.get_key_value(entity).or_else(stand_in)?;
        org.attachments.action_table(&org.org.org, entity)
    }
}

/// An action on a resource, in the terms of a check.
pub(crate) struct Target<'a> {
    action: Cow<'a, str>,
    /// Alternatives, of which one must be permitted. Only an action table gives more than one.
    resources: Vec<String>,
    context: CheckContext,
    /// The template of a route. The resource is then a path that stands for all its calls.
    route: Option<String>,
    /// No endpoint has the route's template. It must be denied without a check, in which another
    /// endpoint could match its path.
    pub is_unknown_route: bool,
}

/// A check with the policy's decision, which has not been recorded.
pub(crate) struct Check<'a> {
    pub request: Request<'a>,
    /// The resource for the deny feed and the decision log.
    pub label: &'a str,
    pub decision: Decision,
}

impl<'a> Target<'a> {
    /// Returns `None` if the resource has no such action. `org` is `None` if the organisation is
    /// unknown, which the check itself reports.
    pub fn new(
        platform: &Platform,
        org: Option<&OrgState>,
        action: &'a str,
        (kind, id): (ResourceType<'_>, &str),
        properties: &Properties,
    ) -> Option<Self> {
        let table = org.and_then(|org| kind.action_table(org));
        let mut target = Self {
            action: Cow::Borrowed(action),
            resources: Vec::new(),
            context: context(org, table, properties),
            route: None,
            is_unknown_route: false,
        };
        if let Some(table) = table.filter(|table| !table.rows.is_empty()) {
            let row = table.row_for(action, |condition| properties.satisfy(condition))?;
            target.resources = row.scopes.iter().map(|scope| format!("scope:{scope}")).collect();
            return Some(target);
        }
        let resource = match kind {
            ResourceType::Endpoint => {
                target.use_action_as_method();
                format!("endpoint:{id}")
            }
            ResourceType::Route => {
                target.use_action_as_method();
                let found = org.map(|org| route_path(platform, org, &target.action, id));
                target.is_unknown_route = matches!(found, Some(None));
                target.route = Some(format!("endpoint:{id}"));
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
                    .find(|(name, ..)| name.eq_ignore_ascii_case(action))?;
                target.action = Cow::Borrowed(checked);
                target.context.instance = is_instance;
                format!("entity:{entity}")
            }
        };
        target.resources.push(resource);
        Some(target)
    }

    /// The alternative that decides: the permit with the fewest obligations, or else the denial
    /// that came nearest to a permit. `None` if the resource has no such action.
    pub fn check(
        &'a self,
        view: &'a PolicyView,
        org: &'a str,
        subject: Subject<'a>,
    ) -> Option<Check<'a>> {
        self.checks(view, org, subject).min_by_key(|Check { decision, .. }| {
            let Decision { reason, obligations, .. } = *decision;
            (reason.verdict(), obligations, Reverse(nearness(reason)), reason)
        })
    }

    /// The places to which a permit is limited: those of all alternatives with its obligations.
    pub fn places(&'a self, view: &'a PolicyView, permit: &Check<'a>) -> Vec<String> {
        let Check { request, decision, .. } = permit;
        if !decision.obligations.contains(Obligations::PLACES) {
            return Vec::new();
        }
        let places: BTreeSet<_> = self
            .checks(view, request.org, request.subject)
            .filter(|other| other.decision.obligations == decision.obligations)
            .flat_map(|other| people::places(&view.state, &other.request))
            .collect();
        places.iter().map(ToString::to_string).collect()
    }

    fn checks(
        &'a self,
        view: &'a PolicyView,
        org: &'a str,
        subject: Subject<'a>,
    ) -> impl Iterator<Item = Check<'a>> {
        self.resources.iter().filter_map(move |resource| {
            let ask = Ask::parse(&self.action, resource).ok()?;
            let request = Request { org, subject, ask, context: self.context.read() };
            let label = self.route.as_deref().unwrap_or(resource);
            Some(Check { request, label, decision: decide(&view.index, &request) })
        })
    }

    fn use_action_as_method(&mut self) {
        self.action = Cow::Owned(normalize_action(&self.action).into_owned());
        if !BODILESS_METHODS.contains(&&*self.action) {
            // The type in the body may differ from the query's (APP-4).
            self.context.body_type.get_or_insert_default();
        }
    }
}

/// The facts that a check reads from the properties of a resource.
fn context(
    org: Option<&OrgState>,
    table: Option<&ActionTable>,
    properties: &Properties,
) -> CheckContext {
    let text = |property: &str| properties.resource.text(property);
    // An unknown owner becomes the empty name, so that the request is still about an instance.
    let owner = |property: &str| {
        let name = text(property)?;
        let subject = org.and_then(|org| subjects::owner(org, &name));
        Some(subject.map(|subject| subject.to_string()).unwrap_or_default())
    };
    let creator = table.and_then(|table| table.creator_property.as_deref());
    CheckContext {
        place: text(PLACE).map(Cow::into_owned),
        created_by: owner(creator.unwrap_or(CREATED_BY)),
        assigned_to: owner(ASSIGNED_TO),
        body_type: text(BODY_TYPE).map(Cow::into_owned),
        ..CheckContext::default()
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
