//! Random histories in which two directories act among the people of `histories`. Nobody gains what
//! a directory's links do not give, a directory affects only its own users, and nobody else changes
//! what it owns. `CHANGES=100000 SEED=7` makes a longer run.

use std::collections::BTreeSet;

use bailiwick_fixtures::directories::*;
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::directory::{DirectoryGroup, Provision};
use bailiwick_policy::ids::{ObjectId, UserGroupId};
use bailiwick_policy::object::*;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::state::State;
use bailiwick_testkit::random::SeededRng;

use crate::histories;
use crate::histories::{
    Access, GROUPS, PLACES, SETS, USERS, access, draw_command, fault, moments, pick, verb,
};

#[derive(Clone, Copy)]
struct Directory {
    /// The ID of the directory and of its credential.
    name: &'static str,
    /// The place of the users that it creates.
    place: &'static str,
}

const DIRECTORIES: [Directory; 2] = [
    Directory { name: "okta", place: "zone:North" },
    Directory { name: "entra", place: "store:south-1" },
];
/// Users who exist only once a directory has created them.
const HIRES: [&str; 4] = ["h1", "h2", "h3", "h4"];

fn pick_user(rng: &mut SeededRng) -> &'static str {
    if rng.one_in(2) { pick(rng, &HIRES) } else { pick(rng, &USERS) }
}

/// Picks `okta` in three of four cases, because only it starts with links.
fn pick_directory(rng: &mut SeededRng) -> Directory {
    DIRECTORIES[usize::from(rng.one_in(4))]
}

/// Draws a request of a directory, about any user or group.
pub fn request(rng: &mut SeededRng, world: &World, step: usize) -> Command {
    let name = pick_user(rng);
    let group = pick(rng, &GROUPS);
    match rng.below(40) {
        0..=5 => hire(name, attributes(name)),
        6..=9 => edit(world, name, |user| user.active = false),
        10..=16 => edit(world, name, |user| user.active = true),
        17..=19 => edit(world, name, |user| user.email = Some(format!("{step}@a.example").into())),
        20 => provision(Provision::RemoveUser { id: id(name) }),
        21 => provision(Provision::RemoveGroup { id: id(group) }),
        22 => {
            let group = DirectoryGroup { name: id(group), external_id: None };
            provision(Provision::CreateGroup { group, members: vec![id(name)] })
        }
        23..=33 => members(group, &[name], &[]),
        34..=37 => members(group, &[], &[name]),
        _ => draw_command(rng, world, &[], step as u64),
    }
}

/// Draws a local change of links, suspensions, or the permission sets of a group.
pub fn administration(rng: &mut SeededRng) -> Command {
    let directory = pick_directory(rng).name;
    let user = user_id(pick_user(rng));
    let group = group_id(pick(rng, &GROUPS));
    match rng.below(16) {
        0..=3 => link(directory, user),
        4..=6 => link(directory, group),
        7 => unlink(if rng.one_in(2) { user } else { group }),
        8 | 9 => suspend(user),
        10 | 11 => resume(user),
        _ => {
            let set = at(pick(rng, &SETS), &[pick(rng, &PLACES)]);
            group_sets(pick(rng, &GROUPS), verb(rng), vec![set])
        }
    }
}

fn is_linked(state: &State, directory: &str, target: &ObjectId) -> bool {
    state.orgs["acme"].attachments.link(target).is_some_and(|link| link.directory == id(directory))
}

