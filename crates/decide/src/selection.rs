//! Translates an action on an entity into ordinary requests, and selects the one that decides.
//! Every check API and report goes through [`Target`], so they agree.

mod candidate;
mod facts;
mod failure;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::action_resource::{self, ActionResource};
use bailiwick_model::action_table::Table;
use bailiwick_model::alternatives::{Definition, Origin};
use bailiwick_model::condition::{Clause, Facts, Properties};
use bailiwick_model::ids::{Tick, with_lower_case_store};
use bailiwick_model::object::Store;
use bailiwick_model::place::{Place, cover};
use bailiwick_model::request::{Ask, Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State};

use self::candidate::{Candidate, best};
pub use self::facts::StoreFacts;
use self::facts::SubjectFacts;
use self::failure::Failure;
use super::evaluate::{self, people};
use super::index::{ActionCheck, Index};
use super::names::Owner;
use super::reason::DecisionReason;
use super::request::Obligations;

/// Stands in for a request that no alternative permits. Nobody has this scope, so the request is
/// denied, and it is still checked for an unknown or suspended subject or place.
const NO_SCOPE: Ask<'static> = Ask::Scope { scope: "" };

/// The detail of a denial that the request could avoid by naming its place.
const NO_PLACE: &str =
    "the request names no place, and the subject has this right only at some places";

/// The action and the resource of a request, parsed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Asked<'a> {
    Plain(Ask<'a>),
    Action(Box<ActionResource>),
}

/// What a request asks for, resolved in one state. It applies to any subject.
pub struct Target<'a> {
    asks: Asks<'a>,
    context: Context<'a>,
    /// These replace the context's. The place is set only if its store code had capitals.
    place: Option<String>,
    creator: Option<Owner<'a>>,
    assignee: Option<Owner<'a>>,
}

enum Asks<'a> {
    Unknown,
    One(Ask<'a>),
    Action(Action<'a>),
}

/// An action that has rules, or whose entity has rows.
struct Action<'a> {
    entity: &'a str,
    name: &'a str,
    definition: Definition<'a>,
    org: &'a OrgState,
    properties: &'a Properties,
    /// With `None`, tests of the time have no answer.
    now: Option<Tick>,
    /// The request's store in the state, once it has been needed.
    store: OnceLock<Option<Arc<Store>>>,
}

/// The request that decides for one subject.
#[derive(Clone, Copy)]
pub struct Selected<'a> {
    pub request: Request<'a>,
    /// The alternative that permits the request, or that came nearest.
    pub origin: Option<Origin<'a>>,
    /// That alternative's request, which differs from `request` if its tests fail.
    pub nearest: Request<'a>,
    /// The decision on `request`, if the selection has made it.
    pub decision: Option<Decision>,
    target: &'a Target<'a>,
    index: Option<&'a Index>,
}

impl<'a> Asked<'a> {
    pub fn parse(action: &'a str, resource: &'a str) -> Result<Self, String> {
        Ok(match ActionResource::parse(resource)? {
            Some(action) => Self::Action(Box::new(action)),
            None => Self::Plain(Ask::parse(action, resource)?),
        })
    }

    /// `now` is called only for an action with rules or rows at a store, if it names no time.
    pub fn target(
        &'a self,
        state: &'a State,
        org: &str,
        context: Context<'a>,
        now: impl FnOnce() -> Option<Tick>,
    ) -> Target<'a> {
        match self {
            Self::Plain(ask) => Target::plain(Some(*ask), context),
            Self::Action(resource) => {
                let ActionResource { entity, action, properties, time } = &**resource;
                let org = state.orgs.get(org).map(|org| &**org);
                Target::of_action(org, (entity, action), properties, context, || time.or_else(now))
            }
        }
    }
}

impl<'a> Target<'a> {
    /// A request that no rule or action table affects. `None` is an unknown action.
    pub fn plain(ask: Option<Ask<'a>>, context: Context<'a>) -> Self {
        Self {
            asks: ask.map_or(Asks::Unknown, Asks::One),
            context,
            place: context.place.and_then(with_lower_case_store),
            creator: None,
            assignee: None,
        }
    }

