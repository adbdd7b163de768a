//! Searches: decides every candidate as an evaluation would, and lists the permitted ones in the
//! order of their IDs. A search is a report, so it records neither uses nor denials. A filter
//! takes the place of checks, so it records uses.

use std::ops::Bound;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::condition::Properties;
use bailiwick_policy::decide::request::{Request, Subject, Verdict};
use bailiwick_policy::ids::{OrgCode, Revision, StoreCode, Tick, TillCode};
use bailiwick_policy::report::cancel;
use bailiwick_policy::report::holders::candidate_users;
use bailiwick_policy::report::holders::filter::{self, FilterClause};
use bailiwick_policy::report::who_can::SubjectKind;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::At;
use ring::digest::{SHA256, digest};
use serde::Serialize;
use serde_json::json;

use super::mapping::{Mapped, ResourceType};
use super::page::{PageToken, invalid_token};
use super::properties::overhead;
use super::request::{Criteria, Entity, Search, SearchKind};
use super::response::Obligation;
use super::{Selection, subjects};
use crate::Error;
use crate::check::{PLACES_MAX, hidden_decision};
use crate::consistency::ReadView;
use crate::usage::UsageRecorder;

/// The hex digits of a search's digest that its page tokens contain.
const DIGEST_CHARS: usize = 16;

/// A parsed request for one page of a search.
#[derive(Debug)]
pub struct SearchRequest {
    search: Search,
    selection: Selection,
    bytes: usize,
}

/// One page of a search. It serialises to the body of the response.
#[derive(Debug, Serialize)]
pub struct SearchReply {
    page: PageFields,
    #[serde(flatten)]
    found: Found,
    /// Whether a filter omits clauses, because the caller does not support operands.
    #[serde(rename = "incomplete", skip_serializing_if = "std::ops::Not::not")]
    is_incomplete: bool,
    /// The place of a follower or of a limited key, outside which nothing is listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    limited_to: Option<String>,
    #[serde(skip)]
    pub(crate) revision: Revision,
    #[serde(skip)]
    pub(crate) staleness_ms: u64,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
enum Found {
    Results(Vec<SearchResult>),
    Clauses(Vec<FilterClause>),
}

#[derive(Debug, Serialize)]
struct PageFields {
    next_token: String,
    count: usize,
}

#[derive(Debug, Serialize)]
struct SearchResult {
    #[serde(flatten)]
    key: ResultKey,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    obligations: Vec<Obligation>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum ResultKey {
    Entity {
        #[serde(rename = "type")]
        kind: String,
        id: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        properties: Option<SubjectProperties>,
    },
    Action {
        name: String,
    },
}

#[derive(Debug, Serialize)]
struct SubjectProperties {
    external_id: String,
}

/// A permitted candidate: its ID or name, and the obligations of its permit.
type Match = (String, Vec<Obligation>);

impl SearchRequest {
    pub(crate) fn parse(
        kind: SearchKind,
        selection: Selection,
        body: &[u8],
    ) -> Result<Self, Error> {
        let search = Search::parse(kind, body)?;
        let Properties { resource, action, context } = &search.properties;
        let bytes = body.len() + overhead(resource) + overhead(action) + overhead(context);
        Ok(Self { search, selection, bytes })
    }

    /// Whether the search lists subjects, rather than what one subject may do.
    pub fn lists_subjects(&self) -> bool {
        matches!(self.search.criteria, Criteria::Subject { .. })
    }

    /// Whether the request is for a list filter, which needs no search right.
    pub fn is_filter(&self) -> bool {
        matches!(self.search.criteria, Criteria::Filter { .. })
    }

    /// The subject of a list filter. `None` for a search.
    pub(crate) fn filter_subject(&self) -> Option<&Entity> {
        if let Criteria::Filter { subject, .. } = &self.search.criteria {
            Some(subject)
        } else {
            None
        }
    }

    /// The size of the request in bytes.
    pub fn size(&self) -> usize {
        self.bytes
    }

