//! The audit: its pages, one entry, what differs between two revisions, and what would undo an entry. An
//! owner sees the entries of their org, whoever made them; an operator sees all.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bailiwick_policy::audit::{credentials_of, restores, undoes, undone_by};
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::decision::Reason;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, Revision, Tick};
use bailiwick_policy::impact::impact;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{Meta, Object};
use bailiwick_policy::outcome::{AuditRow, Change};
use bailiwick_policy::plan;
use bailiwick_policy::state::State;
use bailiwick_policy::view::{Viewer, visible_part, without_issuer_hosts};
use bailiwick_rpc::api::*;
use bailiwick_storage::{AuditPage, AuditReader, AuditSubject, Fault, Order, View};
use serde_bytes::ByteBuf;

use super::write::shown;
use super::{App, NoView};

/// Entries about an object among which another one is looked for.
pub(super) const BATCH_ROWS: usize = 32;
/// Entries that one question looks through, by their weight; the cursor goes on behind them.
const LOOKED_MAX: usize = if cfg!(test) { 64 } else { 4_096 };
/// Changes of an entry that weigh as much as another entry: an import's has thousands.
const WEIGHT_CHANGES: usize = 32;
/// Changes shown of each entry of a page, and of a difference.
const PAGE_CHANGES: usize = 3;
const DIFF_CHANGES: usize = 200;
/// Bytes of changes in one answer: half a frame, so that the rest has room.
const ANSWER_BYTES: usize = bailiwick_rpc::limits::FRAME_BYTES_MAX / 2;
/// Entries between the two sides of a difference; also by their weight.
const DIFF_ENTRIES_MAX: u64 = 100_000;
/// Objects that changed between the two sides. Each takes about two kilobytes while they are compared.
const DIFF_OBJECTS_MAX: usize = if cfg!(test) { 100 } else { 100_000 };

/// What it costs to read an entry, as a number of small ones.
pub(super) fn weight(row: &AuditRow) -> usize {
    1 + row.changes.len() / WEIGHT_CHANGES
}

/// What the entries that an org sees are read by: its own, and what was done to the platform's catalogue. Without an org, all are.
pub(super) fn subjects_of(org: Option<&OrgCode>) -> Vec<AuditSubject> {
    org.map_or_else(Vec::new, |org| {
        vec![AuditSubject::Org(org.clone()), AuditSubject::Object(ObjectId::Platform)]
    })
}

/// An entry as an org sees it. One that is no org's, such as a new catalogue or the end of what was limited in time, has only what
/// changed for this org; `None` if that is nothing.
pub(super) fn of_org(mut row: AuditRow, org: &OrgCode) -> Option<AuditRow> {
    if row.org.is_some() {
        return Some(row).filter(|row| row.org.as_ref() == Some(org));
    }
    // The cluster's first entry has the first catalogue in it, and is none's.
    let is_new_catalogue = &*row.command == "catalogue apply";
    row.changes.retain(|change| {
        change.org() == Some(org) || is_new_catalogue && change.id() == Some(ObjectId::Platform)
    });
    Some(row).filter(|row| !row.changes.is_empty())
}

/// Which entries, with everything parsed.
struct Search {
    org: Option<OrgCode>,
    /// Made by any of these credentials.
    actors: Option<Vec<Actor>>,
    object: Option<ObjectId>,
    /// Folded.
    text: String,
    since: Option<Tick>,
    until: Option<Tick>,
    cursor: Option<Revision>,
    order: Order,
    max: usize,
}

impl Search {
    fn parse(viewer: &Viewer, state: &State, query: AuditQuery) -> Result<Self, ApiError> {
        let org = viewer.org().cloned().or(query.org);
        let actors =
            query.actor.map(|text| actors(viewer, state, org.as_ref(), &text)).transpose()?;
        let max = if query.max == 0 { AUDIT_PAGE_MAX } else { query.max.min(AUDIT_PAGE_MAX) };
        Ok(Self {
            org,
            actors,
            object: query.object,
            text: fold(&query.text),
            since: query.since,
            until: query.until,
            cursor: query.cursor,
            order: if query.oldest_first { Order::Up } else { Order::Down },
            max,
        })
    }

    /// What the rows are read by: the index that leaves the fewest, or all rows.
    fn subjects(&self) -> Vec<AuditSubject> {
        match (&self.object, &self.actors, &self.org) {
            (Some(object), _, _) => vec![AuditSubject::Object(object.clone())],
            (None, Some(actors), _) => actors.iter().cloned().map(AuditSubject::Actor).collect(),
            (None, None, org) => subjects_of(org.as_ref()),
        }
    }

