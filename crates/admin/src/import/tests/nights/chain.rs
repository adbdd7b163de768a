//! A chain in which each group permits one action and a set grants one permission, and the
//! decisions about its staff.

use std::collections::BTreeSet;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::command::{Assign, Command, PutMode, UserRow, Verb};
use bailiwick_policy::decide::evaluate::decide;
use bailiwick_policy::decide::request::{Ask, Context, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::{ObjectId, Tick, UserId};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Object, User, UserType};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_testkit::random::SeededRng;
use futures::executor::block_on;

use super::staff::{Job, PEOPLE, email};
use crate::import::{ImportKind, Layout, Notes, read_and_validate};
use crate::policy_file::{self, ApplyOptions};
use crate::testing::{TestBackend, acme};
use crate::yaml::Budget;

pub const GROUPS: usize = 3;
/// Each store's details, and its hours ahead of UTC.
pub const STORES: [(&str, i64); 3] =
    [("time_zone: Asia/Tokyo", 9), ("time_zone: America/Phoenix", -7), ("currency: GBP", 0)];
const HOUR_MS: i64 = 3_600_000;
const MODULE: &str = "Member Care/Customer PII";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Permit {
    pub person: usize,
    pub group: usize,
    pub store: usize,
    /// Hours since 1970.
    pub hour: i64,
}

/// What people may do in the coming days, if they are not suspended.
pub type Access = BTreeSet<Permit>;

pub struct Night {
    pub after_each_batch: Vec<Access>,
    pub notes: Notes,
}

pub struct Chain(TestBackend);

impl Chain {
    pub fn new(version: ClusterVersion) -> Self {
        let mut text = "zones: { all: { name: All } }\nstores:\n".to_owned();
        for (store, (details, _)) in STORES.iter().enumerate() {
            text +=
                &format!("  s{store}: {{ name: S{store}, zone: all, details: {{ {details} }} }}\n");
        }
        text += "user-groups:\n";
        text.extend((0..GROUPS).map(|n| format!("  g{n}: {{ name: G{n} }}\n")));
        text += "rules:\n";
        text.extend((0..GROUPS).map(|n| format!("  r{n}: {{ group: g{n}, allow: work/g{n} }}\n")));
        text += &format!("permission-sets:\n  desk: {{ name: Desk, grants: {{ {MODULE}: V }} }}\n");

        let backend = TestBackend::new();
        backend.cluster().state.cluster_version = version;
        let source = policy_file::load(text.as_bytes(), Budget::LOCAL).unwrap();
        let state = backend.cluster().state.clone();
        for command in policy_file::plan(source, &state, &acme(), ApplyOptions::default()).unwrap()
        {
            backend.given(command);
        }
        Self(backend)
    }

    /// The backend's clock starts at 08:00 UTC.
    pub fn hour_of_import(day: i64) -> i64 {
        day * 24 + 8
    }

    /// Advances the clock by a day, and returns that day.
    pub fn next_night(&self) -> i64 {
        self.0.cluster().elapsed_ms += 24 * HOUR_MS as u64;
        let day = self.hour() / 24;
        assert_eq!(self.hour(), Self::hour_of_import(day));
        day
    }

    pub fn import(&self, text: &str, layout: &Layout) -> Night {
        let org = acme();
        let mut layout = layout.clone();
        let read =
            read_and_validate(&self.0, &org, ImportKind::Users, text.as_bytes(), &mut layout);
        let (file, validation) = block_on(read).unwrap();
        assert_eq!(validation.errors, [], "{text}");

        let mut after_each_batch = Vec::new();
        for batch in file.batches(&org).unwrap() {
            self.0.given(batch.command);
            after_each_batch.push(self.access());
        }
        Night { after_each_batch, notes: file.notes }
    }

    pub fn access(&self) -> Access {
        let mut state = self.0.cluster().state.clone();
        for person in self.suspended() {
            let user = self.user(person).unwrap();
            state.put(&Object::User(User { active: true, ..user }.into()));
        }
        self.access_in(state)
    }

    /// The people who can use a group's right in the coming days, as they are.
    pub fn working(&self) -> BTreeSet<usize> {
        let state = self.0.cluster().state.clone();
        self.access_in(state).into_iter().map(|permit| permit.person).collect()
    }

    /// The stores at which a person can use the permission set.
    pub fn desks_of(&self, person: usize) -> BTreeSet<usize> {
        let Some(id) = self.id(person) else { return BTreeSet::new() };
        let state = &self.0.cluster().state;
        let asked = || Asked::Plain(Ask::Module { module: MODULE, action: Action::View });
        (0..STORES.len())
            .filter(|store| is_permitted(state, id.as_str(), asked(), *store))
            .collect()
    }

