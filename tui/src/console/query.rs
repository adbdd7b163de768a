//! Reads from the cluster: when they are sent, repeated, refreshed and given up. No other module
//! decides this.
//!
//! A screen names the queries whose answers it shows. After each message `sync` compares them with
//! the reads that were sent, and sends only the difference. Each key has at most one read in
//! progress; the answers to older reads are dropped.

use std::collections::BTreeMap;

use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::sort_key;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_rpc::api::{ApiError, WatchRequest};

use super::effect::{Effect, Effects, Read, Response};
use super::listing::{Listing, PAGE_ROWS};
use super::model::Model;
use super::screen::View;
use super::screens::home::CHANGES_MAX;
use super::screens::records;
use super::stage::{schedule, together};
use super::widgets::table::{Cell, first_shown};
use super::widgets::{dialog, picker};
use super::{abilities, built_ins, command_line, lookup, names, switch};
use crate::api::CallError;

/// Milliseconds by which a read is debounced while the user types or moves the cursor.
pub const REST_MS: u64 = 100;
/// Milliseconds before a read that failed is sent again.
const RETRY_EVERY_MS: u64 = 2_000;
/// Least time in milliseconds between answers to the same query, however fast changes come.
const REFRESH_GAP_MIN_MS: u64 = 500;
/// Milliseconds after which a list is read again even if no change is known. Otherwise the age in
/// the header would only grow.
const LISTS_EVERY_MS: u64 = 5_000;
/// A query without a known change is repeated after no less than this multiple of its latency.
const POLL_LATENCY_FACTOR: u64 = 10;
/// After a change, a query is repeated after no less than this multiple of its latency.
const REFRESH_LATENCY_FACTOR: u64 = 2;
/// Milliseconds between reads of the nodes' status while a screen shows it.
const STATUS_SHOWN_EVERY_MS: u64 = 1_000;
/// Milliseconds between reads of the nodes' status on the other screens.
const STATUS_HIDDEN_EVERY_MS: u64 = 5_000;
/// Milliseconds that a watch waits for a change.
const WATCH_WAIT_MS: u64 = 20_000;
/// Milliseconds between watches that return at once without a change, as those of a node that is
/// shutting down may.
const WATCH_REST_MS: u64 = 500;
/// Milliseconds without an answer after which a watch skips the changes that it has missed: the
/// console was frozen, or cut off.
const WATCH_PAUSE_MS: u64 = 60_000;

/// What a query is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QueryKey {
    WhoAmI,
    /// The org that the console shows, or the first one.
    Org,
    Abilities,
    /// Those of the stores that the change in the schedule form concerns.
    TimeZones,
    Status,
    Watch,
    Zones,
    Concepts,
    /// The names of the objects that the screen refers to.
    Names,
    /// The meaning of a name in a submitted form.
    Lookup,
    /// What a command line changes or prints.
    Words,
    Picker,
    Profiles,
    /// The connection that the console is switching to.
    Switch,
    /// The suggestions of a form, and the IDs that it looks up.
    Suggest(u8),
    /// Access groups and stores by name, for the palette.
    Palette(u8),
    /// A list of a view: 0 is its main list, the others belong to its panes.
    Rows(View, u8),
    /// The children of a branch of the tree, by its hash.
    Branch(u64),
    /// Any other data that a view shows.
    Data(View, u8),
}

/// Identifies the read that an answer belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ticket {
    pub key: QueryKey,
    generation: u64,
}

/// When a query is sent again after it was answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fresh {
    /// Never, unless it failed.
    Once,
    OnChange,
    /// After so many milliseconds.
    Every(u64),
}

/// A read whose answer is shown, and when to repeat it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Query {
    pub key: QueryKey,
    /// What is asked for. Of a list, the part around its cursor is read.
    pub read: Read,
    pub fresh: Fresh,
}

impl Query {
    /// Creates a query for a single read.
    pub fn read(key: QueryKey, read: Read, fresh: Fresh) -> Self {
        Self { key, read, fresh }
    }

