//! Translates an action on an entity into ordinary requests, and selects the one that decides.
//! Every check API and report goes through [`Target`], so they agree.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::evaluate::{self, nearness, people};
use super::names::Owner;
use super::reason::DecisionReason;
use super::request::{
    Ask, Context, Decision, EntityAction, Obligations, Reason, Request, Subject, Verdict,
};
use crate::model::action_resource::{self, ActionResource};
use crate::model::action_table::{Row, Table};
use crate::model::condition::{Clause, Facts, MinuteOfWeek, Properties, Property, Test, Value};
use crate::model::ids::Tick;
use crate::model::place::Place;
use crate::model::state::{OrgState, State};

/// The actions on an entity whose action table has no rows: the name, the action of the check, and
/// whether it is about a single instance. `view` must not become the check's `view`, which opens a
/// navigation node even without a scope (AC-14).
pub const STANDARD_ACTIONS: [(&str, EntityAction, bool); 9] = [
    ("read", EntityAction::Read, true),
    ("view", EntityAction::Read, true),
    ("list", EntityAction::Read, false),
    ("create", EntityAction::Create, false),
    ("write", EntityAction::Manage, true),
    ("update", EntityAction::Manage, true),
    ("edit", EntityAction::Manage, true),
    ("delete", EntityAction::Manage, true),
    ("manage", EntityAction::Manage, true),
];

/// Stands in for a request that no row permits. Nobody has this scope, so the request is denied, and
/// it is still checked for an unknown or suspended subject or place.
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
    Rows(Rows<'a>),
}

struct Rows<'a> {
    table: &'a Table,
    entity: &'a str,
    action: &'a str,
    properties: &'a Properties,
    local_time: Option<MinuteOfWeek>,
}

/// The request that decides for one subject.
#[derive(Clone, Copy)]
pub struct Selected<'a> {
    pub request: Request<'a>,
    /// The row that permits the request, or that came nearest, with its number.
    pub row: Option<(usize, &'a Row)>,
    /// That row's request, which differs from `request` if the row's tests fail.
    pub nearest: Request<'a>,
    /// A denied request whose permit would be sufficient.
    pub lacking: Option<Request<'a>>,
    target: &'a Target<'a>,
}

/// How far a request is from meeting a row. The fields are compared in order, so the row for the
/// request's currency is nearer than any other, however far its limit is exceeded.
#[derive(PartialEq, Eq, PartialOrd, Ord, Default)]
struct Gap {
    failed_selectors: usize,
    met_selectors: Reverse<usize>,
    failed_tests: usize,
    /// The largest distance of a number from its bound.
    distance: u128,
}

/// The facts of a target for one subject.
struct SubjectFacts<'a>(&'a Target<'a>, Subject<'a>);

impl<'a> Asked<'a> {
    pub fn parse(action: &'a str, resource: &'a str) -> Result<Self, String> {
        Ok(match ActionResource::parse(resource)? {
            Some(action) => Self::Action(Box::new(action)),
            None => Self::Plain(Ask::parse(action, resource)?),
        })
    }

    /// `now` is called only if an action table tests the time, and the request names none.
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
    /// A request that no action table affects. `None` is an unknown action.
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
        let table = org.and_then(|org| org.table_for(entity));
        let creator = table.and_then(|table| table.creator_property.as_deref());
        let mut target = Self::plain(None, context).with_properties(org, properties, creator);
        if let Some((org, table)) = org.zip(table).filter(|(_, table)| !table.rows.is_empty()) {
            let store = target
                .context
                .place
                .filter(|_| table.reads_time())
                .and_then(people::store_or_till)
                .and_then(evaluate::codes);
            let local_time = store.and_then(|(store, _)| org.local_time(store, now()?));
            target.asks = Asks::Rows(Rows { table, entity, action, properties, local_time });
        } else if let Some(&(_, action, is_instance)) =
            STANDARD_ACTIONS.iter().find(|(name, ..)| name.eq_ignore_ascii_case(action))
        {
            target.asks = Asks::One(Ask::Entity { entity, action });
            target.context.instance |= is_instance;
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
        let name = |owner: &'a Option<Owner<'a>>| owner.as_ref().map(|owner| &*owner.name);
        Context {
            created_by: name(&self.creator).or(self.context.created_by),
            assigned_to: name(&self.assignee).or(self.context.assigned_to),
            ..self.context
        }
    }

    pub fn facts(&'a self, subject: Subject<'a>) -> impl Facts {
        SubjectFacts(self, subject)
    }

    /// Every way to be permitted, with the tests that it requires.
    pub fn alternatives(&self) -> Vec<(Ask<'a>, Clause)> {
        match &self.asks {
            Asks::Unknown => Vec::new(),
            Asks::One(ask) => vec![(*ask, Clause::default())],
            Asks::Rows(Rows { table, action, .. }) => {
                let rows = table.clauses().filter(|(row, _)| *row.action == **action);
                rows.flat_map(|(row, clause)| asks(row).map(move |ask| (ask, clause.clone())))
                    .collect()
            }
        }
    }

