//! Measures what a node computes for an access review of 20,000 users at 5,000 stores, and for one
//! of a tenth of that size. The sizes take turns, and each figure is the median of the rounds.
//!
//! `scripts/bench review [--json] [--rounds N]`
//!
//! Each user has a permission set at a store and a user group, and every third user has a second
//! set. Each zone has 100 stores and an admin. Half of the rights have been used.

#![expect(clippy::disallowed_types, reason = "this is no policy: it measures it")]

use std::collections::BTreeMap;
use std::error::Error;
use std::hint::black_box;
use std::time::{Duration, Instant};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{
    Actor, Assign, Command, Envelope, Field, PutMode, StoreRow, UserRow, Verb, ZoneRow,
};
use bailiwick_policy::ids::{OrgCode, RequestId, ReviewId, Revision, Tick, UserId};
use bailiwick_policy::limits::{IMPORT_ROWS_MAX, PAGE_ROWS_MAX, REVIEW_RIGHTS_MAX};
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::plan::plan;
use bailiwick_policy::report::reviews::{ItemFilter, ObservedUsage, ReviewItem, review_page};
use bailiwick_policy::review::{ReviewCommand, SeenRight, Verdict};
use bailiwick_policy::state::State;
use bailiwick_policy::usage::{self, Used};
use bailiwick_policy::version::VersionRange;

type Fallible<T> = Result<T, Box<dyn Error>>;

const SIZES: [usize; 2] = [2_000, 20_000];
const USERS_PER_STORE: usize = 4;
const STORES_PER_ZONE: usize = 100;
const NOW: Tick = Tick(1_800_000_000_000);
const OWNER: &str = "owner";
const ADMIN: &str = "admin0";

/// An organisation at the stages of a review.
struct Scene {
    before: State,
    open: State,
    decided: State,
    closed: State,
    /// The last use by key, as a node keeps it.
    marks: BTreeMap<String, Tick>,
}

type Case = (&'static str, fn(&Scene) -> Fallible<usize>);

const CASES: [Case; 6] = [
    ("create and first page, owner", |it| {
        it.read(&opened(&it.before)?, OWNER, 1).map(|it| it.len())
    }),
    ("first page, zone admin", |it| it.read(&it.open, ADMIN, 1).map(|it| it.len())),
    ("first page, all decided", |it| it.read(&it.decided, OWNER, 1).map(|it| it.len())),
    ("all pages, undecided", |it| it.read(&it.open, OWNER, usize::MAX).map(|it| it.len())),
    ("all pages, all decided", |it| it.read(&it.decided, OWNER, usize::MAX).map(|it| it.len())),
    ("all pages, closed", |it| it.read(&it.closed, OWNER, usize::MAX).map(|it| it.len())),
];

fn main() -> Fallible<()> {
    let (mut is_json, mut rounds) = (false, 9usize);
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--json" => is_json = true,
            "--rounds" => rounds = arguments.next().ok_or("--rounds needs a number")?.parse()?,
            other => return Err(format!("unknown option `{other}`: use --json or --rounds").into()),
        }
    }
    let [small, large] = SIZES.map(Scene::new);
    let scenes = [small?, large?];
    if !is_json {
        println!("{:<30} {:>21} {:>21} {:>6}", "", "2,000 users", "20,000 users", "ratio");
    }
    for (name, case) in CASES {
        let (mut times, mut rights) = ([Vec::new(), Vec::new()], [0, 0]);
        for _ in 0..rounds.max(1) {
            for ((scene, times), rights) in scenes.iter().zip(&mut times).zip(&mut rights) {
                let start = Instant::now();
                *rights = black_box(case(scene)?);
                times.push(start.elapsed());
            }
        }
        let ([small, large], [few, many]) = (times.map(median_ms), rights);
        if is_json {
            let ms = [small, large];
            println!(
                "{}",
                serde_json::json!({"case": name, "users": SIZES, "ms": ms, "rights": rights})
            );
        } else {
            let ratio = large / small;
            println!(
                "{name:<30} {small:>7.1} ms {few:>5} rows {large:>7.1} ms {many:>5} rows {ratio:>6.1}"
            );
        }
    }
    Ok(())
}