    /// The organisation that the request names.
    pub fn org(&self) -> Option<&OrgCode> {
        self.selection.org.as_ref()
    }

    /// The consistency level. A page token pins the revision.
    pub fn at(&self) -> At {
        match &self.search.page.token {
            Some(token) => At::AtExactly(token.revision),
            None => self.selection.at.clone(),
        }
    }

    /// Computes the page from a view that satisfies [`Self::at`]. It can take long, and omits the
    /// subjects and places that the viewer may not check.
    pub fn run(
        &self,
        read: &ReadView,
        viewer: &Viewer,
        org: &OrgCode,
        now: Tick,
        usage: &UsageRecorder,
    ) -> Result<SearchReply, Error> {
        let (state, page) = (&read.view.state, &self.search.page);
        let stored = state.orgs.get(org).ok_or_else(|| Error::org_not_found(org))?;
        let digest = self.digest(state, org);
        let mut after = match &page.token {
            Some(token) if token.digest != digest => return Err(invalid_token()),
            Some(token) => token.after.clone(),
            None => String::new(),
        };
        let scan = Scan { search: &self.search, read, viewer, org: org.as_str(), stored, now };
        let mut is_incomplete = false;
        let (found, ids, has_more): (_, Vec<String>, _) = match &self.search.criteria {
            Criteria::Filter { subject, action, resource, lists_stores, supports_operands } => {
                let is_historical = matches!(self.at(), At::AtExactly(_));
                let usage = (!is_historical).then_some(usage);
                let mut clauses = scan.filter(subject, action, resource, usage).unwrap_or_default();
                if !supports_operands {
                    is_incomplete = clauses.iter().any(FilterClause::has_operands);
                    clauses.retain(|clause| !clause.has_operands());
                }

                let expanded =
                    lists_stores.then(|| filter::expand(stored, &mut clauses, &after, page.limit));
                let (stores, has_more) = expanded.unwrap_or_default();
                (
                    Found::Clauses(clauses),
                    stores.iter().map(ToString::to_string).collect(),
                    has_more,
                )
            }
            _search => {
                let (matches, has_more) = scan.page(&after).unwrap_or_default();
                let ids = matches.iter().map(|(id, _)| id.clone()).collect();
                let results = matches.into_iter().map(|found| self.result(stored, found));
                (Found::Results(results.collect()), ids, has_more)
            }
        };
        if let Some(last) = ids.last() {
            after.clone_from(last);
        }
        let revision = read.view.revision;
        let next = has_more.then_some(PageToken { revision, limit: page.limit, digest, after });
        let copied = stored.extent.as_ref().map(|extent| &extent.place);
        Ok(SearchReply {
            page: PageFields {
                next_token: next.map(|token| token.to_string()).unwrap_or_default(),
                count: ids.len(),
            },
            found,
            is_incomplete,
            limited_to: copied.or(viewer.limited_to()).map(ToString::to_string),
            revision,
            staleness_ms: read.staleness_ms(),
        })
    }

    fn result(&self, org: &OrgState, (id, obligations): Match) -> SearchResult {
        let key = match &self.search.criteria {
            Criteria::Subject { kind, .. } => {
                let properties = subjects::kind(kind)
                    .and_then(|kind| subjects::external_id(org, kind, &id))
                    .map(|external_id| SubjectProperties { external_id });
                ResultKey::Entity { kind: kind.to_string(), id, properties }
            }
            Criteria::Resource { kind, .. } => {
                ResultKey::Entity { kind: kind.to_string(), id, properties: None }
            }
            Criteria::Action { .. } | Criteria::Filter { .. } => ResultKey::Action { name: id },
        };
        SearchResult { key, obligations }
    }

