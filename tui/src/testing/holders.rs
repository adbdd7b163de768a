//! The in-memory cluster's answer to `Api::holders`.

use bailiwick_policy::decision::Ask;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::index::Index;
use bailiwick_policy::report::holders::holders;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind, SubjectlessRequest};
use bailiwick_rpc::api::{ApiError, At, HoldersReply, HoldersRequest};

use super::{Fake, STALENESS_MS};
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, request: HoldersRequest) -> Result<HoldersReply, CallError> {
    let invalid = |why: String| CallError::new(ApiError::BAD_REQUEST, why);
    let cursor = request.cursor.as_deref().and_then(|cursor| cursor.split_once('.'));
    let at = cursor.map_or(request.at.clone(), |(revision, _)| {
        At::AtExactly(Revision(revision.parse().expect("a revision")))
    });
    let (state, viewer) = (fake.past_state(&at), fake.viewer());
    let org = request.org.as_ref().map_or("acme", |org| org.as_str());
    let ask = Ask::parse(&request.action, &request.resource).map_err(invalid)?;
    let query = SubjectlessRequest { org, ask, context: request.context.read() };
    let kind = request.kind.as_deref().map(SubjectKind::from_prefix);
    let rows = if request.max == 0 { usize::MAX } else { request.max };
    let page = PageOf {
        kind: kind.transpose().map_err(invalid)?,
        after: cursor.map(|(_, after)| after.into()),
        rows: rows.min(fake.page.get()),
    };
    let found = holders(&state, &Index::build(&state), &viewer, &query, &page).map_err(invalid)?;
    let totals = found.totals.into_iter();
    Ok(HoldersReply {
        rows: found.rows,
        next: found.next.map(|after| format!("{}.{after}", state.revision)),
        totals: totals.map(|(kind, count)| (kind.prefix().to_owned(), count)).collect(),
        visible_only: !viewer.sees_all(&state, org),
        revision: state.revision,
        staleness_ms: STALENESS_MS,
    })
}
