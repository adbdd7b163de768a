//! Translates an action on an entity into ordinary requests, and selects the one that decides.
//! Every check API and report goes through [`Target`], so they agree.

mod facts;
mod failure;

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::action_resource::{self, ActionResource};
use bailiwick_model::action_table::Table;
use bailiwick_model::alternatives::{Definition, Origin};
use bailiwick_model::condition::{Clause, Facts, Properties};
use bailiwick_model::ids::Tick;
use bailiwick_model::place::Place;
use bailiwick_model::request::{Ask, Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State};

pub use self::facts::StoreFacts;
use self::facts::{RequestFacts, SubjectFacts, covering_places, named_store};
use self::failure::Failure;
use super::evaluate::{self, nearness, people};
use super::names::Owner;
use super::reason::DecisionReason;
use super::request::Obligations;

/// Stands in for a request that no alternative permits. Nobody has this scope, so the request is
/// denied, and it is still checked for an unknown or suspended subject or place.
const NO_SCOPE: Ask<'static> = Ask::Scope { scope: "" };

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
    /// These replace the context's.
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
    /// The rules for the request's place. Nobody holds any other there.
    local_rules: Vec<&'a AccessRule>,
    facts: RequestFacts<'a>,
}

/// A request for an alternative, and the decision on it, which ignores the alternative's tests.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    origin: Origin<'a>,
    request: Request<'a>,
    decision: Decision,
    /// Whether the alternative's tests hold.
    is_met: bool,
}

/// The request that decides for one subject.
#[derive(Clone, Copy)]
pub struct Selected<'a> {
    pub request: Request<'a>,
    /// The alternative that permits the request, or that came nearest.
    pub origin: Option<Origin<'a>>,
    /// That alternative's request, which differs from `request` if its tests fail.
    pub nearest: Request<'a>,
    target: &'a Target<'a>,
}

/// How far a request is from meeting an alternative. The fields are compared in order, so the
/// alternative for the request's currency and store is nearer than any other, however far its limit
/// is exceeded.
#[derive(PartialEq, Eq, PartialOrd, Ord, Default)]
struct Gap {
    failed_selectors: usize,
    is_excepted: bool,
    met_selectors: Reverse<usize>,
    /// Decides between the alternatives for several currencies if the request names none of them.
    excludes_store_currency: bool,
    failed_tests: usize,
    /// The largest distance of a number from its bound.
    distance: u128,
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
        Self { asks: ask.map_or(Asks::Unknown, Asks::One), context, creator: None, assignee: None }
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
            let place = target.context.place;
            let store = place.and_then(|place| named_store(org, place));

            let local = definition.rules.map(|rules| rules.at(&covering_places(org, store, place)));
            let local_rules = local.unwrap_or_default();
            let facts = RequestFacts::new(org, properties, store, now);
            target.asks =
                Asks::Action(Action { entity, name: action, definition, local_rules, facts });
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

    /// Makes [`Self::select`] try every rule of the action, which is the plain way to decide.
    #[doc(hidden)]
    pub fn with_all_rules(mut self) -> Self {
        if let Asks::Action(action) = &mut self.asks {
            action.local_rules = action.all_rules();
        }
        self
    }

