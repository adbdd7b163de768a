//! Parses and resolves the filter of denials, such as `store:158 at:"yesterday 14:02"`. It has the
//! syntax of a selector, and any key that it does not define selects stores.

use std::collections::BTreeSet;

use bailiwick_admin::time::{StoreZones, TimeSpec, parse_past, parse_past_until};
use bailiwick_pdp::denials::{Period, Query, Term, Test, denial_codes};
use bailiwick_pdp::usage::MINUTE_MS;
use bailiwick_policy::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_policy::ids::{GroupId, ObjectId, StoreCode, Tick, lower_store_case};
use bailiwick_policy::model::selector::parse::{self, Grammar};
use bailiwick_policy::model::selector::{Condition as StoreCondition, Field};
use bailiwick_policy::name::{abbreviate, fold, search_form};
use bailiwick_policy::object::Store;
use bailiwick_policy::place::Place;
use bailiwick_policy::selector::{Selector, select_stores};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::DenialMode;

/// Follows the error for a key that is not a store's either.
const OWN_KEYS: &str = "(denials also have the keys at, since, until, place, till, user, \
                        application, endpoint, reason and trial)";

/// What the names and times of a filter refer to.
pub(super) struct Scope<'a> {
    pub state: &'a State,
    pub org: &'a OrgState,
    pub viewer: &'a Viewer,
    pub now: Tick,
}

/// A term of the filter, before its names are resolved.
enum Condition {
    Test(Test),
    Stores(Selector),
    /// Codes or names of stores, zones or concepts.
    Places(Vec<String>),
    AccessGroups(Vec<String>),
    Trials(Vec<String>),
    Time(Time),
}

enum Time {
    Since(TimeSpec),
    Until(TimeSpec),
    /// A day or a minute, as a start and as an end.
    At(TimeSpec, TimeSpec),
}

/// The stores that the terms select.
#[derive(Default)]
struct Stores {
    included: Option<BTreeSet<StoreCode>>,
    excluded: BTreeSet<StoreCode>,
}

