//! Users and applications: 5,000 stores in a hundred zones, 20,000 tills, 3,000 users of whom every
//! tenth has fifty assignments, 200 applications, 300 bundles, 600 scopes.

use std::hint::black_box;
use std::sync::Arc;

use bailiwick_policy::access::{Class, Level};
use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::ids::ScopeId;
use bailiwick_policy::index::Index;
use bailiwick_policy::object::*;
use bailiwick_policy::path::template;
use bailiwick_policy::permission::{Action, Actions, ModuleGrant};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::platform::{
    Domain, Module, Platform, PlatformEndpoint, PlatformRole, PlatformScope, Privilege,
    PrivilegeKind, ScopeLevel,
};
use bailiwick_policy::report::what_can::what_can;
use bailiwick_policy::state::State;

use crate::{
    Fallible, Figures, ORG, Xorshift, clock_cost, code, named, noted, percentiles, timed, world,
};

pub const STORES: usize = 5_000;
const TILLS_PER_STORE: usize = 4;
const ZONES: usize = 100;
const USERS: usize = 3_000;
const APPLICATIONS: usize = 200;
const CONTROLS: usize = 100;
const SETS: usize = 150;
const ROLES: usize = 50;
const DOMAINS: usize = 30;
const ENTITIES: usize = 150;
const MODULES: usize = 40;
const PRIVILEGES: usize = 60;

/// All of it, each answer compared with the reference first.
pub fn measure(samples: usize) -> Fallible<Figures> {
    let mut figures = Figures::new();
    let mut rng = Xorshift(11);
    let state = people(&mut rng)?;
    let (index, took) = timed(|| Index::build(&state));
    figures.push(("people: build", "ms", took.as_secs_f64() * 1e3));
    let asks = asks(&mut rng);
    let clock = clock_cost();
    for (name, kind) in [
        ("user, endpoint by scope", Kind::Endpoint),
        ("user, module at a place", Kind::Module),
        ("user, module, no place", Kind::Anywhere),
        ("application, endpoint", Kind::Application),
    ] {
        let (mut took, mut permitted) = (Vec::new(), 0usize);
        for sample in 0..samples {
            // Fresh in the cache, like what was just read from a connection.
            let Some(asked) = asks.get(rng.below(asks.len())).cloned() else { break };
            let request = asked.request(kind);
            if sample < 200 && decide(&index, &request) != evaluate::decide(&state, &request) {
                return Err(format!("answers differ for {request:?}").into());
            }
            let (decision, one) = timed(|| decide(black_box(&index), black_box(&request)));
            permitted += usize::from(decision.verdict() == Verdict::Permit);
            took.push(one.saturating_sub(clock));
        }
        let (p50, p99) = percentiles(&mut took);
        figures.push((named(name, "p50"), "ns", p50));
        figures.push((named(name, "p99"), "ns", p99));
        figures.push((
            named(name, "permitted"),
            "%",
            100.0 * permitted as f64 / took.len().max(1) as f64,
        ));
        noted::measure(&mut figures, name, &index, asks.iter().map(|asked| asked.request(kind)))?;
    }
    let mut what = Vec::new();
    for asked in asks.iter().take(300) {
        let (can, took) =
            timed(|| what_can(&state, &index, ORG, Subject::User(&asked.user), Context::default()));
        black_box(can.permissions.len());
        what.push(took);
    }
    let (p50, p99) = percentiles(&mut what);
    figures.push(("what-can of a user p50", "us", p50 / 1e3));
    figures.push(("what-can of a user p99", "us", p99 / 1e3));
    publishes(&mut figures, &state, &index)?;
    Ok(figures)
}

