//! Random histories in which two directories act among the people of `histories`. Nobody gains what
//! a directory's links do not give, a directory affects only its own users, and nobody else changes
//! what it owns. `CHANGES=100000 SEED=7` makes a longer run.

use std::collections::BTreeSet;

use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::directory::{DirectoryGroup, Provision};
use bailiwick_policy::ids::{ObjectId, UserGroupId};
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::state::State;
use bailiwick_policy::stored::{Delta, Stored};
use bailiwick_testkit::random::SeededRng;

use crate::directories::*;
use crate::group_sets::{at, group_sets};
use crate::histories::{
    self, GROUPS, PLACES, SETS, USERS, access, draw_command, fault, moments, pick, verb,
};
use crate::people::*;
use crate::world::*;

/// Each directory with the place of its new users.
const DIRECTORIES: [(&str, &str); 2] = [("okta", "zone:North"), ("entra", "store:south-1")];
const HIRES: [&str; 4] = ["h1", "h2", "h3", "h4"];

fn user(rng: &mut SeededRng) -> &'static str {
    if rng.one_in(2) { pick(rng, &HIRES) } else { pick(rng, &USERS) }
}

/// Draws a request of a directory, about any user or group.
pub fn request(rng: &mut SeededRng, world: &World, step: usize) -> Command {
    let (name, group) = (user(rng), pick(rng, &GROUPS));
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
    let directory = DIRECTORIES[usize::from(rng.one_in(4))].0;
    let (user, group) = (user_id(user(rng)), group_id(pick(rng, &GROUPS)));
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
    (directory, place): (&str, &str),
    suspended: &BTreeSet<ObjectId>,
) -> State {
    let org = &before.orgs["acme"];
    let groups = org.user_groups.keys();
    let groups: Vec<&UserGroupId> =
        groups.filter(|group| is_linked(before, directory, &group_id(group.as_str()))).collect();
    let mut ceiling = before.clone();
    for user in after.orgs["acme"].users.values() {
        let target = user_id(user.id.as_str());
        let (user_type, mut more) = match org.users.get(&user.id) {
            Some(old) if is_linked(before, directory, &target) => {
                (old.user_type, old.more().clone())
            }
            Some(_) => continue,
            None => {
                (UserType::Standard, UserMore { places: places(&[place]), ..UserMore::default() })
            }
        };
        more.groups.retain(|membership| !groups.contains(&&membership.group));
        let join =
            |group: &&UserGroupId| Membership { group: (*group).clone(), bounds: Bounds::ALWAYS };
        more.groups.extend(groups.iter().map(join));
        more.groups.sort();
        let user = User { user_type, active: !suspended.contains(&target), ..(**user).clone() };
        ceiling.put(&Stored::User(user.with_more(more).into()));
    }
    ceiling
}

/// Judges an accepted change of a directory by decisions. Returns whether anybody gained access.
fn judge_directory(
    before: &State,
    after: &State,
    directory: (&str, &str),
    suspended: &BTreeSet<ObjectId>,
) -> Result<bool, String> {
    let everybody = [Delta { before: None, after: after.get(&acme()) }];
    let moments = moments(before, after);
    let [had, has, most] = [before, after, &ceiling(before, after, directory, suspended)]
        .map(|state| access(state, &moments, &everybody));
    let exceeds = |a: &[bool], b: &[bool]| a.iter().zip(b).any(|(a, b)| *a && !*b);
    for (key, now) in &has {
        if exceeds(now, &most[key]) {
            return Err(format!("{} gains what the links do not give", key.0));
        }
    }
    for (key, old) in &had {
        let user = key.0.strip_prefix("user:");
        let is_own = user.is_some_and(|user| is_linked(before, directory.0, &user_id(user)));
        if !is_own && has.get(key) != Some(old) {
            return Err(format!("{} is not linked, but is affected", key.0));
        }
    }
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
    Ok(had.iter().any(|(key, old)| has.get(key).is_some_and(|now| exceeds(now, old))))
}

