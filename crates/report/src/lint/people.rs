//! The lint of users and permission sets: misleading names, Create without View, unused sets,
//! grants that the catalogue has dropped, bypassed exclusions, and assignments that couldn't be made
//! now (UM-4).

use std::collections::BTreeSet;

use bailiwick_decide::authority::delegation::exceeds_now;
use bailiwick_decide::authority::out_of_reach::inactive_sets;
use bailiwick_decide::authority::rights::{AdminRights, reserved, reserved_for_admins};
use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::exclusion::BypassSearch;
use bailiwick_model::ids::{ObjectId, UserGroupId};
use bailiwick_model::name::fold;
use bailiwick_model::object::{Audience, PermissionSet, Platform, SetGrant, UserType};
use bailiwick_model::permission::{Action, Actions, ModuleGrant};
use bailiwick_model::platform::StandardSet;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::state::{OrgState, State};

use super::{LintCode, dropped, finding, first_of};
use crate::cancel;

/// Words in a name that suggest that the set only lets its users view data.
const VIEWING_WORDS: &[&str] = &["view", "viewer", "explore", "explorer", "read", "reader"];
/// Words in a name that suggest that the set lets its users move or count data, but not approve
/// anything.
const TRANSFER_WORDS: &[&str] = &["import", "export", "report", "reports"];
/// Words in a name that suggest that the set lets its users change data.
const CHANGE_WORDS: &[&str] = &["edit", "editor", "manage", "manager"];
/// The words of `CHANGE_WORDS` that are checked in standard sets. The vendors also call users managers
/// who only create something.
const EDIT_WORDS: &[&str] = &["edit", "editor"];

/// Everything odd about the users and permission sets of an org.
pub fn people(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found: Vec<Finding> =
        org.sets.values().flat_map(|set| of_set(state, org, set)).collect();

    for user in org.users.values() {
        cancel::checkpoint();
        let sets = user.more().sets.iter().map(|grant| &grant.set);
        let gone = sets.filter(|set| {
            !org.sets.contains_key(*set) && state.platform.set(set.as_str()).is_none()
        });
        let gone: Vec<&str> = gone.map(|set| set.as_str()).collect();
        found.extend(
            dropped(&gone, "permission sets")
                .map(|text| finding(LintCode::SetTombstone, format!("user:{}", user.id), text)),
        );

        let inactive = inactive_sets(org, user, state.clock).into_iter();
        let inactive: Vec<String> = inactive.map(|(set, at)| format!("`{set}` at {at}")).collect();
        if !inactive.is_empty() {
            let text = format!(
                "permission sets outside the user's own places have no effect: {}; move them to \
                 the user's place, or remove them",
                first_of(inactive)
            );
            found.push(finding(LintCode::SetInactive, format!("user:{}", user.id), text));
        }
    }

    found.extend(disallowed_grants(state, org));
    for (group, sets) in org.attachments.all_group_sets() {
        found.extend(of_group_sets(state, org, group, sets));
    }
    found.extend(bypassed_exclusions(state, org));
    found
}

fn bypassed_exclusions(state: &State, org: &OrgState) -> Vec<Finding> {
    if org.exclusions().is_empty() {
        return Vec::new();
    }

    let code = &org.org.org;
    let users = org.users.keys().map(|id| ObjectId::User(code.clone(), id.clone()));
    let applications =
        org.applications.keys().map(|id| ObjectId::Application(code.clone(), id.clone()));

    let mut search = BypassSearch::new(state, org, org.exclusions(), state.tick);
    let mut found = Vec::new();
    for subject in users.chain(applications) {
        cancel::checkpoint();
        for bypass in search.find(&subject) {
            let text = format!(
                "other assignments give {bypass}: take one side away, or add what grants it to \
                 the exclusion"
            );
            found.push(finding(LintCode::ExclusionBypassed, subject.to_string(), text));
        }
    }
    found
}

/// Reports what a later catalogue has done to the permission sets of a user group.
fn of_group_sets(
    state: &State,
    org: &OrgState,
    group: &UserGroupId,
    sets: &[SetGrant],
) -> Vec<Finding> {
    let place = || format!("user-group:{group}");
    let mut found = Vec::new();
    let mut gone = Vec::new();
    for set in sets.iter().map(|grant| &grant.set).collect::<BTreeSet<_>>() {
        if !org.sets.contains_key(set) && state.platform.set(set.as_str()).is_none() {
            gone.push(set.as_str());
        }

        if let Some(reserved) = reserved(grants_of_set(state, org, set)) {
            let text = format!(
                "permission set `{set}` includes `{reserved}`, which cannot be assigned to a user \
                 group"
            );
            found.push(finding(LintCode::GrantUnmakeable, place(), text));
        }
    }

    found.extend(
        dropped(&gone, "permission sets")
            .map(|text| finding(LintCode::SetTombstone, place(), text)),
    );
    found
}

