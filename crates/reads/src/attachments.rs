//! Reads the attachments of objects that the caller may see.

use bailiwick_pdp::Error;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::Object;
use bailiwick_policy::report::attachments::visible_attachments;
use bailiwick_rpc::api::{AttachmentsReply, AttachmentsRequest};

use crate::page::{fill_page, page_at, page_offset, page_size};
use crate::{Context, Read, Snapshot};

impl Read for AttachmentsRequest {
    async fn serve(self, cx: Context) -> Result<AttachmentsReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, page).await
    }
}

fn page(snapshot: &Snapshot, request: AttachmentsRequest) -> Result<AttachmentsReply, Error> {
    if request.targets.len() > PAGE_ROWS_MAX {
        return Err(Error::BadRequest(format!(
            "too many targets: name at most {PAGE_ROWS_MAX}, or none to read all attachments"
        )));
    }
    let skip = page_offset(request.cursor.as_deref())?;
    let viewer = snapshot.viewer()?;
    let org = snapshot.caller.resolve_org(request.org)?;
    let revision = snapshot.revision();
    let staleness_ms = snapshot.staleness_ms();
    let targets = request.targets;
    let kind = request.kind;
    let max = page_size(request.max);
    let found = visible_attachments(snapshot.state(), &viewer, &org, &targets, kind, skip, max + 1);
    let found = found.into_iter().map(Object::from);
    let (objects, next) = fill_page(found, revision, skip, max);
    Ok(AttachmentsReply { objects, next, revision, staleness_ms })
}
