//! Finds subjects by the names that applications know them by: an ID, an external ID or an email
//! address.

use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::who_can::SubjectKind;
use bailiwick_policy::state::OrgState;

/// The kind of subject that a type names.
pub(crate) fn kind(name: &str) -> Option<SubjectKind> {
    match name {
        "identity" => Some(SubjectKind::User),
        other => SubjectKind::from_prefix(other).ok(),
    }
}

/// The subject of a kind with this name, or `None` if two have it. An unknown name is taken as an
/// ID, which a check denies.
pub(crate) fn find<'a>(
    org: Option<&'a OrgState>,
    kind: SubjectKind,
    name: &'a str,
) -> Option<Subject<'a>> {
    let mut found = org.into_iter().flat_map(|org| named(org, kind, name)).peekable();
    if found.peek().is_none() { Some(with_id(kind, name)) } else { unique(found) }
}

/// The one subject that a resource names as its creator or assignee: `user:NAME`,
/// `application:NAME`, or a user's name alone.
pub(super) fn owner<'a>(org: &'a OrgState, name: &'a str) -> Option<Subject<'a>> {
    let typed = name
        .split_once(':')
        .and_then(|(prefix, name)| Some(named(org, SubjectKind::from_prefix(prefix).ok()?, name)));
    unique(named(org, SubjectKind::User, name).chain(typed.into_iter().flatten()))
}

/// The external ID of the subject with this ID.
pub(super) fn external_id(org: &OrgState, kind: SubjectKind, id: &str) -> Option<String> {
    let code = org.org.org.clone();
    let target = match kind {
        SubjectKind::User => ObjectId::User(code, id.parse().ok()?),
        SubjectKind::Application => ObjectId::Application(code, id.parse().ok()?),
        SubjectKind::Store | SubjectKind::Till => return None,
    };
    org.attachments.external_id(&target).map(ToString::to_string)
}

/// The users or applications with this name. One can occur several times.
fn named<'a>(
    org: &'a OrgState,
    kind: SubjectKind,
    name: &'a str,
) -> impl Iterator<Item = Subject<'a>> {
    let ids = match kind {
        SubjectKind::User => [
            org.users.contains_key(name).then_some(name),
            org.attachments.user_with_external_id(name).map(|id| id.as_str()),
            name.contains('@').then(|| org.user_with_email(name)).flatten().map(|id| &**id),
        ],
        SubjectKind::Application => [
            org.applications.contains_key(name).then_some(name),
            org.attachments.application_with_external_id(name).map(|id| id.as_str()),
            None,
        ],
        SubjectKind::Store | SubjectKind::Till => [None; 3],
    };
    ids.into_iter().flatten().map(move |id| with_id(kind, id))
}

/// Planning keeps names apart, but an external ID can still equal another user's address in a
/// different case. Preferring either subject would give its access to the other.
fn unique<'a>(mut subjects: impl Iterator<Item = Subject<'a>>) -> Option<Subject<'a>> {
    let first = subjects.next()?;
    subjects.all(|other| other == first).then_some(first)
}

/// The subject of a kind with exactly this ID.
pub(super) fn with_id(kind: SubjectKind, id: &str) -> Subject<'_> {
    match kind {
        SubjectKind::User => Subject::User(id),
        SubjectKind::Application => Subject::Application(id),
        SubjectKind::Store => Subject::Store(id),
        SubjectKind::Till => Subject::Till(id),
    }
}
