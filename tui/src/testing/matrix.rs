//! The in-memory cluster's answer to `Api::matrix`.

use bailiwick_rpc::api::{MatrixReply, MatrixRequest};

use super::Fake;
use crate::api::CallError;

pub(super) fn answer(_fake: &Fake, _request: MatrixRequest) -> Result<MatrixReply, CallError> {
    Ok(MatrixReply::default())
}
