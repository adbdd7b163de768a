//! A window of a permission matrix.

use bailiwick_pdp::Error;
use bailiwick_policy::report::matrix::{self, MatrixError, Viewpoint};
use bailiwick_rpc::api::{At, MatrixReply, MatrixRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::{Access, Context};

impl Service {
    /// A window of a permission matrix, limited to what the caller may see.
    pub async fn matrix(
        &self,
        caller: &CallerIdentity,
        request: MatrixRequest,
    ) -> Result<MatrixReply, Error> {
        let query = &request.query;
        let toggled: usize = query.folding.toggled.iter().map(String::len).sum();
        let bytes = query.row_filter.len() + query.column_filter.len() + toggled;
        self.admit(caller, Access::Browse, bytes).await?.query(|cx| read_window(cx, request)).await
    }
}

async fn read_window(cx: Context, request: MatrixRequest) -> Result<MatrixReply, Error> {
    let (read, viewer) = cx.read_with_viewer(&request.at).await?;
    let org = cx.resolve_org(request.org)?;
    let (revision, staleness_ms) = (read.view.revision, read.staleness_ms());
    let earlier = match request.compare_with {
        // Reading a later revision would wait for it.
        Some(compared) if compared > revision => {
            return Err(to_error(MatrixError::NotEarlier { compared, shown: revision }));
        }
        Some(compared) => Some(cx.read_with_viewer(&At::AtExactly(compared)).await?),
        None => None,
    };
    let task = cx.run_blocking(move || {
        let current = Viewpoint { state: &read.view.state, viewer: &viewer };
        let earlier =
            earlier.as_ref().map(|(read, viewer)| Viewpoint { state: &read.view.state, viewer });
        matrix::matrix(&org, &request.query, current, earlier).map_err(to_error)
    });
    Ok(MatrixReply { window: task.await?, revision, staleness_ms })
}

fn to_error(error: MatrixError) -> Error {
    match error {
        MatrixError::PlaceNotFound(_) => Error::NotFound(error.to_string()),
        MatrixError::FilterTooLong(_)
        | MatrixError::TooManyToggledRows
        | MatrixError::NotEarlier { .. } => Error::BadRequest(error.to_string()),
    }
}