/// Judges an accepted local change: whoever stays linked is the same to their directory.
fn judge_local(before: &State, after: &State) -> Result<(), String> {
    for (directory, _) in DIRECTORIES {
        let stays = |target: &ObjectId| {
            is_linked(before, directory, target)
                && (after.get(target).is_none() || is_linked(after, directory, target))
        };
        let view = |state: &State, user: &str| {
            let groups = state.orgs["acme"].users.get(user).map(|user| &user.more().groups);
            let groups = groups.into_iter().flatten().map(|it| group_id(it.group.as_str()));
            (read(state, user), groups.filter(stays).collect::<Vec<_>>())
        };
        for user in before.orgs["acme"].users.keys().map(|user| user.as_str()) {
            if stays(&user_id(user)) && view(before, user) != view(after, user) {
                return Err(format!("`{user}` changes behind the back of `{directory}`"));
            }
        }
    }
    Ok(())
}

/// The users whom an administrator has suspended, after a local change.
fn note_suspensions(suspended: &mut BTreeSet<ObjectId>, command: &Command, state: &State) {
    if let Command::Suspend { target: target @ ObjectId::User(..) } = command {
        suspended.insert(target.clone());
    }
    // After an undo of the suspension of a deactivated user, only the link tells.
    let org = &state.orgs["acme"];
    suspended.retain(|target| match (command, state.get(target)) {
        (Command::Revert { .. }, _) => org.attachments.link(target).is_none_or(|it| it.suspended),
        (_, Some(Stored::User(user))) => !user.active,
        _removed => false,
    });
}

/// Plays a history. Returns the accepted changes of directories, and how many of them gave access.
fn play(seed: u64, steps: usize) -> (usize, usize) {
    let (mut rng, mut world) = (SeededRng::new(seed), histories::acme());
    world.state.cluster_version = NEWEST;
    for (byte, (name, place)) in (70..).zip(DIRECTORIES) {
        world.ok(create_directory(name, place, byte));
    }
    for target in [group_id("pickers"), group_id("keepers"), user_id("sam"), user_id("nor")] {
        world.ok(link("okta", target));
    }
    world.ok(group_sets("pickers", Verb::Add, vec![at("care", &["zone:North"])]));
    let (mut rows, mut suspended) = (Vec::<AuditRow>::new(), BTreeSet::new());
    let (mut judged, mut gains) = (0, 0);
    for step in 0..steps {
        let directory = rng.one_in(2).then(|| DIRECTORIES[usize::from(rng.one_in(4))]);
        let person = if rng.one_in(2) { "ann" } else { pick(&mut rng, &USERS) };
        let command = match directory {
            Some(_) => request(&mut rng, &world, step),
            None if rng.one_in(3) => administration(&mut rng),
            None => draw_command(&mut rng, &world, &rows, step as u64),
        };
        let actor = directory.map_or_else(|| format!("acme-{person}"), |it| it.0.to_owned());
        let before = world.state.clone();
        let Some(row) = world.try_as(by(&actor), command.clone()).row else { continue };
        let verdict = match directory {
            Some(directory) => {
                judge_directory(&before, &world.state, directory, &suspended).map(|gained| {
                    judged += 1;
                    gains += usize::from(gained);
                })
            }
            None => {
                note_suspensions(&mut suspended, &command, &world.state);
                let excess =
                    (person != "ann").then(|| fault(&before, &world.state, person, &row.changes));
                excess.flatten().map_or_else(|| judge_local(&before, &world.state), Err)
            }
        };
        assert_eq!(verdict, Ok(()), "seed {seed}, step {step}, {actor}: {command:?}");
        rows.push(row);
    }
    (judged, gains)
}

#[test]
fn um_4_no_directory_gives_more_than_its_links() {
    let (wanted, first) = histories::run_length(60);
    let (mut judged, mut gains) = (0, 0);
    for seed in first.. {
        let played = play(seed, 300);
        (judged, gains) = (judged + played.0, gains + played.1);
        if judged >= wanted {
            break;
        }
        assert!(seed < first + 50 + wanted as u64, "only {judged} changes were accepted");
    }
    assert!(gains * 20 >= judged, "only {gains} of {judged} changes gave access");
    println!("{judged} changes judged, {gains} of which gave access, from seed {first} on");
}
