//! Asks everything that anybody could ask of an org before and after a change, and compares the
//! answers: permits, denials and obligations. It uses the reference evaluator only, and none of the
//! code that computes an impact.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::authority::rights::AdminRights;
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::evaluate::people::places;
use bailiwick_policy::decide::evaluate::{MatchedEndpoint, decide, endpoints};
use bailiwick_policy::decide::request::{
    Ask, Context, EntityAction, Obligations, Reason, Request, Subject, Verdict,
};
use bailiwick_policy::decide::selection;
use bailiwick_policy::entitlements::{Entitlement, What};
use bailiwick_policy::ids::*;
use bailiwick_policy::impact::{Impact, PeopleRow};
use bailiwick_policy::path::{Part, example, method_and_parts};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_policy::platform::ScopeLevel;
use bailiwick_policy::scopes::generated;
use bailiwick_policy::state::{OrgState, State};
use proptest::prelude::*;

/// A question, as text.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Asked {
    Call(String, String, BTreeSet<String>),
    Module(String, Action),
    Scope(String),
    Entity(String, EntityAction),
    /// An action that a rule names, as `TYPE/ACTION`.
    Action(String),
}

/// The properties of requests for an action, each with its time in hours after [`MONDAY`]. `ME`
/// stands for the subject.
const SAMPLES: [(&str, u64); 6] = [
    ("", 3),
    ("resource.amount=20 resource.paid=20 resource.created_by=eve context.cashier=eve", 9),
    ("resource.amount=40 resource.paid=20 resource.created_by=ME context.cashier=eve", 14),
    ("resource.amount=70 resource.paid=90 resource.created_by=eve context.cashier=ME", 6 * 24 + 12),
    ("resource.amount=-1 resource.created_by=eve", 24 + 12),
    ("resource.created_by=ME", 3),
];

/// The start of 2025-06-16 in UTC, which is the day after that on which the tests' clocks start.
const MONDAY: Tick = Tick(1_750_032_000_000);

/// The positions of the sample requests for an action that are permitted, and not only at some
/// places. They use the subject and the context of `request`.
pub fn permitted_samples(state: &State, action: &str, request: &Request<'_>) -> BTreeSet<usize> {
    let (entity, action) = action.split_once('/').expect("TYPE/ACTION");

    let mut permitted = BTreeSet::new();
    for (position, (properties, hours)) in SAMPLES.into_iter().enumerate() {
        let mut resource = ActionResource::new(entity, action);
        resource.time = Some(Tick(MONDAY.0 + hours * 3_600_000));
        for (name, value) in properties.split(' ').filter_map(|pair| pair.split_once('=')) {
            let value = value.replace("ME", &request.subject.to_string());
            resource.insert(name, Value::parse(&value)).expect("a property");
        }

        let asked = selection::Asked::Action(Box::new(resource));
        let target = asked.target(state, request.org, request.context, || None);
        let selected = target.select(request.org, request.subject, |it| decide(state, it));
        let decision = decide(state, &selected.request);
        if decision.verdict() == Verdict::Permit
            && !decision.obligations.contains(Obligations::PLACES)
        {
            permitted.insert(position);
        }
    }
    permitted
}

/// Two states, and every question about an org that is in both.
pub struct Answers<'a> {
    pub before: &'a State,
    pub after: &'a State,
    pub org: &'a str,
    pub asked: Vec<Asked>,
    /// Places that are open in both states or closed in both, and one that exists in neither.
    /// `None` stands for a question without a place.
    pub places: Vec<Option<String>>,
    /// Places that are open in only one of the states.
    pub flipping: BTreeSet<String>,
    /// The zones and concepts that are expanded in only one of the states. Within them, the places
    /// of permits are compared by their stores alone.
    expanded_in_one_state: BTreeSet<Place>,
}

/// The zones and concepts with a closed store. A permit names their open stores instead (AC-22).
pub fn expanded_places(org: &OrgState) -> BTreeSet<Place> {
    let zones = org.zones.keys().cloned().map(Place::Zone);
    let concepts = org.concepts.keys().cloned().map(Place::Concept);

    let is_closed = |store| !org.is_place_open(&Place::Store(store));
    zones.chain(concepts).filter(|place| org.stores_in(place).into_iter().any(is_closed)).collect()
}

