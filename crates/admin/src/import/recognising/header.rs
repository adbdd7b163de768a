//! Finds the columns of a file in a row that may be its header (AG-40).

use bailiwick_policy::name::abbreviate;

use super::columns::{
    ACCESS_GROUP, ACTIVE, Column, DAILY_HOURS, END_DATE, EXTERNAL_ID, GROUPS, PLACES, SIGN_IN_NAME,
    START_DATE, STORE_COLUMNS, TREE_COLUMNS, WEEKLY_HOURS, is_user_file, lists_inherited_groups,
};
use super::guess::guess_column;
use super::layout::Layout;
use super::providers::{self, FOREIGN, OBJECT_ID, Provider};
use super::syntax::OptionSyntax;
use crate::export::user_sets::SET_COLUMNS;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::spelling::{closest, did_you_mean, have_same_letters, letters};

/// Headers that probably hold a user's status.
const STATUS_HEADERS: [&str; 8] = [
    "status",
    "employmentstatus",
    "employeestatus",
    "enabled",
    "accountenabled",
    "isactive",
    "suspended",
    "disabled",
];

/// Parts of headers that probably hold the day on which a job ends, or say that it has.
const END_WORDS: [&str; 8] = [
    "terminat",
    "termd",
    "leaver",
    "leavingdate",
    "leavedate",
    "exitdate",
    "enddate",
    "contractend",
];

/// Headers that probably hold a store's weekly hours.
const HOURS_HEADERS: [&str; 4] = ["hours", "openinghours", "openingtimes", "storehours"];

/// What a staff list calls the columns of a user import, in order of preference.
const STAFF_LIST_HEADERS: [(&str, &[&str]); 5] = [
    (PLACES, &["Store code", "Store no", "Store", "Stores", "Store name", "Shop", "Branch"]),
    (GROUPS, &["User group", "Group", "Groups"]),
    (START_DATE, &["Start date", "Start", "First day"]),
    (
        END_DATE,
        &[
            "End date",
            "End",
            "Last day",
            "Leaving date",
            "Until",
            "Termination date",
            "Date of termination",
        ],
    ),
    (ACTIVE, &["Terminated", "Termd", "Left", "Leaver", "Deleted"]),
];

/// A row, read as the header.
#[derive(Clone, Debug, Default)]
pub(crate) struct Header {
    pub line: u64,
    /// The column names, as the file has them.
    pub names: Vec<String>,
    /// The index of each column that is read.
    pub indexes: Vec<(&'static str, usize)>,
    /// The provider whose headers the file has.
    pub provider: Option<Provider>,
    pub errors: Vec<RowError>,
}

impl Header {
    pub fn new(line: u64, names: Vec<String>, columns: &[Column], layout: &Layout) -> Self {
        let provider = find_provider(&names, columns, layout);
        let mut header = Self { line, names, provider, ..Self::default() };
        let ignored = header.ignored_indexes(columns, layout);

        let found: Vec<Vec<usize>> =
            columns.iter().map(|column| header.find(column, layout, &ignored)).collect();
        let is_found = |name: &str| {
            columns.iter().zip(&found).any(|(column, at)| column.name == name && !at.is_empty())
        };
        for (column, found) in columns.iter().zip(&found) {
            let is_optional = !column.required
                || column.alternative.is_some_and(is_found)
                || layout.default_of(column.name).is_some()
                || (column.name == "code" && layout.places.code_from_name);
            header.add(column.name, found, is_optional, layout);
        }

        if [STORE_COLUMNS, TREE_COLUMNS].contains(&columns)
            && is_found("name")
            && !is_found("code")
            && let Some(error) = header.errors.iter_mut().find(|error| error.column == "code")
        {
            let remedy = layout.syntax.advise_column_use("code-from-name");
            error.message.push_str(&format!("; to make the codes from the names, {remedy}"));
        }

        // A provider's sign-in name is the fallback for a blank email address.
        if layout.mapping("email").is_none()
            && let Some(email) = header.index_of("email")
            && let [index] = header.find_by_provider(SIGN_IN_NAME, &ignored).as_slice()
            && *index != email
        {
            header.indexes.push((SIGN_IN_NAME, *index));
        }
        header
    }

    pub fn index_of(&self, column: &str) -> Option<usize> {
        self.indexes.iter().find(|(name, _)| *name == column).map(|(_, index)| *index)
    }

    /// Bailiwick's name for the column at an index, if that column is read.
    pub fn column_at(&self, index: usize) -> Option<&'static str> {
        self.indexes.iter().find(|(_, read)| *read == index).map(|(name, _)| *name)
    }

    pub fn reads(&self, index: usize) -> bool {
        self.column_at(index).is_some()
    }

