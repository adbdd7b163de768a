//! Random histories by people with all kinds of rights. Nobody gains what the actor couldn't give
//! (UM-4), and nobody loses anything outside the actor's reach. This must hold for every way to
//! make a change: commands, undos, imports and proposals.
//!
//! Each accepted change by somebody who isn't an owner is checked by decisions before and after it,
//! now and at every later moment at which something begins or ends. `CHANGES=1000000 SEED=7` makes
//! a longer run. A failure names the seed that repeats it.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, withdraw};
use bailiwick_fixtures::world::*;
use bailiwick_policy::codec::IdKind;
use bailiwick_policy::command::*;
use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::request::{Ask, Context, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::*;
use bailiwick_policy::index::Index;
use bailiwick_policy::model::admin_module::AdminModule;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::{AuditRow, Outcome};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::state::State;
use bailiwick_policy::temporary_places::settled;
use bailiwick_policy::version::RULES;
use bailiwick_testkit::random::SeededRng;
use sha2::{Digest, Sha256};

use crate::administrators::{Administrator, contains, is_delegated};

pub const USERS: [&str; 8] = ["ann", "adm", "nor", "sam", "sid", "kim", "lee", "max"];
pub const STORES: [&str; 4] = ["north-1", "north-2", "south-1", "south-2"];
pub const PLACES: [&str; 8] = [
    "org",
    "zone:North",
    "zone:North-a",
    "zone:South",
    "concept:Outlet",
    "store:north-1",
    "store:south-1",
    "store:south-2",
];
pub const SCOPES: [&str; 5] = [
    "acme.stock",
    "order.order_read",
    "order.order_manage",
    "wish.wish_manage",
    "wish.wish_readOwn",
];
/// The time of every request: Sunday 2025-06-22, at about 16:07 in London.
pub const ASKED_AT: Tick = Tick(START + 7 * 86_400_000);
/// Actions that a table or a rule can limit, with amounts on both sides of the limits that are drawn.
const ACTIONS: [&str; 5] = [
    "action:refund/issue?resource.amount=20",
    "action:refund/issue?resource.amount=100",
    "action:order/update?resource.amount=100",
    "action:order/update?resource.amount=5000",
    "action:wish/update?resource.amount=5000",
];
const PERMISSIONS: [&str; 3] = [
    "Member Care/Customer Profile:view",
    "Member Care/Customer Profile:edit",
    "Administration/Stores:edit",
];
const CONTROLS: [&str; 4] = ["orders", "stock", "wishes", "order-viewer"];
pub const GROUPS: [&str; 3] = ["pickers", "keepers", "nobody"];
pub const SETS: [&str; 6] = ["care", "desk", "keeper", "landlord", "cataloguer", "integrator"];
const ENDPOINTS: [(&str, &str); 5] = [
    ("GET", "/v2/webhooks"),
    ("GET", "/v2/points/{id}"),
    ("GET", "/v2/points/all"),
    ("POST", "/v2/points"),
    ("PUT", "/v2/stores/config"),
];

/// Acme with people who hold each sub-module of *Administration* somewhere.
pub fn acme() -> World {
    let mut world = people();
    let sub = |sub: AdminModule| (sub.module(), "VCED");
    world.ok(stores(&["south-2"]));
    world.ok(create_set(
        "Keeper",
        &[sub(AdminModule::UserGroups), sub(AdminModule::AccessControls)],
    ));
    world.ok(create_set(
        "Landlord",
        &[sub(AdminModule::Stores), sub(AdminModule::Places), sub(AdminModule::AccessGroups)],
    ));
    world.ok(create_set(
        "Cataloguer",
        &[sub(AdminModule::Catalogue), sub(AdminModule::ScopesAndEntities)],
    ));
    world.ok(create_set(
        "Integrator",
        &[sub(AdminModule::Applications), sub(AdminModule::AccessGroups)],
    ));
    world.ok(Command::CreateControl {
        org: id("acme"),
        name: id("Wishes"),
        description: "".into(),
        audience: None,
        scopes: vec![id("wish.wish_manage")],
    });
    let new = |user: &str, at: &[&str]| user_row(user, at);
    world.ok(put_users(
        PutMode::Create,
        vec![
            new("kim", &["org"]),
            new("lee", &["zone:North", "store:south-1"]),
            new("max", &["concept:Outlet", "zone:South"]),
        ],
    ));
    for (number, user) in ["kim", "lee", "max"].into_iter().enumerate() {
        world.ok(credential(
            &format!("acme-{user}"),
            CredentialKind::User { org: id("acme"), user: id(user) },
            90 + number as u8,
        ));
    }
    for (user, set, at) in [
        ("kim", "Keeper", "org"),
        ("lee", "Landlord", "zone:North"),
        ("max", "Keeper", "zone:South"),
        ("sid", "Cataloguer", "org"),
    ] {
        world.ok(give(user, set, at));
    }
    world.ok(put_users(
        PutMode::Edit,
        vec![UserRow { places: Field::To(places(&["org"])), ..UserRow::new(id("sid")) }],
    ));
    // Only the part of the platform's catalogue that is asked about. With all of it, every question
    // would take longer.
    let mut platform = (*world.state.platform).clone();
    platform.endpoints.clear();
    platform.scopes.retain(|scope| ["order", "wish"].contains(&scope.domain.as_str()));
    platform.domains.retain(|domain| ["order", "wish"].contains(&domain.id.as_str()));
    world.state.put(&Object::Platform(platform.into()));
    world
}

/// For each question at each moment, what is permitted. The key is a line of text and the moment.
pub type Access = BTreeMap<(String, u64), Vec<bool>>;

/// The present, and every later moment at which something begins or ends.
pub fn moments(before: &State, after: &State) -> Vec<Tick> {
    let boundaries = before.moments.iter().chain(&after.moments);
    let later = boundaries.filter(|(moment, id)| *moment > after.clock && !is_paperwork(id));
    let all: BTreeSet<Tick> = later.map(|(moment, _)| *moment).chain([after.clock]).collect();
    all.into_iter().collect()
}

/// Whether an object is a proposal, a schedule or a review, which no decision reads.
fn is_paperwork(id: &ObjectId) -> bool {
    matches!(id, ObjectId::Proposal(..)) || matches!(id.classify(), IdKind::Record(_))
}

/// Returns whether a change could affect a subject. A change of one user or application affects
/// only that one.
fn concerns(changes: &[Delta], subject: &Subject<'_>) -> bool {
    changes.iter().filter_map(Delta::id).any(|id| match id.subject() {
        ObjectId::User(_, user) => *subject == Subject::User(user.as_str()),
        ObjectId::Application(_, application) => {
            *subject == Subject::Application(application.as_str())
        }
        other => !is_paperwork(&other),
    })
}

/// The state at a later moment, with the temporary places that users have then.
fn at_moment(state: &State, clock: Tick) -> State {
    let (org, mut later) = (&state.orgs["acme"], State { clock, ..state.clone() });
    for user in org.users.values() {
        let temporary = org.temporary_places(&user.id);
        if !temporary.is_empty() {
            later.put(&Object::User(settled(user, temporary, clock).0.into()));
        }
    }
    later
}

/// What the people and applications whom some changes concern may do at each store.
pub fn access(state: &State, moments: &[Tick], changes: &[Delta]) -> Access {
    let org = &state.orgs["acme"];
    let users = org.users.keys().map(|id| Subject::User(id.as_str()));
    let applications = org.applications.keys().map(|id| Subject::Application(id.as_str()));
    let subjects = Vec::from_iter(users.chain(applications).filter(|it| concerns(changes, it)));
    if subjects.is_empty() {
        return Access::new();
    }

    let questions = Vec::from_iter(questions().into_iter().map(Question::asked));
    let mut targets = Vec::new();
    for place in STORE_PLACES {
        let context = Context { place: Some(place), ..Context::default() };
        for question in &questions {
            targets.push(question.target(state, "acme", context, || Some(ASKED_AT)));
        }
    }

    let mut all = Access::new();
    for moment in moments {
        let index = Index::build(&at_moment(state, *moment));
        for subject in &subjects {
            let answers = targets.iter().map(|target| {
                let selected = target.select("acme", *subject, |it| decide(&index, it));
                decide(&index, &selected.request).verdict() == Verdict::Permit
            });
            all.insert((subject.to_string(), moment.0), answers.collect());
        }
    }
    all
}

/// What [`access`] asks at each store.
#[derive(Clone, Copy, Debug)]
pub enum Question {
    Scope(&'static str),
    Action(&'static str),
    Permission(&'static str),
    /// A method and a path.
    Call(&'static str, &'static str),
}

impl Question {
    fn asked(self) -> Asked<'static> {
        match self {
            Self::Scope(scope) => Asked::Plain(Ask::Scope { scope }),
            Self::Action(action) => Asked::parse("", action).expect("an action"),
            Self::Permission(permission) => {
                let (module, action) = permission.rsplit_once(':').expect("a permission");
                Asked::Plain(Ask::Module { module, action: id(action) })
            }
            Self::Call(method, path) => Asked::Plain(Ask::Endpoint { method, path }),
        }
    }
}

/// Scopes, actions, permissions and endpoints, in this order.
pub fn questions() -> Vec<Question> {
    let scopes = SCOPES.map(Question::Scope);
    let actions = ACTIONS.map(Question::Action);
    let permissions = PERMISSIONS.map(Question::Permission);
    let calls = CALLS.map(|(method, path)| Question::Call(method, path));
    scopes.into_iter().chain(actions).chain(permissions).chain(calls).collect()
}

const CALLS: [(&str, &str); 5] = [
    ("GET", "/v2/webhooks"),
    ("GET", "/v2/points/7"),
    ("GET", "/v2/points/all"),
    ("POST", "/v2/points"),
    ("PUT", "/v2/stores/config"),
];
pub const STORE_PLACES: [&str; 4] =
    ["store:north-1", "store:north-2", "store:south-1", "store:south-2"];
/// The number of leading questions that scopes and rules decide.
pub const SCOPED: usize = SCOPES.len() + ACTIONS.len();
pub const QUESTIONS: usize = SCOPED + PERMISSIONS.len() + CALLS.len();

/// The zones and concepts that stores, zones and concepts are moved to.
fn entered(changes: &[Delta]) -> Vec<Place> {
    let sites = |object: &Option<Object>| match object {
        Some(Object::Store(store)) => {
            [store.zone.clone().map(Place::Zone), store.concept.clone().map(Place::Concept)]
        }
        Some(Object::Zone(zone)) => [zone.parent.clone().map(Place::Zone), None],
        Some(Object::Concept(concept)) => [concept.parent.clone().map(Place::Concept), None],
        _elsewhere => [None, None],
    };
    let come = |change: &Delta| {
        let left = sites(&change.before);
        sites(&change.after)
            .into_iter()
            .flatten()
            .filter(|place| !left.contains(&Some(place.clone())))
            .collect::<Vec<_>>()
    };
    changes.iter().flat_map(come).collect()
}

/// The same state with every store open. A suspended one is closed to everybody, whatever they hold
/// there.
pub fn with_stores_open(state: &State) -> State {
    let mut open = state.clone();
    for store in state.orgs["acme"].stores.values().filter(|store| !store.active) {
        open.put(&Object::Store(Store { active: true, ..(**store).clone() }.into()));
    }
    open
}

/// Whether a subject has a placed membership at a place. Their home admin may end it.
pub fn is_lent_to(state: &State, subject: &str, place: &Place) -> bool {
    let org = &state.orgs["acme"];
    let Some(user) = subject.strip_prefix("user:") else { return false };
    org.attachments.placed_memberships(&id(user)).iter().any(|it| contains(org, &it.place, place))
}

/// Whether somebody administers anything at each of a user's own places.
fn administers_home(rights: &Administrator<'_>, subject: &str) -> bool {
    let user = &rights.org.users[subject.trim_start_matches("user:")];
    user.more().places.iter().all(|place| rights.administers(place))
}

/// What an actor can give through `may-assign`.
pub struct Assigner {
    /// The state before the change, with the actor in the groups that they may assign.
    pub as_member: State,
    /// The subjects who may gain what the actor has in that state.
    pub assignees: BTreeSet<String>,
}

/// Describes what is wrong with an accepted change by somebody who isn't an owner, if anything.
pub fn fault(before: &State, after: &State, actor: &str, changes: &[Delta]) -> Option<String> {
    fault_with(before, after, actor, changes, None)
}

/// Like [`fault`], for an actor who may assign user groups.
pub fn fault_with(
    before: &State,
    after: &State,
    actor: &str,
    changes: &[Delta],
    assigner: Option<&Assigner>,
) -> Option<String> {
    let moments = moments(before, after);
    let (had, has) = (access(before, &moments, changes), access(after, &moments, changes));
    if had == has {
        return None;
    }
    let rights = Administrator::find(before, actor)?;
    let of_actor = [Delta { before: None, after: Some(Object::User(rights.user.clone().into())) }];
    let access_in = |state: &State| access(&with_stores_open(state), &moments, &of_actor);
    let own = LazyCell::new(|| access_in(before));
    let as_member = LazyCell::new(|| access_in(assigner.map_or(before, |it| &it.as_member)));
    let may_give = |subject: &str, moment: u64, at: usize| {
        let is_assignee = assigner.is_some_and(|it| it.assignees.contains(subject));
        let held: &Access = if is_assignee { &as_member } else { &own };
        held.get(&(format!("user:{actor}"), moment)).is_some_and(|answers| answers[at])
    };
    // A moved store comes within the reach of people at its new place. The actor needs a right
    // there.
    let is_place = |change: &Delta| {
        matches!(change.after, Some(Object::Store(_) | Object::Zone(_) | Object::Concept(_)))
    };
    let moves = changes.iter().any(is_place)
        && entered(changes).iter().all(|place| rights.administers(place));
    let owns = |subject: &str| {
        Administrator::find(before, subject.trim_start_matches("user:"))
            .is_some_and(|rights| rights.is_owner())
    };
    // A user's present admin may take rights that would also apply at a later temporary place.
    let keeps_temporary_places = |subject: &str| {
        let Ok(user) = subject.trim_start_matches("user:").parse() else { return false };
        let [had, has] = [before, after].map(|state| state.orgs["acme"].temporary_places(&user));
        !had.is_empty() && had == has
    };
    // A suspended user also loses the calls that are open to everybody, at any place.
    let is_suspended_elsewhere = |subject: &str, place: &Place| {
        let org = &after.orgs["acme"];
        let user = subject.strip_prefix("user:").and_then(|id| org.users.get(id));
        user.is_some_and(|user| {
            !user.active && !user.more().places.iter().any(|own| contains(org, own, place))
        })
    };
    // An owner holds everything, whatever becomes of an endpoint.
    for ((subject, moment), now) in has.iter().filter(|((subject, _), _)| !owns(subject)) {
        let blank = vec![false; now.len()];
        let old = had.get(&(subject.clone(), *moment)).unwrap_or(&blank);
        for at in (0..now.len()).filter(|at| now[*at] != old[*at]) {
            let (place, question) = (STORE_PLACES[at / QUESTIONS], at % QUESTIONS);
            let what = || format!("{subject} at {place}, question {question}, moment {moment}");
            let place: Place = place.parse().expect("a place");
            // An application may act by privileges and access groups, which users don't hold in
            // that form.
            let by_other_means = subject.starts_with("application:") && question >= SCOPED;
            let given = may_give(subject, *moment, at)
                || by_other_means
                || (moves && rights.administers(&place));
            // A call that is open to everybody is permitted without regard to the place, even if
            // its store was removed. Nobody gains anything at such a place.
            let is_there = place.is_known(&after.orgs["acme"]);
            if now[at] && !given && is_there {
                return Some(format!("{} gains what `{actor}` doesn't hold", what()));
            }
            let is_later_elsewhere = *moment > after.clock.0 && keeps_temporary_places(subject);
            let is_elsewhere = is_later_elsewhere
                || is_suspended_elsewhere(subject, &place)
                || (is_lent_to(before, subject, &place) && administers_home(&rights, subject));
            // A removed store has no administrator, so such a call is judged at the others.
            let was_there = place.is_known(&before.orgs["acme"]);
            if old[at] && was_there && !rights.administers(&place) && !is_elsewhere {
                return Some(format!("{} loses it by `{actor}`, who has no right there", what()));
            }
        }
    }
    None
}

pub fn pick<'a>(rng: &mut SeededRng, all: &[&'a str]) -> &'a str {
    rng.choose(all).copied().unwrap_or_default()
}

