//! Searches the audit log, one page at a time.

use std::borrow::Cow;

use bailiwick_pdp::Error;
use bailiwick_policy::audit::credentials_of;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, Revision, Tick};
use bailiwick_policy::model::local_limits::written_changes;
use bailiwick_policy::name::{SEARCH_OR, search_form};
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::attachments::attachment_ids;
use bailiwick_policy::report::history::audit_part;
use bailiwick_policy::report::relations::{ObjectHistory, related_objects};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::*;

use super::entry::find_undo;
use super::history::{self, event_size, truncate_events};
use super::{
    AuditLog, AuditPage, AuditSubject, Order, REPLY_BYTES_MAX, encoded_size, history_start,
    restrict_to_org, subjects_of, take_fitting, weight,
};
use crate::{Callers, Context, Read, Snapshot, redact};

/// The most entries, by weight, that one request reads. The cursor continues after them.
const SCAN_MAX: usize = if cfg!(test) { 64 } else { 4_096 };
/// The changes that a page lists for each entry.
const PAGE_CHANGES: usize = 3;

impl Read for AuditQuery {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<AuditReply, Error> {
        cx.evaluate_with_audit(self.at.clone(), self, page).await
    }
}

fn page(snapshot: &Snapshot, audit: &dyn AuditLog, query: AuditQuery) -> Result<AuditReply, Error> {
    snapshot.caller.ensure_own_org(query.org.as_ref())?;
    let view = &snapshot.read.view;
    let viewer = snapshot.viewer()?;
    Search::parse(&viewer, &view.state, query)?.run(audit, &viewer, view)
}

/// A parsed audit query.
pub(super) struct Search {
    org: Option<OrgCode>,
    /// Matches the entries made by any of these credentials.
    actors: Option<Vec<Actor>>,
    object: Option<ObjectId>,
    /// Matches the entries that change any of these: an object and its attachments.
    objects: Option<Vec<ObjectId>>,
    /// The search text, case-folded.
    text: String,
    since: Option<Tick>,
    until: Option<Tick>,
    cursor: Option<Revision>,
    order: Order,
    max: usize,
    /// Whether entries have all their changes, instead of the first few.
    is_feed: bool,
}

impl Search {
    pub fn parse(viewer: &Viewer, state: &State, query: AuditQuery) -> Result<Self, Error> {
        let org = viewer.org().cloned().or(query.org);
        let actors = query
            .actor
            .map(|text| resolve_actors(viewer, state, org.as_ref(), &text))
            .transpose()?;
        let objects = query
            .object
            .clone()
            .map(|object| [attachment_ids(state, &object), vec![object]].concat());
        let max = if query.max == 0 { AUDIT_PAGE_MAX } else { query.max.min(AUDIT_PAGE_MAX) };

        Ok(Self {
            org,
            actors,
            object: query.object,
            objects,
            text: search_form(&query.text),
            since: query.since,
            until: query.until,
            cursor: query.cursor,
            order: if query.oldest_first { Order::Up } else { Order::Down },
            max,
            is_feed: false,
        })
    }

    /// Turns the search into one for complete entries after a revision, oldest first.
    pub fn feed_after(self, position: Revision) -> Self {
        Self { cursor: Some(position), order: Order::Up, is_feed: true, ..self }
    }

    /// The keys of the most selective index. An empty list selects all rows.
    fn subjects(&self, history: Option<&ObjectHistory<'_>>) -> Vec<AuditSubject> {
        let mut subjects = match (&self.objects, &self.actors, &self.org) {
            (Some(objects), _, _) => objects.iter().cloned().map(AuditSubject::Object).collect(),
            (None, Some(actors), _) => actors.iter().cloned().map(AuditSubject::Actor).collect(),
            (None, None, org) => subjects_of(org.as_ref()),
        };
        if let Some(history) = history {
            subjects.extend(history.targets().cloned().map(AuditSubject::Relations));
            if history.has_expiries() && !self.is_feed {
                subjects.push(AuditSubject::Object(ObjectId::Clock));
            }
        }
        subjects
    }