    /// The file's name for one of Bailiwick's columns.
    pub fn name_of(&self, column: &str) -> Option<&str> {
        self.names.get(self.index_of(column)?).map(String::as_str)
    }

    /// Whether a column is read from one of the headers of a staff list.
    pub fn is_from_staff_list(&self, column: &str) -> bool {
        self.name_of(column).is_some_and(|name| is_staff_list_header(column, name))
    }

    /// The unread headers of a staff list: a file in which only a column such as `Store` says where
    /// the users work. Empty for any other file.
    pub fn unread_staff_headers(&self, columns: &[Column], layout: &Layout) -> Vec<&String> {
        let unread = || self.unused().filter(|name| !layout.ignores(name));
        let has_stores = unread().any(|name| is_staff_list_header(PLACES, name));
        let has_other_places = self.index_of(PLACES).is_some()
            || layout.default_of(PLACES).is_some()
            || layout.ignores(PLACES);
        if !is_user_file(columns) || self.provider.is_some() || !has_stores || has_other_places {
            return Vec::new();
        }

        let is_wanted = |column: &str| self.index_of(column).is_none() && !layout.ignores(column);
        let wanted = || STAFF_LIST_HEADERS.iter().filter(|(column, _)| is_wanted(column));
        unread()
            .filter(|name| wanted().any(|(column, _)| is_staff_list_header(column, name)))
            .collect()
    }

    /// Whether the unread columns of a staff list would give its users jobs, not only places.
    pub fn has_unread_jobs(&self, columns: &[Column], layout: &Layout) -> bool {
        let unread = self.unread_staff_headers(columns, layout);
        let has_unread_groups = unread.iter().any(|name| is_staff_list_header(GROUPS, name));
        has_unread_groups || (!unread.is_empty() && self.index_of(GROUPS).is_some())
    }

    /// Refuses the unread columns that seem to say who works, or when, unless the options decide
    /// about them. A date matters only if the file gives groups.
    pub fn check_unread_limits(&self, columns: &[Column], layout: &Layout) -> Vec<RowError> {
        if !is_user_file(columns) {
            return Vec::new();
        }
        let gives_groups = self.index_of(GROUPS).is_some() || layout.default_of(GROUPS).is_some();

        let mut errors = Vec::new();
        for name in self.unused().filter(|name| !layout.ignores(name)) {
            let Some(column) = limiting_column(name) else { continue };
            let is_decided = layout.mapping(column).is_some() || layout.ignores(column);
            if is_decided || (column != ACTIVE && !gives_groups) {
                continue;
            }

            let message = format!(
                "`{}` seems to say who works, or when, but is not read: add {} to read it, or {}",
                abbreviate(name),
                layout.syntax.option("map", &format!("{column}={name}")),
                layout.syntax.option("ignore", name)
            );
            errors.push(RowError::new(self.line, column, RowErrorCode::InvalidHeader, message));
        }
        errors
    }

    /// The named columns that are not read.
    pub fn unused(&self) -> impl Iterator<Item = &String> {
        self.names
            .iter()
            .enumerate()
            .filter(move |(index, name)| !name.is_empty() && !self.reads(*index))
            .map(|(_, name)| name)
    }

    /// Advice about unused columns that were probably meant to be read.
    pub fn hints(&self, columns: &[Column], layout: &Layout) -> Vec<String> {
        let staff_headers = self.unread_staff_headers(columns, layout);
        let mut hints = Vec::new();
        hints.extend(self.staff_list_hint(&staff_headers, layout));
        hints.extend(self.daily_hours_hint(columns, layout));

        let mappable = self.mappable_columns(columns, layout);
        for name in self.unused() {
            if staff_headers.contains(&name) || layout.ignores(name) {
                continue;
            }
            if is_user_file(columns) && SET_COLUMNS.contains(&name.as_str()) {
                hints.extend(self.permission_sets_hint(name));
            } else {
                hints.extend(self.mapping_hint(name, &mappable, layout.syntax));
            }
        }
        hints
    }

