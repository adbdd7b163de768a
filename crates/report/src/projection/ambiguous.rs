//! Finds the external IDs that mean both a subject of a copy and another subject.
//!
//! The search starts from the subject's own names, so that its cost does not depend on the size of
//! the organisation.

use bailiwick_decide::names;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::{Application, AttachmentKind, User};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, external_id_of};

pub(super) fn of_user<'a>(org: &'a OrgState, user: &'a User) -> Vec<&'a str> {
    let mut own = external_ids(org, &ObjectId::User(user.org.clone(), user.id.clone()));
    // A copy has no tombstones, so it cannot tell that a removed user had one of these as their ID.
    let mut shared = own.clone();
    shared.retain(|name| org.user_tombstone(name).is_some());

    own.push(user.id.as_str());
    own.extend(user.more().email.as_deref());

    let mut spellings: Vec<String> = own.iter().map(|name| format!("user:{name}")).collect();
    spellings.extend(own.into_iter().map(str::to_owned));
    shared.extend(shared_names(org, Subject::User(user.id.as_str()), &spellings));
    shared
}

pub(super) fn of_application<'a>(org: &'a OrgState, application: &'a Application) -> Vec<&'a str> {
    let target = ObjectId::Application(application.org.clone(), application.id.clone());
    let mut own = external_ids(org, &target);
    own.push(application.id.as_str());

    let spellings: Vec<String> = own.iter().map(|name| format!("application:{name}")).collect();
    shared_names(org, Subject::Application(application.id.as_str()), &spellings)
}

/// A subject's own external ID, and that of its link to a directory.
fn external_ids<'a>(org: &'a OrgState, target: &ObjectId) -> Vec<&'a str> {
    let attached = [AttachmentKind::ExternalId, AttachmentKind::Link]
        .map(|kind| org.attachments.get(target, kind).and_then(external_id_of));
    attached.into_iter().flatten().map(|id| id.as_str()).collect()
}

/// The external IDs that match one of the subject's spellings, and mean another subject too.
fn shared_names<'a>(org: &'a OrgState, subject: Subject<'a>, spellings: &[String]) -> Vec<&'a str> {
    let mut shared = Vec::new();
    for id in spellings.iter().flat_map(|name| org.attachments.qualified_ids_like(name)) {
        let meant = names::owners(org, id.as_str());
        if meant.contains(&subject) && meant.iter().any(|other| *other != subject) {
            shared.push(id.as_str());
        }
    }
    shared
}