fn of_set(state: &State, org: &OrgState, set: &PermissionSet) -> Vec<Finding> {
    let place = || format!("permission-set:{}", set.id);
    let mut found = Vec::new();
    if let Some(text) = misleading_name(set.name.as_str(), &set.grants, CHANGE_WORDS) {
        found.push(finding(LintCode::NameLies, place(), text));
    }

    let offered =
        |module: &bailiwick_model::ids::ModuleId| org.offered(&state.platform, module.as_str());
    let blind = set
        .grants
        .iter()
        .filter(|grant| grant.actions.contains(Actions::C) && !grant.actions.contains(Actions::V));
    for grant in blind
        .filter(|grant| offered(&grant.module).is_some_and(|offered| offered.contains(Actions::V)))
    {
        found.push(finding(
            LintCode::CreateWithoutView,
            place(),
            format!(
                "the set grants Create on `{}` without View, so users cannot see what they create",
                grant.module
            ),
        ));
    }

    for grant in set.grants.iter() {
        let dropped = grant.actions - offered(&grant.module).unwrap_or_default();
        if !dropped.is_empty() {
            let text = format!(
                "the set includes `{}` {dropped}, which was removed from the catalogue and \
                 has no effect",
                grant.module
            );
            found.push(finding(LintCode::SetTombstone, place(), text));
        }
    }

    if set.grants.is_empty() {
        found.push(finding(
            LintCode::SetEmpty,
            place(),
            "the set grants nothing: add permissions or remove it",
        ));
    }
    if !org.is_set_assigned(set.id.as_str()) {
        found.push(finding(
            LintCode::SetUnused,
            place(),
            "the set is not assigned to any user: assign or remove it",
        ));
    }
    found
}

/// Returns findings about standard permission sets whose names don't fit what they grant.
pub fn standard_sets(platform: &Platform) -> Vec<Finding> {
    platform.sets.iter().filter_map(of_standard_set).collect()
}

pub(super) fn of_standard_set(set: &StandardSet) -> Option<Finding> {
    let text = misleading_name(set.name.as_str(), &set.grants, EDIT_WORDS)?;
    Some(finding(
        LintCode::NameLies,
        format!("permission-set:{}", set.id),
        format!("standard set: {text}"),
    ))
}

/// Returns a finding about unknown sub-modules in a permission set of a file. They are probably
/// other names of known ones.
pub fn unknown_modules(platform: &Platform, set: &StandardSet) -> Option<Finding> {
    let missing =
        set.grants.iter().filter(|grant| platform.module(grant.module.as_str()).is_none());
    let named: Vec<String> = missing.map(|grant| format!("`{}`", grant.module)).collect();
    let count = named.len();
    (count > 0).then(|| {
        let text = format!(
            "{count} of the set's sub-modules are not in the catalogue: {}",
            first_of(named)
        );
        finding(LintCode::ModuleUnknown, format!("permission-set:{}", set.id), text)
    })
}

/// Returns how a set's name differs from what the set grants; `None` if they fit. `editing` are the
/// words that suggest Edit.
fn misleading_name(name: &str, grants: &[ModuleGrant], editing: &[&str]) -> Option<String> {
    let folded = fold(name);
    let words: Vec<&str> = folded.split(|c: char| !c.is_alphanumeric()).collect();
    let says = |all: &[&str]| words.iter().any(|word| all.contains(word));
    let all = grants.iter().fold(Actions::empty(), |all, grant| all | grant.actions);

    let where_it_grants = |actions: Actions| {
        let named = grants.iter().filter(|grant| grant.actions.intersects(actions));
        first_of(
            named.map(|grant| format!("{} {}", grant.module, grant.actions & actions)).collect(),
        )
    };

    let beyond = all - Actions::V;
    if says(VIEWING_WORDS) && !says(CHANGE_WORDS) && !beyond.is_empty() {
        return Some(format!(
            "the name suggests read-only access, but the set grants {}: rename the set or \
             remove these permissions",
            where_it_grants(beyond)
        ));
    }

    if says(TRANSFER_WORDS) && !says(CHANGE_WORDS) && all.has(Action::Approval) {
        return Some(format!(
            "the name suggests data import or export, but the set grants Approval on {}: \
             rename the set or remove these permissions",
            where_it_grants(Actions::A)
        ));
    }

    if says(editing) && !all.is_empty() && !all.has(Action::Edit) {
        return Some(format!("the name suggests Edit, but the set grants only {all}"));
    }
    None
}

/// Returns findings about assignments that the last user who changed them, or anybody, couldn't
/// make now.
fn disallowed_grants(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for user in org.users.values() {
        cancel::checkpoint();
        let place = || format!("user:{}", user.id);
        let more = user.more();
        if more.audience == Audience::Customer && !more.sets.is_empty() {
            found.push(finding(
                LintCode::GrantUnmakeable,
                place(),
                "the user is a customer and holds permission sets, which cannot be assigned \
                 to customers",
            ));
        }
        for grant in &more.sets {
            if user.user_type == UserType::Standard
                && let Some(reserved) = reserved_for_admins(state, org, &grant.set)
            {
                let text = format!(
                    "permission set `{}` includes `{reserved}`, which cannot be assigned to a \
                     standard user",
                    grant.set
                );
                found.push(finding(LintCode::GrantUnmakeable, place(), text));
            }
        }
        let maker = user.meta.updated_by.strip_prefix("user:").and_then(|id| org.users.get(id));
        let Some(maker) =
            maker.filter(|maker| maker.id != user.id && maker.user_type != UserType::Owner)
        else {
            continue;
        };
        let exceeds = exceeds_now(&AdminRights { state, org, user: maker }, user);
        if !exceeds.is_empty() {
            let text = format!(
                "`user:{}`, who last changed this user, is not currently allowed to grant: {}",
                maker.id,
                first_of(exceeds)
            );
            found.push(finding(LintCode::GrantUnmakeable, place(), text));
        }
    }
    found
}
