//! A matrix does not depend on objects that its viewer cannot see.

use std::sync::Arc;

use bailiwick_policy::authority::rights::AdminModule;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::*;
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::platform::Module;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use proptest::sample::{Index, subsequence};

use super::*;

/// Adds the user `viewer`, who acts at one place and may view some of the administration there.
fn add_viewer(state: &mut State, is_admin: bool, place: Place, views: &[AdminModule]) -> Viewer {
    for module in AdminModule::ALL {
        if state.platform.module(module.module()).is_none() {
            let module = Module { id: id(module.module()), offered: Actions::all() };
            Arc::make_mut(&mut state.platform).modules.push(module);
        }
    }
    let grant = |view: &AdminModule| ModuleGrant { module: id(view.module()), actions: Actions::V };
    state.put(&Object::Set(Arc::new(PermissionSet {
        org: id(ORG),
        id: id("views"),
        name: id("Views"),
        description: "".into(),
        grants: Arc::new(views.iter().map(grant).collect()),
        meta: Meta::default(),
    })));
    let places = vec![place];
    let sets = vec![SetGrant { set: id("views"), places: places.clone(), bounds: Bounds::ALWAYS }];
    state.put(&Object::User(Arc::new(User {
        org: id(ORG),
        id: id("viewer"),
        name: id("Viewer"),
        user_type: if is_admin { UserType::Admin } else { UserType::Standard },
        active: true,
        meta: Meta::default(),
        more: Some(Arc::new(UserMore { places, sets, ..UserMore::default() })),
    })));
    viewer(CredentialKind::User { org: id(ORG), user: id("viewer") })
}

/// Whether an object is, or belongs to, a user group that gives permission sets to a visible user.
fn gives_visible_sets(state: &State, viewer: &Viewer, object: &Object) -> bool {
    let ObjectId::UserGroup(_, group) = object.id().subject() else { return false };
    let org = &state.orgs[ORG];

    let holds_sets = |user: &&Arc<User>| org.sets_of(user).any(|held| held.group == Some(&group));
    let mut holders = org.users.values().filter(holds_sets);
    holders.any(|user| visible(viewer, state, &Object::User(user.clone()).id()))
}

/// Removes what the viewer cannot see. Places, permission sets and the groups that give them decide
/// what visible users may do, so they are renamed instead, and stores move to another access group.
fn alter_hidden(state: &State, viewer: &Viewer) -> State {
    let mut altered = state.clone();
    for mut object in state.orgs[ORG].objects() {
        if matches!(object, Object::Org(_)) || visible(viewer, state, &object.id()) {
            continue;
        }

        let gives_sets = gives_visible_sets(state, viewer, &object);
        match &mut object {
            Object::UserGroup(group) if gives_sets => Arc::make_mut(group).name = id("Secret"),
            _attachment if gives_sets => continue,
            Object::Zone(zone) => Arc::make_mut(zone).name = id("Secret"),
            Object::Concept(concept) => Arc::make_mut(concept).name = id("Secret"),
            Object::Set(set) => Arc::make_mut(set).name = id("Secret"),
            Object::Store(store) => {
                let store = Arc::make_mut(store);
                (store.name, store.group) = (id("Secret"), Some(id("custom")));
            }
            other => {
                play(&mut altered, &[Act::Remove(other.id())]);
                continue;
            }
        }
        altered.put(&object);
    }
    altered
}

proptest! {
    #[test]
    fn hidden_objects_have_no_influence(
        mut state in populated_state(),
        is_admin in any::<bool>(),
        views in subsequence(AdminModule::ALL.to_vec(), 0..=8),
        (home, limit) in any::<(Index, Index)>(),
        granted_only in any::<bool>(),
    ) {
        let places = all_places(&state);
        let viewer = &add_viewer(&mut state, is_admin, home.get(&places).clone(), &views);
        let (state, altered) = (&state, &alter_hidden(&state, viewer));
        let (original, altered) = (Viewpoint { state, viewer }, Viewpoint { state: altered, viewer });
        for kind in MatrixKind::ALL {
            let in_use = |viewpoint| {
                let unused = UnusedBuiltIns::new(&id(ORG), viewpoint, None);
                matrix_without(&id(ORG), &whole(kind), viewpoint, None, &unused)
            };
            prop_assert_eq!(in_use(original), in_use(altered));

            for place in [None, Some(home.get(&places)), Some(limit.get(&places))] {
                let query = MatrixQuery { place: place.cloned(), granted_only, ..whole(kind) };
                let window = matrix(&id(ORG), &query, original, None);
                prop_assert_eq!(&window, &matrix(&id(ORG), &query, altered, None));
                let is_known = place.is_none_or(|place| viewer.knows_place(state, &place.to_string()));
                prop_assert_eq!(window.is_ok(), is_known);

                let query = MatrixQuery { differences_only: true, ..query };
                if let Ok(changes) = matrix(&id(ORG), &query, altered, Some(original)) {
                    prop_assert_eq!((changes.row_total, changes.column_total), (0, 0));
                }
            }
        }
        let users = matrix(&id(ORG), &whole(MatrixKind::UsersSets), original, None).unwrap();
        let is_visible = |user: &&Arc<User>| visible(viewer, state, &Object::User((*user).clone()).id());
        prop_assert_eq!(users.column_total, state.orgs[ORG].users.values().filter(is_visible).count());
    }

    #[test]
    fn outsiders_see_an_empty_matrix(state in populated_state()) {
        for kind in [
            CredentialKind::User { org: id("beta"), user: id("ann") },
            CredentialKind::User { org: id(ORG), user: id("nobody") },
            CredentialKind::EnforcementPoint { org: id(ORG), place: None },
            CredentialKind::Application { org: id(ORG), application: id("widget") },
        ] {
            let viewpoint = Viewpoint { state: &state, viewer: &viewer(kind) };
            for kind in MatrixKind::ALL {
                let window = matrix(&id(ORG), &whole(kind), viewpoint, Some(viewpoint));
                prop_assert_eq!(window, Ok(MatrixWindow::default()));
            }
        }
    }
}