fn median_ms(mut times: Vec<Duration>) -> f64 {
    times.sort();
    times.get(times.len() / 2).map_or(0.0, |time| time.as_secs_f64() * 1e3)
}

impl Scene {
    fn new(users: usize) -> Fallible<Self> {
        let before = retailer(users)?;
        let org = before.orgs.get(&org()?).ok_or("no organisation")?;
        let grants = usage::listed(&before, org, None, None, usize::MAX).grants;
        let marks = grants.iter().step_by(2).map(|grant| (grant.key(), NOW)).collect();
        let open = opened(&before)?;
        let mut scene =
            Self { decided: open.clone(), closed: State::default(), before, open, marks };
        let items = scene.read(&scene.open, OWNER, usize::MAX)?;
        let seen = |item: &ReviewItem| SeenRight {
            user: item.user.clone(),
            right: item.right.key.clone(),
            fingerprint: item.right.fingerprint.clone(),
            last_use: item.right.last_use,
        };
        for batch in items.chunks(REVIEW_RIGHTS_MAX) {
            let (verdict, rights) = (Verdict::Confirmed, batch.iter().map(seen).collect());
            let decide = ReviewCommand::Decide { id: review()?, verdict, rights, comment: None };
            scene.decided = run(&scene.decided, in_org(decide)?)?;
        }
        let close = ReviewCommand::Close { id: review()?, undecided: Vec::new(), is_last: true };
        scene.closed = run(&scene.decided, in_org(close)?)?;
        Ok(scene)
    }

