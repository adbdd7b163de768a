//! What adding an assignment does to the periods of existing ones (UM-9).

use bailiwick_fixtures::ac::controls;
use bailiwick_fixtures::group_sets::{at, group_sets, members, until};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Assign, Command, Verb};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::place::{Bounds, Place};

const DAY: u64 = 86_400_000;

fn add_set(stores: &[&str], bounds: Bounds) -> Command {
    let sets = vec![Assign { bounds, ..at("Care", stores) }];
    let (org, user, permissions) = (id("acme"), id("sam"), Vec::new());
    Command::AssignSets { org, user, verb: Verb::Add, sets, permissions }
}

fn add_control(stores: &[&str], bounds: Bounds) -> Command {
    controls("nobody", Verb::Add, vec![Assign { bounds, ..at("orders", stores) }])
}

fn care_of_sam(world: &World) -> Vec<(Vec<Place>, Bounds)> {
    let sets = world.acme_state().users["sam"].more().sets.iter();
    sets.filter(|it| it.set.as_str() == "care").map(|it| (it.places.clone(), it.bounds)).collect()
}

#[test]
fn um_9_further_places_leave_the_period_of_the_present_ones() {
    let (first, second) = ("store:north-1", "store:north-2");
    let mut world = two_owners();
    let soon = until(world.now + DAY);
    world.ok(add_set(&[first], Bounds::ALWAYS));
    world.ok(add_control(&[first], Bounds::ALWAYS));
    let mut replayed = world.clone().at_version_1();

    let warnings = world.ok(add_set(&[first, second], soon)).warnings;
    assert_eq!(
        care_of_sam(&world),
        [(places(&[first]), Bounds::ALWAYS), (places(&[second]), soon)]
    );
    assert!(warnings[0].contains("`store:north-1` keeps its period, unlimited"), "{warnings:?}");
    assert_eq!(world.no(add_control(&[first, second], soon)), RejectionCode::KeyRepeated);

    for command in [add_set(&[first, second], soon), add_control(&[first, second], soon)] {
        assert!(replayed.ok(command).warnings[0].starts_with("this replaces the period"));
    }
    assert_eq!(care_of_sam(&replayed), [(places(&[first, second]), soon)]);
}

#[test]
fn um_9_repeating_an_add_replaces_the_period_and_says_so() {
    let adds: [fn(Bounds) -> Command; 5] = [
        |bounds| add_set(&["store:north-1"], bounds),
        |bounds| add_control(&["store:north-1"], bounds),
        |bounds| group_sets("nobody", Verb::Add, vec![Assign { bounds, ..at("Care", &["org"]) }]),
        |bounds| members(Verb::Add, "sam", bounds),
        |bounds| {
            let roles = vec![Assign { bounds, ..Assign::new("CS Agent") }];
            Command::AssignUserRoles { org: id("acme"), user: id("sam"), verb: Verb::Add, roles }
        },
    ];
    for add in adds {
        let mut world = two_owners();
        let soon = until(world.now + DAY);
        for _ in 0..2 {
            assert_eq!(world.ok(add(Bounds::ALWAYS)).warnings, []);
        }
        let done = world.ok(add(soon));
        assert!(done.changed && done.warnings.len() == 1, "{:?}", done.warnings);
        assert!(done.warnings[0].ends_with("instead of unlimited"), "{:?}", done.warnings);
    }
}