    /// An action on an entity. The properties supply what the context lacks.
    pub fn of_action(
        org: Option<&'a OrgState>,
        (entity, action): (&'a str, &'a str),
        properties: &'a Properties,
        context: Context<'a>,
        now: impl FnOnce() -> Option<Tick>,
    ) -> Self {
        let definition = Definition::find(org, entity, action);
        let creator = definition.table.and_then(|table| table.creator_property.as_deref());
        let mut target = Self::plain(None, context).with_properties(org, properties, creator);

        if let Some((action, is_instance)) = definition.standard {
            target.asks = Asks::One(Ask::Entity { entity, action });
            target.context.instance |= is_instance;
        }
        if let Some(org) = org.filter(|_| definition.has_rows() || definition.rules.is_some()) {
            let names_store = target.context.place.and_then(people::store_or_till).is_some();
            target.asks = Asks::Action(Action {
                entity,
                name: action,
                definition,
                org,
                properties,
                now: names_store.then(now).flatten(),
                store: OnceLock::new(),
            });
        }
        target
    }

    /// Reads the place, the creator and the assignee from the resource's properties, unless the
    /// context has them.
    pub fn with_properties(
        mut self,
        org: Option<&'a OrgState>,
        Properties { resource, .. }: &'a Properties,
        creator_property: Option<&str>,
    ) -> Self {
        let owner = |given: Option<&'a str>, property: &str| {
            Some(Owner::new(org, given.map(Cow::Borrowed).or_else(|| resource.name(property))?))
        };
        self.creator =
            owner(self.context.created_by, creator_property.unwrap_or(Properties::CREATED_BY));
        self.assignee = owner(self.context.assigned_to, Properties::ASSIGNED_TO);

        self.context.place = self.context.place.or_else(|| resource.text(Properties::PLACE));
        self.context.instance |= self.creator.is_some() || self.assignee.is_some();
        self
    }

    pub fn context(&'a self) -> Context<'a> {
        let name = |owner: &'a Option<Owner<'a>>| owner.as_ref().map(Owner::name);
        Context {
            created_by: name(&self.creator).or(self.context.created_by),
            assigned_to: name(&self.assignee).or(self.context.assigned_to),
            ..self.context_without_owners()
        }
    }

    /// Like [`Self::context`], without looking up the creator and the assignee.
    fn context_without_owners(&self) -> Context<'_> {
        Context { place: self.place(), ..self.context }
    }

    fn place(&self) -> Option<&str> {
        self.place.as_deref().or(self.context.place)
    }

    pub fn facts(&'a self, subject: Subject<'a>) -> impl Facts {
        SubjectFacts::new(self, subject, None)
    }

    pub fn has_rules(&self) -> bool {
        self.action().is_some_and(|action| action.definition.rules.is_some())
    }

    /// Every way to be permitted, with the tests that it requires.
    pub fn alternatives(&self) -> Vec<(Ask<'a>, Clause)> {
        match &self.asks {
            Asks::Unknown => Vec::new(),
            Asks::One(ask) => vec![(*ask, Clause::default())],
            Asks::Action(action) => {
                let mut all = Vec::new();
                for (origin, clause) in action.definition.alternatives(action.name) {
                    all.extend(asks(origin, action.entity).map(|ask| (ask, clause.clone())));
                }
                all
            }
        }
    }

    /// Selects the permit with the fewest obligations. Without one, it selects the nearest
    /// alternative that the subject holds, or else the denial that came nearest to a permit.
    ///
    /// This is the plain way, which reads the state. Checks use [`Self::check`].
    pub fn select(
        &'a self,
        org: &'a str,
        subject: Subject<'a>,
        decide: impl Fn(&Request<'_>) -> Decision,
    ) -> Selected<'a> {
        let plain = self.unselected(org, subject, self.context(), None);
        let Some(action) = self.action() else { return plain };

        let facts = SubjectFacts::new(self, subject, None);
        let place = facts.place();
        let applies = |rule: &&AccessRule| {
            rule.terms.at.is_empty() || cover(&rule.terms.at, action.org, &place)
        };
        action.select(plain, action.definition.all_rules().filter(applies), &facts, decide)
    }

    /// Like [`Self::select`], with the index of the target's state.
    pub fn check(&'a self, index: &'a Index, org: &'a str, subject: Subject<'a>) -> Selected<'a> {
        // Only scopes read the creator from the context, and finding the creator's ID is slow.
        let has_only_rules = self.action().is_some_and(Action::has_only_rules);
        let context = if has_only_rules { self.context_without_owners() } else { self.context() };
        let plain = self.unselected(org, subject, context, Some(index));
        let Some(action) = self.action() else { return plain };

        let facts = plain.facts();
        let Some(check) = &facts.check else { return plain };
        action.select(plain, check.local_rules(), &facts, |request| check.decide(request))
    }

    /// The selection of a request without alternatives, or for which none applies.
    fn unselected(
        &'a self,
        org: &'a str,
        subject: Subject<'a>,
        context: Context<'a>,
        index: Option<&'a Index>,
    ) -> Selected<'a> {
        let ask = if let Asks::One(ask) = self.asks { ask } else { NO_SCOPE };
        let request = Request { org, subject, ask, context };

        Selected { request, origin: None, nearest: request, decision: None, target: self, index }
    }

    fn action(&self) -> Option<&Action<'a>> {
        if let Asks::Action(action) = &self.asks { Some(action) } else { None }
    }
}

