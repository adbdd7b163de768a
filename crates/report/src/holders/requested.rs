//! The holders of anything that a request can name. Those of an action are the holders of its rules
//! and of its rows' scopes, each with the tests that the request leaves open.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_decide::evaluate::people::{named_place, store_or_till};
use bailiwick_decide::evaluate::{codes, without_trial};
use bailiwick_decide::index::Index;
use bailiwick_decide::reason::DecisionReason;
use bailiwick_decide::selection::{Asked, Target};
use bailiwick_decide::{PolicyView, decide};
use bailiwick_model::action_resource::ActionResource;
use bailiwick_model::condition::{Clause, Properties, Source};
use bailiwick_model::ids::Tick;
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::object::User;
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::holders::Holder;
use bailiwick_model::request::{Context, Decision, Subject, Verdict};
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use super::affected::SubjectKey;
use super::relevance::rule_of;
use super::rules::RuleSearch;
use super::sources::Describer;
use super::users::{UserSearch, candidates_after};
use super::{Holders, PAGE_PLACES, holders};
use crate::cancel;
use crate::split::places_of_rule;
use crate::who_can::{PageOf, PermittedSubject, SubjectKind, SubjectlessRequest, who_can};

/// The obligation of a holder who is permitted only under the conditions that its grants list.
const CONDITIONS: &str = "conditions";

/// The access whose holders are listed.
pub struct RequestedAccess<'a> {
    pub org: &'a str,
    pub asked: Asked<'a>,
    pub context: Context<'a>,
}

impl<'a> From<SubjectlessRequest<'a>> for RequestedAccess<'a> {
    fn from(SubjectlessRequest { org, ask, context }: SubjectlessRequest<'a>) -> Self {
        Self { org, asked: Asked::Plain(ask), context }
    }
}

