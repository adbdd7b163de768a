//! Random changes around a backup. The oracle reads no audit log: it applies each accepted command
//! to a plain map, and compares that with the restored cluster after the listed commands have run.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::Revision;
use bailiwick_policy::place::Place;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

use super::{assert_refused, change, export, restored, undone};
use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::done;

/// A store, till, user or credential.
#[derive(Clone, PartialEq, Debug)]
struct Object {
    id: String,
    name: String,
    is_active: bool,
    /// The store of a user, or the user of a credential.
    belongs_to: Option<String>,
}

/// Objects by their first names, which a move does not change. A new name only gets longer.
type World = BTreeMap<String, Object>;

#[derive(Clone, Copy, Debug)]
enum Step {
    CreateStore,
    CreateTill,
    CreateUser,
    CreateKey,
    Rename,
    Suspend,
    Resume,
    Move,
    Remove,
    Erase,
    Undo,
}

/// A step, and two choices for its arguments.
type Choice = (Step, Index, Index);

/// A cluster, and what its accepted changes should have led to.
struct History {
    fake: Fake,
    world: World,
    /// The world before and after each change that may be undone.
    changes: Vec<(Revision, World, World)>,
    users: Vec<String>,
    erased: BTreeSet<String>,
    /// The entries as a feed got them, before any later erasure.
    feed: Vec<String>,
}

fn choice() -> impl Strategy<Value = Choice> {
    use Step::*;
    let steps = vec![
        CreateStore,
        CreateTill,
        CreateUser,
        CreateKey,
        Rename,
        Suspend,
        Suspend,
        Resume,
        Move,
        Move,
        Move,
        Move,
        Remove,
        Remove,
        Remove,
        Erase,
        Erase,
        Undo,
        Undo,
        Undo,
    ];
    (proptest::sample::select(steps), any::<Index>(), any::<Index>())
}

