//! Recently denied requests, merged from all nodes.

use bailiwick_pdp::{Error, deny_feed};
use bailiwick_policy::report::history::sees_denial;
use bailiwick_rpc::api::{Denial, DenialsReply, DenialsRequest};

use crate::{Context, Read};

/// The longest search text, in bytes. No recorded field is longer.
const TEXT_BYTES: usize = 1_024;

impl Read for DenialsRequest {
    async fn serve(self, cx: Context) -> Result<DenialsReply, Error> {
        denials(cx, self).await
    }
}

async fn denials(cx: Context, request: DenialsRequest) -> Result<DenialsReply, Error> {
    if request.text.len() > TEXT_BYTES {
        return Err(Error::BadRequest(format!(
            "the search text is too long ({} bytes, the limit is {TEXT_BYTES})",
            request.text.len()
        )));
    }

    let org = cx.caller().resolve_org(request.org.clone())?;
    let viewer = cx.viewer().clone();
    let max = request.max;
    let since = request.since;

    let is_limited = !viewer.reads_all(&cx.latest().state, org.as_str());
    let seen_by = is_limited.then(|| viewer.credential.clone());
    let request = DenialsRequest { org: Some(org.clone()), ..request };
    let mut replies = cx.denials(request, seen_by).await?;

    let view = cx.latest();
    cx.run_blocking(move || {
        let is_visible = |row: &Denial| {
            sees_denial(&viewer, &view.state, org.as_str(), &row.subject, row.place.as_deref())
        };
        replies.iter_mut().for_each(|reply| reply.rows.retain(is_visible));

        let mut merged = deny_feed::merge(replies, max);
        merged.rows.retain(|row| since.is_none_or(|since| row.last >= since));

        if is_limited || !viewer.reads_all(&view.state, org.as_str()) {
            // The number is that of the whole organisation.
            merged.dropped = 0;
            merged.visible_only = true;
        }
        Ok(merged)
    })
    .await
}