impl RequestedAccess<'_> {
    /// Like [`holders`]. Also fails if the action does not exist.
    pub fn holders(
        &self,
        view: &PolicyView,
        viewer: &Viewer,
        page: &PageOf,
    ) -> Result<Holders, String> {
        let PolicyView { state, index, .. } = view;
        if let Asked::Plain(ask) = self.asked {
            let request = SubjectlessRequest { org: self.org, ask, context: self.context };
            return holders(state, index, viewer, &request, page);
        }
        let target = self.target(state);
        let is_visible =
            target.context().place.is_none_or(|place| viewer.knows_place(state, place));
        let Some(org) = state.orgs.get(self.org).filter(|_| is_visible) else {
            return Ok(Holders::default());
        };
        self.validate(view, page)?;

        let search = TargetSearch::new(state, index, Some(viewer), self.org, &target);
        let reads_all = viewer.reads_all(state, self.org);
        let is_wanted = |kind: &SubjectKind| page.kind.is_none_or(|only| only == *kind);
        let kinds: Vec<SubjectKind> = SubjectKind::ALL.into_iter().filter(is_wanted).collect();
        let mut subjects = kinds
            .iter()
            .flat_map(|kind| {
                let ids = search.permitted(org, *kind, page.after.as_deref());
                ids.map(move |id| (*kind, id))
            })
            .filter(|(kind, id)| {
                reads_all || viewer.may_check(state, self.org, kind.with_id(id), None)
            });

        // Only the rows of the page are described, which costs much more than finding them.
        let mut found = Holders::default();
        let mut places = 0;
        while found.rows.len() < page.rows.clamp(1, PAGE_ROWS_MAX)
            && places <= PAGE_PLACES
            && let Some((kind, id)) = subjects.next()
        {
            let Some(row) = search.describe(kind, id) else { continue };
            places += row.grants.iter().map(|grant| grant.places.len()).sum::<usize>();
            found.rows.push(row);
        }
        if subjects.next().is_some() {
            found.next = found.rows.last().map(|last| last.subject.as_str().into());
        }

        if reads_all && page.after.is_none() {
            for kind in &kinds {
                found.totals.push((*kind, search.permitted(org, *kind, None).count() as u64));
            }
        }
        Ok(found)
    }

    /// Counts the users whom [`Self::holders`] omits, at those places of an administering viewer
    /// that lie within the request's. Users elsewhere are none of the viewer's business.
    pub fn hidden_users(&self, view: &PolicyView, viewer: &Viewer) -> u64 {
        let PolicyView { state, index, .. } = view;
        let rights = viewer.admin_rights(state).filter(|it| it.administers() && !it.reads_all());
        let Some(rights) = rights else { return 0 };

        let mut hidden = BTreeSet::new();
        for place in self.shared_places(&rights) {
            let place = place.to_string();
            let context = Context { place: Some(&place), ..self.context };
            let target = self.asked.target(state, self.org, context, || None);
            let search = TargetSearch::new(state, index, None, self.org, &target);

            let permitted = search.permitted(rights.org, SubjectKind::User, None);
            let is_hidden = |id: &&str| !viewer.may_check(state, self.org, Subject::User(id), None);
            hidden.extend(permitted.filter(is_hidden).map(str::to_owned));
        }
        hidden.len() as u64
    }

    fn shared_places(&self, rights: &AdminRights<'_>) -> Vec<Place> {
        let target = self.target(rights.state);
        let text = target.context().place.unwrap_or("org");
        let Ok(within) = named_place(rights.org, text, true) else { return Vec::new() };
        if rights.reaches(&within) {
            return vec![within];
        }

        // Whether a hidden place contains the viewer's own must not show in the count.
        let own = rights.user.more().places.iter().filter(|_| within == Place::Org);
        own.cloned().collect()
    }

    pub(super) fn target<'t>(&'t self, state: &'t State) -> Target<'t> {
        self.asked.target(state, self.org, self.context, || None)
    }

    pub(super) fn time(&self) -> Option<Tick> {
        if let Asked::Action(action) = &self.asked { action.time } else { None }
    }

    /// Rejects an invalid action, cursor, place or sub-module. Returns the cursor.
    pub(super) fn validate(
        &self,
        view: &PolicyView,
        page: &PageOf,
    ) -> Result<Option<SubjectKey>, String> {
        let target = self.target(&view.state);
        let Some(&(ask, _)) = target.alternatives().first() else {
            let code = DecisionReason::ActionUnknown.as_str();
            return Err(format!("{code}: the entity has no such action"));
        };

        // A search for one row validates the cursor, the place and the sub-module.
        let request = SubjectlessRequest { org: self.org, ask, context: target.context() };
        let probe =
            PageOf { kind: Some(SubjectKind::Application), rows: 1, after: page.after.clone() };
        who_can(&view.state, &view.index, &request, &probe)?;

        if let Asked::Action(action) = &self.asked
            && let Some(org) = view.state.orgs.get(self.org)
        {
            check_properties(org, action)?;
        }

        let local_time = |time| {
            let (store, _) = codes(store_or_till(request.context.place?)?)?;
            view.state.orgs.get(self.org)?.local_time(store, time)
        };
        if self.time().is_some_and(|time| local_time(time).is_none()) {
            let message = "opening hours are local: with a time, the place must be a store that has a time zone";
            return Err(message.to_owned());
        }

        Ok(page.after.as_deref().and_then(parse_cursor))
    }
}

/// Finds and describes the subjects that some request of a target permits.
pub(super) struct TargetSearch<'a> {
    state: &'a State,
    target: &'a Target<'a>,
    /// The clause of a rule omits its exceptions, at which the places are split instead.
    alternatives: Vec<(RequestSearch<'a>, Clause)>,
    /// The positions of the alternatives that are not rules.
    others: Vec<usize>,
    rules: Option<RuleSearch<'a>>,
}

impl<'a> TargetSearch<'a> {
    pub fn new(
        state: &'a State,
        index: &'a Index,
        viewer: Option<&'a Viewer>,
        org: &'a str,
        target: &'a Target<'a>,
    ) -> Self {
        let mut alternatives = Vec::new();
        let mut others = Vec::new();
        let mut rules = Vec::new();
        for (ask, mut clause) in target.alternatives() {
            let request = SubjectlessRequest { org, ask, context: target.context() };
            let Some(search) = RequestSearch::new(state, index, viewer, request) else { continue };
            if let Some(rule) = rule_of(search.org, ask) {
                clause = rule.terms.conditions();
                rules.push((alternatives.len(), rule));
            } else {
                others.push(alternatives.len());
            }
            alternatives.push((search, clause));
        }

        let place = target.context().place;
        let rules =
            state.orgs.get(org).and_then(|org| RuleSearch::new(org, state.clock, place, rules));
        Self { state, target, alternatives, others, rules }
    }