    /// Whether an entry is asked for. The row must contain only what the viewer sees, since the text is looked for in all of it.
    fn wants(&self, row: &AuditRow, state: &State) -> bool {
        self.actors.as_ref().is_none_or(|actors| actors.contains(&row.actor))
            && self
                .object
                .as_ref()
                .is_none_or(|id| row.changes.iter().any(|c| c.id().as_ref() == Some(id)))
            && (self.text.is_empty()
                || AuditEntry::of(row, state).mentions(&row.changes, &self.text))
    }

    /// The revisions it can lie between, both included, and the one in force at the end of the time asked for. Entries are in the order
    /// of their times, but for some that a wrong clock has stamped.
    fn range(
        &self,
        audit: &AuditReader,
        floor: Revision,
        head: Revision,
    ) -> Result<(Revision, Revision, Option<Revision>), Fault> {
        let (mut low, mut high, mut in_force) = (floor, head, None);
        if let Some(since) = self.since {
            low = low.max(not_before(audit, floor, head, since)?);
        }
        if let Some(until) = self.until {
            high = high.min(Revision(not_before(audit, floor, head, until)?.0.saturating_sub(1)));
            in_force = Some(high).filter(|last| *last >= floor);
        }
        match (self.cursor, self.order) {
            (None, _) => {}
            (Some(cursor), Order::Up) => low = low.max(Revision(cursor.0.saturating_add(1))),
            (Some(cursor), Order::Down) => high = high.min(Revision(cursor.0.saturating_sub(1))),
        }
        Ok((low, high, in_force))
    }

    fn run(&self, audit: &AuditReader, viewer: &Viewer, view: &View) -> Result<AuditReply, Fault> {
        let head = view.revision;
        let floor = audit.floor()?.max(Revision(1));
        let (low, high, in_force) = self.range(audit, floor, head)?;
        let subjects = self.subjects();
        let mut reply = AuditReply { floor, revision: head, in_force, ..AuditReply::default() };
        if self.actors.as_ref().is_some_and(Vec::is_empty) {
            return Ok(reply);
        }
        let (mut looked, mut bytes) = (0, 0);
        let from = match self.order {
            Order::Up => low,
            Order::Down => high,
        };
        for row in audit.about(&subjects, AuditPage { from, order: self.order, max: LOOKED_MAX })? {
            let row = row?;
            let revision = row.revision;
            if !(low..=high).contains(&revision) {
                break;
            }
            looked += weight(&row);
            let row = if let Some(org) = &self.org { of_org(row, org) } else { Some(row) };
            let row = row.and_then(|row| visible_part(viewer, &view.state, row));
            if let Some(row) = row.filter(|row| self.wants(row, &view.state)) {
                let (undone_by, read) = undone(audit, &row)?;
                looked += read;
                let entry = AuditEntry { undone_by, ..self.entry_of(&row, &view.state) };
                bytes += entry.changes.iter().map(size).sum::<usize>();
                reply.entries.push(entry);
            }
            if reply.entries.len() >= self.max || looked >= LOOKED_MAX || bytes >= ANSWER_BYTES {
                let end = match self.order {
                    Order::Up => high,
                    Order::Down => low,
                };
                reply.next = (revision != end).then_some(revision);
                break;
            }
        }
        Ok(reply)
    }

    /// An entry of a page: of its changes those about the object asked for, else the first.
    fn entry_of(&self, row: &AuditRow, state: &State) -> AuditEntry {
        let about = |change: &&Change| self.object.is_none() || change.id() == self.object;
        let changes =
            row.changes.iter().filter(about).take(PAGE_CHANGES).cloned().map(shown).collect();
        AuditEntry { changes, ..AuditEntry::of(row, state) }
    }
}

/// Whose entries are asked for: a credential's, or with `user:` those of all that a person has or had. Whoever sees all of an org
/// is told that nobody there is called so.
fn actors(
    viewer: &Viewer,
    state: &State,
    org: Option<&OrgCode>,
    text: &str,
) -> Result<Vec<Actor>, ApiError> {
    let Some(person) = text.strip_prefix("user:") else {
        let id = text.parse::<CredentialId>().map_err(|why| {
            ApiError::new(ApiError::BAD_REQUEST, format!("the actor is a credential's id: {why}"))
        })?;
        return Ok(vec![Actor::Credential(id)]);
    };
    let theirs = credentials_of(state, org, person);
    if theirs.is_empty() && org.is_none_or(|org| viewer.sees_all(state, org.as_str())) {
        let message = format!(
            "no user `{person}` had a way in: `user list` shows who there is, the id finds whoever was removed, and `actor` takes a credential of anybody"
        );
        return Err(ApiError::new(ApiError::NOT_FOUND, message));
    }
    Ok(theirs.into_iter().map(Actor::Credential).collect())
}

