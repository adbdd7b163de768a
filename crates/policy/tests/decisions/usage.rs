//! The records of used grants. Every permit rests on a grant, every grant is listed, and without
//! the grant the permit is gone.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::empty_state;
use bailiwick_policy::access::{Class, Level, Levels};
use bailiwick_policy::decide::request::{Ask, Context, Decision, Request, Subject, Verdict};
use bailiwick_policy::decide::{decide, decide_noting, evaluate};
use bailiwick_policy::ids::*;
use bailiwick_policy::index::Index;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::*;
use bailiwick_policy::permission::{Action, Actions, ModuleGrant};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::platform::{Module, Platform, PlatformEndpoint, Privilege, PrivilegeKind};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::{RecentUses, Used, listed, unknown_kind, used_by};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

fn all(state: &State, org: &str) -> Vec<Used> {
    state
        .orgs
        .get(org)
        .map(|org| listed(state, org, None, None, usize::MAX).grants)
        .unwrap_or_default()
}

proptest! {
    /// A permit names the grants that it rests on, and a denial names none. All named grants are in
    /// the org's list.
    #[test]
    fn no_use_is_lost(state in state(), questions in vec(question(), 1..12), inquiries in vec(inquiry(), 1..12)) {
        let listed: BTreeSet<String> = ORGS.iter().flat_map(|org| all(&state, org)).map(|used| used.key()).collect();
        for request in questions.iter().map(Question::request).chain(inquiries.iter().map(Inquiry::request)) {
            let used = used_by(&state, &request);
            let permitted = evaluate::decide(&state, &request).verdict() == Verdict::Permit;
            prop_assert_eq!(!used.is_empty(), permitted, "{:?} {:?}", request, used);
            for grant in &used {
                prop_assert!(listed.contains(&grant.key()), "{} is used by {:?}, and not listed", grant, request);
            }
        }
    }

    /// The pages together are the list, whatever their size: in the order of the keys, and with
    /// each grant once. This holds for filtered lists too.
    #[test]
    fn pages_are_the_list(state in state(), rows in 1usize..7, object in prop::sample::select(&["user:bob", "access-group:POS", "role:custom", "store:s"][..])) {
        let org = state.orgs.get("acme").unwrap();
        for of in [None, Some(object)] {
            let whole = listed(&state, org, of, None, usize::MAX);
            let keys: Vec<String> = whole.grants.iter().map(Used::key).collect();
            prop_assert!(!whole.more && keys.is_sorted_by(|a, b| a < b), "{:?}", keys);
            // The places of an access control or a membership are not part of its grant.
            let is_placed = |used: &Used| matches!(used, Used::Control(..) | Used::Membership(..)) && object.starts_with("store:");
            prop_assert!(whole.grants.iter().all(|used| of.is_none_or(|object| used.touches(object) || is_placed(used))));
            let (mut paged, mut after): (Vec<String>, Option<String>) = (Vec::new(), None);
            loop {
                let page = listed(&state, org, of, after.as_deref(), rows);
                prop_assert!(page.grants.len() == rows || !page.more);
                paged.extend(page.grants.iter().map(Used::key));
                after = page.grants.last().map(Used::key);
                if !page.more {
                    break;
                }
            }
            prop_assert_eq!(&paged, &keys);
        }
    }

    /// Noting uses doesn't change an answer, and [`RecentUses`] never mistakes a request for one
    /// that rests on other grants.
    #[test]
    fn what_the_sieve_holds_back_is_credited_already(state in state(), questions in vec(question(), 1..30), inquiries in vec(inquiry(), 1..30)) {
        let index = Index::build(&state);
        let recent_uses = RecentUses::new(11);
        let mut credited: BTreeSet<(String, String)> = BTreeSet::new();
        for request in questions.iter().map(Question::request).chain(inquiries.iter().map(Inquiry::request)) {
            let (decision, new) = decide_noting(&index, &request, &recent_uses);
            prop_assert_eq!(decision, decide(&index, &request));
            if decision.verdict() != Verdict::Permit {
                continue;
            }
            let used = used_by(&state, &request).into_iter().map(|used| (request.org.to_owned(), used.key()));
            if new {
                credited.extend(used);
            } else {
                let lost: Vec<_> = used.filter(|used| !credited.contains(used)).collect();
                prop_assert!(lost.is_empty(), "{:?} was held back, and uses {:?}", request, lost);
            }
        }
    }
}

