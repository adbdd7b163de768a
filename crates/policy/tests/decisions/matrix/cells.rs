//! Every cell agrees with a check. Where a column is not a subject, the test gives it to a probe: a
//! store, user or application that has nothing else. Where a row cannot be checked, the test
//! redefines it to grant one thing that can.

use std::sync::Arc;

use bailiwick_policy::access::Levels;
use bailiwick_policy::decide::evaluate::MatchedEndpoint;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::*;
use bailiwick_policy::path::example;
use bailiwick_policy::permission::{ADMINISTRATION, Action, Actions, ModuleGrant};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::platform::{Module, PlatformEndpoint, Privilege, PrivilegeKind};
use bailiwick_policy::{decide::evaluate, scopes};
use proptest::sample::Index;

use super::*;

const PROBE: &str = "probe";

fn permits(state: &State, subject: Subject<'_>, ask: Ask<'_>, place: &Place) -> bool {
    let place = place.to_string();
    let context = Context {
        place: Some(&place),
        body_type: Some("extension"),
        by_token: true,
        ..Context::default()
    };
    let request = Request { org: ORG, subject, ask, context };
    evaluate::decide(state, &request).verdict() == Verdict::Permit
}

/// Whether a subject may call an endpoint. `None` if other endpoints take the sample calls.
fn may_call(state: &State, subject: Subject<'_>, endpoint: &str) -> Option<bool> {
    let (method, template) = endpoint.split_once(' ').unwrap();
    let reaches_endpoint = |path: &String| {
        MatchedEndpoint::find(&state.platform, &state.orgs[ORG], method, path)
            .is_ok_and(|matched| matched.id().as_str() == endpoint)
    };
    let paths = ["x", "x/x/x/x"].map(|tail| example(&template.replace("{+}", tail), "x"));
    let path = paths.into_iter().find(reaches_endpoint)?;
    Some(permits(state, subject, Ask::Endpoint { method, path: &path }, &Place::Org))
}

/// The state with an active organisation, and without the scopes that every group member has.
fn for_probes(mut state: State) -> State {
    state.put(&org(ORG, true, None));
    Arc::make_mut(&mut state.platform).default_scopes.clear();
    state
}

fn with(state: &State, objects: impl IntoIterator<Item = Object>) -> State {
    let mut state = state.clone();
    for object in objects {
        state.put(&object);
    }
    state
}

fn probe_user(more: UserMore) -> Object {
    Object::User(Arc::new(User {
        org: id(ORG),
        id: id(PROBE),
        name: id(PROBE),
        user_type: UserType::Standard,
        active: true,
        meta: Meta::default(),
        more: Some(Arc::new(UserMore { places: vec![Place::Org], ..more })),
    }))
}

fn probe_member(group: &str) -> Object {
    let groups = vec![Membership { group: id(group), bounds: Bounds::ALWAYS }];
    probe_user(UserMore { groups, ..UserMore::default() })
}

fn probe_application(role: &str) -> Object {
    Object::Application(Arc::new(Application {
        org: id(ORG),
        id: id(PROBE),
        name: id(PROBE),
        kind: ApplicationType::Application,
        active: true,
        roles: Arc::new(vec![RoleGrant { role: id(role), bounds: Bounds::ALWAYS }]),
        inert_roles: Arc::default(),
        scopes: Arc::default(),
        group: None,
        source: None,
        external: false,
        meta: Meta::default(),
    }))
}

/// Adds the platform endpoint `GET /probe`, which only this privilege permits.
fn add_probe_endpoint(state: &mut State, privilege: &str) {
    Arc::make_mut(&mut state.platform).endpoints.push(PlatformEndpoint {
        id: id("GET /probe"),
        template: "/probe".into(),
        endpoint_privilege: None,
        privileges: vec![id(privilege)],
        by_type: false,
    });
}

/// Whether a source in force covers a place, with the given action if there is one.
fn applies(state: &State, value: &CellValue, action: Option<Action>, place: &Place) -> bool {
    value.sources.iter().any(|source| {
        let covers = |listed: &NamedPlace| listed.place.covers(&state.orgs[ORG], place);
        source.inactive.is_none()
            && action.is_none_or(|action| source.actions.unwrap().has(action))
            && (source.places.is_empty() || source.places.iter().any(covers))
    })
}