/// The entry that undid one, and the weight of those that were read to find it. An undo changes every object that it can put back, so
/// it is among the next entries about any of them. Removed users, for example, stay as they are.
fn undone(audit: &AuditReader, row: &AuditRow) -> Result<(Option<Revision>, usize), Fault> {
    let Command::Revert { changes, .. } = plan::inverse(row) else { return Ok((None, 0)) };
    let mut restored = changes.iter().rev().filter_map(Change::id);
    let Some(object) =
        restored.find(|id| !matches!(id, ObjectId::Proposal(..) | ObjectId::Override(..)))
    else {
        return Ok((None, 0));
    };
    let page = AuditPage {
        from: Revision(row.revision.0.saturating_add(1)),
        order: Order::Up,
        max: BATCH_ROWS,
    };
    let (mut undoing, mut read) = (Vec::new(), 0);
    for by in audit.about(&[AuditSubject::Object(object)], page)? {
        let by = by?;
        read += weight(&by);
        let Some(of) = undoes(&by).filter(|of| (row.revision..by.revision).contains(of)) else {
            continue;
        };
        let later = if of == row.revision { None } else { audit.rows(of, 1)?.pop() };
        read += later.as_ref().map_or(0, weight);
        if restores(&by, later.as_ref().unwrap_or(row)) {
            undoing.push((by.revision, of));
        }
    }
    Ok((undone_by(row.revision, &undoing), read))
}

/// The first revision whose entry is not before a moment; the one after the head if there is none.
fn not_before(
    audit: &AuditReader,
    floor: Revision,
    head: Revision,
    moment: Tick,
) -> Result<Revision, Fault> {
    let (mut low, mut high) = (floor.0, head.0.saturating_add(1));
    while low < high {
        let middle = low + (high - low) / 2;
        let rows = audit.rows(Revision(middle), 1)?;
        if rows.first().is_some_and(|row| row.at < moment) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    Ok(Revision(low))
}

/// Bytes of a change on the wire. Plain data into memory can't fail to be encoded; were it to, it would count as large.
fn size(change: &Change) -> usize {
    rmp_serde::to_vec_named(change).map_or(ANSWER_BYTES, |bytes| bytes.len())
}

/// As many changes, from the first, as one answer bears.
fn fitting(changes: impl IntoIterator<Item = Change>) -> Vec<Change> {
    let mut bytes = 0;
    let fits = |change: &Change| {
        bytes += size(change);
        bytes <= ANSWER_BYTES
    };
    changes.into_iter().map(shown).take_while(fits).collect()
}

/// Whether a change is about every org: of the platform's catalogue, or of the clock, by which time limits begin and end.
fn is_about_all(change: &Change) -> bool {
    matches!(change.id(), Some(ObjectId::Platform | ObjectId::Clock))
}

/// What differs over a run of rows, oldest first: each object once, as it was before the first and after the last.
fn folded(
    rows: impl Iterator<Item = AuditRow>,
    org: &OrgCode,
    into: &mut BTreeMap<String, Change>,
) {
    for change in
        rows.flat_map(|row| row.changes).filter(|c| c.org() == Some(org) || is_about_all(c))
    {
        let Some(id) = change.id() else { continue };
        match into.entry(id.to_string()) {
            Entry::Vacant(vacant) => drop(vacant.insert(change)),
            // It came and went.
            Entry::Occupied(held) if held.get().before.is_none() && change.after.is_none() => {
                drop(held.remove())
            }
            Entry::Occupied(mut held) => held.get_mut().after = change.after,
        }
    }
}

/// Whether the sides differ in more than who touched them and when.
fn differs(change: &Change) -> bool {
    let blank = |object: &Option<Object>| {
        object.clone().map(|mut object| {
            *object.meta_mut() = Meta::default();
            object
        })
    };
    blank(&change.before) != blank(&change.after)
}

/// Refuses a question about another org than the viewer's own: to them it isn't there.
pub(super) fn only_own(viewer: &Viewer, asked: Option<&OrgCode>) -> Result<(), ApiError> {
    match (asked, viewer.org()) {
        (Some(asked), Some(own)) if asked != own => Err(ApiError::new(
            ApiError::NOT_FOUND,
            format!("org_unknown: there is no org `{asked}`"),
        )),
        _ => Ok(()),
    }
}

fn ended(error: tokio::task::JoinError) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, format!("reading the audit ended early: {error}"))
}

fn faulty(fault: Fault) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, fault.to_string())
}