fn open(org: &OrgState, place: &str) -> Option<bool> {
    let (kind, id) = place.split_once(':').unwrap_or((place, ""));
    match kind {
        "zone" | "concept" | "store" => place
            .parse::<Place>()
            .ok()
            .filter(|place| place.is_known(org))
            .map(|place| org.is_place_open(&place)),
        "till" => {
            let (store, till) = id.split_once('/').expect("STORE/TILL");
            let till =
                org.tills.get(&(store.parse().expect("a code"), till.parse().expect("a code")))?;
            let store = org.stores.get(store)?;
            Some(till.active && org.is_open(store))
        }
        _org => Some(true),
    }
}

/// Calls, one for each pair of endpoints that answer it before and after the change. Each is a
/// method and a path.
pub fn reached(
    before: &State,
    after: &State,
    org: &str,
) -> BTreeMap<[Option<String>; 2], (String, String)> {
    let states = [before, after];

    // Placeholders come first: another template's literal may be no valid ID of a registration.
    let mut calls = Vec::from_iter(sample_calls(states, org));
    calls.sort_by_key(|((_, path), _)| std::cmp::Reverse(path.matches("zany1").count()));

    let mut found = BTreeMap::new();
    for ((method, path), is_incidental) in calls {
        let matched = states
            .map(|state| MatchedEndpoint::find(&state.platform, &state.orgs[org], method, &path));

        // Such a path may be a misspelling of a changed template. A preview warns of those calls,
        // but its impact does not count them.
        let [was_malformed, is_malformed] = matched.map(|it| it == Err(Reason::PathMalformed));
        if is_incidental && was_malformed != is_malformed {
            continue;
        }

        let ids = matched.map(|it| it.ok().map(|endpoint| endpoint.id().to_string()));
        found.entry(ids).or_insert((method.to_owned(), path));
    }
    found
}

/// A method and a path wherever two templates meet. The flag marks a call as incidental: it arises
/// only from different templates that are both unchanged.
fn sample_calls<'a>(states: [&'a State; 2], org: &str) -> BTreeMap<(&'a str, String), bool> {
    let [old, new] = states.map(|state| {
        let all = endpoints(&state.platform, &state.orgs[org]);
        BTreeSet::from_iter(all.map(|endpoint| endpoint.id().as_str()))
    });
    let describe = |id: &&'a str| (method_and_parts(id), old.contains(id) && new.contains(id));
    let templates = Vec::from_iter(old.union(&new).map(describe));

    let mut calls = BTreeMap::new();
    for ((method, left), left_stays) in &templates {
        for ((other, right), right_stays) in &templates {
            let both_read = [other, method].iter().all(|one| ["GET", "HEAD"].contains(one));
            if other != method && !both_read {
                continue;
            }

            let is_incidental = *left_stays && *right_stays && left != right;
            let head = (*method == "GET").then_some("HEAD");
            for path in common_paths(left, right) {
                for method in [*method].into_iter().chain(head) {
                    *calls.entry((method, path.clone())).or_insert(true) &= is_incidental;
                }
            }
        }
    }
    calls
}

/// A path that both templates match, and a longer one in case both have a tail.
fn common_paths(left: &[Part<'_>], right: &[Part<'_>]) -> Vec<String> {
    fn part<'a>(parts: &[Part<'a>], at: usize) -> Option<Part<'a>> {
        parts.get(at).or(parts.last().filter(|last| **last == Part::Tail)).copied()
    }

    // Where templates meet, `%7C` stands for any value.
    let of_length = |length| {
        let segments = (0..length)
            .map(|at| part(left, at)?.meet(part(right, at)?))
            .collect::<Option<Vec<_>>>()?;
        Some(example(&format!("/{}", segments.join("/")), "").replace("%7C", "zany1"))
    };

    let shortest = left.len().max(right.len());
    [shortest, shortest.max(9)].into_iter().filter_map(of_length).collect()
}

