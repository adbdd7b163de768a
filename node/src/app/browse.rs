//! Lists, objects, and changes as they come, each filtered by who looks.

use std::time::Duration;

use bailiwick_policy::audit::who;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::query::{ListQuery, item, list};
use bailiwick_policy::state::State;
use bailiwick_policy::view::{Viewer, visible_part};
use bailiwick_rpc::api::*;
use bailiwick_storage::{AuditPage, AuditReader, Fault, Order, View};

use super::admission::Work;
use super::audit::{of_org, only_own, subjects_of, weight};
use super::write::now;
use super::{App, NoView, millis_up};

/// Events in one answer to a watch, and entries that are looked through for it, by their weight.
const EVENTS_MAX: usize = 1_000;
/// Objects that an event names; the rest is a count.
const EVENT_OBJECTS: usize = 20;

impl App {
    /// Who the caller is.
    pub async fn whoami(&self, viewer: &Viewer) -> WhoAmI {
        let now = self.stamp().await.unwrap_or_else(now);
        let view = self.views.load();
        WhoAmI {
            credential: viewer.credential.to_string(),
            label: viewer.label.to_string(),
            kind: match &viewer.kind {
                CredentialKind::Operator => "operator",
                CredentialKind::User { .. } => "user",
                CredentialKind::EnforcementPoint { .. } => "enforcement_point",
                CredentialKind::Application { .. } => "application",
                CredentialKind::Invitation { .. } => "invitation",
            }
            .to_owned(),
            org: viewer.org().cloned(),
            user: match &viewer.kind {
                CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
                    Some(user.to_string())
                }
                CredentialKind::Operator
                | CredentialKind::EnforcementPoint { .. }
                | CredentialKind::Application { .. } => None,
            },
            application: match &viewer.kind {
                CredentialKind::Application { application, .. } => Some(application.to_string()),
                CredentialKind::Operator
                | CredentialKind::EnforcementPoint { .. }
                | CredentialKind::User { .. }
                | CredentialKind::Invitation { .. } => None,
            },
            until: view
                .state
                .credentials
                .get(&viewer.credential)
                .and_then(|credential| credential.bounds.not_after),
            administers: Some(viewer.administers(&view.state)),
            sees_all: Some(
                viewer.sees_all(&view.state, viewer.org().map_or("", |org| org.as_str())),
            ),
            cluster: self.config.cluster.clone(),
            node: self.config.node,
            now: Some(now),
        }
    }

    /// A window of a list. Walking a filtered million takes a while: it runs off the connection's task.
    pub async fn list(
        &self,
        viewer: &Viewer,
        query: ListQuery,
        at: &At,
    ) -> Result<ListReply, ApiError> {
        let chosen = self.choose(at).await.map_err(NoView::into_api)?;
        let (revision, staleness_ms) = (chosen.view.revision, millis_up(chosen.staleness));
        let viewer = self.viewer_at(viewer, at, &chosen.view)?.into_owned();
        let task = tokio::task::spawn_blocking(move || list(&chosen.view.state, &viewer, &query));
        let window = task.await.map_err(|e| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the list ended early: {e}"))
        })?;
        Ok(ListReply { window, revision, staleness_ms })
    }

    /// One object.
    pub async fn get(&self, viewer: &Viewer, id: &ObjectId, at: &At) -> Result<GetReply, ApiError> {
        let chosen = self.choose(at).await.map_err(NoView::into_api)?;
        let viewer = self.viewer_at(viewer, at, &chosen.view)?;
        let item = item(&chosen.view.state, &viewer, id)
            .ok_or_else(|| ApiError::new(ApiError::NOT_FOUND, format!("there is no `{id}`")))?;
        Ok(GetReply {
            item,
            revision: chosen.view.revision,
            staleness_ms: millis_up(chosen.staleness),
        })
    }

    /// Waits for changes after a revision; answers at once if there are some.
    pub async fn watch(
        &self,
        viewer: &Viewer,
        request: &WatchRequest,
    ) -> Result<WatchReply, ApiError> {
        only_own(viewer, request.org.as_ref())?;
        let max = request.max.clamp(1, EVENTS_MAX);
        let wait = Duration::from_millis(request.wait_ms.min(WATCH_WAIT_MS_MAX));
        let from = request.from.unwrap_or_else(|| self.views.load().revision);
        let is_unknown = || {
            from > self.views.load().revision
                || request
                    .receipt
                    .as_ref()
                    .is_some_and(|receipt| self.revision_of(receipt).is_err())
        };
        if is_unknown() {
            // This node lags; or a backup was restored, and the watcher has seen what was lost.
            let _turn = self.admission.enter(viewer, 0, Work::Remote).await?;
            let head =
                self.choose(&At::Linearizable).await.map_err(NoView::into_api)?.view.revision;
            if is_unknown() {
                return Ok(WatchReply {
                    next: head,
                    compacted: Some(head),
                    ..WatchReply::default()
                });
            }
        }
        let mut progress = self.views.subscribe();
        let deadline = tokio::time::Instant::now() + wait;
        let mut next = from;
        loop {
            let head = self.views.load().revision;
            if head > next {
                let request = request.clone();
                let reply = self
                    .ask(viewer.clone(), 0, move |app, viewer| async move {
                        app.events(&viewer, &request, next, max).await
                    })
                    .await?;
                if !reply.events.is_empty() || reply.compacted.is_some() {
                    return Ok(reply);
                }
                // Nothing in there was for this viewer: go on behind it.
                next = reply.next;
                if next < head {
                    if tokio::time::Instant::now() < deadline {
                        continue;
                    }
                    // Whoever watches from long ago asks again from here.
                    return Ok(WatchReply { next, ..WatchReply::default() });
                }
            }
            let moved = progress.wait_for(|(_, revision)| *revision > next);
            match tokio::time::timeout_at(deadline, moved).await {
                Ok(Ok(_)) => {}
                Ok(Err(_)) | Err(_) => return Ok(WatchReply { next, ..WatchReply::default() }),
            }
        }
    }

    async fn events(
        &self,
        viewer: &Viewer,
        request: &WatchRequest,
        after: Revision,
        max: usize,
    ) -> Result<WatchReply, ApiError> {
        let (app, viewer, org) =
            (self.clone(), viewer.clone(), request.org.clone().or_else(|| viewer.org().cloned()));
        self.read_audit(move || {
            events(&app.audit, &app.views.load(), &viewer, org.as_ref(), after, max)
        })
        .await
    }
}

