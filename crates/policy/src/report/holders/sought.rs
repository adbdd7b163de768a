//! The holders of anything that a request can name. Those of an action are the holders of its rows'
//! scopes, each with the tests that the request leaves open.

use super::affected::SubjectKey;
use super::sources::Describer;
use super::users::UserSearch;
use super::{Holder, Holders, PAGE_PLACES, holders};
use crate::authority::visibility::Viewer;
use crate::decide::evaluate::codes;
use crate::decide::evaluate::people::{named_place, store_or_till};
use crate::decide::index::Index;
use crate::decide::reason::DecisionReason;
use crate::decide::request::{Context, Subject, Verdict};
use crate::decide::target::{Asked, Target};
use crate::decide::{PolicyView, decide};
use crate::limits::PAGE_ROWS_MAX;
use crate::model::action_table::Table;
use crate::model::condition::{Clause, Properties, Source};
use crate::model::ids::Tick;
use crate::model::place::Place;
use crate::model::state::State;
use crate::report::who_can::{Able, PageOf, SubjectKind, SubjectlessRequest, who_can};

/// The obligation of a holder who is permitted only under the conditions that its grants list.
const CONDITIONS: &str = "conditions";

/// The access whose holders are listed.
pub struct Sought<'a> {
    pub org: &'a str,
    pub asked: Asked<'a>,
    pub context: Context<'a>,
}

impl<'a> From<SubjectlessRequest<'a>> for Sought<'a> {
    fn from(SubjectlessRequest { org, ask, context }: SubjectlessRequest<'a>) -> Self {
        Self { org, asked: Asked::Plain(ask), context }
    }
}

impl Sought<'_> {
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
        let after = self.validate(view, page)?;
        let holder = describer(state, index, Some(viewer), self.org, &target);
        let is_wanted = |kind: &SubjectKind| page.kind.is_none_or(|only| only == *kind);
        let users = org.users.keys().map(|id| (SubjectKind::User, id.to_string()));
        let applications =
            org.applications.keys().map(|id| (SubjectKind::Application, id.to_string()));
        let keys =
            users.chain(applications).filter(|key| is_wanted(&key.0) && Some(key) > after.as_ref());
        let keys =
            keys.filter(|(kind, id)| viewer.may_check(state, self.org, kind.with_id(id), None));

        let (mut found, mut places) = (Holders::default(), 0);
        if after.is_none() && viewer.sees_all(state, self.org) {
            found.totals =
                SubjectKind::ALL.into_iter().filter(is_wanted).map(|kind| (kind, 0)).collect();
        }
        for (kind, row) in keys.filter_map(|key| Some((key.0, holder(&key)?))) {
            found
                .totals
                .iter_mut()
                .filter(|(of, _)| *of == kind)
                .for_each(|(_, count)| *count += 1);
            if found.rows.len() < page.rows.clamp(1, PAGE_ROWS_MAX) && places <= PAGE_PLACES {
                places += row.grants.iter().map(|grant| grant.places.len()).sum::<usize>();
                found.rows.push(row);
                continue;
            }
            found.next = found.rows.last().map(|last| last.subject.as_str().into());
            if found.totals.is_empty() {
                break;
            }
        }
        Ok(found)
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
        let request = SubjectlessRequest { org: self.org, ask, context: target.context() };
        let probe =
            PageOf { kind: Some(SubjectKind::Application), rows: 1, after: page.after.clone() };
        who_can(&view.state, &view.index, &request, &probe)?;
        if let Asked::Action(it) = &self.asked
            && let Some(table) =
                view.state.orgs.get(self.org).and_then(|org| org.table_for(&it.entity))
        {
            check_properties(table, &it.properties)?;
        }
        let local_time = |time| {
            let (store, _) = codes(store_or_till(request.context.place?)?)?;
            view.state.orgs.get(self.org)?.local_time(store, time)
        };
        if self.time().is_some_and(|time| local_time(time).is_none()) {
            return Err("opening hours are local: with a time, the place must be a store that has a time zone".to_owned());
        }
        Ok(page.after.as_deref().and_then(|subject| {
            let (kind, id) = subject.split_once(':')?;
            Some((SubjectKind::from_prefix(kind).ok()?, id.to_owned()))
        }))
    }
}

/// Returns a function that describes a subject, if some request of the target permits it.
pub(super) fn describer<'a>(
    state: &'a State,
    index: &'a Index,
    viewer: Option<&'a Viewer>,
    org: &'a str,
    target: &'a Target<'a>,
) -> impl Fn(&SubjectKey) -> Option<Holder> {
    let alternative = |(ask, clause): (_, Clause)| {
        let request = SubjectlessRequest { org, ask, context: target.context() };
        Some((holder_in(state, index, viewer, request)?, clause))
    };
    let all: Vec<_> = target.alternatives().into_iter().filter_map(alternative).collect();
    move |key: &SubjectKey| {
        let facts = target.facts(key.0.with_id(&key.1));
        let held = all.iter().filter_map(|(holder, clause)| {
            let mut holder = holder(key)?;
            let open = clause.narrow(|test| test.result(&facts))?;
            if open != Clause::default() {
                holder.obligations.push(CONDITIONS.to_owned());
                holder.grants.iter_mut().for_each(|it| it.obligations.push(format!("if {open}")));
            }
            Some(holder)
        });
        held.reduce(merge)
    }
}

/// A misspelt or mistyped property would give a list that answers another question.
fn check_properties(table: &Table, properties: &Properties) -> Result<(), String> {
    let creator = table.creator_property.as_deref().unwrap_or(Properties::CREATED_BY);
    for (property, value) in properties.iter().filter(|_| table.is_additive()) {
        let is_standard =
            [creator, Properties::PLACE, Properties::ASSIGNED_TO].contains(&&*property.name);
        match table.properties.get(&property) {
            Some(declared) if declared.admits(value) => {}
            Some(declared) => {
                return Err(format!("invalid value of {property}: expected {declared}"));
            }
            None if is_standard && property.of == Source::Resource => {}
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

/// Returns a function that describes a subject as `holders` does, if it is permitted. `None` if the
/// organisation or the place does not exist.
fn holder_in<'a>(
    state: &'a State,
    index: &'a Index,
    viewer: Option<&'a Viewer>,
    request: SubjectlessRequest<'a>,
) -> Option<impl Fn(&SubjectKey) -> Option<Holder>> {
    let org = state.orgs.get(request.org)?;
    let by_token = request.context.by_token || org.tokens_name_applications();
    let request =
        SubjectlessRequest { context: Context { by_token, ..request.context }, ..request };
    let within =
        request.context.place.map_or(Ok(Place::Org), |text| named_place(org, text, true)).ok()?;
    let users = UserSearch::new(state, index, org, request, within.clone());
    let describer = Describer::new(state, org, viewer, request, within.clone());
    Some(move |(kind, id): &SubjectKey| {
        let subject = match kind {
            SubjectKind::User => {
                let user = org.users.get(id.as_str()).filter(|user| users.is_permitted(user))?;
                return Some(describer.user(user, &users.permits(user)));
            }
            SubjectKind::Application => Subject::Application(id),
            SubjectKind::Store => Subject::Store(id),
            SubjectKind::Till => Subject::Till(id),
        };
        let decision = decide(index, &request.by(subject));
        let is_there = |(store, _): (&str, _)| {
            store.parse().is_ok_and(|code| within.covers(org, &Place::Store(code)))
        };
        (decision.verdict() == Verdict::Permit && codes(subject).is_none_or(is_there))
            .then(|| describer.other(&Able { subject: subject.to_string().into(), decision }))
    })
}
