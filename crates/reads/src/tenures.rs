//! Everyone who could do something at any time in a period.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::normalize_action;
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::report::holders::RequestedAccess;
use bailiwick_policy::report::holders::period::PeriodSearch;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind};
use bailiwick_rpc::api::{At, HoldersRequest, RevisionAtRequest};
use bailiwick_rpc::call::{TenuresReply, TenuresRequest};

use crate::audit::{AuditLog, AuditPage, Order};
use crate::history::deciding_subjects;
use crate::page::{Cursor, page_at};
use crate::{Context, Read, Snapshot};

/// The tenures in a page. Each page undoes the whole period again, so pages are large.
const PAGE_ROWS: usize = 5_000;
/// The most changes that one request undoes and subjects that it checks, together.
const WORK_MAX: usize = 20_000_000;
/// The most entries before the period that are searched for who granted a right.
const EARLIER_ENTRIES_MAX: usize = 50_000;

impl Read for TenuresRequest {
    fn size(&self) -> usize {
        self.holders.size()
    }

    async fn serve(self, cx: Context) -> Result<TenuresReply, Error> {
        let org = cx.caller().resolve_whole_org(self.holders.org.clone())?;
        if self.from >= self.until {
            return Err(Error::BadRequest(
                "invalid period: its start must precede its end".to_owned(),
            ));
        }
        let revision_at =
            |time| RevisionAtRequest { org: Some(org.clone()), time }.serve(cx.clone());
        let start = match revision_at(self.from).await {
            // The organisation was created later.
            Err(Error::NotFound(_)) => Revision(0),
            reply => reply?.revision,
        };
        let end = match &self.holders.cursor {
            Some(cursor) => page_at(Some(cursor), &At::Local)?,
            None if self.until > cx.cluster_time().await => At::Linearizable,
            None => At::AtExactly(revision_at(Tick(self.until.0 - 1)).await?.revision),
        };
        cx.evaluate_with_audit(end, (self.holders, org, start), page).await
    }
}

fn page(
    end: &Snapshot,
    audit: &dyn AuditLog,
    (request, org, start): (HoldersRequest, OrgCode, Revision),
) -> Result<TenuresReply, Error> {
    // The caller's rights may have changed during the wait for the state.
    end.caller.resolve_whole_org(Some(org.clone()))?;
    let action = normalize_action(&request.action);
    let asked = Asked::parse(&action, &request.resource).map_err(Error::BadRequest)?;
    let kind = request.kind.as_deref().map(SubjectKind::from_prefix);
    let cursor = request.cursor.as_deref().map(Cursor::parse).transpose()?;
    let page = PageOf {
        kind: kind.transpose().map_err(Error::BadRequest)?,
        after: cursor.map(|cursor| cursor.after.into()),
        rows: if request.max == 0 { PAGE_ROWS } else { request.max.min(PAGE_ROWS) },
    };
    let context = request.context.normalized();
    let query = RequestedAccess { org: org.as_str(), asked, context: context.read() };
    let mut search = PeriodSearch::new(&end.read.view, &query, &page).map_err(Error::BadRequest)?;

    let entries = AuditPage { from: end.revision(), order: Order::Down, max: WORK_MAX };
    let mut earlier = 0;
    for row in audit.about(&deciding_subjects(&org), entries)? {
        let row = row?;
        let is_in_period = row.revision > start;
        earlier += usize::from(!is_in_period);
        let is_spent = search.work() > WORK_MAX;
        if is_in_period && is_spent {
            return Err(Error::BadRequest(
                "the period has too many changes: specify a shorter one, or one kind of subject"
                    .to_owned(),
            ));
        }
        if !is_in_period && (is_spent || search.is_explained() || earlier > EARLIER_ENTRIES_MAX) {
            break;
        }
        search.undo(&row, is_in_period);
    }
    let (rows, next) = search.finish();
    Ok(TenuresReply::new(
        rows,
        next.map(|after| Cursor::encode(end.revision(), after)),
        end.revision(),
    ))
}
