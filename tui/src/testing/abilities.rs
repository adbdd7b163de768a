//! The in-memory cluster's answer to `Api::abilities`.

use bailiwick_rpc::api::{AbilitiesReply, AbilitiesRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(
    _fake: &Fake,
    _request: AbilitiesRequest,
) -> Result<AbilitiesReply, CallError> {
    Ok(AbilitiesReply::default())
}
