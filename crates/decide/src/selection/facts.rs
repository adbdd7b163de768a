//! What a selection reads about a request for an action. A check reads it from the index. Without
//! one, as for a hypothetical policy, it is found in the state.

use std::cell::OnceCell;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::alternatives::Origin;
use bailiwick_model::condition::{Date, Facts, LocalTime, MinuteOfWeek, Property, Test, Value};
use bailiwick_model::ids::{StoreCode, Tick};
use bailiwick_model::object::Store;
use bailiwick_model::place::{Place, cover};
use bailiwick_model::request::Subject;
use bailiwick_model::state::OrgState;

use super::{Action, Target};
use crate::evaluate::codes;
use crate::evaluate::people::store_or_till;
use crate::index::ActionCheck;
use crate::names::Owner;

/// The facts about a store at one time.
pub struct StoreFacts<'a> {
    org: &'a OrgState,
    code: &'a StoreCode,
    /// With `None`, tests of the time have no answer.
    now: Option<Tick>,
}

/// The facts of a target for one subject. Each is found once, however many rules read it.
pub(super) struct SubjectFacts<'a> {
    target: &'a Target<'a>,
    subject: Subject<'a>,
    pub check: Option<ActionCheck<'a>>,
    time: OnceCell<Option<LocalTime>>,
    opening: OnceCell<Option<bool>>,
    is_creator: OnceCell<Option<bool>>,
}

impl<'a> StoreFacts<'a> {
    pub fn new(org: &'a OrgState, code: &'a StoreCode, now: Option<Tick>) -> Self {
        Self { org, code, now }
    }
}

impl Facts for StoreFacts<'_> {
    fn property(&self, _: &Property) -> Option<&Value> {
        None
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        self.org.local_time(self.code.as_str(), self.now?)
    }

    fn is_store_open(&self) -> Option<bool> {
        Some(self.org.is_store_open(self.code.as_str(), self.now?) == Some(true))
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        Some(!cover(places, self.org, &Place::Store(self.code.clone())))
    }
}

impl<'a> SubjectFacts<'a> {
    pub fn new(
        target: &'a Target<'a>,
        subject: Subject<'a>,
        check: Option<ActionCheck<'a>>,
    ) -> Self {
        Self {
            target,
            subject,
            check,
            time: OnceCell::new(),
            opening: OnceCell::new(),
            is_creator: OnceCell::new(),
        }
    }

    /// Whether the request meets an alternative's tests, and is not excepted.
    pub fn meets(&self, origin: Origin<'_>) -> bool {
        !self.is_excepted(origin)
            && origin.tests().all(|test| test.holds(self))
            && self.unmet_selector(origin).is_none()
    }

    /// The test that keeps a row from applying, because the request lacks a property that selects
    /// among the rows.
    pub fn unmet_selector(&self, origin: Origin<'_>) -> Option<Test> {
        let Origin::Row(number, row) = origin else { return None };
        let table = self.target.action()?.definition.table?;

        table.selectors(number, row).find(|test| !test.holds(self))
    }

    /// Whether a rule has exceptions, and the request names no store outside them.
    pub fn is_excepted(&self, origin: Origin<'_>) -> bool {
        let Some(rule) = origin.rule().filter(|rule| !rule.terms.except.is_empty()) else {
            return false;
        };

        let indexed = self.check.as_ref().and_then(|check| check.is_outside_exceptions(rule));
        indexed.or_else(|| self.is_outside(&rule.terms.except)) != Some(true)
    }

    /// Whether the request names a store that exists.
    pub fn has_store(&self) -> bool {
        self.check.as_ref().map_or_else(|| self.store().is_some(), ActionCheck::has_store)
    }

    pub fn currency(&self) -> Option<&str> {
        match &self.check {
            Some(check) => check.currency(),
            None => self.store()?.details.as_ref()?.currency.as_deref(),
        }
    }

    /// Whether the store is open. `None` if it has no time zone, or no hours for the day.
    pub fn opening(&self) -> Option<bool> {
        let Action { org, now, .. } = self.target.action()?;

        *self.opening.get_or_init(|| match &self.check {
            Some(check) => check.is_open_at(self.time()?),
            None => org.is_store_open(self.store()?.code.as_str(), (*now)?),
        })
    }

    /// Whether the subject holds a rule of the action, at any place.
    pub fn holds_any_rule(&self) -> bool {
        if let Some(check) = &self.check {
            return check.holds_any_rule();
        }
        let (Some(action), Subject::User(id)) = (self.target.action(), self.subject) else {
            return false;
        };

        let is_of_action = |rule: &AccessRule| {
            *rule.terms.allow.entity == *action.entity && *rule.terms.allow.action == *action.name
        };
        let mut held = action.org.users.get(id).into_iter().flat_map(|it| action.org.rules_of(it));
        held.any(|it| is_of_action(it.rule))
    }

    /// The request's place, in which a till stands for its store. It is `org` if there is none.
    pub fn place(&self) -> Place {
        let other =
            || self.target.place()?.parse().ok().filter(|it| !matches!(it, Place::Store(_)));
        self.store()
            .map(|store| Place::Store(store.code.clone()))
            .or_else(other)
            .unwrap_or(Place::Org)
    }

    fn store(&self) -> Option<&'a Store> {
        let action = self.target.action()?;

        let find = || {
            let (code, _) = codes(store_or_till(self.target.place()?)?)?;
            action.org.stores.get(code).cloned()
        };
        action.store.get_or_init(find).as_deref()
    }

    fn time(&self) -> Option<LocalTime> {
        let Action { org, now, .. } = self.target.action()?;

        *self.time.get_or_init(|| match &self.check {
            Some(check) => check.local_time((*now)?),
            None => Date::with_minute((*now)?, org.time_zone(self.store()?.code.as_str())?),
        })
    }

    fn names_subject(&self, owner: &Owner<'_>) -> Option<bool> {
        let aliases = self.check.as_ref().and_then(ActionCheck::aliases);

        match (self.subject, aliases) {
            (Subject::User(id), Some(aliases)) if owner.is_unlike(id, aliases) => Some(false),
            _needs_lookup => owner.is(self.subject),
        }
    }
}

impl Facts for SubjectFacts<'_> {
    fn property(&self, property: &Property) -> Option<&Value> {
        self.target.action()?.properties.get(property)
    }

    fn is_creator(&self) -> Option<bool> {
        *self.is_creator.get_or_init(|| self.names_subject(self.target.creator.as_ref()?))
    }

    fn is_subject(&self, property: &Property) -> Option<bool> {
        let name = self.property(property)?.as_name()?;

        self.names_subject(&Owner::new(Some(self.target.action()?.org), name))
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        self.time().map(MinuteOfWeek::of)
    }

    fn is_store_open(&self) -> Option<bool> {
        let has_time = self.target.action()?.now.is_some();
        (has_time && self.has_store()).then(|| self.opening() == Some(true))
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        StoreFacts::new(self.target.action()?.org, &self.store()?.code, None).is_outside(places)
    }
}