    /// Creates a query for a list of the present org, filtered by `text`.
    pub fn rows(model: &Model, key: QueryKey, list: List, text: impl Into<String>) -> Self {
        let query = ListQuery {
            org: model.org.clone(),
            list,
            text: text.into(),
            anchor: Anchor::Start,
            limit: PAGE_ROWS,
        };
        Self::read(key, Read::List(query, model.at()), Fresh::OnChange)
    }

    /// Creates a query for a whole list of the present org, up to `rows_max` rows.
    pub fn all(model: &Model, key: QueryKey, list: List, rows_max: usize) -> Self {
        let query = ListQuery {
            org: model.org.clone(),
            list,
            text: String::new(),
            anchor: Anchor::Start,
            limit: PAGE_ROWS_MAX,
        };
        Self::read(key, Read::ListAll(query, model.at(), rows_max), Fresh::OnChange)
    }

    /// Changes which list is asked for, or the number of rows in a page.
    pub fn with(mut self, change: impl FnOnce(&mut ListQuery)) -> Self {
        if let Read::List(query, _) = &mut self.read {
            change(query);
        }
        self
    }
}

/// Whether the answer to a query is there.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Load {
    Loading,
    Ready,
    /// The last read failed. What was there before is still shown.
    Failed(CallError),
    /// The filter can't be parsed. Nothing is asked for until it is corrected.
    Refused(String),
}

/// The last read that was sent for a query.
#[derive(Clone, Debug)]
struct SentRead {
    generation: u64,
    read: Read,
    /// The newest revision that was known when the read was sent.
    revision: Revision,
    /// When the read was sent, by the monotonic clock.
    at_ms: u64,
    /// How long the answer took, in milliseconds.
    took_ms: u64,
    /// Whether the answer is still to come.
    is_waiting: bool,
}

/// The last read of each query, and what came of it.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    sent: BTreeMap<QueryKey, SentRead>,
    answered: BTreeMap<QueryKey, u64>,
    /// The errors of queries whose last read failed.
    errors: BTreeMap<QueryKey, CallError>,
    /// The last answers that are shown as they came, each with its read.
    pub replies: BTreeMap<QueryKey, (Read, Response)>,
    generation: u64,
}

impl Requests {
    /// When the read in progress was sent, if there is one.
    pub fn since(&self, key: QueryKey) -> Option<u64> {
        self.sent.get(&key).filter(|sent| sent.is_waiting).map(|sent| sent.at_ms)
    }

    /// The time at which the state in the last answer was current, by the monotonic clock.
    pub fn answered(&self, key: QueryKey) -> Option<u64> {
        self.answered.get(&key).copied()
    }

    /// Why the last read of a query failed, until one is answered.
    pub fn error(&self, key: QueryKey) -> Option<&CallError> {
        self.errors.get(&key)
    }

    /// The last answer that was kept, with its read.
    pub fn reply(&self, key: QueryKey) -> Option<&(Read, Response)> {
        self.replies.get(&key)
    }

    /// Forgets the read of a query, so that the query is sent again.
    pub fn forget(&mut self, key: QueryKey) {
        self.sent.remove(&key);
        self.errors.remove(&key);
    }

    /// Forgets all reads that aren't in progress, so that their queries are sent again.
    pub fn restart(&mut self) {
        self.sent.retain(|_, sent| sent.is_waiting);
    }

    /// Forgets all reads and answers. Answers that are still to come are dropped, and all queries
    /// are sent again.
    pub fn forget_all(&mut self) {
        *self = Self { generation: self.generation, ..Self::default() };
    }

    /// Lets queries that Esc cancelled be sent again.
    pub fn resume(&mut self) {
        self.sent.retain(|key, sent| sent.is_waiting || self.errors.get(key) != Some(&cancelled()));
    }

    /// Records a reply and returns its read, or none if a newer read has replaced it.
    pub fn record_reply(
        &mut self,
        ticket: Ticket,
        result: &Result<Response, CallError>,
        now_ms: u64,
    ) -> Option<Read> {
        let sent = self
            .sent
            .get_mut(&ticket.key)
            .filter(|sent| sent.generation == ticket.generation && sent.is_waiting)?;
        sent.took_ms = now_ms.saturating_sub(sent.at_ms);
        sent.is_waiting = false;

        match result {
            Ok(response) => {
                self.errors.remove(&ticket.key);
                let (_, staleness_ms) = response.state();
                self.answered.insert(ticket.key, now_ms.saturating_sub(staleness_ms));
            }
            Err(error) => {
                self.errors.insert(ticket.key, error.clone());
            }
        }
        Some(sent.read.clone())
    }