impl<'a> Answers<'a> {
    /// Collects the questions about an org that is in both states.
    pub fn new(before: &'a State, after: &'a State, org: &'a str) -> Self {
        let orgs = [before, after].map(|state| state.orgs.get(org).expect("the org"));
        let calls = reached(before, after, org).into_iter().flat_map(|(ids, (method, path))| {
            let call = |query: &str| {
                Asked::Call(
                    method.clone(),
                    format!("{path}{query}"),
                    ids.iter().flatten().cloned().collect(),
                )
            };
            [call(""), call("?type=extension")]
        });
        let mut asked: BTreeSet<Asked> = calls.collect();
        let rules = orgs.iter().flat_map(|org| org.rules.iter());
        asked.extend(rules.map(|rule| Asked::Action(rule.terms.allow.to_string())));
        for state in [before, after] {
            let platform = &state.platform;
            asked.extend(platform.modules.iter().flat_map(|module| {
                Action::ALL.map(|action| Asked::Module(module.id.to_string(), action))
            }));
            asked.extend(platform.scopes.iter().map(|scope| Asked::Scope(scope.id.to_string())));
            let entities = platform
                .scopes
                .iter()
                .map(|scope| scope.entity.to_string())
                .chain(platform.domains.iter().map(|domain| domain.id.to_string()));
            let actions = [
                EntityAction::View,
                EntityAction::Read,
                EntityAction::Create,
                EntityAction::Manage,
            ];
            let custom = state.orgs[org].entities.keys().map(ToString::to_string);
            asked.extend(
                entities
                    .chain(custom)
                    .flat_map(|entity| actions.map(|action| Asked::Entity(entity.clone(), action))),
            );
            let made = state.orgs[org]
                .entities
                .keys()
                .flat_map(|entity| ScopeLevel::ALL.map(|level| generated(entity, level)));
            asked.extend(
                state.orgs[org]
                    .scopes
                    .keys()
                    .cloned()
                    .chain(made.flatten())
                    .map(|scope| Asked::Scope(scope.to_string())),
            );
        }
        let places = orgs.iter().flat_map(|org| {
            let zones = org.zones.keys().map(|code| format!("zone:{code}"));
            let concepts = org.concepts.keys().map(|code| format!("concept:{code}"));
            let stores = org.stores.keys().map(|code| format!("store:{code}"));
            zones
                .chain(concepts)
                .chain(stores)
                .chain(org.tills.keys().map(|(store, till)| format!("till:{store}/{till}")))
        });
        let (same, flipping): (BTreeSet<String>, BTreeSet<String>) = places.partition(|place| {
            open(orgs[0], place).unwrap_or(false) == open(orgs[1], place).unwrap_or(false)
                && open(orgs[0], place).is_some() == open(orgs[1], place).is_some()
        });
        let flipping = flipping
            .into_iter()
            .filter(|place| {
                open(orgs[0], place).unwrap_or(false) != open(orgs[1], place).unwrap_or(false)
            })
            .collect();
        // At a place that doesn't exist only open endpoints are permitted, just as at a closed one.
        let places = [None, Some("org".to_owned()), Some("store:nowhere".to_owned())]
            .into_iter()
            .chain(same.into_iter().map(Some))
            .collect();
        let expanded_in_one_state = &expanded_places(orgs[0]) ^ &expanded_places(orgs[1]);
        Self {
            before,
            after,
            org,
            asked: Vec::from_iter(asked),
            places,
            flipping,
            expanded_in_one_state,
        }
    }

    /// Also asks at the places that open or close.
    fn everywhere(mut self) -> Self {
        self.places.extend(self.flipping.iter().cloned().map(Some));
        self.expanded_in_one_state.clear();
        self
    }

    /// Whether a place lies in one of `expanded_in_one_state`, in either state.
    fn is_in_expanded_place(&self, place: &str) -> bool {
        let Ok(place) = place.parse::<Place>() else { return false };
        [self.before, self.after].iter().any(|state| {
            self.expanded_in_one_state
                .iter()
                .any(|outer| outer.covers(&state.orgs[self.org], &place))
        })
    }

