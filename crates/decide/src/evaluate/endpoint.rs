//! Step 4, the endpoint that a call reaches, and step 5, whether applications may reach it.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::access::Level;
use bailiwick_model::ids::{EndpointId, PrivilegeId, ResourceId};
use bailiwick_model::object::{ApplicationType, Endpoint, Routes};
use bailiwick_model::path::{
    Part, RequestPath, canonical_segments, covers, fold, is_plain, method_and_parts, parts_meet,
    query_once, readings, serves, takes_calls,
};
use bailiwick_model::platform::{Platform, PlatformEndpoint};
use bailiwick_model::request::Reason;
use bailiwick_model::state::OrgState;
use itertools::Itertools;

/// The endpoint of a call. The org's own endpoint wins over one of the platform (APP-6).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MatchedEndpoint<'a> {
    /// An endpoint of the org.
    Own(&'a Arc<Endpoint>),
    Platform(&'a PlatformEndpoint),
}

/// What the holder of a scope for their own instances may do by a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum OwnReach {
    /// Reach an instance that is theirs.
    Instance,
    /// List instances, of which the API shows only theirs.
    List,
    /// Make a new instance.
    New,
}

impl<'a> MatchedEndpoint<'a> {
    /// Step 4: finds the endpoint. A path that a server may read as another endpoint's is
    /// malformed.
    pub fn find(
        platform: &'a Platform,
        org: &'a OrgState,
        method: &str,
        path: &str,
    ) -> Result<Self, Reason> {
        let path = RequestPath::parse(path).ok_or(Reason::PathMalformed)?;
        let found = matched(platform, org, method, path).ok_or(Reason::EndpointUnknown)?;

        // If the template doesn't end in a literal, a server may cut off a suffix such as `.json`.
        let by_suffix =
            !matches!(canonical_segments(found.canonical()).last(), Some(Part::Literal(_)));
        let readings = readings(path, by_suffix).ok_or(Reason::PathMalformed)?;

        let matches_other = |reading: &str, ignores_case| {
            let winners = winners(platform, org, method, reading, ignores_case);
            !winners.is_empty() && winners.iter().all(|endpoint| endpoint.id() != found.id())
        };
        let is_ambiguous = readings
            .iter()
            .any(|reading| matches_other(reading, false) || matches_other(reading, true));
        if is_ambiguous { Err(Reason::PathMalformed) } else { Ok(found) }
    }