    /// Stops waiting for an answer, until R or another view sends the query again. Returns its
    /// read.
    pub fn cancel(&mut self, key: QueryKey) -> Option<(Ticket, Read)> {
        let sent = self.sent.get_mut(&key).filter(|sent| sent.is_waiting)?;
        sent.is_waiting = false;
        self.errors.insert(key, cancelled());
        Some((Ticket { key, generation: sent.generation }, sent.read.clone()))
    }

    fn issue(&mut self, key: QueryKey, read: Read, revision: Revision, at_ms: u64) -> Ticket {
        // An error says nothing about another read.
        if self.sent.get(&key).is_none_or(|last| last.read != read) {
            self.errors.remove(&key);
        }

        self.generation += 1;
        let generation = self.generation;
        self.sent.insert(
            key,
            SentRead { generation, read, revision, at_ms, took_ms: 0, is_waiting: true },
        );
        Ticket { key, generation }
    }
}

/// Whether a query must be sent: because it is new, it has changed, its last read failed, or its
/// answer has aged.
fn is_due(model: &Model, query: &Query) -> bool {
    let Some(sent) = model.requests.sent.get(&query.key) else { return true };
    if sent.read != query.read {
        return true;
    }
    if sent.is_waiting {
        return false;
    }

    let elapsed_ms = model.now_ms.saturating_sub(sent.at_ms);
    if let Some(error) = model.requests.error(query.key) {
        return retry_interval_ms(error, query.fresh).is_some_and(|ms| elapsed_ms >= ms);
    }
    if model.frozen {
        return false;
    }

    match query.fresh {
        Fresh::Once => false,
        Fresh::Every(ms) => elapsed_ms >= ms,
        Fresh::OnChange => {
            // A slow read is repeated less often, so that it leaves bandwidth for the others.
            let poll_ms = LISTS_EVERY_MS.max(POLL_LATENCY_FACTOR * sent.took_ms);
            let refresh_ms = REFRESH_GAP_MIN_MS.max(REFRESH_LATENCY_FACTOR * sent.took_ms);
            let has_changed = model.revision > sent.revision;
            elapsed_ms >= poll_ms || (has_changed && elapsed_ms >= refresh_ms)
        }
    }
}

/// How long after a failed read its query is sent again. A cancelled read is not retried.
fn retry_interval_ms(error: &CallError, fresh: Fresh) -> Option<u64> {
    if *error == cancelled() {
        return None;
    }
    if error.is_temporary() {
        return Some(RETRY_EVERY_MS);
    }

    // The error is not temporary, so an early retry would fail too.
    match fresh {
        Fresh::Every(ms) => Some(ms.max(RETRY_EVERY_MS)),
        Fresh::Once | Fresh::OnChange => Some(LISTS_EVERY_MS),
    }
}

/// Sends the queries whose answers are shown but missing or out of date.
pub fn sync(model: &mut Model, effects: &mut Effects) {
    if let Some(query) = switch::query(model) {
        send_if_due(model, query, effects);
    }
    if model.sign_in.is_required {
        return;
    }

    let screen = model.view.screen();
    let lacks_org = screen.needs_org && model.org.is_none();
    let screen_queries = if lacks_org { Ok(Vec::new()) } else { (screen.queries)(model) };
    if screen_queries.is_err() {
        // Show no rows, so that the operator can't mark any that the filter was meant to leave out.
        model.lists.remove(&QueryKey::Rows(model.view, 0));
    }

    let mut queries = screen_queries.unwrap_or_default();
    queries.extend(dialog::queries(model));
    queries.extend(schedule::query(model));
    model.shown = shown_keys(model, &queries);

    for query in queries.into_iter().chain(common_queries(model)) {
        send_if_due(model, query, effects);
    }

    scroll_to_cursors(model);
}

