//! The in-memory cluster's answer to `Api::abilities`.

use bailiwick_policy::report::abilities::abilities;
use bailiwick_rpc::api::{AbilitiesReply, AbilitiesRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, _request: AbilitiesRequest) -> Result<AbilitiesReply, CallError> {
    let viewer = fake.viewer();
    Ok(AbilitiesReply { abilities: abilities(&fake.state.borrow(), &viewer) })
}