impl<'a> Action<'a> {
    /// `local_rules` are those for the request's place. Nobody holds any other there.
    fn select(
        &self,
        plain: Selected<'a>,
        local_rules: impl Iterator<Item = &'a AccessRule>,
        facts: &SubjectFacts<'_>,
        decide: impl Fn(&Request<'_>) -> Decision,
    ) -> Selected<'a> {
        let request = &plain.request;
        let local = best(self.candidates(request, local_rules, &decide), request.subject, facts);

        // A denial may have a better reason in the rules of other places.
        let chosen = match local {
            Some(local) if local.is_held() || self.is_nearest_denial(&local, facts) => Some(local),
            _ => {
                let all = self.candidates(request, self.definition.all_rules(), &decide);
                best(all, request.subject, facts)
            }
        };
        let Some(chosen @ Candidate { origin, ask, decision }) = chosen else { return plain };

        let nearest = Request { ask, ..plain.request };
        let selected = Selected { origin: Some(origin), nearest, ..plain };
        if chosen.is_held() && !facts.meets(origin) {
            // This alternative's request would be permitted, so the one for `NO_SCOPE` decides.
            return Selected { decision: Some(Reason::ScopeMissing.into()), ..selected };
        }
        Selected { request: nearest, decision: Some(decision), ..selected }
    }

    /// Whether a denial already has its best reason, so that the rules of other places need not be
    /// read. That is so in two cases: the request would be permitted if the subject worked at its
    /// store, or the subject holds no rule at all, so that every rule gives the same reason.
    fn is_nearest_denial(&self, candidate: &Candidate<'_>, facts: &SubjectFacts<'_>) -> bool {
        if candidate.decision.reason == Reason::OutOfScope {
            return facts.has_store() && facts.meets(candidate.origin);
        }
        self.definition.rules.is_none() || (self.has_only_rules() && !facts.holds_any_rule())
    }

    /// Decides `request` for each alternative, with only the given rules.
    fn candidates(
        &self,
        request: &Request<'a>,
        rules: impl Iterator<Item = &'a AccessRule>,
        decide: &impl Fn(&Request<'_>) -> Decision,
    ) -> impl Iterator<Item = Candidate<'a>> {
        self.asks(rules).map(|(origin, ask)| Candidate {
            origin,
            ask,
            decision: decide(&Request { ask, ..*request }),
        })
    }

    fn asks(
        &self,
        rules: impl Iterator<Item = &'a AccessRule>,
    ) -> impl Iterator<Item = (Origin<'a>, Ask<'a>)> {
        let entity = self.entity;
        let all = self.definition.candidates(self.name, self.properties, rules);
        all.flat_map(move |origin| asks(origin, entity).map(move |ask| (origin, ask)))
    }

    fn has_only_rules(&self) -> bool {
        !self.definition.has_rows() && self.definition.standard.is_none()
    }

    /// Whether several alternatives can apply to one request.
    fn is_additive(&self) -> bool {
        self.definition.rules.is_some() || self.definition.table.is_some_and(Table::is_additive)
    }
}

impl<'a> Selected<'a> {
    /// The decision on `request`. The index is asked only if the selection has not made it.
    pub fn decide(&self, index: &Index) -> Decision {
        self.decision.unwrap_or_else(|| super::decide(index, &self.request))
    }

    /// Whether the resource lacks the action, or no row matches the request.
    pub fn is_unknown(&self) -> bool {
        self.origin.is_none() && !matches!(self.target.asks, Asks::One(_))
    }

    /// The reason for the decision on `request`. A denial of the subject or of the place keeps its
    /// own reason, and so reveals nothing else.
    pub fn reason(&self, decision: Decision) -> DecisionReason {
        match decision.reason {
            Reason::ScopeMissing if self.is_unknown() => DecisionReason::ActionUnknown,
            Reason::ScopeMissing if self.holds_unmet_alternative() => {
                DecisionReason::ConditionFailed
            }
            reason => DecisionReason::Access(reason),
        }
    }

    /// The reason for which the request is denied, or would be if an observed group were enforced.
    pub fn denial(&self, decision: Decision) -> Option<DecisionReason> {
        match decision.verdict() {
            Verdict::Permit => decision.would_deny.map(DecisionReason::Access),
            Verdict::Deny | Verdict::Indeterminate => Some(self.reason(decision)),
        }
    }

