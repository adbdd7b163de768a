//! Everyone who may do something within a place, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::normalize_action;
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::report::holders::RequestedAccess;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind};
use bailiwick_rpc::api::{HoldersReply, HoldersRequest, WhoCanReply, WhoCanRequest};
use bailiwick_rpc::call::HiddenHoldersRequest;

use crate::page::{Cursor, page_at, page_size};
use crate::{Context, Read, Snapshot};

impl Read for HoldersRequest {
    fn size(&self) -> usize {
        self.action.len() + self.resource.len()
    }

    async fn serve(self, cx: Context) -> Result<HoldersReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, page).await
    }
}

impl Read for WhoCanRequest {
    fn size(&self) -> usize {
        self.action.len() + self.resource.len()
    }

    async fn serve(self, cx: Context) -> Result<WhoCanReply, Error> {
        HoldersRequest::from(self).serve(cx).await.map(Into::into)
    }
}

impl Read for HiddenHoldersRequest {
    fn size(&self) -> usize {
        self.holders.size()
    }

    async fn serve(self, cx: Context) -> Result<u64, Error> {
        cx.evaluate(self.holders.at.clone(), self.holders, count_hidden).await
    }
}

fn count_hidden(snapshot: &Snapshot, request: HoldersRequest) -> Result<u64, Error> {
    let action = normalize_action(&request.action);
    let asked = Asked::parse(&action, &request.resource).map_err(Error::BadRequest)?;
    let org = snapshot.caller.resolve_org(request.org.clone())?;
    if request.kind.as_deref().is_some_and(|kind| kind != SubjectKind::User.prefix()) {
        return Ok(0);
    }

    let context = request.context.normalized();
    let query = RequestedAccess { org: org.as_str(), asked, context: context.read() };
    Ok(query.hidden_users(&snapshot.read.view, &snapshot.viewer()?))
}

/// A page of the permitted subjects that the caller sees.
fn page(snapshot: &Snapshot, request: HoldersRequest) -> Result<HoldersReply, Error> {
    let action = normalize_action(&request.action);
    let asked = Asked::parse(&action, &request.resource).map_err(Error::BadRequest)?;
    let kind = request.kind.as_deref().map(SubjectKind::from_prefix);
    let kind = kind.transpose().map_err(Error::BadRequest)?;
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;

    let view = &snapshot.access();
    let viewer = snapshot.viewer()?;
    let org = snapshot.caller.resolve_org(request.org.clone())?;
    let context = request.context.normalized();
    let query = RequestedAccess { org: org.as_str(), asked, context: context.read() };
    let after = cursor.map(|cursor| cursor.after.into());
    let page = PageOf { kind, after, rows: page_size(request.max) };
    let found = query.holders(view, &viewer, &page).map_err(Error::BadRequest)?;
    let totals = found.totals.into_iter();
    Ok(HoldersReply {
        rows: found.rows,
        next: found.next.map(|after| Cursor::encode(view.revision, after)),
        totals: totals.map(|(kind, count)| (kind.prefix().to_owned(), count)).collect(),
        visible_only: !viewer.reads_all(&view.state, org.as_str()),
        revision: view.revision,
        staleness_ms: snapshot.staleness_ms(),
    })
}