fn actions(value: &CellValue) -> Actions {
    if let Access::Actions(actions) = value.access { actions } else { Actions::empty() }
}

/// Reads a matrix limited to one of the state's places, and returns the places within that one.
fn read_within(state: &State, kind: MatrixKind, limit: &Place) -> (MatrixWindow, Vec<Place>) {
    let mut places = all_places(state);
    places.retain(|place| limit.covers(&state.orgs[ORG], place));
    (read(state, &MatrixQuery { place: Some(limit.clone()), ..whole(kind) }), places)
}

proptest! {
    #[test]
    fn access_groups_agree_with_checks(state in populated_state()) {
        let state = for_probes(state);
        let org = &state.orgs[ORG];
        let mut endpoint_rows = 0;
        for kind in [MatrixKind::GroupsData, MatrixKind::GroupsConfig] {
            let window = read(&state, &whole(kind));
            prop_assert_eq!(window.columns.len(), org.groups.len());
            for (index, column) in window.columns.iter().enumerate() {
                let state = with(&state, [store(ORG, PROBE, true, Some(&column.id))]);
                let mut resource = &CellValue::default();
                for row in &window.rows {
                    let value = &row.cells[index].value;
                    let Some(needs) = row.heading.needs else {
                        resource = value;
                        continue;
                    };
                    let Some(permitted) = may_call(&state, Subject::Store(PROBE), &row.heading.id) else {
                        continue;
                    };
                    prop_assert_eq!(value.access != Access::None, permitted, "{:?}", row.heading);
                    let levels = match resource.access {
                        Access::Levels(levels) => levels,
                        _ => Levels::empty(),
                    };
                    if levels.intersects(needs) && !permitted {
                        let Fraction { count, of } = resource.endpoints.unwrap();
                        prop_assert!(resource.limited && count < of);
                    }
                    prop_assert!(value.access != Access::Held || levels.intersects(needs));
                }
            }
            endpoint_rows += window.rows.iter().filter(|row| row.heading.needs.is_some()).count();
        }
        let mapped = evaluate::endpoints(&state.platform, org).filter(|one| one.mapped(org).is_some());
        prop_assert_eq!(endpoint_rows, mapped.count());
    }

    #[test]
    fn access_groups_count_the_stores_and_tills_in_a_place(state in populated_state()) {
        let org = &state.orgs[ORG];
        for limit in all_places(&state) {
            let (window, _) = read_within(&state, MatrixKind::GroupsData, &limit);
            for group in org.groups.keys() {
                let mut stores = org.stores_in(&limit);
                stores.retain(|code| {
                    org.effective_group(&org.stores[code]).is_some_and(|(one, _)| one.id == *group)
                });
                let tills: usize = stores.iter().map(|code| org.tills_of(code).count()).sum();
                let column = window.columns.iter().find(|column| column.id == group.as_str());
                let expected = (limit == Place::Org || !stores.is_empty())
                    .then_some((Some(stores.len() as u64), Some(tills as u64)));
                prop_assert_eq!(column.map(|column| (column.stores, column.tills)), expected);
            }
        }
    }

    #[test]
    fn permission_sets_agree_with_checks(state in populated_state()) {
        let state = for_probes(state);
        let window = read(&state, &whole(MatrixKind::SetsModules));
        prop_assert_eq!(cells(&window).count(), window.columns.len() * state.platform.modules.len());
        for (set, module, cell) in cells(&window) {
            let sets = vec![SetGrant { set: id(&set.id), places: vec![Place::Org], bounds: Bounds::ALWAYS }];
            let state = with(&state, [probe_user(UserMore { sets, ..UserMore::default() })]);
            for action in Action::ALL {
                let ask = Ask::Module { module: &module.id, action };
                let permitted = permits(&state, Subject::User(PROBE), ask, &Place::Org);
                prop_assert_eq!(actions(&cell.value).has(action), permitted);
            }
            prop_assert_eq!(cell.edit == Editability::BuiltIn, set.built_in);
        }
    }

    #[test]
    fn effective_rights_agree_with_checks(state in populated_state(), limit in any::<Index>()) {
        let org = &state.orgs[ORG];
        for limit in [Place::Org, limit.get(&all_places(&state)).clone()] {
            let (window, places) = read_within(&state, MatrixKind::UsersModules, &limit);
            for (user, module) in org.users.keys().flat_map(|user| state.platform.modules.iter().map(move |module| (user.as_str(), module.id.as_str()))) {
                let cell = cells(&window).find(|(column, row, _)| column.id == user && row.id == module);
                let value = cell.map(|(_, _, cell)| cell.value.clone()).unwrap_or_default();
                for action in Action::ALL {
                    let ask = Ask::Module { module, action };
                    for place in &places {
                        // A listed zone or concept may contain suspended places.
                        let is_open = org.is_place_open(place) || module.starts_with(ADMINISTRATION);
                        let shown = is_open && applies(&state, &value, Some(action), place);
                        let permitted = permits(&state, Subject::User(user), ask, place);
                        prop_assert_eq!(shown, permitted, "{} {} {} at {}", user, action, module, place);
                    }
                    let has_source = value.sources.iter().any(|source| source.actions.unwrap().has(action));
                    prop_assert_eq!(actions(&value).has(action), has_source);
                }
                let is_everywhere = |action| applies(&state, &value, Some(action), &Place::Org);
                prop_assert_eq!(value.limited, !actions(&value).each().all(is_everywhere));
            }
        }
    }

    #[test]
    fn effective_rights_last_until_their_end_date(state in populated_state()) {
        let window = read(&state, &whole(MatrixKind::UsersModules));
        for (user, module, cell) in cells(&window) {
            let mut later = state.clone();
            later.clock = cell.value.until.map_or(Tick(u64::MAX), |end| Tick(end.0 - 1));
            prop_assert!(later.clock >= state.clock);
            for (action, place) in actions(&cell.value).each().flat_map(|action| all_places(&state).into_iter().map(move |place| (action, place))) {
                let (subject, ask) = (Subject::User(&user.id), Ask::Module { module: &module.id, action });
                prop_assert!(!permits(&state, subject, ask, &place) || permits(&later, subject, ask, &place));
            }
        }
    }

    #[test]
    fn assigned_sets_agree_with_checks(state in populated_state(), limit in any::<Index>()) {
        let module = "Administration/Probe";
        for limit in [Place::Org, limit.get(&all_places(&state)).clone()] {
            let (window, places) = read_within(&state, MatrixKind::UsersSets, &limit);
            // An owner is permitted everything without an assignment.
            for (user, set, cell) in cells(&window).filter(|(user, ..)| user.user_type != Some(UserType::Owner)) {
                let mut state = with(&state, [Object::Set(Arc::new(PermissionSet {
                    org: id(ORG),
                    id: id(&set.id),
                    name: id(&set.id),
                    description: "".into(),
                    grants: Arc::new(vec![ModuleGrant { module: id(module), actions: Actions::E }]),
                    meta: Meta::default(),
                }))]);
                Arc::make_mut(&mut state.platform).modules.push(Module { id: id(module), offered: Actions::E });
                for place in &places {
                    let ask = Ask::Module { module, action: Action::Edit };
                    let permitted = permits(&state, Subject::User(&user.id), ask, place);
                    prop_assert_eq!(applies(&state, &cell.value, None, place), permitted);
                    prop_assert!(!permitted || matches!(cell.value.access, Access::Held | Access::Implied));
                }
                let assignments = &state.orgs[ORG].users[user.id.as_str()].more().sets;
                let is_assigned = assignments.iter().any(|grant| grant.set.as_str() == set.id);
                // An inherited set is implied, so that the console does not offer to remove it.
                let is_inherited = cell.value.sources.iter().any(|source| source.kind == HeadingKind::UserGroup);
                prop_assert!(is_inherited || cell.value.access != Access::Implied);
                prop_assert!(is_assigned || cell.value.access != Access::Held);
                prop_assert!(limit != Place::Org || (is_assigned || is_inherited) == (cell.value.access != Access::None));
            }
        }
    }

    #[test]
    fn access_controls_agree_with_checks(state in populated_state()) {
        let state = for_probes(state);
        let window = read(&state, &whole(MatrixKind::ControlsScopes));
        let scope_count = scopes::all(&state.platform, &state.orgs[ORG]).len();
        prop_assert_eq!(cells(&window).count(), window.columns.len() * scope_count);
        for (control, scope, cell) in cells(&window) {
            let grant = ControlGrant { control: id(&control.id), places: Vec::new(), bounds: Bounds::ALWAYS };
            let group = Object::UserGroup(Arc::new(UserGroup {
                org: id(ORG),
                id: id(PROBE),
                name: id(PROBE),
                description: "".into(),
                audience: Audience::Employee,
                controls: Arc::new(vec![grant]),
                meta: Meta::default(),
            }));
            let state = with(&state, [group, probe_member(PROBE)]);
            let permitted = permits(&state, Subject::User(PROBE), Ask::Scope { scope: &scope.id }, &Place::Org);
            prop_assert_eq!(cell.value.access != Access::None, permitted, "{} {}", control.id, scope.id);
            prop_assert_eq!(cell.value.access == Access::Implied, !cell.value.sources.is_empty());
        }
    }

    #[test]
    fn user_groups_agree_with_checks(state in populated_state(), limit in any::<Index>()) {
        for limit in [Place::Org, limit.get(&all_places(&state)).clone()] {
            let (window, places) = read_within(&state, MatrixKind::UserGroupsControls, &limit);
            for (group, control, cell) in cells(&window) {
                let (org, meta) = (|| id(ORG), Meta::default);
                let scope = Scope { org: org(), id: id(PROBE), description: "".into(), own: false, meta: meta() };
                let control = Control {
                    org: org(),
                    id: id(&control.id),
                    name: id(&control.id),
                    description: "".into(),
                    audience: None,
                    scopes: Arc::new(vec![id(PROBE)]),
                    meta: meta(),
                };
                let state = with(&state, [Object::Scope(scope.into()), Object::Control(control.into()), probe_member(&group.id)]);
                for place in places.iter().filter(|place| state.orgs[ORG].is_place_open(place)) {
                    let permitted = permits(&state, Subject::User(PROBE), Ask::Scope { scope: PROBE }, place);
                    prop_assert_eq!(applies(&state, &cell.value, None, place), permitted);
                    prop_assert!(!permitted || cell.value.access == Access::Held);
                }
            }
        }
    }

    #[test]
    fn roles_agree_with_checks(state in populated_state()) {
        let state = for_probes(state);
        let privileges = read(&state, &whole(MatrixKind::RolesPrivileges));
        for (role, privilege, cell) in cells(&privileges) {
            let mut state = with(&state, [probe_application(&role.id)]);
            add_probe_endpoint(&mut state, &privilege.id);
            let permitted = may_call(&state, Subject::Application(PROBE), "GET /probe").unwrap();
            prop_assert_eq!(cell.value.access == Access::Held, permitted);
        }
        for (role, endpoint, cell) in cells(&read(&state, &whole(MatrixKind::RolesEndpoints))) {
            let state = with(&state, [probe_application(&role.id)]);
            let Some(permitted) = may_call(&state, Subject::Application(PROBE), &endpoint.id) else {
                continue;
            };
            prop_assert_eq!(cell.value.access == Access::Held, permitted, "{} {}", role.id, endpoint.id);
            prop_assert_eq!(cell.value.sources.is_empty(), !permitted);
            for source in &cell.value.sources {
                let held = cells(&privileges).find(|(one, row, _)| one.id == role.id && row.id == source.id);
                prop_assert_eq!(held.unwrap().2.value.access, Access::Held);
            }
        }
    }

    #[test]
    fn applications_agree_with_checks(state in populated_state()) {
        for (application, role, cell) in cells(&read(&state, &whole(MatrixKind::ApplicationsRoles))) {
            let mut state = with(&state, [Object::Role(Arc::new(Role {
                org: id(ORG),
                id: id(&role.id),
                name: id(&role.id),
                description: "".into(),
                rights: Arc::new(vec![id(PROBE)]),
                meta: Meta::default(),
            }))]);
            let privilege = Privilege { id: id(PROBE), description: "".into(), kind: PrivilegeKind::Application };
            Arc::make_mut(&mut state.platform).privileges.push(privilege);
            add_probe_endpoint(&mut state, PROBE);
            let permitted = may_call(&state, Subject::Application(&application.id), "GET /probe").unwrap();
            prop_assert_eq!(cell.value.access == Access::Held, permitted);
        }
    }
}