/// What advancing takes for changes that touch one person, many, and all.
fn publishes(figures: &mut Figures, state: &State, index: &Index) -> Fallible<()> {
    use bailiwick_policy::object::Delta;
    let org = state.orgs.get(ORG).ok_or("no org")?;
    let mut several = |name: &'static str, object: Object| {
        let change = Delta { before: state.get(&object.id()), after: Some(object) };
        let mut state = state.clone();
        state.apply(&change);
        let once = |_| {
            let mut next = index.clone();
            timed(|| next.apply(&state, std::slice::from_ref(&change))).1
        };
        let mut took: Vec<_> = (0..20).map(once).collect();
        figures.push((name, "us", percentiles(&mut took).0 / 1e3));
    };

    several(
        "publish a user p50",
        Object::User(org.users.values().next().ok_or("no user")?.clone()),
    );

    // The index ignores an edit that leaves a set's grants as they are.
    let mut set = PermissionSet::clone(org.sets.values().next().ok_or("no set")?);
    Arc::make_mut(&mut set.grants).pop();
    several("publish a permission set p50", Object::Set(Arc::new(set)));

    let scope = Scope {
        org: ORG.parse()?,
        id: "tenant.own".parse()?,
        description: "".into(),
        own: false,
        meta: Meta::default(),
    };
    several("publish a scope p50", Object::Scope(Arc::new(scope)));
    Ok(())
}

#[derive(Clone, Copy)]
enum Kind {
    Endpoint,
    Module,
    Anywhere,
    Application,
}

/// The text of requests.
#[derive(Clone)]
struct Asked {
    user: String,
    application: String,
    path: String,
    platform_path: String,
    module: String,
    place: String,
}

impl Asked {
    fn request(&self, kind: Kind) -> Request<'_> {
        let context = Context { place: Some(&self.place), ..Context::default() };
        let user = Subject::User(&self.user);
        let module = Ask::Module { module: &self.module, action: Action::View };
        let (subject, ask, context) = match kind {
            Kind::Endpoint => (user, Ask::Endpoint { method: "GET", path: &self.path }, context),
            Kind::Module => (user, module, context),
            Kind::Anywhere => (user, module, Context::default()),
            Kind::Application => (
                Subject::Application(&self.application),
                Ask::Endpoint { method: "GET", path: &self.platform_path },
                Context::default(),
            ),
        };
        Request { org: ORG, subject, ask, context }
    }
}

fn asks(rng: &mut Xorshift) -> Vec<Asked> {
    let one = |_| Asked {
        user: format!("user-{}", 10 * rng.below(USERS / 10)),
        application: format!("application-{}", rng.below(APPLICATIONS)),
        path: format!("/entities/e{}/{}", rng.below(ENTITIES), rng.below(1_000_000)),
        platform_path: format!("/ccadmin/v1/things{}/{}", rng.below(PRIVILEGES), rng.below(1_000)),
        module: format!("Area {}/Part", rng.below(MODULES)),
        place: format!("store:{}", code(rng.below(STORES))),
    };
    (0..20_000).map(one).collect()
}

fn catalogue() -> Fallible<Platform> {
    let mut platform = Platform { version: 1, ..Platform::default() };
    for at in 0..DOMAINS {
        platform
            .domains
            .push(Domain { id: format!("d{at}").parse()?, name: format!("Domain {at}").parse()? });
    }
    for at in 0..ENTITIES {
        for level in ScopeLevel::ALL {
            let (domain, entity) = (format!("d{}", at % DOMAINS), format!("e{at}"));
            platform.scopes.push(PlatformScope {
                id: format!("{domain}.{entity}{}", level.suffix()).parse()?,
                domain: domain.parse()?,
                entity: entity.parse()?,
                level,
                description: "".into(),
                implies: Vec::new(),
            });
        }
    }
    platform.scopes.sort_by(|left, right| left.id.cmp(&right.id));
    for at in 0..MODULES {
        platform
            .modules
            .push(Module { id: format!("Area {at}/Part").parse()?, offered: Actions::all() });
    }
    platform.modules.sort_by(|left, right| left.id.cmp(&right.id));
    for at in 0..PRIVILEGES {
        let id = format!("privilege-{at}");
        platform.privileges.push(Privilege {
            id: id.parse()?,
            description: "".into(),
            kind: PrivilegeKind::Application,
        });
        let shape = template(&format!("/ccadmin/v1/things{at}/{{id}}"))?;
        platform.endpoints.push(PlatformEndpoint {
            id: format!("GET {}", shape.canonical).parse()?,
            template: shape.shown.into(),
            endpoint_privilege: None,
            privileges: vec![id.parse()?],
            by_type: false,
        });
    }
    platform.privileges.sort_by(|left, right| left.id.cmp(&right.id));
    let rights = vec!["privilege-0".parse()?, "privilege-1".parse()?];
    platform.roles.push(PlatformRole {
        id: "advanced".parse()?,
        name: "Advanced".parse()?,
        description: "".into(),
        rights,
        internal: false,
    });
    Ok(platform)
}

