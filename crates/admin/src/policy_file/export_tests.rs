//! The export of any organisation loads without a cluster, and decides as the organisation does.

use std::collections::BTreeSet;

use bailiwick_policy::command::Assign;
use bailiwick_policy::decide::request::{Context, Subject};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::temporary_places::Widening;
use bailiwick_policy::version::VersionRange;
use bailiwick_testkit::random::SeededRng;
use bailiwick_testkit::year::Year;
use bailiwick_testkit::year::retailer::{ORG, Size, id, org};

use super::*;
use crate::yaml::Budget;

const START: u64 = 1_750_000_000_000;
const HOUR: u64 = 3_600_000;
const SIZE: Size = Size { stores: 12, tills: 16, users: 14, applications: 4, bundles: 12 };
const STEPS: usize = 240;
const STEPS_PER_EXPORT: usize = 40;

/// Changes of the features that the year lacks. Each word in capitals is replaced by a random
/// choice.
const FILES: [&str; 18] = [
    "zones: {ZONE: {suspended: FLAG}}",
    "concepts: {market: {suspended: FLAG}}",
    "exclusions: {apart: {user-groups: [people-1, people-2], permission-sets: [SET]}}",
    "exclusions: {sets: {permission-sets: [set-1, SET], overlapping-places-only: FLAG}}",
    "user-groups: {people-1: {permission-sets: [{id: SET, at: ['zone:ZONE'], until: TIME}]}}",
    "modules: {Till/Drawer: VE}\npermission-sets: {SET: {grants: {Till/Drawer: V}}}",
    "action-tables: {wish: {creator-property: by, properties: {resource.amount: number}, rows: [\
     {action: grant, scopes: [SCOPE], \
     require: [resource.amount >= 0, resource.amount <= 50.10, creator != subject]}, \
     {action: grant, require: [time in Mon-Fri 08:00-20:00], scopes: [wish.wish_manage]}]}}",
    "access-controls: {control-1: {scopes: [SCOPE, wish.wish_manage]}}",
    "users: {USER: {name: TEXT, external-id: TEXT, service-account: FLAG}}",
    "users: {USER: {places: ['zone:ZONE'], groups: [{id: people-2, until: TIME}]}}",
    "stores: {STORE: {name: TEXT, labels: {size: TEXT}, details: {time_zone: Asia/Tokyo}}}",
    "rules: {RULE: {group: people-1, allow: refund/issue, except: ['store:STORE'], until: TIME, \
     if: [resource.amount in 0..50.10, creator != subject, resource.amount <= resource.paid]}}",
    "rules: {RULE: {group: people-2, allow: refund/issue, at: ['zone:ZONE', 'store:STORE'], \
     if: [store is open, context.cashier != subject, resource.code = \"007\"]}}",
    "rules: {RULE: null}\nhours: {org: null}",
    "hours: {org: {weekly: [Mon-Sun 00:00-24:00]}, 'zone:ZONE': {weekly: [Fri|Sat 20:00-04:00]}}",
    "stores: {STORE: {details: {time_zone: Europe/Paris}}}\n\
     hours: {'store:STORE': {weekly: [], 2025-07-04: [], 2025-07-13: ['08:00-12:00']}}",
    "users: {USER: {groups-at: [{id: people-1, at: ['store:STORE', 'zone:ZONE'], until: TIME}, \
     {id: people-2, at: ['store:STORE'], from: TIME}]}}",
    "user-groups: {people-1: {may-assign: [people-2]}}",
];
/// Text that YAML or a template could take for something else.
const TEXTS: [&str; 8] =
    ["'007'", "'no'", "'null'", "'1e3'", "'a: #b'", "'<<'", "!!str '${A}'", "'- [x]'"];
const SCOPES: [&str; 3] = ["retailer.stock", "wish.wish_read", "wish.wish_readOwn"];

fn choose<'a, T: ToString + 'a>(
    rng: &mut SeededRng,
    all: impl IntoIterator<Item = &'a T>,
) -> String {
    let all: Vec<&T> = all.into_iter().collect();
    rng.choose(&all).map(|chosen| chosen.to_string()).unwrap_or_default()
}

/// Draws a policy file, and returns its position in [`FILES`] and its commands.
fn draw_file(rng: &mut SeededRng, state: &State, now: u64) -> (usize, Vec<Command>) {
    let retailer = &state.orgs[ORG];
    let kind = rng.below(FILES.len());
    let mut text = FILES[kind].to_owned();
    for (word, choice) in [
        ("ZONE", choose(rng, retailer.zones.keys())),
        ("STORE", choose(rng, retailer.stores.keys())),
        ("USER", choose(rng, retailer.users.keys())),
        ("SET", choose(rng, retailer.sets.keys())),
        ("SCOPE", choose(rng, &SCOPES)),
        ("RULE", choose(rng, &["till", "007"])),
        ("FLAG", choose(rng, &[true, true, false])),
        ("TIME", (now + (1 + rng.below(500) as u64) * HOUR).to_string()),
        ("TEXT", choose(rng, &TEXTS)),
    ] {
        text = text.replace(word, &choice);
    }

    let source = load(text.as_bytes(), Budget::LOCAL).unwrap();
    (kind, plan(source, state, &org(), ApplyOptions::default()).unwrap_or_default())
}

