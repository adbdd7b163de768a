//! The impact is computed by classes of subjects and endpoints. It must be what asking for every
//! subject and every endpoint, before and after, finds.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_fixtures::sequences::{play, steps, world_of_own_endpoints};
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::{Class, Narrow};
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::evaluate::MatchedEndpoint;
use bailiwick_policy::decide::request::{Reason, Request, Subject, Verdict};
use bailiwick_policy::ids::*;
use bailiwick_policy::impact::{Impact, impact};
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_testkit::answers::reached;
use proptest::prelude::*;

/// Totals by brute force: stores, tills, pairs gained, pairs lost; and the endpoints whose calls
/// flip, by store.
#[derive(Debug, Default, PartialEq)]
struct Flips {
    stores: u64,
    tills: u64,
    gained: u64,
    lost: u64,
    by_store: BTreeMap<StoreCode, BTreeSet<String>>,
}

fn stores_and_tills(state: &State, org: &OrgCode) -> BTreeSet<String> {
    let org = &state.orgs[org];
    let stores = org.stores.keys().map(|store| format!("store:{store}"));
    let tills = org.tills.keys().map(|(store, till)| format!("till:{store}/{till}"));
    stores.chain(tills).collect()
}

fn brute_force(before: &State, after: &State) -> Flips {
    let mut flips = Flips::default();
    for org in before.orgs.keys().filter(|org| after.orgs.contains_key(*org)) {
        let calls = reached(before, after, org.as_str());
        for subject in &stores_and_tills(before, org) | &stores_and_tills(after, org) {
            let Ok(subject @ (Subject::Store(id) | Subject::Till(id))) = Subject::parse(&subject)
            else {
                continue;
            };
            let (mut gained, mut lost) = (0, 0);
            for (endpoints, (method, path)) in &calls {
                let may = |state| {
                    evaluate::decide(state, &Request::call(org.as_str(), subject, method, path))
                        .verdict()
                        == Verdict::Permit
                };
                match (may(before), may(after)) {
                    (false, true) => gained += 1,
                    (true, false) => lost += 1,
                    (true, true) | (false, false) => continue,
                }
                let store = id.split('/').next().expect("a store").parse().expect("a code");
                flips
                    .by_store
                    .entry(store)
                    .or_default()
                    .extend(endpoints.iter().flatten().cloned());
            }
            flips.gained += gained;
            flips.lost += lost;
            if gained + lost > 0 {
                *(if matches!(subject, Subject::Till(_)) {
                    &mut flips.tills
                } else {
                    &mut flips.stores
                }) += 1;
            }
        }
    }
    flips
}

fn same(found: &Impact, expected: &Flips) -> Result<(), TestCaseError> {
    prop_assert_eq!(
        (found.stores, found.tills, found.gained, found.lost),
        (expected.stores, expected.tills, expected.gained, expected.lost),
        "{:#?}",
        found
    );
    prop_assert_eq!(found.rows.is_empty(), expected.by_store.is_empty());
    // The rows add up, and their examples are among the endpoints that change.
    let sum = |part: fn(&bailiwick_policy::impact::ImpactRow) -> u64| {
        found.rows.iter().map(part).sum::<u64>()
    };
    prop_assert_eq!(sum(|row| row.stores), found.stores);
    prop_assert_eq!(sum(|row| row.tills), found.tills);
    prop_assert_eq!(sum(|row| (row.stores + row.tills) * row.endpoints_gained), found.gained);
    prop_assert_eq!(sum(|row| (row.stores + row.tills) * row.endpoints_lost), found.lost);
    for row in &found.rows {
        prop_assert!(
            row.endpoints_gained + row.endpoints_lost > 0 && row.stores + row.tills > 0,
            "{:?}",
            row
        );
        prop_assert!(row.gained_examples.len() as u64 <= row.endpoints_gained);
        for store in &row.examples {
            let flipping = expected.by_store.get(store);
            prop_assert!(
                flipping.is_some(),
                "{} is an example of {:?} and flips nothing",
                store,
                row
            );
            let shown = row.gained_examples.iter().chain(&row.lost_examples);
            for endpoint in shown {
                prop_assert!(
                    flipping.is_some_and(|ids| ids.contains(endpoint.as_str())),
                    "{} of {}",
                    endpoint,
                    store
                );
            }
        }
    }
    Ok(())
}

