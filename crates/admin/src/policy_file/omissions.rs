//! What a policy file does, or fails to compare, by what it omits.

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::impact::among;
use bailiwick_policy::object::{AttachmentValue, Grants, Object};
use bailiwick_policy::report::document::PolicyFile;
use bailiwick_policy::state::{OrgState, State};

use super::Source;
use super::batches::changes_of;

/// Names what the commands of a policy file or an OpenAPI document remove, if it is pruned. The file
/// does not name these, and may only have lost some lines, so the caller must have them confirmed.
pub fn pruned(commands: &[Command], prune: bool) -> Vec<String> {
    let mut removed = Vec::new();
    for change in commands.iter().filter(|_| prune).flat_map(changes_of) {
        let [had, has] = [&change.before, &change.after]
            .map(|side| side.as_ref().map(prunable_parts).unwrap_or_default());
        removed.extend(had.difference(&has).cloned());
    }

    // The loss of a user is permanent, and a message has room for only a few names.
    removed.sort_by_key(|name| !name.starts_with("user:"));
    removed
}

/// The parts of an object that have an entry of their own in a section of a file.
fn prunable_parts(object: &Object) -> BTreeSet<String> {
    let Some(attachment) = object.attachment() else {
        let is_entry = !matches!(object, Object::Settings(_) | Object::Override(_));
        return BTreeSet::from_iter(is_entry.then(|| object.id().to_string()));
    };

    match &attachment.value {
        AttachmentValue::ActionTable(_) => BTreeSet::from([object.id().to_string()]),
        AttachmentValue::Exclusions(all) => {
            all.keys().map(|id| format!("exclusion:{id}")).collect()
        }
        AttachmentValue::Modules(all) => all.keys().map(|id| format!("module:{id}")).collect(),
        AttachmentValue::Limits(all) => {
            let places = all.limits.iter().map(|limit| &limit.place);
            places.map(|place| format!("the limit of {} at {place}", attachment.target)).collect()
        }
        _field_of_its_target => BTreeSet::new(),
    }
}

/// Warns of the grants that a comparison with a file does not cover.
pub(super) fn uncompared(
    source: &Source,
    state: &State,
    org: &OrgCode,
    prune: bool,
) -> Vec<String> {
    let Some(org) = state.orgs.get(org) else { return Vec::new() };

    let temporary = org.users.keys().filter(|id| !org.temporary_places(id).is_empty());
    let mut inexpressible = Vec::from_iter(temporary.map(|id| format!("places of `user:{id}`")));
    inexpressible.extend(org.overrides.keys().map(|code| format!("break-glass at `store:{code}`")));

    let omitted = if prune { omitted_grants(&source.file, org) } else { Vec::new() };
    let keeps_limits = prune && source.file.limits.is_none();
    let remains =
        |id| source.file.rules.iter().flatten().all(|all| all.get(id).is_some_and(Option::is_some));
    let limited = org.all_local_limits().filter(|(id, _)| keeps_limits && remains(*id));
    let limited = Vec::from_iter(limited.map(|(id, _)| format!("`{id}`")));

    let warnings = [
        warn("the file has no section `limits`, so these rules keep their local limits", &limited),
        warn(
            "a policy file cannot express temporary access, so it is not compared",
            &inexpressible,
        ),
        warn("the file omits these fields, so their grants are not compared", &omitted),
    ];
    warnings.into_iter().flatten().collect()
}

/// Warns of the placed memberships that a file ends. An older export lacks the later ones.
pub fn ended_loans(commands: &[Command]) -> Option<String> {
    let mut ended = Vec::new();
    for change in commands.iter().flat_map(changes_of) {
        let sides = [&change.before, &change.after];
        let [before, after] = sides.map(|it| it.as_ref().map(|it| it.attached_grants()));
        let Some(Grants::PlacedMemberships(user, had)) = before else { continue };

        for old in had {
            let is_kept = matches!(after, Some(Grants::PlacedMemberships(_, has))
                if has.iter().any(|it| it.group == old.group && it.place == old.place));
            if !is_kept {
                ended.push(format!("`user:{user} in {} at {}`", old.group, old.place));
            }
        }
    }
    warn("the file does not list these placed memberships, so they end", &ended)
}

/// The paths of the fields and sections that the file omits, and that grant something.
fn omitted_grants(file: &PolicyFile, org: &OrgState) -> Vec<String> {
    let mut omitted = Vec::new();
    let mut note = |is_omitted: bool, has_grants: bool, path: String| {
        omitted.extend((is_omitted && has_grants).then(|| format!("`{path}`")));
    };

    note(file.rules.is_none(), !org.rules.is_empty(), "rules".to_owned());
    note(file.hours.is_none(), !org.hours.is_empty(), "hours".to_owned());
    note(file.action_tables.is_none(), org.tables().next().is_some(), "action-tables".to_owned());

    for (id, group) in file.user_groups.iter().flatten().flatten() {
        note(
            group.as_ref().is_none_or(|it| it.may_assign.is_none()),
            !org.attachments.may_assign(id).is_empty(),
            format!("user-groups.{id}.may-assign"),
        );
        note(
            group.as_ref().is_none_or(|it| it.permission_sets.is_none()),
            !org.attachments.group_sets(id).is_empty(),
            format!("user-groups.{id}.permission-sets"),
        );
    }

    for (id, user) in file.users.iter().flatten().flatten() {
        note(
            user.as_ref().is_none_or(|it| it.groups_at.is_none()),
            !org.attachments.placed_memberships(id).is_empty(),
            format!("users.{id}.groups-at"),
        );
    }
    omitted
}

fn warn(message: &str, items: &[String]) -> Option<String> {
    (!items.is_empty()).then(|| format!("{message}: {}", among(items, items.len() as u64)))
}