/// The state in which a directory has given all that it may: each of its users, new ones included,
/// is in each of its groups, and is active unless an administrator has suspended them.
fn ceiling(
    before: &State,
    after: &State,
    directory: Directory,
    suspended: &BTreeSet<ObjectId>,
) -> State {
    let org = &before.orgs["acme"];
    let linked_groups: Vec<&UserGroupId> = org
        .user_groups
        .keys()
        .filter(|group| is_linked(before, directory.name, &group_id(group.as_str())))
        .collect();

    let mut ceiling = before.clone();
    for user in after.orgs["acme"].users.values() {
        // A linked user keeps what they had, and a new one starts at the directory's place.
        let target = user_id(user.id.as_str());
        let (user_type, mut more) = match org.users.get(&user.id) {
            Some(old) if is_linked(before, directory.name, &target) => {
                (old.user_type, old.more().clone())
            }
            Some(_unlinked) => continue,
            None => {
                let places = places(&[directory.place]);
                (UserType::Standard, UserMore { places, ..UserMore::default() })
            }
        };

        // Make them a permanent member of every linked group.
        more.groups.retain(|membership| !linked_groups.contains(&&membership.group));
        for &group in &linked_groups {
            more.groups.push(Membership { group: group.clone(), bounds: Bounds::ALWAYS });
        }
        more.groups.sort();

        let user = User { user_type, active: !suspended.contains(&target), ..(**user).clone() };
        ceiling.put(&Object::User(user.with_more(more).into()));
    }
    ceiling
}

/// Checks an accepted change of a directory by decisions. Returns whether anybody gained access.
fn check_directory_change(
    before: &State,
    after: &State,
    directory: Directory,
    suspended: &BTreeSet<ObjectId>,
) -> Result<bool, String> {
    // `access` asks about the subjects that some changes concern. A change of the org concerns all.
    let everybody = [Delta { before: None, after: after.get(&acme()) }];
    let moments = moments(before, after);
    let old = access(before, &moments, &everybody);
    let new = access(after, &moments, &everybody);
    let limit = access(&ceiling(before, after, directory, suspended), &moments, &everybody);

    for (key, permits) in &new {
        if exceeds(permits, &limit[key]) {
            return Err(format!("{} gains what the links do not give", key.0));
        }
    }
    check_only_linked_users_are_affected(before, directory, &old, &new)?;
    check_types_and_emails(before, after)?;

    Ok(old.iter().any(|(key, had)| new.get(key).is_some_and(|has| exceeds(has, had))))
}

/// Returns whether `permits` has a permit that `limit` lacks.
fn exceeds(permits: &[bool], limit: &[bool]) -> bool {
    permits.iter().zip(limit).any(|(is_permitted, is_within)| *is_permitted && !*is_within)
}

fn check_only_linked_users_are_affected(
    before: &State,
    directory: Directory,
    old: &Access,
    new: &Access,
) -> Result<(), String> {
    for (key, permits) in old {
        let (subject, _moment) = key;
        let user = subject.strip_prefix("user:");
        let is_own = user.is_some_and(|user| is_linked(before, directory.name, &user_id(user)));
        if !is_own && new.get(key) != Some(permits) {
            return Err(format!("{subject} is not linked, but is affected"));
        }
    }
    Ok(())
}

/// A directory creates only standard users, and changes neither a user's type nor the email address
/// of an admin or owner.
fn check_types_and_emails(before: &State, after: &State) -> Result<(), String> {
    for user in after.orgs["acme"].users.values() {
        let old = before.orgs["acme"].users.get(&user.id);
        if user.user_type != old.map_or(UserType::Standard, |old| old.user_type) {
            return Err(format!("`{}` becomes {}", user.id, user.user_type));
        }

        let email = old.and_then(|old| old.more().email.clone());
        if user.user_type != UserType::Standard && user.more().email != email {
            return Err(format!("the {} `{}` gets another address", user.user_type, user.id));
        }
    }
    Ok(())
}

/// Checks an accepted change by a person: it stays within their rights, and a directory sees no
/// difference in the users that stay linked to it.
fn check_local_change(
    before: &State,
    after: &State,
    person: &str,
    changes: &[Delta],
) -> Result<(), String> {
    // Ann is the owner, who may give anything.
    if person != "ann"
        && let Some(fault) = fault(before, after, person, changes)
    {
        return Err(fault);
    }

    for Directory { name: directory, .. } in DIRECTORIES {
        // A removed object counts too, so that its removal is noticed.
        let stays_linked = |target: &ObjectId| {
            is_linked(before, directory, target)
                && (after.get(target).is_none() || is_linked(after, directory, target))
        };
        let attributes_and_groups = |state: &State, user: &str| {
            let groups = state.orgs["acme"].users.get(user).map(|user| &user.more().groups);
            let groups = groups.into_iter().flatten().map(|it| group_id(it.group.as_str()));
            (read(state, user), groups.filter(stays_linked).collect::<Vec<_>>())
        };

        for user in before.orgs["acme"].users.keys().map(|user| user.as_str()) {
            if stays_linked(&user_id(user))
                && attributes_and_groups(before, user) != attributes_and_groups(after, user)
            {
                return Err(format!("`{user}` changes behind the back of `{directory}`"));
            }
        }
    }
    Ok(())
}

