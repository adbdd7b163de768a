//! Lays out a table with one line for each row. In a terminal that is too narrow, it loses its least
//! useful columns and the ends of long texts, but never a part of an ID.

use unicode_segmentation::UnicodeSegmentation;

use crate::escape::safe;
use crate::output::out::{width, wrap};

const GAP: usize = 2;
/// The width below which a text is not shortened, because it would say too little.
const TEXT_WIDTH_MIN: usize = 18;
/// The same for the text that a table exists to show.
const MAIN_TEXT_WIDTH_MIN: usize = 30;

/// The columns that name a row in the next command. So does the first one, unless it is a time.
const KEYS: [&str; 5] = ["id", "node", "subject", "method", "path"];
/// The columns that say what a row is about, or without which it would claim too much.
const MAIN_TEXTS: [&str; 6] = ["at", "change", "changed", "if", "limit", "obligations"];
const IMPORTANT: [&str; 7] =
    ["access_group", "active", "count", "name", "revoked", "state", "status"];
const TIMES: [&str; 3] = ["due", "last", "time"];
const INCIDENTAL: [&str; 10] = [
    "address",
    "applied",
    "credential",
    "description",
    "email",
    "external_id",
    "org",
    "service_account",
    "term",
    "via",
];
/// The column whose text contains a remedy. If it does not fit, it follows its row in full.
const FINDING: &str = "finding";
/// The key that can be of any length. If it does not fit beside the other keys, it follows its row.
const PATH: &str = "path";
/// The column that describes a request. It is no key even as the first one, so it can be shortened.
const REQUEST: &str = "request";

/// How much a reader needs a column, the most first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Key,
    Main,
    Important,
    Normal,
    Incidental,
    Empty,
}

struct Column {
    index: usize,
    priority: Priority,
    width: usize,
    min_width: usize,
}

/// A table as it is printed.
pub(crate) struct Table {
    pub lines: Vec<String>,
    /// Says what was left out, if anything.
    pub note: Option<String>,
}

/// Formats rows under a header. Without a terminal's width, nothing is left out.
pub(crate) fn layout(header: &[String], rows: &[Vec<String>], room: Option<usize>) -> Table {
    let titles = Vec::from_iter(header.iter().map(|title| safe(title).to_uppercase()));
    let body = Vec::from_iter(rows.iter().map(|row| Vec::from_iter(row.iter().map(|it| safe(it)))));
    let mut columns = Vec::from_iter(
        titles.iter().enumerate().map(|(index, title)| Column::measure(index, title, &body)),
    );

    let mut hidden = Vec::new();
    let mut moved = None;
    let mut is_shortened = false;
    let room = room.unwrap_or(usize::MAX);
    if total_width(columns.iter().map(|column| column.width)) > room {
        moved = column_to_move(header, &columns, room);
        columns.retain(|column| column.priority != Priority::Empty && Some(column.index) != moved);

        (columns, hidden) = choose(columns, room);
        is_shortened = shrink(&mut columns, room);
    }

    let mut lines = vec![format_row(&titles, &columns)];
    for row in &body {
        lines.push(format_row(row, &columns));
        let below = moved.map(|index| wrap(cell(row, index), room.saturating_sub(GAP)));
        lines.extend(below.into_iter().flatten().map(|line| format!("  {line}")));
    }

    let hidden = Vec::from_iter(hidden.iter().map(|column| cell(&titles, column.index)));
    Table { lines, note: describe_omissions(&hidden, is_shortened) }
}

impl Column {
    fn measure(index: usize, title: &str, body: &[Vec<String>]) -> Self {
        let cells = || body.iter().map(|row| cell(row, index));
        let widest = cells().map(width).fold(width(title), usize::max);
        let is_empty = cells().all(str::is_empty);
        let priority = Priority::of(index, &title.to_lowercase(), is_empty);

        let text_width = match priority {
            Priority::Key => widest,
            Priority::Main => MAIN_TEXT_WIDTH_MIN,
            _ => TEXT_WIDTH_MIN,
        };
        let widest_id = cells().filter(|cell| is_id(cell)).map(width).max().unwrap_or(0);
        let min_width = text_width.max(widest_id).max(width(title)).min(widest);
        Self { index, priority, width: widest, min_width }
    }
}

impl Priority {
    fn of(index: usize, title: &str, is_empty: bool) -> Self {
        match title {
            REQUEST => Self::Main,
            _ if index == 0 && !TIMES.contains(&title) => Self::Key,
            _ if is_empty => Self::Empty,
            _ if KEYS.contains(&title) => Self::Key,
            _ if MAIN_TEXTS.contains(&title) => Self::Main,
            _ if IMPORTANT.contains(&title) || TIMES.contains(&title) => Self::Important,
            _ if INCIDENTAL.contains(&title) => Self::Incidental,
            _ => Self::Normal,
        }
    }
}

/// Whether a cell may be an ID, an address or a time, of which a part would be useless.
fn is_id(cell: &str) -> bool {
    cell.is_ascii() && !cell.contains(' ')
}

/// The index of the column whose cells follow their rows, in a table that is too wide.
fn column_to_move(header: &[String], columns: &[Column], room: usize) -> Option<usize> {
    let keys = columns.iter().filter(|column| column.priority == Priority::Key);
    let do_keys_fit = total_width(keys.map(|column| column.min_width)) <= room;

    // The first column stays, so that each row has a line to start with.
    (1..header.len()).find(|index| match cell(header, *index) {
        FINDING => true,
        PATH => !do_keys_fit,
        _ => false,
    })
}

