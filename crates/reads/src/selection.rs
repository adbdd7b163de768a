//! Some objects with what they depend on, as a policy file that another organisation can apply,
//! and the IDs that their copies cannot have there.

use bailiwick_admin::policy_file::{PolicyFileError, export_selection};
use bailiwick_pdp::Error;
use bailiwick_policy::document::{Selected, SelectionError};
use bailiwick_policy::state::{CONTROL, ROLE, SET, USER_GROUP};
use bailiwick_rpc::call::{RetiredIdsRequest, SelectionReply, SelectionRequest};

use crate::{Context, Read, Snapshot};

/// Maximum number of objects that one `export org --only` selects.
// limits.md: requests
const SELECTED_OBJECTS_MAX: usize = 1_000;

impl Read for SelectionRequest {
    fn size(&self) -> usize {
        self.objects.iter().map(String::len).sum()
    }

    async fn serve(self, cx: Context) -> Result<SelectionReply, Error> {
        cx.evaluate(self.at.clone(), self, reply).await
    }
}

impl Read for RetiredIdsRequest {
    async fn serve(self, cx: Context) -> Result<Vec<String>, Error> {
        cx.evaluate(self.at.clone(), self, retired_ids).await
    }
}

fn retired_ids(snapshot: &Snapshot, request: RetiredIdsRequest) -> Result<Vec<String>, Error> {
    let code = snapshot.caller.resolve_whole_org(request.org)?;
    let org = snapshot.state().orgs.get(&code).ok_or_else(|| Error::org_not_found(&code))?;

    let can_be_copied = |id: &str| {
        id.split_once(':').is_some_and(|(kind, _)| [CONTROL, ROLE, SET, USER_GROUP].contains(&kind))
    };
    Ok(org.retired.keys().filter(|id| can_be_copied(id)).map(ToString::to_string).collect())
}

fn reply(snapshot: &Snapshot, request: SelectionRequest) -> Result<SelectionReply, Error> {
    let org = snapshot.caller.resolve_whole_org(request.org)?;
    if !(1..=SELECTED_OBJECTS_MAX).contains(&request.objects.len()) {
        return Err(Error::BadRequest(format!("select 1 to {SELECTED_OBJECTS_MAX} objects")));
    }
    let selected: Result<Vec<Selected>, _> = request.objects.iter().map(|it| it.parse()).collect();
    let selected = selected.map_err(Error::BadRequest)?;

    let revision = snapshot.revision();
    let text = export_selection(snapshot.state(), &org, &selected).and_then(|selection| {
        if request.as_json {
            Ok(format!("{:#}\n", selection.to_json()?))
        } else {
            selection.to_yaml(revision)
        }
    });

    text.map(|text| SelectionReply::new(text, revision)).map_err(|error| match error {
        PolicyFileError::Selection(SelectionError::NotFound(message)) => Error::NotFound(message),
        other => Error::BadRequest(other.to_string()),
    })
}