    pub fn context(&'a self) -> Context<'a> {
        let name = |owner: &'a Option<Owner<'a>>| owner.as_ref().map(|owner| &*owner.name);
        Context {
            created_by: name(&self.creator).or(self.context.created_by),
            assigned_to: name(&self.assignee).or(self.context.assigned_to),
            ..self.context
        }
    }

    pub fn facts(&'a self, subject: Subject<'a>) -> impl Facts {
        SubjectFacts::new(self, subject)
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
    pub fn select(
        &'a self,
        org: &'a str,
        subject: Subject<'a>,
        decide: impl Fn(&Request<'_>) -> Decision,
    ) -> Selected<'a> {
        let ask = if let Asks::One(ask) = self.asks { ask } else { NO_SCOPE };
        let request = Request { org, subject, ask, context: self.context() };
        let plain = Selected { request, origin: None, nearest: request, target: self };
        let Some(action) = self.action() else { return plain };

        let facts = self.facts(subject);
        let choose = |rules: &[&'a AccessRule]| action.choose(request, rules, &facts, &decide);
        let mut chosen = choose(&action.local_rules);
        let is_final = chosen.is_some_and(|it| it.is_held() || action.is_nearest_denial(&it));
        if !is_final && action.has_other_reasons(subject) {
            chosen = choose(&action.all_rules());
        }

        match chosen {
            None => plain,
            // The request of a held alternative whose tests fail would be permitted, so it must not
            // decide. The request for `NO_SCOPE` does, which is denied.
            Some(it) if it.is_held() && !it.is_met => {
                Selected { origin: Some(it.origin), nearest: it.request, ..plain }
            }
            Some(Candidate { origin, request, .. }) => {
                Selected { request, origin: Some(origin), nearest: request, target: self }
            }
        }
    }

    fn action(&self) -> Option<&Action<'a>> {
        if let Asks::Action(action) = &self.asks { Some(action) } else { None }
    }
}

impl<'a> Action<'a> {
    fn all_rules(&self) -> Vec<&'a AccessRule> {
        self.definition.all_rules().collect()
    }

    /// Chooses a held alternative if there is one, and prefers one whose tests hold.
    #[inline]
    fn choose(
        &self,
        request: Request<'a>,
        rules: &[&'a AccessRule],
        facts: &impl Facts,
        decide: &impl Fn(&Request<'_>) -> Decision,
    ) -> Option<Candidate<'a>> {
        // Alternatives whose tests fail only explain a denial, so a permit makes them irrelevant.
        let met = self.best_candidate(request, rules, facts, true, decide);
        if met.as_ref().is_some_and(Candidate::is_held) {
            return met;
        }

        let unmet = self.best_candidate(request, rules, facts, false, decide);
        unmet.filter(Candidate::is_held).or(met).or(unmet)
    }

    /// Whether a candidate is denied only because the subject does not work at the request's store.
    /// No rule of another place comes nearer to a permit than that.
    fn is_nearest_denial(&self, candidate: &Candidate<'_>) -> bool {
        self.facts.store.is_some()
            && candidate.is_met
            && candidate.decision.reason == Reason::OutOfScope
    }

    /// Whether the rules of other places can affect why a subject who holds nothing here is denied.
    /// They cannot if only rules define the action and the subject has none of them anywhere,
    /// because every rule then gives the same reason.
    fn has_other_reasons(&self, subject: Subject<'_>) -> bool {
        let Self { entity, name, definition, facts: RequestFacts { org, .. }, .. } = self;
        if definition.rules.is_none() {
            return false;
        }
        if self.local_rules.is_empty() || definition.has_rows() || definition.standard.is_some() {
            return true;
        }

        let Subject::User(id) = subject else { return false };
        let mut held = org.users.get(id).into_iter().flat_map(|user| org.rules_of(user));
        held.any(|it| {
            *it.rule.terms.allow.entity == **entity && *it.rule.terms.allow.action == **name
        })
    }

    /// Decides `request` for each alternative that `asks` returns, and returns the best one.
    #[inline]
    fn best_candidate(
        &self,
        request: Request<'a>,
        rules: &[&'a AccessRule],
        facts: &impl Facts,
        is_met: bool,
        decide: &impl Fn(&Request<'_>) -> Decision,
    ) -> Option<Candidate<'a>> {
        let candidates = self.asks(rules, facts, is_met).map(|(origin, ask)| {
            let request = Request { ask, ..request };
            Candidate { origin, request, decision: decide(&request), is_met }
        });
        candidates.min_by_key(|candidate| {
            let gap = (!is_met).then(|| Gap::new(candidate.origin, facts, self.facts.currency));
            candidate.rank(gap)
        })
    }

    /// Returns what the alternatives ask for: with `is_met` those whose tests hold, and otherwise
    /// those whose tests fail.
    fn asks(
        &self,
        rules: &[&'a AccessRule],
        facts: &impl Facts,
        is_met: bool,
    ) -> impl Iterator<Item = (Origin<'a>, Ask<'a>)> {
        let entity = self.entity;
        let all = self.definition.candidates(self.name, self.facts.properties, rules);
        all.filter(move |origin| origin.admits(facts) == is_met)
            .flat_map(move |origin| asks(origin, entity).map(move |ask| (origin, ask)))
    }

    /// Whether several alternatives can apply to one request.
    fn is_additive(&self) -> bool {
        self.definition.rules.is_some() || self.definition.table.is_some_and(Table::is_additive)
    }
}

impl Candidate<'_> {
    /// Whether the subject holds the alternative, regardless of its tests.
    fn is_held(&self) -> bool {
        self.decision.verdict() == Verdict::Permit
    }

    /// The best candidate has the lowest rank. A rule wins a tie, if the subject can hold rules.
    fn rank(&self, gap: Option<Gap>) -> impl Ord + use<> {
        let Decision { reason, obligations, .. } = self.decision;
        let wins_tie =
            matches!((self.origin, self.request.subject), (Origin::Rule(_), Subject::User(_)));
        (reason.verdict(), gap, obligations, Reverse(nearness(reason)), reason, !wins_tie)
    }
}

impl<'a> Selected<'a> {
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

    /// The reason for which the request is denied, or would be without observe mode.
    pub fn denial(&self, decision: Decision) -> Option<DecisionReason> {
        match decision.verdict() {
            Verdict::Permit => decision.would_deny.map(DecisionReason::Access),
            Verdict::Deny | Verdict::Indeterminate => Some(self.reason(decision)),
        }
    }

    /// Says which test has failed, and on which value.
    pub fn detail(&self, decision: Decision) -> Option<String> {
        self.failure(decision).map(|failure| failure.to_string())
    }

    /// The resource for logs, without the values of properties. `None` for an endpoint or a module.
    pub fn label(&self, decision: Decision) -> Option<String> {
        match (&self.target.asks, self.request.ask) {
            (Asks::Action(action), _) if action.is_additive() || self.origin.is_none() => {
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
    #[doc(hidden)]
    pub fn sufficient(&self) -> Vec<Request<'a>> {
        let Some(action) = self.target.action() else { return Vec::new() };
        let facts = self.target.facts(self.request.subject);
        let rules = action.all_rules();

        action.asks(&rules, &facts, true).map(|(_, ask)| Request { ask, ..self.request }).collect()
    }

    /// The denied request that came nearest, of those whose permit would be sufficient.
    pub fn lacking(&self, state: &State) -> Option<Request<'a>> {
        let action = self.target.action()?;
        let facts = self.target.facts(self.request.subject);
        let decide = |request: &Request<'_>| evaluate::decide(state, request);

        let met =
            action.best_candidate(self.request, &action.all_rules(), &facts, true, &decide)?;
        (!met.is_held()).then_some(met.request)
    }

    /// Whether the subject holds an alternative whose tests fail.
    fn holds_unmet_alternative(&self) -> bool {
        self.request.ask != self.nearest.ask
    }

    fn failure(&self, decision: Decision) -> Option<Failure<'a>> {
        let origin =
            self.origin.filter(|_| self.reason(decision) == DecisionReason::ConditionFailed)?;
        let org = self.target.action()?.facts.org;
        Failure::find(org, origin, SubjectFacts::new(self.target, self.request.subject))
    }
}

impl Gap {
    fn new(origin: Origin<'_>, facts: &impl Facts, currency: Option<&str>) -> Self {
        let mut gap = Self { is_excepted: origin.excepts(facts), ..Self::default() };
        for test in origin.tests() {
            let selectors = usize::from(test.is_selector());
            if test.holds(facts) {
                gap.met_selectors.0 += selectors;
            } else {
                gap.failed_selectors += selectors;
                gap.excludes_store_currency |=
                    currency.is_some_and(|it| test.excludes_currency(it));
                gap.failed_tests += 1;
                gap.distance = gap.distance.max(test.distance(facts));
            }
        }
        gap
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
