//! Lists the placed memberships and the assignable groups that the caller may see.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ObjectId, UserId};
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::{
    MayAssignFilter, MayAssignRow, PlacedMemberFilter, PlacedMemberRow, RowsReply, RowsRequest,
};

use crate::page::page_at;
use crate::rows::Listing;
use crate::{Context, Read, Snapshot};

impl Read for RowsRequest<PlacedMemberFilter> {
    async fn serve(self, cx: Context) -> Result<RowsReply<PlacedMemberRow>, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, placed_members).await
    }
}

impl Read for RowsRequest<MayAssignFilter> {
    async fn serve(self, cx: Context) -> Result<RowsReply<MayAssignRow>, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, may_assign).await
    }
}

fn placed_members(
    snapshot: &Snapshot,
    request: RowsRequest<PlacedMemberFilter>,
) -> Result<RowsReply<PlacedMemberRow>, Error> {
    let listing = Listing::new(snapshot, &request)?;
    let filter = &request.filter;
    if let Some(user) = &filter.user {
        listing.require_user(user)?;
    }

    let users = candidates(listing.org, filter).filter_map(|id| listing.user(id));
    let memberships = users.flat_map(|user| {
        let placed = listing.org.attachments.placed_memberships(&user.id);
        placed.iter().map(move |membership| (user, membership))
    });
    let selected = memberships.filter(|(_, membership)| {
        filter.group.as_ref().is_none_or(|group| *group == membership.group)
            && filter.place.as_ref().is_none_or(|place| *place == membership.place)
    });

    Ok(listing.page(selected, |(user, membership)| PlacedMemberRow {
        user: user.id.clone(),
        name: user.name.clone(),
        group: membership.group.clone(),
        place: membership.place.clone(),
        bounds: membership.bounds,
    }))
}

/// The users who may have a matching membership, from the narrowest lookup.
fn candidates<'a>(
    org: &'a OrgState,
    filter: &'a PlacedMemberFilter,
) -> Box<dyn Iterator<Item = &'a UserId> + 'a> {
    let attachments = &org.attachments;
    match filter {
        PlacedMemberFilter { user: Some(user), .. } => Box::new(std::iter::once(user)),
        PlacedMemberFilter { place: Some(place), .. } => Box::new(attachments.placed_at(place)),
        PlacedMemberFilter { group: Some(group), .. } => {
            Box::new(attachments.placed_members(group))
        }
        _unfiltered => Box::new(attachments.all_placed_memberships().map(|(user, _)| user)),
    }
}

fn may_assign(
    snapshot: &Snapshot,
    request: RowsRequest<MayAssignFilter>,
) -> Result<RowsReply<MayAssignRow>, Error> {
    let listing = Listing::new(snapshot, &request)?;
    let selected = listing.org.attachments.all_may_assign().filter(|&(group, _)| {
        request.filter.group.as_ref().is_none_or(|wanted| wanted == group)
            && listing.sees(&ObjectId::UserGroup(listing.code().clone(), group.clone()))
    });

    Ok(listing.page(selected, |(group, targets)| MayAssignRow {
        group: group.clone(),
        targets: targets.iter().cloned().collect(),
    }))
}