impl App {
    /// The org that a question is about, if the viewer sees it.
    pub(super) fn org_asked(
        &self,
        viewer: &Viewer,
        org: Option<OrgCode>,
    ) -> Result<OrgCode, ApiError> {
        let Some(org) = org.or_else(|| viewer.org().cloned()) else {
            return Err(ApiError::new(
                ApiError::BAD_REQUEST,
                "name the org: this credential spans all",
            ));
        };
        if viewer.sees_org(org.as_str()) && self.views.load().state.orgs.contains_key(&org) {
            Ok(org)
        } else {
            Err(ApiError::new(ApiError::NOT_FOUND, format!("org_unknown: there is no org `{org}`")))
        }
    }

    /// The same of what is asked of an org as a whole, which those alone are answered who see all of it.
    pub(super) fn whole_org(
        &self,
        viewer: &Viewer,
        org: Option<OrgCode>,
    ) -> Result<OrgCode, ApiError> {
        let org = self.org_asked(viewer, org)?;
        if viewer.sees_all(&self.views.load().state, org.as_str()) {
            return Ok(org);
        }
        Err(ApiError::new(
            ApiError::FORBIDDEN,
            format!("this is asked of `{org}` as a whole: its owners and platform operators may"),
        ))
    }

    /// Reads the audit off the runtime's threads, a few readers at a time: an entry may have megabytes.
    pub(super) async fn read_audit<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, ApiError> {
        self.in_its_turn(&self.audit_readers, read).await.map_err(ended)?.map_err(faulty)
    }

    /// A page of the audit.
    pub async fn audit(&self, viewer: &Viewer, query: AuditQuery) -> Result<AuditReply, ApiError> {
        only_own(viewer, query.org.as_ref())?;
        let view = self.choose(&query.at).await.map_err(NoView::into_api)?.view;
        let viewer = self.viewer_at(viewer, &query.at, &view)?.into_owned();
        let search = Search::parse(&viewer, &view.state, query)?;
        let audit = self.audit.clone();
        self.read_audit(move || search.run(&audit, &viewer, &view)).await
    }

    /// One entry with all that it changed, as far as it fits one answer.
    pub async fn audit_entry(
        &self,
        viewer: &Viewer,
        revision: Revision,
    ) -> Result<AuditEntry, ApiError> {
        let (row, _is_whole) = self.audit_row(viewer, revision).await?;
        let (audit, about) = (self.audit.clone(), row.clone());
        let (undone_by, _read) = self.read_audit(move || undone(&audit, &about)).await?;
        Ok(AuditEntry {
            changes: fitting(row.changes.iter().cloned()),
            undone_by,
            ..AuditEntry::of(&row, &self.views.load().state)
        })
    }

    /// The command that would undo an entry. What it may not undo is refused when it is planned, not here.
    pub async fn inverse(&self, viewer: &Viewer, of: Revision) -> Result<ByteBuf, ApiError> {
        let (row, is_whole) = self.audit_row(viewer, of).await?;
        if !is_whole {
            let message = format!(
                "entry {of} can only be undone as a whole, and you see a part of it: ask an owner"
            );
            return Err(ApiError::new(ApiError::FORBIDDEN, message));
        }
        let command = match plan::inverse(&row) {
            Command::Revert { of, changes } => {
                Command::Revert { of, changes: changes.into_iter().map(shown).collect() }
            }
            other => other,
        };
        let bytes = encode_command(&command)?;
        if bytes.len() > bailiwick_rpc::limits::FRAME_BYTES_MAX - 64 * 1024 {
            let message = format!(
                "entry {of} is too large to be undone at once ({} bytes): put back what it changed in parts",
                bytes.len()
            );
            return Err(ApiError::new(ApiError::BAD_REQUEST, message));
        }
        Ok(bytes)
    }

    /// Waits for a revision that is on its way; one that isn't made yet is said not to be there.
    async fn must_have(&self, revision: Revision) -> Result<(), ApiError> {
        if self.views.load().revision >= revision {
            return Ok(());
        }
        let newest = self.choose(&At::Linearizable).await.map_err(NoView::into_api)?.view.revision;
        if newest >= revision {
            return Ok(());
        }
        Err(ApiError::new(
            ApiError::NOT_FOUND,
            format!("there is no revision {revision} yet: the present one is {newest}"),
        ))
    }

