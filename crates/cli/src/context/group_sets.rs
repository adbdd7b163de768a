//! The permission sets of user groups, as the commands about users and sets show them (UM-25).

use bailiwick_admin::results::people::GroupSet;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, UserGroupId};
use bailiwick_policy::object::{Attachment, AttachmentKind, AttachmentValue, SetGrant};
use bailiwick_rpc::api::{ApiError, At, AttachmentsRequest, RightsRequest};

use crate::api::{Api, CallError};
use crate::output::render::Text;
use crate::output::show;

/// The request for the permission sets of all user groups that the caller sees.
pub fn request(org: Option<OrgCode>, at: At) -> AttachmentsRequest {
    let kind = Some(AttachmentKind::PermissionSets);
    AttachmentsRequest { org, kind, at, ..AttachmentsRequest::default() }
}

/// Each assignment in the reply to [`request`], with its user group.
pub fn assignments(all: &[Attachment]) -> impl Iterator<Item = (&UserGroupId, &SetGrant)> {
    let groups = all.iter().filter_map(|one| match (&one.target, &one.value) {
        (ObjectId::UserGroup(_, group), AttachmentValue::PermissionSets(sets)) => {
            Some(sets.iter().map(move |grant| (group, grant)))
        }
        _other => None,
    });
    groups.flatten()
}

/// Reads the sets that a user, given as `user:ID`, inherits. An
/// enforcement point, which may ask what a user can do, is not told about them.
pub(crate) async fn inherited(
    api: &dyn Api,
    org: OrgCode,
    subject: String,
    revision: Revision,
) -> Result<Vec<GroupSet>, CallError> {
    let request = RightsRequest { org: Some(org), subject, at: At::AtExactly(revision) };
    match api.call(request).await {
        Ok(reply) => Ok(reply.rights.inherited_sets.into_iter().map(Into::into).collect()),
        Err(error) if error.code() == ApiError::FORBIDDEN => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Adds a table of inherited sets, if there are any.
pub(crate) fn render(sets: &[GroupSet], text: &mut Text) {
    if !sets.is_empty() {
        let columns = ["set", "through", "places", "from", "until"];
        text.line("");
        text.line("inherited from user groups:");
        text.table(&columns, sets.iter().map(|set| show::cells(&show::fields(set), &columns)));
    }
}