    /// Restricts an entry to what the viewer sees. Returns `None` unless it matches the query.
    fn select(
        &self,
        row: AuditRow,
        viewer: &Viewer,
        state: &State,
        history: Option<&ObjectHistory<'_>>,
    ) -> Option<Found> {
        // The entries of a feed are complete, and an expiry is not among an entry's changes.
        let expiring = history.filter(|_| !self.is_feed);
        let mut events = expiring.map(|history| history.expiries(&row)).unwrap_or_default();
        let bare = (!events.is_empty()).then(|| AuditRow {
            changes: Vec::new(),
            reason: None,
            ..row.clone()
        });
        let row = if let Some(org) = &self.org { restrict_to_org(row, org) } else { Some(row) };
        let row = row.and_then(|row| audit_part(viewer, state, row)).or(bare)?;

        // A client could not tell the derived rules among the few changes that a page lists.
        let shown =
            if self.is_feed { Cow::from(&row.changes) } else { written_changes(&row.changes) };
        let own = shown.iter().filter(|change| self.is_relevant(change));
        let mut listed: Vec<Delta> = own.take(PAGE_CHANGES).cloned().collect();
        for change in shown.iter() {
            let found = history.map(|history| history.events(&row, change)).unwrap_or_default();
            if !found.is_empty() && listed.len() < PAGE_CHANGES {
                listed.push(change.clone());
            }
            events.extend(found);
        }

        let mentions = |text: &str| {
            AuditEntry::from_row(&row, state).mentions(&row.changes, text)
                || row.changes.iter().any(|change| refers_to(change, text))
                || events.iter().any(|event| search_form(&event.text).contains(text))
        };
        let is_match = self.actors.as_ref().is_none_or(|actors| actors.contains(&row.actor))
            && (self.objects.is_none() || !listed.is_empty() || !events.is_empty())
            && (self.text.is_empty() || self.text.split(SEARCH_OR).any(mentions));
        truncate_events(&mut events, row.revision);

        let changes = is_match.then(|| shown.into_owned())?;
        Some(Found { row: AuditRow { changes, ..row }, listed, events })
    }

    /// Whether a change is about the requested object, or no object was requested.
    fn is_relevant(&self, change: &Delta) -> bool {
        let Some(objects) = &self.objects else { return true };
        change.id().is_some_and(|id| objects.contains(&id))
    }

    /// Returns the inclusive range of revisions to scan, and the revision in force at the end of
    /// the requested period. Entries are ordered by timestamp, except for any stamped by a wrong
    /// clock.
    fn range(
        &self,
        audit: &dyn AuditLog,
        floor: Revision,
        head: Revision,
    ) -> Result<(Revision, Revision, Option<Revision>), Error> {
        let mut low = floor;
        if let Some(since) = self.since {
            low = low.max(find_first_not_before(audit, floor, head, since)?);
        }

        let mut high = head;
        let mut in_force = None;
        if let Some(until) = self.until {
            high = high.min(Revision(
                find_first_not_before(audit, floor, head, until)?.0.saturating_sub(1),
            ));
            if high < floor && history_start(audit)?.is_some_and(|start| until <= start) {
                let message = format!(
                    "the period ends before the oldest retained audit log entry, {floor}: specify a \
                     later time, or restore a backup to a separate cluster"
                );
                return Err(ApiError::new(ApiError::COMPACTED, message).into());
            }
            in_force = Some(high).filter(|last| *last > Revision(0));
        }

        match (self.cursor, self.order) {
            (None, _) => {}
            (Some(cursor), Order::Up) => low = low.max(Revision(cursor.0.saturating_add(1))),
            (Some(cursor), Order::Down) => high = high.min(Revision(cursor.0.saturating_sub(1))),
        }
        Ok((low, high, in_force))
    }

    /// Reads a page. An object's entries are those that changed the object itself.
    pub fn run(
        &self,
        audit: &dyn AuditLog,
        viewer: &Viewer,
        view: &PolicyView,
    ) -> Result<AuditReply, Error> {
        Ok(self.scan(audit, viewer, view, None)?.0)
    }

