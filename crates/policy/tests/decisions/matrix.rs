//! Permission matrices: cells agree with checks, windows and switches agree with the whole matrix,
//! and hidden objects have no influence.

mod built_ins;
mod cells;
mod hidden;
mod windows;

use std::str::FromStr;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::matrix::*;
use bailiwick_policy::state::State;
use proptest::collection::vec;
use proptest::prelude::*;

const ORG: &str = "acme";

fn id<T: FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

/// A state that always has a catalogue, zones and concepts, and usually users.
fn populated_state() -> impl Strategy<Value = State> {
    let parts = (
        prop_oneof![state(), state_with_rules()],
        platform(),
        clock(),
        vec(people_object(), 40..120),
    );
    parts.prop_map(|(mut state, platform, clock, people)| {
        for object in [platform, clock].into_iter().chain(sites(ORG)).chain(people) {
            state.put(&object);
        }
        inheriting(state, &["Cy"])
    })
}

fn viewer(kind: CredentialKind) -> Viewer {
    Viewer { credential: id("viewer"), label: "viewer".into(), principal: (&kind).into() }
}

/// A query for a whole matrix, unfolded and with complete cells.
fn whole(kind: MatrixKind) -> MatrixQuery {
    let all = Span { offset: 0, count: usize::MAX };
    MatrixQuery {
        kind,
        rows: all,
        columns: all,
        folding: Folding { all: Some(false), ..Folding::default() },
        complete: true,
        ..MatrixQuery::default()
    }
}

/// Reads a window as a platform operator.
fn compare(state: &State, earlier: Option<&State>, query: &MatrixQuery) -> MatrixWindow {
    let viewer = &viewer(CredentialKind::Operator);
    let earlier = earlier.map(|state| Viewpoint { state, viewer });
    matrix(&id(ORG), query, Viewpoint { state, viewer }, earlier).unwrap()
}

fn read(state: &State, query: &MatrixQuery) -> MatrixWindow {
    compare(state, None, query)
}

/// The column, row and cell of everything outside section rows.
fn cells(window: &MatrixWindow) -> impl Iterator<Item = (&Heading, &Heading, &MatrixCell)> {
    let rows = window.rows.iter().filter(|row| row.heading.kind != HeadingKind::Section);
    rows.flat_map(|row| {
        window.columns.iter().zip(&row.cells).map(|(column, cell)| (column, &row.heading, cell))
    })
}

fn all_places(state: &State) -> Vec<Place> {
    let org = &state.orgs[ORG];
    let zones = org.zones.keys().cloned().map(Place::Zone);
    let concepts = org.concepts.keys().cloned().map(Place::Concept);
    let stores = org.stores.keys().cloned().map(Place::Store);
    zones.chain(concepts).chain(stores).chain([Place::Org]).collect()
}
