//! Interprets the text in the cells of a matrix.

use std::collections::HashMap;

use bailiwick_policy::access::Levels;
use bailiwick_policy::name::fold;
use bailiwick_policy::permission::Actions;
use bailiwick_policy::report::matrix::{CellValue, Fraction, Mark};
use sha2::{Digest, Sha256};

use super::options::{MatrixOptions, Question};
use super::shape::MarkColumn;
use crate::cell;
use crate::results::matrix::Value;

/// Marks that are understood only as the whole text of a cell.
const PHRASES: [(Mark, &str); 4] = [
    (Mark::Nothing, "|-|--|---|–|—|·|0|n/a|not allowed|not permitted|not granted"),
    (Mark::Yes, "1|+"),
    (Mark::All, "full control"),
    (Mark::Levels(Levels::R), "r/o"),
];

/// Words that are understood alone and in lists. Most single letters are missing on purpose: `A`
/// may be all or approve, `D` delete or deny, and `V` view or a tick.
const WORDS: [(Mark, &str); 11] = [
    (Mark::Nothing, "n no none false deny denied non nein não nee ❌ 🚫 ⛔ ☐ ✗ ✘ 否"),
    (
        Mark::Yes,
        "y yes true allow allowed grant granted permitted oui ja si sí sim ✓ ✔ ✅ ☑ √ ● • 是",
    ),
    (Mark::All, "all full"),
    (Mark::Levels(Levels::R), "r ro read readonly"),
    (Mark::Levels(Levels::W), "w write"),
    (Mark::Levels(Levels::all()), "rw readwrite"),
    (Mark::Actions(Actions::V), "view"),
    (Mark::Actions(Actions::C), "create add"),
    (Mark::Actions(Actions::E), "edit update modify"),
    (Mark::Actions(Actions::D), "delete remove"),
    (Mark::Actions(Actions::A), "approve approval"),
];

/// Words that add nothing, as in `read only` and `no access`.
const FILLERS: [&str; 4] = ["", "only", "access", "and"];

/// Crosses that teams use both for "granted" and for "withheld".
const AMBIGUOUS: [&str; 5] = ["x", "×", "✕", "✖", "☒"];

/// Actions by their initials, in the order in which they are written.
const INITIALS: [&[(char, Actions)]; 2] = [
    &[('c', Actions::C), ('r', Actions::V), ('u', Actions::E), ('d', Actions::D)],
    &[
        ('v', Actions::V),
        ('c', Actions::C),
        ('e', Actions::E),
        ('d', Actions::D),
        ('a', Actions::A),
    ],
];

/// The meaning of a mark that every team uses the same way.
pub(super) fn interpret(text: &str) -> Option<Mark> {
    let text = fold(text);
    let find = |table: &[(Mark, &str)], separator: char, text: &str| {
        let found = table.iter().find(|(_, all)| all.split(separator).any(|one| one == text));
        found.map(|(mark, _)| *mark)
    };
    if let Some(mark) = find(&PHRASES, '|', &text) {
        return Some(mark);
    }

    let words = text.split(|c: char| c.is_whitespace() || ",;/|+&_-".contains(c));
    let words = Vec::from_iter(words.filter(|word| !FILLERS.contains(word)));
    let marks: Option<Vec<Mark>> = words.iter().map(|word| find(&WORDS, ' ', word)).collect();
    let Some(marks) = marks else { return from_initials(&words.concat()) };

    let (first, rest) = marks.split_first()?;
    rest.iter().try_fold(*first, |sum, mark| match (sum, *mark) {
        // A tick before a level, as in `✓ Read`.
        (Mark::Yes, mark) if mark != Mark::Nothing => Some(mark),
        (sum, mark) => combine(sum, mark),
    })
}

/// The mark that grants what both do, unless they contradict each other.
pub(super) fn combine(one: Mark, other: Mark) -> Option<Mark> {
    const READ: Mark = Mark::Levels(Levels::R);
    match (one, other) {
        _ if one == other => Some(one),
        (Mark::Levels(one), Mark::Levels(other)) => Some(Mark::Levels(one | other)),
        (Mark::Actions(one), Mark::Actions(other)) => Some(Mark::Actions(one | other)),
        (Mark::Actions(actions), other) | (other, Mark::Actions(actions)) if other == READ => {
            Some(Mark::Actions(actions | Actions::V))
        }
        _ => None,
    }
}

/// Reads `CRUD`, `RU` or `VCE`.
fn from_initials(text: &str) -> Option<Mark> {
    // `RD` also abbreviates "read".
    if text.len() < 2 || text == "rd" || !text.contains(['r', 'v']) {
        return None;
    }

    INITIALS.iter().find_map(|initials| {
        let mut remaining = initials.iter();
        let action = |c: char| remaining.find(|(initial, _)| *initial == c).map(|(_, it)| *it);
        text.chars().map(action).collect::<Option<Actions>>().map(Mark::Actions)
    })
}

/// The mark that an unedited export has for a cell in the row with this ID.
pub fn exported_mark(value: CellValue, row: &str) -> Option<Mark> {
    interpret_exported(&Value::from(value).describe(row))
}

/// The meaning of any cell of an export.
fn interpret_exported(text: &str) -> Option<Mark> {
    let mark = interpret_export(text).or_else(|| interpret(text))?;
    Some(if mark == Mark::Nothing && !text.is_empty() { Mark::Denied } else { mark })
}

