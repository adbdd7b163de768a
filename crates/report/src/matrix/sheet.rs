//! One matrix at one revision, before filtering.

use std::borrow::Cow;

use bailiwick_model::access::Levels;
use bailiwick_model::ids::Revision;
use bailiwick_model::object::UserType;
use bailiwick_model::permission::Actions;
use bailiwick_model::report::matrix::window::{Editability, Heading, HeadingKind};
use hashbrown::HashMap;

use super::context::MatrixContext;
use super::grants::Grants;

/// A hash map with a fixed seed, since this crate uses no randomness.
pub(super) type Map<K, V> = HashMap<K, V, foldhash::fast::FixedState>;

/// The rows and columns of a matrix, in any order, and the source of its cells.
#[derive(Default)]
pub(super) struct Sheet<'a> {
    pub columns: Vec<Entry<'a>>,
    pub rows: Vec<Entry<'a>>,
    /// `None` for the empty sheet of an organisation that does not exist.
    pub content: Option<(&'a MatrixContext<'a>, Box<dyn Cells<'a> + 'a>)>,
}

impl<'a> Sheet<'a> {
    pub fn new(
        context: &'a MatrixContext<'a>,
        columns: Vec<Entry<'a>>,
        rows: Vec<Entry<'a>>,
        cells: impl Cells<'a> + 'a,
    ) -> Self {
        Self { columns, rows, content: Some((context, Box::new(cells))) }
    }
}

/// The cells of a sheet. Rows and columns are indices into the sheet's lists.
pub(super) trait Cells<'a> {
    /// Adds what a column is granted to `grants`.
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>);

    /// Whether a cell outside a section row can be edited, unless its column is built in.
    fn editability(&self, column: usize, row: usize) -> Editability;
}

/// A row or a column. It borrows its text, since most entries never become a [`Heading`].
#[derive(Clone, Default)]
pub(super) struct Entry<'a> {
    pub kind: HeadingKind,
    pub id: Cow<'a, str>,
    pub name: Cow<'a, str>,
    pub description: &'a str,
    /// The index of the parent row, which has no parent itself.
    pub parent: Option<usize>,
    /// Entries are sorted by rank, and then by `sort_text` or else by name.
    pub rank: u8,
    pub sort_text: Option<&'a str>,
    /// For a column: whether nothing uses it within the place that limits the matrix.
    pub elsewhere: bool,
    pub built_in: bool,
    pub default: bool,
    pub inactive: bool,
    pub stores: Option<u64>,
    pub tills: Option<u64>,
    pub user_type: Option<UserType>,
    pub offered: Option<Actions>,
    pub needs: Option<Levels>,
    /// For an endpoint: whether everybody may call it.
    pub open: bool,
    pub revision: Option<Revision>,
}

impl<'a> Entry<'a> {
    pub fn new(
        kind: HeadingKind,
        id: impl Into<Cow<'a, str>>,
        name: impl Into<Cow<'a, str>>,
    ) -> Self {
        Self { kind, id: id.into(), name: name.into(), ..Self::default() }
    }

    /// Ranks a bundle: custom ones come first, then the built-in ones that are assigned.
    pub fn ranked(self, is_assigned: bool) -> Self {
        Self { rank: if self.built_in { 2 - u8::from(is_assigned) } else { 0 }, ..self }
    }

    /// The heading, without the fields that depend on the layout.
    pub fn heading(&self) -> Heading {
        Heading {
            kind: self.kind,
            id: self.id.to_string(),
            name: self.name.to_string(),
            description: self.description.to_owned(),
            built_in: self.built_in,
            default: self.default,
            inactive: self.inactive,
            stores: self.stores,
            tills: self.tills,
            user_type: self.user_type,
            offered: self.offered,
            needs: self.needs,
            revision: self.revision,
            ..Heading::default()
        }
    }
}

/// Builds the rows of a sheet, and finds them by ID.
#[derive(Default)]
pub(super) struct Rows<'a> {
    entries: Vec<Entry<'a>>,
    index: RowIndex<'a>,
    sections: RowIndex<'a>,
}

/// The indices of rows other than sections, by ID.
pub(super) type RowIndex<'a> = Map<Cow<'a, str>, usize>;

impl<'a> Rows<'a> {
    /// Adds a row unless there is one with its ID, and returns the row's index.
    pub fn add(&mut self, entry: Entry<'a>) -> usize {
        let index =
            if entry.kind == HeadingKind::Section { &mut self.sections } else { &mut self.index };
        *index.entry(entry.id.clone()).or_insert_with(|| {
            self.entries.push(entry);
            self.entries.len() - 1
        })
    }

    /// Adds a row that is never looked up by its ID, and returns its index.
    pub fn push(&mut self, entry: Entry<'a>) -> usize {
        self.entries.push(entry);
        self.entries.len() - 1
    }

    pub fn find(&self, id: &str) -> Option<usize> {
        self.index.get(id).copied()
    }

    /// If the viewer sees no object of the rows' kind, adds rows for the IDs that the columns name.
    pub fn add_if_hidden(&mut self, kind: HeadingKind, named: impl Iterator<Item = &'a str>) {
        if self.entries.is_empty() {
            for id in named {
                self.add(Entry::new(kind, id, id));
            }
        }
    }

    pub fn finish(self) -> (Vec<Entry<'a>>, RowIndex<'a>) {
        (self.entries, self.index)
    }
}

impl<'a> FromIterator<Entry<'a>> for Rows<'a> {
    fn from_iter<I: IntoIterator<Item = Entry<'a>>>(entries: I) -> Self {
        let mut rows = Self::default();
        for entry in entries {
            rows.add(entry);
        }
        rows
    }
}
