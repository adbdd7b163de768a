//! Permission matrices: one kind of object in the columns, and what each is granted in the rows.
//!
//! A [`MatrixQuery`] selects a matrix and a part of it, and [`matrix`] returns that part:
//!
//! 1. `variants` lists the rows and columns that the viewer sees at one revision, as a `Sheet`.
//! 2. `axis` merges the sheets of a comparison, and `layout` applies filters, folds and switches.
//! 3. `fill` computes the cells of the window.
//!
//! Matrices are sparse, so a sheet yields the grants of one column at a time. Only the switches
//! read columns outside the window, and they compare fingerprints instead of building cells.
//!
//! An organisation can have very many users. A matrix that is limited to a place reads only the
//! users there, and a [`UserLayout`] lets all windows of one query share their layout.

mod axis;
mod context;
mod fill;
mod filter;
mod grants;
mod import;
mod layout;
mod sheet;
mod user_layout;
mod variants;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, Visibility};
use bailiwick_model::ids::{OrgCode, Revision, StoreCode};
use bailiwick_model::limits::{MATRIX_FILTER_TERMS_MAX, MATRIX_TOGGLED_ROWS_MAX, TEXT_CHARS_MAX};
use bailiwick_model::place::Place;
use bailiwick_model::report::matrix::{comparison, file, query, window};
use bailiwick_model::selector::{Selector, SelectorError};
use bailiwick_model::state::State;
pub use comparison::*;
pub use file::*;
pub use query::*;
pub use window::*;

use crate::built_ins::UnusedBuiltIns;
use crate::selector::select_stores;
use axis::Grid;
use context::MatrixContext;
pub use import::{ComparisonError, ExportedMark, FileComparison};
use layout::Layout;
pub use user_layout::UserLayout;

/// A state, and the viewer whose rights filter it. For a past state, see [`Viewer::at`].
#[derive(Clone, Copy)]
pub struct Viewpoint<'a> {
    pub state: &'a State,
    pub viewer: &'a Viewer,
}

/// Why a query is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MatrixError {
    /// The filter of the named axis has too many characters or terms.
    FilterTooLong(&'static str),
    TooManyToggledRows,
    /// The place does not exist, or is hidden from the viewer.
    PlaceNotFound(Place),
    /// The selector of stores is invalid.
    Selector(SelectorError),
    /// A selector is given, but the matrix counts no stores.
    NoStores,
    /// The revision to compare with is later than the one shown.
    NotEarlier {
        compared: Revision,
        shown: Revision,
    },
}

impl fmt::Display for MatrixError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::FilterTooLong(axis) => write!(
                f,
                "the {axis} filter is too long: use at most {MATRIX_FILTER_TERMS_MAX} terms and \
                 {TEXT_CHARS_MAX} characters"
            ),
            Self::TooManyToggledRows => write!(
                f,
                "more than {MATRIX_TOGGLED_ROWS_MAX} rows are folded or unfolded individually: \
                 fold or unfold all rows instead"
            ),
            Self::PlaceNotFound(place) => write!(
                f,
                "place `{place}` not found: `bailiwick {} list` shows the available ones",
                place.level()
            ),
            Self::Selector(error) => write!(f, "{error}"),
            Self::NoStores => f.write_str(
                "a selector applies only to the matrices of access groups: limit this one to a place",
            ),
            Self::NotEarlier { compared, shown } => write!(
                f,
                "cannot compare with revision {compared}: choose one up to revision {shown}, which \
                 the matrix shows"
            ),
        }
    }
}

impl std::error::Error for MatrixError {}

/// Returns a window of a matrix, optionally compared with an earlier state.
///
/// The matrix is empty if the organisation does not exist or is hidden from the viewer.
pub fn matrix(
    org: &OrgCode,
    query: &MatrixQuery,
    current: Viewpoint<'_>,
    earlier: Option<Viewpoint<'_>>,
) -> Result<MatrixWindow, MatrixError> {
    matrix_without(org, query, current, earlier, &UnusedBuiltIns::default())
}

/// Like [`matrix`], without the unused built-in objects that no filter asks for.
pub fn matrix_without(
    org: &OrgCode,
    query: &MatrixQuery,
    current: Viewpoint<'_>,
    earlier: Option<Viewpoint<'_>>,
    unused: &UnusedBuiltIns,
) -> Result<MatrixWindow, MatrixError> {
    let users = users_in_place(org, query, current, earlier);
    with_grid(org, query, current, earlier, users.as_deref(), |grid| {
        let layout = Layout::new(grid, query, unused);
        let columns = fill::requested_columns(&layout.columns, query);
        fill::window(grid, &layout.branches, columns, layout.columns.len(), query)
    })
}

