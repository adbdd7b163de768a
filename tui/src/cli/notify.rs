//! Tells people what awaits them. The audit feed says when to look, the cluster says what is
//! pending, and the state file says what has been sent. A message is recorded after it is accepted,
//! so a crash can repeat one but never loses one.

mod channel;
mod sent;

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::overview::{Notice, Recipient};
use bailiwick_rpc::api::{AuditFeedRequest, AuditQuery, FeedStart, Receipt, WATCH_WAIT_MS_MAX};
use bailiwick_rpc::call::NoticesRequest;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::args::Notify;
use super::commands::ms;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::mail::Undelivered;
use super::out::Out;
use super::render::{Render, Text};
use crate::api::{Api, CallError};
use channel::Channel;
use sent::Sent;

/// How often to look without a change, since an expiry approaches without one.
const IDLE_MAX: Duration = Duration::from_secs(10 * 60);
/// How long a recipient whose message was refused is left out.
const REFUSED_DELAY: Duration = Duration::from_secs(30 * 60);

/// An organisation and a person in it, either of which a notice can lack.
type Addressee = (Option<OrgCode>, Option<Recipient>);

/// The new notices for one addressee, which are sent as one message.
#[derive(Serialize)]
struct Digest {
    org: Option<OrgCode>,
    recipient: Option<Recipient>,
    notices: Vec<Notice>,
}

struct Notifier<'a, A> {
    context: &'a Context<'a, A>,
    ahead_ms: u64,
    channel: Channel,
    sent: Sent,
    refused_at: BTreeMap<Addressee, Instant>,
}

/// Runs `notify`.
pub(crate) async fn notify<A: Api>(
    context: &Context<'_, A>,
    args: &Notify,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut notifier = Notifier {
        context,
        ahead_ms: ms(args.warn_before),
        channel: Channel::new(args)?,
        sent: Sent::open(&args.state)?,
        refused_at: BTreeMap::new(),
    };
    if args.once {
        return notifier.send_pending(out).await;
    }
    loop {
        // The position is read first, so that a change during the round starts another one.
        let position = feed(context, FeedStart::Now, 0).await.ok().and_then(|page| page.0);
        let exit = match notifier.send_pending(out).await {
            Err(CliError::Call(error)) if error.is_temporary() => {
                out.note(&format!("warning: {error}; trying again"))?;
                Exit::Failed
            }
            result => result?,
        };
        sleep(args.interval).await;
        if let (Exit::Done, Some(position)) = (exit, position) {
            wait_for_change(context, position).await;
        }
    }
}

impl<A: Api> Notifier<'_, A> {
    /// Sends every notice that has not been sent. Fails with [`Exit::Failed`] if a message remains.
    async fn send_pending(&mut self, out: &mut Out<'_>) -> Result<Exit, CliError> {
        let pending = self.pending().await?;
        self.sent.keep_only(&pending)?;
        self.refused_at.retain(|_, at| at.elapsed() < REFUSED_DELAY);
        let mut by_addressee = BTreeMap::<Addressee, Vec<Notice>>::new();
        for notice in pending.into_iter().filter(|notice| !self.sent.contains(notice)) {
            by_addressee
                .entry((notice.org.clone(), notice.recipient.clone()))
                .or_default()
                .push(notice);
        }
        by_addressee.retain(|addressee, _| !self.refused_at.contains_key(addressee));
        let mut exit = Exit::Done;
        for (addressee, notices) in by_addressee {
            let (org, recipient) = addressee.clone();
            let digest = Digest { org, recipient, notices };
            let Err(error) = self.channel.send(&digest).await else {
                self.sent.add(&digest.notices)?;
                out.report(&digest)?;
                out.flush()?;
                continue;
            };
            out.note(&format!("warning: {}", error.message()))?;
            exit = Exit::Failed;
            match error {
                Undelivered::Refused(_) => self.refused_at.insert(addressee, Instant::now()),
                Undelivered::Unreachable(_) => break,
            };
        }
        Ok(exit)
    }

    async fn pending(&self) -> Result<Vec<Notice>, CallError> {
        let (mut all, org) = (Vec::<Notice>::new(), self.context.explicit_org());
        loop {
            let request =
                NoticesRequest::new(org.clone(), self.ahead_ms, all.last().map(Notice::key));
            let page = self.context.api.call(request).await?;
            all.extend(page.notices);
            if !page.has_more {
                return Ok(all);
            }
        }
    }
}

/// Returns after an audit log entry, after an error, or when [`IDLE_MAX`] has passed.
async fn wait_for_change<A: Api>(context: &Context<'_, A>, mut position: Receipt) {
    let started = Instant::now();
    while started.elapsed() < IDLE_MAX {
        match feed(context, FeedStart::After(position), WATCH_WAIT_MS_MAX).await {
            Ok((Some(next), false)) => position = next,
            Ok(_) | Err(_) => return,
        }
    }
}

/// Returns the next position in the audit feed, and whether an entry came before it.
async fn feed<A: Api>(
    context: &Context<'_, A>,
    start: FeedStart,
    wait_ms: u64,
) -> Result<(Option<Receipt>, bool), CallError> {
    let query = AuditQuery { max: 1, ..AuditQuery::default() };
    let page = context.api.call(AuditFeedRequest { query, start, wait_ms }).await?;
    Ok((page.next, !page.entries.is_empty()))
}

impl Render for Digest {
    fn render(&self, text: &mut Text) {
        let to = self.recipient.as_ref().map_or("fallback", |recipient| recipient.user.as_str());
        let org = self.org.as_ref().map_or("platform", OrgCode::as_str);
        for notice in &self.notices {
            text.line(format!("{org}  {to}  {}", notice.id));
        }
    }
}
