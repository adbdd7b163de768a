//! Whole workbooks, built in memory.

mod files;

use self::files::{Biff, archive, ods, xlsx, xlsx_rows};
use crate::import::limits::Limits;
use crate::import::{HiddenRows, ImportKind, Layout, RowErrorCode, Table, read_table};

const COLUMNS: [&str; 3] = ["code", "name", "zone"];

fn table(bytes: &[u8], layout: &Layout) -> Result<Table, String> {
    read_table(bytes, ImportKind::Stores.columns(), "stores", layout).map_err(|it| it.to_string())
}

/// Each row as its line and its cells.
fn rows_with(bytes: &[u8], layout: &Layout) -> Vec<String> {
    let table = table(bytes, layout).unwrap();
    let row = |it| COLUMNS.map(|column| table.cell(it, column)).join("|");
    table.records.iter().map(|it| format!("{} {}", it.line, row(it))).collect()
}

fn rows(bytes: &[u8]) -> Vec<String> {
    rows_with(bytes, &Layout::default())
}

#[track_caller]
fn assert_refused(bytes: &[u8], layout: &Layout, parts: &[&str]) {
    let message = table(bytes, layout).err().unwrap_or_default();
    for part in parts {
        assert!(message.contains(part), "no `{part}` in: {message}");
    }
}

fn sheet(name: &str) -> Layout {
    Layout { sheet: Some(name.to_owned()), ..Layout::default() }
}

fn small() -> Layout {
    Layout { limits: Limits { rows: 100, unpacked_bytes: 1 << 20 }, ..Layout::default() }
}

fn one_sheet(rows: &[&[&str]]) -> Vec<u8> {
    xlsx(&[("Open", "visible", &xlsx_rows(rows))])
}

#[test]
fn errors_in_different_cells_can_have_one_cause() {
    let file = one_sheet(&[&COLUMNS, &["a", "????", "x"], &["b", "????", "x"], &["c", "C", "??"]]);
    let Err(crate::import::ImportError::InvalidRows(errors)) =
        read_table(&file, ImportKind::Stores.columns(), "stores", &Layout::default())
    else {
        panic!("the cells are damaged")
    };

    let causes = crate::import::causes::of(&errors);
    assert_eq!(Vec::from_iter(causes.iter().map(|it| &it.lines[..])), [&[2, 3][..], &[4]]);
    assert!(errors[1].message.ends_with("(sheet `Open`, cell B3)"), "{errors:?}");
}

/// The stores `a` and `b` in each format, with the row of `b` and an empty one hidden.
fn with_hidden_row() -> [Vec<u8>; 3] {
    let cells = [["code", "name"], ["a", "A"], ["b", "B"]];

    let sheet = xlsx_rows(&[&cells[0], &cells[1], &cells[2], &[]]);
    let sheet = sheet.replace("r='3'", "r='3' hidden='1'").replace("r='4'", "r='4' hidden='1'");

    let cell = |text: &str| format!("<table:table-cell><text:p>{text}</text:p></table:table-cell>");
    let row = |(texts, visibility): (&[&str; 2], &str)| {
        let cells = texts.map(cell).concat();
        format!("<table:table-row table:visibility='{visibility}'>{cells}</table:table-row>")
    };
    let table: String = cells.iter().zip(["visible", "visible", "filter"]).map(row).collect();

    let mut biff = Biff::new(cells.as_flattened());
    for string in 0..6 {
        biff.text(string / 2, string % 2, string);
    }
    let sheets = [("Notes", "visible", "<sheetData/>"), ("Open", "visible", sheet.as_str())];
    [xlsx(&sheets), ods(&table), biff.hide(2).hide(3).finish()]
}

#[test]
fn hidden_rows_are_refused_until_an_option_says_what_they_mean() {
    let with = |choice| Layout { hidden_rows: Some(choice), ..Layout::default() };
    let complete = |choice| Layout { is_complete: true, ..with(choice) };

    for bytes in with_hidden_row() {
        let parts = ["3: row: the sheet has 1 hidden row,", "-rows read`", "-rows skip`"];
        assert_refused(&bytes, &Layout::default(), &parts);
        assert_eq!(rows_with(&bytes, &with(HiddenRows::Read)), ["2 a|A|", "3 b|B|"]);
        assert_eq!(rows_with(&bytes, &with(HiddenRows::Skip)), ["2 a|A|"]);

        assert_refused(&bytes, &complete(HiddenRows::Skip), &["`--hidden-rows deleted`"]);
        assert_eq!(rows_with(&bytes, &complete(HiddenRows::Deleted)), ["2 a|A|"]);
    }
}