    /// Selects the permit with the fewest obligations. Without one, it selects the nearest row whose
    /// scope the subject has, or else the denial that came nearest to a permit.
    pub fn select(
        &'a self,
        org: &'a str,
        subject: Subject<'a>,
        decide: impl Fn(&Request<'_>) -> Decision,
    ) -> Selected<'a> {
        let ask = if let Asks::One(ask) = self.asks { ask } else { NO_SCOPE };
        let request = Request { org, subject, ask, context: self.context() };
        let without_row =
            Selected { request, row: None, nearest: request, lacking: None, target: self };
        let Asks::Rows(rows) = &self.asks else { return without_row };
        let facts = self.facts(subject);
        let best = |is_met: bool| {
            let all = rows.candidates(&facts, is_met).map(|(row, ask)| {
                let request = Request { ask, ..request };
                (row, request, decide(&request))
            });
            all.min_by_key(|&((_, row), _, Decision { reason, obligations, .. })| {
                let gap = (!is_met).then(|| Gap::new(row, &facts));
                (reason.verdict(), gap, obligations, Reverse(nearness(reason)), reason)
            })
        };
        let permits = |(_, _, decision): &(_, _, Decision)| decision.verdict() == Verdict::Permit;
        let met = best(true);
        let lacking = met.filter(|met| !permits(met)).map(|(_, request, _)| request);
        let unmet = if met.as_ref().is_some_and(permits) { None } else { best(false) };
        match (unmet.filter(permits), met.or(unmet)) {
            (Some((row, nearest, _)), _) => {
                Selected { row: Some(row), nearest, lacking, ..without_row }
            }
            (None, Some((row, request, _))) => {
                Selected { request, row: Some(row), nearest: request, lacking, target: self }
            }
            (None, None) => without_row,
        }
    }
}

impl<'a> Rows<'a> {
    /// The scopes of the rows whose tests hold, or of those whose tests fail.
    fn candidates(
        &self,
        facts: &impl Facts,
        is_met: bool,
    ) -> impl Iterator<Item = ((usize, &'a Row), Ask<'a>)> {
        (self.table.rows_for(self.action, self.properties))
            .filter(move |(_, row)| row.require.iter().all(|test| test.holds(facts)) == is_met)
            .flat_map(|(number, row)| asks(row).map(move |ask| ((number, row), ask)))
    }
}

impl<'a> Selected<'a> {
    pub fn is_unknown(&self) -> bool {
        self.row.is_none() && !matches!(self.target.asks, Asks::One(_))
    }

    /// The reason for the decision on `request`. A denial of the subject or of the place keeps its
    /// own reason, and so reveals nothing else.
    pub fn reason(&self, decision: Decision) -> DecisionReason {
        match decision.reason {
            Reason::ScopeMissing if self.is_unknown() => DecisionReason::ActionUnknown,
            Reason::ScopeMissing if self.has_unmet_row() => DecisionReason::ConditionFailed,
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
        let test = self.failed_test(decision)?;
        let failure = test.describe_failure(&self.target.facts(self.request.subject));
        Some(format!("row {} {failure}", self.row?.0))
    }

    /// The resource for logs, without the values of properties. `None` for an endpoint or a module.
    pub fn label(&self, decision: Decision) -> Option<String> {
        match (&self.target.asks, self.request.ask) {
            (Asks::Rows(rows), _) if rows.table.is_additive() || self.row.is_none() => {
                Some(action_resource::label(rows.entity, rows.action, self.failed_test(decision)))
            }
            (Asks::Unknown, _) | (_, Ask::Endpoint { .. } | Ask::Module { .. }) => None,
            (_, Ask::Scope { scope }) => Some(format!("scope:{scope}")),
            (_, Ask::Entity { entity, .. }) => Some(format!("entity:{entity}")),
        }
    }

    /// The places to which a permit is limited: those of all alternatives with its obligations.
    pub fn places(&self, state: &State, decision: Decision) -> Vec<Place> {
        if !decision.obligations.contains(Obligations::PLACES) {
            return Vec::new();
        }
        let Asks::Rows(rows) = &self.target.asks else {
            return people::places(state, &self.request);
        };
        let places: BTreeSet<Place> = (rows
            .candidates(&self.target.facts(self.request.subject), true))
        .map(|(_, ask)| Request { ask, ..self.request })
        .filter(|other| evaluate::decide(state, other).obligations == decision.obligations)
        .flat_map(|other| people::places(state, &other))
        .collect();
        places.into_iter().collect()
    }

    /// Whether the subject has the scope of a row whose tests fail.
    fn has_unmet_row(&self) -> bool {
        self.request.ask != self.nearest.ask
    }

    /// The test that has caused a denial. A selector comes first, because the other tests of its
    /// row are not meant for the request.
    fn failed_test(&self, decision: Decision) -> Option<&'a Test> {
        let (_, row) =
            self.row.filter(|_| self.reason(decision) == DecisionReason::ConditionFailed)?;
        let facts = self.target.facts(self.request.subject);
        let failed = row.require.iter().filter(|test| !test.holds(&facts));
        failed.min_by_key(|test| !test.is_selector())
    }
}

impl Gap {
    fn new(row: &Row, facts: &impl Facts) -> Self {
        let mut gap = Self::default();
        for test in &row.require {
            let selectors = usize::from(test.is_selector());
            if test.holds(facts) {
                gap.met_selectors.0 += selectors;
            } else {
                gap.failed_selectors += selectors;
                gap.failed_tests += 1;
                gap.distance = gap.distance.max(test.distance(facts));
            }
        }
        gap
    }
}

impl Facts for SubjectFacts<'_> {
    fn property(&self, property: &Property) -> Option<&Value> {
        let Asks::Rows(rows) = &self.0.asks else { return None };
        rows.properties.get(property)
    }

    fn is_creator(&self) -> Option<bool> {
        self.0.creator.as_ref()?.is(self.1)
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        let Asks::Rows(rows) = &self.0.asks else { return None };
        rows.local_time
    }
}

fn asks(row: &Row) -> impl Iterator<Item = Ask<'_>> {
    row.scopes.iter().map(|scope| Ask::Scope { scope: scope.as_str() })
}
