//! The in-memory cluster's answer to `Api::rights`.

use bailiwick_rpc::api::{RightsReply, RightsRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(_fake: &Fake, _request: RightsRequest) -> Result<RightsReply, CallError> {
    Ok(RightsReply::default())
}