/// The state after one grant was revoked, or `None` if it can't be revoked by itself.
fn without(state: &State, code: &str, grant: &Used) -> Option<State> {
    let org: &OrgState = state.orgs.get(code)?;
    let object = match grant {
        Used::Allocation(_, store) => Object::Store(Arc::new(Store {
            group: None,
            observe: false,
            ..(**org.stores.get(store)?).clone()
        })),
        Used::Default(_) => Object::Org(Arc::new(Org {
            default_group: None,
            default_observe: false,
            ..(*org.org).clone()
        })),
        Used::Cell(group, resource, class, level) => {
            let mut group = (**org.groups.get(group)?).clone();
            for cell in Arc::make_mut(&mut group.grants)
                .iter_mut()
                .filter(|cell| cell.resource == *resource && cell.class == *class)
            {
                cell.levels -= if *level == Level::Read { Levels::R } else { Levels::W };
            }
            Arc::make_mut(&mut group.grants).retain(|cell| !cell.levels.is_empty());
            Object::Group(Arc::new(group))
        }
        Used::Wildcard(group) => Object::Group(Arc::new(Group {
            wildcard: false,
            grants: Arc::default(),
            ..(**org.groups.get(group)?).clone()
        })),
        Used::Open(endpoint) => {
            let endpoint = (**org.endpoints.get(endpoint)?).clone();
            Object::Endpoint(Arc::new(Endpoint { routes: None, resource: None, ..endpoint }))
        }
        Used::Owner(user) => Object::User(Arc::new(User {
            user_type: UserType::Standard,
            more: None,
            ..(**org.users.get(user)?).clone()
        })),
        Used::Membership(user, group) => {
            edit_user(org, user, |more| more.groups.retain(|of| of.group != *group))?
        }
        Used::Control(group, control) => {
            let mut group = (**org.user_groups.get(group)?).clone();
            Arc::make_mut(&mut group.controls).retain(|grant| grant.control != *control);
            Object::UserGroup(Arc::new(group))
        }
        Used::Scope(control, scope) => {
            let mut control = (**org.controls.get(control)?).clone();
            let canonical = |listed: &ScopeId| bailiwick_policy::scopes::canonical(org, listed);
            Arc::make_mut(&mut control.scopes).retain(|listed| canonical(listed) != *scope);
            Object::Control(Arc::new(control))
        }
        Used::Set(user, set, place) => edit_user(org, user, |more| {
            for grant in
                more.sets.iter_mut().filter(|grant| grant.set == *set && !grant.places.is_empty())
            {
                grant.places.retain(|at| at != place);
                // An assignment without places would hold everywhere, so it is removed.
                if grant.places.is_empty() {
                    grant.set = "taken-away".parse().unwrap();
                }
            }
            more.sets.retain(|grant| {
                grant.set.as_str() != "taken-away"
                    && !(grant.set == *set && grant.places.is_empty() && *place == Place::Org)
            });
        })?,
        Used::GroupSet(group, set, place) => {
            let mut sets = org.attachments.group_sets(group).to_vec();
            for grant in sets.iter_mut().filter(|grant| grant.set == *set) {
                grant.places.retain(|at| at != place);
            }
            sets.retain(|grant| !grant.places.is_empty());
            let org = org.org.org.clone();
            let target = ObjectId::UserGroup(org.clone(), group.clone());
            let value = AttachmentValue::PermissionSets(sets);
            Attachment { org, target, value, meta: Meta::default() }.into()
        }
        Used::Permission(set, permission) => {
            let mut set = (**org.sets.get(set)?).clone();
            for grant in Arc::make_mut(&mut set.grants)
                .iter_mut()
                .filter(|grant| grant.module == permission.module)
            {
                grant.actions -= Actions::from(permission.action);
            }
            Object::Set(Arc::new(set))
        }
        Used::UserRole(user, role) => {
            edit_user(org, user, |more| more.roles.retain(|of| of.role != *role))?
        }
        Used::Right(role, right) => {
            let mut role = (**org.roles.get(role)?).clone();
            Arc::make_mut(&mut role.rights).retain(|of| of != right);
            Object::Role(Arc::new(role))
        }
        Used::ApplicationRole(application, role) => {
            let mut application = (**org.applications.get(application)?).clone();
            Arc::make_mut(&mut application.roles).retain(|of| of.role != *role);
            Object::Application(Arc::new(application))
        }
        Used::ApplicationScope(application, scope) => {
            let mut application = (**org.applications.get(application)?).clone();
            let canonical = |listed: &ScopeId| bailiwick_policy::scopes::canonical(org, listed);
            Arc::make_mut(&mut application.scopes).retain(|listed| canonical(listed) != *scope);
            Object::Application(Arc::new(application))
        }
        Used::ApplicationGroup(application, _) => Object::Application(Arc::new(Application {
            group: None,
            ..(**org.applications.get(application)?).clone()
        })),
        Used::User(user) => {
            Object::User(Arc::new(User { active: false, ..(**org.users.get(user)?).clone() }))
        }
        Used::Application(application) => Object::Application(Arc::new(Application {
            active: false,
            ..(**org.applications.get(application)?).clone()
        })),
        Used::Credential(_) => return None,
    };
    let mut after = state.clone();
    after.put(&object);
    Some(after)
}

