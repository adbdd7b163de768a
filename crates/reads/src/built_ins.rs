//! The reads that leave out unused built-in objects.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::built_ins::UnusedBuiltIns;
use bailiwick_policy::report::list::list_without;
use bailiwick_policy::report::matrix::{HeadingKind, Viewpoint};
use bailiwick_rpc::api::{
    LintReply, ListReply, MatrixReply, MatrixRequest, OverviewReply, OverviewRequest,
};
use bailiwick_rpc::call::{InUse, LintRequest, ListRequest};

use crate::matrix::Source;
use crate::{Callers, Context, Cost, Read, Snapshot, advice, display_order};

impl Read for InUse<ListRequest> {
    fn is_urgent(&self) -> bool {
        self.0.is_urgent()
    }

    async fn serve(self, cx: Context) -> Result<ListReply, Error> {
        cx.evaluate(self.0.at.clone(), self.0, list).await
    }
}

impl Read for InUse<LintRequest> {
    async fn serve(self, cx: Context) -> Result<LintReply, Error> {
        advice::lint(cx, self.0, unused).await
    }
}

impl Read for InUse<MatrixRequest> {
    fn size(&self) -> usize {
        self.0.size()
    }

    async fn serve(self, cx: Context) -> Result<MatrixReply, Error> {
        let source = Source::load(&cx, &self.0).await?;
        cx.run_blocking(move || source.without_unused().reply(&self.0.query)).await
    }
}

impl Read for InUse<OverviewRequest> {
    fn callers(&self) -> Callers {
        self.0.callers()
    }

    fn cost(&self) -> Cost {
        self.0.cost()
    }

    async fn serve(self, cx: Context) -> Result<OverviewReply, Error> {
        let mut reply = self.0.clone().serve(cx.clone()).await?;
        let Some(summary) = &mut reply.summary else { return Ok(reply) };

        let unused = cx.evaluate(self.0.at, self.0.org, unused).await?;
        let groups = &mut summary.groups;
        let listed = groups.items.len();
        groups.items.retain(|group| !unused.contains(HeadingKind::AccessGroup, group.id.as_str()));
        groups.total -= (listed - groups.items.len()) as u64;
        Ok(reply)
    }
}

fn list(snapshot: &Snapshot, request: ListRequest) -> Result<ListReply, Error> {
    let unused = unused(snapshot, request.query.org.clone())?;
    let viewer = snapshot.viewer()?;
    let window = display_order::window(&request, |query| {
        Ok(list_without(snapshot.state(), &viewer, query, &unused))
    })?;

    Ok(ListReply { window, revision: snapshot.revision(), staleness_ms: snapshot.staleness_ms() })
}

fn unused(snapshot: &Snapshot, org: Option<OrgCode>) -> Result<UnusedBuiltIns, Error> {
    let viewer = snapshot.viewer()?;
    let viewpoint = Viewpoint { state: snapshot.state(), viewer: &viewer };
    let org = org.as_ref().or(viewer.org());

    Ok(org.map(|org| UnusedBuiltIns::new(org, viewpoint, None)).unwrap_or_default())
}