fn creations() -> impl Strategy<Value = Vec<Choice>> {
    use Step::*;
    let steps = [[CreateStore; 4], [CreateTill; 4], [CreateUser, CreateUser, CreateKey, CreateKey]];
    Vec::from_iter(
        steps.concat().into_iter().map(|step| (Just(step), any::<Index>(), any::<Index>())),
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn the_commands_and_the_losses_account_for_every_difference(
        start in creations(),
        before in vec(choice(), 0..6),
        after in vec(choice(), 8..30),
        cuts in any::<[Index; 3]>(),
        is_redacted in any::<[bool; 2]>(),
    ) {
        let mut history = History::new();
        start.iter().chain(&before).for_each(|choice| history.take(choice));
        let fake = restored(&history.fake, 50);
        let backup = history.backup();
        let kept = history.feed.len();
        after.iter().for_each(|choice| history.take(choice));

        // The newer file comes first, and overlaps the older one.
        let exported = export(&history.fake);
        let [older, newer] = is_redacted.map(|it| if it { &exported } else { &history.feed });
        let end = cuts[0].index(older.len() + 1);
        let files = [&newer[cuts[1].index(end + 1)..], &older[..end]];
        let report = undone(&fake, &files, "--json").json();

        for repeat in report["repeat"].as_array().expect("a list") {
            done(&fake, &format!("--yes {}", repeat["command"].as_str().expect("text")));
        }
        let losses = report["losses"].as_array().expect("a list").iter();
        let losses = losses.map(|loss| loss["object"].as_str().expect("an ID").to_owned());
        let keys = report["lost_credentials"].as_array().expect("a list").iter();
        let keys = keys.map(|id| format!("credential:{}", id.as_str().expect("an ID")));
        history.assert_explains(&backup, &fake, losses.chain(keys).collect());

        if exported.len() > kept + 1 {
            let missing = kept + cuts[2].index(exported.len() - kept - 1);
            assert_refused(&fake, &[&exported[..missing], &exported[missing + 1..]], "gap");
        }
    }
}

impl History {
    fn new() -> Self {
        let fake = Fake::at(crate::testing::NOW);
        done(&fake, "org create acme --name Acme --owner ada");
        Self {
            feed: export(&fake),
            fake,
            world: World::new(),
            changes: Vec::new(),
            users: Vec::new(),
            erased: BTreeSet::new(),
        }
    }

    /// The world so far, and the users whom a later erasure can concern.
    fn backup(&mut self) -> Backup {
        self.users.retain(|user| !self.erased.contains(user));
        Backup { world: self.world.clone(), users: self.users.clone() }
    }

    /// Runs a step's command, and follows it if the cluster accepts it.
    fn take(&mut self, choice: &Choice) {
        let mut next = self.world.clone();
        let Some(command) = self.plan(choice, &mut next) else { return };
        let revision = self.fake.revision();
        let seen = change(&self.fake, &command);
        assert_ne!(seen.exit, Exit::Usage, "{command}: {}", seen.stderr);
        if self.fake.revision() == revision {
            return;
        }

        let newer = format!("audit list --json --from test.1.{revision}");
        self.feed.extend(done(&self.fake, &newer).stdout.lines().map(str::to_owned));
        let user_after =
            |prefix| command.strip_prefix(prefix)?.split(' ').next().map(str::to_owned);
        self.users.extend(user_after("user create "));
        self.erased.extend(user_after("user erase "));

        let before = std::mem::replace(&mut self.world, next.clone());
        self.changes.push((self.fake.revision(), before, next));
    }

    /// The command of a step, and its effect on the world.
    fn plan(&self, (step, first, second): &Choice, world: &mut World) -> Option<String> {
        let name = format!("n{}", self.fake.revision());
        let pick = |index: &Index, kinds: &[&str]| {
            let all = self.world.iter().filter(|(_, it)| kinds.contains(&it.kind()));
            let all = Vec::from_iter(all.map(|(key, object)| (key.clone(), object.clone())));
            (!all.is_empty()).then(|| index.get(&all).clone())
        };
        let mut create = |id: String, belongs_to: Option<String>| {
            world.insert(
                name.clone(),
                Object { id, name: name.clone(), is_active: true, belongs_to },
            )
        };

        match step {
            Step::CreateStore => {
                create(format!("store:{name}"), None);
                Some(format!("store create {name} --name {name}"))
            }
            Step::CreateTill => {
                // With few codes, tills take each other's IDs.
                let id = format!("{}/t{}", pick(first, &["store"])?.1.code(), second.index(2));
                create(format!("till:{id}"), None);
                Some(format!("till create {id} --name {name}"))
            }
            Step::CreateUser => {
                let store = pick(first, &["store"])?.1.id;
                create(format!("user:{name}"), Some(store.clone()));
                Some(format!("user create {name} --name {name} --place {store}"))
            }
            Step::CreateKey => {
                let user = pick(first, &["user"])?.1;
                create(format!("credential:{name}"), Some(user.id.clone()));
                Some(format!("credential create user {name} --user {}", user.code()))
            }
            Step::Rename => {
                let (key, it) = pick(first, &["store", "till", "user"])?;
                world.get_mut(&key)?.name.push('x');
                Some(format!("{} edit {} --name {}x", it.kind(), it.code(), it.name))
            }
            Step::Suspend => {
                let (key, it) = pick(first, &["store", "till", "user", "credential"])?;
                world.get_mut(&key)?.is_active = false;
                let verb = if it.kind() == "credential" { "revoke" } else { "suspend" };
                Some(format!("{} {verb} {}", it.kind(), it.code()))
            }
            Step::Resume => {
                let (key, it) = pick(first, &["store", "till", "user"])?;
                world.get_mut(&key)?.is_active = true;
                Some(format!("{} resume {}", it.kind(), it.code()))
            }
            Step::Move => {
                let (key, till) = pick(first, &["till"])?;
                let store = pick(second, &["store"])?.1;
                let code = till.id.split_once('/')?.1;
                world.get_mut(&key)?.id = format!("till:{}/{code}", store.code());
                Some(format!("till move {} --to {}", till.code(), store.code()))
            }
            Step::Remove => {
                let it = pick(first, &["store", "till", "user"])?.1;
                remove(world, &it.id);
                let force = if it.kind() == "store" { "--force" } else { "" };
                Some(format!("{} remove {} {force}", it.kind(), it.code()))
            }
            Step::Erase => {
                let is_active = |user: &&String| world.get(*user).is_some_and(|it| it.is_active);
                let former = Vec::from_iter(self.users.iter().filter(|user| !is_active(user)));
                let user = (!former.is_empty()).then(|| first.get(&former))?;
                remove(world, &format!("user:{user}"));
                Some(format!("user erase {user}"))
            }
            Step::Undo => {
                let recent = &self.changes[self.changes.len().saturating_sub(3)..];
                let (revision, before, after) = (!recent.is_empty()).then(|| first.get(recent))?;
                for key in differences(before, after) {
                    world.remove(&key);
                    world.extend(before.get(&key).map(|it| (key, it.clone())));
                }
                Some(format!("undo {revision}"))
            }
        }
    }

    /// Asserts that the commands took away all that was taken away and nothing else, and that the
    /// listed losses are exactly the remaining differences.
    fn assert_explains(&self, backup: &Backup, fake: &Fake, mut listed: BTreeSet<String>) {
        let now = observe(fake, &backup.world);
        for (key, old) in &backup.world {
            let last = self.world.get(key);
            assert!(
                last.is_none() || now.contains_key(key) || old.kind() == "credential",
                "{old:?}"
            );
            let should_be_active = old.is_active && last.is_some_and(|it| it.is_active);
            assert_eq!(now.get(key).is_some_and(|it| it.is_active), should_be_active, "{old:?}");
        }

        let acme = fake.org("acme");
        for user in &backup.users {
            let hash = acme.org.erased_id(&user.parse().expect("an ID"));
            assert_eq!(acme.retired.contains_key(&hash), self.erased.contains(user), "{user}");
        }

        // An erasure renames its user's credentials, so only valid ones are compared.
        let is_compared = |it: &Object| it.kind() != "credential" || it.is_active;
        let compared = |world: &World| {
            World::from_iter(world.clone().into_iter().filter(|(_, it)| is_compared(it)))
        };
        let last = compared(&self.world);
        let id_of = |key: &String| backup.world.get(key).unwrap_or_else(|| &last[key]).id.clone();
        let expected = BTreeSet::from_iter(differences(&compared(&now), &last).iter().map(id_of));
        listed.retain(|id| self.world.values().all(|it| it.id != *id || is_compared(it)));
        assert_eq!(listed, expected, "{now:#?} should be {last:#?}");
    }
}

/// What a restore returns to.
struct Backup {
    world: World,
    /// The current and removed users.
    users: Vec<String>,
}

/// Removes an object and its tills. A store's users lose their place, and a user's keys their use.
fn remove(world: &mut World, id: &str) {
    let tills = format!("{}/", id.replace("store:", "till:"));
    world.retain(|_, it| it.id != id && !it.id.starts_with(&tills));
    for dependant in world.values_mut().filter(|it| it.belongs_to.as_deref() == Some(id)) {
        match dependant.kind() {
            "user" => dependant.belongs_to = None,
            _credential => dependant.is_active = false,
        }
    }
}

fn differences(one: &World, other: &World) -> BTreeSet<String> {
    one.keys().chain(other.keys()).filter(|key| one.get(*key) != other.get(*key)).cloned().collect()
}

/// The objects of a restored cluster, as the oracle describes them.
fn observe(fake: &Fake, backup: &World) -> World {
    let mut world = World::new();
    let mut add = |id: String, name: &str, is_active, belongs_to| {
        let key = name.trim_end_matches('x');
        if backup.contains_key(key) {
            world.insert(
                key.to_owned(),
                Object { id, name: name.to_owned(), is_active, belongs_to },
            );
        }
    };

    let acme = fake.org("acme");
    for store in acme.stores.values() {
        add(format!("store:{}", store.code), store.name.as_str(), store.active, None);
    }
    for till in acme.tills.values() {
        let name = till.name.as_ref().expect("a name").as_str();
        add(format!("till:{}/{}", till.store, till.code), name, till.active, None);
    }
    for user in acme.users.values() {
        let store = user.more().places.first().map(Place::to_string);
        add(format!("user:{}", user.id), user.name.as_str(), user.active, store);
    }
    for key in fake.state.borrow().credentials.values() {
        let user = Some(key.kind.holder().to_string());
        add(format!("credential:{}", key.id), key.id.as_str(), !key.revoked, user);
    }
    world
}

impl Object {
    fn kind(&self) -> &str {
        self.id.split_once(':').expect("a kind").0
    }

    fn code(&self) -> &str {
        self.id.split_once(':').expect("a kind").1
    }
}
