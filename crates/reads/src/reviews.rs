//! Access reviews: their progress, and their items with the last use that any node has seen.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::report::reviews::{ObservedUsage, Target, review_page, reviews};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::{ReviewReply, ReviewRequest, ReviewsReply, ReviewsRequest};

use crate::page::{Cursor, page_at, page_size};
use crate::{Context, Read, Snapshot, followers, usage};

impl Read for ReviewsRequest {
    async fn serve(self, cx: Context) -> Result<ReviewsReply, Error> {
        cx.evaluate(self.at.clone(), self, list).await
    }
}

impl Read for ReviewRequest {
    fn size(&self) -> usize {
        self.filter.text.len() + self.filter.targets.len() * size_of::<Target>()
    }

    async fn serve(self, cx: Context) -> Result<ReviewReply, Error> {
        page(cx, self).await
    }
}

fn list(snapshot: &Snapshot, request: ReviewsRequest) -> Result<ReviewsReply, Error> {
    let state = snapshot.state();
    let viewer = snapshot.viewer()?;
    let code = snapshot.caller.resolve_org(request.org)?;
    let org = state.orgs.get(&code).ok_or_else(|| Error::org_not_found(&code))?;
    let revision = snapshot.revision();
    let staleness_ms = snapshot.staleness_ms();
    Ok(ReviewsReply { reviews: reviews(state, &viewer, org), revision, staleness_ms })
}

async fn page(cx: Context, request: ReviewRequest) -> Result<ReviewReply, Error> {
    let ReviewRequest { org, id, filter, cursor, max, at } = request;
    let at = page_at(cursor.as_deref(), &at)?;
    let after = cursor.as_deref().map(parse_cursor).transpose()?;

    let snapshot = cx.snapshot(&at).await?;
    let viewer = snapshot.viewer()?;
    let code = snapshot.caller.resolve_org(org)?;
    let view = snapshot.read.view.clone();
    let staleness_ms = snapshot.staleness_ms();
    let org = view.state.orgs.get(&code).cloned().ok_or_else(|| Error::org_not_found(&code))?;
    let visible_only = !viewer.reads_all(&view.state, code.as_str());

    let find = {
        let view = view.clone();
        let org = org.clone();
        let id = id.clone();
        let filter = filter.clone();
        move || {
            review_page(&view.state, &viewer, &org, &id, &filter, after.as_ref(), page_size(max))
                .ok_or_else(|| Error::NotFound(format!("review `{id}` not found")))
        }
    };
    let mut page = cx.run_blocking(find).await?;

    // At a past revision, which a cursor names too, the viewer may stand for another owner.
    for item in &mut page.items {
        item.is_own = cx.viewer().user() == Some(&item.user);
    }

    let usage = PageUsage::collect(&cx, &code, page.grants(&org, &id)).await?;
    page.add_usage(&org, &id, &usage.observed, &filter, cx.now());

    Ok(ReviewReply {
        next: page.next.take().map(|after| Cursor::encode(view.revision, after)),
        page,
        visible_only,
        usage_since: usage.since,
        has_usage_gaps: usage.has_gaps,
        revision: view.revision,
        staleness_ms,
    })
}

/// Returns the last item of the previous page.
fn parse_cursor(cursor: &str) -> Result<Target, Error> {
    let after = Cursor::parse(cursor)?.after.parse();
    after.map_err(|error| Error::BadRequest(format!("invalid cursor: {error}")))
}

/// What all nodes have recorded about the grants on a page.
#[derive(Default)]
struct PageUsage {
    observed: ObservedUsage,
    /// When the observation began, even if it has gaps.
    since: Option<Tick>,
    has_gaps: bool,
}

impl PageUsage {
    async fn collect(cx: &Context, org: &OrgCode, grants: Vec<Used>) -> Result<Self, Error> {
        if grants.is_empty() {
            return Ok(Self::default());
        }

        // An unreachable follower may have uses that it has not yet uploaded.
        let marks = usage::collect(cx, org, &grants).await?;
        let offline = followers::unreachable(cx, &cx.latest().state, org).await?;
        let has_gaps = marks.has_gaps() || !offline.is_empty();

        let used = usage::merge(grants.len(), &marks.replies).into_iter().zip(grants);
        let observed = ObservedUsage {
            last: used.filter_map(|(mark, grant)| mark.map(|(_, last)| (grant, last))).collect(),
            since: (!has_gaps).then_some(marks.since),
        };
        Ok(Self { observed, since: Some(marks.since), has_gaps })
    }
}