#[test]
fn a_sync_does_not_take_skipped_rows_for_deleted() {
    let sheet = xlsx_rows(&[&["name", "email"], &["Al", "al@example.com"]]);
    let bytes = xlsx(&[("Staff", "visible", &sheet.replace("r='2'", "r='2' hidden='true'"))]);
    let mut layout = Layout { hidden_rows: Some(HiddenRows::Skip), ..Layout::default() };
    layout.users.sync = Some(Default::default());

    let error = read_table(&bytes, ImportKind::Users.columns(), "users", &layout).unwrap_err();
    assert!(error.to_string().contains("`--hidden-rows deleted`"), "{error}");
}

#[test]
fn cells_are_read_as_a_spreadsheet_shows_them() {
    let file = one_sheet(&[
        &["Stores by region"],
        &[],
        &["Code", "Name", "Zone"],
        &["0017", "Quay &amp; Mill"],
        &["><v>17.0</v>", "t='b'><v>1</v>"],
        &[],
        &["s='1'><v>18</v>", "s='2'><v>46082</v>"],
        &["><f>A5*2</f><v>34</v>", "t='str'><f>B4</f><v>Mill</v>", "t='str'><f>C4</f><v></v>"],
        &["1234567890123450", "10-Dec"],
    ]);
    assert_eq!(
        rows(&file),
        [
            "4 0017|Quay & Mill|",
            "5 17|true|",
            "7 00018|2026-03-01|",
            "8 34|Mill|",
            "9 1234567890123450|10-Dec|"
        ]
    );
    let notes = table(&file, &Layout::default()).unwrap().assumed;
    assert_eq!(notes, ["1 date read as YYYY-MM-DD, starting with B7"]);
}

#[test]
fn a_cell_without_a_usable_value_is_named() {
    for (cell, expected) in [
        ("t='e'><f>1/0</f><v>#DIV/0!</v>", "`#DIV/0!` is the error value of a formula"),
        ("t='e'><v>#SPILL!</v>", "`#SPILL!` is the error value of a formula"),
        ("><f>B1</f><v></v>", "a formula that was never calculated"),
        ("><v>1234567890123456789</v>", "a long number that a spreadsheet has rounded"),
        ("s='2'><v>46307</v>", "`2026-10-12` looks like a date"),
    ] {
        let file = one_sheet(&[&COLUMNS, &["a", "A", cell]]);
        assert_refused(&file, &Layout::default(), &["2: zone: ", expected, "`Open`, cell C2)"]);
    }
    let file = one_sheet(&[&["code", "name", "label.size"], &["a", "A", "><f>B1</f>"]]);
    let errors =
        crate::import::converting::parse::parse(ImportKind::Stores, &file, &Layout::default())
            .errors;
    assert_eq!(errors.iter().map(|it| &it.code).collect::<Vec<_>>(), [&RowErrorCode::DamagedCell]);
}

#[test]
fn a_merged_cell_has_its_value_in_every_row_below_the_header() {
    let cells = xlsx_rows(&[&COLUMNS, &[], &["a", "A", "north"], &["b", "B"], &["c", "C"]]);
    let merged = "<mergeCells><mergeCell ref='A1:A2'/><mergeCell ref='C3:C4'/></mergeCells>";
    let file = xlsx(&[("Open", "visible", &format!("{cells}{merged}"))]);
    assert_eq!(rows(&file), ["3 a|A|north", "4 b|B|north", "5 c|C|"]);
}

#[test]
fn the_sheet_is_the_only_visible_one_with_the_columns_or_else_is_named() {
    let stores = |code: &str| xlsx_rows(&[&COLUMNS, &[code, "A"]]);
    let (notes, blank) = (xlsx_rows(&[&["Read me"]]), xlsx_rows(&[]));
    let template = xlsx_rows(&[&COLUMNS]);
    let file = xlsx(&[
        ("Notes", "visible", &notes),
        ("Blank", "visible", &blank),
        ("Template", "visible", &template),
        ("Old", "hidden", &stores("old")),
        ("Open", "visible", &stores("open")),
    ]);
    assert_eq!(rows(&file), ["2 open|A|"]);
    assert_eq!(rows_with(&file, &sheet("OLD")), ["2 old|A|"]);
    assert_refused(&file, &sheet("Shut"), &["`Shut` not found", "`Old` (hidden), `Open`"]);
    assert_refused(&file, &sheet("Blank"), &["sheet `Blank` is empty"]);
    assert_refused(&file, &sheet("Notes"), &["required column not found", "(sheet `Notes`)"]);

    let file = xlsx(&[("East", "visible", &stores("a")), ("West", "visible", &stores("b"))]);
    assert_refused(&file, &Layout::default(), &["choose one of `East`, `West` with `--sheet`"]);
    assert_refused(&one_sheet(&[]), &Layout::default(), &["the workbook is empty"]);
    assert_refused(b"code,name\n", &sheet("Open"), &["not a workbook", "remove `--sheet Open`"]);
}

