//! Exports a whole permission matrix as a file.

use bailiwick_admin::results::matrix::{Matrix, MatrixReader};
use bailiwick_pdp::Error;
use bailiwick_policy::report::matrix::MatrixQuery;
use bailiwick_reads::matrix::Source;
use bailiwick_reads::{Context, Read};
use bailiwick_rpc::api::{GroupUsage, MatrixRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::files::Exported;

/// Maximum number of cells in a matrix that the management API returns as a file.
// limits.md: requests
pub const MATRIX_EXPORT_CELLS_MAX: usize = 500_000;

/// The format of an exported matrix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MatrixFormat {
    Csv { delimiter: u8, records_origin: bool },
    Workbook,
}

impl Service {
    /// All rows and columns of a matrix that match the request's filters. With `usage`, its unused
    /// cells are marked.
    pub async fn export_matrix(
        &self,
        caller: &CallerIdentity,
        request: MatrixRequest,
        usage: Option<GroupUsage>,
        format: MatrixFormat,
    ) -> Result<Exported, Error> {
        let cx = self.admit(caller, request.callers().into(), request.size()).await?;
        cx.query(|cx| async move {
            let cx: Context = cx.into();
            let source = Source::load(&cx, &request).await?;
            cx.run_blocking(move || export(&source, &request, usage.as_ref(), format)).await
        })
        .await
    }
}

fn export(
    source: &Source,
    request: &MatrixRequest,
    usage: Option<&GroupUsage>,
    format: MatrixFormat,
) -> Result<Exported, Error> {
    let view = &source.current.read.view;
    let read = |kind, records_origin: bool| {
        let reader = read_all(source, MatrixQuery { kind, ..request.query.clone() })?;
        let mut matrix = reader.finish(view.revision, request.compare_with);
        if let Some(usage) = usage {
            matrix.mark_unused(usage);
        }
        if records_origin {
            matrix.record_origin(source.cluster(), source.org.clone());
        }
        Ok::<_, Error>(matrix)
    };

    let content = match format {
        MatrixFormat::Csv { delimiter, records_origin } => {
            let csv = read(request.query.kind, records_origin)?.to_csv(delimiter);
            csv.map_err(|error| Error::Unavailable(error.to_string()))?
        }
        MatrixFormat::Workbook => {
            let sheets = Matrix::sheets(request.query.kind).into_iter();
            let matrices: Vec<_> = sheets.map(|kind| read(kind, true)).collect::<Result<_, _>>()?;
            Matrix::to_workbook(&matrices).map_err(|error| Error::BadRequest(error.to_string()))?
        }
    };
    Ok(Exported {
        content,
        revision: view.revision,
        is_partial: !source.viewer.reads_all(&view.state, source.org.as_str()),
    })
}

fn read_all(source: &Source, query: MatrixQuery) -> Result<MatrixReader, Error> {
    let mut reader = MatrixReader::new(query);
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
    Ok(reader)
}
