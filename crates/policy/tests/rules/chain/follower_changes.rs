//! A change that does not concern a follower leaves its selection as it is.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::directories::{create_directory, link};
use bailiwick_fixtures::sequences;
use bailiwick_policy::command::UserRow;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::report::projection::{Changes, Projector};
use itertools::iproduct;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::sequences::{WORLD, command};
use super::*;

const PLACES: [&str; 6] =
    ["org", "zone:north", "zone:south", "store:deal", "store:york", "store:nice"];
const USERS: &[&str] = &["kim", "lee", "joe", "bob", "new"];

fn projector(world: &World) -> Projector<'_> {
    Projector::new(&world.state, world.acme_state())
}

/// The places of the followers that a command concerns.
fn concerned(command: Command) -> Vec<&'static str> {
    let mut after = WORLD.clone();
    after.ok(command);

    let changes = Changes::between(&projector(&WORLD), &projector(&after));
    PLACES.into_iter().filter(|place| changes.concern(&Follower::new(id(place)))).collect()
}

#[test]
fn a_change_at_one_store_concerns_only_the_followers_that_cover_it() {
    let at_nice = ["org", "zone:south", "store:nice"];

    assert_eq!(concerned(suspend(user_id("lee"))), at_nice);
    assert_eq!(
        concerned(put_users(PutMode::Create, vec![user_row("new", &["store:nice"])])),
        at_nice
    );
    assert_eq!(concerned(allocate(&["nice"], Some("Admin"))), at_nice);
    assert_eq!(concerned(weekly_hours("store:nice", &["Sun 10:00-16:00"])), at_nice);
}

#[test]
fn suspending_a_directorys_user_concerns_only_the_followers_that_cover_them() {
    let mut before = WORLD.clone();
    before.ok(create_directory("hr", "org", 90));
    before.ok(link("hr", user_id("lee")));
    let mut after = before.clone();
    after.ok(suspend(user_id("lee")));

    let changes = Changes::between(&projector(&before), &projector(&after));
    let concerns = |place| changes.concern(&Follower::new(id(place)));
    assert!(concerns("store:nice") && !concerns("store:york"));
}

fn local_change() -> impl Strategy<Value = Command> {
    let names =
        (select(USERS), select(&["deal", "york", "nice"][..]), select(&["north", "south"][..]));
    let address = select(&["a@x.example", "A@x.example", "user:new"][..]);

    (names, address, any::<Index>()).prop_map(|((user, store, zone), address, choice)| {
        let place = format!("store:{store}");
        let addressed = UserRow { email: Field::To(address.into()), ..UserRow::new(id(user)) };
        let commands = [
            suspend(user_id(user)),
            resume(user_id(user)),
            remove(user_id(user)),
            put_users(PutMode::Import, vec![user_row(user, &[&place])]),
            put_users(PutMode::Edit, vec![addressed]),
            compound(Vec::new(), vec![external(user_id(user), address)]),
            loan(user, "cashiers", &place, days(0, 9)),
            end_loan(user, "cashiers", &place),
            move_store(store, zone),
            create_directory("hr", "org", 90),
            link("hr", user_id(user)),
            tills(&[(store, "t1")]),
            suspend(till_id(store, "t1")),
            allocate(&[store], Some("Admin")),
        ];
        choice.get(&commands).clone()
    })
}

proptest! {
    #[test]
    fn the_selection_of_an_unconcerned_follower_is_unchanged(
        passes in vec(vec(prop_oneof![3 => local_change(), 2 => command(), 1 => sequences::command()], 1..3), 1..16),
    ) {
        let mut world = WORLD.clone();
        for commands in passes {
            let before = world.clone();
            for command in &commands {
                world.try_as(operator(), command.clone());
            }

            let [old, new] = [&before, &world].map(projector);
            let changes = Changes::between(&old, &new);
            for (place, org_wide_users) in iproduct!(PLACES, [false, true]) {
                let mut follower = Follower::new(id(place));
                follower.org_wide_users = org_wide_users;

                let is_same = old.local(&follower) == new.local(&follower);
                prop_assert!(is_same || changes.concern(&follower), "{}: {:?}", place, commands);
            }
        }
    }
}