/// The keys of `queries`, and of the other reads whose answers the current screen shows.
fn shown_keys(model: &Model, queries: &[Query]) -> Vec<QueryKey> {
    // The data of another view, such as the dry run of an import, is awaited only on that view.
    let command_keys = model
        .asked
        .keys()
        .copied()
        .filter(|key| !matches!(key, QueryKey::Data(view, _) if *view != model.view));
    queries
        .iter()
        .map(|query| query.key)
        .chain(model.view.age_query())
        .chain([QueryKey::WhoAmI, QueryKey::Switch])
        .chain(command_keys)
        .collect()
}

/// Scrolls every list so that its cursor is visible.
fn scroll_to_cursors(model: &mut Model) {
    let height = model.list_rows();
    for (key, list) in &mut model.lists {
        let height =
            if *key == QueryKey::Picker { height.min(dialog::PICKER_ROWS) } else { height };
        list.top = first_shown(list.top, list.cursor, list.rows.len(), height);
    }
}

/// The queries that are sent on every screen.
fn common_queries(model: &Model) -> Vec<Query> {
    let whoami = Query::read(QueryKey::WhoAmI, Read::WhoAmI, Fresh::OnChange);
    let mut queries = vec![status_query(model), whoami];

    if model.who.is_some() {
        queries.push(org_query(model));
        if !model.frozen {
            queries.push(watch_query(model));
        }
    }

    queries.extend(names::query(model));
    queries.extend(lookup::query(model));
    queries.extend(together::query(model));
    queries.extend(abilities::queries(model));
    queries.extend(command_line::queries(model));
    queries
}

fn status_query(model: &Model) -> Query {
    let is_shown = model.view.age_query() == Some(QueryKey::Status);
    let every_ms = if is_shown { STATUS_SHOWN_EVERY_MS } else { STATUS_HIDDEN_EVERY_MS };
    Query::read(QueryKey::Status, Read::Status, Fresh::Every(every_ms))
}

/// The query for the selected organisation, or for the first one if none is selected.
fn org_query(model: &Model) -> Query {
    match &model.org {
        Some(org) => Query::read(
            QueryKey::Org,
            Read::Get(ObjectId::Org(org.clone()), model.at()),
            Fresh::OnChange,
        ),
        None => Query::rows(model, QueryKey::Org, List::Orgs, "").with(|query| query.limit = 1),
    }
}

/// The long poll for changes, which continues from its last answer if that is recent.
fn watch_query(model: &Model) -> Query {
    let answered_ms = model.requests.answered(QueryKey::Watch).unwrap_or_default();
    let pause_ms = model.now_ms.saturating_sub(answered_ms);
    let (from, receipt) = match model.requests.reply(QueryKey::Watch) {
        Some((_, Response::Watch(reply))) if pause_ms < WATCH_PAUSE_MS => {
            (Some(reply.next), reply.receipt.clone())
        }
        // Without a start, the answer only reports the cluster's current position.
        _ => (None, None),
    };

    let request = WatchRequest {
        org: model.org.clone(),
        from,
        receipt,
        max: CHANGES_MAX,
        wait_ms: if from.is_some() { WATCH_WAIT_MS } else { 0 },
    };
    Query::read(QueryKey::Watch, Read::Watch(request), Fresh::Every(WATCH_REST_MS))
}

/// Sends a query if it is due, or if its list needs another page.
fn send_if_due(model: &mut Model, query: Query, effects: &mut Effects) {
    let is_due = is_due(model, &query);
    let Query { key, read, .. } = query;

    let next_read = match &read {
        Read::List(wanted, at) if is_paged(key) => {
            next_page(model, key, wanted, is_due).map(|page| Read::List(page, at.clone()))
        }
        read => is_due.then(|| read.clone()),
    };
    let Some(next_read) = next_read else { return };

    let delay_ms = debounce_ms(model, key);
    // The delay doesn't count as waiting: the time starts when the read is sent.
    let ticket =
        model.requests.issue(key, read, model.revision, model.now_ms.saturating_add(delay_ms));
    effects.push(Effect::Read {
        ticket,
        read: built_ins::restrict(model, key, next_read),
        delay_ms,
    });
}

