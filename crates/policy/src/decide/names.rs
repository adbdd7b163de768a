//! Finds subjects by the names that applications know them by: an ID, an external ID or an email
//! address. A subject can be found several times.

use super::request::Subject;
use crate::model::state::OrgState;

pub fn users<'a>(org: &'a OrgState, name: &str) -> [Option<Subject<'a>>; 3] {
    if org.hides_namesake(name) {
        return [None; 3];
    }
    [
        org.users.get_key_value(name).map(|(id, _)| id.as_str()),
        org.attachments.user_with_external_id(name).map(|id| id.as_str()),
        name.contains('@').then(|| org.user_with_email(name)).flatten().map(|id| &**id),
    ]
    .map(|id| id.map(Subject::User))
}

pub fn applications<'a>(org: &'a OrgState, name: &str) -> [Option<Subject<'a>>; 3] {
    [
        org.applications.get_key_value(name).map(|(id, _)| id.as_str()),
        org.attachments.application_with_external_id(name).map(|id| id.as_str()),
        None,
    ]
    .map(|id| id.map(Subject::Application))
}

/// The subjects that a resource can mean by its creator or assignee: `user:NAME`,
/// `application:NAME`, or a user's name alone.
pub(crate) fn owners<'a>(org: &'a OrgState, name: &str) -> Vec<Subject<'a>> {
    let typed = match name.split_once(':') {
        Some(("user", name)) => users(org, name),
        Some(("application", name)) => applications(org, name),
        _untyped => [None; 3],
    };
    users(org, name).into_iter().chain(typed).flatten().collect()
}

/// The subjects that an unknown name would mean without its padding, its case or its type.
pub(super) fn resembling<'a>(org: &'a OrgState, name: &str) -> Vec<Subject<'a>> {
    let bare = name.split_once(':').map_or(name, |(_, bare)| bare).trim();
    let spellings = [name.trim(), bare, &bare.to_lowercase(), &bare.to_uppercase()];
    spellings
        .iter()
        .flat_map(|it| [users(org, it), applications(org, it)])
        .flatten()
        .flatten()
        .collect()
}

/// Planning keeps names apart, but an external ID can still equal another user's address in a
/// different case. Preferring either subject would give its access to the other.
pub fn unique<'a>(mut subjects: impl Iterator<Item = Subject<'a>>) -> Option<Subject<'a>> {
    let first = subjects.next()?;
    subjects.all(|other| other == first).then_some(first)
}
