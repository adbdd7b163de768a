//! Checks stores of a file that are marked as inheriting their access group. If the row also names a group, it must be the
//! default: otherwise somebody has changed the group and forgotten the mark.

use std::collections::BTreeMap;

use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::query::Item;

use super::rows::AllocationImport;
use super::table::Fault;
use crate::api::Api;
use crate::cli::context::Context;
use crate::cli::exit::CliError;

/// Faults for rows that name a group other than the default but are marked as inheriting it.
pub(super) async fn not_inherited<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    rows: &[AllocationImport],
    lines: &[u64],
) -> Result<Vec<Fault>, CliError> {
    let mut named: BTreeMap<&str, bool> =
        rows.iter().filter_map(|row| Some((&*row.inherited.as_ref()?.0, false))).collect();
    if named.is_empty() {
        return Ok(Vec::new());
    }
    let default = match context.get_at(ObjectId::Org(org.clone()), context.at_for_change()).await?.0
    {
        Item::Org { org, .. } => org.default_group.clone(),
        _other => None,
    };
    for (group, is_default) in &mut named {
        *is_default = match context.group_id_at(org, group, context.at_for_change()).await {
            Ok(id) => Some(id) == default,
            // A group that doesn't exist isn't the default.
            Err(CliError::Local(_)) => false,
            Err(trouble) => return Err(trouble),
        };
    }
    let default = default.map_or("nothing".to_owned(), |id| format!("`{id}`"));
    let fault = |(row, line): (&AllocationImport, &u64)| {
        let group = row.inherited.as_ref().filter(|group| named.get(&*group.0) == Some(&false))?;
        let remedy = format!(
            "write `explicit` under `via` to give it `{}`, or leave the group blank",
            group.0
        );
        let cause = format!("the store inherits the default, which is {default}: {remedy}");
        Some(Fault::new(*line, "access_group", cause))
    };
    Ok(rows.iter().zip(lines).filter_map(fault).collect())
}