pub fn bounds(rng: &mut SeededRng, now: u64) -> Bounds {
    let moment = |rng: &mut SeededRng| {
        rng.one_in(3).then(|| Tick(now + 3_600_000 * (1 + rng.below(4) as u64)))
    };
    let (from, until) = (moment(rng), moment(rng));
    if from.is_some() && until <= from {
        Bounds { not_before: from, not_after: None }
    } else {
        Bounds { not_before: from, not_after: until }
    }
}

pub fn at(rng: &mut SeededRng) -> Vec<Place> {
    let count = rng.below(3);
    (0..count).map(|_| pick(rng, &PLACES).parse().expect("a place")).collect()
}

pub fn verb(rng: &mut SeededRng) -> Verb {
    [Verb::Add, Verb::Add, Verb::Remove, Verb::Set][rng.below(4)]
}

/// Draws a command of any kind that can transfer rights.
pub fn draw_command(rng: &mut SeededRng, world: &World, rows: &[AuditRow], number: u64) -> Command {
    let org = || id::<OrgCode>("acme");
    let now = world.now;
    match rng.below(26) {
        0 | 1 => draw_control_assignment(rng, now),
        2 | 3 => draw_membership(rng, now),
        4 | 5 => draw_set_assignment(rng, now),
        6 => Command::EditControl {
            org: org(),
            control: pick(rng, &CONTROLS).into(),
            name: None,
            description: None,
            verb: verb(rng),
            scopes: vec![draw_scope(rng)],
            audience: None,
        },
        7 => Command::CreateControl {
            org: org(),
            name: id(&format!("New {number}")),
            description: "".into(),
            audience: None,
            scopes: vec![draw_scope(rng)],
        },
        8 => forced(ObjectId::Control(org(), id(pick(rng, &CONTROLS)))),
        9 => forced(ObjectId::UserGroup(org(), id(pick(rng, &GROUPS)))),
        10 => draw_store_move(rng),
        11 => zones(&[(
            pick(rng, &["North", "North-a", "South"]),
            pick(rng, &["North", "South", ""]),
        )]),
        12 => draw_endpoint(rng),
        13 => {
            let (method, path) = rng.choose(&ENDPOINTS).copied().unwrap_or_default();
            remove(ObjectId::Endpoint(
                org(),
                id(&format!("{method} {}", path.replace("{id}", "{}"))),
            ))
        }
        14 => Command::EditApplication {
            org: org(),
            application: id("erp"),
            name: None,
            group: if rng.one_in(2) {
                Field::To(pick(rng, &["POS", "Admin"]).into())
            } else {
                Field::Keep
            },
            scopes: Some(vec![draw_scope(rng)]),
            source: Field::Keep,
            external: None,
        },
        15 => allocate(&[pick(rng, &STORES)], Some(pick(rng, &["POS", "Admin"]))),
        16 => {
            let target = store_id(pick(rng, &STORES));
            if rng.one_in(2) { suspend(target) } else { resume(target) }
        }
        17 => put_users(
            PutMode::Create,
            vec![user_row(&format!("new-{number}"), &[pick(rng, &PLACES)])],
        ),
        18 => edit_set(
            pick(rng, &SETS),
            &[("Member Care/Customer Profile", pick(rng, &["V", "VE", "E"]))],
        ),
        19 => forced(store_id(pick(rng, &STORES))),
        20 => put_users(
            PutMode::Edit,
            vec![UserRow { places: Field::To(at(rng)), ..UserRow::new(id(pick(rng, &USERS))) }],
        ),
        21 => draw_forged_undo(rng, world),
        _undo => {
            let latest = rows.iter().rev().take(12).collect::<Vec<_>>();
            latest
                .get(rng.below(latest.len()))
                .map_or_else(|| default(Some("POS")), |row| undo(row))
        }
    }
}