    /// Method and canonical template.
    pub fn id(&self) -> &'a EndpointId {
        match self {
            Self::Own(endpoint) => &endpoint.id,
            Self::Platform(endpoint) => &endpoint.id,
        }
    }

    /// The method whose calls it takes.
    pub fn method(&self) -> &'a str {
        self.id().as_str().split(' ').next().unwrap_or_default()
    }

    /// The template as it is compared.
    fn canonical(&self) -> &'a str {
        self.id().as_str().split_once(' ').map_or("", |(_method, template)| template)
    }

    /// The template with its parameters named.
    pub fn template(&self) -> &'a str {
        match self {
            Self::Own(endpoint) => &endpoint.template,
            Self::Platform(endpoint) => &endpoint.template,
        }
    }

    /// Returns the ways to get access other than by the resource.
    pub fn routes(&self) -> Option<&'a Routes> {
        match self {
            Self::Own(endpoint) => endpoint.routes.as_deref(),
            Self::Platform(_) => None,
        }
    }

    /// Whether its calls only read.
    pub fn is_read(&self) -> bool {
        let level = match self {
            Self::Own(endpoint) => endpoint.level,
            Self::Platform(_) => Level::of_method(self.method()),
        };
        level == Level::Read
    }

    /// Returns how far own scopes reach in its calls (AC-18).
    pub fn own_reach(&self) -> OwnReach {
        match self {
            Self::Own(endpoint)
                if endpoint.routes.as_ref().is_some_and(|routes| routes.instance) =>
            {
                OwnReach::Instance
            }
            // A POST that only reads is a search, and counts as a list.
            Self::Own(endpoint)
                if &*endpoint.method == "POST" && endpoint.level == Level::Write =>
            {
                OwnReach::New
            }
            Self::Own(_) | Self::Platform(_) => OwnReach::List,
        }
    }

    /// The endpoint with its resource, if the catalogue has that.
    pub fn mapped(&self, org: &OrgState) -> Option<(&'a Endpoint, &'a ResourceId)> {
        match self {
            Self::Own(endpoint) => {
                let resource = endpoint
                    .resource
                    .as_ref()
                    .filter(|resource| org.resources.contains_key(*resource))?;
                Some((endpoint, resource))
            }
            Self::Platform(_) => None,
        }
    }

    /// Returns whether the endpoint has no resource, scopes, privileges or permissions, so that no
    /// grant could permit a call.
    pub fn is_unmapped(&self, org: &OrgState) -> bool {
        match self {
            Self::Own(_) => {
                let routed = self.routes().is_some_and(|routes| {
                    !routes.scopes.is_empty() || !routes.permissions.is_empty()
                });
                self.mapped(org).is_none() && !routed
            }
            Self::Platform(endpoint) => {
                endpoint.endpoint_privilege.is_none() && endpoint.privileges.is_empty()
            }
        }
    }

    /// The privilege that is for this endpoint alone.
    pub fn endpoint_privilege(&self) -> Option<&'a PrivilegeId> {
        match self {
            Self::Own(_) => None,
            Self::Platform(endpoint) => endpoint.endpoint_privilege.as_ref(),
        }
    }

    /// Whether calls leave out card data when an application makes them. An endpoint of the org
    /// doesn't lift that from the calls that it takes from the platform's (APP-9).
    pub fn leaves_out_card_data(&self, platform: &Platform) -> bool {
        let own = || method_and_parts(self.id().as_str());
        match self {
            Self::Own(_) => {
                platform.without_card_data().iter().any(|theirs| takes_calls(&own(), theirs))
            }
            Self::Platform(endpoint) => endpoint.endpoint_privilege.is_some(),
        }
    }

    /// Returns the functional privileges that permit a call.
    pub fn privileges(&self) -> &'a [PrivilegeId] {
        match self {
            Self::Own(_) => &[],
            Self::Platform(endpoint) => &endpoint.privileges,
        }
    }

    /// Step 5: applications may use an endpoint about registrations only for extensions. The type
    /// is taken from the stored application, else from the request's body, else from the query. If
    /// it is missing, unknown or given twice, the call is denied (APP-3, APP-4).
    pub fn is_forbidden(&self, org: &OrgState, path: &str, body_type: Option<&str>) -> bool {
        let Self::Platform(endpoint) = self else { return false };
        endpoint.by_type
            && type_of(endpoint, org, path, body_type)
                .is_none_or(|kind| kind != ApplicationType::Extension)
    }
}

/// Returns the type of the application that a call about a registration concerns, if it is certain.
fn type_of(
    endpoint: &PlatformEndpoint,
    org: &OrgState,
    path: &str,
    body_type: Option<&str>,
) -> Option<ApplicationType> {
    if let Some(id) = last_parameter(endpoint, path) {
        if let Some(stored) = org.applications.get(id.as_str()) {
            return Some(stored.kind);
        }
        if !is_plain(&id) {
            return None;
        }
    }

    match body_type {
        Some(given) => given.parse().ok(),
        None => query_once(path, "type")?.parse().ok(),
    }
}

/// The decoded segment that the template's last parameter took.
fn last_parameter(endpoint: &PlatformEndpoint, path: &str) -> Option<String> {
    let (_method, template) = endpoint.id.as_str().split_once(' ')?;
    let given = RequestPath::parse(path)?;
    let taken = canonical_segments(template)
        .zip(given.segments())
        .filter(|(wanted, _)| *wanted == Part::Parameter);
    taken.last().map(|(_, segment)| segment.decoded().into_owned())
}

/// Returns the endpoints that calls can match: the org's own, and those of the platform that the
/// org doesn't replace (APP-6).
pub fn endpoints<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
) -> impl Iterator<Item = MatchedEndpoint<'a>> {
    let own =
        org.endpoints.values().filter(|endpoint| endpoint.matchable).map(MatchedEndpoint::Own);
    own.chain(
        platform
            .endpoints
            .iter()
            .filter(|endpoint| !org.endpoints.contains_key(&endpoint.id))
            .map(MatchedEndpoint::Platform),
    )
}

/// The endpoints that calls can match. Those of a method are in the order in which they are tried.
pub struct Templates<'a>(BTreeMap<(&'a str, Vec<Part<'a>>), MatchedEndpoint<'a>>);