    /// Identifies a search. It leaves out the context, in which callers send timestamps and trace
    /// IDs. It includes the incarnation, because revisions repeat after a restore.
    fn digest(&self, state: &State, org: &OrgCode) -> String {
        let Search { criteria, properties, enforced, page: _ } = &self.search;
        let criteria: &[&str] = match criteria {
            Criteria::Filter { subject, action, resource, supports_operands, .. } => {
                let name = if *supports_operands { "filter with operands" } else { "filter" };
                &[name, &subject.kind, &subject.id, action, &resource.kind, &resource.id]
            }
            Criteria::Subject { kind, action, resource } => {
                &["subject", kind, action, &resource.kind, &resource.id]
            }
            Criteria::Resource { subject, action, kind } => {
                &["resource", &subject.kind, &subject.id, action, kind]
            }
            Criteria::Action { subject, resource } => {
                &["action", &subject.kind, &subject.id, &resource.kind, &resource.id]
            }
        };
        let cluster = state.cluster.as_ref().map(|cluster| (&*cluster.id, cluster.incarnation));
        let properties = json!({ "resource": properties.resource, "action": properties.action });
        let text = json!([cluster, org, criteria, properties, !enforced.is_empty()]).to_string();
        let mut hex = hex::encode(digest(&SHA256, text.as_bytes()));
        hex.truncate(DIGEST_CHARS);
        hex
    }
}

/// A search over one view.
struct Scan<'a> {
    search: &'a Search,
    read: &'a ReadView,
    viewer: &'a Viewer,
    org: &'a str,
    stored: &'a OrgState,
    now: Tick,
}

impl Scan<'_> {
    /// The matches that follow `after`, and whether there are more. `None` if the criteria have an
    /// unknown type, action or route, or an ambiguous subject.
    fn page(&self, after: &str) -> Option<(Vec<Match>, bool)> {
        let platform = &self.read.view.state.platform;
        match &self.search.criteria {
            Criteria::Subject { kind, action, resource } => {
                let kind = subjects::kind(kind)?;
                let target =
                    self.target(action, ResourceType::parse(&resource.kind), &resource.id)?;
                let permit = |id: &str| self.permit(kind.with_id(id), &target);
                Some(self.collect(self.subject_ids(kind, &target, after), permit))
            }
            Criteria::Resource { subject, action, kind } => {
                // Paths cannot be enumerated, so endpoints are listed and decided as routes.
                let kind = match ResourceType::parse(kind) {
                    ResourceType::Endpoint => ResourceType::Route,
                    other => other,
                };
                let subject = self.subject(subject)?;
                let permit = |id: &str| self.permit(subject, &self.target(action, kind, id)?);
                if kind.action_at_store(Some(self.stored), action).is_some() {
                    return Some(self.collect(store_ids(self.stored, after), permit));
                }
                let ids = kind.ids(platform, self.stored, action).into_iter();
                Some(self.collect(ids.filter(|id| id.as_str() > after), permit))
            }
            Criteria::Filter { .. } => None,
            Criteria::Action { subject, resource } => {
                let kind = ResourceType::parse(&resource.kind);
                let subject = self.subject(subject)?;
                let names = kind.actions(platform, self.stored).into_iter();
                let permit =
                    |name: &str| self.permit(subject, &self.target(name, kind, &resource.id)?);
                Some(self.collect(names.filter(|name| name.as_str() > after), permit))
            }
        }
    }

    /// The IDs of the subjects of a kind that follow `after`, and that the action may permit.
    fn subject_ids(
        &self,
        kind: SubjectKind,
        mapped: &Mapped<'_>,
        after: &str,
    ) -> Box<dyn Iterator<Item = String> + '_> {
        let org = self.stored;
        let range: (Bound<&str>, Bound<&str>) = (Bound::Excluded(after), Bound::Unbounded);
        match kind {
            SubjectKind::User => {
                let target = mapped.target(&self.search.properties, || self.now);
                let users =
                    candidate_users(&self.read.view.state, org, &target, Bound::Excluded(after));
                Box::new(users.map(|user| user.id.to_string()))
            }
            SubjectKind::Application => {
                Box::new(org.applications.range::<_, str>(range).map(|(id, _)| id.to_string()))
            }
            SubjectKind::Store => store_ids(org, after),
            SubjectKind::Till => {
                let last: Option<(StoreCode, TillCode)> = after
                    .rsplit_once('/')
                    .and_then(|(store, till)| Some((store.parse().ok()?, till.parse().ok()?)));
                let range = (last.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
                Box::new(org.tills.range(range).map(|((store, till), _)| format!("{store}/{till}")))
            }
        }
    }

