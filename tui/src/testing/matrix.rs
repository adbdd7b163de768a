//! The in-memory cluster's answer to `Api::matrix`.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::report::matrix::{MatrixError, Viewpoint, matrix};
use bailiwick_policy::state::State;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{ApiError, At, MatrixReply, MatrixRequest};

use super::{Fake, STALENESS_MS};
use crate::api::CallError;

pub(super) fn answer(fake: &Fake, request: MatrixRequest) -> Result<MatrixReply, CallError> {
    let revision =
        if let At::AtExactly(revision) = request.at { revision } else { fake.revision() };
    let (state, viewer) = read(fake, revision)?;
    let org = request.org.as_ref().or(viewer.org());
    let org = org.ok_or_else(|| CallError::new(ApiError::BAD_REQUEST, "an org is required"))?;
    if !viewer.sees_org(org.as_str()) || !fake.state.borrow().orgs.contains_key(org) {
        return Err(CallError::new(ApiError::NOT_FOUND, format!("organisation `{org}` not found")));
    }
    let earlier = match request.compare_with {
        Some(compared) if compared > revision => {
            return Err(to_error(MatrixError::NotEarlier { compared, shown: revision }));
        }
        Some(compared) => Some(read(fake, compared)?),
        None => None,
    };
    let current = Viewpoint { state: &state, viewer: &viewer };
    let earlier = earlier.as_ref().map(|(state, viewer)| Viewpoint { state, viewer });
    let window = matrix(org, &request.query, current, earlier).map_err(to_error)?;
    Ok(MatrixReply { window, revision, staleness_ms: STALENESS_MS })
}

/// The state at a revision, rebuilt from the audit log, and the viewer whose rights filter it.
fn read(fake: &Fake, revision: Revision) -> Result<(State, Viewer), CallError> {
    let latest = fake.state.borrow().clone();
    if revision == latest.revision {
        return Ok((latest, fake.viewer()));
    }
    if revision > latest.revision {
        return Err(CallError::new(ApiError::BEHIND, "the revision has not been reached"));
    }
    if revision.0 + 1 < fake.floor.get().0 {
        return Err(CallError::new(ApiError::COMPACTED, "the revision has been compacted"));
    }
    let mut state = latest.clone();
    for row in fake.rows.borrow().iter().rev().take_while(|row| row.revision > revision) {
        for change in row.changes.iter().rev() {
            state.apply(&change.inverse());
        }
    }
    state.revision = revision;
    let viewer = fake.viewer().at(&latest, &state).ok_or_else(|| {
        let message = format!("your permissions have changed since revision {revision}");
        CallError::new(ApiError::FORBIDDEN, message)
    })?;
    Ok((state, viewer))
}

fn to_error(error: MatrixError) -> CallError {
    let code = match &error {
        MatrixError::PlaceNotFound(_) => ApiError::NOT_FOUND,
        _other => ApiError::BAD_REQUEST,
    };
    CallError::new(code, error.to_string())
}