impl<'a> Templates<'a> {
    /// Reads the templates of an org.
    pub fn read(platform: &'a Platform, org: &'a OrgState) -> Self {
        Self(
            endpoints(platform, org)
                .map(|endpoint| (method_and_parts(endpoint.id().as_str()), endpoint))
                .collect(),
        )
    }

    /// Returns the endpoint with an id.
    pub fn get(&self, id: &EndpointId) -> Option<MatchedEndpoint<'a>> {
        self.0.get(&method_and_parts(id.as_str())).copied()
    }

    /// Returns the endpoints that would get the calls of endpoint `id` if that didn't exist. `None`
    /// stands for calls that no endpoint would get.
    pub fn behind(&self, id: &EndpointId) -> Vec<Option<MatchedEndpoint<'a>>> {
        let (method, parts) = method_and_parts(id.as_str());
        let mut found = self.fallbacks(id, method, &parts);

        if method == "GET" && !self.0.contains_key(&("HEAD", parts.clone())) {
            found.extend(self.fallbacks(id, "HEAD", &parts));
        }
        found
    }

    /// Like [`Self::behind`], for the calls with one method. `parts` are those of `id`.
    fn fallbacks<'s>(
        &'s self,
        id: &EndpointId,
        method: &'s str,
        parts: &[Part<'s>],
    ) -> Vec<Option<MatchedEndpoint<'a>>> {
        let templates: &'s BTreeMap<(&'s str, Vec<Part<'s>>), MatchedEndpoint<'a>> = &self.0;
        let later_of = |wanted: &'s str| {
            let later = templates.range((wanted, parts.to_vec())..);
            later.take_while(move |((other, _), _)| *other == wanted)
        };
        let of_get = (method == "HEAD").then(|| later_of("GET")).into_iter().flatten();
        let later = later_of(method).merge_by(of_get, |((_, own), _), ((_, get), _)| own <= get);

        let mut found = Vec::new();
        for ((_, other_parts), endpoint) in later {
            if parts_meet(parts, other_parts) && endpoint.id() != id {
                found.push(Some(*endpoint));
                // No call gets past an endpoint that takes all of them.
                if covers(other_parts, parts) {
                    return found;
                }
            }
        }
        found.push(None);
        found
    }
}

/// Step 4: matches a path to an endpoint of the method. From the left, a literal wins over text
/// with a parameter, that over a parameter, and that over a tail. The winner is the same whether or
/// not it has a resource. HEAD uses the endpoints of HEAD and GET, and prefers its own only if they
/// are equally specific (AG-4). An endpoint of the org hides the platform's endpoint of the same
/// method and template.
pub fn matched<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    method: &str,
    path: RequestPath<'_>,
) -> Option<MatchedEndpoint<'a>> {
    winners(platform, org, method, &path.decoded(), false).first().copied()
}

/// Returns the best endpoints for a decoded path. There can be several only if case is ignored;
/// they then differ only by case.
fn winners<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    method: &str,
    path: &str,
    ignores_case: bool,
) -> Vec<MatchedEndpoint<'a>> {
    let normalise = |text: &str| if ignores_case { fold(text) } else { text.to_owned() };
    let path = normalise(path);

    let mut best = String::new();
    let mut winners = Vec::new();
    for endpoint in endpoints(platform, org).filter(|endpoint| serves(endpoint.method(), method)) {
        let template = normalise(endpoint.canonical());
        if !takes(&template, &path) {
            continue;
        }

        // The template that sorts first has precedence.
        match canonical_segments(&template).cmp(canonical_segments(&best)) {
            Ordering::Greater if !winners.is_empty() => {}
            Ordering::Equal => winners.push(endpoint),
            Ordering::Less | Ordering::Greater => {
                best = template;
                winners = vec![endpoint];
            }
        }
    }

    if winners.iter().any(|endpoint| endpoint.method() == method) {
        winners.retain(|endpoint| endpoint.method() == method);
    }
    winners
}

/// Returns whether a template matches a decoded path. Only a tail matches an empty segment.
fn takes(template: &str, path: &str) -> bool {
    let mut given = path.split('/').skip(usize::from(path.is_empty()));
    for part in canonical_segments(template) {
        match given.next() {
            Some(_) if part == Part::Tail => return true,
            Some(segment) if !segment.is_empty() && part.takes(segment) => {}
            Some(_) | None => return false,
        }
    }
    given.next().is_none()
}