fn draw_scope(rng: &mut SeededRng) -> ScopeId {
    id(pick(rng, &SCOPES))
}

fn draw_control_assignment(rng: &mut SeededRng, now: u64) -> Command {
    let assign =
        Assign { bounds: bounds(rng, now), ..Assign::new(pick(rng, &CONTROLS)).at(at(rng)) };
    let verb = verb(rng);
    let assign = if verb == Verb::Remove { Assign::new(&*assign.bundle.0) } else { assign };
    Command::AssignControls {
        org: id("acme"),
        group: pick(rng, &GROUPS).into(),
        verb,
        controls: vec![assign],
        users: Vec::new(),
    }
}

fn draw_membership(rng: &mut SeededRng, now: u64) -> Command {
    let verb = verb(rng);
    let bounds = if verb == Verb::Remove { Bounds::ALWAYS } else { bounds(rng, now) };
    Command::AssignMembers {
        org: id("acme"),
        group: pick(rng, &GROUPS).into(),
        verb,
        users: vec![id(pick(rng, &USERS))],
        bounds,
        applications: Vec::new(),
    }
}

fn draw_set_assignment(rng: &mut SeededRng, now: u64) -> Command {
    let assign = Assign { bounds: bounds(rng, now), ..Assign::new(pick(rng, &SETS)).at(at(rng)) };
    let user = id(pick(rng, &USERS));
    let verb = verb(rng);
    let bounds = if verb == Verb::Remove { Bounds::ALWAYS } else { assign.bounds };
    Command::AssignSets {
        org: id("acme"),
        user,
        verb,
        sets: vec![Assign { bounds, ..assign }],
        permissions: Vec::new(),
    }
}

