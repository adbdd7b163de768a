//! The columns that list the permission sets of exported users. An import does not read them.

use std::collections::HashMap;

use bailiwick_policy::group_sets::EffectiveSet;
use bailiwick_policy::ids::{ObjectId, UserGroupId, UserId};
use bailiwick_policy::model::memberships::{EffectiveMembership, PlacedMemberships};
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::{Attachment, AttachmentValue, SetGrant, User};

pub(crate) const SET_COLUMNS: [&str; 2] = ["permissionSets", "inheritedPermissionSets"];

/// What users inherit through their groups.
#[derive(Default)]
pub(super) struct GroupSets<'a> {
    sets: HashMap<&'a UserGroupId, &'a [SetGrant]>,
    placed: HashMap<&'a UserId, &'a PlacedMemberships>,
}

impl<'a> GroupSets<'a> {
    pub fn new(attachments: &'a [Attachment]) -> Self {
        let mut all = Self::default();
        for attachment in attachments {
            match (&attachment.target, &attachment.value) {
                (ObjectId::UserGroup(_, group), AttachmentValue::PermissionSets(sets)) => {
                    all.sets.insert(group, sets);
                }
                (ObjectId::User(_, user), AttachmentValue::PlacedMemberships(placed)) => {
                    all.placed.insert(user, placed);
                }
                _ => {}
            }
        }
        all
    }

    /// A user's cells in [`SET_COLUMNS`].
    pub fn cells(&self, user: &User) -> [String; SET_COLUMNS.len()] {
        let more = user.more();
        let ordinary = more.groups.iter().map(|it| (&it.group, None, it.bounds));
        let placed = self.placed.get(&user.id).copied().into_iter().flatten();
        let placed = placed.map(|it| (&it.group, Some(&it.place), it.bounds));

        let mut inherited = Vec::new();
        for (group, place, bounds) in ordinary.chain(placed) {
            let membership = EffectiveMembership { group, place, bounds };
            let grants = self.sets.get(group).copied().unwrap_or_default();
            inherited.extend(grants.iter().filter_map(|it| EffectiveSet::through(membership, it)));
        }
        [cell(more.sets.iter().map(EffectiveSet::direct)), cell(inherited)]
    }
}

fn cell<'a>(sets: impl IntoIterator<Item = EffectiveSet<'a>>) -> String {
    sets.into_iter().map(describe).collect::<Vec<_>>().join("; ")
}

/// `SET at PLACE,PLACE [from TIME] [until TIME] [through user-group:ID [at PLACE]]`
fn describe(EffectiveSet { grant, group, member_at, bounds }: EffectiveSet<'_>) -> String {
    let places: Vec<String> = grant.places.iter().map(ToString::to_string).collect();
    let mut words = vec![format!("{} at {}", grant.set, places.join(","))];
    words.extend(bounds.not_before.map(|start| format!("from {}", moment(start))));
    words.extend(bounds.not_after.map(|end| format!("until {}", moment(end))));
    words.extend(group.map(|group| format!("through user-group:{group}")));
    words.extend(member_at.map(|place| format!("at {place}")));
    words.join(" ")
}
