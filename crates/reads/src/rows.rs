//! What the reads that answer a [`RowsRequest`] share: visibility and paging.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, UserId};
use bailiwick_policy::object::User;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::{RowsReply, RowsRequest};
use serde::Serialize;

use crate::Snapshot;
use crate::page::{fill_page, page_offset, page_size};

/// One page of an organisation's rows, on behalf of a viewer.
pub(crate) struct Listing<'a> {
    pub state: &'a State,
    pub org: &'a OrgState,
    viewer: Viewer,
    revision: Revision,
    skip: usize,
    max: usize,
}

impl<'a> Listing<'a> {
    pub fn new<F>(snapshot: &'a Snapshot, request: &RowsRequest<F>) -> Result<Self, Error> {
        let state = snapshot.state();
        let code = snapshot.caller.resolve_org(request.org.clone())?;
        Ok(Self {
            state,
            org: state.orgs.get(&code).ok_or_else(|| Error::org_not_found(&code))?,
            viewer: snapshot.viewer()?,
            revision: snapshot.revision(),
            skip: page_offset(request.cursor.as_deref())?,
            max: page_size(request.max),
        })
    }

    pub fn code(&self) -> &'a OrgCode {
        &self.org.org.org
    }

    pub fn sees(&self, id: &ObjectId) -> bool {
        visible(&self.viewer, self.state, id)
    }

    /// The user, unless they are unknown or hidden.
    pub fn user(&self, id: &UserId) -> Option<&'a User> {
        let user: &User = self.org.users.get(id)?;
        self.sees(&ObjectId::User(self.code().clone(), id.clone())).then_some(user)
    }

    /// Fails alike for an unknown user and a hidden one.
    pub fn require_user(&self, id: &UserId) -> Result<&'a User, Error> {
        self.user(id).ok_or_else(|| Error::NotFound(format!("`user:{id}` not found")))
    }

    /// Fails alike for an unknown place and a hidden one.
    pub fn require_place(&self, place: &Place) -> Result<(), Error> {
        if place.is_known(self.org) && self.sees(&place.id(self.code())) {
            return Ok(());
        }
        Err(Error::NotFound(format!("`{place}` not found")))
    }

    /// Cuts the requested page out of all items, and converts only those to rows.
    pub fn page<Item, Row: Serialize>(
        &self,
        items: impl Iterator<Item = Item>,
        to_row: impl FnMut(Item) -> Row,
    ) -> RowsReply<Row> {
        let remaining = items.skip(self.skip).map(to_row);
        let (rows, next) = fill_page(remaining, self.revision, self.skip, self.max);
        RowsReply::new(rows, next, self.revision)
    }
}
