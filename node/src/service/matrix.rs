//! Exports a whole permission matrix as CSV.

use bailiwick_admin::results::matrix::MatrixReader;
use bailiwick_pdp::Error;
use bailiwick_reads::matrix::Source;
use bailiwick_reads::{Context, Read};
use bailiwick_rpc::api::{GroupUsage, MatrixRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::files::Exported;

/// Maximum number of cells in a matrix that the management API returns as CSV.
// limits.md: requests
pub const MATRIX_EXPORT_CELLS_MAX: usize = 500_000;

impl Service {
    /// All rows and columns of a matrix that match the request's filters, as CSV. With `usage`, its
    /// unused cells are marked.
    pub async fn matrix_csv(
        &self,
        caller: &CallerIdentity,
        request: MatrixRequest,
        usage: Option<GroupUsage>,
        delimiter: u8,
    ) -> Result<Exported, Error> {
        let cx = self.admit(caller, request.callers().into(), request.size()).await?;
        cx.query(|cx| async move {
            let cx: Context = cx.into();
            let source = Source::load(&cx, &request).await?;
            cx.run_blocking(move || export(&source, request, usage.as_ref(), delimiter)).await
        })
        .await
    }
}

fn export(
    source: &Source,
    request: MatrixRequest,
    usage: Option<&GroupUsage>,
    delimiter: u8,
) -> Result<Exported, Error> {
    let mut reader = MatrixReader::new(request.query);
    while let Some(query) = reader.next_query() {
        let window = source.window(&query)?;
        let cells = window.row_total.saturating_mul(window.column_total);
        if cells > MATRIX_EXPORT_CELLS_MAX {
            return Err(Error::BadRequest(format!(
                "the matrix is too large to export ({cells} cells, the limit is \
                     {MATRIX_EXPORT_CELLS_MAX}): filter its rows or columns, or read it in windows"
            )));
        }
        reader.add(window);
    }
    let view = &source.current.read.view;
    let mut matrix = reader.finish(view.revision, request.compare_with);
    if let Some(usage) = usage {
        matrix.mark_unused(usage);
    }

    let csv = matrix.to_csv(delimiter);
    Ok(Exported {
        content: csv.map_err(|error| Error::Unavailable(error.to_string()))?,
        revision: view.revision,
        is_partial: !source.viewer.reads_all(&view.state, source.org.as_str()),
    })
}
