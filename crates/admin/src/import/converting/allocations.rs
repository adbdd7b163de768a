//! Checks the columns of an allocation that only describe a store: `via` and `observing`. If one
//! disagrees with what the row does, somebody changed the group and forgot that column, or expects
//! the column to have an effect.

use std::collections::HashMap;

use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use bailiwick_policy::name::fold;
use bailiwick_policy::report::list::{Item, List};

use super::rows::AllocationImport;
use crate::backend::{CallError, Reader};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::{ACCESS_GROUP, OBSERVING};

/// Returns an error for each row that describes its store otherwise than the import leaves it.
pub(super) async fn check(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &[AllocationImport],
    lines: &[u64],
) -> Result<Vec<RowError>, CallError> {
    if rows.iter().all(|row| row.inherited.is_none() && row.is_open.is_none()) {
        return Ok(Vec::new());
    }

    let present = Allocations::read(reader, org).await?;
    let mut errors = Vec::new();
    for (row, line) in rows.iter().zip(lines) {
        errors.extend(present.check_inherited(row, *line));
        errors.extend(present.check_open(row, *line));
    }
    Ok(errors)
}

/// What rows are compared with.
struct Allocations {
    default: Option<GroupId>,
    /// The IDs and the case-folded names.
    groups: Vec<(GroupId, String)>,
    /// The stores that are open with a group of their own, or will be after break-glass.
    open: HashMap<StoreCode, GroupId>,
}

impl Allocations {
    async fn read(reader: &impl Reader, org: &OrgCode) -> Result<Self, CallError> {
        let default = match reader.get(ObjectId::Org(org.clone())).await? {
            Item::Org { org, .. } => org.default_group.clone(),
            _ => None,
        };

        let mut groups = Vec::new();
        for item in reader.list(org, List::Groups { active: None }).await? {
            if let Item::Group { group, .. } = item {
                groups.push((group.id.clone(), fold(group.name.as_str())));
            }
        }

        let all =
            List::Stores { zone: None, concept: None, group: None, active: None, below: false };
        let open = reader.list(org, all).await?.iter().filter_map(open_store).collect();
        Ok(Self { default, groups, open })
    }

    /// An inheriting row may name only the default group.
    fn check_inherited(&self, row: &AllocationImport, line: u64) -> Option<RowError> {
        let named = row.inherited.as_ref()?;
        if self.default.as_ref().is_some_and(|default| self.is_called(default, &named.0)) {
            return None;
        }

        let default = self.default.as_ref().map_or("not set".to_owned(), |id| format!("`{id}`"));
        let message = format!(
            "the store inherits the default access group, which is {default}: set `via` to \
             `explicit` to allocate `{named}`, or leave `access_group` empty"
        );
        Some(RowError::new(line, ACCESS_GROUP, RowErrorCode::NotDefaultGroup, message))
    }

    /// A row enforces its group, unless the store is already open with it (AG-33).
    fn check_open(&self, row: &AllocationImport, line: u64) -> Option<RowError> {
        let named = row.row.group.as_ref()?;
        let open_with = self.open.get(&row.row.store);
        let stays_open = open_with.is_some_and(|group| self.is_called(group, &named.0));

        let message = match (row.is_open?, stays_open) {
            (true, false) => format!(
                "an import cannot open a store: to try `{named}` without changing any access, \
                 name it in the column `trial`; to enforce it, clear this cell"
            ),
            (false, true) => format!(
                "the store is open, and this row would leave it so: enforce `{named}` with \
                 `bailiwick access-group trial enforce`, or clear this cell"
            ),
            (true, true) | (false, false) => return None,
        };
        Some(RowError::new(line, OBSERVING, RowErrorCode::InvalidValue, message))
    }

    /// A caller who cannot see access groups knows only their IDs.
    fn is_called(&self, group: &GroupId, text: &str) -> bool {
        let text = text.trim();
        group.as_str() == text || find_group(&self.groups, text) == Some(group)
    }
}

fn open_store(item: &Item) -> Option<(StoreCode, GroupId)> {
    let Item::Store { store, over: break_glass, .. } = item else { return None };
    let (group, is_open) = match break_glass {
        Some(active) => active.before.clone()?,
        None => (store.group.clone()?, store.observe),
    };
    is_open.then(|| (store.code.clone(), group))
}

/// Finds a group by its ID, or else by its case-folded name.
pub(super) fn find_group<'a>(groups: &'a [(GroupId, String)], text: &str) -> Option<&'a GroupId> {
    let by_name = || {
        let folded = fold(text);
        groups.iter().find(|(_, name)| *name == folded)
    };
    groups.iter().find(|(id, _)| id.as_str() == text).or_else(by_name).map(|(id, _)| id)
}
