//! The in-memory cluster's answer to `Api::denials`.

use bailiwick_rpc::api::{DenialsReply, DenialsRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(_fake: &Fake, _request: DenialsRequest) -> Result<DenialsReply, CallError> {
    Ok(DenialsReply::default())
}
