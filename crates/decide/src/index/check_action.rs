//! What the selection among an action's alternatives reads from the index: the rules at the
//! request's place, and the facts that they test. Allocates nothing.

use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::condition::LocalTime;
use bailiwick_model::hours::is_open_at;
use bailiwick_model::ids::Tick;
use bailiwick_model::request::{Decision, Request};

use super::Index;
use super::ancestors::NOWHERE;
use super::bucket::Site;
use super::check_person::PendingCheck;
use super::locales::Locale;
use super::org::OrgRecord;
use super::place_id::{CoveringPlaces, PlaceId};
use super::rules::ActionRecord;

/// A request for an action, whose subject and place have been looked up once for all alternatives.
pub(crate) struct ActionCheck<'a> {
    index: &'a Index,
    org: &'a OrgRecord,
    pending: PendingCheck<'a>,
    /// `None` if no rule of the action is in force.
    action: Option<&'a ActionRecord>,
    covering: CoveringPlaces,
    /// `None` unless the request names a store that exists.
    site: Option<Site>,
}

impl<'a> ActionCheck<'a> {
    /// `None` if the organisation is unknown.
    pub fn start(
        index: &'a Index,
        request: &Request<'a>,
        entity: &str,
        action: &str,
    ) -> Option<Self> {
        let pending = index.start_person_check(request);
        let org = &*pending.org?.record;

        Some(Self {
            index,
            org,
            pending,
            action: org.people.rules.action(entity, action),
            covering: index.covering_places(org, &pending),
            site: pending.site(),
        })
    }

    /// Decides a request of the same subject at the same place.
    pub fn decide(&self, request: &Request<'_>) -> Decision {
        self.index.decide(request, &self.pending)
    }

    /// The rules that apply at the place, once for each of their places that covers it.
    pub fn local_rules(&self) -> impl Iterator<Item = &'a AccessRule> {
        let at = |place| self.action.into_iter().flat_map(move |action| action.at(place));
        self.covering.iter().flat_map(at)
    }

    /// Whether the subject holds a rule of the action, at any place.
    pub fn holds_any_rule(&self) -> bool {
        let Some((person, action)) = self.pending.person.zip(self.action) else { return false };
        person.owner || action.memberships.iter().any(|key| person.held(*key).next().is_some())
    }

    /// Whether the store lies in none of a rule's exceptions. `None` if the rule is not in force.
    pub fn is_outside_exceptions(&self, rule: &AccessRule) -> Option<bool> {
        let exceptions = &self.org.people.rules.get(rule.id.as_str())?.exceptions;
        let is_excepted = |place| exceptions.binary_search(&place).is_ok();

        Some(self.has_store() && !self.covering.iter().any(is_excepted))
    }

    /// The other names of the subject, if it exists.
    pub fn aliases(&self) -> Option<&'a [Arc<str>]> {
        Some(&self.pending.person?.aliases)
    }

    pub fn has_store(&self) -> bool {
        self.site.is_some()
    }

    pub fn currency(&self) -> Option<&'a str> {
        self.locale()?.currency.as_deref()
    }

    pub fn local_time(&self, now: Tick) -> Option<LocalTime> {
        self.locale()?.time_zone.as_ref()?.local_time(now)
    }

    /// Whether the store is open. `None` if it has no hours for the day.
    pub fn is_open_at(&self, time: LocalTime) -> Option<bool> {
        let site = self.site?;
        let zones = site.zone.map(|zone| self.org.zones.chain(zone));
        let nearest_first = || {
            let zones = zones.into_iter().flatten().copied().take_while(|zone| *zone != NOWHERE);
            let own = site.name.map(PlaceId::store);
            own.into_iter().chain(zones.map(PlaceId::zone)).chain([PlaceId::ORG])
        };

        let rules = &self.org.people.rules;
        is_open_at(time, |date| nearest_first().find_map(|place| rules.hours(place, date)))
    }

    fn locale(&self) -> Option<&'a Locale> {
        self.org.locales.get(self.site?.locale?)
    }
}