/// Reads the notations that only an export has.
fn interpret_export(text: &str) -> Option<Mark> {
    const SOURCES: [&str; 8] = [
        "yes;",
        "yes at ",
        "yes from ",
        "yes until ",
        "yes through ",
        "yes as an owner",
        "implied ",
        "assigned ",
    ];
    if SOURCES.iter().any(|start| text.starts_with(start)) && !text.contains("(was: ") {
        let is_own = |source: &str| {
            (source.starts_with("yes ") || source.starts_with("assigned "))
                && !source.contains(" through ")
        };
        return Some(if text.split("; ").any(is_own) {
            let hash = Sha256::digest(text);
            Mark::Conditional(hash.first_chunk().copied().map_or(0, u64::from_be_bytes))
        } else if text.starts_with("yes") {
            Mark::Yes
        } else {
            Mark::Implied
        });
    }

    let (levels, endpoints) = text.strip_suffix(" endpoints)")?.split_once(" (")?;
    let Mark::Levels(levels) = interpret(levels)? else { return None };
    if endpoints == "some" {
        return Some(Mark::Narrowed(levels, None));
    }
    let (count, of) = endpoints.split_once(" of ")?;
    let fraction = Fraction { count: count.parse().ok()?, of: of.parse().ok()? };
    Some(Mark::Narrowed(levels, Some(fraction)))
}

/// Whether a text says yes or no, whichever of the two it is.
pub(super) fn is_tick(text: &str) -> bool {
    matches!(interpret(text), Some(Mark::Yes | Mark::Nothing))
        || AMBIGUOUS.contains(&fold(text).as_str())
}

/// Whether a text names actions or levels, and no more.
pub(super) fn is_action(text: &str) -> bool {
    matches!(interpret(text), Some(Mark::Actions(_) | Mark::Levels(_)))
}

/// Whether a text is a mark rather than a name, even if its meaning has to be asked.
pub(super) fn is_mark(text: &str, options: &MatrixOptions) -> bool {
    let text = plain(text);
    interpret(&text).is_some() || is_tick(&text) || options.meaning_of(&text).is_some()
}

/// A cell's text without the escapes of a spreadsheet. A damaged cell stays as it is.
pub(super) fn plain(text: &str) -> String {
    match cell::decode(text) {
        Ok(decoded) => decoded.unwrap_or_default().into_owned(),
        Err(_) => text.trim().to_owned(),
    }
}

/// The different texts in the cells of one sheet, each interpreted once.
pub(super) struct Marks<'a> {
    options: &'a MatrixOptions,
    is_export: bool,
    /// The index in `seen` of each text.
    indexes: HashMap<&'a str, usize>,
    seen: Vec<Seen<'a>>,
    /// The marks that cells refer to, by their position from 1.
    pub palette: Vec<Mark>,
}

struct Seen<'a> {
    text: String,
    /// Its position in the palette, or 0 if it is unknown or skipped.
    cell: u32,
    is_answered: bool,
    /// The line and the header of its first cell.
    first: (u64, &'a str),
    cells: u64,
    is_in_one_column: bool,
}

impl<'a> Marks<'a> {
    pub fn new(options: &'a MatrixOptions, is_export: bool) -> Self {
        Self { options, is_export, indexes: HashMap::new(), seen: Vec::new(), palette: Vec::new() }
    }

    /// The position of a cell's mark in the palette, or 0 if it is unknown or skipped.
    pub fn read(&mut self, text: &'a str, line: u64, column: &'a MarkColumn) -> u32 {
        let index = *self.indexes.entry(text).or_insert(self.seen.len());
        if let Some(seen) = self.seen.get_mut(index) {
            seen.cells += 1;
            seen.is_in_one_column = seen.is_in_one_column && seen.first.1 == column.title;
            return seen.cell;
        }

        let text = plain(text);
        let given = self.options.meaning_of(&text);
        let mark = match given {
            Some(meaning) => interpret(meaning),
            None if self.is_export => interpret_exported(&text),
            None => interpret(&text),
        };
        let cell = mark.map_or(0, |mark| self.position(mark));
        self.seen.push(Seen {
            text,
            cell,
            is_answered: given.is_some(),
            first: (line, &column.title),
            cells: 1,
            is_in_one_column: column.is_text,
        });
        cell
    }

    /// The position of a mark in the palette, to which it is added if need be.
    pub fn position(&mut self, mark: Mark) -> u32 {
        let index = self.palette.iter().position(|known| *known == mark).unwrap_or_else(|| {
            self.palette.push(mark);
            self.palette.len() - 1
        });
        u32::try_from(index + 1).unwrap_or_default()
    }

    pub fn get(&self, cell: u32) -> Option<Mark> {
        self.palette.get(cell.checked_sub(1)? as usize).copied()
    }

    /// Asks about the unknown marks, and about those that the rest of the sheet puts in doubt.
    pub fn questions(&self) -> Vec<Question> {
        let grants_nothing =
            self.palette.iter().all(|it| matches!(it, Mark::Nothing | Mark::Denied));
        let is_grade = |seen: &Seen<'_>| seen.text.parse::<u8>().is_ok_and(|number| number > 1);
        let has_grades = self.seen.iter().any(is_grade);
        let is_open = |seen: &&Seen<'_>| match seen.text.as_str() {
            _ if seen.is_answered => false,
            "✗" | "✘" => grants_nothing,
            "1" => has_grades,
            // Teams also write this for what needs somebody's approval.
            text if !self.is_export && fold(text).contains("approval") => true,
            _ => seen.cell == 0,
        };

        let question = |seen: &Seen<'_>| Question::Mark {
            mark: seen.text.clone(),
            line: seen.first.0,
            column: seen.first.1.to_owned(),
            cells: seen.cells,
            is_in_one_column: seen.is_in_one_column,
        };
        self.seen.iter().filter(is_open).map(question).collect()
    }
}