    /// Returns whether a different answer at this place must be reported for its subject. A zone,
    /// concept or store that opens or closes is reported only as a place, although it also changes
    /// the answers to questions without a place.
    fn is_comparable(&self, place: Option<&str>) -> bool {
        place.is_some() || self.flipping.iter().all(|place| place.starts_with("till:"))
    }

    /// All stores, tills, users and applications of either state.
    pub fn subjects(&self) -> BTreeSet<String> {
        let of = |state: &State| -> Vec<String> {
            let org = &state.orgs[self.org];
            let places = org
                .stores
                .keys()
                .map(|code| format!("store:{code}"))
                .chain(org.tills.keys().map(|(store, till)| format!("till:{store}/{till}")));
            let people = org
                .users
                .keys()
                .map(|id| format!("user:{id}"))
                .chain(org.applications.keys().map(|id| format!("application:{id}")));
            places.chain(people).collect()
        };
        [self.before, self.after].into_iter().flat_map(of).collect()
    }

    /// The obligations of a permit, or `None` for a denial. A permit that holds at no place counts
    /// as a denial.
    fn answer(
        &self,
        state: &State,
        request: &Request<'_>,
    ) -> Option<(Obligations, BTreeSet<&str>)> {
        let decision = decide(state, request);
        let org = &state.orgs[self.org];
        let limits = if decision.obligations.contains(Obligations::PLACES) {
            places(state, request)
        } else {
            Vec::new()
        };
        let covered = |place: &&str| {
            place
                .parse::<Place>()
                .is_ok_and(|place| limits.iter().any(|limit| limit.covers(org, &place)))
        };
        let mut limited: BTreeSet<&str> =
            self.places.iter().flatten().map(String::as_str).filter(covered).collect();
        limited.retain(|place| place.starts_with("store:") || !self.is_in_expanded_place(place));

        let is_empty = if self.expanded_in_one_state.is_empty() {
            limits.is_empty()
        } else {
            limited.is_empty()
        };
        let somewhere = !decision.obligations.contains(Obligations::PLACES) || !is_empty;
        (decision.verdict() == Verdict::Permit && somewhere)
            .then_some((decision.obligations, limited))
    }

    /// Describes the first wanted question to which a subject gets different answers before and
    /// after.
    pub fn differing(
        &self,
        subject: &str,
        mut wanted: impl FnMut(&Asked, Option<&str>) -> bool,
    ) -> Option<String> {
        let subject = Subject::parse(subject).expect("a subject");
        let (me, is_place) = match subject {
            Subject::User(id) => (id.to_owned(), false),
            Subject::Application(id) => (format!("application:{id}"), false),
            Subject::Store(_) | Subject::Till(_) => (String::new(), true),
        };
        for asked in &self.asked {
            let ask = match asked {
                Asked::Call(method, path, _) => Ask::Endpoint { method, path },
                Asked::Module(module, action) => Ask::Module { module, action: *action },
                Asked::Scope(scope) => Ask::Scope { scope },
                Asked::Entity(entity, action) => Ask::Entity { entity, action: *action },
                Asked::Action(_) => Ask::Scope { scope: "" },
            };
            if is_place && !matches!(ask, Ask::Endpoint { .. }) {
                continue;
            }
            for place in self.places.iter().take(if is_place { 1 } else { usize::MAX }) {
                if !wanted(asked, place.as_deref()) {
                    continue;
                }
                let instances = [(false, None), (true, None), (true, Some(me.as_str()))];
                let count = if is_place || matches!(asked, Asked::Module(..) | Asked::Action(_)) {
                    1
                } else {
                    3
                };
                for (instance, created_by) in instances.into_iter().take(count) {
                    let context = Context {
                        place: place.as_deref(),
                        instance,
                        created_by,
                        ..Context::default()
                    };
                    let request = Request { org: self.org, subject, ask, context };
                    if let Some(difference) = self.difference(asked, &request) {
                        return Some(format!("{request:?}: {difference}"));
                    }
                }
            }
        }
        None
    }