/// Builds the grid of a query and passes it to `read`. The grid ignores all other users than
/// `users`, if those are given.
fn with_grid<T>(
    org: &OrgCode,
    query: &MatrixQuery,
    current: Viewpoint<'_>,
    earlier: Option<Viewpoint<'_>>,
    users: Option<&[Arc<str>]>,
    read: impl FnOnce(&Grid<'_>) -> T,
) -> Result<T, MatrixError> {
    validate(org, query, current, earlier)?;

    let current_visibility = Visibility::new(current.state, current.viewer);
    let earlier = earlier.map(|earlier| (earlier, Visibility::new(earlier.state, earlier.viewer)));
    let stores = selected_stores(org, query, current)?;
    let stores = stores.as_deref();

    let current_context =
        MatrixContext::new(current, &current_visibility, org, query, stores, users);
    let earlier_context = earlier.as_ref().map(|(earlier, visibility)| {
        MatrixContext::new(*earlier, visibility, org, query, stores, users)
    });

    let grid = Grid::new(
        variants::sheet(current_context.as_ref(), query.kind),
        earlier_context.as_ref().map(|context| variants::sheet(context.as_ref(), query.kind)),
    );
    Ok(read(&grid))
}

/// The IDs of the users who may act within the query's place at either revision. `None` if the
/// query covers the whole organisation, or if its matrix does not read users.
fn users_in_place(
    org: &OrgCode,
    query: &MatrixQuery,
    current: Viewpoint<'_>,
    earlier: Option<Viewpoint<'_>>,
) -> Option<Vec<Arc<str>>> {
    let place = query.place.as_ref().filter(|place| **place != Place::Org)?;
    if !UserLayout::supports(query.kind) && query.kind != MatrixKind::SetsModules {
        return None;
    }

    let mut ids = BTreeSet::<Arc<str>>::new();
    for state in [Some(current.state), earlier.map(|it| it.state)].into_iter().flatten() {
        let users = state.orgs.get(org).map(|org| org.users_at(place)).unwrap_or_default();
        ids.extend(users.into_iter().map(|user| Arc::<str>::from(user.id.as_str())));
    }
    Some(ids.into_iter().collect())
}

/// A comparison uses the same stores at both revisions.
fn selected_stores(
    org: &OrgCode,
    query: &MatrixQuery,
    Viewpoint { state, viewer }: Viewpoint<'_>,
) -> Result<Option<Vec<StoreCode>>, MatrixError> {
    let Some(text) = &query.stores else { return Ok(None) };
    if query.kind.class().is_none() {
        return Err(MatrixError::NoStores);
    }
    let selector: Selector = text.parse().map_err(MatrixError::Selector)?;
    select_stores(state, viewer, org, &selector).map(Some).map_err(MatrixError::Selector)
}

fn validate(
    org: &OrgCode,
    query: &MatrixQuery,
    current: Viewpoint<'_>,
    earlier: Option<Viewpoint<'_>>,
) -> Result<(), MatrixError> {
    for (axis, text) in [("row", &query.row_filter), ("column", &query.column_filter)] {
        if text.chars().count() > TEXT_CHARS_MAX
            || filter::terms(text).count() > MATRIX_FILTER_TERMS_MAX
        {
            return Err(MatrixError::FilterTooLong(axis));
        }
    }

    if query.folding.toggled.len() > MATRIX_TOGGLED_ROWS_MAX {
        return Err(MatrixError::TooManyToggledRows);
    }

    if let Some(earlier) = earlier
        && earlier.state.revision > current.state.revision
    {
        let compared = earlier.state.revision;
        let shown = current.state.revision;
        return Err(MatrixError::NotEarlier { compared, shown });
    }

    if let Some(place) = &query.place {
        let knows = |Viewpoint { state, viewer }: Viewpoint<'_>| {
            viewer.sees_org(org.as_str())
                && state.orgs.get(org).is_some_and(|org| place.is_known(org))
                && viewer.knows_place(state, &place.to_string())
        };
        if !knows(current) && !earlier.is_some_and(knows) {
            return Err(MatrixError::PlaceNotFound(place.clone()));
        }
    }
    Ok(())
}