    /// Reads a page. An object's entries include those that changed its relations.
    pub fn run_with_relations(
        &self,
        audit: &dyn AuditLog,
        viewer: &Viewer,
        view: &PolicyView,
    ) -> Result<HistoryReply, Error> {
        let from = self.cursor.filter(|_| self.order == Order::Up).unwrap_or_default();
        // Another organisation's entries must not even move the cursor.
        let object =
            self.object.as_ref().filter(|it| self.org.is_none() || self.org.as_ref() == it.org());
        let history = object.map(|it| history::load(audit, &view.state, viewer, it, from));
        let (page, events) = self.scan(audit, viewer, view, history.transpose()?.as_ref())?;
        Ok(HistoryReply { object: self.object.clone(), page, events })
    }

    fn scan(
        &self,
        audit: &dyn AuditLog,
        viewer: &Viewer,
        view: &PolicyView,
        history: Option<&ObjectHistory<'_>>,
    ) -> Result<(AuditReply, Vec<HistoryEvent>), Error> {
        let head = view.revision;
        let floor = audit.floor()?.max(Revision(1));
        let (low, high, in_force) = self.range(audit, floor, head)?;
        let subjects = self.subjects(history);

        let mut all_events = Vec::new();
        let mut reply = AuditReply { floor, revision: head, in_force, ..AuditReply::default() };
        if self.actors.as_ref().is_some_and(Vec::is_empty) {
            return Ok((reply, all_events));
        }

        // The last entry of a feed's page can add `REPLY_BYTES_MAX` by itself.
        let bytes_max = if self.is_feed { REPLY_BYTES_MAX / 4 } else { REPLY_BYTES_MAX };
        let from = match self.order {
            Order::Up => low,
            Order::Down => high,
        };

        let mut scanned = 0;
        let mut bytes = 0;
        for row in audit.about(&subjects, AuditPage { from, order: self.order, max: SCAN_MAX })? {
            let row = row?;
            let revision = row.revision;
            if !(low..=high).contains(&revision) {
                break;
            }

            scanned += weight(&row);
            if let Some(found) = self.select(row, viewer, &view.state, history) {
                let Found { row, listed, events } = found;
                let (undone_by, read) = find_undo(audit, &row)?;
                scanned += read;
                let entry = AuditEntry { undone_by, ..self.build_entry(&row, listed, &view.state) };
                bytes += entry.changes.iter().map(encoded_size).sum::<usize>();
                bytes += events.iter().map(event_size).sum::<usize>();
                reply.entries.push(entry);
                all_events.extend(events);
            }

            if reply.entries.len() >= self.max || scanned >= SCAN_MAX || bytes >= bytes_max {
                let end = match self.order {
                    Order::Up => high,
                    Order::Down => low,
                };
                reply.next = (revision != end).then_some(revision);
                break;
            }
        }
        Ok((reply, all_events))
    }

    /// Builds the entry for a page, with all its changes for a feed, and otherwise the listed ones.
    fn build_entry(&self, row: &AuditRow, listed: Vec<Delta>, state: &State) -> AuditEntry {
        let changes = if self.is_feed {
            take_fitting(row.changes.iter().cloned())
        } else {
            listed.into_iter().map(redact::secrets).collect()
        };
        AuditEntry { changes, ..AuditEntry::from_row(row, state) }
    }
}

/// An entry that matches a query.
struct Found {
    /// The part that the viewer sees.
    row: AuditRow,
    /// The first few changes that concern the query's object.
    listed: Vec<Delta>,
    events: Vec<HistoryEvent>,
}

/// Whether a case-folded text occurs in the name of a changed user or store, in a rule's action, or
/// in the ID of an object that the change assigns or takes away.
fn refers_to(change: &Delta, text: &str) -> bool {
    let has_text = |field: &str| search_form(field).contains(text);
    let is_named = match change.object() {
        Some(Object::User(user)) => has_text(user.name.as_str()),
        Some(Object::Store(store)) => has_text(store.name.as_str()),
        Some(Object::Rule(rule)) => has_text(&rule.terms.allow.to_string()),
        _ => false,
    };

    is_named || related_objects(change).iter().any(|id| has_text(&id.to_string()))
}

