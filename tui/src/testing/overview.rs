//! The in-memory cluster's answer to `Api::overview`.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::history::sees_denial;
use bailiwick_policy::report::overview::{LISTED, overview, summarize_change};
use bailiwick_rpc::api::{
    ApiError, Denial, DeniedSubject, OverviewPart, OverviewReply, OverviewRequest, Traffic,
};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, request: OverviewRequest) -> Result<OverviewReply, CallError> {
    let reply = OverviewReply {
        revision: fake.revision(),
        silent: fake.dead.borrow().clone(),
        ..OverviewReply::default()
    };
    if request.part != OverviewPart::Summary {
        fake.whole_org(request.org.as_ref())?;
        return Ok(OverviewReply { traffic: Some(traffic()), ..reply });
    }
    let viewer = fake.viewer();
    let state = fake.state.borrow();
    let not_found = || CallError::new(ApiError::NOT_FOUND, "organisation not found");
    let org = request.org.as_ref().or(viewer.org()).ok_or_else(not_found)?;
    let summary = overview(&state, &viewer, org, Tick(fake.now)).ok_or_else(not_found)?;
    let rows = fake.rows.borrow();
    let changes = rows
        .iter()
        .rev()
        .filter(|row| row.org.as_ref() == Some(org))
        .filter_map(|row| summarize_change(&state, &viewer, org, row.clone()))
        .take(LISTED)
        .collect();
    let mut denials: Vec<Denial> = fake.refused.borrow().iter().cloned().map(Into::into).collect();
    denials.retain(|row| {
        !row.observed && sees_denial(&viewer, &state, org.as_str(), &row.subject, None)
    });
    let most_denied = DeniedSubject::most_frequent(&denials);
    Ok(OverviewReply { summary: Some(summary), changes, most_denied, ..reply })
}

/// Five minutes of traffic that rises and falls.
fn traffic() -> Traffic {
    let wave = |n: u64| 900 + 60 * (n % 40).abs_diff(20) + 45 * (n * 7 % 5);
    Traffic {
        interval_s: 3,
        checks: (0..100).map(wave).collect(),
        denied: (0..100).map(|n| n * n % 23).collect(),
    }
}
