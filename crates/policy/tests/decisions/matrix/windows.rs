//! Windows, filters, folds, switches and comparisons select from the whole matrix.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_fixtures::world::empty_state;
use bailiwick_policy::access::{Class, Level, Levels};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::limits::{MATRIX_CELL_ITEMS_MAX, MATRIX_TOGGLED_ROWS_MAX};
use bailiwick_policy::object::*;
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::platform::Module;
use bailiwick_policy::reach::Reach;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use proptest::sample::select;

use super::*;

fn query() -> impl Strategy<Value = MatrixQuery> {
    let filter = || prop_oneof![2 => Just(""), 1 => select(&["a", "o,s", "=pos, E", "care"][..])];
    let switches = (any::<bool>(), any::<bool>(), any::<Option<bool>>());
    (select(&MatrixKind::ALL[..]), filter(), filter(), switches).prop_map(
        |(kind, rows, columns, (granted_only, differences_only, all))| MatrixQuery {
            row_filter: rows.to_owned(),
            column_filter: columns.to_owned(),
            folding: Folding { all, toggled: ["Customer", "sales"].map(str::to_owned).into() },
            granted_only,
            differences_only,
            ..whole(kind)
        },
    )
}

/// Two versions of a state, the earlier one first.
fn history() -> impl Strategy<Value = (State, State)> {
    (populated_state(), vec(act(), 0..30)).prop_map(|(earlier, acts)| {
        let mut current = earlier.clone();
        play(&mut current, &acts);
        (earlier, current)
    })
}

fn ids<'a>(headings: impl IntoIterator<Item = &'a Heading>) -> Vec<&'a str> {
    headings.into_iter().map(|heading| heading.id.as_str()).collect()
}

fn row_ids(window: &MatrixWindow) -> Vec<&str> {
    ids(window.rows.iter().map(|row| &row.heading))
}

/// What a value grants, without the names of its sources.
fn effect(value: &CellValue) -> impl PartialEq + std::fmt::Debug + use<> {
    (value.access, value.limited, value.until, value.endpoints.map(|covered| covered.count))
}

const USER_KINDS: [MatrixKind; 2] = [MatrixKind::UsersSets, MatrixKind::UsersModules];

fn acts_at(state: &State, user: &str, store: &Place) -> bool {
    let Some(org) = state.orgs.get(ORG) else { return false };
    let Some(user) = org.users.get(user) else { return false };
    let mut memberships = org.memberships_of(user).filter(|it| it.bounds.hold(state.clock));

    Reach::of_user(user).covers(org, store)
        || memberships.any(|it| it.reach(user).covers(org, store))
}

