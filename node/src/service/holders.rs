//! Everyone who may do something within a place, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::normalize_action;
use bailiwick_policy::decision::Ask;
use bailiwick_policy::report::holders;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind, SubjectlessRequest};
use bailiwick_rpc::api::{HoldersReply, HoldersRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::{Access, Context};
use super::reports::{Cursor, page_at, page_size};

impl Service {
    /// Everyone who may do something within a place, with where, through what and until when.
    pub async fn holders(
        &self,
        caller: &CallerIdentity,
        request: HoldersRequest,
    ) -> Result<HoldersReply, Error> {
        let bytes = request.action.len() + request.resource.len();
        self.admit(caller, Access::Browse, bytes).await?.query(|cx| page(cx, request)).await
    }
}

/// A page of the permitted subjects that the caller sees.
async fn page(cx: Context, request: HoldersRequest) -> Result<HoldersReply, Error> {
    let action = normalize_action(&request.action).into_owned();
    Ask::parse(&action, &request.resource).map_err(Error::BadRequest)?;
    let kind = request.kind.as_deref().map(SubjectKind::from_prefix);
    let kind = kind.transpose().map_err(Error::BadRequest)?;
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;
    let (read, viewer) = cx.read_with_viewer(&page_at(cursor.as_ref(), &request.at)).await?;
    let org = cx.resolve_org(request.org.clone())?;
    let task = cx.run_blocking(move || {
        let view = &read.view;
        let ask = Ask::parse(&action, &request.resource).map_err(Error::BadRequest)?;
        let query = SubjectlessRequest { org: org.as_str(), ask, context: request.context.read() };
        let after = cursor.map(|cursor| cursor.after.into());
        let page = PageOf { kind, after, rows: page_size(request.max) };
        let found = holders::holders(&view.state, &view.index, &viewer, &query, &page)
            .map_err(Error::BadRequest)?;
        let totals = found.totals.into_iter();
        Ok(HoldersReply {
            rows: found.rows,
            next: found.next.map(|after| Cursor::encode(view.revision, after)),
            totals: totals.map(|(kind, count)| (kind.prefix().to_owned(), count)).collect(),
            visible_only: !viewer.sees_all(&view.state, org.as_str()),
            revision: view.revision,
            staleness_ms: read.staleness_ms(),
        })
    });
    task.await
}
