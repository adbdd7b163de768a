//! The in-memory cluster's answer to `Api::overview`.

use bailiwick_rpc::api::{OverviewReply, OverviewRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(_fake: &Fake, _request: OverviewRequest) -> Result<OverviewReply, CallError> {
    Ok(OverviewReply::default())
}