proptest! {
    #[test]
    fn ag_21_impact_is_what_asking_everything_comes_to(steps in steps(24)) {
        let mut world = world_of_own_endpoints();
        for step in &steps {
            let before = world.state.clone();
            let executed = play(&mut world, step);
            let flips = brute_force(&before, &world.state);
            same(&impact(&before, &world.state, &executed.changes), &flips)?;

            // The reverse change has the same impact, with gains and losses exchanged.
            let back: Vec<Delta> =
                executed.changes.iter().map(|c| Delta { before: c.after.clone(), after: c.before.clone() }).collect();
            let reversed = Flips { gained: flips.lost, lost: flips.gained, ..flips };
            same(&impact(&world.state, &before, &back), &reversed)?;
        }
    }

    #[test]
    fn ag_21_the_impact_of_a_batch_is_that_of_its_end(steps in steps(12), batch in steps(8)) {
        let mut world = world_of_own_endpoints();
        for step in &steps {
            play(&mut world, step);
        }
        let valid: Vec<Command> = batch
            .iter()
            .scan(world.clone(), |world, step| {
                let executed = world.try_as(operator(), step.command.clone());
                Some(matches!(executed.outcome, Outcome::Committed { .. }).then(|| step.command.clone()))
            })
            .flatten()
            .collect();
        let previewed = preview(&world.state, &operator(), &valid, Tick(world.now + 60_000), true);
        prop_assert_eq!(&previewed.rejected, &None);
        let mut after = world.state.clone();
        for change in &previewed.changes {
            after.apply(change);
        }
        same(&previewed.impact, &brute_force(&world.state, &after))?;
    }
}

#[track_caller]
fn impact_of(world: &World, command: Command) -> Impact {
    let previewed = preview(&world.state, &operator(), &[command], Tick(world.now), true);
    assert_eq!(previewed.rejected, None);
    previewed.impact
}

#[test]
fn ag_21_a_new_default_shows_who_gains_and_who_loses() {
    let mut world = World::acme();
    world.ok(allocate(&["north-1"], Some("POS")));
    world.ok(suspend(store_id("north-2")));
    world.ok(create_group("Readers", &[("Customer", "R"), ("Webhooks", "R")]));
    let found = impact_of(&world, default(Some("Readers")));
    assert_eq!((found.stores, found.tills), (1, 1), "south-1 alone inherits and is active");
    let row = &found.rows[0];
    assert_eq!((row.from.as_deref(), row.to.as_deref()), (Some("POS"), Some("Readers")));
    assert_eq!(row.examples, [id("south-1")]);
    assert_eq!(row.gained_examples, [id("GET /v2/webhooks")]);
    assert_eq!(
        row.lost_examples,
        ["GET /v2/points/{}", "GET /v2/stores", "POST /v2/customers", "POST /v2/points"].map(id)
    );
    assert!(
        found.lines().contains(&"  1 till loses Write on Customer (Data)".to_owned()),
        "{:?}",
        found.lines()
    );
}

#[test]
fn ag_21_a_preview_warns_of_calls_that_a_new_endpoint_makes_ambiguous() {
    let add = |path| endpoints(&[("GET", path, "Store", Class::Data)]);
    for (existing, added, lost) in [
        ("/x/{id}", "/x/export", Some("/x/EXPORT")),
        ("/x/{id}", "/X/export", Some("/x/export")),
        ("/x/{id}", "/x/A", Some("/x/A")),
        ("/x/{id}.pdf", "/x/export", Some("/x/export.pdf")),
        ("/x/{id}.pdf", "/X/{id}", Some("/x/1.pdf")),
        ("/x/{rest+}", "/x/a/b", Some("/x/a/b/")),
        ("/x/{id}/a", "/x/b/{id}", Some("/x/B/a")),
        ("/x", "/x/{rest+}", Some("/x/")),
        ("/x/export", "/x/{id}", None),
        ("/x/{id}", "/y/export", None),
    ] {
        let mut world = World::acme();
        world.ok(add(existing));

        let found = preview(&world.state, &operator(), &[add(added)], Tick(world.now), true);
        let warning = found.warnings.iter().find(|it| it.contains("`path_malformed`"));
        assert_eq!(found.rejected, None);
        assert_eq!(warning.is_some(), lost.is_some(), "{added} beside {existing}: {warning:?}");
        if let Some((warning, lost)) = warning.zip(lost) {
            assert!(warning.contains(&format!("`GET {lost}")), "{warning}");
        }
    }
}

/// All paths that have one or two of these segments.
fn short_paths(segments: &[&str]) -> Vec<String> {
    let mut paths = Vec::new();
    for first in segments {
        paths.push(format!("/{first}"));
        paths.extend(segments.iter().map(|second| format!("/{first}/{second}")));
    }
    paths
}

#[test]
fn ag_21_no_pair_of_short_templates_makes_a_call_ambiguous_without_a_warning() {
    let templates = short_paths(&["a", "A", "a.pdf", "{id}", "{id}.pdf", "{rest+}"]);
    let mut paths = short_paths(&["a", "A", "b", "a.pdf", "A.pdf", "a.PDF", "b.pdf"]);
    paths.extend(paths.clone().iter().map(|path| format!("{path}/")));

    let add = |path: &str| endpoints(&[("GET", path, "Store", Class::Data)]);
    let refusal = |state: &State, path: &str| {
        MatchedEndpoint::find(&state.platform, &state.orgs["acme"], "GET", path).err()
    };

    let mut ambiguous_pairs = 0;
    for existing in &templates {
        let mut before = World::orgs();
        before.ok(add(existing));
        let served = Vec::from_iter(paths.iter().filter(|it| refusal(&before.state, it).is_none()));

        for added in templates.iter().filter(|added| *added != existing) {
            let found = preview(&before.state, &operator(), &[add(added)], Tick(before.now), true);
            let mut after = before.state.clone();
            found.changes.iter().for_each(|change| after.apply(change));

            let lost = served.iter().find(|it| refusal(&after, it) == Some(Reason::PathMalformed));
            if let Some(lost) = lost {
                let warns = found.warnings.iter().any(|it| it.contains("`path_malformed`"));
                assert!(warns, "{added} beside {existing} denies {lost}");
                ambiguous_pairs += 1;
            }
        }
    }
    assert!(ambiguous_pairs > 100, "only {ambiguous_pairs} pairs are ambiguous");
}