    /// An entry as the viewer sees it, and whether they see all that it changed.
    async fn audit_row(
        &self,
        viewer: &Viewer,
        revision: Revision,
    ) -> Result<(AuditRow, bool), ApiError> {
        self.must_have(revision).await?;
        let audit = self.audit.clone();
        let (row, floor) = self
            .read_audit(move || Ok((audit.rows(revision, 1)?.into_iter().next(), audit.floor()?)))
            .await?;
        let row = row.filter(|row| row.revision == revision).and_then(|row| {
            if let Some(org) = viewer.org() { of_org(row, org) } else { Some(row) }
        });
        let changes = row.as_ref().map_or(0, |row| row.changes.len());
        match row.and_then(|row| visible_part(viewer, &self.views.load().state, row)) {
            Some(row) => {
                let is_whole = row.changes.len() == changes;
                Ok((row, is_whole))
            }
            None if revision < floor && revision > Revision(0) => Err(ApiError::new(
                ApiError::COMPACTED,
                format!("entry {revision} is no longer held: the first that is kept is {floor}"),
            )),
            None => {
                Err(ApiError::new(ApiError::NOT_FOUND, format!("there is no entry {revision}")))
            }
        }
    }

    /// What differs between two revisions of an org.
    pub async fn diff(
        &self,
        viewer: &Viewer,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, ApiError> {
        let org = self.whole_org(viewer, org)?;
        let (low, high) = (from.min(to), from.max(to));
        if high.0 - low.0 > DIFF_ENTRIES_MAX {
            let message = format!(
                "{} entries lie between {low} and {high}: at most {DIFF_ENTRIES_MAX} can be compared",
                high.0 - low.0
            );
            return Err(ApiError::new(ApiError::BAD_REQUEST, message));
        }
        self.must_have(high).await?;
        let (audit, about) = (self.audit.clone(), org.clone());
        let mut changes =
            self.read_audit(move || changes_between(&audit, &about, low, high)).await??;
        if from > to {
            changes = changes.iter().map(Change::inverse).collect();
        }
        if viewer.org().is_some() {
            changes = changes.into_iter().filter_map(without_issuer_hosts).collect();
        }
        let is_same = changes.is_empty();
        // Of a change of the clock, only what began or ended in this org matters.
        changes.retain(|change| change.id() != Some(ObjectId::Clock));
        let mut reply =
            DiffReply { changes_total: changes.len() as u64, from, to, ..DiffReply::default() };
        if !is_same {
            let before = self.state_of(from).await.map_err(NoView::into_api)?;
            let after = self.state_of(to).await.map_err(NoView::into_api)?;
            let compared = tokio::task::spawn_blocking(move || {
                let (old, new) =
                    if before.clock <= after.clock { (&before, &after) } else { (&after, &before) };
                let flipped = old
                    .flipping(new.clock)
                    .map(|id| Change { before: before.get(id), after: after.get(id) });
                let judged: Vec<Change> = changes
                    .iter()
                    .cloned()
                    .chain(flipped.filter(|change| change.org() == Some(&org)))
                    .collect();
                (impact(&alone(&before, &org), &alone(&after, &org), &judged), changes)
            });
            let (impact, changes) = compared.await.map_err(ended)?;
            reply.impact = impact;
            reply.changes = fitting(changes.into_iter().take(DIFF_CHANGES));
        }
        Ok(reply)
    }
}

/// A state without the other orgs.
fn alone(state: &State, org: &OrgCode) -> State {
    let mut alone = state.clone();
    alone.orgs = state.orgs.get(org).map(|own| (org.clone(), own.clone())).into_iter().collect();
    alone
}

/// The changes of an org's entries after `low` up to `high`, one for each object; refused if some are no longer held, or if they are
/// too many to be held at once. Time limits that ended and new versions of the platform's catalogue change an org, too.
fn changes_between(
    audit: &AuditReader,
    org: &OrgCode,
    low: Revision,
    high: Revision,
) -> Result<Result<Vec<Change>, ApiError>, Fault> {
    if audit.floor()? > Revision(low.0.saturating_add(1)) {
        return Ok(Err(NoView::Indeterminate(Reason::Compacted).into_api()));
    }
    let subjects = [
        AuditSubject::Org(org.clone()),
        AuditSubject::Object(ObjectId::Clock),
        AuditSubject::Object(ObjectId::Platform),
    ];
    let page = AuditPage {
        from: Revision(low.0.saturating_add(1)),
        order: Order::Up,
        max: usize::try_from(high.0 - low.0).unwrap_or(usize::MAX),
    };
    let (mut changes, mut read) = (BTreeMap::new(), 0);
    for row in audit.about(&subjects, page)? {
        let row = row?;
        if row.revision > high {
            break;
        }
        read += weight(&row) as u64;
        folded(std::iter::once(row), org, &mut changes);
        if changes.len() > DIFF_OBJECTS_MAX || read > DIFF_ENTRIES_MAX {
            let message = format!(
                "too much of `{org}` changed between {low} and {high}, at most {DIFF_OBJECTS_MAX} objects can be compared: name revisions \
                 that lie closer together, or have `audit export` write all changes to a file"
            );
            return Ok(Err(ApiError::new(ApiError::BAD_REQUEST, message)));
        }
    }
    Ok(Ok(changes.into_values().filter(differs).collect()))
}

#[cfg(test)]
pub(super) mod tests {
    use std::sync::Arc;