proptest! {
    #[test]
    fn a_store_has_the_users_who_act_there_at_either_revision(
        (earlier, current) in history(),
        kind in select(&USER_KINDS[..]),
    ) {
        let all = compare(&current, Some(&earlier), &whole(kind));
        for store in all_places(&earlier).into_iter().filter(|it| matches!(it, Place::Store(_))) {
            let mut expected = all.columns.clone();
            expected.retain(|user| acts_at(&current, &user.id, &store) || acts_at(&earlier, &user.id, &store));

            let query = MatrixQuery { place: Some(store), ..whole(kind) };
            let limited = compare(&current, Some(&earlier), &query);
            prop_assert_eq!(&limited.columns, &expected);
            prop_assert_eq!(row_ids(&limited), row_ids(&all));
        }
    }

    #[test]
    fn a_shared_layout_gives_the_same_windows(
        (earlier, current) in history(),
        (kind, query) in (select(&USER_KINDS[..]), query()),
        (is_comparison, place) in (any::<bool>(), any::<Option<prop::sample::Index>>()),
    ) {
        let place = place.map(|index| index.get(&all_places(&earlier)).clone());
        let query = MatrixQuery { kind, place, ..query };
        let viewer = &viewer(CredentialKind::Operator);
        let org = &id(ORG);
        let current = Viewpoint { state: &current, viewer };
        let earlier = is_comparison.then_some(Viewpoint { state: &earlier, viewer });

        let layout = UserLayout::new(org, &query, current, earlier, &UnusedBuiltIns::default());
        for (offset, count) in [(0, usize::MAX), (0, 1), (1, 2), (2, 0), (9, 1)] {
            let columns = Span { offset, count };
            let query = MatrixQuery { columns, rows: Span { offset, count: 9 }, ..query.clone() };
            let shared = match &layout {
                Ok(layout) => layout.window(org, &query, current, earlier),
                Err(error) => Err(error.clone()),
            };
            prop_assert_eq!(shared, matrix(org, &query, current, earlier));
        }
    }

    #[test]
    fn windows_tile_the_matrix(
        (earlier, current) in history(),
        is_comparison in any::<bool>(),
        query in query(),
        (height, width) in (1usize..6, 1usize..4),
    ) {
        let earlier = is_comparison.then_some(&earlier);
        let all = compare(&current, earlier, &query);
        prop_assert_eq!((all.rows.len(), all.columns.len()), (all.row_total, all.column_total));
        for row_offset in (0..=all.row_total).step_by(height) {
            for column_offset in (0..=all.column_total).step_by(width) {
                let columns = column_offset..all.column_total.min(column_offset + width);
                let rows = all.rows.iter().skip(row_offset).take(height).map(|row| MatrixRow {
                    heading: row.heading.clone(),
                    cells: row.cells[columns.clone()].to_vec(),
                });
                let expected = MatrixWindow {
                    rows: rows.collect(),
                    columns: all.columns[columns].to_vec(),
                    row_offset,
                    column_offset,
                    ..all.clone()
                };
                let query = MatrixQuery {
                    rows: Span { offset: row_offset, count: height },
                    columns: Span { offset: column_offset, count: width },
                    ..query.clone()
                };
                prop_assert_eq!(compare(&current, earlier, &query), expected);
            }
        }
    }

    #[test]
    fn switches_keep_exactly_the_granted_or_different_rows(state in populated_state()) {
        for kind in MatrixKind::ALL {
            // Endpoints follow their resource, so they are left folded.
            let query = MatrixQuery { folding: Folding::default(), ..whole(kind) };
            let all = read(&state, &query);
            let granted = read(&state, &MatrixQuery { granted_only: true, ..query.clone() });
            let is_granted = |(.., cell): &(_, _, &MatrixCell)| cell.value.access != Access::None;
            let expected: Vec<_> = cells(&all).filter(is_granted).collect();
            prop_assert_eq!(&cells(&granted).filter(is_granted).collect::<Vec<_>>(), &expected);
            for (column, row, _) in cells(&granted) {
                prop_assert!(expected.iter().any(|(one, ..)| *one == column));
                prop_assert!(expected.iter().any(|(_, one, _)| *one == row));
            }

            let different = read(&state, &MatrixQuery { differences_only: true, ..query });
            prop_assert_eq!(&different.columns, &all.columns);
            for row in all.rows.iter().filter(|row| row.heading.kind != HeadingKind::Section) {
                let pairs = || row.cells.windows(2).map(|pair| (&pair[0].value, &pair[1].value));
                if different.rows.contains(row) {
                    prop_assert!(pairs().any(|(left, right)| left != right || left.limited));
                } else {
                    prop_assert!(pairs().all(|(left, right)| effect(left) == effect(right)));
                }
            }
        }
    }

    #[test]
    fn a_comparison_has_the_cells_of_both_revisions((earlier, current) in history()) {
        for kind in MatrixKind::ALL {
            let both = compare(&current, Some(&earlier), &whole(kind));
            let (then, now) = (read(&earlier, &whole(kind)), read(&current, &whole(kind)));
            let value = |window: &MatrixWindow, column: &Heading, row: &Heading| {
                let mut all = cells(window);
                all.find(|(one, other, _)| one.id == column.id && other.id == row.id)
                    .map(|(.., cell)| cell.value.clone())
            };
            for (column, row, _) in cells(&then).chain(cells(&now)) {
                prop_assert!(value(&both, column, row).is_some());
            }
            for column in &both.columns {
                let exists = |window: &MatrixWindow| ids(&window.columns).contains(&&*column.id);
                prop_assert_eq!(column.change == Some(HeadingChange::Added), !exists(&then));
                prop_assert_eq!(column.change == Some(HeadingChange::Removed), !exists(&now));
            }
            let mut changed = BTreeSet::new();
            for (column, row, cell) in cells(&both) {
                let (before, after) = (value(&then, column, row), value(&now, column, row));
                prop_assert_eq!(cell.edit == Editability::Removed, after.is_none());
                let (before, after) = (before.unwrap_or_default(), after.unwrap_or_default());
                prop_assert_eq!(&cell.value, &after);
                match &cell.earlier {
                    Some(shown) => {
                        prop_assert_eq!(&**shown, &before);
                        prop_assert!(before != after || row.children > 0 || after.limited);
                        changed.insert((&column.id, &row.id));
                    }
                    None => prop_assert_eq!(before.access, after.access),
                }
            }

            let query = MatrixQuery { differences_only: true, ..whole(kind) };
            let changes = compare(&current, Some(&earlier), &query);
            let marked = cells(&changes).filter(|(.., cell)| cell.earlier.is_some());
            prop_assert_eq!(&marked.map(|(column, row, _)| (&column.id, &row.id)).collect::<BTreeSet<_>>(), &changed);
            for (column, row, _) in cells(&changes) {
                prop_assert!(changed.iter().any(|(one, _)| **one == column.id));
                prop_assert!(changed.iter().any(|(_, one)| **one == row.id));
            }
            prop_assert_eq!(compare(&current, Some(&current), &query).row_total, 0);
        }
    }
}