/// Divides the columns into those that fit at their narrowest and the others, both in their order.
fn choose(mut columns: Vec<Column>, room: usize) -> (Vec<Column>, Vec<Column>) {
    columns.sort_by_key(|column| column.priority);

    let mut shown: Vec<Column> = Vec::new();
    let mut hidden = Vec::new();
    for column in columns {
        let needed = total_width(shown.iter().chain([&column]).map(|it| it.min_width));
        if needed <= room || column.priority == Priority::Key {
            shown.push(column);
        } else {
            hidden.push(column);
        }
    }

    shown.sort_by_key(|column| column.index);
    hidden.sort_by_key(|column| column.index);
    (shown, hidden)
}

/// Narrows the widest texts until the columns fit. Returns whether any was narrowed.
fn shrink(columns: &mut [Column], room: usize) -> bool {
    let excess = total_width(columns.iter().map(|column| column.width)).saturating_sub(room);

    for step in 0..excess {
        let flexible = columns.iter_mut().filter(|column| column.width > column.min_width);
        match flexible.max_by_key(|column| column.width - column.min_width) {
            Some(column) => column.width -= 1,
            None => return step > 0,
        }
    }
    excess > 0
}

fn total_width(widths: impl Iterator<Item = usize>) -> usize {
    widths.map(|width| width + GAP).sum::<usize>().saturating_sub(GAP)
}

fn cell(row: &[String], index: usize) -> &str {
    row.get(index).map_or("", String::as_str)
}

fn format_row(row: &[String], columns: &[Column]) -> String {
    let mut line = String::new();
    for column in columns {
        let text = shorten(cell(row, column.index), column.width);
        line.push_str(&text);
        line.extend(std::iter::repeat_n(' ', GAP + column.width.saturating_sub(width(&text))));
    }
    line.trim_end().to_owned()
}

fn shorten(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }

    let mut used = 0;
    let start = text.graphemes(true).take_while(|grapheme| {
        used += width(grapheme);
        used < columns
    });
    start.chain(["…"]).collect()
}

fn describe_omissions(hidden: &[&str], is_shortened: bool) -> Option<String> {
    let what = match hidden {
        [] if is_shortened => "long texts are shortened".to_owned(),
        [] => return None,
        _ => format!("not shown: {}", hidden.join(", ")),
    };
    Some(format!("{what}; widen the terminal, or add --csv or --json"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(header: &[&str], rows: &[&[&str]], room: Option<usize>) -> Table {
        let owned = |cells: &[&str]| Vec::from_iter(cells.iter().map(ToString::to_string));
        layout(&owned(header), &Vec::from_iter(rows.iter().map(|row| owned(row))), room)
    }

    #[test]
    fn columns_line_up() {
        let shown = table(&["code", "name"], &[&["north-7", "Hexham"], &["a", ""]], None);
        assert_eq!(shown.lines, ["CODE     NAME", "north-7  Hexham", "a"]);
        assert_eq!(shown.note, None);
    }

    #[test]
    fn columns_line_up_in_any_script() {
        // Wide characters; a base with a mark beside it; an emoji of several; letters that join; a
        // control character as its escape.
        for (name, columns) in [
            ("北京店", 6),
            ("Zoe\u{308}", 3),
            ("👩\u{200d}🚀", 2),
            ("السلام", 6),
            ("קפה", 3),
            ("a\u{1b}b", 8),
            ("हिन्दी", 5),
            ("", 0),
        ] {
            let shown = table(&["n", "zone"], &[&[name, "north"], &["0123456789", "east"]], None);
            let first_column = shown.lines[1].strip_suffix("north").unwrap();
            assert_eq!(first_column.len() - first_column.trim_end().len(), 12 - columns, "{name}");
        }
    }

    #[test]
    fn a_narrow_terminal_loses_the_least_useful_columns_and_no_part_of_an_id() {
        const ID: &str = "01JD3ZK5V8ABCDEFGHJKMNPQRS";
        let row = [ID, "kit@shop.example", "東京駅前店 is being refitted", "yes", ""];
        let fitted = |room| table(&["id", "email", "name", "active", "until"], &[&row], Some(room));

        let shown = fitted(56);
        assert_eq!(shown.lines[1], format!("{ID}  東京駅前店 is being…  yes"));
        assert!(shown.note.unwrap().starts_with("not shown: EMAIL;"));

        assert_eq!(fitted(10).lines, ["ID", ID]);
        assert!(fitted(75).note.unwrap().starts_with("long texts are shortened;"));
        assert_eq!(fitted(82).note, None, "an empty column is not missed");
    }

    #[test]
    fn a_path_that_does_not_fit_beside_the_other_keys_follows_its_row_in_full() {
        let row = ["user:kit", "approval", "module:Member Care/Group Goodwill", "no_grant"];
        let fitted = |room| table(&["subject", "method", "path", "reason"], &[&row], Some(room));

        assert_eq!(
            fitted(53).lines[1..],
            ["user:kit  approval  module:Member Care/Group Goodwill"]
        );
        assert_eq!(
            fitted(52).lines[1..],
            ["user:kit  approval  no_grant", "  module:Member Care/Group Goodwill"]
        );
    }

    #[test]
    fn a_finding_that_does_not_fit_follows_its_row_in_full() {
        let row = ["hours_missing", "store:n1", "the store has no opening hours: set them"];
        assert_eq!(
            table(&["code", "place", "finding"], &[&row], Some(36)).lines[1..],
            ["hours_missing  store:n1", "  the store has no opening hours:", "  set them"]
        );
    }
}
