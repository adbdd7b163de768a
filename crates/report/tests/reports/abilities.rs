//! The abilities report agrees with what `execute` authorizes.

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::*;
use bailiwick_model::outcome::Outcome;
use bailiwick_report::abilities::{Abilities, Ability, abilities};

fn abilities_of(world: &World, credential: &str) -> Abilities {
    abilities(&world.state, &world.viewer(credential))
}

/// The credentials of all users of `acme` who can sign in.
fn user_credentials(world: &World) -> Vec<String> {
    let viewers = world.state.credentials.keys().filter_map(|credential| {
        bailiwick_decide::authority::visibility::Viewer::of_credential(&world.state, credential)
    });
    viewers
        .filter(|viewer| viewer.user().is_some() && viewer.org() == Some(&id("acme")))
        .map(|viewer| viewer.credential.to_string())
        .collect()
}

fn succeeds(credential: &str, command: Command) -> bool {
    !matches!(people().try_as(by(credential), command).outcome, Outcome::Rejected(_))
}

#[test]
fn an_operator_has_every_ability_and_an_owner_all_but_operating_the_platform() {
    let world = people();
    assert_eq!(abilities_of(&world, "operator-1"), Abilities::default());
    let owners =
        user_credentials(&world).into_iter().map(|credential| abilities_of(&world, &credential));
    let owner = owners.into_iter().find(|found| found.assignable.is_none()).expect("an owner");
    assert_eq!(Vec::from_iter(owner.refused), ["operate_platform"]);
}

#[test]
fn an_ability_is_reported_exactly_if_its_command_is_authorized() {
    let world = people();
    let renamed = UserRow { name: Some(id("Samuel")), ..UserRow::new(id("sam")) };
    let new_user = user_row("new", &["store:north-1"]);
    let commands = [
        (Ability::Allocate, allocate(&["north-1"], Some("Admin"))),
        (Ability::EditStore, suspend(store_id("north-1"))),
        (Ability::EditPlace, suspend(zone_id("North"))),
        (Ability::CreateAccessGroup, create_group("Night", &[])),
        (Ability::EditAccessGroup, default(Some("Admin"))),
        (Ability::CreateUser, put_users(PutMode::Create, vec![new_user])),
        (Ability::EditUser, put_users(PutMode::Edit, vec![renamed])),
        (Ability::EditSet, create_set("Empty", &[])),
    ];
    for credential in user_credentials(&world) {
        let found = abilities_of(&world, &credential);
        for (ability, command) in &commands {
            let expected = succeeds(&credential, command.clone());
            assert_eq!(found.has(*ability), expected, "{credential}: {ability:?}");
        }
    }
}

#[test]
fn um_4_an_admin_is_offered_exactly_the_sets_that_they_can_assign() {
    let world = people();
    let found = abilities_of(&world, "acme-nor").assignable.expect("an admin has limits");
    assert_eq!(found.places, places(&["zone:North"]));
    assert!(found.sets.contains("care"), "{:?}", found.sets);
    let standard = world.state.platform.sets.iter().map(|set| &set.id);
    for set in world.acme_state().sets.keys().chain(standard) {
        let mut world = people();
        world.ok(put_users(PutMode::Create, vec![user_row("new", &["store:north-1"])]));
        let outcome = world.try_as(by("acme-nor"), give("new", set.as_str(), "store:north-1"));
        let is_assigned = !matches!(outcome.outcome, Outcome::Rejected(_));
        assert_eq!(found.sets.contains(set.as_str()), is_assigned, "{set}");
    }
}

#[test]
fn the_report_names_no_set_that_the_viewer_cannot_see() {
    let mut world = people();
    world.ok(create_set("Empty", &[]));
    let mut hidden = 0;
    for credential in user_credentials(&world) {
        let Some(found) = abilities_of(&world, &credential).assignable else { continue };
        let viewer = world.viewer(&credential);
        let sees = bailiwick_decide::authority::visibility::visible(
            &viewer,
            &world.state,
            &set_id("empty"),
        );
        assert_eq!(found.sets.contains("empty"), sees, "{credential}");
        hidden += usize::from(!sees);
    }
    assert!(hidden > 0, "somebody doesn't see the set");
}
