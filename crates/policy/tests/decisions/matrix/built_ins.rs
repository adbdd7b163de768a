//! Leaving out unused built-in objects hides no grant of a column that is shown.

use bailiwick_policy::object::UserType;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;

use super::*;

/// The cells with a grant. Owners and wildcard groups have every row, and so use none.
fn grants(state: &State, window: &MatrixWindow) -> Vec<(String, String, MatrixCell)> {
    let has_every_row = |column: &Heading| {
        let group = state.orgs[ORG].groups.get(column.id.as_str());
        column.user_type == Some(UserType::Owner) || group.is_some_and(|group| group.wildcard)
    };
    cells(window)
        .filter(|(column, _, cell)| cell.value.access != Access::None && !has_every_row(column))
        .map(|(column, row, cell)| (column.id.clone(), row.id.clone(), cell.clone()))
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_shown_column_keeps_all_its_grants(state in populated_state()) {
        let current = Viewpoint { state: &state, viewer: &viewer(CredentialKind::Operator) };
        let unused = UnusedBuiltIns::new(&id(ORG), current, None);

        for kind in MatrixKind::ALL {
            let all = read(&state, &whole(kind));
            let shown = matrix_without(&id(ORG), &whole(kind), current, None, &unused).unwrap();
            for hidden in all.columns.iter().filter(|column| !shown.columns.contains(column)) {
                prop_assert!(hidden.built_in && hidden.stores.unwrap_or(0) == 0, "{hidden:?}");
            }

            let mut expected = grants(&state, &all);
            expected.retain(|(id, ..)| shown.columns.iter().any(|column| column.id == *id));
            prop_assert_eq!(grants(&state, &shown), expected, "{:?}", kind);
        }
    }
}
