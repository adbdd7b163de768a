//! A follower's main loop: polls for leases, installs copies, and reports uses and denials.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bailiwick_pdp::denials::Table;
use bailiwick_pdp::freshness::{Timestamp, millis_rounded_up, wall_clock};
use bailiwick_pdp::{Pdp, StateSource};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::issuer::KeySource;
use bailiwick_policy::limits::FOLLOWER_OFFLINE_MS_MAX;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::api::Denial;
use tracing::{debug, error, info, warn};

use super::calls::UnreportedCalls;
use super::clock::Anchor;
use super::disk::Disk;
use super::source::{Held, Source, Unusable};
use super::upstream::{Rejected, Upstream};
use super::verify::{Refusal, Trust, Verified};
use crate::error::BoxError;
use crate::lease::{Marks, Poll, Position, REPORT_ROWS_MAX, Report, Terms, retain_known};

/// The bounds of the exponential backoff after a failed poll.
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(100);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(15);
/// The pause after a poll on demand, which limits the load that checks can put on the cluster.
const DEMAND_PAUSE: Duration = Duration::from_millis(200);
/// How long an obsolete copy is kept, so that a wrong clock or setting can be corrected.
const DELETION_DELAY: Duration = Duration::from_secs(8 * 3_600);
/// How often uses are reported. A node has to rebuild the copy to validate them.
const USAGE_INTERVAL: Duration = Duration::from_secs(300);
/// A restart without the link would load an outdated copy, or none.
const SAVE_FAILED: &str =
    "cannot save the copy: repair the disk, and restart the follower only while its link is up";

pub struct Synchroniser {
    pdp: Pdp,
    source: Arc<Source>,
    disk: Disk,
    trust: Trust,
    upstream: Upstream,
    /// The uses that have not been reported, and when that is next due.
    marks: Marks,
    marks_due: Instant,
    calls: UnreportedCalls,
    /// The denials that have left the table for the next reports, and the number of dropped ones.
    denials: Vec<Denial>,
    dropped_denials: u64,
    /// The view when uses were last collected.
    collected_view: Arc<PolicyView>,
    /// The problem that the next poll reports.
    problem: Option<String>,
    /// The lease that was saved last. The one in use is newer while the disk fails.
    last_saved: Option<(Position, Terms)>,
    /// Since when the stored copy has been unusable, or older than any offline period.
    obsolete_since: Option<Instant>,
}

impl Synchroniser {
    /// Publishes the stored copy, if it is valid.
    pub fn open(
        pdp: Pdp,
        source: Arc<Source>,
        disk: Disk,
        trust: Trust,
        upstream: Upstream,
    ) -> Self {
        let marks = restore(&disk, &trust, &source).unwrap_or_else(|error| {
            error!(%error, "cannot use the stored copy: waiting for a new one");
            Marks::new()
        });

        let last_saved = source.held().ok().map(|held| (held.copy.lease.position, held.copy.terms));
        let collected_view = source.view();
        let marks_due = Instant::now();
        let calls = UnreportedCalls::open(&disk, !disk.is_empty());
        Self {
            pdp,
            source,
            disk,
            trust,
            upstream,
            marks,
            marks_due,
            calls,
            denials: Vec::new(),
            dropped_denials: 0,
            collected_view,
            problem: None,
            last_saved,
            obsolete_since: None,
        }
    }

