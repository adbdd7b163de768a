//! Reads the attachments of objects that the caller may see.

use bailiwick_pdp::Error;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::Object;
use bailiwick_policy::report::attachments::visible_attachments;
use bailiwick_policy::stored::Stored;
use bailiwick_rpc::api::{AttachmentsReply, AttachmentsRequest};
use bailiwick_rpc::limits::FRAME_BYTES_MAX;

use crate::page::{Cursor, page_at, page_offset, page_size};
use crate::{Context, Read, Snapshot};

/// A page ends early at this size, because action tables can be large.
const PAGE_BYTES: usize = FRAME_BYTES_MAX / 4;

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
    let (skip, viewer) = (page_offset(request.cursor.as_deref())?, snapshot.viewer()?);
    let org = snapshot.caller.resolve_org(request.org)?;
    let (revision, staleness_ms) = (snapshot.revision(), snapshot.staleness_ms());
    let (targets, kind, max) =
        (request.targets, request.kind.map(Into::into), page_size(request.max));
    let found = visible_attachments(snapshot.state(), &viewer, &org, &targets, kind, skip, max + 1);
    let (mut objects, mut bytes) = (Vec::new(), 0);
    for object in
        found.iter().take(max).map(|attachment| Object::from(Stored::from(attachment.clone())))
    {
        if bytes >= PAGE_BYTES {
            break;
        }
        bytes += encoded_size(&object);
        objects.push(object);
    }
    let next = (objects.len() < found.len())
        .then(|| Cursor::encode(revision, skip.saturating_add(objects.len())));
    Ok(AttachmentsReply { objects, next, revision, staleness_ms })
}

fn encoded_size(object: &Object) -> usize {
    rmp_serde::to_vec_named(object).map_or(PAGE_BYTES, |bytes| bytes.len())
}