    /// The absent columns to which a hint may suggest mapping a header.
    fn mappable_columns(&self, columns: &[Column], layout: &Layout) -> Vec<&'static str> {
        columns
            .iter()
            .map(|column| column.name)
            .filter(|name| self.index_of(name).is_none() && !layout.ignores(name))
            .filter(|name| self.provider.is_none() || !FOREIGN.contains(name))
            .filter(|name| !DAILY_HOURS.contains(name))
            .filter(|name| *name != ACCESS_GROUP || !lists_inherited_groups(&self.names))
            .collect()
    }

    fn mapping_hint(&self, name: &str, mappable: &[&str], syntax: OptionSyntax) -> Option<String> {
        let is_object_id = OBJECT_ID.iter().any(|id| providers::is_named(name, id));
        let column = if self.provider.is_some() && is_object_id {
            EXTERNAL_ID
        } else if HOURS_HEADERS.contains(&letters(name).as_str()) {
            WEEKLY_HOURS
        } else {
            closest(name, mappable.iter().copied())?
        };
        if !mappable.contains(&column) {
            return None;
        }

        let map = syntax.option("map", &format!("{column}={name}"));
        Some(format!("line {}: to read `{}` as {column}, add {map}", self.line, abbreviate(name)))
    }

    /// Only the first of an export's columns of permission sets gets a hint.
    fn permission_sets_hint(&self, name: &str) -> Option<String> {
        (name == SET_COLUMNS[0]).then(|| {
            format!(
                "line {}: an import neither assigns nor removes the permission sets in `{name}`: \
                 use `user sets` or a policy file",
                self.line
            )
        })
    }

    fn daily_hours_hint(&self, columns: &[Column], layout: &Layout) -> Option<String> {
        let is_monday = |name: &&String| is_day_header(DAILY_HOURS[0], name);
        let monday = self.unused().filter(|name| !layout.ignores(name)).find(is_monday)?;
        (columns == STORE_COLUMNS).then(|| {
            format!(
                "line {}: to read `{}` and the other days as opening hours, add {}",
                self.line,
                abbreviate(monday),
                layout.syntax.switch("daily-hours")
            )
        })
    }

    fn staff_list_hint(&self, unread: &[&String], layout: &Layout) -> Option<String> {
        let names = Vec::from_iter(unread.iter().map(|name| format!("`{}`", abbreviate(name))));
        (!names.is_empty()).then(|| {
            format!(
                "line {}: warning: nothing is imported from {}: to give the users these stores, \
                 groups and dates, add {}",
                self.line,
                names.join(", "),
                layout.syntax.switch("staff-list")
            )
        })
    }

    /// Resolves the names of ignored headers, and reports those that name nothing.
    fn ignored_indexes(&mut self, columns: &[Column], layout: &Layout) -> Vec<usize> {
        let mut indexes = Vec::new();
        for name in &layout.ignored {
            let found = find_column(&self.names, name);
            if found.is_empty() && !columns.iter().any(|it| have_same_letters(it.name, name)) {
                let message = format!(
                    "{} names no column: correct or remove it; {}",
                    layout.syntax.option("ignore", name),
                    self.describe(name, layout.syntax)
                );
                self.report("header", message);
            }
            indexes.extend(found);
        }
        indexes
    }

    /// The indexes that hold a column: by the caller's mapping, else by the provider's headers,
    /// else by its own name.
    fn find(&self, column: &Column, layout: &Layout, ignored: &[usize]) -> Vec<usize> {
        if let Some(mapped) = layout.mapping(column.name) {
            return find_column(&self.names, mapped);
        }
        if layout.ignores(column.name) {
            return Vec::new();
        }

        let by_provider = self.find_by_provider(column.name, ignored);
        let is_foreign = self.provider.is_some() && FOREIGN.contains(&column.name);
        let is_external_id = column.name == "id"
            && layout.mapping(EXTERNAL_ID).is_some_and(|header| letters(header) == "id");
        if !by_provider.is_empty() || is_foreign || is_external_id {
            return by_provider;
        }

        if DAILY_HOURS.contains(&column.name) && (layout.daily_hours || layout.survey.is_some()) {
            let found = positions(&self.names, |name| is_day_header(column.name, name));
            return first_readable([found].into_iter(), ignored);
        }

        let is_staff_list = layout.users.is_staff_list() && self.provider.is_none();
        let usual = if is_staff_list { staff_list_headers(column.name) } else { &[] };
        let status = (column.name == ACTIVE).then_some("Status");

        let names = [column.name].into_iter().chain(column.alias).filter(|_| !column.needs_mapping);
        let names = names.chain(status).chain(usual.iter().copied());
        let guess =
            layout.survey.map(|kind| Vec::from_iter(guess_column(kind, column.name, &self.names)));
        first_readable(names.map(|name| find_column(&self.names, name)).chain(guess), ignored)
    }

    fn find_by_provider(&self, column: &str, ignored: &[usize]) -> Vec<usize> {
        let headers = self.provider.map(|provider| provider.headers(column)).unwrap_or_default();
        let find = |wanted: &&str| positions(&self.names, |name| providers::is_named(name, wanted));
        first_readable(headers.iter().map(find), ignored)
    }

    /// Records the index of a column, or an error if the column is missing or repeated.
    fn add(&mut self, column: &'static str, found: &[usize], is_optional: bool, layout: &Layout) {
        let syntax = layout.syntax;
        let message = match (found, layout.mapping(column)) {
            ([index], _) => return self.indexes.push((column, *index)),
            ([], None) if is_optional => return,
            ([], None) if layout.ignores(column) => format!(
                "a required column cannot be ignored: remove {}, or map another column to it",
                syntax.option("ignore", column)
            ),
            ([], None) => format!(
                "required column not found: add it, or map another column to it with {}; {}",
                syntax.option("map", &format!("{column}=HEADER")),
                self.describe(column, syntax)
            ),
            ([], Some(mapped)) => {
                format!(
                    "column `{}` not found; {}",
                    abbreviate(mapped),
                    self.describe(mapped, syntax)
                )
            }
            ([first, ..], _) => format!(
                "column `{}` appears more than once in the header",
                abbreviate(self.names.get(*first).map_or(column, String::as_str))
            ),
        };
        self.report(column, message);
    }

    fn report(&mut self, column: &str, message: String) {
        self.errors.push(RowError::new(self.line, column, RowErrorCode::InvalidHeader, message));
    }

    /// Lists the headers, for a message that says that `wanted` is not among them.
    fn describe(&self, wanted: &str, syntax: OptionSyntax) -> String {
        // A row of data may hold a password.
        if self.names.iter().any(|name| is_data(name)) {
            return "the file seems to have no header: add a first row with column names".into();
        }

        let names: Vec<String> =
            self.names.iter().take(20).map(|name| format!("`{}`", abbreviate(name))).collect();
        let text = format!("the header contains {}", names.join(", "));
        match self.names.as_slice() {
            [only] if only.contains([';', '\t', '|', ',']) => format!(
                "{text} as a single column: check {}; if your spreadsheet opens CSV files as one \
                 column, export with {}",
                syntax.name("delimiter"),
                syntax.option("delimiter", ";")
            ),
            names => text + &did_you_mean(wanted, names.iter().map(String::as_str)),
        }
    }
}

