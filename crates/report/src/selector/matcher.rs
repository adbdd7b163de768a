//! Resolves the keys, places and groups of a selector, and tests stores and tills. Only what the
//! viewer sees counts as known, so that an error reveals nothing.

use std::collections::BTreeSet;

use bailiwick_decide::authority::visibility::{Viewer, Visibility};
use bailiwick_model::ids::{ConceptCode, GroupId, OrgCode, StoreCode, ZoneCode};
use bailiwick_model::labels::{LABEL_PREFIX, LabelKey};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::name::{abbreviate, fold, search_form};
use bailiwick_model::object::{Store, Till};
use bailiwick_model::report::list::GroupFilter;
use bailiwick_model::selector::pattern::Pattern;
use bailiwick_model::selector::{
    Condition, FIELD_KEYS, Field, Selector, SelectorError, TrialFilter,
};
use bailiwick_model::state::{OrgState, State};

/// The stores that the viewer sees and the selector matches, in order. The result is empty if the
/// organisation does not exist or is hidden.
pub fn select_stores(
    state: &State,
    viewer: &Viewer,
    org: &OrgCode,
    selector: &Selector,
) -> Result<Vec<StoreCode>, SelectorError> {
    let visibility = Visibility::new(state, viewer);
    let Some(org) = visibility.state.orgs.get(org).filter(|_| viewer.sees_org(org.as_str())) else {
        return Ok(Vec::new());
    };
    let matcher = Matcher::new(&visibility, org, selector)?;
    let stores = visible_stores(&visibility, org).filter(|store| matcher.matches(store, None));
    Ok(stores.map(|store| store.code.clone()).collect())
}

/// A selector in one organisation.
pub(crate) struct Matcher<'a> {
    visibility: &'a Visibility<'a>,
    org: &'a OrgState,
    /// Each test, and whether it is negated.
    tests: Vec<(Test<'a>, bool)>,
}

enum Test<'a> {
    Text(String),
    Field(&'a Field, &'a [Pattern]),
    /// The matching zones and all below them.
    Zones(BTreeSet<String>),
    Concepts(BTreeSet<String>),
    Status(&'a [bool]),
    Groups(Vec<GroupFilter>),
    Trials(Vec<TrialFilter>),
}

impl<'a> Matcher<'a> {
    /// Fails if the selector names a label, a place or a group that the viewer does not know.
    pub fn new(
        visibility: &'a Visibility<'a>,
        org: &'a OrgState,
        selector: &'a Selector,
    ) -> Result<Self, SelectorError> {
        let mut matcher = Self { visibility, org, tests: Vec::new() };
        for term in &selector.terms {
            let test = matcher.resolve(&term.condition).map_err(SelectorError)?;
            matcher.tests.push((test, term.is_negated));
        }
        Ok(matcher)
    }

    /// Tests a store, or one of its tills. A till has its own code, name and status.
    pub fn matches(&self, store: &Store, till: Option<&Till>) -> bool {
        self.tests.iter().all(|(test, is_negated)| self.passes(test, store, till) != *is_negated)
    }

    fn passes(&self, test: &Test<'_>, store: &Store, till: Option<&Till>) -> bool {
        let name = till.map_or(Some(&store.name), |till| till.name.as_ref());
        let name = name.map(|name| name.as_str());
        match test {
            Test::Text(text) => {
                let id = till.map(|till| format!("{}/{}", till.store, till.code));
                let mut texts =
                    [id.as_deref().unwrap_or(store.code.as_str())].into_iter().chain(name);
                texts.any(|other| search_form(other).contains(text))
            }
            Test::Field(field, patterns) => {
                let value = match field {
                    Field::Code => Some(till.map_or(store.code.as_str(), |it| it.code.as_str())),
                    Field::Store => Some(store.code.as_str()),
                    Field::Name => name,
                    Field::Zone | Field::Concept => None,
                    Field::Label(key) => {
                        self.org.attachments.labels(&store.code).get(key).map(|it| it.as_str())
                    }
                };
                let Some(value) = value.map(search_form) else { return false };
                patterns.iter().any(|pattern| match field {
                    Field::Name => pattern.matches_part(&value),
                    _whole => pattern.matches(&value),
                })
            }
            Test::Zones(all) => store.zone.as_ref().is_some_and(|it| all.contains(it.as_str())),
            Test::Concepts(all) => {
                store.concept.as_ref().is_some_and(|it| all.contains(it.as_str()))
            }
            Test::Status(all) => {
                let is_open = self.visibility.closed_by(self.org, store).is_none();
                all.contains(&(is_open && till.is_none_or(|till| till.active)))
            }
            Test::Groups(all) => all.iter().any(|filter| match filter {
                GroupFilter::Explicit(id) => store.group.as_ref() == Some(id),
                GroupFilter::Inheriting => store.group.is_none(),
                GroupFilter::Effective(id) => self.group_of(store) == Some(id),
            }),
            Test::Trials(all) => all.iter().any(|filter| match filter {
                TrialFilter::Any => self.org.trial_of(store).is_some(),
                TrialFilter::Group(id) => self.org.trial_of(store) == Some(id),
                TrialFilter::Open => self.org.observes(store),
            }),
        }
    }