/// Draws a command that neither the year nor a file has.
fn draw_command(rng: &mut SeededRng, retailer: &OrgState, now: u64) -> Command {
    let user = id(&choose(rng, retailer.users.keys()));
    let store = id(&choose(rng, retailer.stores.keys()));
    let zone = id(&choose(rng, retailer.zones.keys()));
    let target = match rng.below(6) {
        0 => ObjectId::User(org(), user),
        1 => ObjectId::Store(org(), store),
        2 => ObjectId::Zone(org(), zone),
        _ => {
            let bounds = Bounds { not_before: None, not_after: Some(Tick(now + 200 * HOUR)) };
            let set = Assign { bounds, ..Assign::new("set-1").at(vec![Place::Store(store)]) };
            return Widening::Sets { user, sets: vec![set] }.into_command(&org());
        }
    };
    Command::Remove { target, force: true }
}

/// The subjects whose access depends on nothing that an export omits.
fn subjects(retailer: &OrgState) -> Vec<String> {
    let mut subjects = Vec::new();
    for user in retailer.users.keys().filter(|user| retailer.temporary_places(user).is_empty()) {
        subjects.push(format!("user:{user}"));
    }
    for (store, till) in retailer.tills.keys() {
        if !retailer.overrides.contains_key(store) {
            subjects.push(format!("till:{store}/{till}"));
        }
    }
    subjects.extend(retailer.applications.keys().map(|id| format!("application:{id}")));
    subjects
}

/// The actions and resources that the organisation's own objects name.
fn questions(retailer: &OrgState) -> BTreeSet<(String, String)> {
    let mut questions = BTreeSet::new();
    for endpoint in retailer.endpoints.values().step_by(5) {
        let path = endpoint.template.replace("{id}", "7");
        questions.insert((endpoint.method.to_string(), format!("endpoint:{path}")));
    }
    for scope in retailer.controls.values().flat_map(|control| control.scopes.iter()) {
        questions.insert((String::new(), format!("scope:{scope}")));
    }
    for grant in retailer.sets.values().flat_map(|set| set.grants.iter()) {
        questions.insert(("view".to_owned(), format!("module:{}", grant.module)));
    }
    for query in ["resource.amount=50.1&resource.by=owner", "resource.amount=50.11"] {
        questions.insert((String::new(), format!("action:wish/grant?{query}")));
    }
    for query in [
        "resource.amount=50.1&resource.paid=60&resource.createdBy=owner",
        "context.cashier=owner&resource.code=007",
    ] {
        questions.insert((String::new(), format!("action:refund/issue?{query}")));
    }
    questions
}

/// Compares the decisions of two states, and adds their reasons to `seen`.
fn assert_same_decisions(states: [State; 2], now: Tick, seen: &mut BTreeSet<String>, run: &str) {
    let views = states.map(PolicyView::new);
    let retailer = &views[0].state.orgs[ORG];
    let stores = retailer.stores.keys().map(|store| Some(format!("store:{store}")));
    let places: Vec<Option<String>> = stores.chain([None]).collect();
    let subjects = subjects(retailer);

    for (action, resource) in &questions(retailer) {
        let asked = Asked::parse(action, resource).unwrap();
        for place in &places {
            // An export has no keys, which a token makes irrelevant.
            let context = Context { place: place.as_deref(), by_token: true, ..Context::default() };
            for subject in &subjects {
                let subject = Subject::parse(subject).unwrap();
                let [original, copy] = views.each_ref().map(|view| {
                    let target = asked.target(&view.state, ORG, context, || Some(now));
                    let selected = target.check(&view.index, ORG, subject);
                    decide(&view.index, &selected.request)
                });
                assert_eq!(original, copy, "{run}: {subject} {action} {resource} at {place:?}");
                if !seen.contains(original.reason.as_str()) {
                    seen.insert(original.reason.as_str().to_owned());
                }
            }
        }
    }
}

fn assert_export_is_faithful(state: &State, now: Tick, seen: &mut BTreeSet<String>, run: &str) {
    let exported = export(Caller::Operator, state, &org()).unwrap();
    let yaml = exported.to_yaml(state.revision).unwrap();
    let copy = Standalone::new(yaml.as_bytes(), None, now);
    let copy = copy.unwrap_or_else(|error| panic!("{run}: {error}")).state;

    let again = export(Caller::Operator, &copy, &org()).unwrap().to_yaml(state.revision).unwrap();
    let difference = yaml.lines().zip(again.lines()).find(|(original, copy)| original != copy);
    assert_eq!(difference, None, "{run}");
    assert_same_decisions([state.clone(), copy], now, seen, run);
}