    use bailiwick_policy::command::{Assign, Envelope, Field, PutMode, StoreRow, UserRow, Verb};
    use bailiwick_policy::ids::{RequestId, UserId};
    use bailiwick_policy::object::{CredentialKind, Secret, UserType, Zone};
    use bailiwick_policy::permission::ModuleGrant;
    use bailiwick_policy::place::Place;
    use bailiwick_storage::engine::MemoryEngine;
    use bailiwick_storage::{
        Driver, EntryPayload, LeaderId, LogId, MemoryDisk, Opened, Storage, TypeConfig,
        encode_envelope,
    };
    use openraft::storage::{RaftLogStorageExt, RaftStateMachine};

    use super::*;

    /// A node's storage in memory. Its first entries make the cluster and the orgs `acme` and `rival`.
    pub struct Lived {
        pub disk: MemoryDisk,
        pub store: Opened<MemoryEngine>,
    }

    impl Lived {
        pub async fn new() -> Self {
            let disk = MemoryDisk::new().unwrap();
            let mut lived =
                Self { store: Storage::open_disk(&disk, Driver::Inline).unwrap(), disk };
            lived
                .commit(Command::InitCluster {
                    cluster: "c1".into(),
                    operator: Secret::CertificateFingerprint([7; 32]),
                })
                .await;
            for org in ["acme", "rival"] {
                let named = |text: &str| text.parse().unwrap();
                lived
                    .commit(Command::CreateOrg {
                        org: org.parse().unwrap(),
                        name: named(org),
                        owner: "ann".parse().unwrap(),
                        owner_name: named("Ann"),
                    })
                    .await;
                lived
                    .commit(Command::SetDefault {
                        org: org.parse().unwrap(),
                        group: Some("Admin".into()),
                        observe: false,
                    })
                    .await;
            }
            lived
        }

        /// Makes a change, and gives its revision.
        pub async fn commit(&mut self, command: Command) -> Revision {
            let index = self.view().revision.0;
            let at = 1_780_000_000_000 + index;
            let actor = if index == 0 {
                Actor::System
            } else {
                Actor::Credential("operator-1".parse().unwrap())
            };
            let request_id = RequestId(u128::from(at) << 80 | u128::from(index));
            let envelope = Envelope {
                request_id,
                actor,
                proposed_at: Tick(at),
                reads: Vec::new(),
                reason: None,
                job: None,
                command,
            };
            let log_id = LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index };
            let entry = bailiwick_storage::Entry {
                log_id,
                payload: EntryPayload::Normal(encode_envelope(&envelope)),
            };
            RaftLogStorageExt::<TypeConfig>::blocking_append(&mut self.store.log, [entry.clone()])
                .await
                .unwrap();
            RaftStateMachine::<TypeConfig>::apply(
                &mut self.store.machine,
                futures::stream::iter([Ok((entry, None))]),
            )
            .await
            .unwrap();
            assert_eq!(
                self.view().revision,
                Revision(index + 1),
                "`{}` is refused",
                envelope.command.name()
            );
            self.view().revision
        }

        /// Makes or renames the stores of an org with these numbers.
        pub async fn stores(
            &mut self,
            org: &str,
            mode: PutMode,
            numbers: std::ops::Range<usize>,
            name: &str,
        ) -> Revision {
            let row = |n| StoreRow {
                name: Some(format!("{name} {n}").parse().unwrap()),
                ..StoreRow::new(format!("s{n}").parse().unwrap())
            };
            self.commit(Command::PutStores {
                org: org.parse().unwrap(),
                mode,
                rows: numbers.map(row).collect(),
            })
            .await
        }

        pub fn view(&self) -> Arc<View> {
            self.store.views.load()
        }

        pub fn operator(&self) -> Viewer {
            Viewer::of_credential(&self.view().state, &"operator-1".parse().unwrap()).unwrap()
        }
    }

    #[tokio::test]
    async fn a_difference_of_too_many_objects_is_refused() {
        let mut lived = Lived::new().await;
        let before = lived.view().revision;
        let half = lived.stores("acme", PutMode::Create, 0..60, "Store").await;
        let rivals = lived.stores("rival", PutMode::Create, 0..60, "Store").await;
        let all = lived.stores("acme", PutMode::Create, 60..120, "Store").await;
        let between = |low, high| {
            changes_between(&lived.store.audit, &"acme".parse().unwrap(), low, high).unwrap()
        };
        assert_eq!(between(before, half).unwrap().len(), 60);
        assert_eq!(between(before, rivals).unwrap().len(), 60);
        assert_eq!(between(half, all).unwrap().len(), 60);
        let refused = between(before, all).unwrap_err();
        assert_eq!(refused.code, ApiError::BAD_REQUEST);
        assert!(refused.message.contains("closer together"), "{refused:?}");
    }