    fn group_of<'s>(&'s self, store: &'s Store) -> Option<&'s GroupId> {
        store.group.as_ref().or(self.org.org.default_group.as_ref())
    }

    fn resolve(&self, condition: &'a Condition) -> Result<Test<'a>, String> {
        let org = self.org;
        let stores = || visible_stores(self.visibility, self.org);
        Ok(match condition {
            Condition::Text(text) => Test::Text(search_form(text)),
            Condition::Status(all) => Test::Status(all),
            Condition::Group(all) => {
                Test::Groups(all.iter().map(|it| self.group(it)).collect::<Result<_, _>>()?)
            }
            Condition::Trial(all) => {
                Test::Trials(all.iter().map(|it| self.trial(it)).collect::<Result<_, _>>()?)
            }
            // A viewer can see a store without seeing its zone or its concept.
            Condition::Field(Field::Zone, patterns) => {
                let known = org.zones.keys().chain(stores().filter_map(|it| it.zone.as_ref()));
                let found = places("zone", patterns, known.collect(), ZoneCode::as_str)?;
                let below = found
                    .into_iter()
                    .flat_map(|it| org.zones_below(it).into_iter().chain([it.clone()]));
                Test::Zones(below.map(|zone| zone.to_string()).collect())
            }
            Condition::Field(Field::Concept, patterns) => {
                let of_stores = stores().filter_map(|it| it.concept.as_ref());
                let known = org.concepts.keys().chain(of_stores);
                let found = places("concept", patterns, known.collect(), ConceptCode::as_str)?;
                let below = found
                    .into_iter()
                    .flat_map(|it| org.concepts_below(it).into_iter().chain([it.clone()]));
                Test::Concepts(below.map(|concept| concept.to_string()).collect())
            }
            Condition::Field(field, patterns) => {
                if let Field::Label(key) = field {
                    self.check_key(key)?;
                    self.check_numbers(key, patterns)?;
                }
                Test::Field(field, patterns)
            }
        })
    }

    fn check_key(&self, key: &LabelKey) -> Result<(), String> {
        let labels = || {
            let all = self.org.attachments.all_labels();
            all.filter(|(store, _)| self.visibility.sees_store(store)).map(|(_, labels)| labels)
        };
        if labels().any(|labels| labels.contains_key(key)) {
            return Ok(());
        }

        let keys: BTreeSet<&LabelKey> = labels().flat_map(|labels| labels.keys()).collect();
        let written = |key: &LabelKey| match key.as_str() {
            field if FIELD_KEYS.contains(&field) => format!("{LABEL_PREFIX}{field}"),
            plain => plain.to_owned(),
        };
        let fields = FIELD_KEYS.map(str::to_owned);
        let known: Vec<String> = keys.into_iter().map(written).chain(fields).collect();

        let remedy = match closest(key.as_str(), known.iter().map(String::as_str)) {
            Some(meant) => format!("did you mean `{meant}`?"),
            None => {
                let listed: Vec<&str> =
                    known.iter().take(EXAMPLES_MAX).map(String::as_str).collect();
                let more = if known.len() > listed.len() { ", …" } else { "" };
                format!("no store has this label; the keys are {}{more}", listed.join(", "))
            }
        };
        Err(format!("unknown key `{key}`: {remedy}"))
    }

    /// A range would otherwise read `1,250` as 1.
    fn check_numbers(&self, key: &LabelKey, patterns: &[Pattern]) -> Result<(), String> {
        let Some(range) = patterns.iter().find(|it| matches!(it, Pattern::Numbers(..))) else {
            return Ok(());
        };
        let all = self.org.attachments.all_labels();
        let unreadable = all
            .filter_map(|(store, labels)| Some((store, labels.get(key)?.as_str())))
            .find(|(store, value)| {
                range.cannot_read(&search_form(value)) && self.visibility.sees_store(store)
            });
        let Some((store, value)) = unreadable else { return Ok(()) };
        Err(format!(
            "cannot compare the label `{key}` with a range, because `{}` of store `{store}` is an \
             ambiguous number: write the values with digits only, such as `1250` or `12.5`",
            abbreviate(value)
        ))
    }

    fn group(&self, filter: &GroupFilter) -> Result<GroupFilter, String> {
        match filter {
            GroupFilter::Effective(named) => self.group_id(named).map(GroupFilter::Effective),
            GroupFilter::Explicit(named) => self.group_id(named).map(GroupFilter::Explicit),
            GroupFilter::Inheriting => Ok(GroupFilter::Inheriting),
        }
    }

    fn trial(&self, filter: &TrialFilter) -> Result<TrialFilter, String> {
        match filter {
            TrialFilter::Group(named) => self.group_id(named).map(TrialFilter::Group),
            TrialFilter::Any | TrialFilter::Open => Ok(filter.clone()),
        }
    }

    /// Replaces a group's name with its ID.
    fn group_id(&self, named: &GroupId) -> Result<GroupId, String> {
        let is_used = |store: &Store| {
            self.group_of(store) == Some(named) || self.org.trial_of(store) == Some(named)
        };
        let groups = &self.org.groups;
        if groups.contains_key(named) || visible_stores(self.visibility, self.org).any(is_used) {
            return Ok(named.clone());
        }

        let name = fold(named.as_str());
        let found = groups.values().find(|group| fold(group.name.as_str()) == name);
        let known = groups.keys().map(|id| id.as_str());
        found
            .map(|group| group.id.clone())
            .ok_or_else(|| not_found("access group", named.as_str(), known))
    }
}

fn visible_stores<'a>(
    visibility: &'a Visibility<'a>,
    org: &'a OrgState,
) -> impl Iterator<Item = &'a Store> {
    org.stores
        .values()
        .map(|store| &**store)
        .filter(move |store| visibility.sees_store(&store.code))
}

