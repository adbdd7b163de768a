//! The invariants hold after any sequence of commands, undos, and undos that omit a change.

use std::sync::LazyLock;

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::directories::{create_directory, link, members, provision};
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{DESK, create_set, forced};
use bailiwick_fixtures::reassignment::{relocate, transfer};
use bailiwick_policy::directory::Provision;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::plan::inverse_changes;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::state::OrgState;
use itertools::Itertools;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};

use super::*;

const GROUPS: &[&str] = &["cashiers", "managers", "temps"];
const PLACES: &[&str] = &["org", "zone:north", "store:deal", "store:york"];

pub(super) static WORLD: LazyLock<World> = LazyLock::new(|| {
    let mut world = chain();
    world.ok(staff_group("Temps"));
    world.ok(create_set("Desk", DESK));
    world.ok(create_directory("okta", "org", 70));
    world.ok(link("okta", user_id("kim")));
    world
});

#[derive(Clone, Debug)]
enum Step {
    Local(Command),
    Directory(Command),
    Undo { entry: Index, omitted: Option<Index> },
}

fn period() -> impl Strategy<Value = Bounds> {
    (0..8_u64, 1..4_u64).prop_map(|(start, length)| days(start, start + length))
}

pub(super) fn command() -> impl Strategy<Value = Command> {
    let names = (select(&["kim", "joe"]), select(GROUPS), select(GROUPS));
    let verb = select(&[Verb::Add, Verb::Set, Verb::Remove]);
    let arguments = (names, select(PLACES), subsequence(PLACES, 0..2), verb, period());

    (arguments, any::<Index>()).prop_map(|(arguments, choice)| {
        let ((user, group, other), place, further, verb, bounds) = arguments;
        let plain = terms(group, "refund/issue", &["store is open"]);
        let commands = [
            set_rule(other, RuleTerms { at: places(&further), bounds, ..plain }),
            rule_except(other, &further),
            remove_rule(other),
            weekly_hours(place, &["Sun 08:00-20:00"]),
            remove_hours(place, None),
            loan(user, group, place, bounds),
            loan(user, "cashiers", place, bounds),
            end_loan(user, group, place),
            may_assign(group, verb, &[other]),
            staff(group, verb, &[user]),
            group_sets(group, verb, vec![at("desk", &["org"])]),
            relocate(user, place, "store:deal"),
            transfer(Transferable::UserGroup, group, other, &[]),
            link("okta", staff_group_id(group)),
            forced(staff_group_id(group)),
            forced(store_id("deal")),
        ];
        choice.get(&commands).clone()
    })
}

fn step() -> impl Strategy<Value = Step> {
    let of_directory = GROUPS.iter().flat_map(|group| {
        let removal = provision(Provision::RemoveGroup { id: id(group) });
        [members(group, &["kim"], &[]), members(group, &[], &["kim"]), removal]
    });
    prop_oneof![
        6 => command().prop_map(Step::Local),
        1 => vec(command(), 2).prop_map(|parts| Step::Local(compound(parts, Vec::new()))),
        1 => select(Vec::from_iter(of_directory)).prop_map(Step::Directory),
        3 => any::<(Index, Option<Index>)>().prop_map(|(entry, omitted)| Step::Undo { entry, omitted }),
    ]
}

fn play(world: &mut World, log: &[AuditRow], step: Step) -> Option<AuditRow> {
    match step {
        Step::Local(command) => world.try_as(operator(), command).row,
        Step::Directory(command) => world.try_as(by("okta"), command).row,
        Step::Undo { .. } if log.is_empty() => None,
        Step::Undo { entry, omitted } => {
            let row = entry.get(log);
            let mut changes = inverse_changes(row);
            if let Some(omitted) = omitted {
                changes.remove(omitted.index(changes.len()));
            }
            let undo = Mutation::Revert { of: row.revision, changes };
            world.try_as(operator(), undo.into_command()).row
        }
    }
}

fn assert_valid(org: &OrgState) {
    for rule in org.rules.iter() {
        assert!(org.user_groups.contains_key(&rule.terms.group));
        assert!(rule.terms.at.iter().chain(&rule.terms.except).all(|place| place.is_known(org)));
    }
    assert!(org.hours.values().all(|hours| hours.place.is_known(org)));

    let mut restricted = Vec::new();
    for (user, placed) in org.attachments.all_placed_memberships() {
        for membership in placed {
            let group = &membership.group;
            let is_member = org.users[user].more().groups.iter().any(|it| it.group == *group);
            assert!(is_member || org.attachments.link(&staff_group_id(group.as_str())).is_none());
            assert!(membership.place.is_known(org));
            restricted.push(group);
        }
    }
    for target in org.attachments.all_may_assign().flat_map(|(_, targets)| targets) {
        assert!(org.attachments.may_assign(target).is_empty());
        restricted.push(target);
    }

    for group in restricted {
        assert!(org.user_groups.contains_key(group));
        assert!(org.attachments.group_sets(group).is_empty(), "the only set is administrative");
    }
}

proptest! {
    #[test]
    fn every_sequence_leaves_valid_objects(steps in vec(step(), 0..40)) {
        let mut world = WORLD.clone();
        let mut log = Vec::new();
        for step in steps {
            let Some(row) = play(&mut world, &log, step) else { continue };
            prop_assert!(row.changes.iter().map(Delta::id).all_unique());
            assert_valid(world.acme_state());
            log.push(row);
        }
    }

    #[test]
    fn um_42_loans_hold_on_exactly_the_days_that_were_added(added in vec(period(), 1..6)) {
        let mut world = WORLD.clone();
        for bounds in &added {
            world.ok(loan("kim", "cashiers", "store:deal", *bounds));
        }

        let held = world.acme_state().attachments.placed_memberships(&id("kim"));
        for moment in (0..12).map(day) {
            let expected = usize::from(added.iter().any(|bounds| bounds.hold(moment)));
            prop_assert_eq!(held.iter().filter(|it| it.bounds.hold(moment)).count(), expected);
        }
    }
}
