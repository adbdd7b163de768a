//! The loaded pages of an answer, as lines of the table.

use bailiwick_admin::results::holders::{GrantRow, PermittedSubject};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::report::holders::NamedPlace;
use bailiwick_rpc::api::{At, HoldersReply, HoldersRequest};

/// No further page is loaded once there are this many lines. A saved file has all of them.
const LINES_MAX: usize = 20_000;

#[derive(Clone, Debug)]
pub(super) struct Holders {
    /// The request for the first page.
    request: HoldersRequest,
    /// The first reply without its rows. Its page cursor is that of the latest reply.
    summary: HoldersReply,
    lines: Vec<Line>,
    first_page_lines: usize,
    subjects: u64,
    /// The permitted users at the viewer's places whom the rows omit.
    pub hidden_users: u64,
    /// The filter that `shown` was computed for.
    filter: Option<String>,
    /// The indices of the lines that match the filter.
    shown: Vec<usize>,
}

/// One grant of one subject.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub subject: String,
    pub name: String,
    pub places: Vec<NamedPlace>,
    pub through: String,
    pub until: Option<Tick>,
    pub obligations: Vec<String>,
    /// The case-folded text that the filter searches.
    search_text: String,
}

impl Holders {
    pub fn new(request: HoldersRequest, mut reply: HoldersReply, hidden_users: u64) -> Self {
        let first_page = HoldersReply { rows: std::mem::take(&mut reply.rows), ..reply.clone() };
        let mut holders = Self {
            request,
            summary: reply,
            lines: Vec::new(),
            first_page_lines: 0,
            subjects: 0,
            hidden_users,
            filter: None,
            shown: Vec::new(),
        };

        holders.add_page(first_page);
        holders.first_page_lines = holders.lines.len();
        holders
    }

    /// Whether the rows answer a request. Any recent revision answers one about the present.
    pub fn answers(&self, request: &HoldersRequest) -> bool {
        question_of(&self.request) == question_of(request)
    }

    /// Whether to keep the rows when a first page arrives: that page is no newer, or the cursor is
    /// on a line of a later page.
    pub fn should_keep_rows(&self, revision: Revision, cursor: usize) -> bool {
        revision <= self.revision()
            || self.shown.get(cursor).is_some_and(|line| *line >= self.first_page_lines)
    }

    /// Adds a page, if it follows the loaded ones.
    pub fn append(&mut self, request: &HoldersRequest, reply: HoldersReply) {
        if self.answers(request) && request.cursor == self.summary.next {
            self.add_page(reply);
        }
    }

    fn add_page(&mut self, reply: HoldersReply) {
        self.subjects += reply.rows.len() as u64;
        for subject in reply.rows.into_iter().map(PermittedSubject::from) {
            self.lines.extend(subject.grant_rows().into_iter().map(Line::from));
        }

        self.summary.next = reply.next;
        self.filter = None;
    }

    /// Shows only the lines that contain every word of `text`.
    pub fn filter(&mut self, text: &str) {
        if self.filter.as_deref() == Some(text) {
            return;
        }

        let words = search_form(text);
        let matches = |line: &Line| has_words(&line.search_text, &words);
        let lines = self.lines.iter().enumerate();
        self.shown = lines.filter(|(_, line)| matches(line)).map(|(index, _)| index).collect();
        self.filter = Some(text.to_owned());
    }

    /// The indices of the lines that match the filter, for [`line`](Self::line).
    pub fn indices(&self) -> &[usize] {
        &self.shown
    }

    pub fn line(&self, index: usize) -> Option<&Line> {
        self.lines.get(index)
    }

    /// The line in a row of the table.
    pub fn line_in_row(&self, row: usize) -> Option<&Line> {
        self.line(*self.shown.get(row)?)
    }

    pub fn has_conditions(&self) -> bool {
        self.lines.iter().any(|line| !line.obligations.is_empty())
    }

    pub fn shown_count(&self) -> usize {
        self.shown.len()
    }

    /// The cursor of the next page to load.
    pub fn next_cursor(&self) -> Option<&str> {
        self.summary.next.as_deref().filter(|_| !self.is_truncated())
    }

    /// Whether more subjects exist than the screen will load.
    pub fn is_truncated(&self) -> bool {
        self.summary.next.is_some() && self.lines.len() >= LINES_MAX
    }

    /// The number of subjects that have been loaded.
    pub fn subject_count(&self) -> u64 {
        self.subjects
    }

    pub fn summary(&self) -> &HoldersReply {
        &self.summary
    }

    pub fn revision(&self) -> Revision {
        self.summary.revision
    }
}

/// Strips a request of what varies between reads of one answer: the page cursor, and the revision
/// unless it is an exact one.
fn question_of(request: &HoldersRequest) -> HoldersRequest {
    let is_past = matches!(request.at, At::AtExactly(_));
    let at = if is_past { request.at.clone() } else { At::Local };
    HoldersRequest { at, cursor: None, ..request.clone() }
}

impl Line {
    pub fn is_store_or_till(&self) -> bool {
        self.subject.starts_with("store:") || self.subject.starts_with("till:")
    }

    /// A place at which a check of the subject is permitted. Stores and tills need none.
    pub fn place_to_check(&self) -> Option<String> {
        let place = self.places.first()?;
        if self.is_store_or_till() || place.id == "org" { None } else { Some(place.id.clone()) }
    }
}

impl From<GrantRow<'_>> for Line {
    fn from(row: GrantRow<'_>) -> Self {
        let GrantRow { subject, places, through, until, obligations } = row;
        let texts = places.iter().flat_map(|place| [&place.id, &place.name]);
        let texts = texts.chain([&subject.subject, &subject.name, &through]);

        Self {
            search_text: search_form(&texts.map(String::as_str).collect::<Vec<_>>().join(" ")),
            subject: subject.subject.clone(),
            name: subject.name.clone(),
            places,
            through,
            until: until.map(|until| until.0),
            obligations: obligations.to_vec(),
        }
    }
}