/// Three access groups, two resources, and a user `kit` with the given assignments of set `desk`.
fn example(assignments: &[(&[&str], Option<u64>)]) -> State {
    let mut state = empty_state();
    let modules = ["Care/Cards", "Care/Profile"];
    Arc::make_mut(&mut state.platform).modules =
        modules.map(|module| Module { id: id(module), offered: Actions::all() }).into();
    let assignment = |(places, end): &(&[&str], Option<u64>)| SetGrant {
        set: id("desk"),
        places: places.iter().map(|place| id(place)).collect(),
        bounds: Bounds { not_before: None, not_after: end.map(Tick) },
    };
    let sets = assignments.iter().map(assignment).collect();
    let objects = [
        org(ORG, true, None),
        resource(ORG, "Coupon"),
        resource(ORG, "Points"),
        endpoint(ORG, "GET", "/coupons", Some("Coupon"), Class::Data, Level::Read),
        endpoint(ORG, "GET", "/points", Some("Points"), Class::Data, Level::Read),
        endpoint(ORG, "POST", "/points/redeem", Some("Points"), Class::Data, Level::Write),
        endpoint(ORG, "GET", "/points/coupons", Some("Points"), Class::Data, Level::Read),
        group(ORG, "POS", true, true, &[]),
        group(ORG, "POS-lite", true, false, &[("Points", Class::Data, Levels::R)]),
        group(ORG, "Kiosk", true, false, &[("Points", Class::Data, Levels::all())]),
        Object::Set(Arc::new(PermissionSet {
            org: id(ORG),
            id: id("desk"),
            name: id("Desk"),
            description: "".into(),
            grants: Arc::new(vec![ModuleGrant { module: id("Care/Cards"), actions: Actions::V }]),
            meta: Meta::default(),
        })),
        Object::User(Arc::new(User {
            org: id(ORG),
            id: id("kit"),
            name: id("Kit"),
            user_type: UserType::Standard,
            active: true,
            meta: Meta::default(),
            more: Some(Arc::new(UserMore {
                places: vec![Place::Org],
                sets,
                ..UserMore::default()
            })),
        })),
    ];
    for object in objects.into_iter().chain(sites(ORG)) {
        state.put(&object);
    }
    state
}

#[test]
fn filters_match_any_term_and_unfold_to_matching_children() {
    let state = example(&[]);
    let query = |rows: &str, columns: &str| MatrixQuery {
        row_filter: rows.to_owned(),
        column_filter: columns.to_owned(),
        folding: Folding::default(),
        ..whole(MatrixKind::GroupsData)
    };
    assert_eq!(ids(&read(&state, &query("", "pos")).columns), ["POS", "POS-lite"]);
    assert_eq!(ids(&read(&state, &query("", "=pos, KIO,")).columns), ["Kiosk", "POS"]);
    assert_eq!(row_ids(&read(&state, &query("coupon", ""))), ["Coupon"]);
    assert_eq!(row_ids(&read(&state, &query("redeem", ""))), ["Points", "POST /points/redeem"]);

    let writers = MatrixQuery { granted_only: true, ..query("redeem", "") };
    assert_eq!(ids(&read(&state, &writers).columns), ["Kiosk", "POS"]);
    let differences = MatrixQuery { differences_only: true, ..query("", "=POS,Kiosk") };
    assert_eq!(row_ids(&read(&state, &differences)), ["Coupon"]);

    let mut unfolded = query("", "");
    unfolded.folding.toggle("Coupon");
    assert_eq!(row_ids(&read(&state, &unfolded)), ["Coupon", "GET /coupons", "Points"]);
}