    /// Describes a subject, if it is permitted.
    pub fn describe(&self, kind: SubjectKind, id: &str) -> Option<Holder> {
        let rules = match (&self.rules, kind) {
            (Some(rules), SubjectKind::User) => rules.held_by(rules.org.users.get(id)?),
            _no_rules => Vec::new(),
        };

        let held = self.at(&self.others).chain(self.at(&rules)).filter_map(|(search, clause)| {
            let open = self.open_tests(clause, kind.with_id(id))?;
            let mut holder = search.describe(kind, id)?;
            if open != Clause::default() {
                holder.obligations.push(CONDITIONS.to_owned());
                let tests = search.describe_tests(&open);
                holder.grants.iter_mut().for_each(|it| it.obligations.push(format!("if {tests}")));
            }
            Some(holder)
        });
        held.reduce(merge)
    }

    /// The IDs of the permitted subjects of a kind that follow a cursor, if the target is an action.
    fn permitted<'s>(
        &'s self,
        org: &'a OrgState,
        kind: SubjectKind,
        after: Option<&str>,
    ) -> Box<dyn Iterator<Item = &'s str> + 's> {
        match kind {
            SubjectKind::User => {
                let users = candidates_after(self.state, org, self.target, after);
                Box::new(
                    users.filter(move |user| self.permits_user(user)).map(|user| user.id.as_str()),
                )
            }
            SubjectKind::Application => {
                let cursor = after.and_then(parse_cursor);
                let follows = move |id: &str| {
                    cursor
                        .as_ref()
                        .is_none_or(|(last_kind, last)| (kind, id) > (*last_kind, last.as_str()))
                };
                let ids = org.applications.keys().map(|id| id.as_str());
                Box::new(ids.filter(move |id| follows(id) && self.describe(kind, id).is_some()))
            }
            // Stores and tills hold no scopes.
            SubjectKind::Store | SubjectKind::Till => Box::new(std::iter::empty()),
        }
    }

    fn permits_user(&self, user: &'a User) -> bool {
        cancel::checkpoint();
        let can_meet = |clause| self.open_tests(clause, Subject::User(user.id.as_str())).is_some();
        let rules = self.rules.as_ref().map(|rules| rules.held_by(user)).unwrap_or_default();

        self.at(&rules).any(|(_, clause)| can_meet(clause))
            || self
                .at(&self.others)
                .any(|(search, clause)| search.users.is_permitted(user) && can_meet(clause))
    }

    fn at(&self, positions: &[usize]) -> impl Iterator<Item = &(RequestSearch<'a>, Clause)> {
        positions.iter().filter_map(|position| self.alternatives.get(*position))
    }

    /// The tests of a clause that the target leaves open. `None` if another test fails.
    fn open_tests(&self, clause: &Clause, subject: Subject<'_>) -> Option<Clause> {
        let facts = self.target.facts(subject);
        clause.narrow(|test| test.result(&facts))
    }
}

fn parse_cursor(subject: &str) -> Option<SubjectKey> {
    let (kind, id) = subject.split_once(':')?;
    Some((SubjectKind::from_prefix(kind).ok()?, id.to_owned()))
}

/// A misspelt or mistyped property would give a list that answers another question.
fn check_properties(org: &OrgState, asked: &ActionResource) -> Result<(), String> {
    let ActionResource { entity, action, properties, .. } = asked;
    let table = org.table_for(entity).filter(|table| table.is_additive());
    let has_rules = org.rules.of_action(entity, action).next().is_some();
    if table.is_none() && !has_rules {
        return Ok(());
    }

    let mut types = BTreeMap::from_iter(org.property_types(entity, action));
    types.extend(table.into_iter().flat_map(|table| table.properties.clone()));

    let creator = org.creator_property(entity);
    for (property, value) in properties.iter() {
        let is_standard =
            [creator, Properties::PLACE, Properties::ASSIGNED_TO].contains(&&*property.name);
        match types.get(&property) {
            Some(declared) if declared.admits(value) => {}
            Some(declared) => {
                return Err(format!("invalid value of {property}: expected {declared}"));
            }
            None if is_standard && property.of == Source::Resource => {}
            None if has_rules => {
                return Err(format!(
                    "no rule of {entity}/{action} tests {property}: correct its name, or omit it"
                ));
            }
            None => return Err(format!("the action table does not declare {property}")),
        }
    }
    Ok(())
}

