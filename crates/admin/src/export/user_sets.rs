//! The columns that list the permission sets of exported users. An import does not read them.

use std::collections::HashMap;

use bailiwick_policy::group_sets::EffectiveSet;
use bailiwick_policy::ids::{ObjectId, UserGroupId};
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::{SetGrant, User};
use bailiwick_policy::stored::{Attachment, AttachmentValue};

pub(crate) const SET_COLUMNS: [&str; 2] = ["permissionSets", "inheritedPermissionSets"];

/// The permission sets of each user group.
pub(super) struct GroupSets<'a>(HashMap<&'a UserGroupId, &'a [SetGrant]>);

impl<'a> GroupSets<'a> {
    pub fn new(attachments: &'a [Attachment]) -> Self {
        let of_group = |attachment: &'a Attachment| match (&attachment.target, &attachment.value) {
            (ObjectId::UserGroup(_, group), AttachmentValue::PermissionSets(sets)) => {
                Some((group, sets.as_slice()))
            }
            _ => None,
        };
        Self(attachments.iter().filter_map(of_group).collect())
    }

    /// A user's cells in [`SET_COLUMNS`].
    pub fn cells(&self, user: &User) -> [String; SET_COLUMNS.len()] {
        let more = user.more();
        let direct =
            more.sets.iter().map(|grant| EffectiveSet { grant, group: None, bounds: grant.bounds });
        let mut inherited = Vec::new();
        for membership in &more.groups {
            let grants = self.0.get(&membership.group).copied().unwrap_or_default();
            inherited
                .extend(grants.iter().filter_map(|it| EffectiveSet::inherited(membership, it)));
        }
        [cell(direct), cell(inherited)]
    }
}

fn cell<'a>(sets: impl IntoIterator<Item = EffectiveSet<'a>>) -> String {
    sets.into_iter().map(describe).collect::<Vec<_>>().join("; ")
}

/// `SET at PLACE,PLACE [from TIME] [until TIME] [through user-group:ID]`
fn describe(EffectiveSet { grant, group, bounds }: EffectiveSet<'_>) -> String {
    let places: Vec<String> = grant.places.iter().map(ToString::to_string).collect();
    let mut words = vec![format!("{} at {}", grant.set, places.join(","))];
    words.extend(bounds.not_before.map(|start| format!("from {}", moment(start))));
    words.extend(bounds.not_after.map(|end| format!("until {}", moment(end))));
    words.extend(group.map(|group| format!("through user-group:{group}")));
    words.join(" ")
}
