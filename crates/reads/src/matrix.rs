//! A window of a permission matrix.

mod layouts;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::names;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use bailiwick_policy::report::matrix::{
    self, MatrixError, MatrixQuery, MatrixWindow, UserLayout, Viewpoint,
};
use bailiwick_rpc::api::{At, MatrixReply, MatrixRequest};
use bailiwick_rpc::cluster_id::ClusterId;

pub use self::layouts::LayoutCache;
use crate::{Context, Read, Snapshot};

impl Read for MatrixRequest {
    fn size(&self) -> usize {
        let toggled: usize = self.query.folding.toggled.iter().map(String::len).sum();
        self.query.row_filter.len() + self.query.column_filter.len() + toggled
    }

    async fn serve(self, cx: Context) -> Result<MatrixReply, Error> {
        let source = Source::load(&cx, &self).await?;
        cx.run_blocking(move || source.reply(&self.query)).await
    }
}

/// The revisions that a matrix is computed from, each with the caller's rights in it.
pub struct Source {
    pub org: OrgCode,
    pub current: Snapshot,
    pub viewer: Viewer,
    earlier: Option<(Snapshot, Viewer)>,
    layouts: LayoutCache,
    /// The objects to leave out.
    unused: UnusedBuiltIns,
}

impl Source {
    /// Reads the requested revisions.
    pub async fn load(cx: &Context, request: &MatrixRequest) -> Result<Self, Error> {
        let current = cx.snapshot(&request.at).await?;
        let viewer = current.viewer()?;
        let org = current.caller.resolve_org(request.org.clone())?;

        let earlier = match request.compare_with {
            // Reading a later revision would wait for it.
            Some(compared) if compared > current.revision() => {
                return Err(to_error(MatrixError::NotEarlier {
                    compared,
                    shown: current.revision(),
                }));
            }
            Some(compared) => {
                let earlier = cx.snapshot(&At::AtExactly(compared)).await?;
                let viewer = earlier.viewer()?;
                Some((earlier, viewer))
            }
            None => None,
        };

        Ok(Self {
            org,
            current,
            viewer,
            earlier,
            layouts: cx.matrix_layouts(),
            unused: UnusedBuiltIns::default(),
        })
    }

    /// Computes a window, limited to what the caller may see.
    pub fn window(&self, query: &MatrixQuery) -> Result<MatrixWindow, Error> {
        let (current, earlier) = self.viewpoints();
        if !UserLayout::supports(query.kind) {
            return matrix::matrix_without(&self.org, query, current, earlier, &self.unused)
                .map_err(to_error);
        }

        let column_filter = self.with_user_ids(&query.column_filter);
        let query = &MatrixQuery { column_filter, ..query.clone() };
        let layout =
            self.layouts.get(&self.org, query, current, earlier, &self.unused).map_err(to_error)?;
        layout.window(&self.org, query, current, earlier).map_err(to_error)
    }

    /// Leaves the unused built-in objects out of all windows.
    pub(crate) fn without_unused(self) -> Self {
        let (current, earlier) = self.viewpoints();
        let unused = UnusedBuiltIns::new(&self.org, current, earlier);
        Self { unused, ..self }
    }

    pub(crate) fn reply(&self, query: &MatrixQuery) -> Result<MatrixReply, Error> {
        Ok(MatrixReply {
            window: self.window(query)?,
            revision: self.current.revision(),
            staleness_ms: self.current.staleness_ms(),
            cluster: self.cluster(),
        })
    }

    /// The key of the cluster, which an exported file records.
    pub fn cluster(&self) -> String {
        ClusterId::of(self.current.state()).map(ClusterId::key).unwrap_or_default()
    }

    /// Extends a filter of users with the ID for each term that is an external ID or an address.
    fn with_user_ids(&self, filter: &str) -> String {
        let mut extended = filter.to_owned();
        let Some(org) = self.current.state().orgs.get(&self.org) else { return extended };

        for term in filter.split(',').map(|term| term.trim().trim_start_matches('=')) {
            let found = names::unique(names::users(org, term).into_iter().flatten());
            if let Some(Subject::User(id)) = found.filter(|it| *it != Subject::User(term)) {
                extended += &format!(",={id}");
            }
        }
        extended
    }

    fn viewpoints(&self) -> (Viewpoint<'_>, Option<Viewpoint<'_>>) {
        let current = Viewpoint { state: self.current.state(), viewer: &self.viewer };
        let earlier = self.earlier.as_ref();
        let earlier = earlier.map(|(earlier, viewer)| Viewpoint { state: earlier.state(), viewer });
        (current, earlier)
    }
}

fn to_error(error: MatrixError) -> Error {
    match error {
        MatrixError::PlaceNotFound(_) => Error::NotFound(error.to_string()),
        MatrixError::FilterTooLong(_)
        | MatrixError::TooManyToggledRows
        | MatrixError::Selector(_)
        | MatrixError::NoStores
        | MatrixError::NotEarlier { .. } => Error::BadRequest(error.to_string()),
    }
}
