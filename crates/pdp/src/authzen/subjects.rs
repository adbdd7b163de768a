//! Translates the type and the ID of an AuthZEN subject.

use bailiwick_policy::decide::names;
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
    let found = match (org, kind) {
        (Some(org), SubjectKind::User) => names::users(org, name),
        (Some(org), SubjectKind::Application) => names::applications(org, name),
        (None, _) | (_, SubjectKind::Store | SubjectKind::Till) => [None; 3],
    };
    if found == [None; 3] {
        Some(kind.with_id(name))
    } else {
        names::unique(found.into_iter().flatten())
    }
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