    fn difference(&self, asked: &Asked, request: &Request<'_>) -> Option<String> {
        let states = [self.before, self.after];
        if let Asked::Action(action) = asked {
            let [was, is] = states.map(|state| permitted_samples(state, action, request));
            return (was != is).then(|| format!("{action} {was:?}, then {is:?}"));
        }

        let [was, is] = states.map(|state| self.answer(state, request));
        (was != is).then(|| format!("{was:?}, then {is:?}"))
    }

    /// Whether the answers bear out an entry of an impact. Rules are compared for any values and any
    /// opening hours, which samples cannot confirm, so a rule only has to be held at the place.
    fn confirms(&self, subject: &str, entry: &Entitlement) -> bool {
        let Some(rule) = rule_of(entry) else {
            return self.differing(subject, |asked, _| Self::is_about(entry, asked)).is_some();
        };

        let place = entry.place.to_string();
        let request = Request {
            org: self.org,
            subject: Subject::parse(subject).expect("a subject"),
            ask: Ask::Rule { rule },
            context: Context { place: Some(&place), ..Context::default() },
        };
        [self.before, self.after].iter().any(|state| self.answer(state, &request).is_some())
    }

    /// Returns whether a question is about this entry of an impact.
    pub fn is_about(entry: &Entitlement, asked: &Asked) -> bool {
        match (&entry.what, asked) {
            (What::Everything, _) => true,
            (What::Scope(scope, opened, _), asked) => match asked {
                Asked::Scope(of) => of == scope.as_str(),
                Asked::Entity(entity, _) => opened.as_ref().is_some_and(|of| of.as_str() == entity),
                Asked::Call(..) | Asked::Module(..) | Asked::Action(_) => false,
            },
            (What::Permission(permission), Asked::Module(module, action)) => {
                permission.module.as_str() == module && permission.action == *action
            }
            (What::Node(node), Asked::Entity(entity, EntityAction::View)) => **node == **entity,
            (What::Node(text), Asked::Action(action)) => text.split(' ').nth(1) == Some(action),
            (What::Endpoint(id), Asked::Call(_, _, names)) => names.contains(id.as_str()),
            (What::Permission(_) | What::Node(_) | What::Endpoint(_) | What::StandardUsers, _) => {
                false
            }
        }
    }

    /// The places at which a subject manages standard users, as an admin. No question is about
    /// that.
    fn managed(&self, state: &State, subject: &str) -> BTreeSet<&str> {
        let user = subject.strip_prefix("user:").filter(|_| state.orgs[self.org].org.active);
        let admin = user
            .and_then(|user| AdminRights::for_user(state, self.org, user))
            .filter(AdminRights::is_admin);
        let reaches = |place: &&str| {
            place
                .parse::<Place>()
                .is_ok_and(|place| admin.as_ref().is_some_and(|admin| admin.reaches(&place)))
        };
        self.places.iter().flatten().map(String::as_str).filter(reaches).collect()
    }
}

/// The rule that an entry of an impact names.
fn rule_of(entry: &Entitlement) -> Option<&str> {
    let What::Node(text) = &entry.what else { return None };
    Some(text.split_once(" (rule ")?.1.split_once(')')?.0)
}

/// Asserts that an impact is what asking every question finds, now and at each later moment.
/// `advance` takes a state to such a moment. Where nothing should differ, only some of the
/// questions are asked.
pub fn check_impact(
    (before, after): (&State, &State),
    org: &str,
    impact: &Impact,
    advance: &dyn Fn(&State, Tick) -> State,
    (stride, first): (usize, usize),
) -> Result<(), TestCaseError> {
    let now = Answers::new(before, after, org);
    let later = later_states(before, after, advance);
    let (stores_and_tills, people): (Vec<_>, Vec<_>) = now
        .subjects()
        .into_iter()
        .partition(|subject| subject.starts_with("store:") || subject.starts_with("till:"));

    // Places are reported exactly if some open or close.
    let both_active = [before, after].iter().all(|state| state.orgs[org].org.active);
    prop_assert_eq!(
        impact.places.is_empty(),
        now.flipping.is_empty() || !both_active,
        "{:?} flip: {:?}",
        now.flipping,
        impact.places
    );

    // What is reported for a user or an application happens, and nothing else does.
    for subject in &people {
        let names_subject = |row: &&PeopleRow| row.examples.iter().any(|id| **id == **subject);
        let rows: Vec<_> = impact.people.iter().filter(names_subject).collect();
        for row in &rows {
            check_reported(&now, &later, subject, row)?;
        }

        if rows.is_empty() {
            check_unaffected(&now, &later, subject, (stride, first))?;
        } else if rows.iter().all(|row| row.later) {
            prop_assert_eq!(
                now.differing(subject, |_, place| now.is_comparable(place)),
                None,
                "{} is reported for later only",
                subject
            );
        }
    }

    // Stores and tills are reported exactly if some get another answer.
    let differs = stores_and_tills.iter().any(|subject| calls_differ(&now, &later, subject));
    prop_assert_eq!(!impact.rows.is_empty(), differs, "{:#?}", impact.rows);
    Ok(())
}