    /// Does what a node does for some pages: the progress, the items, their last use, and encoding.
    fn read(&self, state: &State, credential: &str, pages: usize) -> Fallible<Vec<ReviewItem>> {
        let viewer = Viewer::of_credential(state, &credential.parse()?).ok_or("no viewer")?;
        let org = state.orgs.get(&org()?).ok_or("no organisation")?;
        let (id, filter) = (review()?, ItemFilter::default());
        let (mut items, mut after) = (Vec::new(), None);
        for _ in 0..pages {
            let page =
                review_page(state, &viewer, org, &id, &filter, after.as_ref(), PAGE_ROWS_MAX);
            let mut page = page.ok_or("no review")?;
            let mark = |grant: Used| self.marks.get(&grant.key()).map(|last| (grant, *last));
            let last = page.grants(org, &id).into_iter().filter_map(mark).collect();
            page.add_usage(org, &id, &ObservedUsage { last, since: Some(Tick(0)) }, &filter, NOW);
            black_box(rmp_serde::to_vec_named(&page)?);
            items.extend(page.items);
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        Ok(items)
    }
}

fn org() -> Fallible<OrgCode> {
    Ok("chain".parse()?)
}

fn review() -> Fallible<ReviewId> {
    Ok("q4".parse()?)
}

fn in_org(command: ReviewCommand) -> Fallible<Command> {
    Ok(command.into_command(&org()?))
}

fn opened(state: &State) -> Fallible<State> {
    let create = ReviewCommand::Create { id: review()?, name: None, place: Place::Org, due: None };
    run(state, in_org(create)?)
}

/// Plans a command as the first operator, and returns the state after it.
fn run(state: &State, command: Command) -> Fallible<State> {
    let operator = state.credentials.values().find(|it| it.kind == CredentialKind::Operator);
    let envelope = Envelope {
        request_id: RequestId(0),
        actor: operator.map_or(Actor::System, |it| Actor::Credential(it.id.clone())),
        proposed_at: NOW,
        reads: Vec::new(),
        reason: None,
        job: None,
        command,
    };
    let planned = plan(state, &envelope, NOW).map_err(|rejection| rejection.message.to_string())?;
    let after = planned.after.ok_or("the command changed nothing")?;
    Ok(State { revision: Revision(state.revision.0 + 1), ..after })
}

fn retailer(users: usize) -> Fallible<State> {
    let stores = users / USERS_PER_STORE;
    let mut commands = vec![
        Command::InitCluster { cluster: "bench".into(), operator: Secret::TokenHash([1; 32]) },
        Command::CreateOrg {
            org: org()?,
            name: "Chain".parse()?,
            owner: OWNER.parse()?,
            owner_name: "Owner".parse()?,
        },
        Command::SetDefault { org: org()?, group: Some("POS".into()), observe: false },
    ];
    commands.extend(places(stores)?);
    commands.extend(people(users, stores / STORES_PER_ZONE)?);
    commands.extend(assignments(users)?);
    for (byte, user) in [(2, OWNER), (3, ADMIN)] {
        commands.push(Command::CreateCredential {
            id: user.parse()?,
            label: user.parse()?,
            kind: CredentialKind::User { org: org()?, user: user.parse()? },
            secret: Secret::TokenHash([byte; 32]),
        });
    }
    let start = State { cluster_version: VersionRange::SUPPORTED.max, ..State::default() };
    commands.into_iter().try_fold(start, |state, command| run(&state, command))
}

fn places(stores: usize) -> Fallible<Vec<Command>> {
    let (mut zones, mut rows, mode) = (Vec::new(), Vec::new(), PutMode::Create);
    for zone in 0..stores / STORES_PER_ZONE {
        let (code, name) = (format!("z{zone}").parse()?, format!("Zone {zone}").parse()?);
        zones.push(ZoneRow { code, name: Some(name), parent: Field::Keep });
    }
    for store in 0..stores {
        rows.push(StoreRow {
            name: Some(format!("Store {store}").parse()?),
            zone: Field::To(format!("z{}", store / STORES_PER_ZONE).parse()?),
            ..StoreRow::new(format!("s{store}").parse()?)
        });
    }
    let mut commands = vec![Command::PutZones { org: org()?, mode, rows: zones }];
    for batch in rows.chunks(IMPORT_ROWS_MAX) {
        commands.push(Command::PutStores { org: org()?, mode, rows: batch.to_vec() });
    }
    Ok(commands)
}

fn store_of(user: usize) -> Fallible<Place> {
    Ok(format!("store:s{}", user / USERS_PER_STORE).parse()?)
}

fn people(users: usize, zones: usize) -> Fallible<Vec<Command>> {
    let row = |id: String, user_type: UserType, place: Place| -> Fallible<UserRow> {
        Ok(UserRow {
            name: Some(format!("Person {id}").parse()?),
            user_type: Some(user_type),
            places: Field::To(vec![place]),
            ..UserRow::new(id.parse()?)
        })
    };
    let (mut rows, mut commands) = (Vec::new(), Vec::new());
    for zone in 0..zones {
        rows.push(row(format!("admin{zone}"), UserType::Admin, format!("zone:z{zone}").parse()?)?);
    }
    for user in 0..users {
        rows.push(row(format!("u{user}"), UserType::Standard, store_of(user)?)?);
    }
    for batch in rows.chunks(IMPORT_ROWS_MAX) {
        commands.push(Command::PutUsers {
            org: org()?,
            mode: PutMode::Create,
            rows: batch.to_vec(),
        });
    }
    Ok(commands)
}

fn assignments(users: usize) -> Fallible<Vec<Command>> {
    let mut commands = Vec::new();
    for (name, actions) in [("Floor", "V"), ("Desk", "VE")] {
        let module = "Member Care/Customer Profile".parse()?;
        commands.push(Command::CreateSet {
            org: org()?,
            name: name.parse()?,
            description: "".into(),
            grants: vec![ModuleGrant { module, actions: actions.parse()? }],
            clone_of: None,
        });
    }
    commands.push(Command::CreateUserGroup {
        org: org()?,
        name: "Staff".parse()?,
        description: "".into(),
        audience: Default::default(),
    });
    let mut members: Vec<UserId> = Vec::new();
    for number in 0..users {
        let user: UserId = format!("u{number}").parse()?;
        let mut sets = vec![Assign::new("Floor").at(vec![store_of(number)?])];
        if number.is_multiple_of(3) {
            sets.push(Assign::new("Desk").at(vec![store_of(number)?]));
        }
        members.push(user.clone());
        let permissions = Vec::new();
        commands.push(Command::AssignSets {
            org: org()?,
            user,
            verb: Verb::Add,
            sets,
            permissions,
        });
    }
    for batch in members.chunks(IMPORT_ROWS_MAX) {
        commands.push(Command::AssignMembers {
            org: org()?,
            group: "Staff".into(),
            verb: Verb::Add,
            users: batch.to_vec(),
            bounds: Bounds::ALWAYS,
            applications: Vec::new(),
        });
    }
    Ok(commands)
}