/// Plays a history, and notes which kinds of file and of decision it had.
fn play(seed: u64, seen: &mut BTreeSet<String>) {
    let mut rng = SeededRng::new(seed + 1_000_000);
    let mut year = Year::new("year", seed, START, (HOUR, 150 * HOUR));
    year.mirror.state.cluster_version = VersionRange::SUPPORTED.max;
    year.build(SIZE, &[]);

    for step in 1..=STEPS {
        let now = year.mirror.now + rng.below(12) as u64 * HOUR;
        year.mirror.at(now);
        match rng.below(12) {
            0 => {
                let command = draw_command(&mut rng, &year.mirror.state.orgs[ORG], now);
                year.mirror.operate(command);
            }
            1..=4 => {
                let (kind, commands) = draw_file(&mut rng, &year.mirror.state, now);
                for command in commands {
                    seen.extend(year.mirror.operate(command).row.map(|_| FILES[kind].to_owned()));
                }
            }
            _ => drop(year.go_on()),
        }
        if step % STEPS_PER_EXPORT == 0 {
            let run = format!("seed {seed}, step {step}");
            assert_export_is_faithful(&year.mirror.state, Tick(now), seen, &run);
        }
    }
}

/// `SEEDS=200` makes a longer run.
#[test]
fn any_export_loads_without_a_cluster_and_decides_alike() {
    let seeds = std::env::var("SEEDS").map_or(6, |seeds| seeds.parse().unwrap());
    let mut seen = BTreeSet::new();
    for seed in 1..=seeds {
        play(seed, &mut seen);
    }

    let reasons = ["permit_scope", "permit_group", "scope_missing", "store_inactive"];
    for expected in FILES.into_iter().chain(reasons) {
        assert!(seen.contains(expected), "no history had `{expected}`: {seen:?}");
    }
}

/// What an organisation grants to users, read from its objects and not from a document.
fn grants(org: &OrgState) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for (id, user) in &org.users {
        all.extend(org.memberships_of(user).map(|it| format!("{id} {it:?}")));
        all.extend(user.more().sets.iter().map(|it| format!("{id} {it:?}")));

        let external_id =
            org.attachments.external_id(&ObjectId::User(user.org.clone(), id.clone()));
        all.extend(external_id.map(|it| format!("{id} {it:?}")));
    }
    for id in org.user_groups.keys() {
        all.extend(org.attachments.group_sets(id).iter().map(|it| format!("{id} {it:?}")));
        all.extend(org.attachments.may_assign(id).iter().map(|it| format!("{id} assigns {it}")));
    }

    all.extend(org.rules.iter().map(|it| format!("{} {:?}", it.id, it.terms)));
    all.extend(org.hours.values().map(|it| format!("{} {:?}", it.place, it.opening)));
    all.extend(org.tables().map(|it| format!("{it:?}")));
    all.extend(org.custom_modules().iter().map(|it| format!("{it:?}")));
    all
}

#[test]
fn applying_an_export_rolls_back_every_later_grant() {
    let mut rolled_back = 0;
    for seed in 1..=4 {
        let mut rng = SeededRng::new(seed);
        let mut year = Year::new("year", seed, START, (HOUR, 150 * HOUR));
        year.mirror.state.cluster_version = VersionRange::SUPPORTED.max;
        year.build(SIZE, &[]);

        for _ in 0..30 {
            let before = year.mirror.state.clone();
            let exported = export(Caller::Operator, &before, &org()).unwrap();
            let yaml = exported.to_yaml(before.revision).unwrap();
            let (kind, commands) = draw_file(&mut rng, &before, year.mirror.now);
            commands.into_iter().for_each(|command| drop(year.mirror.operate(command)));

            let state = &year.mirror.state;
            let source = load(yaml.as_bytes(), Budget::LOCAL).unwrap();
            let options = ApplyOptions { prune: true, ..ApplyOptions::default() };
            let rollback = plan(source, state, &org(), options).unwrap();
            let changes = Vec::from_iter(rollback.iter().flat_map(batches::changes_of));

            let (restored, _) = batches::applied(state, &changes);
            let [old, new, restored] = [&before, state, &restored].map(|it| grants(&it.orgs[ORG]));
            let differing = Vec::from_iter(restored.symmetric_difference(&old));
            assert!(differing.is_empty(), "seed {seed}, after {}: {differing:#?}", FILES[kind]);
            rolled_back += usize::from(new != old);
        }
    }
    assert!(rolled_back > 30, "too few changes granted anything: {rolled_back}");
}
