//! What a history has asked for, and the amounts that follow from that. The oracle reads neither
//! stored limits nor rules, and shares no code with the product.

use std::collections::{BTreeMap, BTreeSet};

/// A day of a history.
pub type Day = u64;

/// A command for the rule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ask {
    Limit(Asked),
    /// Removes a place's limits, or only those with an end on this day.
    Remove(&'static str, Option<Day>),
    UpTo(u32),
    RequireMfa(bool),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Asked {
    pub place: &'static str,
    pub amount: u32,
    pub from: Option<Day>,
    pub until: Option<Day>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Oracle {
    pub general: u32,
    pub requires_mfa: bool,
    /// In the order in which they took effect.
    pub limits: Vec<Asked>,
    /// The zone of each store and zone that lies in one.
    pub zones: BTreeMap<&'static str, &'static str>,
    /// The same for concepts.
    pub concepts: BTreeMap<&'static str, &'static str>,
}

impl Oracle {
    /// The chain before any limit.
    pub fn new() -> Self {
        let zones = [
            ("zone:dales", "zone:north"),
            ("store:york", "zone:north"),
            ("store:hawes", "zone:dales"),
            ("store:reeth", "zone:dales"),
            ("store:rye", "zone:south"),
        ];
        let concepts = [
            ("concept:kiosk", "concept:outlet"),
            ("store:hawes", "concept:outlet"),
            ("store:reeth", "concept:kiosk"),
            ("store:rye", "concept:kiosk"),
        ];
        let zones = zones.into();
        let concepts = concepts.into();
        Self { general: 50, requires_mfa: false, limits: Vec::new(), zones, concepts }
    }

    pub fn apply(&mut self, ask: Ask, today: Day) {
        match ask {
            Ask::Limit(new) => {
                self.limits.retain(|old| !new.replaces(old, today));
                self.limits.push(Asked { from: new.from.filter(|from| *from > today), ..new });
            }
            Ask::Remove(place, until) => {
                self.limits
                    .retain(|it| it.place != place || (until.is_some() && it.until != until));
            }
            Ask::UpTo(amount) => self.general = amount,
            Ask::RequireMfa(is_required) => self.requires_mfa = is_required,
        }
    }

    /// Forgets the limits that can no longer apply.
    pub fn forget_past(&mut self, today: Day) {
        let all = self.limits.clone();
        let is_superseded = |old: &Asked| {
            let mut lasting = all.iter().filter(|it| it.until.is_none() && it.holds(today));
            old.until.is_none() && lasting.any(|new| new.place == old.place && new.from > old.from)
        };
        self.limits.retain(|it| it.until.is_none_or(|until| today < until) && !is_superseded(it));
    }

    /// A store's own limit wins. Otherwise the nearest zone's or concept's, or the lower of the two.
    pub fn amount(&self, store: &'static str, day: Day) -> u32 {
        let nearest = |parents| around(parents, store).find_map(|place| self.own(place, day));
        let inherited = [nearest(&self.zones), nearest(&self.concepts)].into_iter().flatten().min();
        self.own(store, day).or(inherited).unwrap_or(self.general)
    }

    /// Today, and the later days on which a limit starts or ends.
    pub fn boundaries(&self, today: Day) -> BTreeSet<Day> {
        let days = self.limits.iter().flat_map(|it| [it.from, it.until]).flatten();
        days.filter(|day| *day > today).chain([today]).collect()
    }

    pub fn is_within(&self, store: &'static str, place: &str) -> bool {
        let mut places = around(&self.zones, store).chain(around(&self.concepts, store));
        store == place || places.any(|it| it == place)
    }

    /// Whether a zone's and a concept's limit meet while either lies within a place whose limit is
    /// lower than both. No exceptions can express that.
    pub fn is_inexpressible(&self, today: Day) -> bool {
        self.boundaries(today).into_iter().any(|day| {
            let [zones, concepts] =
                [("zone:", &self.zones), ("concept:", &self.concepts)].map(|(kind, parents)| {
                    let places =
                        self.limits.iter().map(|it| it.place).filter(|it| it.starts_with(kind));
                    Vec::from_iter(places.filter_map(|place| {
                        let outer = around(parents, place).filter_map(|it| self.own(it, day)).min();
                        Some((self.own(place, day)?, outer.unwrap_or(u32::MAX)))
                    }))
                });

            zones.iter().any(|&(zone, outer_zone)| {
                concepts.iter().any(|&(concept, outer_concept)| {
                    let by_zone = zone <= concept && zone <= outer_concept;
                    let by_concept = concept <= zone && concept <= outer_zone;
                    !by_zone && !by_concept
                })
            })
        })
    }

    /// The lowest temporary limit of a place, or else the lasting one that started last.
    fn own(&self, place: &str, day: Day) -> Option<u32> {
        let running = self.limits.iter().filter(|it| it.place == place && it.holds(day));
        let (temporary, lasting): (Vec<&Asked>, Vec<&Asked>) =
            running.partition(|it| it.until.is_some());

        let latest = lasting.into_iter().max_by_key(|it| it.from).map(|it| it.amount);
        temporary.into_iter().map(|it| it.amount).min().or(latest)
    }
}

impl Asked {
    pub fn holds(&self, day: Day) -> bool {
        self.from.is_none_or(|from| from <= day) && self.until.is_none_or(|until| day < until)
    }

    fn replaces(&self, old: &Self, today: Day) -> bool {
        let start = |it: &Self| it.from.unwrap_or(0).max(today);
        let is_repeated = start(self) == start(old) && self.until == old.until;
        let ends_higher = self.until.is_none()
            && self.holds(today)
            && old.holds(today)
            && old.amount > self.amount;

        self.place == old.place && (is_repeated || ends_higher)
    }
}

/// The places around one, the nearest first.
fn around<'a>(
    parents: &'a BTreeMap<&'static str, &'static str>,
    place: &'static str,
) -> impl Iterator<Item = &'static str> + 'a {
    std::iter::successors(parents.get(place).copied(), |it| parents.get(it).copied())
}