impl Scope<'_> {
    /// Adds the conditions of a filter to a query.
    pub fn narrow(&self, query: &mut Query, filter: &str) -> Result<(), String> {
        let mut stores = Stores::default();
        let mut times = Vec::new();
        for term in parse::terms::<Condition>(filter).map_err(|error| error.0)? {
            let is_negated = term.is_negated;
            let mut add = |test: Test| query.terms.push(Term { test, is_negated });
            match term.condition {
                Condition::Test(test) => add(test),
                Condition::AccessGroups(names) => add(Test::AccessGroups(self.groups(&names)?)),
                Condition::Trials(names) => add(Test::Trials(self.groups(&names)?)),
                Condition::Stores(selector) => stores.add(self.selected(&selector)?, is_negated),
                Condition::Places(names) => stores.add(self.at_places(&names)?, is_negated),
                Condition::Time(_) if is_negated => {
                    return Err("a time cannot be negated: use `since:` or `until:`".to_owned());
                }
                Condition::Time(time) => times.push(time),
            }
        }

        for time in &times {
            let Period { since, until } = self.period(time, &stores)?;
            query.period.since = query.period.since.max(since);
            query.period.until = query.period.until.min(until);
        }
        if !times.is_empty() && query.period.since >= query.period.until {
            return Err("the period is empty: put its start before its end".to_owned());
        }

        query.terms.extend(stores.into_terms());
        Ok(())
    }

    fn selected(&self, selector: &Selector) -> Result<BTreeSet<StoreCode>, String> {
        let is_label = |condition: &StoreCondition| {
            matches!(condition, StoreCondition::Field(Field::Label(_), _))
        };

        match select_stores(self.state, self.viewer, &self.org.org.org, selector) {
            Ok(stores) => Ok(stores.into_iter().collect()),
            Err(error) if selector.terms.iter().any(|term| is_label(&term.condition)) => {
                Err(format!("{error} {OWN_KEYS}"))
            }
            Err(error) => Err(error.0),
        }
    }

    fn at_places(&self, names: &[String]) -> Result<BTreeSet<StoreCode>, String> {
        let mut stores = BTreeSet::new();
        for name in names {
            let places = self.places(name);
            if places.is_empty() {
                return Err(format!(
                    "place `{}` not found: use the code or the name of a store, zone or concept",
                    abbreviate(name)
                ));
            }
            stores.extend(places.iter().flat_map(|place| self.org.stores_in(place)));
        }
        Ok(stores)
    }

    /// The visible places that have this code, or this text in their names.
    fn places(&self, text: &str) -> Vec<Place> {
        let org = self.org;
        let stores = org.stores.values().map(|it| (Place::Store(it.code.clone()), &it.name));
        let zones = org.zones.values().map(|it| (Place::Zone(it.code.clone()), &it.name));
        let concepts = org.concepts.values().map(|it| (Place::Concept(it.code.clone()), &it.name));

        let wanted = search_form(text);
        let found = stores.chain(zones).chain(concepts).filter(|(place, name)| {
            search_form(place.code()) == wanted
                || search_form(name.as_str()).contains(&wanted)
                || place.to_string() == text
        });
        found.map(|(place, _)| place).filter(|place| self.sees(&place.id(&org.org.org))).collect()
    }

    /// Resolves IDs and names. A viewer also knows the groups of the stores that they see.
    fn groups(&self, names: &[String]) -> Result<Vec<GroupId>, String> {
        let org = self.org;
        let is_known = |id: &GroupId| {
            let has_it = |store: &Store| {
                org.trial_of(store) == Some(id)
                    || org.effective_group(store).is_some_and(|(group, _)| group.id == *id)
            };
            self.sees(&ObjectId::Group(org.org.org.clone(), id.clone()))
                || self.visible_stores().into_iter().any(has_it)
        };

        let resolve = |name: &String| {
            org.group(name).map(|group| group.id.clone()).filter(is_known).ok_or_else(|| {
                let name = abbreviate(name);
                format!("access group `{name}` not found: see `bailiwick access-group list`")
            })
        };
        names.iter().map(resolve).collect()
    }

    fn period(&self, time: &Time, stores: &Stores) -> Result<Period, String> {
        let instant = |time: &TimeSpec| self.instant(time, stores);
        let always = Period::default();

        Ok(match time {
            Time::Since(start) => Period { since: instant(start)?, ..always },
            Time::Until(end) => Period { until: instant(end)?, ..always },
            Time::At(start, end) => {
                // Only a day ends later than it starts.
                let since = Tick(instant(start)?.0 / MINUTE_MS * MINUTE_MS);
                Period { since, until: instant(end)?.max(Tick(since.0 + MINUTE_MS)) }
            }
        })
    }

    /// The zone `local` is that of the selected stores.
    fn instant(&self, time: &TimeSpec, stores: &Stores) -> Result<Tick, String> {
        if !time.depends_on_stores() {
            return time.in_utc(self.now);
        }

        let mut zones = StoreZones::default();
        let selected = self.visible_stores().into_iter().filter(|it| stores.contains(&it.code));
        selected.for_each(|store| zones.add(store));
        zones.instant(time, self.now)
    }

    fn visible_stores(&self) -> Vec<&Store> {
        let visibility = Visibility::new(self.state, self.viewer);
        let stores = self.org.stores.values().map(|store| &**store);
        stores.filter(|store| visibility.sees_store(&store.code)).collect()
    }

    fn sees(&self, id: &ObjectId) -> bool {
        visible(self.viewer, self.state, id)
    }
}

impl Stores {
    fn add(&mut self, mut stores: BTreeSet<StoreCode>, is_negated: bool) {
        if is_negated {
            self.excluded.append(&mut stores);
            return;
        }

        stores.retain(|store| self.included.as_ref().is_none_or(|all| all.contains(store)));
        self.included = Some(stores);
    }

    fn contains(&self, store: &StoreCode) -> bool {
        !self.excluded.contains(store)
            && self.included.as_ref().is_none_or(|all| all.contains(store))
    }

    fn into_terms(self) -> impl Iterator<Item = Term> {
        let term = |stores, is_negated| Term { test: Test::Stores(stores), is_negated };
        let included = self.included.map(|stores| term(stores, false));
        let excluded = (!self.excluded.is_empty()).then(|| term(self.excluded, true));
        included.into_iter().chain(excluded)
    }
}