/// Combines two rows of one subject. The summary has the obligations of both, unless one row covers
/// the whole place.
fn merge(one: Holder, other: Holder) -> Holder {
    let mut both = [one, other];
    both.sort_by_key(|holder| (!holder.places.is_empty(), holder.obligations.len()));
    let [mut wider, other] = both;
    if !wider.places.is_empty() {
        add_new(&mut wider.places, other.places);
        add_new(&mut wider.obligations, other.obligations);
    }
    add_new(&mut wider.grants, other.grants);
    wider
}

fn add_new<T: PartialEq>(known: &mut Vec<T>, mut more: Vec<T>) {
    more.retain(|item| !known.contains(item));
    known.extend(more);
}

/// Describes subjects as `holders` does, for one request.
struct RequestSearch<'a> {
    state: &'a State,
    index: &'a Index,
    org: &'a OrgState,
    request: SubjectlessRequest<'a>,
    within: Place,
    users: UserSearch<'a>,
    describer: Describer<'a>,
}

impl<'a> RequestSearch<'a> {
    /// Returns `None` if the organisation or the place does not exist.
    fn new(
        state: &'a State,
        index: &'a Index,
        viewer: Option<&'a Viewer>,
        request: SubjectlessRequest<'a>,
    ) -> Option<Self> {
        let org = state.orgs.get(request.org)?;
        let by_token = request.context.by_token || org.tokens_name_applications();
        let request =
            SubjectlessRequest { context: Context { by_token, ..request.context }, ..request };
        let within = request
            .context
            .place
            .map_or(Ok(Place::Org), |text| named_place(org, text, true))
            .ok()?;

        let users = UserSearch::new(state, index, org, request, within.clone());
        let describer = Describer::new(state, org, viewer, request, within.clone());
        Some(Self { state, index, org, request, within, users, describer })
    }

    /// Joins the tests that a request leaves open. Those of a rule read as its author wrote them.
    fn describe_tests(&self, open: &Clause) -> String {
        let Some(rule) = rule_of(self.org, self.request.ask) else { return open.to_string() };
        let written = rule.terms.tests.iter();
        written.filter(|it| it.lowered().iter().any(|test| open.tests.contains(test))).join(" and ")
    }

    /// The places at which a user is permitted. For a rule, they are split at its exceptions.
    fn permits(&self, user: &User) -> Vec<(Place, Decision)> {
        let permits = self.users.permits(user);
        let Some(rule) = rule_of(self.org, self.request.ask) else { return permits };

        let mut parts = Vec::new();
        for (place, decision) in permits {
            let places = places_of_rule(self.org, &rule.terms, &Reach::of_places(&[place]));
            parts.extend(places.into_iter().map(|part| (part, decision)));
        }
        parts
    }

    fn describe(&self, kind: SubjectKind, id: &str) -> Option<Holder> {
        if kind == SubjectKind::User {
            let user = self.org.users.get(id).filter(|user| self.users.is_permitted(user))?;
            return Some(self.describer.user(user, &self.permits(user)));
        }

        let subject = kind.with_id(id);
        let request = self.request.by(subject);
        let decision = without_trial(self.state, &request, decide(self.index, &request));
        let is_there = |(store, _): (&str, _)| {
            store.parse().is_ok_and(|code| self.within.covers(self.org, &Place::Store(code)))
        };
        (decision.verdict() == Verdict::Permit && codes(subject).is_none_or(is_there)).then(|| {
            self.describer
                .other(&PermittedSubject { subject: subject.to_string().into(), decision })
        })
    }
}