fn draw_store_move(rng: &mut SeededRng) -> Command {
    let zone = [
        Field::Keep,
        Field::Clear,
        Field::To(id("North")),
        Field::To(id("North-a")),
        Field::To(id("South")),
    ];
    let concept = [Field::Keep, Field::Clear, Field::To(id("Outlet"))];
    let row = StoreRow {
        zone: rng.choose(&zone).cloned().unwrap_or_default(),
        concept: rng.choose(&concept).cloned().unwrap_or_default(),
        ..StoreRow::new(id(pick(rng, &STORES)))
    };
    put_stores(PutMode::Edit, vec![row])
}

fn draw_endpoint(rng: &mut SeededRng) -> Command {
    let (method, path) = rng.choose(&ENDPOINTS).copied().unwrap_or_default();
    let scopes = (0..rng.below(3)).map(|_| draw_scope(rng)).collect();
    let row = EndpointRow {
        open: rng.one_in(4).then(|| rng.one_in(2)),
        scopes: if rng.one_in(2) { Field::To(scopes) } else { Field::Keep },
        all_scopes: rng.one_in(4).then(|| rng.one_in(2)),
        permissions: if rng.one_in(4) {
            Field::To(vec![id(pick(rng, &PERMISSIONS))])
        } else {
            Field::Keep
        },
        ..endpoint_row(method, path, "")
    };
    put_endpoints(PutMode::Import, vec![row])
}