impl Grammar for Condition {
    const ALL: &'static str = "no filter to select all denials";

    fn text(text: String) -> Self {
        Self::Test(Test::Text(search_form(&text)))
    }

    fn keyed(key: &str, values: Vec<&str>) -> Result<Self, String> {
        let kind = fold(key);
        let texts = || values.iter().map(|value| literal(key, value)).collect::<Result<_, _>>();
        let text = || texts().map(|texts: Vec<String>| texts.join(","));
        let is_store_status = |value: &&str| parse::status(value).is_ok();

        Ok(match kind.as_str() {
            "since" => Self::Time(Time::Since(parse_past(&text()?)?)),
            "until" => Self::Time(Time::Until(parse_past_until(&text()?)?)),
            "at" => Self::Time(Time::At(parse_past(&text()?)?, parse_past_until(&text()?)?)),
            "place" => Self::Places(texts()?),
            "group" => Self::AccessGroups(texts()?),
            "trial" if values == ["*"] => Self::Test(Test::Modes(vec![DenialMode::Trial])),
            "trial" if values == ["open"] => Self::Test(Test::Modes(vec![DenialMode::Open])),
            "trial" => Self::Trials(texts()?),
            "status" if !values.iter().all(is_store_status) => Self::Test(modes(&texts()?)?),
            "reason" => Self::Test(reasons(&texts()?)?),
            "till" | "user" | "application" => {
                let ids: Vec<String> = texts()?;
                let subjects = ids.iter().map(|id| lower_store_case(format!("{kind}:{id}")));
                Self::Test(Test::Subjects(subjects.collect()))
            }
            "endpoint" => Self::text(text()?),
            "scope" | "entity" | "module" | "action" => Self::text(format!("{key}:{}", text()?)),
            _ if key.starts_with('/') => Self::text(format!("{key}:{}", text()?)),
            _ if key.parse::<u8>().is_ok() => {
                return Err(format!(
                    "`{key}:` is not a key: put a time with spaces in double quotes, as in \
                     `at:\"yesterday 14:02\"`"
                ));
            }
            _ => {
                let selector = format!("{key}:{}", values.join(","));
                Self::Stores(selector.parse::<Selector>().map_err(|error| error.0)?)
            }
        })
    }
}

/// A value without its quotes.
fn literal(key: &str, value: &str) -> Result<String, String> {
    parse::pattern(value)?.literal().map(str::to_owned).ok_or_else(|| {
        format!("`{}:` takes no prefix or range: write the whole value", abbreviate(key))
    })
}

/// A prefix is enough, so that a list narrows while the word is typed.
fn modes(values: &[String]) -> Result<Test, String> {
    const WORDS: [(&str, &[DenialMode]); 5] = [
        ("denied", &[DenialMode::Enforced]),
        ("enforced", &[DenialMode::Enforced]),
        ("observed", &[DenialMode::Trial, DenialMode::Open]),
        ("trial", &[DenialMode::Trial]),
        ("open", &[DenialMode::Open]),
    ];

    let mut modes = Vec::new();
    for value in values {
        let Some((_, found)) = WORDS.iter().find(|(word, _)| word.starts_with(&fold(value))) else {
            return Err(format!(
                "invalid status `{}`: expected `denied`, `observed`, `trial` or `open`",
                abbreviate(value)
            ));
        };
        modes.extend_from_slice(found);
    }
    Ok(Test::Modes(modes))
}

/// A value selects every code that contains it.
fn reasons(values: &[String]) -> Result<Test, String> {
    let mut reasons = BTreeSet::new();
    for value in values {
        let found = Vec::from_iter(denial_codes().filter(|code| code.contains(&fold(value))));
        if found.is_empty() {
            return Err(format!(
                "unknown reason `{}`: expected a code such as `needs_write` or `endpoint_unknown`",
                abbreviate(value)
            ));
        }
        reasons.extend(found);
    }
    Ok(Test::Reasons(reasons.into_iter().map(str::to_owned).collect()))
}