    pub async fn run(&mut self) -> Infallible {
        let mut pause = RETRY_PAUSE_MIN;
        let mut logged = Vec::new();
        loop {
            let result = self.next_poll().await;
            let was_connected = self.source.is_connected.swap(result.is_ok(), Ordering::Relaxed);

            if let Err(error) = result {
                self.record_failure(&error, &mut logged);
                self.upstream.fail_over();
                self.checkpoint();
                tokio::time::sleep(rand::random_range(pause / 2..pause)).await;
                pause = (pause * 2).min(RETRY_PAUSE_MAX);
                continue;
            }

            if !was_connected {
                let revision = self.source.view().revision.0;
                info!(upstream = self.upstream.address(), revision, "the copy is current");
                self.calls.report_soon();
            }
            pause = RETRY_PAUSE_MIN;
            logged.clear();

            self.report().await;
            self.report_calls().await;
            if !self.pdp.reader().is_fresh() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
    }

    /// Continues with another key. The next poll does not wait.
    pub fn switch_key(&mut self, trust: Trust, upstream: Upstream) {
        self.trust = trust;
        self.upstream = upstream;
        self.source.is_connected.store(false, Ordering::Relaxed);

        if self.source.held().err() == Some(Unusable::Revoked) {
            self.source.publish(Err(Unusable::NoCopy));
        }
    }

    /// Saves the uses and the time, so that a reboot with an earlier time is noticed, or deletes a
    /// copy that has long been obsolete. A crash loses only the uses and the time since the last
    /// save.
    pub fn checkpoint(&mut self) {
        self.collect_uses();

        if is_obsolete(&self.source) {
            let since = self.obsolete_since.get_or_insert_with(Instant::now);
            if since.elapsed() > DELETION_DELAY {
                self.delete(self.source.held().err().unwrap_or(Unusable::NoCopy));
                return;
            }
        } else {
            self.obsolete_since = None;
        }

        let Ok(stored) = self.source.held() else { return };
        // A time that ends the copy's use may be wrong, and must remain correctable.
        let held = self.source.usable().map_or(stored, |(advanced, _)| advanced);
        self.save(&held);
        self.calls.save(&self.disk);
        self.source.publish(Ok(held));
    }

    /// Saves everything after the last check has been answered.
    pub fn close(&mut self) {
        self.checkpoint();
        if self.source.held().is_ok() {
            self.calls.close(&self.disk);
        }
    }

    /// Waits for a change, unless a lease is needed at once. Only a waiting poll is abandoned, so
    /// checks cannot keep a slow download from finishing.
    async fn next_poll(&mut self) -> Result<(), BoxError> {
        let source = self.source.clone();
        if source.held().err() == Some(Unusable::Revoked) {
            // A node that has not applied the revocation would send the copy again.
            return std::future::pending().await;
        }
        if !source.is_connected.load(Ordering::Relaxed) || !self.pdp.reader().is_fresh() {
            return self.poll(false).await;
        }

        tokio::select! {
            biased;
            () = source.poll_now.notified() => {}
            result = self.poll(true) => return result,
        }

        self.poll(false).await?;
        tokio::time::sleep(DEMAND_PAUSE).await;
        Ok(())
    }

    /// Records a failed poll. Each distinct failure is logged once, since several upstreams may
    /// alternate with different errors.
    fn record_failure(&mut self, error: &BoxError, logged: &mut Vec<[String; 2]>) {
        if error.is::<Refusal>() || error.is::<Rejected>() {
            self.problem = Some(error.to_string());
        }

        let consequence = match self.source.usable() {
            Ok((held, _)) if self.source.time_range(&held).is_continuous => {
                "the time is unknown after a reboot, so whatever depends on it is denied".to_owned()
            }
            Ok(_) if self.source.earliest_time().is_some() => {
                "the clock has jumped, so grants may start late and opening hours may deny"
                    .to_owned()
            }
            Ok(_) => "the last good copy stays in use".to_owned(),
            Err(reason) => reason.to_string(),
        };

        let status = [error.to_string(), consequence.clone()];
        if !logged.contains(&status) {
            warn!(upstream = self.upstream.address(), %error, consequence, "cannot update the copy");
            logged.insert(0, status);
            logged.truncate(8);
        }
    }

    async fn poll(&mut self, waits: bool) -> Result<(), BoxError> {
        let old = self.source.held().ok().map(|held| held.copy);
        let poll = self.build_poll(waits, old.as_deref());
        self.upstream.not_before = old.as_ref().map(|it| it.lease.time).unwrap_or_default();

        let sent = Timestamp::now();
        let mut update = self.upstream.poll(&poll).await?;
        let received = Timestamp::now();
        let round_trip = sent.elapsed_max();

        if let Some(old) = &old {
            update.lease.restore_chain(&old.signed);
        }
        let Some(copy) = self.trust.verify(update, Some(poll.nonce), old.as_deref())? else {
            // The revocation is not stored. After a crash, the next start uses whatever copy is
            // still complete, until its first poll gets the notice again.
            self.delete(Unusable::Revoked);
            error!("{}", Unusable::Revoked);
            if old.is_some() {
                self.confirm_deletion().await;
            }
            return Err(Unusable::Revoked.into());
        };

        // The copy is as old as it was when the node signed it, plus at most the time in transit.
        let in_transit = round_trip.saturating_sub(Duration::from_millis(copy.lease.held_ms));
        let age = in_transit + Duration::from_millis(copy.lease.staleness_ms);
        let anchor = Anchor::new(age, copy.lease.time, received, self.source.boot_id.clone());
        self.install(Held { copy: Arc::new(copy), anchor }, old.as_deref());
        Ok(())
    }

    fn build_poll(&self, waits: bool, held: Option<&Verified>) -> Poll {
        Poll {
            nonce: rand::random(),
            waits,
            position: held.map(|copy| copy.lease.position).unwrap_or_default(),
            terms: held.map(|copy| copy.terms),
            chain: held.map(|copy| copy.signed.chain_hash().into()),
            age_ms: self.source.current().ok().map(|(_, age)| millis_rounded_up(age)),
            problem: self.problem.clone(),
            last_saved: self.last_saved.filter(|_| self.problem.is_some()),
            version: Some(VersionRange::SUPPORTED.max),
            machine: self.source.describe(),
            has_deleted_copy: false,
        }
    }

    /// A last poll takes a revoked follower off the cluster's list. If the process dies before it,
    /// the next start has no copy and does not confirm, so the follower stays listed as revoked.
    async fn confirm_deletion(&mut self) {
        let poll = Poll { has_deleted_copy: true, ..Poll::default() };
        if self.disk.is_empty()
            && let Err(error) = self.upstream.poll(&poll).await
        {
            debug!(%error, "cannot confirm that the copy is deleted");
        }
    }

    fn install(&mut self, held: Held, old: Option<&Verified>) {
        let terms = held.copy.terms;
        let is_changed = old.is_none_or(|old| old.terms != terms);
        self.collect_uses();
        if is_changed {
            retain_known(&mut self.marks, &held.copy.view.state);
        }

        // The copy is saved before it is published, so that the next start has no older policy than
        // the one that last answered a check.
        if self.save(&held) {
            self.problem = None;
        } else if is_changed {
            // A restart must not bring back what the new copy revokes. Without its files, the next
            // start does not decide until it has reached a node.
            self.delete_files();
        }

        self.source.publish(Ok(held));
        self.collected_view = self.source.view();
        self.obsolete_since = None;

        let mut issuers = self.collected_view.state.orgs.values().flat_map(|org| org.issuers());
        if let Some(issuer) = issuers.find(|it| it.keys == KeySource::Fixed(Vec::new())) {
            self.problem.get_or_insert(format!("the copy has no keys of issuer `{}`", issuer.id));
        }

        let keeps_denials =
            old.is_some_and(|old| may_keep_denials(old, &self.collected_view, &terms));
        if !keeps_denials {
            self.discard_denials();
        }
    }

    fn discard_denials(&mut self) {
        *self.pdp.denials().collect() = Table::new(wall_clock());
        self.denials.clear();
        self.dropped_denials = 0;
    }

    /// Returns whether the copy is on the disk.
    fn save(&mut self, held: &Held) -> bool {
        let Err(error) = self.disk.save(held, &self.marks) else {
            self.last_saved = Some((held.copy.lease.position, held.copy.terms));
            return true;
        };

        if self.problem.replace(format!("{SAVE_FAILED} ({error})")).is_none() {
            error!(%error, "{SAVE_FAILED}");
        }
        false
    }

    fn delete(&mut self, reason: Unusable) {
        self.delete_files();
        self.source.publish(Err(reason));

        self.marks = Marks::new();
        self.calls = UnreportedCalls::default();
        self.collected_view = self.source.view();
        self.discard_denials();
    }

    fn delete_files(&self) {
        if let Err(error) = self.disk.delete_except(&[]) {
            error!(%error, "cannot delete the outdated copy: delete `bailiwick-copy-*` in `data`");
        }
    }

    fn collect_uses(&mut self) {
        // The source's own time can be the end of the offline period.
        let now = self.source.current().map_or_else(|_| wall_clock(), |(it, _)| it.anchor.time());
        let view = self.source.view();

        // A grant may have started or ended since the last collection.
        let views = [std::mem::replace(&mut self.collected_view, view.clone()), view];
        self.pdp.usage().reset_filter(&self.collected_view);
        for (_, used) in self.pdp.usage().take() {
            for grant in views.iter().flat_map(|view| used.grants(&view.state)) {
                self.marks.entry(grant.key()).or_insert((now, now)).1 = now;
            }
        }

        if let Some(org) = self.collected_view.state.orgs.keys().next() {
            self.calls.collect(self.pdp.usage(), org, now);
        }
    }

    /// Uploads calls if that is due, and saves the rest. They have an upload of their own, so that
    /// each kind of record can fill one.
    async fn report_calls(&mut self) {
        let Ok(Held { copy, .. }) = self.source.held() else { return };
        self.collect_uses();

        if let Some(calls) = self.calls.due_report(copy.lease.time) {
            let last_erasure = copy.terms.last_erasure;
            let report = Report { calls: Some(calls.clone()), last_erasure, ..Report::default() };
            match self.upstream.report(&report).await {
                Ok(()) => self.calls.confirm(&calls),
                Err(error) => debug!(%error, "cannot report calls"),
            }
        }
        self.calls.save(&self.disk);
    }

    /// Uploads what is due. After a failure, it is sent with the next report.
    async fn report(&mut self) {
        let Ok(Held { copy, .. }) = self.source.held() else { return };
        let mark_limit = if self.marks_due <= Instant::now() { REPORT_ROWS_MAX } else { 0 };

        if self.denials.is_empty() {
            let mut table = self.pdp.denials().collect();
            self.denials = table.take_rows(REPORT_ROWS_MAX);
            self.dropped_denials += table.take_dropped();
        }

        let due_marks = self.marks.iter().take(mark_limit);
        let report = Report {
            calls: None,
            marks: due_marks.map(|(key, mark)| (key.clone(), *mark)).collect(),
            denials: self.denials.iter().take(REPORT_ROWS_MAX).cloned().collect(),
            dropped_denials: self.dropped_denials,
            last_erasure: copy.terms.last_erasure,
        };
        if report.marks.is_empty() && report.denials.is_empty() {
            return;
        }

        if let Err(error) = self.upstream.report(&report).await {
            debug!(%error, "cannot report uses and denials");
            return;
        }

        self.denials.drain(..report.denials.len());
        self.dropped_denials = 0;

        // The disk keeps these marks until the next save, so a restart may upload them again.
        self.marks.retain(|key, _| !report.marks.contains_key(key));
        if self.marks.is_empty() && !report.marks.is_empty() {
            self.marks_due = Instant::now() + USAGE_INTERVAL;
        }
    }
}

/// Verifies and publishes the stored copy, if there is one. Returns its unreported uses.
fn restore(disk: &Disk, trust: &Trust, source: &Source) -> Result<Marks, BoxError> {
    let Some((update, anchor, marks)) = disk.load()? else { return Ok(Marks::new()) };
    let copy = trust.verify(update, None, None)?.ok_or(Unusable::Revoked)?;

    info!(revision = copy.view.revision.0, "loaded the stored copy");
    if copy.lease.key != trust.key {
        warn!("the copy is from before this key: if it is another shop's, empty `data`");
    }

    source.publish(Ok(Held { copy: Arc::new(copy), anchor }));
    Ok(marks)
}

/// Whether the copy is missing, of unknown age, or older than any offline period.
fn is_obsolete(source: &Source) -> bool {
    let Ok((_, age)) = source.current() else { return true };
    age > Duration::from_millis(FOLLOWER_OFFLINE_MS_MAX)
}

/// Whether the denials from the old copy may still be uploaded. A new key can be that of another
/// organisation, which must not get them, and after an erasure they may name the erased user.
fn may_keep_denials(old: &Verified, new_view: &PolicyView, new_terms: &Terms) -> bool {
    let is_same_org = old.view.state.orgs.keys().eq(new_view.state.orgs.keys());
    is_same_org && old.terms.last_erasure == new_terms.last_erasure
}
