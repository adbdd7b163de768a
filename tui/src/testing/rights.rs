//! The in-memory cluster's answer to `Api::rights`.

use bailiwick_policy::index::Index;
use bailiwick_policy::report::rights::rights;
use bailiwick_rpc::api::{ApiError, RightsReply, RightsRequest};

use super::{Fake, STALENESS_MS, subject};
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, request: RightsRequest) -> Result<RightsReply, CallError> {
    let (viewer, state) = (fake.viewer(), fake.state.borrow());
    let org = request.org.as_ref().or(viewer.org()).map_or("", |org| org.as_str());
    match rights(&state, &Index::build(&state), &viewer, org, subject(&request.subject)?) {
        Some(rights) => Ok(RightsReply { rights, staleness_ms: STALENESS_MS }),
        None => {
            Err(CallError::new(ApiError::NOT_FOUND, format!("`{}` not found", request.subject)))
        }
    }
}
