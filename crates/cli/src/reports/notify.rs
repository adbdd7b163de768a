//! Tells people what awaits them. The audit feed says when to look, the cluster says what is
//! pending, and the state file says what has been sent. A message is recorded after it is accepted,
//! so a crash can repeat one but never loses one.

mod channel;
mod chat;
mod retries;
mod sent;
mod signature;
mod webhook;

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::overview::{Notice, Recipient};
use bailiwick_rpc::api::{AuditFeedRequest, AuditQuery, FeedStart, Receipt, WATCH_WAIT_MS_MAX};
use bailiwick_rpc::call::{NoticesRequest, WhoAmIRequest};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};

use crate::api::CallError;
use crate::args::Notify;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::input::build::ms;
use crate::output::mail::Failure;
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use channel::Channel;
use retries::{Retries, pause_after};
use sent::Sent;

/// How often to look without a change, since an expiry approaches without one.
const IDLE_MAX: Duration = Duration::from_secs(10 * 60);

/// An organisation and a person in it, either of which a notice can lack.
type Addressee = (Option<OrgCode>, Option<Recipient>);

/// New notices for one addressee, which are sent as one message.
#[derive(Serialize)]
struct Digest {
    org: Option<OrgCode>,
    recipient: Option<Recipient>,
    notices: Vec<Notice>,
}

struct Notifier<'a> {
    context: &'a Context<'a>,
    ahead_ms: u64,
    /// Whether one channel may get the notices of several organisations.
    all_orgs: bool,
    channel: Channel,
    sent: Sent,
    retries: Retries<Addressee>,
    /// The time between two messages.
    pause: Duration,
    last_attempt: Option<Instant>,
}

/// How an attempt to send everything ended.
enum Round {
    Complete,
    /// A message remains. The receiver must not be called again before `pause` has passed.
    Incomplete {
        pause: Duration,
    },
}

/// Runs `audit notify`.
pub(crate) async fn notify(
    context: &Context<'_>,
    args: &Notify,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let channel = Channel::new(args)?;
    let mut notifier = Notifier {
        context,
        ahead_ms: ms(args.warn_before),
        all_orgs: args.all_orgs,
        pause: args.pause.unwrap_or(channel.default_pause()),
        channel,
        sent: Sent::open(&args.state)?,
        retries: Retries::new(args.interval),
        last_attempt: None,
    };
    if args.once {
        return Ok(match notifier.send_pending(out).await? {
            Round::Complete => Exit::Done,
            Round::Incomplete { .. } => Exit::Failed,
        });
    }

    loop {
        // The position is read first, so that a change during the round starts another one.
        let position = feed(context, FeedStart::Now, 0).await.ok().and_then(|page| page.0);
        let round = match notifier.send_pending(out).await {
            Err(CliError::Call(error)) if error.is_temporary() => {
                out.note(&format!("warning: {error}; trying again"))?;
                Round::Incomplete { pause: Duration::ZERO }
            }
            result => result?,
        };

        if let Round::Incomplete { pause } = round {
            if pause > args.interval {
                out.note(&format!("sending resumes in {} s", pause.as_secs()))?;
            }
            sleep(pause.max(args.interval)).await;
            continue;
        }

        sleep(args.interval).await;
        if let Some(position) = position {
            let idle = notifier.retries.next_due_in(Instant::now()).unwrap_or(IDLE_MAX);
            let _idle = timeout(idle.min(IDLE_MAX), wait_for_change(context, position)).await;
        }
    }
}

impl Notifier<'_> {
    /// Sends every notice that has not been sent, except to addressees who await a retry.
    async fn send_pending(&mut self, out: &mut Out<'_>) -> Result<Round, CliError> {
        self.check_audience().await?;
        let unsent = self.unsent().await?;

        let mut round = Round::Complete;
        for (addressee, notices) in self.retries.select_due(unsent, Instant::now()) {
            let Some(failure) = self.send_to(&addressee, &notices, out).await? else {
                self.retries.forget(&addressee);
                continue;
            };
            self.retries.record(addressee, failure, Instant::now());
            if let Some(pause) = pause_after(failure) {
                return Ok(Round::Incomplete { pause });
            }
            round = Round::Incomplete { pause: Duration::ZERO };
        }
        Ok(round)
    }

    /// Everyone in a chat channel reads every notice, whichever organisation it is for.
    async fn check_audience(&self) -> Result<(), CliError> {
        if !self.channel.is_chat()
            || self.all_orgs
            || self.context.explicit_org().is_some()
            || self.context.api.call(WhoAmIRequest::new()).await?.org.is_some()
        {
            return Ok(());
        }

        Err(CliError::Usage(
            "this credential reads every organisation, and everyone in a channel sees every \
             notice: pass --org, or --all-orgs to share one channel"
                .to_owned(),
        ))
    }

    /// Sends an addressee's notices in as few messages as possible, up to the first failure.
    async fn send_to(
        &mut self,
        (org, recipient): &Addressee,
        notices: &[Notice],
        out: &mut Out<'_>,
    ) -> Result<Option<Failure>, CliError> {
        for part in notices.chunks(self.channel.notices_max()) {
            if let Some(last) = self.last_attempt {
                sleep(self.pause.saturating_sub(last.elapsed())).await;
            }

            let digest =
                Digest { org: org.clone(), recipient: recipient.clone(), notices: part.to_vec() };
            let result = self.channel.send(&digest).await;
            self.last_attempt = Some(Instant::now());
            if let Err(error) = result {
                out.note(&format!("warning: {}", error.message))?;
                return Ok(Some(error.failure));
            }

            self.sent.add(part)?;
            out.report(&digest)?;
            out.flush()?;
        }
        Ok(None)
    }

    async fn unsent(&mut self) -> Result<BTreeMap<Addressee, Vec<Notice>>, CliError> {
        let pending = self.pending().await?;
        self.sent.keep_only(&pending)?;

        let mut unsent = BTreeMap::<Addressee, Vec<Notice>>::new();
        for notice in pending.into_iter().filter(|notice| !self.sent.contains(notice)) {
            unsent.entry((notice.org.clone(), notice.recipient.clone())).or_default().push(notice);
        }
        Ok(unsent)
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

/// Returns after an audit log entry or an error.
async fn wait_for_change(context: &Context<'_>, mut position: Receipt) {
    while let Ok((Some(next), false)) =
        feed(context, FeedStart::After(position), WATCH_WAIT_MS_MAX).await
    {
        position = next;
    }
}

/// Returns the next position in the audit feed, and whether an entry came before it.
async fn feed(
    context: &Context<'_>,
    start: FeedStart,
    wait_ms: u64,
) -> Result<(Option<Receipt>, bool), CallError> {
    let query = AuditQuery { max: 1, ..AuditQuery::default() };
    let page = context.api.call(AuditFeedRequest { query, start, wait_ms }).await?;
    Ok((page.next, !page.entries.is_empty()))
}

impl Digest {
    fn org_code(&self) -> &str {
        self.org.as_ref().map_or("platform", OrgCode::as_str)
    }

    fn user_id(&self) -> &str {
        self.recipient.as_ref().map_or("fallback", |recipient| recipient.user.as_str())
    }
}

impl Render for Digest {
    fn render(&self, text: &mut Text) {
        for notice in &self.notices {
            text.line(format!("{}  {}  {}", self.org_code(), self.user_id(), notice.id));
        }
    }
}
