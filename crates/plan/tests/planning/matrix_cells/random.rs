//! Random edits of an access group. The oracle knows only what was asked, and what a store with the
//! group may call before and after.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bailiwick_fixtures::matrix_cells::{change, edit_column, put, resource};
use bailiwick_fixtures::world::*;
use bailiwick_model::access::{Class, Level, Levels, Narrow};
use bailiwick_model::matrix_cells::{CellEdit, Column, Row};
use bailiwick_model::outcome::{Outcome, RejectionCode};
use bailiwick_model::request::Reason;
use proptest::collection::btree_map;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

/// The endpoints of the resource `Gift`, and the levels that permit each.
const CALLS: [(&str, Levels); 5] = [
    ("GET /gifts", Levels::R),
    ("GET /gifts/open", Levels::R),
    ("POST /gifts", Levels::W),
    ("POST /gifts/search", Levels::all()),
    ("PUT /gifts", Levels::W),
];
/// Endpoints that join the resource after the edit.
const FUTURE: [(&str, &str); 2] = [("GET", "/gifts/new"), ("POST", "/gifts/new")];

static WORLD: LazyLock<World> = LazyLock::new(|| {
    let mut world = World::acme();
    for (call, needed) in CALLS {
        let (method, path) = call.split_once(' ').expect("a method and a path");
        let level = if needed == Levels::W { Level::Write } else { Level::Read };
        world.ok(endpoint_of_level(method, path, "Gift", level));
    }
    world.ok(create_group("Kiosk", &[("Points", "R")]));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    world
});

fn may_call(world: &World, call: &str) -> bool {
    world.check(&format!("store:north-1 {call}")) == Reason::PermitGroup
}

fn future_access(world: &World) -> [bool; 2] {
    let mut world = world.clone();
    world.ok(endpoints(&FUTURE.map(|(method, path)| (method, path, "Gift", Class::Data))));
    FUTURE.map(|(method, path)| may_call(&world, &format!("{method} {path}")))
}

fn levels() -> impl Strategy<Value = Levels> {
    (0u8..4).prop_map(Levels::from_bits_truncate)
}

fn narrowing() -> impl Strategy<Value = Narrow> {
    let all = Vec::from(CALLS.map(|(call, _)| id(call)));
    (any::<bool>(), subsequence(all, 1..=5))
        .prop_map(|(only, ids)| if only { Narrow::Only(ids) } else { Narrow::Except(ids) })
}

/// Whether the levels that were asked for cannot go with the endpoints that were asked for.
fn contradicts(
    levels: Levels,
    asked: &BTreeMap<(&str, Levels), bool>,
    old: Option<&Narrow>,
) -> bool {
    let is_off = |call: &str| {
        asked.iter().any(|((it, needed), on)| *it == call && !on && levels.intersects(*needed))
    };
    let empties_list = !levels.is_empty()
        && !asked.values().any(|on| *on)
        && matches!(old, Some(Narrow::Only(all)) if all.iter().all(|it| is_off(it.as_str())));
    empties_list || asked.iter().any(|((_, needed), on)| *on && !levels.intersects(*needed))
}

proptest! {
    #[test]
    fn ag_43_exactly_what_was_asked_changes_in_any_order(
        old_levels in levels(),
        old_narrowing in option::of(narrowing()),
        new_levels in option::weighted(0.3, levels()),
        asked in btree_map(select(&CALLS[..]), any::<bool>(), 0..5),
    ) {
        let mut before = WORLD.clone();
        let old_narrowing = old_narrowing.filter(|_| !old_levels.is_empty());
        before.ok(match old_narrowing.clone() {
            Some(narrow) => narrowed("Kiosk", "Gift", &old_levels.to_string(), narrow),
            None => edit_group("Kiosk", &[("Gift", &old_levels.to_string())]),
        });

        let of_endpoint = |((call, _), on): (&(&str, Levels), &bool)| {
            change(Row::Endpoint(id(call)), may_call(&before, call), *on)
        };
        let mut cells: Vec<CellEdit> = asked.iter().map(of_endpoint).collect();
        cells.extend(new_levels.map(|levels| put(resource("Gift"), levels)));
        let command = |cells| edit_column(Column::Group(id("kiosk")), cells);

        let mut after = before.clone();
        let outcome = after.try_as(operator(), command(cells.clone())).outcome;
        let is_impossible =
            new_levels.is_some_and(|levels| contradicts(levels, &asked, old_narrowing.as_ref()));
        if let Outcome::Rejected(rejection) = outcome {
            prop_assert!(is_impossible && rejection.code == RejectionCode::CellInvalid, "{rejection}");
            return Ok(());
        }
        prop_assert!(!is_impossible);

        for key @ (call, needed) in CALLS {
            let is_admitted = match &old_narrowing {
                None => true,
                Some(Narrow::Only(listed)) => listed.contains(&id(call)),
                Some(Narrow::Except(listed)) => !listed.contains(&id(call)),
            };
            let unasked = is_admitted && new_levels.unwrap_or(old_levels).intersects(needed);
            let expected = asked.get(&key).copied().unwrap_or(unasked);
            prop_assert_eq!(may_call(&after, call), expected, "{}", call);
        }
        prop_assert_eq!(after.group("Kiosk").levels(&id("Points"), Class::Data), Levels::R);

        if new_levels.is_none() {
            let mut future = future_access(&before).into_iter().zip(future_access(&after));
            prop_assert!(future.all(|(had, has)| had || !has), "a future endpoint is gained");
        }

        let reversed = command(cells.iter().rev().cloned().collect());
        before.ok(reversed);
        prop_assert_eq!(&before.group("Kiosk").grants, &after.group("Kiosk").grants);
        prop_assert!(!after.ok(command(cells)).changed);
    }
}
