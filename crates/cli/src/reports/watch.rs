//! Prints changes as they come: long polls, one after the other, through failovers, until
//! interrupted or until nobody reads them.

use std::os::fd::AsFd;
use std::time::Instant;

use bailiwick_admin::results::audit::WatchEvent;
use bailiwick_rpc::api::{WATCH_WAIT_MS_MAX, WatchRequest};
use tokio::io::Interest;
use tokio::net::unix::pipe;
use tokio::time::{Duration, sleep};

use crate::api::CallError;
use crate::args::Watch;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};

/// Maximum number of events in one answer.
const EVENTS_MAX: usize = 500;
/// How long watching goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// Time before the next try after an error.
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// Prints changes as they come into force.
pub(crate) async fn watch(
    context: &Context<'_>,
    args: &Watch,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let (mut from, receipt) = args.from.clone().unzip();
    let mut receipt = receipt.flatten();
    let mut left = args.count;
    let mut patience = Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    if let Some(org) = &context.org {
        match context.sees_org(org).await {
            // Whether there is such an org isn't known yet, and watching waits for an answer.
            Err(CliError::Call(fault)) if fault.is_temporary() => {}
            there => _ = there?,
        }
    }
    if context.sees_a_part().await {
        out.note(
            "showing only the changes that you are permitted to see: run `bailiwick whoami` to \
             list your permissions",
        )?;
    }
    while left != Some(0) {
        let max =
            left.map_or(EVENTS_MAX, |n| usize::try_from(n).unwrap_or(EVENTS_MAX).min(EVENTS_MAX));
        // Without a start, the first request only asks for the present revision.
        let wait_ms = if from.is_none() { 0 } else { WATCH_WAIT_MS_MAX };
        let heard = while_read(context.api.call(WatchRequest {
            org: context.org.clone(),
            from,
            receipt: receipt.clone(),
            max,
            wait_ms,
        }))
        .await?;
        let Some(reply) = patience.hear(heard).await? else { continue };
        if from.is_none() {
            out.note(&format!("watching from revision {}", reply.next))?;
        }
        if let Some(floor) = reply.compacted {
            out.note(&format!(
                "changes before revision {floor} are no longer retained, or a backup was \
                 restored: reload any cached lists; continuing from revision {}",
                reply.next
            ))?;
        }
        for event in reply.events {
            out.report(&WatchEvent::new(event, reply.receipt.as_ref()))?;
            left = left.map(|n| n.saturating_sub(1));
        }
        out.flush()?;
        (from, receipt) = (Some(reply.next), reply.receipt);
    }
    Ok(Exit::Done)
}

/// Waits, but no longer than somebody reads the output. A program that has ended is otherwise
/// noticed only by the next line.
pub(crate) async fn while_read<T>(waiting: impl Future<Output = T>) -> Result<T, CliError> {
    tokio::select! {
        biased;
        done = waiting => Ok(done),
        () = reader_gone(std::io::stdout()) => Err(CliError::ReaderGone),
    }
}

/// Returns when the reader of a pipe has gone; never for other outputs.
async fn reader_gone(output: impl AsFd) {
    // Only watched, never written to. So the pipe needn't be set to non-blocking.
    let pipe = output.as_fd().try_clone_to_owned().and_then(pipe::Sender::from_owned_fd_unchecked);
    match pipe {
        Ok(pipe) => drop(pipe.ready(Interest::ERROR).await),
        Err(_a_file) => std::future::pending().await,
    }
}

/// Limits how long a command repeats its requests while no node answers.
pub(crate) struct Patience {
    bound: Duration,
    silent_since: Option<Instant>,
}

impl Patience {
    /// Allows `bound` without an answer at a stretch.
    pub fn new(bound: Duration) -> Self {
        Self { bound, silent_since: None }
    }

    /// Returns the answer. After a temporary error, waits and returns none, so that the caller
    /// repeats the request.
    pub async fn hear<T>(&mut self, heard: Result<T, CallError>) -> Result<Option<T>, CliError> {
        let fault = match heard {
            Ok(answer) => {
                self.silent_since = None;
                return Ok(Some(answer));
            }
            Err(fault) => fault,
        };
        let since = *self.silent_since.get_or_insert_with(Instant::now);
        if !fault.is_temporary() || since.elapsed() >= self.bound {
            return Err(fault.into());
        }
        sleep(ASK_AGAIN).await;
        Ok(None)
    }
}

impl Render for WatchEvent {
    fn render(&self, text: &mut Text) {
        let mut line = format!("{}  {}  {}", self.revision, self.actor, self.command);
        if let Some(org) = &self.org {
            line.push_str(&format!("  {org}"));
        }
        if !self.objects.is_empty() {
            line.push_str(&format!("  {}", self.objects.join(" ")));
        }
        let more = self.objects_total.saturating_sub(self.objects.len() as u64);
        if more > 0 {
            line.push_str(&format!(" and {more} more"));
        }
        if let Some(reason) = &self.reason {
            line.push_str(&format!("  “{reason}”"));
        }
        text.line(line);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_end_of_a_reader_is_noticed_without_a_line() {
        let (reader, writer) = std::io::pipe().expect("a pipe");
        let mut gone = std::pin::pin!(reader_gone(&writer));
        assert!(futures::poll!(gone.as_mut()).is_pending());
        drop(reader);
        gone.await;
    }
}
