//! Plans the import of a permission matrix.

use bailiwick_admin::import::matrix::{self, MatrixOptions, Reading};
use bailiwick_admin::import::matrix_change::{self, Unanswered};
use bailiwick_admin::import::{ImportError, Layout};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::matrix::MatrixAnswers;
use bailiwick_rpc::api::{At, CompareMatrixRequest};
use bailiwick_rpc::identity::CallerIdentity;
use bytes::Bytes;

use super::{FileError, OrgView, Planned, TABLE_LIMITS, check_lines};
use crate::service::Service;

impl Service {
    /// The commands that import a matrix. Fails if the options leave a question about it open.
    pub async fn plan_matrix(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        file: Bytes,
        layout: Layout,
        options: MatrixOptions,
        answers: MatrixAnswers,
    ) -> Result<Planned, FileError> {
        let Layout { syntax, deferral, .. } = layout;
        let read = move |_: &OrgView| {
            check_lines(&file)?;
            match matrix::read(&file, &Layout { limits: TABLE_LIMITS, ..layout }, &options)? {
                Reading::Read { files, notes } => Ok((files, notes)),
                Reading::Questions(questions) => {
                    let errors = questions.iter().map(|it| it.to_error(syntax)).collect();
                    Err(ImportError::InvalidRows(errors).into())
                }
            }
        };
        let (files, assumed) =
            self.with_org_view(caller, org.clone(), At::Linearizable, read).await?;

        let at = At::Linearizable;
        let mut request =
            CompareMatrixRequest { org: Some(org.clone()), files, answers, at, column_offset: 0 };
        let comparison =
            matrix_change::compare(&mut request, |request| self.read(caller, request)).await?;
        let files = request.files;

        let plan = move |seen: &OrgView| {
            if !comparison.is_complete() {
                return Err(Unanswered::new(&comparison, &files, syntax).into_error().into());
            }
            let batches = matrix_change::batches(&comparison.edits, &files, &seen.org, deferral)?;
            let commands = batches.into_iter().map(|batch| batch.command).collect();
            Ok(Planned {
                notes: Some(matrix_change::notes(&comparison, &files, assumed)),
                ..Planned::new(commands, comparison.revision)
            })
        };
        self.with_org_view(caller, org, At::Linearizable, plan).await
    }
}