/// The zones or concepts that match a pattern. A whole code must exist, in its exact spelling.
fn places<'a, C: Ord>(
    noun: &str,
    patterns: &[Pattern],
    known: BTreeSet<&'a C>,
    text: fn(&C) -> &str,
) -> Result<BTreeSet<&'a C>, String> {
    let mut found = BTreeSet::new();
    for pattern in patterns {
        let codes = || known.iter().copied();
        match pattern.literal() {
            Some(literal) => match codes().find(|code| text(code) == literal) {
                Some(code) => _ = found.insert(code),
                None => return Err(not_found(noun, literal, codes().map(text))),
            },
            None => found.extend(codes().filter(|code| pattern.matches(&search_form(text(code))))),
        }
    }
    Ok(found)
}

fn not_found<'a>(noun: &str, typed: &str, known: impl Iterator<Item = &'a str>) -> String {
    let remedy = match closest(typed, known) {
        Some(meant) => format!("did you mean `{meant}`?"),
        None => format!("see `bailiwick {} list`", noun.replace(' ', "-")),
    };
    format!("{noun} `{}` not found: {remedy}", abbreviate(typed))
}

/// The known name that a text most likely misspells or abbreviates.
pub(crate) fn closest<'a>(typed: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let typed = search_form(typed);
    let length = typed.chars().count();
    let candidates = known.filter_map(|name| {
        let folded = search_form(name);
        let typos = strsim::osa_distance(&typed, &folded);
        (typos <= (length / 3).max(1) || (length >= 3 && folded.contains(&typed)))
            .then_some((typos, name))
    });
    candidates.min().map(|(_, name)| name)
}