    /// Fills a page. It ends early once it lists many places.
    fn collect(
        &self,
        candidates: impl Iterator<Item = String>,
        permit: impl Fn(&str) -> Option<Vec<Obligation>>,
    ) -> (Vec<Match>, bool) {
        let (mut matches, mut places) = (Vec::new(), 0);
        for id in candidates {
            cancel::checkpoint();
            let Some(obligations) = permit(&id) else { continue };
            if matches.len() == self.search.page.limit || places > PLACES_MAX {
                return (matches, true);
            }
            places += Obligation::place_count(&obligations);
            matches.push((id, obligations));
        }
        (matches, false)
    }

    fn subject<'s>(&'s self, entity: &'s Entity) -> Option<Subject<'s>> {
        subjects::find(Some(self.stored), subjects::kind(&entity.kind)?, &entity.id)
    }

    fn target<'t>(
        &'t self,
        action: &'t str,
        kind: ResourceType<'t>,
        id: &'t str,
    ) -> Option<Mapped<'t>> {
        let platform = &self.read.view.state.platform;
        Some(Mapped::new(platform, Some(self.stored), action, (kind, id)))
            .filter(|it| !it.is_unknown_route)
    }

    /// The obligations of an evaluation whose decision is `true`.
    fn permit(&self, subject: Subject<'_>, mapped: &Mapped<'_>) -> Option<Vec<Obligation>> {
        let view = &self.read.view;
        let target = mapped.target(&self.search.properties, || self.now);
        let selected = target.check(&view.index, self.org, subject);
        let decision = selected.decide(&view.index);
        let is_permitted = decision.verdict() == Verdict::Permit
            && self.search.enforced.contains(decision.obligations)
            && hidden_decision(self.viewer, view, &selected).is_none();
        is_permitted.then(|| {
            let places = self.viewer.narrow(&view.state, selected.places(&view.state, decision));
            Obligation::list(decision.obligations, &places)
        })
    }

    /// The clauses of a list filter, within the places that the viewer may check.
    fn filter(
        &self,
        subject: &Entity,
        action: &str,
        resource: &Entity,
        usage: Option<&UsageRecorder>,
    ) -> Option<Vec<FilterClause>> {
        let (view, subject) = (&self.read.view, self.subject(subject)?);
        let mapped = self.target(action, ResourceType::parse(&resource.kind), &resource.id)?;
        let target = mapped.target(&self.search.properties, || self.now);
        let may_check =
            |place: String| self.viewer.may_check(&view.state, self.org, subject, Some(&place));
        let on_use = |request: &Request<'_>| {
            if let Some(usage) = usage
                && self.viewer.may_check(&view.state, self.org, subject, request.context.place)
            {
                usage.note(view, request);
            }
        };

        let mut clauses =
            filter::clauses_noting(view, self.org, subject, &target, self.now, &on_use);
        clauses.retain_mut(|clause| {
            clause.places = self.viewer.narrow(&view.state, std::mem::take(&mut clause.places));
            clause.places.retain(|place| may_check(place.to_string()));
            clause.except_stores.retain(|store| may_check(format!("store:{store}")));
            !clause.places.is_empty() && self.search.enforced.contains(clause.obligations)
        });
        Some(clauses)
    }
}

/// The codes of the stores that follow `after`.
fn store_ids<'a>(org: &'a OrgState, after: &str) -> Box<dyn Iterator<Item = String> + 'a> {
    let range: (Bound<&str>, Bound<&str>) = (Bound::Excluded(after), Bound::Unbounded);
    Box::new(org.stores.range::<_, str>(range).map(|(code, _)| code.to_string()))
}