/// Draws an undo whose changes no command would make.
fn draw_forged_undo(rng: &mut SeededRng, world: &World) -> Command {
    let control = world.acme_state().controls.values().nth(rng.below(4)).cloned();
    let group = world.acme_state().user_groups.values().nth(rng.below(3)).cloned();
    let (Some(control), Some(group)) = (control, group) else { return default(None) };

    let filled = Control { scopes: vec![draw_scope(rng)].into(), ..(*control).clone() };
    let grant = ControlGrant {
        control: filled.id.clone(),
        places: Vec::new(),
        bounds: bounds(rng, world.now),
    };
    let given = UserGroup { controls: vec![grant].into(), ..(*group).clone() };

    let objects = [Object::Control(filled.into()), Object::UserGroup(given.into())];
    let changes =
        objects.map(|after| Delta { before: world.state.get(&after.id()), after: Some(after) });
    Command::Revert { of: Revision(1), changes: changes.to_vec() }
}

/// Plays a history. Returns the number of accepted changes by people who aren't owners, and all
/// accepted changes.
fn play(mut world: World, seed: u64, steps: usize) -> (usize, Vec<AuditRow>) {
    let mut rng = SeededRng::new(seed);
    let (mut rows, mut judged) = (Vec::new(), 0);
    for step in 0..steps {
        let mut actor = pick(&mut rng, &USERS);
        let command = draw_command(&mut rng, &world, &rows, step as u64);
        // In one of eight cases the command is proposed, and approved by another person.
        let proposed = rng.one_in(8);
        let before = world.state.clone();
        let sent = if proposed { propose(command.clone()) } else { command.clone() };
        let mut executed = world.try_as(by(&format!("acme-{actor}")), sent);
        if proposed {
            let proposal = world.acme_state().proposals.keys().next().copied();
            if let Some(proposal) = proposal {
                let approver = pick(&mut rng, &USERS);
                let intent = world
                    .acme_state()
                    .attachments
                    .intent(&ObjectId::Proposal(id("acme"), proposal));
                let is_request = intent.is_some_and(|intent| intent.is_request);
                executed = world.try_as(by(&format!("acme-{approver}")), approve(proposal));
                if matches!(executed.outcome, Outcome::Rejected(_)) {
                    world.ok_as(by(&format!("acme-{actor}")), withdraw(proposal));
                } else if is_request {
                    // A request is made with its approver's rights alone.
                    actor = approver;
                }
            }
        }
        let Some(row) = executed.row else { continue };
        if is_delegated(&before, actor)
            && !matches!(row.changes.as_slice(), [Delta { after: Some(Object::Proposal(_)), .. }])
        {
            judged += 1;
            if let Some(fault) = fault(&before, &world.state, actor, &row.changes) {
                unreachable!("seed {seed}, step {step}: {fault}\nby {command:?}");
            }
        }
        rows.push(row);
    }
    (judged, rows)
}