/// Points the listing under `key` at the `wanted` list, and returns the page that it needs, if any.
fn next_page(
    model: &mut Model,
    key: QueryKey,
    wanted: &ListQuery,
    is_due: bool,
) -> Option<ListQuery> {
    let list = model.lists.entry(key).or_insert_with(|| Listing::new(wanted.clone()));

    // While a new filter loads, the old rows stay on the screen. The old rows of a pane are
    // dropped, because they belong to another record.
    let is_pane = matches!(key, QueryKey::Rows(_, 1..));
    list.set_query(wanted, !is_pane);

    let has_failed = model.requests.error(key).is_some();
    list.next_query(is_due, has_failed)
}

/// Whether the rows of this query are kept in a [`Listing`], which reads them page by page.
pub fn is_paged(key: QueryKey) -> bool {
    matches!(
        key,
        QueryKey::Picker | QueryKey::Palette(_) | QueryKey::Rows(..) | QueryKey::Branch(_)
    )
}

/// How long to delay a read that the next keystroke is likely to replace.
fn debounce_ms(model: &Model, key: QueryKey) -> u64 {
    let is_detail =
        matches!(key, QueryKey::Rows(_, 1..) | QueryKey::Data(_, 1..) | QueryKey::Names)
            && model.view != View::Home;
    if is_detail || model.overlay.is_some() || model.is_filtering { REST_MS } else { 0 }
}

/// The error of a read that Esc cancelled.
pub fn cancelled() -> CallError {
    CallError::new("cancelled", "the request was cancelled; press R to retry")
}

/// Stores a response for [`Requests::reply`]. After an error, the previous response stays.
pub fn keep_reply(
    model: &mut Model,
    key: QueryKey,
    read: &Read,
    result: Result<Response, CallError>,
) {
    if let Ok(response) = result {
        model.requests.replies.insert(key, (read.clone(), response));
    }
}

/// Handles the answer to the query of a list: a page of rows, or an error.
pub fn on_list(model: &mut Model, key: QueryKey, result: Result<Response, CallError>) {
    let is_refused = result.as_ref().is_err_and(|error| error.code() == ApiError::BAD_REQUEST);
    if let Some(list) = model.lists.get_mut(&key).filter(|_| is_refused) {
        // The rows of an earlier filter must not pass for those of an invalid selector.
        *list = Listing::new(list.query.clone());
    }

    let revision = result.as_ref().map(|response| response.state().0).unwrap_or_default();

    // Only a list that arrived whole can be sorted here.
    let mut window = if let Ok(Response::List(reply)) = result { Some(reply.window) } else { None };
    if let Some(whole) = window.as_mut().filter(|window| !window.more_before && !window.more_after)
    {
        if key == QueryKey::Picker {
            picker::adjust(model, whole);
        }
        let order = model.lists.get(&key).map(|list| list.order).unwrap_or_default();
        sort(model, key, order, &mut whole.items);
    }

    if let Some(list) = model.lists.get_mut(&key) {
        list.on_page(window);
    }
    select_new_record(model, key, revision);
}

/// Moves the cursor to a new record. If the loaded rows lack it, the list is filtered by its ID.
fn select_new_record(model: &mut Model, key: QueryKey, revision: Revision) {
    let is_listed = |(view, _, created): &mut (View, String, Revision)| {
        key == QueryKey::Rows(*view, 0) && revision >= *created
    };
    let Some((view, id, _)) = model.select_when_listed.take_if(is_listed) else { return };

    match model.lists.get_mut(&key).filter(|list| list.rows.iter().any(|row| row.key() == id)) {
        Some(list) => list.go_to(&id),
        None => model.set_filter(view, &id),
    }
}

/// Sorts all rows of a list by one of its columns, with numbers in natural order.
pub fn sort(model: &Model, key: QueryKey, (column, backwards): (usize, bool), rows: &mut [Item]) {
    rows.sort_by_cached_key(|item| {
        (cell_at(model, key, column, item).order(), sort_key(&item.key()))
    });
    if backwards {
        rows.reverse();
    }
}

/// The cell of a row in one column. Only the lists of a view have columns; in any other list the
/// cell is empty.
fn cell_at(model: &Model, key: QueryKey, column: usize, item: &Item) -> Cell {
    let QueryKey::Rows(view, pane) = key else { return Cell::default() };
    let field = records::listed_in(view, pane).0.get(column..=column).unwrap_or_default();
    records::cells(model, field, item).pop().unwrap_or_default()
}
