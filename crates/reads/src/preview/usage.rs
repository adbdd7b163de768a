//! Looks up whether the losses of a preview are in use.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::impact::{LossUsage, Losses, Marks};
use bailiwick_policy::report::calls::{Coverage, Gap};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::PreviewReply;
use futures::future::{join, join_all};

use crate::calls::{self, default_since};
use crate::{Context, followers, usage};

/// Adds the usage of its losses to a preview. A preview without losses asks no other node.
///
/// Records that cannot be read are a gap rather than an error, so that they never keep anybody from
/// taking access away.
pub(crate) async fn add_usage(
    cx: &Context,
    reply: &mut PreviewReply,
    losses: Vec<Losses>,
) -> Result<(), Error> {
    if !reply.impact.takes_access() {
        return Ok(());
    }

    let now = cx.now();
    let since = default_since(now);
    let records = join_all(losses.iter().map(|losses| async move {
        let queries = losses.queries();
        let grants = losses.grants();
        let (calls, marks) = join(
            calls::collect(cx, &losses.org, &queries, since),
            marks(cx, &losses.org, &grants, since),
        )
        .await;

        let unread = || Coverage { since: now, gaps: vec![Gap::Unknown] };
        (
            calls.unwrap_or_else(|_| (Vec::new(), unread())),
            marks.unwrap_or_else(|_| (vec![None; grants.len()], unread())),
        )
    }))
    .await;

    let assess = move || {
        let mut usage = LossUsage { now, ..LossUsage::default() };
        for (losses, (calls, marks)) in losses.iter().zip(records) {
            losses.assess(calls, marks, &mut usage);
        }
        Ok(usage)
    };
    let mut usage = cx.run_blocking(assess).await?;

    if reply.impact.places.iter().any(|row| !row.opens) {
        usage.caveats.push("users are not recorded by place".to_owned());
    }
    reply.usage = Some(Box::new(usage));
    Ok(())
}

/// The last use of each grant since a time.
async fn marks(
    cx: &Context,
    org: &OrgCode,
    grants: &[Used],
    since: Tick,
) -> Result<(Marks, Coverage), Error> {
    if grants.is_empty() {
        return Ok((Marks::new(), Coverage::default()));
    }

    let view = cx.latest();
    let (collected, offline) =
        join(usage::collect(cx, org, grants), followers::unreachable(cx, &view.state, org)).await;
    let collected = collected?;

    let mut gaps = Vec::from_iter(collected.silent.iter().map(|&node| Gap::SilentNode { node }));
    if gaps.is_empty() && collected.has_gaps() {
        gaps.push(Gap::Unknown);
    }
    let count = offline?.len() as u64;
    if count > 0 {
        gaps.push(Gap::UnreportedFollowers { count, examples: Vec::new() });
    }

    let merged = usage::merge(grants.len(), &collected.replies).into_iter();
    let marks = merged.map(|mark| mark.map(|(_, last)| last).filter(|last| *last >= since));
    Ok((marks.collect(), Coverage { since: collected.since.max(since), gaps }))
}