    /// Whether an entry was undone is looked for among the entries after it: those count too, and no answer is left out for them.
    #[tokio::test]
    async fn a_page_ends_early_where_undos_are_long_looked_for() {
        let mut lived = Lived::new().await;
        lived.stores("acme", PutMode::Create, 0..3, "Store").await;
        for n in 0..20 {
            lived.stores("acme", PutMode::Edit, 0..3, &format!("Name {n}")).await;
        }
        let last = lived.view().revision;
        let undo = plan::inverse(&lived.store.audit.rows(last, 1).unwrap()[0]);
        let undone_by = lived.commit(undo).await;

        let (view, operator) = (lived.view(), lived.operator());
        let (mut cursor, mut pages, mut entries) = (None, 0, Vec::new());
        loop {
            let query =
                AuditQuery { org: Some("acme".parse().unwrap()), cursor, ..AuditQuery::default() };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&lived.store.audit, &operator, &view)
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

    #[tokio::test]
    async fn an_entry_is_undone_though_a_user_whom_it_removed_stays_away() {
        let mut lived = Lived::new().await;
        let org: OrgCode = "acme".parse().unwrap();
        lived.stores("acme", PutMode::Create, 0..1, "Store").await;
        let bob = UserRow {
            name: Some("Bob".parse().unwrap()),
            places: Field::To(vec![Place::Org]),
            ..UserRow::new("bob".parse().unwrap())
        };
        lived
            .commit(Command::PutUsers { org: org.clone(), mode: PutMode::Create, rows: vec![bob] })
            .await;
        let state = lived.view().state.clone();
        let gone = [
            ObjectId::User(org.clone(), "bob".parse().unwrap()),
            ObjectId::Store(org.clone(), "s0".parse().unwrap()),
        ];
        let changes = gone.iter().map(|id| Change { before: state.get(id), after: None }).collect();
        let pruned = lived.commit(Command::Apply { org, changes }).await;
        let row = lived.store.audit.rows(pruned, 1).unwrap().remove(0);
        let undone_by = lived.commit(plan::inverse(&row)).await;
        assert_eq!(undone(&lived.store.audit, &row).unwrap().0, Some(undone_by));
    }

    #[tokio::test]
    async fn a_text_is_looked_for_in_all_changes_that_the_viewer_sees() {
        let mut lived = Lived::new().await;
        let made = lived.stores("acme", PutMode::Create, 0..40, "Store").await;
        lived.stores("rival", PutMode::Create, 0..50, "Store").await;
        let (view, operator) = (lived.view(), lived.operator());
        let found = |text: &str| {
            let query = AuditQuery {
                org: Some("acme".parse().unwrap()),
                text: text.to_owned(),
                ..AuditQuery::default()
            };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&lived.store.audit, &operator, &view)
                .unwrap();
            reply.entries.iter().map(|entry| entry.revision).collect::<Vec<_>>()
        };
        assert_eq!((found("STORE:s39"), found("store:s49")), (vec![made], Vec::new()));
    }

    #[tokio::test]
    async fn an_auditor_of_a_store_learns_nothing_of_others_that_an_entry_changed() {
        let mut lived = Lived::new().await;
        let (org, bob): (OrgCode, UserId) = ("acme".parse().unwrap(), "bob".parse().unwrap());
        let made = lived.stores("acme", PutMode::Create, 0..2, "Store").await;
        let there = || vec!["store:s0".parse::<Place>().unwrap()];
        let row = UserRow {
            name: Some("Bob".parse().unwrap()),
            user_type: Some(UserType::Admin),
            places: Field::To(there()),
            ..UserRow::new(bob.clone())
        };
        lived
            .commit(Command::PutUsers { org: org.clone(), mode: PutMode::Create, rows: vec![row] })
            .await;
        let grants = vec![ModuleGrant {
            module: "Administration/Audit".parse().unwrap(),
            actions: "V".parse().unwrap(),
        }];
        lived
            .commit(Command::CreateSet {
                org: org.clone(),
                name: "Auditor".parse().unwrap(),
                description: "".into(),
                grants,
                clone_of: None,
            })
            .await;
        let sets = vec![Assign::new("Auditor").at(there())];
        lived
            .commit(Command::AssignSets {
                org: org.clone(),
                user: bob.clone(),
                verb: Verb::Add,
                sets,
                permissions: Vec::new(),
            })
            .await;
        let viewer = Viewer {
            credential: "bob".parse().unwrap(),
            label: "Bob".into(),
            kind: CredentialKind::User { org, user: bob },
        };
        let view = lived.view();
        let found = |text: &str| {
            let query = AuditQuery { text: text.to_owned(), ..AuditQuery::default() };
            let reply = Search::parse(&viewer, &view.state, query)
                .unwrap()
                .run(&lived.store.audit, &viewer, &view)
                .unwrap();
            reply
                .entries
                .iter()
                .map(|entry| (entry.revision, entry.changes_total))
                .collect::<Vec<_>>()
        };
        assert_eq!((found("store:s0"), found("store:s1")), (vec![(made, 1)], Vec::new()));
    }