fn people(rng: &mut Xorshift) -> Fallible<State> {
    let mut state = world(STORES)?;
    let platform = catalogue()?;
    let scopes: Vec<_> = platform.scopes.iter().map(|scope| scope.id.clone()).collect();
    state.put(&Object::Platform(Arc::new(platform)));

    add_zones_and_tills(&mut state, rng)?;
    add_endpoints(&mut state)?;
    add_controls_and_user_groups(&mut state, rng, &scopes)?;
    add_permission_sets(&mut state, rng)?;
    add_roles(&mut state, rng)?;
    add_users(&mut state, rng)?;
    add_applications(&mut state, rng, &scopes)?;
    Ok(state)
}

/// Adds the zones, and gives each store a random zone and more tills.
fn add_zones_and_tills(state: &mut State, rng: &mut Xorshift) -> Fallible<()> {
    for at in 0..ZONES {
        let parent = if at < 10 { None } else { Some(format!("zone-{}", at % 10).parse()?) };
        state.put(&Object::Zone(Arc::new(Zone {
            org: ORG.parse()?,
            code: format!("zone-{at}").parse()?,
            name: "a zone".parse()?,
            parent,
            meta: Meta::default(),
            suspended: false,
        })));
    }

    let stores: Vec<_> = state.orgs.get(ORG).ok_or("no org")?.stores.values().cloned().collect();
    for store in stores {
        let mut store = (*store).clone();
        store.zone = Some(format!("zone-{}", rng.below(ZONES)).parse()?);
        for till in 2..=TILLS_PER_STORE {
            state.put(&Object::Till(Arc::new(Till {
                org: ORG.parse()?,
                store: store.code.clone(),
                code: format!("till-{till}").parse()?,
                name: None,
                active: true,
                meta: Meta::default(),
            })));
        }
        state.put(&Object::Store(Arc::new(store)));
    }
    Ok(())
}

fn add_endpoints(state: &mut State) -> Fallible<()> {
    for at in 0..ENTITIES {
        let shape = template(&format!("/entities/e{at}/{{id}}"))?;
        let scope = |suffix: &str| format!("d{}.e{at}{suffix}", at % DOMAINS).parse();
        let routes = Routes {
            scopes: vec![scope("_manage")?, scope("_read")?],
            instance: true,
            ..Routes::default()
        };
        state.put(&Object::Endpoint(Arc::new(Endpoint {
            org: ORG.parse()?,
            id: format!("GET {}", shape.canonical).parse()?,
            method: "GET".into(),
            template: shape.shown.into(),
            matchable: true,
            name: None,
            resource: None,
            class: Class::Data,
            level: Level::Read,
            meta: Meta::default(),
            routes: Some(Arc::new(routes)),
        })));
    }
    Ok(())
}

/// Adds the access controls, each with a user group that holds it.
fn add_controls_and_user_groups(
    state: &mut State,
    rng: &mut Xorshift,
    scopes: &[ScopeId],
) -> Fallible<()> {
    for at in 0..CONTROLS {
        let mut held: Vec<_> =
            (0..20).filter_map(|_| scopes.get(rng.below(scopes.len())).cloned()).collect();
        held.sort();
        held.dedup();
        state.put(&Object::Control(Arc::new(Control {
            org: ORG.parse()?,
            id: format!("control-{at}").parse()?,
            name: format!("Control {at}").parse()?,
            description: "".into(),
            audience: None,
            scopes: Arc::new(held),
            meta: Meta::default(),
        })));

        let control = format!("control-{at}").parse()?;
        let places = if at % 3 == 0 { vec![place(rng, 0)?] } else { Vec::new() };
        state.put(&Object::UserGroup(Arc::new(UserGroup {
            org: ORG.parse()?,
            id: format!("group-{at}").parse()?,
            name: format!("Users {at}").parse()?,
            description: "".into(),
            audience: Audience::Employee,
            controls: Arc::new(vec![ControlGrant { control, places, bounds: Bounds::ALWAYS }]),
            meta: Meta::default(),
        })));
    }
    Ok(())
}