/// Both states at each later moment at which something begins or ends.
fn later_states(
    before: &State,
    after: &State,
    advance: &dyn Fn(&State, Tick) -> State,
) -> Vec<(State, State)> {
    let clock = before.clock.max(after.clock);
    let moments: BTreeSet<Tick> = before
        .moments
        .iter()
        .chain(&after.moments)
        .map(|(moment, _)| *moment)
        .filter(|moment| *moment > clock)
        .collect();
    moments.iter().map(|moment| (advance(before, *moment), advance(after, *moment))).collect()
}

/// Asserts that some answer confirms each gain and loss that a row gives as an example.
fn check_reported(
    now: &Answers<'_>,
    later: &[(State, State)],
    subject: &str,
    row: &PeopleRow,
) -> Result<(), TestCaseError> {
    let present = [(now.before.clone(), now.after.clone())];
    let states = if row.later { later } else { &present };

    let examples = row.lost_examples.iter().chain(&row.gained_examples);
    for entry in examples.filter(|entry| !entry.what.manages_users()) {
        let is_confirmed = states.iter().any(|(before, after)| {
            Answers::new(before, after, now.org).everywhere().confirms(subject, entry)
        });
        prop_assert!(
            is_confirmed,
            "{} is reported with {:?}, and no answer differs: {:?}",
            subject,
            entry,
            row
        );
    }
    Ok(())
}

/// Asserts that nothing changes for a subject, now or later. It asks one in `stride` questions,
/// counting from `first`, and every question about an action at the present.
fn check_unaffected(
    now: &Answers<'_>,
    later: &[(State, State)],
    subject: &str,
    (stride, first): (usize, usize),
) -> Result<(), TestCaseError> {
    prop_assert_eq!(
        now.managed(now.before, subject),
        now.managed(now.after, subject),
        "{} manages other users, and is not reported",
        subject
    );

    let mut number = first;
    let mut sample = |_: &Asked, place: Option<&str>| {
        number += 1;
        number % stride == 0 && now.is_comparable(place)
    };
    prop_assert_eq!(now.differing(subject, &mut sample), None, "{} is not reported", subject);

    let actions = |asked: &Asked, place: Option<&str>| {
        matches!(asked, Asked::Action(_)) && now.is_comparable(place)
    };
    prop_assert_eq!(now.differing(subject, actions), None, "{} is not reported", subject);

    for (before, after) in later {
        prop_assert_eq!(
            Answers::new(before, after, now.org).differing(subject, &mut sample),
            None,
            "{} is not reported for later",
            subject
        );
    }
    Ok(())
}

/// Returns whether a store or a till gets another answer to some call, now or later.
fn calls_differ(now: &Answers<'_>, later: &[(State, State)], subject: &str) -> bool {
    let differs = |answers: &Answers<'_>| answers.differing(subject, |_, _| true).is_some();
    if differs(now) {
        return true;
    }

    // Break-glass is the only thing about stores and tills that ends by itself.
    let has_break_glass =
        [now.before, now.after].iter().any(|state| !state.orgs[now.org].overrides.is_empty());
    has_break_glass
        && later.iter().any(|(before, after)| differs(&Answers::new(before, after, now.org)))
}
