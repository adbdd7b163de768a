//! Headers, delimiters and line numbers.

use super::*;
use crate::parse::ColumnMapping;

const COLUMNS: &[Column] =
    &[Column::required("code"), Column::required("name"), Column::optional("time_zone")];

fn with(maps: &[(&str, &str)]) -> Layout {
    let map = |(ours, theirs): &(&str, &str)| ColumnMapping {
        ours: (*ours).to_owned(),
        theirs: (*theirs).to_owned(),
    };
    Layout { maps: maps.iter().map(map).collect(), ..Layout::default() }
}

#[test]
fn a_header_cannot_multiply_the_size_of_a_file() {
    let text = format!("code,name,{}{}\na,A\n", "x".repeat(10_000), ",y".repeat(16_000));
    let table = read(text.as_bytes(), COLUMNS, &with(&[])).unwrap();
    // The error of every short row repeats this name.
    assert!(table.column_name(2).len() < 1_000);
}

fn lines(text: &str) -> Vec<u64> {
    read(text.as_bytes(), COLUMNS, &with(&[]))
        .map(|t| t.records.iter().map(|r| r.line).collect())
        .unwrap_or_default()
}

fn errors(text: &str, maps: &[(&str, &str)]) -> Vec<String> {
    read(text.as_bytes(), COLUMNS, &with(maps))
        .err()
        .unwrap_or_default()
        .iter()
        .map(RowError::to_string)
        .collect()
}

#[test]
fn ag_40_lines_are_those_of_an_editor() {
    assert_eq!(lines("code,name\na,A\nb,B\n"), [2, 3]);
    assert_eq!(lines("\u{feff}code,name\r\na,A\r\nb,B"), [2, 3]);
    assert_eq!(lines("code,name\n\n\na,A\n\nb,B\n"), [4, 6]);
    assert_eq!(lines("code,name\r\n\r\na,\"two\r\nlines\"\r\nb,B\r\n"), [3, 5]);
    assert_eq!(lines("code,name\r\ra,A\rb,B\r"), [3, 4]);
    assert_eq!(lines("sep=;\ncode;name\n;\n  \na;A\r\n\r\nb;B"), [5, 7]);
}

#[test]
fn header_errors_suggest_a_fix() {
    assert_eq!(
        errors("store_id,name\n1,A\n", &[]),
        ["1: code: required column not found: add it, or map another column to it with \
             `--map code=HEADER`; the header contains `store_id`, `name`"]
    );
    assert_eq!(
        errors("store_id,name\n1,A\n", &[("code", "id")]),
        ["1: code: column `id` not found; the header contains `store_id`, `name`"]
    );
    for blank in ["", "\n\n", ",,\n"] {
        assert_eq!(
            errors(blank, &[]),
            [
                "1: header: the file is empty: expected a header row with column names; check the step \
              that produced it"
            ]
        );
    }
    assert_eq!(
        errors("code,name,code\n", &[]),
        ["1: code: column `code` appears more than once in the header"]
    );
    // A spreadsheet saves this after opening the file as a single column.
    assert!(
        errors("\"code,name\"\n\"a,A\"\n", &[])
            .iter()
            .all(|message| message.contains("as a single column"))
    );
}

#[test]
fn ag_40_the_header_determines_the_delimiter_and_may_follow_a_title() {
    let files = [
        "code,name,time_zone\na,A,UTC\n",
        "Code;\"Name\";Time zone\r\na;A;UTC\r\n",
        "CODE\tNAME\tTime\u{a0}Zone\t\t\na\tA\tUTC\n",
        "name|TIME-ZONE|code\nA|UTC|a\n",
        "sep=;\r\nCode;Name;timeZone\r\na;A;UTC\r\n",
        "Stores of the north\nas of 17 December, by Ada\n\ncode,name,time_zone\na,A,UTC\n",
        "code, name, time_zone\na, \"A\", \"UTC\"\n,,\n",
    ];
    for file in files {
        let table = read(file.as_bytes(), COLUMNS, &with(&[])).expect(file);
        let cells: Vec<[&str; 3]> = table
            .records
            .iter()
            .map(|row| ["code", "name", "time_zone"].map(|column| table.cell(row, column)))
            .collect();
        assert_eq!(
            (cells, table.lines_above_header),
            (vec![["a", "A", "UTC"]], if file.starts_with("Stores") { 3 } else { 0 }),
            "{file}"
        );
    }
}

#[test]
fn a_line_inside_a_cell_is_not_the_header() {
    assert_eq!(lines("code;name\na;\"Columns:\ncode,name\nand more\"\nb;B\n"), [2, 5]);
}

#[test]
fn a_first_line_without_a_usable_delimiter_is_a_title() {
    assert_eq!(lines("sep=\ncode,name\na,A\n"), [3]);
    assert_eq!(lines("sep=§\ncode,name\na,§\nb,B\n"), [3, 4]);
}

#[test]
fn ag_40_an_unclosed_quote_is_reported_at_its_line() {
    let message = errors("code,name\nnorth-40,\"erp:40140\nnorth-41,Berwick\n", &[]);
    assert_eq!(
        message,
        ["2: quote: unterminated quote: add the closing quote, or the rest of the file is \
             read as one cell"]
    );
}

#[test]
fn columns_are_found_by_name_and_unused_ones_are_listed() {
    let table = read(b"NAME, Code ,other\nA,a,x\n", COLUMNS, &with(&[])).expect("readable");
    assert_eq!(
        (table.index_of("code"), table.index_of("name"), table.index_of("time_zone")),
        (Some(1), Some(0), None)
    );
    assert_eq!(
        (table.column_name(1), table.column_name(2), table.column_name(9)),
        ("code".to_owned(), "other".to_owned(), "column 10".to_owned())
    );
    assert_eq!(table.unused_columns(), ["other"]);
}