/// An open group permits what its cells don't, so the endpoints are named instead of cells.
#[test]
fn ag_33_cells_are_neither_gained_nor_lost_where_a_group_is_open() {
    let mut world = World::acme();
    world.ok(create_group("Readers", &[("Customer", "R")]));
    world.ok(default(None));
    let open =
        Command::SetDefault { org: id("acme"), group: Some("Readers".into()), observe: true };

    let opening = impact_of(&world, open.clone());
    let row = &opening.rows[0];
    assert!(row.heading().starts_with("3 stores and 3 tills: no group → Readers (open): "));
    assert_eq!(row.to.as_deref(), Some("Readers (observing)"), "digests cover this spelling");
    assert!(row.cells_gained.is_empty());
    assert_eq!(row.parts_gained.iter().map(|it| it.endpoints).sum::<u64>(), row.endpoints_gained);

    world.ok(open);
    let closing = impact_of(&world, default(Some("POS")));
    let row = &closing.rows[0];
    assert!(row.heading().contains("Readers (open) → POS: 0 endpoints gained, "));
    assert!(row.cells_lost.is_empty() && !row.parts_lost.is_empty());
}

#[test]
fn ag_21_a_narrowed_resource_is_named_without_changing_the_digest() {
    let mut world = World::acme();
    world.ok(create_group("Lean", &[("Customer", "RW")]));
    world.ok(default(Some("Lean")));
    let only = Narrow::Only(vec![id("GET /v2/customers")]);

    let found = impact_of(&world, narrowed("Lean", "Customer", "RW", only));
    assert_eq!(
        found.lines()[1..],
        ["  3 tills lose 1 endpoint of Customer (Data): POST /v2/customers"]
    );

    let digested = serde_json::to_string(&found.for_digest()).unwrap();
    assert!(!digested.contains("parts_"), "the preceding release lacks those fields: {digested}");
}

#[test]
fn um_10_the_impact_of_a_new_catalogue_names_the_orgs() {
    let world = World::acme();
    let next = crate::app::set_platform(&world, |platform| {
        platform.endpoints.retain(|endpoint| endpoint.id.as_str() != "GET /ccadmin/v1/sites")
    });
    let lines = impact_of(&world, next).lines();
    let people: Vec<&str> =
        lines.iter().map(String::as_str).filter(|line| !line.starts_with(' ')).collect();
    assert_eq!(people, ["acme: user:ann: 0 gained, 1 lost", "beta: user:ann: 0 gained, 1 lost"]);
}

/// Whoever approves a change holds it to all whom it reaches, and not only to those who are named.
#[test]
fn impacts_with_the_same_examples_differ_by_those_who_are_left_out() {
    use bailiwick_fixtures::ac::{
        create_control, create_scope, create_user_group, employees, give, join, members,
    };
    let names: Vec<String> = (10..36).map(|n| format!("u{n}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut world = World::acme();
    world.ok(employees(&names));
    world.ok(create_scope("order.export"));
    world.ok(create_control("Export", &["order.export"]));
    world.ok(create_user_group("Sellers"));
    world.ok(join("Sellers", &names[..25]));
    let shown = impact_of(&world, give("Sellers", &["Export"]));
    assert_eq!(impact_of(&world, give("Sellers", &["Export"])), shown);
    world.ok(members(
        "Sellers",
        bailiwick_policy::command::Verb::Set,
        &[&names[..24], &names[25..]].concat(),
    ));
    let present = impact_of(&world, give("Sellers", &["Export"]));
    assert_eq!((present.people[0].subjects, &present.people), (25, &shown.people));
    assert_ne!(present, shown);
}

#[test]
fn ag_20_the_impact_of_a_default_costs_the_same_for_many_stores() {
    let mut world = World::acme();
    let codes: Vec<String> = (0..2_000).map(|n| format!("s{n}")).collect();
    world.ok(put_stores(PutMode::Import, codes.iter().map(|code| store_row(code)).collect()));
    let found = impact_of(&world, default(None));
    assert_eq!((found.rows.len(), found.stores, found.rows[0].examples.len()), (1, 2_003, 20));
    assert_eq!(impact_of(&world, default(Some("POS"))), Impact::default());
}