    fn access_in(&self, mut state: State) -> Access {
        let users = Vec::from_iter((0..PEOPLE).filter_map(|it| Some((it, self.user(it)?))));
        let mut access = Access::new();
        for hour in self.sampled_hours() {
            state.clock = Tick((hour * HOUR_MS) as u64);
            for (person, user) in &users {
                let person = *person;
                for (group, store) in
                    (0..GROUPS).flat_map(|it| (0..STORES.len()).map(move |at| (it, at)))
                {
                    let action = Box::new(ActionResource::new("work", &format!("g{group}")));
                    if is_permitted(&state, user.id.as_str(), Asked::Action(action), store) {
                        access.insert(Permit { person, group, store, hour });
                    }
                }
            }
        }
        access
    }

    /// The access that active jobs give, if their days at a store are in a zone with this offset.
    pub fn permits_of(&self, jobs: &[Job], offset_at: impl Fn(usize) -> i64) -> Access {
        let mut access = Access::new();
        for job @ &Job { person, group, store, .. } in jobs.iter().filter(|job| job.is_active) {
            let period = job.start_hour(offset_at(store))..job.end_hour(offset_at(store));
            let hours = self.sampled_hours().into_iter().filter(|hour| period.contains(hour));
            access.extend(hours.map(|hour| Permit { person, group, store, hour }));
        }
        access
    }

    pub fn people(&self) -> Vec<usize> {
        (0..PEOPLE).filter(|person| self.is_active(*person).is_some()).collect()
    }

    pub fn suspended(&self) -> BTreeSet<usize> {
        (0..PEOPLE).filter(|person| self.is_active(*person) == Some(false)).collect()
    }

    pub fn resume(&self, person: usize) {
        self.0.given(Command::Resume { target: self.object(person) });
    }

    pub fn suspend(&self, person: usize) {
        self.0.given(Command::Suspend { target: self.object(person) });
    }

    pub fn remove(&self, person: usize) {
        self.0.given(Command::Remove { target: self.object(person), force: true });
    }

    pub fn erase(&self, person: usize) {
        self.suspend(person);
        let id = self.id(person).unwrap();
        self.0.given(Mutation::EraseUser { org: acme(), id }.into_command());
    }

    pub fn make_admin(&self, person: usize) {
        let row = UserRow::new(self.id(person).unwrap());
        let rows = vec![UserRow { user_type: Some(UserType::Admin), ..row }];
        self.0.given(Command::PutUsers { org: acme(), mode: PutMode::Edit, rows });
    }

    /// Assigns the permission set wherever a person works.
    pub fn give_desk(&self, person: usize) {
        let desk =
            Assign { bundle: "desk".into(), places: vec![Place::Org], bounds: Bounds::ALWAYS };
        self.0.given(Command::AssignSets {
            org: acme(),
            user: self.id(person).unwrap(),
            verb: Verb::Add,
            sets: vec![desk],
            permissions: Vec::new(),
        });
    }

    /// The present ID of a person, which depends on the file that created them.
    pub fn id(&self, person: usize) -> Option<UserId> {
        self.user(person).map(|user| user.id)
    }

    /// Makes a loan that starts at once, unless the person already works there in that group.
    pub fn lend_someone(&self, today: i64, rng: &mut SeededRng) -> Option<Job> {
        let person = *rng.choose(&self.people())?;
        let loan =
            Job { first_day: None, last_day: Some(today + 3), ..Job::random(person, today, rng) };
        let is_alike =
            |it: &Permit| (it.person, it.group, it.store) == (person, loan.group, loan.store);
        if self.access().iter().any(is_alike) {
            return None;
        }

        let end = Tick((loan.end_hour(0) * HOUR_MS) as u64);
        let request = PlaceMembers {
            group: format!("g{}", loan.group).as_str().into(),
            users: vec![self.id(person)?],
            places: vec![format!("store:s{}", loan.store).parse().unwrap()],
            change: Placement::Add(Bounds { not_before: None, not_after: Some(end) }),
        };
        self.0.given(Mutation::PlaceMembers { org: acme(), request }.into_command());
        Some(loan)
    }

    fn is_active(&self, person: usize) -> Option<bool> {
        self.user(person).map(|user| user.active)
    }

    fn object(&self, person: usize) -> ObjectId {
        ObjectId::User(acme(), self.id(person).unwrap())
    }

    fn user(&self, person: usize) -> Option<User> {
        let cluster = self.0.cluster();
        let org = &cluster.state.orgs["acme"];
        Some(User::clone(&org.users[&**org.user_with_email(&email(person))?]))
    }

    fn hour(&self) -> i64 {
        self.0.cluster().now().0 as i64 / HOUR_MS
    }

    /// An hour between any two midnights of the stores in the coming days, and one much later.
    fn sampled_hours(&self) -> Vec<i64> {
        let now = self.hour();
        (0..12).map(|third| now + 2 + 8 * third).chain([now + 1_000]).collect()
    }
}

fn is_permitted(state: &State, user: &str, asked: Asked<'_>, store: usize) -> bool {
    let place = format!("store:s{store}");

    let context = Context { place: Some(&place), ..Context::default() };
    let target = asked.target(state, "acme", context, || None);
    let selected = target.select("acme", Subject::User(user), |it| decide(state, it));
    decide(state, &selected.request).verdict() == Verdict::Permit
}
