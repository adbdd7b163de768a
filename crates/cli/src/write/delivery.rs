//! `--wait-for-followers`: waits until a change has reached the shops.

use std::time::Duration;

use bailiwick_policy::ids::Revision;
use bailiwick_reads::delivery::describe;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{FollowersReply, FollowersRequest, UndeliveredRequest};
use tokio::time::{Instant, sleep};

use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Waits for the followers that the changes from a first to a last revision concern. A command that
/// changed nothing may repeat an earlier one, so it waits for all followers.
pub(crate) async fn wait(
    context: &Context<'_>,
    changes: Option<[Revision; 2]>,
    limit: Duration,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let failure = match find_unreached(context, changes, limit).await {
        Ok(reply) if reply.all().next().is_none() => {
            out.note("all followers that the change concerns have it")?;
            return Ok(Exit::Done);
        }
        Ok(reply) => format!(
            "the change is applied, but has not reached {}: `bailiwick follower show ID` lists who \
             can still act there",
            describe(reply.all())
        ),
        Err(error) => format!("the change is applied, but its delivery is unknown: {error}"),
    };

    out.note(&failure)?;
    Ok(Exit::Undelivered)
}

async fn find_unreached(
    context: &Context<'_>,
    changes: Option<[Revision; 2]>,
    limit: Duration,
) -> Result<FollowersReply, CliError> {
    let started = Instant::now();
    let org = Some(context.org().await?);
    let request = match changes {
        Some([first, last]) => UndeliveredRequest::new(org, Some(first), last),
        None => {
            let fleet = FollowersRequest::new(org.clone(), At::Linearizable);
            UndeliveredRequest::new(org, None, context.api.call(fleet).await?.revision)
        }
    };

    loop {
        let result = context.api.call(request.clone()).await;
        let is_pending = match &result {
            Ok(reply) => reply.all().next().is_some(),
            Err(error) => error.is_temporary(),
        };
        if !is_pending || started.elapsed() >= limit {
            return Ok(result?);
        }
        sleep(POLL_INTERVAL).await;
    }
}