#[test]
fn an_xls_workbook_is_read_with_its_leading_zeros() {
    let mut book = Biff::new(&["code", "name", "Mill"]);
    book.text(0, 0, 0).text(0, 1, 1).number(1, 0, 1, 7.0).text(1, 1, 2);
    book.number(3, 0, 0, 8.0).formula(3, 1, 24.0);
    assert_eq!(rows(&book.finish()), ["2 0007|Mill|", "4 8|24|"]);
}

#[test]
fn an_ods_workbook_is_read_with_repeats_merges_and_leading_zeros() {
    let text = |text: &str| format!("<table:table-cell><text:p>{text}</text:p></table:table-cell>");
    let row = |cells: String| format!("<table:table-row>{cells}</table:table-row>");
    let number = "<table:table-cell office:value-type='float' office:value='7'>\
                  <office:annotation><text:p>Check</text:p></office:annotation>\
                  <text:p>0007</text:p></table:table-cell>";
    let north = "<table:table-cell table:number-rows-spanned='2'><text:p>north</text:p>\
                 </table:table-cell>";
    let twice = "<table:table-cell table:number-columns-repeated='2'><text:p>b</text:p>\
                 </table:table-cell><table:covered-table-cell/>";
    let gap = |rows: u32| {
        format!(
            "<table:table-row table:number-rows-repeated='{rows}'>\
             <table:table-cell table:number-columns-repeated='16384'/></table:table-row>"
        )
    };
    let content = [
        row(COLUMNS.map(text).concat()),
        gap(2),
        row(format!("{number}{}{north}", text("Quay<text:s/>&amp; M&#xfc;hle"))),
        row(twice.to_owned()),
        gap(1_048_000),
    ];
    assert_eq!(rows(&ods(&content.concat())), ["4 0007|Quay & Mühle|north", "5 b|b|north"]);
}

#[test]
fn a_cell_in_the_far_corner_takes_no_memory_and_is_reported() {
    let corner = "<row r='1048576'><c r='XFD1048576'><v>1</v></c></row></sheetData>";
    let cells = xlsx_rows(&[&COLUMNS, &["a", "A"]]).replace("</sheetData>", corner);
    let file = xlsx(&[("Open", "visible", &cells)]);
    assert_eq!(rows_with(&file, &small()), ["2 a|A|"]);
    let notes = table(&file, &small()).unwrap().assumed;
    assert_eq!(notes, ["1 cell skipped right of the header, starting with XFD1048576"]);
}

#[test]
fn a_small_file_cannot_expand_beyond_the_limit() {
    let bomb = xlsx(&[("Open", "visible", &" ".repeat(2 << 20))]);
    let repeated = ods("<table:table-row table:number-rows-repeated='1048576'>\
         <table:table-cell table:number-columns-repeated='16384'><text:p>x</text:p>\
         </table:table-cell></table:table-row>");
    let mut copies = Biff::new(&[&"x".repeat(5_000)]);
    for row in 0..1_000 {
        copies.text(row, 0, 0);
    }
    let mut sparse = Biff::new(&["x"]);
    sparse.text(0, 0, 0).text(65_535, 255, 0);
    let styles = format!("<numFmt formatCode='{}'/>{}", "0".repeat(9_000), "<xf/>".repeat(1_000));
    let styles = archive(&[("xl/workbook.xml", ""), ("xl/styles.xml", &styles)]);
    for file in [bomb, repeated, copies.finish(), sparse.finish(), styles] {
        assert!(file.len() < 64 << 10);
        assert_refused(&file, &small(), &["larger than 1 MiB when unpacked"]);
    }
    let many: Vec<&[&str]> =
        [COLUMNS.as_slice()].into_iter().chain([&["a", "A"][..]; 101]).collect();
    assert_refused(&one_sheet(&many), &small(), &["102: file: the file has more than 100 rows"]);
}

#[test]
fn an_unreadable_workbook_is_refused_with_the_cause() {
    let mut encrypted = cfb::CompoundFile::create(std::io::Cursor::new(Vec::new())).unwrap();
    encrypted.create_stream("EncryptedPackage").unwrap();
    encrypted.flush().unwrap();
    let mut cut_off = one_sheet(&[&COLUMNS]);
    cut_off.truncate(cut_off.len() / 2);
    let manifest = ("META-INF/manifest.xml", "<manifest:encryption-data/>");
    for (file, expected) in [
        (encrypted.into_inner().into_inner(), "the workbook is encrypted"),
        (archive(&[files::ODS_TYPE, manifest]), "the workbook is encrypted"),
        (cut_off, "damaged or incomplete"),
        (archive(&[("xl/workbook.bin", "")]), "(xlsb) are not supported"),
        (archive(&[("stores.csv", "code,name")]), "archive (zip), not a CSV file or a workbook"),
        (archive(&[("word/document.xml", "")]), "looks like a text document"),
    ] {
        assert_refused(&file, &Layout::default(), &[expected]);
    }
}