#[test]
fn a_folded_section_summarises_its_children() {
    let mut query = whole(MatrixKind::SetsModules);
    query.folding.toggle("Care");
    let window = read(&example(&[]), &query);
    let [row] = window.rows.as_slice() else { panic!("{window:?}") };
    assert_eq!((row.heading.folded, row.heading.children), (true, 2));
    assert_eq!(row.cells[0].value.access, Access::Summary(Fraction { count: 1, of: 2 }));
}

#[test]
fn an_end_date_counts_unless_another_assignment_continues_the_access() {
    let until = |assignments: &[(&[&str], Option<u64>)]| {
        read(&example(assignments), &whole(MatrixKind::UsersSets)).rows[0].cells[0].value.until
    };
    assert_eq!(until(&[(&["zone:z1"], Some(5)), (&["org"], None)]), None);
    assert_eq!(until(&[(&["zone:z1"], Some(5)), (&["org"], Some(9))]), Some(Tick(9)));
    assert_eq!(until(&[(&["zone:z1"], Some(5)), (&["zone:z2"], None)]), Some(Tick(5)));
}

#[test]
fn a_changed_place_or_end_date_is_a_change() {
    let earlier = example(&[(&["zone:z1"], Some(5))]);
    for kind in [MatrixKind::UsersSets, MatrixKind::UsersModules] {
        let query = MatrixQuery { differences_only: true, ..whole(kind) };
        for current in [example(&[(&["zone:z2"], Some(5))]), example(&[(&["zone:z1"], Some(6))])] {
            assert_eq!(cells(&compare(&current, Some(&earlier), &query)).count(), 1);
        }
    }
}

#[test]
fn long_lists_are_truncated_unless_the_query_is_complete() {
    let places =
        ["zone:z1", "zone:z2", "zone:z4", "concept:c1", "concept:c2", "store:a", "store:b"];
    let state = example(&[(&places[..], None); 8]);
    let sizes = |complete| {
        let window = read(&state, &MatrixQuery { complete, ..whole(MatrixKind::UsersSets) });
        let CellValue { sources, more_sources, .. } = &window.rows[0].cells[0].value;
        (sources.len(), *more_sources, sources[0].places.len(), sources[0].more_places)
    };
    let most = MATRIX_CELL_ITEMS_MAX;
    assert_eq!(sizes(false), (most, 8 - most, most, 7 - most));
    assert_eq!(sizes(true), (8, 0, 7, 0));
}

#[test]
fn invalid_queries_are_rejected() {
    let (state, viewer) = (&example(&[]), &viewer(CredentialKind::Operator));
    let later = &State { revision: Revision(3), ..state.clone() };
    let error = |query: MatrixQuery, earlier: Option<&State>| {
        let earlier = earlier.map(|state| Viewpoint { state, viewer });
        matrix(&id(ORG), &query, Viewpoint { state, viewer }, earlier).unwrap_err()
    };
    let valid = MatrixQuery::default;
    assert_eq!(
        error(MatrixQuery { column_filter: "x".repeat(1_001), ..valid() }, None),
        MatrixError::FilterTooLong("column")
    );
    assert_eq!(
        error(MatrixQuery { place: Some(id("zone:west")), ..valid() }, None),
        MatrixError::PlaceNotFound(id("zone:west"))
    );
    assert_eq!(
        error(valid(), Some(later)),
        MatrixError::NotEarlier { compared: Revision(3), shown: Revision(0) }
    );
    let toggled: Vec<String> = (0..5_000).map(|number| number.to_string()).collect();
    let query = serde_json::json!({ "folding": { "toggled": toggled } });
    let query: MatrixQuery = serde_json::from_value(query).unwrap();
    assert_eq!(query.folding.toggled.len(), MATRIX_TOGGLED_ROWS_MAX + 1);
    assert_eq!(error(query, None), MatrixError::TooManyToggledRows);
}
