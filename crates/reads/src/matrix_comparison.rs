//! The comparison of a matrix file with the policy, and with the policy at its export.

use bailiwick_admin::import::matrix::exported_mark;
use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::report::matrix::{
    Baseline, FileComparison, FileFormat, FileRow, MatrixComparison, MatrixFile, Viewpoint,
};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, CompareMatrixRequest, RevisionAtRequest};
use bailiwick_rpc::cluster_id::ClusterId;

use crate::{Context, Read};

impl Read for CompareMatrixRequest {
    fn size(&self) -> usize {
        let row_size = |row: &FileRow| size_of::<FileRow>() + size_of_val(row.cells.as_slice());
        self.files.iter().flat_map(|file| &file.rows).map(row_size).sum()
    }

    async fn serve(self, cx: Context) -> Result<MatrixComparison, Error> {
        let current = cx.snapshot(&self.at).await?;
        let viewer = current.viewer()?;
        let org = current.caller.resolve_org(self.org.clone())?;

        let mut baseline = match self.answers.exported_at {
            Some(time) => {
                let found = RevisionAtRequest { org: Some(org.clone()), time }.serve(cx.clone());
                Baseline::Revision(found.await?.revision.min(current.revision()))
            }
            None => common_baseline(&self.files, current.whole_state(), &org)?,
        };

        let mut exported = None;
        if let Baseline::Revision(revision) = baseline {
            exported = load_past(&cx, revision).await?;
            exported = exported.filter(|(state, _)| state.orgs.contains_key(&org));
            if exported.is_none() {
                baseline = Baseline::Unavailable(revision);
            }
        }

        cx.run_blocking(move || {
            let comparison = FileComparison {
                org: &org,
                answers: &self.answers,
                current: Viewpoint { state: current.state(), viewer: &viewer },
                baseline,
                exported_mark,
                exported: exported.as_ref().map(|(state, viewer)| Viewpoint { state, viewer }),
            };
            let result = comparison.compare(&self.files, self.column_offset);
            result.map_err(|error| Error::BadRequest(error.to_string()))
        })
        .await
    }
}

/// The baseline that all sheets of a file record.
fn common_baseline(files: &[MatrixFile], state: &State, org: &OrgCode) -> Result<Baseline, Error> {
    let mut baselines = files.iter().map(|file| recorded_baseline(&file.format, state, org));
    let baseline = baselines.next().unwrap_or_default();
    if baselines.any(|other| other != baseline) {
        return Err(Error::BadRequest(
            "the sheets come from different exports: import one at a time".to_owned(),
        ));
    }

    if let Baseline::Revision(revision) = baseline
        && revision > state.revision
    {
        return Err(Error::BadRequest(format!(
            "the file was exported at revision {revision}, but the policy is at revision {}: \
             export the matrix again",
            state.revision
        )));
    }
    Ok(baseline)
}

fn recorded_baseline(format: &FileFormat, state: &State, org: &OrgCode) -> Baseline {
    let origin = match format {
        FileFormat::Export(Some(origin)) if origin.org == *org => origin,
        FileFormat::Export(None) => return Baseline::Unrecorded,
        FileFormat::Export(Some(_)) | FileFormat::Foreign => return Baseline::Present,
    };
    let Some(cluster) = ClusterId::of(state) else { return Baseline::Present };

    // After a restore, the file's revision may stand for another state.
    let is_origin = |incarnation| ClusterId { incarnation, ..cluster }.key() == origin.cluster;
    if is_origin(cluster.incarnation) {
        Baseline::Revision(origin.revision)
    } else if (0..cluster.incarnation).any(is_origin) {
        Baseline::Unrecorded
    } else {
        Baseline::Present
    }
}

/// A past state and its viewer. `None` if it is not retained, or if the caller's rights have changed.
async fn load_past(cx: &Context, revision: Revision) -> Result<Option<(State, Viewer)>, Error> {
    let state = match cx.state_at(revision).await {
        Err(error) if error.code() == ApiError::COMPACTED => return Ok(None),
        loaded => loaded?,
    };
    let viewer = cx.viewer().at(&cx.latest().state, &state);
    Ok(viewer.map(|viewer| (state, viewer)))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::report::matrix::{MatrixKind, MatrixOrigin};

    use super::*;
    use crate::testing::Memory;

    #[test]
    fn only_an_export_of_the_same_organisation_and_incarnation_has_a_revision() {
        let state = Memory::new().view().state.clone();
        let own = ClusterId::of(&state).unwrap();
        let export = |cluster: ClusterId, org: &str, revision: u64| MatrixFile {
            format: FileFormat::Export(Some(MatrixOrigin {
                kind: MatrixKind::GroupsData,
                cluster: cluster.key(),
                org: org.parse().unwrap(),
                revision: Revision(revision),
            })),
            ..MatrixFile::default()
        };
        let baseline =
            |files: &[MatrixFile]| common_baseline(files, &state, &"acme".parse().unwrap()).ok();

        let before_restore = ClusterId { incarnation: own.incarnation - 1, ..own };
        assert_eq!(baseline(&[export(own, "acme", 3)]), Some(Baseline::Revision(Revision(3))));
        assert_eq!(baseline(&[export(before_restore, "acme", 3)]), Some(Baseline::Unrecorded));
        assert_eq!(baseline(&[export(own, "rival", 3)]), Some(Baseline::Present));
        assert_eq!(baseline(&[export(ClusterId::default(), "acme", 3)]), Some(Baseline::Present));

        assert_eq!(baseline(&[export(own, "acme", 99)]), None);
        assert_eq!(baseline(&[export(own, "acme", 3), export(own, "acme", 4)]), None);
    }
}