/// What a viewer sees of the entries after a revision. Where the next question goes on, others' entries lie behind it too.
fn events(
    audit: &AuditReader,
    view: &View,
    viewer: &Viewer,
    org: Option<&OrgCode>,
    after: Revision,
    max: usize,
) -> Result<WatchReply, Fault> {
    let from = Revision(after.0.saturating_add(1));
    let (mut events, mut next, mut looked) = (Vec::new(), view.revision, 0);
    for row in
        audit.about(&subjects_of(org), AuditPage { from, order: Order::Up, max: EVENTS_MAX })?
    {
        let row = row?;
        let revision = row.revision;
        if revision > view.revision {
            break;
        }
        looked += weight(&row);
        let row = if let Some(org) = org { of_org(row, org) } else { Some(row) };
        events.extend(
            row.and_then(|row| visible_part(viewer, &view.state, row))
                .map(|row| event(&row, &view.state)),
        );
        if events.len() >= max || looked >= EVENTS_MAX {
            next = revision;
            break;
        }
    }
    // Last, for a snapshot may have been installed in the meantime.
    let floor = audit.floor()?;
    if floor > from {
        return Ok(WatchReply {
            next: view.revision,
            compacted: Some(floor),
            ..WatchReply::default()
        });
    }
    Ok(WatchReply { events, next, ..WatchReply::default() })
}

fn event(row: &AuditRow, state: &State) -> Event {
    Event {
        revision: row.revision,
        at: row.at,
        org: row.org.clone(),
        actor: who(state, &row.actor, &row.actor_label).name.to_string(),
        command: row.command.to_string(),
        reason: row.reason.as_deref().map(str::to_owned),
        objects: row
            .changes
            .iter()
            .filter_map(|c| c.id())
            .take(EVENT_OBJECTS)
            .map(|id| id.to_string())
            .collect(),
        objects_total: row.changes.len() as u64,
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::PutMode;
    use bailiwick_storage::engine::Space;

    use super::super::audit::tests::Lived;
    use super::*;

    #[tokio::test]
    async fn a_watch_of_an_org_reads_no_entries_of_others_and_goes_on_behind_them() {
        let mut lived = Lived::new().await;
        let start = lived.view().revision;
        let first = lived.stores("acme", PutMode::Create, 0..1, "Store").await;
        let rivals = lived.stores("rival", PutMode::Create, 0..1, "Store").await;
        let second = lived.stores("acme", PutMode::Edit, 0..1, "Name").await;
        let head = lived.stores("rival", PutMode::Edit, 0..1, "Name").await;
        let watch = |org: Option<&str>, after, max| {
            let org = org.map(|org| org.parse().unwrap());
            events(&lived.store.audit, &lived.view(), &lived.operator(), org.as_ref(), after, max)
                .map(|reply| {
                    assert_eq!(reply.compacted, None);
                    (
                        reply.events.iter().map(|event| event.revision).collect::<Vec<_>>(),
                        reply.next,
                    )
                })
        };
        assert_eq!(watch(None, start, 10).unwrap(), (vec![first, rivals, second, head], head));

        // An entry that can't be read is noticed by whoever reads it.
        let nth = usize::try_from(rivals.0 - 1).unwrap();
        lived.disk.state().unwrap().unwrap().rot(Space::Audit, nth, 20);
        assert!(watch(None, start, 10).is_err());
        assert_eq!(watch(Some("acme"), start, 10).unwrap(), (vec![first, second], head));
        assert_eq!(
            watch(Some("acme"), start, 1).unwrap(),
            (vec![first], first),
            "the rest comes with the next question"
        );
        assert_eq!(watch(Some("acme"), first, 10).unwrap(), (vec![second], head));
        assert_eq!(watch(Some("acme"), second, 10).unwrap(), (vec![], head), "nothing of this org");
    }
}
