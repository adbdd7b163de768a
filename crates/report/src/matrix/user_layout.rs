//! The layout of a matrix of users, computed once for all its windows.

use std::sync::Arc;

use bailiwick_model::ids::OrgCode;
use bailiwick_model::report::matrix::query::{MatrixKind, MatrixQuery};
use bailiwick_model::report::matrix::window::MatrixWindow;

use super::layout::{Branch, Layout};
use super::{MatrixError, Viewpoint, fill, users_in_place, with_grid};
use crate::built_ins::UnusedBuiltIns;

/// The rows and columns that a query shows. Computing them reads every user, whereas a window then
/// reads only its own.
pub struct UserLayout {
    /// The IDs of the columns, in display order.
    users: Vec<Arc<str>>,
    branches: Vec<Branch>,
}

impl UserLayout {
    /// Whether the columns of a matrix are users.
    pub fn supports(kind: MatrixKind) -> bool {
        matches!(kind, MatrixKind::UsersSets | MatrixKind::UsersModules)
    }

    /// Lays out a matrix of a [supported](Self::supports) kind. The query's spans are ignored.
    pub fn new(
        org: &OrgCode,
        query: &MatrixQuery,
        current: Viewpoint<'_>,
        earlier: Option<Viewpoint<'_>>,
        unused: &UnusedBuiltIns,
    ) -> Result<Self, MatrixError> {
        let users = users_in_place(org, query, current, earlier);
        with_grid(org, query, current, earlier, users.as_deref(), |grid| {
            let Layout { columns, branches } = Layout::new(grid, query, unused);
            let entries = columns.into_iter().filter_map(|column| grid.columns().entry(column));
            Self { users: entries.map(|entry| Arc::<str>::from(&*entry.id)).collect(), branches }
        })
    }

    /// The number of columns.
    pub fn column_total(&self) -> usize {
        self.users.len()
    }

    /// Returns the same as [`matrix`](super::matrix). Except for the query's spans, the arguments
    /// must be those of [`Self::new`].
    pub fn window(
        &self,
        org: &OrgCode,
        query: &MatrixQuery,
        current: Viewpoint<'_>,
        earlier: Option<Viewpoint<'_>>,
    ) -> Result<MatrixWindow, MatrixError> {
        let users = fill::requested_columns(&self.users, query);
        with_grid(org, query, current, earlier, Some(users), |grid| {
            // A comparison lists removed users last, so the display order must be restored.
            let mut columns: Vec<usize> = (0..grid.columns().len()).collect();
            grid.columns().sort(&mut columns);
            fill::window(grid, &self.branches, &columns, self.column_total(), query)
        })
    }
}
