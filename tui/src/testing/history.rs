//! The in-memory cluster's answer to `Api::revision_at`.

use bailiwick_rpc::api::{RevisionAtReply, RevisionAtRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(
    _fake: &Fake,
    _request: RevisionAtRequest,
) -> Result<RevisionAtReply, CallError> {
    Ok(RevisionAtReply::default())
}