fn add_permission_sets(state: &mut State, rng: &mut Xorshift) -> Fallible<()> {
    for at in 0..SETS {
        let mut grants = Vec::new();
        for _ in 0..8 {
            let actions = Actions::from_bits_truncate(1 + rng.below(31) as u8);
            grants.push(ModuleGrant {
                module: format!("Area {}/Part", rng.below(MODULES)).parse()?,
                actions,
            });
        }
        grants.sort();
        grants.dedup_by(|left, right| left.module == right.module);

        state.put(&Object::Set(Arc::new(PermissionSet {
            org: ORG.parse()?,
            id: format!("set-{at}").parse()?,
            name: format!("Set {at}").parse()?,
            description: "".into(),
            grants: Arc::new(grants),
            meta: Meta::default(),
        })));
    }
    Ok(())
}

fn add_roles(state: &mut State, rng: &mut Xorshift) -> Fallible<()> {
    for at in 0..ROLES {
        let mut rights = Vec::new();
        for _ in 0..6 {
            rights.push(format!("privilege-{}", rng.below(PRIVILEGES)).parse()?);
        }
        rights.sort();

        state.put(&Object::Role(Arc::new(Role {
            org: ORG.parse()?,
            id: format!("role-{at}").parse()?,
            name: format!("Role {at}").parse()?,
            description: "".into(),
            rights: Arc::new(rights),
            meta: Meta::default(),
        })));
    }
    Ok(())
}

fn add_users(state: &mut State, rng: &mut Xorshift) -> Fallible<()> {
    for at in 0..USERS {
        let (groups, sets) = if at % 10 == 0 { (20, 30) } else { (2, 3) };
        let mut more = UserMore { places: vec![Place::Org], ..UserMore::default() };
        if at % 20 == 0 {
            more.places = (0..10).map(|_| place(rng, 0)).collect::<Fallible<_>>()?;
        }

        let first = rng.below(CONTROLS);
        for of in 0..groups {
            more.groups.push(Membership {
                group: format!("group-{}", (first + of) % CONTROLS).parse()?,
                bounds: Bounds::ALWAYS,
            });
        }
        for _ in 0..sets {
            let places = vec![place(rng, 1)?, place(rng, 2)?];
            more.sets.push(SetGrant {
                set: format!("set-{}", rng.below(SETS)).parse()?,
                places,
                bounds: Bounds::ALWAYS,
            });
        }
        more.places.sort();
        more.groups.sort();
        more.sets.sort();

        let user = User {
            org: ORG.parse()?,
            id: format!("user-{at}").parse()?,
            name: format!("User {at}").parse()?,
            user_type: UserType::Standard,
            active: true,
            meta: Meta::default(),
            more: None,
        };
        state.put(&Object::User(Arc::new(user.with_more(more))));
    }
    Ok(())
}

fn add_applications(state: &mut State, rng: &mut Xorshift, scopes: &[ScopeId]) -> Fallible<()> {
    for at in 0..APPLICATIONS {
        let mut roles = Vec::new();
        for _ in 0..4 {
            roles.push(RoleGrant {
                role: format!("role-{}", rng.below(ROLES)).parse()?,
                bounds: Bounds::ALWAYS,
            });
        }
        roles.sort();
        roles.dedup();

        state.put(&Object::Application(Arc::new(Application {
            org: ORG.parse()?,
            id: format!("application-{at}").parse()?,
            name: format!("Application {at}").parse()?,
            kind: ApplicationType::Application,
            active: true,
            roles: Arc::new(roles),
            inert_roles: Arc::default(),
            scopes: Arc::new(scopes.iter().skip(at).step_by(37).cloned().collect()),
            group: None,
            source: None,
            external: false,
            meta: Meta::default(),
        })));
    }
    Ok(())
}

/// A zone, and now and then a store.
fn place(rng: &mut Xorshift, salt: usize) -> Fallible<Place> {
    if (rng.below(4) + salt).is_multiple_of(3) {
        return Ok(Place::Store(code(rng.below(STORES)).parse()?));
    }
    Ok(Place::Zone(format!("zone-{}", rng.below(ZONES)).parse()?))
}