/// The provider of a list of users: the specified one, or else the one whose headers it has.
fn find_provider(names: &[String], columns: &[Column], layout: &Layout) -> Option<Provider> {
    if !is_user_file(columns) {
        return None;
    }
    let provider = layout.users.provider.or_else(|| Provider::detect(names));
    provider.filter(|provider| *provider != Provider::None)
}

/// The column that a header seems to be, if it says who works, or when.
fn limiting_column(name: &str) -> Option<&'static str> {
    let letters = letters(name);
    if STATUS_HEADERS.contains(&letters.as_str()) {
        return Some(ACTIVE);
    }
    let mut limits = [ACTIVE, START_DATE, END_DATE].into_iter();
    if let Some(column) = limits.find(|column| is_staff_list_header(column, name)) {
        return Some(column);
    }

    let has_any = |words: &[&str]| words.iter().any(|word| letters.contains(word));
    let column = if has_any(&["date", "end"]) { END_DATE } else { ACTIVE };
    (has_any(&END_WORDS) && !has_any(&["reason"])).then_some(column)
}

fn staff_list_headers(column: &str) -> &'static [&'static str] {
    let found = STAFF_LIST_HEADERS.into_iter().find(|(ours, _)| *ours == column);
    found.map(|(_, headers)| headers).unwrap_or_default()
}

fn is_staff_list_header(column: &str, name: &str) -> bool {
    staff_list_headers(column).iter().any(|header| have_same_letters(header, name))
}

/// Whether a header such as `Mon` or `Monday hours` names the day of one of [`DAILY_HOURS`].
fn is_day_header(column: &str, name: &str) -> bool {
    let day = ["opening", "store", "hours", "hrs", "times"]
        .iter()
        .fold(letters(name), |rest, word| rest.replace(word, ""));
    day.len() >= 3 && column.trim_start_matches("hours.").starts_with(&day)
}

/// Whether a cell has an email address, other than the example in a header of Entra ID's templates.
fn is_data(cell: &str) -> bool {
    cell.contains('@') && !cell.contains("[userPrincipalName]")
}

fn first_readable(candidates: impl Iterator<Item = Vec<usize>>, ignored: &[usize]) -> Vec<usize> {
    let mut readable = candidates.map(|mut indexes| {
        indexes.retain(|index| !ignored.contains(index));
        indexes
    });
    readable.find(|indexes| !indexes.is_empty()).unwrap_or_default()
}

/// The indexes of the columns with this name. Without an exact match, case and punctuation are
/// ignored: `Time zone` matches `time_zone`.
fn find_column(header: &[String], wanted: &str) -> Vec<usize> {
    let exact = positions(header, |name| name == wanted);
    if exact.is_empty() && wanted.contains(char::is_alphanumeric) {
        positions(header, |name| have_same_letters(name, wanted))
    } else {
        exact
    }
}

fn positions(header: &[String], is_wanted: impl Fn(&str) -> bool) -> Vec<usize> {
    header.iter().enumerate().filter(|(_, name)| is_wanted(name)).map(|(index, _)| index).collect()
}