/// The route to a permit that a kind of grant belongs to, or `None` if several routes need it.
fn way_in(kind: &str, subject: Subject<'_>) -> Option<&'static str> {
    match kind {
        "user" | "application" | "membership" => None,
        "group-control" | "control-scope" | "application-scope" => Some("scopes"),
        "user-set" | "group-set" | "set-permission" => Some("sets"),
        "user-role" | "application-role" | "role-right" => Some("roles"),
        "application-group" => Some("group"),
        "cell" | "wildcard" | "allocation" | "default-group" => {
            Some(if matches!(subject, Subject::Application(_)) { "group" } else { "store" })
        }
        _by_itself => Some("alone"),
    }
}

/// Returns whether a permit falls without the grants of a kind, because every route that permits
/// needs one of them. A control without scopes may still open an empty node, and a store without a
/// group inherits the default.
fn falls(used: &BTreeSet<Used>, kind: &str, subject: Subject<'_>) -> bool {
    let ways: BTreeSet<&str> =
        used.iter().filter_map(|used| way_in(used.kind(), subject)).collect();
    let has = |kind: &str| used.iter().any(|used| used.kind() == kind);
    match kind {
        "user" | "application" => true,
        "membership" => !has("user-set") && ways.iter().all(|way| ["scopes", "sets"].contains(way)),
        "user-set" | "group-set" if has("user-set") && has("group-set") => false,
        "control-scope" | "allocation" => false,
        _of_a_way => ways.len() == 1,
    }
}

fn edit_user(org: &OrgState, user: &UserId, edit: impl FnOnce(&mut UserMore)) -> Option<Object> {
    let user = org.users.get(user)?;
    let mut more = user.more().clone();
    edit(&mut more);
    Some(Object::User(Arc::new(user.with_more(more))))
}

/// Revokes all grants of one kind that a permit rests on. After that the permit rests on none of
/// that kind, so it has another reason or is gone. If the permit needs that kind, it must be gone.
#[test]
fn what_rests_on_one_grant_falls_with_it() {
    let mut taken = BTreeSet::new();
    let mut fell = BTreeSet::new();
    let mut revoke_each = |state: &State, request: Request<'_>| {
        let used = used_by(state, &request);
        for kind in used.iter().map(Used::kind).collect::<BTreeSet<_>>() {
            let of_kind: Vec<&Used> = used.iter().filter(|used| used.kind() == kind).collect();
            let revoked = of_kind
                .iter()
                .try_fold(state.clone(), |state, grant| without(&state, request.org, grant));
            let Some(after) = revoked else { continue };
            taken.insert(kind);
            let left = used_by(&after, &request);
            assert!(
                of_kind.iter().all(|grant| !left.contains(*grant)),
                "{request:?} still uses {kind}: {left:?}"
            );
            let before: Decision = evaluate::decide(state, &request);
            let now = evaluate::decide(&after, &request);
            let observed = before.would_deny.is_some();
            let observes = now.would_deny.is_some();
            if falls(&used, kind, request.subject) && !observes && !observed {
                assert_eq!(
                    now.verdict(),
                    Verdict::Deny,
                    "{request:?} without {of_kind:?}: {now:?}"
                );
            }
            if now.verdict() == Verdict::Deny {
                fell.insert(kind);
            }
        }
    };

    let mut runner = TestRunner::deterministic();
    for _ in 0..500 {
        let direct = state_with_direct_sets().new_tree(&mut runner).expect("a state").current();
        let inherited = inheriting(direct.clone(), &USERS);
        for _ in 0..60 {
            let question = question().new_tree(&mut runner).expect("a question").current();
            let inquiry = inquiry().new_tree(&mut runner).expect("an inquiry").current();
            revoke_each(&direct, question.request());
            revoke_each(&direct, inquiry.request());
            revoke_each(&inherited, inquiry.request());
        }
    }

    // Few random requests are permitted by a permission set.
    let staff = bailiwick_fixtures::people::people().state;
    let request = Request {
        org: "acme",
        subject: Subject::User("sam"),
        ask: Ask::Module { module: "Administration/Stores", action: Action::View },
        context: Context { place: Some("store:north-1"), ..Context::default() },
    };
    revoke_each(&staff, request);
    revoke_each(&inheriting(staff, &["sam"]), request);

    let kinds = [
        "allocation",
        "application",
        "application-group",
        "application-role",
        "application-scope",
        "cell",
        "control-scope",
        "default-group",
        "group-control",
        "group-set",
        "membership",
        "open-endpoint",
        "owner",
        "role-right",
        "set-permission",
        "user",
        "user-role",
        "user-set",
        "wildcard",
    ];
    assert!(taken.iter().copied().eq(kinds), "taken away: {taken:?}");
    assert!(fell.iter().copied().eq(kinds), "fell: {fell:?}");
}

