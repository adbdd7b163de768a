//! Tells the sender of a change which followers it has not reached.

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::task::urgently;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::report::fleet::{self, Contacts, FollowerRow, FollowerStatus};
use bailiwick_policy::state::OrgState;
use bailiwick_reads::delivery::{concerned, hide_names, warning};
use bailiwick_rpc::api::{At, Receipt};
use tokio::time::{sleep, timeout};

use super::contacts::contacts;
use crate::service::access::Context;

/// Time that the result of a revocation waits for connected followers to confirm it.
///
/// Nothing else reveals a link that has failed within the last minute.
// limits.md: requests
const CONFIRMATION_WAIT: Duration = Duration::from_secs(2);
const CONFIRMATION_INTERVAL: Duration = Duration::from_millis(200);
/// The longest delay of a result, including the comparison of the copies.
const RESULT_WAIT: Duration = Duration::from_secs(4);
const UNKNOWN: &str = "cannot tell yet whether this change has reached all followers: see \
    `bailiwick follower list`";

/// A committed change on its way to the followers.
pub(in crate::service) struct Delivery<'a> {
    pub cx: &'a Context,
    pub receipt: &'a Receipt,
    pub revision: Revision,
    pub is_revocation: bool,
}

/// A credential's right to wait for confirmations, which one of its changes has at a time. A wait
/// reads the whole fleet repeatedly, so a program's parallel changes would overload the node.
struct WaitPermit<'a>(&'a Context);

impl<'a> WaitPermit<'a> {
    fn take(cx: &'a Context) -> Option<Self> {
        let is_free = cx.service.followers.waiting.lock().insert(cx.viewer().credential.clone());
        if is_free { Some(Self(cx)) } else { None }
    }
}

impl Drop for WaitPermit<'_> {
    fn drop(&mut self) {
        self.0.service.followers.waiting.lock().remove(&self.0.viewer().credential);
    }
}

/// Whether an organisation that the caller can change has ever had a follower.
pub(in crate::service) fn any_exist(cx: &Context) -> bool {
    cx.latest().state.orgs.values().any(|org| has_followers_of_caller(cx, org))
}

impl Delivery<'_> {
    /// The warning about followers that lack the change, if any. Returns well before the sender's
    /// deadline, so that the outcome itself is not lost.
    pub async fn warning(&self, deadline: Instant) -> Option<String> {
        let time_left = deadline.saturating_duration_since(Instant::now());
        let permit = self.is_revocation.then(|| WaitPermit::take(self.cx)).flatten();
        let search = async {
            match permit {
                Some(_) => urgently(self.find_unreached(true)).await,
                None if self.overdue().is_empty() => Ok(Vec::new()),
                None => self.find_unreached(false).await,
            }
        };

        match timeout(RESULT_WAIT.min(time_left * 3 / 4), search).await {
            Ok(Ok(rows)) => warning(&rows),
            // The caller has ended their own access.
            Ok(Err(Error::Unauthenticated(_))) => None,
            Ok(Err(_)) | Err(_) => Some(UNKNOWN.to_owned()),
        }
    }

    async fn find_unreached(&self, waits: bool) -> Result<Vec<FollowerRow>, Error> {
        self.cx.read(&At::AtLeast(self.receipt.clone())).await?;
        let reads = bailiwick_reads::Context::from(self.cx.clone());

        let mut unreached = Vec::new();
        for org in self.changed_orgs().await? {
            let rows = if waits { self.unconfirmed(&org).await } else { self.offline(&org) };
            let mut rows = concerned(&reads, org.clone(), rows, [self.revision; 2], waits).await?;
            hide_names(&reads, &org, &mut rows)?;
            unreached.extend(rows);
        }
        Ok(unreached)
    }

    /// The organisations with followers that the change can concern.
    async fn changed_orgs(&self) -> Result<Vec<OrgCode>, Error> {
        let changed = match self.cx.viewer().org() {
            Some(own) => Some(own.clone()),
            None => self.org_in_audit_log().await?,
        };

        let view = self.cx.latest();
        let orgs = view.state.orgs.values().filter(|org| has_followers_of_caller(self.cx, org));
        let codes = orgs.map(|org| org.org.org.clone());
        Ok(codes.filter(|code| changed.as_ref().is_none_or(|it| it == code)).collect())
    }

    /// A change of the platform has no organisation.
    async fn org_in_audit_log(&self) -> Result<Option<OrgCode>, Error> {
        let revision = self.revision;
        let mut rows =
            self.cx.service.audit.read_for_write(move |log| log.rows(revision, 1)).await?;
        Ok(rows.pop().and_then(|row| row.org))
    }

    fn overdue(&self) -> Contacts {
        let service = &self.cx.service;
        service.followers.contacts.overdue(service.pdp.reader().now())
    }

    /// The followers that are known to decide without contact.
    fn offline(&self, org: &OrgCode) -> Vec<FollowerRow> {
        let view = self.cx.latest();
        let Some(org) = view.state.orgs.get(org) else { return Vec::new() };
        let now = self.cx.service.pdp.reader().now();

        let mut rows = fleet::offline_rows(&view.state, org, &self.overdue(), now);
        rows.retain(|row| !row.has_received(self.revision));
        rows
    }

    /// The followers that lack the change after the connected ones have had time to confirm it.
    async fn unconfirmed(&self, org: &OrgCode) -> Vec<FollowerRow> {
        let deadline = Instant::now() + CONFIRMATION_WAIT;
        loop {
            let (contacts, _silent) = contacts(&self.cx.service, Some(org)).await;
            let rows = self.lacking(org, &contacts);

            let is_expected = rows.iter().any(|row| row.status == FollowerStatus::Current);
            if !is_expected || Instant::now() >= deadline {
                return rows;
            }
            sleep(CONFIRMATION_INTERVAL).await;
        }
    }

    fn lacking(&self, org: &OrgCode, contacts: &Contacts) -> Vec<FollowerRow> {
        let view = self.cx.latest();
        let Some(org) = view.state.orgs.get(org) else { return Vec::new() };
        let now = self.cx.service.pdp.reader().now();

        let mut rows = fleet::rows(&view.state, org, contacts, now);
        rows.extend(fleet::revoked_rows(&view.state, org, contacts, now));
        rows.retain(|row| !row.has_received(self.revision));
        rows
    }
}

fn has_followers_of_caller(cx: &Context, org: &OrgState) -> bool {
    cx.viewer().sees_org(org.org.org.as_str()) && !org.attachments.followers().is_empty()
}