/// Updates the set of users whom an administrator has suspended, after a local change.
fn track_suspensions(suspended: &mut BTreeSet<ObjectId>, command: &Command, state: &State) {
    if let Command::Suspend { target: target @ ObjectId::User(..) } = command {
        suspended.insert(target.clone());
    }

    let org = &state.orgs["acme"];
    suspended.retain(|target| match (command, state.get(target)) {
        // A user whom the directory has deactivated stays inactive when their suspension is undone,
        // so only the link shows the difference.
        (Command::Revert { .. }, _) => org.attachments.link(target).is_none_or(|it| it.suspended),
        (_, Some(Object::User(user))) => !user.active,
        _removed => false,
    });
}

/// The world of `histories` with both directories. `okta` is linked to two groups and two users.
fn world_with_directories() -> World {
    let mut world = histories::acme();
    for (byte, directory) in (70..).zip(DIRECTORIES) {
        world.ok(create_directory(directory.name, directory.place, byte));
    }
    for target in [group_id("pickers"), group_id("keepers"), user_id("sam"), user_id("nor")] {
        world.ok(link("okta", target));
    }
    world.ok(group_sets("pickers", Verb::Add, vec![at("care", &["zone:North"])]));
    world
}

/// Counts of the accepted changes of directories.
#[derive(Default)]
struct Counts {
    checked: usize,
    /// Those by which somebody gained access.
    gains: usize,
}

/// Plays a history in which directories send half of the changes, and checks each accepted one.
fn play(seed: u64, steps: usize, counts: &mut Counts) {
    let mut rng = SeededRng::new(seed);
    let mut world = world_with_directories();
    let mut rows = Vec::new();
    let mut suspended = BTreeSet::new();

    for step in 0..steps {
        let directory = rng.one_in(2).then(|| pick_directory(&mut rng));
        let person = if rng.one_in(2) { "ann" } else { pick(&mut rng, &USERS) };
        let command = match directory {
            Some(_) => request(&mut rng, &world, step),
            None if rng.one_in(3) => administration(&mut rng),
            None => draw_command(&mut rng, &world, &rows, step as u64),
        };

        let actor = directory.map_or_else(|| format!("acme-{person}"), |it| it.name.to_owned());
        let before = world.state.clone();
        let Some(row) = world.try_as(by(&actor), command.clone()).row else { continue };

        let error = if let Some(directory) = directory {
            let result = check_directory_change(&before, &world.state, directory, &suspended);
            counts.checked += 1;
            counts.gains += usize::from(result == Ok(true));
            result.err()
        } else {
            track_suspensions(&mut suspended, &command, &world.state);
            check_local_change(&before, &world.state, person, &row.changes).err()
        };
        assert_eq!(error, None, "seed {seed}, step {step}, {actor}: {command:?}");
        rows.push(row);
    }
}

#[test]
fn um_4_no_directory_gives_more_than_its_links() {
    let (wanted, first_seed) = histories::run_length(60);
    let last_seed = first_seed + 50 + wanted as u64;

    let mut counts = Counts::default();
    for seed in first_seed.. {
        play(seed, 300, &mut counts);
        if counts.checked >= wanted {
            break;
        }
        assert!(seed < last_seed, "only {} changes were accepted", counts.checked);
    }

    let Counts { checked, gains } = counts;
    assert!(gains * 20 >= checked, "only {gains} of {checked} changes gave access");
    println!("{checked} changes checked, {gains} of which gave access, from seed {first_seed} on");
}