fn acme() -> State {
    let mut state = empty_state();
    for object in [
        org("acme", true, Some("POS")),
        resource("acme", "Points"),
        endpoint("acme", "GET", "/v2/points/{id}", Some("Points"), Class::Data, Level::Read),
        endpoint("acme", "POST", "/v2/points/{id}", Some("Points"), Class::Data, Level::Write),
        group("acme", "POS", true, false, &[("Points", Class::Data, Levels::all())]),
        group("acme", "custom", true, false, &[("Points", Class::Data, Levels::R)]),
        group("acme", "Admin", true, true, &[]),
        store("acme", "s", true, None),
        store("acme", "s2", true, None),
        store("acme", "north-1", true, Some("custom")),
        till("acme", "north-1", "t1", true),
        store("acme", "north-2", true, Some("custom")),
    ] {
        state.put(&object);
    }
    state
}

fn keys(state: &State, subject: Subject<'_>, method: &str) -> Vec<String> {
    used_by(state, &Request::call("acme", subject, method, "/v2/points/1"))
        .iter()
        .map(ToString::to_string)
        .collect()
}

#[test]
fn a_store_uses_its_group_and_the_level_of_the_cell_that_was_needed() {
    let state = acme();
    assert_eq!(
        keys(&state, Subject::Store("s"), "POST"),
        ["group `POS` as the default", "Write on Points (Data) in group `POS`"]
    );
    assert_eq!(
        keys(&state, Subject::Store("north-1"), "GET"),
        ["group `custom` of store `north-1`", "Read on Points (Data) in group `custom`"]
    );
    assert!(
        keys(&state, Subject::Store("north-1"), "POST").is_empty(),
        "what is denied uses nothing"
    );
    let listed: Vec<String> = all(&state, "acme").iter().map(ToString::to_string).collect();
    assert_eq!(
        listed,
        [
            "group `custom` of store `north-1`",
            "group `custom` of store `north-2`",
            "group `POS` as the default",
            "Read on Points (Data) in group `POS`",
            "Write on Points (Data) in group `POS`",
            "Read on Points (Data) in group `custom`",
        ],
        "nobody has `Admin`"
    );
}

#[test]
fn a_way_into_another_path_of_the_same_endpoint_is_nothing_new() {
    let state = acme();
    let (index, recent_uses) = (Index::build(&state), RecentUses::new(1));
    let ask = |subject: &str, method: &str, path: &str, context: Context<'_>| {
        let request = Request {
            context,
            ..Request::call("acme", Subject::parse(subject).unwrap(), method, path)
        };
        let (decision, new) = decide_noting(&index, &request, &recent_uses);
        assert_eq!(decision.verdict(), Verdict::Permit);
        new
    };
    assert!(ask("store:s", "GET", "/v2/points/1", Context::default()));
    assert!(!ask("store:s", "GET", "/v2/points/2", Context::default()), "the same endpoint");
    assert!(
        !ask(
            "store:s",
            "GET",
            "/v2/points/2",
            Context { place: Some("org"), ..Context::default() }
        ),
        "no context changes what permits a store"
    );
    assert!(
        ask("store:s", "POST", "/v2/points/1", Context::default()),
        "another level of the cell"
    );
    assert!(ask("store:north-1", "GET", "/v2/points/1", Context::default()), "another store");
    assert!(
        !ask("till:north-1/t1", "GET", "/v2/points/1", Context::default()),
        "a till uses what its store has"
    );
    assert!(
        ask("store:north-2", "GET", "/v2/points/1", Context::default()),
        "the same cell, another allocation"
    );
    assert!(
        !ask("store:s2", "GET", "/v2/points/1", Context::default()),
        "what inherits the default uses no allocation"
    );
}

