//! The lint of directories, and of what users leave behind when they lose access.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::object::{Application, UserType};
use bailiwick_model::report::lint::Finding;
use bailiwick_model::state::{OrgState, State};

use super::{LintCode, finding, listed};

/// Returns the findings about an organisation's directories and leavers.
pub fn directories(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = credentials_of_leavers(state, org);
    found.extend(linked_owners(org));
    for (directory, _) in org.directories() {
        if directory.active && state.valid_keys_of(directory).next().is_none() {
            let text = "the directory has no valid key, so it cannot deactivate leavers: rotate \
                        its key";
            let place = format!("application:{}", directory.id);
            found.push(finding(LintCode::ApplicationKeyless, place, text));
        }
        found.extend(unlinked_members(org, directory));
    }
    found
}

fn credentials_of_leavers(state: &State, org: &OrgState) -> Vec<Finding> {
    let own = state.credentials.values().filter(|it| it.kind.org() == Some(&org.org.org));
    own.filter_map(|credential| {
        let creator = state.issuing_user(credential)?;
        let fate = match org.users.get(creator) {
            Some(user) if user.active => return None,
            Some(_) => "is suspended or deactivated",
            None => "was removed",
        };
        Viewer::of_credential(state, &credential.id)?;
        let text = format!(
            "`user:{creator}` created this credential and {fate}, but may have kept its secret: \
             rotate or revoke it"
        );
        let place = format!("credential:{}", credential.id);
        Some(finding(LintCode::CredentialCreatorInactive, place, text))
    })
    .collect()
}

fn linked_owners(org: &OrgState) -> Option<Finding> {
    let code = &org.org.org;
    let mut owners = org
        .users
        .values()
        .filter(|user| user.active && user.user_type == UserType::Owner)
        .filter(|user| !org.attachments.is_service_account(code, &user.id))
        .map(|user| ObjectId::User(code.clone(), user.id.clone()))
        .peekable();
    owners.peek()?;
    let text = "every owner is linked to a directory, so a mistake there can lock them out: keep \
                one owner unlinked";
    owners
        .all(|owner| org.attachments.link(&owner).is_some())
        .then(|| finding(LintCode::OwnersAllLinked, format!("org:{code}"), text))
}

fn unlinked_members(org: &OrgState, directory: &Application) -> Vec<Finding> {
    let Some(linked) = org.attachments.linked(&directory.id) else { return Vec::new() };
    let mut found = Vec::new();
    for group in &linked.groups {
        let members = org.group_users.get(group).into_iter().flatten();
        let others = members.filter(|member| !linked.users.contains(*member));
        if let Some(named) = listed(others.map(UserId::as_str)) {
            let text = format!(
                "directory `{}` manages the group, but cannot remove these members, who are not \
                 linked to it: link or remove {named}",
                directory.id
            );
            found.push(finding(LintCode::MemberUnlinked, format!("user-group:{group}"), text));
        }
    }
    found
}