/// Resolves the `actor` filter: a credential ID, or `user:` for all current and former credentials
/// of a user. An unknown user is an error only for a viewer who sees the whole org.
fn resolve_actors(
    viewer: &Viewer,
    state: &State,
    org: Option<&OrgCode>,
    text: &str,
) -> Result<Vec<Actor>, Error> {
    let Some(user) = text.strip_prefix("user:") else {
        let id = text.parse::<CredentialId>().map_err(|error| {
            Error::BadRequest(format!(
                "invalid actor: expected a credential ID or `user:ID`: {error}"
            ))
        })?;
        return Ok(vec![Actor::Credential(id)]);
    };
    let credentials = credentials_of(state, org, user);
    if credentials.is_empty() && org.is_none_or(|org| viewer.reads_all(state, org.as_str())) {
        let message = format!(
            "no credentials found for user `{user}`: see `user list`; specify a removed user by \
             ID, or set `actor` to a credential ID"
        );
        return Err(Error::NotFound(message));
    }
    Ok(credentials.into_iter().map(Actor::Credential).collect())
}

/// Finds the first revision whose timestamp is not before `at`. Returns the revision after `head`
/// if there is none.
pub(crate) fn find_first_not_before(
    audit: &dyn AuditLog,
    floor: Revision,
    head: Revision,
    at: Tick,
) -> Result<Revision, Error> {
    let mut low = floor.0;
    let mut high = head.0.saturating_add(1);
    while low < high {
        let middle = low + (high - low) / 2;
        if audit.first_from(Revision(middle))?.is_some_and(|row| row.at < at) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    Ok(Revision(low))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
    use bailiwick_policy::credential::Principal;
    use bailiwick_policy::ids::UserId;
    use bailiwick_policy::object::UserType;
    use bailiwick_policy::permission::ModuleGrant;
    use bailiwick_policy::place::Place;
    use bailiwick_policy::plan;

    use super::*;
    use crate::testing::Memory;

    /// The search for an undo reads later entries, which count towards the limit. The page then
    /// ends early, but no result is lost.
    #[test]
    fn searching_for_undos_counts_towards_the_scan_limit() {
        let mut memory = Memory::new();
        memory.stores("acme", PutMode::Create, 0..3, "Store");
        for n in 0..20 {
            memory.stores("acme", PutMode::Edit, 0..3, &format!("Name {n}"));
        }
        let last = memory.view().revision;
        let undo = plan::inverse(&memory.audit.first_from(last).unwrap().unwrap());
        let undone_by = memory.commit(undo);

        let (view, operator) = (memory.view(), memory.operator());
        let (mut cursor, mut pages, mut entries) = (None, 0, Vec::new());
        loop {
            let query =
                AuditQuery { org: Some("acme".parse().unwrap()), cursor, ..AuditQuery::default() };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&memory.audit, &operator, &view)
                .unwrap();
            entries
                .extend(reply.entries.into_iter().map(|entry| (entry.revision, entry.undone_by)));
            pages += 1;
            cursor = reply.next;
            if cursor.is_none() {
                break;
            }
        }
        assert!(pages > 1);
        let of_acme =
            |revision: &Revision| ![Revision(1), Revision(4), Revision(5)].contains(revision);
        let all = (1..=undone_by.0).rev().map(Revision).filter(of_acme);
        assert_eq!(
            entries,
            all.map(|revision| (revision, (revision == last).then_some(undone_by)))
                .collect::<Vec<_>>()
        );
    }

    #[test]
    fn an_entry_counts_as_undone_although_a_removed_user_is_not_restored() {
        let mut memory = Memory::new();
        let org: OrgCode = "acme".parse().unwrap();
        memory.stores("acme", PutMode::Create, 0..1, "Store");
        let bob = UserRow {
            name: Some("Bob".parse().unwrap()),
            places: Field::To(vec![Place::Org]),
            ..UserRow::new("bob".parse().unwrap())
        };
        memory.commit(Command::PutUsers {
            org: org.clone(),
            mode: PutMode::Create,
            rows: vec![bob],
        });
        let state = memory.view().state.clone();
        let removed = [
            ObjectId::User(org.clone(), "bob".parse().unwrap()),
            ObjectId::Store(org.clone(), "s0".parse().unwrap()),
        ];
        let changes =
            removed.iter().map(|id| Delta { before: state.get(id), after: None }).collect();
        let pruned = memory.commit(Command::Apply { org, changes });
        let row = memory.audit.first_from(pruned).unwrap().unwrap();
        let undone_by = memory.commit(plan::inverse(&row));
        assert_eq!(find_undo(&memory.audit, &row).unwrap().0, Some(undone_by));
    }

    #[test]
    fn text_search_covers_all_visible_changes() {
        let mut memory = Memory::new();
        let created = memory.stores("acme", PutMode::Create, 0..40, "Store");
        memory.stores("rival", PutMode::Create, 0..50, "Store");
        let (view, operator) = (memory.view(), memory.operator());
        let found = |text: &str| {
            let query = AuditQuery {
                org: Some("acme".parse().unwrap()),
                text: text.to_owned(),
                ..AuditQuery::default()
            };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&memory.audit, &operator, &view)
                .unwrap();
            reply.entries.iter().map(|entry| entry.revision).collect::<Vec<_>>()
        };
        assert_eq!((found("STORE:s39"), found("store:s49")), (vec![created], Vec::new()));
    }

    #[test]
    fn a_store_auditor_sees_no_other_store_in_an_entry() {
        let mut memory = Memory::new();
        let (org, bob): (OrgCode, UserId) = ("acme".parse().unwrap(), "bob".parse().unwrap());
        let created = memory.stores("acme", PutMode::Create, 0..2, "Store");
        let places = || vec!["store:s0".parse::<Place>().unwrap()];
        let row = UserRow {
            name: Some("Bob".parse().unwrap()),
            user_type: Some(UserType::Admin),
            places: Field::To(places()),
            ..UserRow::new(bob.clone())
        };
        memory.commit(Command::PutUsers {
            org: org.clone(),
            mode: PutMode::Create,
            rows: vec![row],
        });
        let grants = vec![ModuleGrant {
            module: "Administration/Audit".parse().unwrap(),
            actions: "V".parse().unwrap(),
        }];
        memory.commit(Command::CreateSet {
            org: org.clone(),
            name: "Auditor".parse().unwrap(),
            description: "".into(),
            grants,
            clone_of: None,
        });
        let sets = vec![Assign::new("Auditor").at(places())];
        memory.commit(Command::AssignSets {
            org: org.clone(),
            user: bob.clone(),
            verb: Verb::Add,
            sets,
            permissions: Vec::new(),
        });
        let viewer = Viewer {
            credential: "bob".parse().unwrap(),
            label: "Bob".into(),
            principal: Principal::User { org, user: bob },
        };
        let view = memory.view();
        let found = |text: &str| {
            let query = AuditQuery { text: text.to_owned(), ..AuditQuery::default() };
            let reply = Search::parse(&viewer, &view.state, query)
                .unwrap()
                .run(&memory.audit, &viewer, &view)
                .unwrap();
            reply
                .entries
                .iter()
                .map(|entry| (entry.revision, entry.changes_total))
                .collect::<Vec<_>>()
        };
        assert_eq!((found("store:s0"), found("store:s1")), (vec![(created, 1)], Vec::new()));
    }

    /// The last entry that an org sees may be older than the revision in force, because time limits
    /// expire through entries of the cluster.
    #[test]
    fn the_revision_in_force_is_reported_whichever_org_made_it() {
        let mut memory = Memory::new();
        let ours = memory.stores("acme", PutMode::Create, 0..1, "Store");
        let theirs = memory.stores("rival", PutMode::Create, 0..1, "Store");
        memory.stores("acme", PutMode::Edit, 0..1, "Shop");
        let (view, operator) = (memory.view(), memory.operator());
        let search_until = |until: Option<Tick>| {
            let query = AuditQuery {
                org: Some("acme".parse().unwrap()),
                until,
                max: 1,
                ..AuditQuery::default()
            };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&memory.audit, &operator, &view)
                .unwrap();
            (reply.entries.first().map(|entry| entry.revision), reply.in_force)
        };
        let after = Tick(memory.audit.first_from(theirs).unwrap().unwrap().at.0 + 1);
        assert_eq!(search_until(Some(after)), (Some(ours), Some(theirs)));
        assert_eq!(
            search_until(Some(Tick(1))),
            (None, None),
            "no revision precedes the creation of the cluster"
        );
        assert_eq!(search_until(None).1, None);
    }
}
