//! The in-memory cluster's answer to `Api::denials`.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::history::sees_denial;
use bailiwick_rpc::api::{Denial, DenialsReply, DenialsRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, request: DenialsRequest) -> Result<DenialsReply, CallError> {
    if let Some(prepared) = fake.denies.borrow_mut().pop_front() {
        return prepared.map(Into::into);
    }
    let (viewer, state) = (fake.viewer(), fake.state.borrow());
    let org = request.org.as_ref().or(viewer.org()).map_or("", |org| org.as_str());
    let is_selected = |row: &Denial| {
        let fields = [&row.subject, &row.path, &row.reason, &row.method];
        fields.iter().any(|field| field.contains(&request.text))
            && request.observed.is_none_or(|observed| row.observed == observed)
            && request.since.is_none_or(|since| row.last >= since)
            && sees_denial(&viewer, &state, org, &row.subject, None)
    };
    let (refused, revisions) = (fake.refused.borrow(), fake.refused_at.borrow());
    let rows = refused
        .iter()
        .enumerate()
        .map(|(at, row)| Denial { revision: revisions.get(at).copied(), ..row.clone().into() });
    let max = if request.max == 0 { usize::MAX } else { request.max };
    let dead = fake.dead.borrow().clone();
    Ok(DenialsReply {
        rows: rows.filter(is_selected).take(max).collect(),
        answered_by: (1..=3).filter(|id| !dead.contains(id)).collect(),
        silent: dead,
        since: Tick(fake.now - 3_540_000),
        dropped: 0,
        visible_only: !viewer.sees_all(&state, org),
    })
}