/// A catalogue with one module, and with endpoints that need `p1`, `p2` or either of them.
fn platform_with_two_privileges() -> Platform {
    let privilege = |text: &str| Privilege {
        id: text.parse().unwrap(),
        description: "".into(),
        kind: PrivilegeKind::Application,
    };
    let endpoint = |path: &str, privileges: &[&str]| PlatformEndpoint {
        id: format!("GET {path}").parse().unwrap(),
        template: path.into(),
        endpoint_privilege: None,
        privileges: privileges.iter().map(|text| text.parse().unwrap()).collect(),
        by_type: false,
    };

    Platform {
        version: 1,
        modules: vec![Module { id: "Desk/Notes".parse().unwrap(), offered: Actions::all() }],
        privileges: vec![privilege("p1"), privilege("p2")],
        endpoints: vec![
            endpoint("/one", &["p1"]),
            endpoint("/any", &["p1", "p2"]),
            endpoint("/two", &["p2"]),
        ],
        ..Platform::default()
    }
}

/// Acme, where `bob` has a permission set at two stores, and `erp` has a role with two privileges.
fn acme_with_overlapping_grants() -> State {
    let org: OrgCode = "acme".parse().unwrap();
    let name: Name = "desk".parse().unwrap();
    let meta = Meta::default();
    let mut state = acme();
    state.put(&Object::Platform(Arc::new(platform_with_two_privileges())));

    let grants = Arc::new(vec![ModuleGrant {
        module: "Desk/Notes".parse().unwrap(),
        actions: Actions::all(),
    }]);
    state.put(&Object::Set(Arc::new(PermissionSet {
        org: org.clone(),
        id: "desk".parse().unwrap(),
        name: name.clone(),
        description: "".into(),
        grants,
        meta: meta.clone(),
    })));
    let places = vec!["store:s".parse().unwrap(), "store:s2".parse().unwrap()];
    let sets = vec![SetGrant { set: "desk".parse().unwrap(), places, bounds: Bounds::ALWAYS }];
    let more = UserMore { places: vec![Place::Org], sets, ..UserMore::default() };
    let bob = User {
        org: org.clone(),
        id: "bob".parse().unwrap(),
        name: name.clone(),
        user_type: UserType::Standard,
        active: true,
        meta: meta.clone(),
        more: None,
    };
    state.put(&Object::User(Arc::new(bob.with_more(more))));

    let rights = Arc::new(vec!["p1".parse().unwrap(), "p2".parse().unwrap()]);
    state.put(&Object::Role(Arc::new(Role {
        org: org.clone(),
        id: "both".parse().unwrap(),
        name: name.clone(),
        description: "".into(),
        rights,
        meta: meta.clone(),
    })));
    let roles = Arc::new(vec![RoleGrant { role: "both".parse().unwrap(), bounds: Bounds::ALWAYS }]);
    state.put(&Object::Application(Arc::new(Application {
        org,
        id: "erp".parse().unwrap(),
        name,
        kind: ApplicationType::Application,
        active: true,
        roles,
        inert_roles: Arc::default(),
        scopes: Arc::default(),
        group: None,
        source: None,
        external: false,
        meta,
    })));
    state
}