    /// The last entry that an org sees may be older: time limits end by entries of the cluster.
    #[tokio::test]
    async fn the_revision_in_force_at_a_moment_is_told_whoever_made_it() {
        let mut lived = Lived::new().await;
        let ours = lived.stores("acme", PutMode::Create, 0..1, "Store").await;
        let theirs = lived.stores("rival", PutMode::Create, 0..1, "Store").await;
        lived.stores("acme", PutMode::Edit, 0..1, "Shop").await;
        let (view, operator) = (lived.view(), lived.operator());
        let asked = |until: Option<Tick>| {
            let query = AuditQuery {
                org: Some("acme".parse().unwrap()),
                until,
                max: 1,
                ..AuditQuery::default()
            };
            let reply = Search::parse(&operator, &view.state, query)
                .unwrap()
                .run(&lived.store.audit, &operator, &view)
                .unwrap();
            (reply.entries.first().map(|entry| entry.revision), reply.in_force)
        };
        let after = Tick(lived.store.audit.rows(theirs, 1).unwrap()[0].at.0 + 1);
        assert_eq!(asked(Some(after)), (Some(ours), Some(theirs)));
        assert_eq!(
            asked(Some(Tick(1))),
            (None, None),
            "nothing is kept from before the cluster began"
        );
        assert_eq!(asked(None).1, None);
    }

    fn zone(name: &str, by: &str) -> Object {
        let meta = Meta { updated_by: by.into(), ..Meta::default() };
        Object::Zone(Arc::new(Zone {
            org: "acme".parse().unwrap(),
            code: "north".parse().unwrap(),
            name: name.parse().unwrap(),
            parent: None,
            meta,
            suspended: false,
        }))
    }

    fn row(revision: u64, org: Option<&str>, changes: Vec<Change>) -> AuditRow {
        AuditRow {
            revision: Revision(revision),
            at: Tick(revision),
            org: org.map(|org| org.parse().unwrap()),
            actor: Actor::System,
            actor_label: "cluster".into(),
            request_id: RequestId(u128::from(revision)),
            job: None,
            reason: None,
            command: "zone edit".into(),
            changes,
        }
    }

    fn change(before: Option<Object>, after: Option<Object>) -> Vec<Change> {
        vec![Change { before, after }]
    }

    #[test]
    fn a_difference_has_each_object_once_and_nothing_that_came_and_went() {
        let between = |rows: Vec<AuditRow>| {
            let mut changes = BTreeMap::new();
            folded(rows.into_iter(), &"acme".parse().unwrap(), &mut changes);
            changes.into_values().filter(differs).collect::<Vec<_>>()
        };
        let acme = Some("acme");
        let renamed = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("The North", "bob")))),
        ]);
        assert_eq!(renamed, change(Some(zone("North", "ann")), Some(zone("The North", "bob"))));
        let there_and_back = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("North", "bob")))),
        ]);
        assert_eq!(there_and_back, [], "who touched it last is no difference");
        let came_and_went = between(vec![
            row(1, acme, change(None, Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), None)),
        ]);
        assert_eq!(came_and_went, []);
    }

    #[test]
    fn an_org_sees_what_the_clusters_entries_change_for_it() {
        let org: OrgCode = "acme".parse().unwrap();
        let platform = change(None, Some(Object::Platform(Arc::default())));
        let ours = change(None, Some(zone("N", "the cluster")));
        let seen = |of: Option<&str>, command: &str, changes: Vec<Change>| {
            of_org(AuditRow { command: command.into(), ..row(1, of, changes) }, &org)
                .map(|row| row.changes)
        };
        assert_eq!(seen(Some("acme"), "zone create", ours.clone()), Some(ours.clone()));
        assert_eq!(seen(Some("rival"), "zone create", Vec::new()), None);
        assert_eq!(seen(None, "catalogue apply", platform.clone()), Some(platform.clone()));
        assert_eq!(seen(None, "init", platform.clone()), None);
        assert_eq!(seen(None, "tick", [platform, ours.clone()].concat()), Some(ours));
    }
}
