//! The in-memory cluster's answer to `Api::holders`.

use bailiwick_rpc::api::{HoldersReply, HoldersRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(_fake: &Fake, _request: HoldersRequest) -> Result<HoldersReply, CallError> {
    Ok(HoldersReply::default())
}