    /// Says which test has failed, and on which value, or that an action lacks its place.
    pub fn detail(&self, decision: Decision) -> Option<String> {
        let lacks_place =
            decision.reason == Reason::OutOfScope && self.request.context.place.is_none();
        if lacks_place && self.target.action().is_some() {
            return Some(NO_PLACE.to_owned());
        }
        self.failure(decision).map(|failure| failure.to_string())
    }

    /// Says which property the request lacks to select among the rows, if the nearest is one.
    pub fn unselected_row(&self) -> Option<String> {
        let facts = self.facts();
        let origin = self.origin.filter(|it| facts.unmet_selector(*it).is_some())?;

        Some(Failure::find(self.target.action()?.org, origin, facts)?.to_string())
    }

    /// The resource for logs, without the values of properties. `None` for an endpoint or a module.
    pub fn label(&self, decision: Decision) -> Option<String> {
        match (&self.target.asks, self.request.ask) {
            (Asks::Action(action), ask) if action.is_additive() || ask == NO_SCOPE => {
                let mut label = action_resource::label(action.entity, action.name);
                label.extend(self.failure(decision).map(|failure| failure.fragment()));
                Some(label)
            }
            (Asks::Unknown, _)
            | (_, Ask::Endpoint { .. } | Ask::Module { .. } | Ask::Rule { .. }) => None,
            (_, Ask::Scope { scope }) => Some(format!("scope:{scope}")),
            (_, Ask::Entity { entity, .. }) => Some(format!("entity:{entity}")),
        }
    }

    /// The places to which a permit is limited: those of all alternatives with its obligations.
    pub fn places(&self, state: &State, decision: Decision) -> Vec<Place> {
        if !decision.obligations.contains(Obligations::PLACES) {
            return Vec::new();
        }
        if self.target.action().is_none() {
            return people::places(state, &self.request);
        }

        let places: BTreeSet<Place> = self
            .sufficient()
            .into_iter()
            .filter(|other| evaluate::decide(state, other).obligations == decision.obligations)
            .flat_map(|other| people::places(state, &other))
            .collect();
        places.into_iter().collect()
    }

    /// The requests of the alternatives whose tests hold. A permit of any one would be sufficient.
    pub fn sufficient(&self) -> Vec<Request<'a>> {
        let Some(action) = self.target.action() else { return Vec::new() };
        let facts = self.facts();

        let met = action.asks(action.definition.all_rules()).filter(|(it, _)| facts.meets(*it));
        met.map(|(_, ask)| Request { ask, ..self.request }).collect()
    }

    /// The denied request that came nearest, of those whose permit would be sufficient.
    pub fn lacking(&self, state: &State) -> Option<Request<'a>> {
        let action = self.target.action()?;
        let facts = self.facts();
        let decide = |request: &Request<'_>| evaluate::decide(state, request);

        let all = action.candidates(&self.request, action.definition.all_rules(), &decide);
        let met = best(all.filter(|it| facts.meets(it.origin)), self.request.subject, &facts)?;
        (!met.is_held()).then_some(Request { ask: met.ask, ..self.request })
    }

    fn facts(&self) -> SubjectFacts<'a> {
        let check = self.index.zip(self.target.action()).and_then(|(index, action)| {
            ActionCheck::start(index, &self.request, action.entity, action.name)
        });
        SubjectFacts::new(self.target, self.request.subject, check)
    }

    /// Whether the subject holds an alternative whose tests fail.
    fn holds_unmet_alternative(&self) -> bool {
        self.request.ask != self.nearest.ask
    }

    fn failure(&self, decision: Decision) -> Option<Failure<'a>> {
        let origin =
            self.origin.filter(|_| self.reason(decision) == DecisionReason::ConditionFailed)?;
        Failure::find(self.target.action()?.org, origin, self.facts())
    }
}

/// The requests of which a subject must be permitted any one to hold an alternative.
fn asks<'a>(origin: Origin<'a>, entity: &'a str) -> impl Iterator<Item = Ask<'a>> {
    let (scopes, other) = match origin {
        Origin::Row(_, row) => (Some(&row.scopes), None),
        Origin::Standard(action) => (None, Some(Ask::Entity { entity, action })),
        Origin::Rule(rule) => (None, Some(Ask::Rule { rule: rule.id.as_str() })),
    };
    scopes.into_iter().flatten().map(|scope| Ask::Scope { scope: scope.as_str() }).chain(other)
}