/// If something is held at several places or by several rights, each of them is recorded
/// separately.
#[test]
fn another_place_and_another_right_of_the_same_person_are_new() {
    let state = acme_with_overlapping_grants();
    let (index, recent_uses) = (Index::build(&state), RecentUses::new(1));
    let ask = |request: Request<'_>| {
        let (decision, new) = decide_noting(&index, &request, &recent_uses);
        assert_eq!(decision.verdict(), Verdict::Permit, "{request:?}");
        new
    };
    let at = |place| {
        let call = Request::call("acme", Subject::User("bob"), "", "");
        ask(Request {
            ask: Ask::Module { module: "Desk/Notes", action: Action::View },
            context: Context { place, ..Context::default() },
            ..call
        })
    };

    assert_eq!(
        [
            at(Some("store:s")),
            at(Some("store:s")),
            at(Some("store:s2")),
            at(Some("store:s2")),
            at(None)
        ],
        [true, false, true, false, false]
    );

    index.forget_use();
    assert_eq!(
        [at(Some("store:s")), at(None), at(Some("store:s2"))],
        [true, true, false],
        "to look everywhere is to look at each"
    );

    index.forget_use();
    let call = |path| ask(Request::call("acme", Subject::Application("erp"), "GET", path));
    assert_eq!(
        [call("/one"), call("/one"), call("/any"), call("/two")],
        [true, false, true, false]
    );

    index.forget_use();
    assert_eq!(
        [call("/two"), call("/any"), at(Some("store:s"))],
        [true, true, true],
        "all is forgotten"
    );
    assert!(ask(Request::call("acme", Subject::Store("s"), "GET", "/v2/points/1")));

    index.forget_use();
    assert!(ask(Request::call("acme", Subject::Store("s"), "GET", "/v2/points/1")));
}

/// A token of an identity provider lets an application in without a key. Such a call doesn't hide a
/// later one that needs the key.
#[test]
fn a_key_is_used_by_the_calls_that_need_one() {
    let mut state = acme();
    let (org, name, meta): (OrgCode, Name, _) =
        ("acme".parse().unwrap(), "erp".parse().unwrap(), Meta::default());
    let (erp, scope): (ApplicationId, ScopeId) =
        ("erp".parse().unwrap(), "order.export".parse().unwrap());
    state.put(&Object::Scope(Arc::new(Scope {
        org: org.clone(),
        id: scope.clone(),
        description: "".into(),
        own: false,
        meta: meta.clone(),
    })));
    state.put(&Object::Application(Arc::new(Application {
        org: org.clone(),
        id: erp.clone(),
        name: name.clone(),
        kind: ApplicationType::Application,
        active: true,
        roles: Arc::default(),
        inert_roles: Arc::default(),
        scopes: Arc::new(vec![scope]),
        group: None,
        source: None,
        external: false,
        meta: meta.clone(),
    })));
    let (id, kind) =
        ("erp-key".parse().unwrap(), CredentialKind::Application { org, application: erp });
    let key = Credential {
        id,
        label: name,
        kind,
        secret: Secret::TokenHash([1; 32]),
        revoked: false,
        meta,
        bounds: Bounds::ALWAYS,
    };
    state.put(&Object::Credential(Arc::new(key)));
    let (index, recent_uses) = (Index::build(&state), RecentUses::new(1));
    let ask = |by_token| {
        let call = Request::call("acme", Subject::Application("erp"), "", "");
        let request = Request {
            ask: Ask::Scope { scope: "order.export" },
            context: Context { by_token, ..Context::default() },
            ..call
        };
        let (decision, new) = decide_noting(&index, &request, &recent_uses);
        assert_eq!(decision.verdict(), Verdict::Permit);
        (new, used_by(&state, &request).iter().any(|used| matches!(used, Used::Credential(_))))
    };
    assert_eq!(
        [ask(true), ask(true), ask(false), ask(false)],
        [(true, false), (false, false), (true, true), (false, true)]
    );
}

#[test]
fn an_object_to_narrow_by_has_a_kind() {
    for known in
        ["user:bob", "endpoint:GET /v2/points/{}", "module:Member Care/Customer PII", "zone:North"]
    {
        assert_eq!(unknown_kind(known), None, "{known}");
    }
    for unknown in ["bob", "user:", "planet:mars", ""] {
        assert!(unknown_kind(unknown).is_some_and(|why| why.contains("user-group")), "{unknown}");
    }
    let bob =
        Used::Set("bob".parse().unwrap(), "desk".parse().unwrap(), "zone:North".parse().unwrap());
    assert!(
        ["user:bob", "permission-set:desk", "zone:North"].iter().all(|object| bob.touches(object))
    );
    assert!(
        ["user:bo", "user:bobby", "user-group:bob", "zone:Nort"]
            .iter()
            .all(|object| !bob.touches(object))
    );
}