/// A log of cluster version 1 holds only commands, so all builds must plan the same objects.
#[test]
fn version_1_plans_the_recorded_changes() {
    const RECORDED: (u32, &str) = (15, "24e955bb45c6584a");
    let mut hash = Sha256::new();
    for seed in 1..=3 {
        let (_judged, rows) = play(acme().at_version_1(), seed, 200);
        rows.iter().for_each(|row| {
            hash.update(rmp_serde::to_vec_named(&row.changes).expect("plain data"))
        });
    }
    let planned: String =
        hash.finalize().iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(
        (RULES, planned.as_str()),
        RECORDED,
        "the same commands now produce different changes at cluster version 1: make the new rule \
         test `replays_version_1`. Record a new hash only if this test's commands changed"
    );
}

/// Proposals wait while other changes are made, so that approvals have to merge. An approval must
/// stay within the proposer's rights, and change only objects that the proposal would have changed.
#[test]
fn um_4_delayed_approvals_change_only_what_was_proposed() {
    let (mut approved, mut merged) = (0, 0);
    for seed in 1..=3 {
        let (mut rng, mut world) = (SeededRng::new(seed), acme());
        let mut pending = VecDeque::new();
        for step in 0..400 {
            let command = draw_command(&mut rng, &world, &[], step);
            if matches!(command, Command::Remove { .. } | Command::Suspend { .. }) {
                continue;
            }
            let actor = if rng.one_in(2) { "ann" } else { pick(&mut rng, &USERS) };
            let credential = by(&format!("acme-{actor}"));
            let Some(direct) = world.clone().try_as(credential.clone(), command.clone()).row else {
                continue;
            };
            if rng.one_in(2) {
                world.try_as(credential, command);
            } else if let Some(row) = world.try_as(credential, propose(command)).row {
                pending.push_back((row.request_id, actor, direct));
            }
            if pending.len() < 8 {
                continue;
            }
            let (proposal, actor, direct) = pending.pop_front().expect("a proposal");
            let before = world.state.clone();
            let executed = world.try_as(operator(), approve(proposal));
            let (Some(row), Outcome::Committed { warnings, .. }) = (executed.row, executed.outcome)
            else {
                continue;
            };
            approved += 1;
            merged += usize::from(warnings.iter().any(|text| text.contains("proposed difference")));
            if is_delegated(&before, actor) {
                let fault = fault(&before, &world.state, actor, &row.changes);
                assert_eq!(fault, None, "seed {seed}, step {step}");
            }
            let proposed: Vec<_> = direct.changes.iter().map(Delta::id).collect();
            for change in row.changes.iter().filter(|change| change.after.is_some()) {
                let is_edit = change.before.is_some();
                assert!(!is_edit || proposed.contains(&change.id()), "seed {seed}, step {step}");
            }
        }
    }
    assert!(approved >= 50 && merged >= 3, "{approved} approvals, {merged} of them merged");
}

/// The number of changes to judge, and the first seed.
#[expect(clippy::disallowed_methods, reason = "the caller chooses the length of a run")]
pub fn run_length(changes: u64) -> (usize, u64) {
    let number = |name: &str, default: u64| {
        std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
    };
    (number("CHANGES", changes) as usize, number("SEED", 1))
}

#[test]
fn um_4_no_history_gives_or_takes_more_than_its_actor_may() {
    let (wanted, first) = run_length(60);
    let mut judged = 0;
    for seed in first.. {
        judged += play(acme(), seed, 200).0;
        if judged >= wanted {
            break;
        }
        assert!(seed < first + 50 + wanted as u64, "only {judged} changes were accepted");
    }
    println!("{judged} changes judged, from seed {first} on");
}
