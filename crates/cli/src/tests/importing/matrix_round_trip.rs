//! Exports each matrix of a random policy, edits random cells of the file, and imports it. The policy
//! must then equal a copy in which the same cells were changed by single commands.
//!
//! `scripts/spreadsheet` sets `RESAVE_WITH=soffice`, so that LibreOffice saves each workbook first.
//! `MATRIX_CASES` sets the number of policies for each matrix.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bailiwick_admin::cell;
use calamine::Reader;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::TestRunner;
use serde_json::Value;
use shell_words::quote;

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::{Seen, words_of};

const NAMES: [&str; 9] = [
    "=SUM(A1)",
    "Épicerie",
    "0012",
    "Day, \"night\"; late",
    "may-1",
    "TRUE",
    "'s-Hertogenbosch",
    "Desk (inactive)",
    "NULL",
];
const COLUMNS: usize = 3;
const ROWS: usize = 4;
/// The endpoints of the resource `Customer` in the Data API.
const ENDPOINTS: [&str; 3] = ["GET /v2/customers", "POST /v2/customers", "DELETE /v2/customers/{}"];
const HELD: &[&str] = &["", "yes"];

/// A matrix, and the single commands that change it.
struct Subject {
    /// For each sheet, its name in `export matrix`, and the arguments of `policy matrix`.
    sheets: &'static [(&'static str, &'static str)],
    setup: &'static [&'static str],
    /// Creates a column with `{id}` and `{name}`.
    create: &'static str,
    /// The sheet and the ID of the rows that are edited.
    rows: [(usize, &'static str); ROWS],
    /// The texts of a cell. The first grants nothing.
    values: &'static [&'static str],
    /// The command that gives a column's row a value.
    set: fn(column: &str, sheet: usize, row: &str, value: &str) -> String,
    /// Flags with which the random policy assigns a row, so that its cell has places and dates.
    limits: &'static str,
}

const GROUPS: Subject = Subject {
    sheets: &[
        ("access-groups", "access-groups --unfold"),
        ("access-groups-config", "access-groups --config --unfold"),
    ],
    setup: &[
        "endpoint create GET /v2/customers --resource Customer",
        "endpoint create GET /v2/settings --resource Customer --class Config",
        "endpoint resource create 0012",
        "endpoint resource create 'Gift cards'",
    ],
    create: "access-group create {name}",
    rows: [(0, "Customer"), (0, "0012"), (0, "Gift cards"), (1, "Customer")],
    values: &["", "Read", "Write", "Read+Write"],
    set: |column, sheet, row, value| {
        let class = ["data", "config"][sheet];
        let value = if value.is_empty() { "none" } else { value };
        format!("access-group edit {column} --grant '{row}:{class}={value}'")
    },
    limits: "",
};

const SETS: Subject = Subject {
    sheets: &[("permission-sets", "permission-sets")],
    setup: &[],
    create: "permission-set create {name}",
    rows: [
        (0, "Administration/Audit"),
        (0, "Administration/Roles"),
        (0, "Administration/Stores"),
        (0, "Administration/User groups"),
    ],
    values: &["", "view", "view, edit", "view, create, delete"],
    set: |column, _, row, value| {
        let value = if value.is_empty() { "-".to_owned() } else { value.replace(' ', "") };
        format!("permission-set edit {column} --grant '{row}={value}'")
    },
    limits: "",
};

const CONTROLS: Subject = Subject {
    sheets: &[("access-controls", "access-controls")],
    setup: &["access-control scope create orders.approve"],
    create: "access-control create {name} --scope brand.brand_read",
    rows: [
        (0, "cart.cart_manage"),
        (0, "cart.cart_read"),
        (0, "cart.cart_readOwn"),
        (0, "orders.approve"),
    ],
    values: HELD,
    set: |column, _, row, value| {
        format!("access-control edit {column} --{}-scope {row}", verb(value, "drop"))
    },
    limits: "",
};

const ROLES: Subject = Subject {
    sheets: &[("roles", "roles")],
    setup: &[],
    create: "role create {id} --name {name} --right endpoint.ccadmin.getSite",
    rows: [
        (0, "endpoint.ccadmin.getSites"),
        (0, "endpoint.ccadmin.executeExport"),
        (0, "endpoint.ccadmin.getItemType"),
        (0, "ora.extensionsPrivilege"),
    ],
    values: HELD,
    set: |column, _, row, value| {
        format!("role edit {column} --{}-right {row}", verb(value, "drop"))
    },
    limits: "",
};

const USERS: Subject = Subject {
    sheets: &[("users", "users")],
    setup: &[],
    // People may share a name.
    create: "user create {id} --name 'Sam Lee' --place zone:north",
    rows: [
        (0, "data-import"),
        (0, "engage-explore"),
        (0, "insights-export"),
        (0, "loyalty-explore"),
    ],
    values: HELD,
    set: |column, _, row, value| match value {
        "" => format!("user sets remove {column} {row}"),
        _ => format!("user sets add {column} {row} --place zone:north"),
    },
    limits: "--until 30d",
};

const USER_GROUPS: Subject = Subject {
    sheets: &[("user-groups", "access-controls --user-groups")],
    setup: &[],
    create: "user-group create {name}",
    rows: [(0, "BRANDS_VIEWER"), (0, "BRANDS_MANAGER"), (0, "CARTS_VIEWER"), (0, "CARTS_MANAGER")],
    values: HELD,
    set: |column, _, row, value| {
        format!("user-group controls {} {column} {row}", verb(value, "remove"))
    },
    limits: "--place zone:north --until 30d",
};

const APPLICATIONS: Subject = Subject {
    sheets: &[("applications", "roles --applications")],
    setup: &[
        "role create r0 --right endpoint.ccadmin.getSite",
        "role create r1 --right endpoint.ccadmin.getSites",
        "role create r2 --right endpoint.ccadmin.getItemType",
        "role create r3 --right endpoint.ccadmin.executeExport",
    ],
    create: "application create {id} --name {name} --no-roles --without-key",
    rows: [(0, "r0"), (0, "r1"), (0, "r2"), (0, "r3")],
    values: HELD,
    set: |column, _, row, value| {
        format!("application roles {} {column} {row}", verb(value, "remove"))
    },
    limits: "--until 30d",
};

fn verb<'a>(value: &str, to_remove: &'a str) -> &'a str {
    if value.is_empty() { to_remove } else { "add" }
}

/// Cells are numbered column by column. A value is an index into [`Subject::values`], modulo their
/// number.
#[derive(Clone, Debug)]
struct Case {
    names: Vec<&'static str>,
    values: Vec<usize>,
    /// The cells in a random order. The file edits the first ones, and a colleague the last.
    order: Vec<usize>,
    /// For each edit of the file, how far it moves the cell's value.
    steps: Vec<usize>,
    /// For access groups: whether the file has endpoint rows, and the endpoint that it toggles.
    endpoint: Option<usize>,
}

fn cases() -> impl Strategy<Value = Case> {
    let parts = (
        subsequence(NAMES.to_vec(), COLUMNS),
        vec(0..12_usize, COLUMNS * ROWS),
        Just(Vec::from_iter(0..COLUMNS * ROWS)).prop_shuffle(),
        vec(0..12_usize, 1..5),
        proptest::option::weighted(0.7, 0..ENDPOINTS.len()),
    );
    parts.prop_map(|(names, values, order, steps, endpoint)| Case {
        names,
        values,
        order,
        steps,
        endpoint,
    })
}

#[track_caller]
fn done(fake: &Fake, line: &str) -> Seen {
    let words = shell_words::split(&format!("bailiwick --org acme {line}")).expect("words");
    let seen = words_of(fake, words, None);
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen
}

/// A random policy.
struct World<'a> {
    subject: &'a Subject,
    case: &'a Case,
    fake: Fake,
    /// The ID of each random column, and its position among all columns.
    columns: Vec<(String, usize)>,
}

impl<'a> World<'a> {
    fn new(subject: &'a Subject, case: &'a Case, fake: Fake) -> Self {
        for (index, name) in case.names.iter().enumerate() {
            let line = subject.create.replace("{id}", &format!("c{index}"));
            done(&fake, &line.replace("{name}", &quote(name)));
        }

        let mut world = Self { subject, case, fake, columns: Vec::new() };
        world.find_columns();
        for cell in (0..COLUMNS * ROWS).filter(|cell| !world.value(*cell).is_empty()) {
            let limits = if cell.is_multiple_of(2) { subject.limits } else { "" };
            let flags = format!("{limits} {}", world.narrowing(cell));
            done(&world.fake, &format!("{} {flags}", world.command(cell, world.value(cell))));
        }

        // The order of the columns may depend on their grants.
        world.find_columns();
        world
    }

    fn find_columns(&mut self) {
        let (_, arguments) = self.subject.sheets[0];
        let matrix = done(&self.fake, &format!("policy matrix {arguments} --json")).json();

        let all = matrix["columns"].as_array().unwrap();
        let find = |(index, name): (usize, &&str)| {
            let is_it = |it: &Value| it["name"] == *name || it["id"] == format!("c{index}");
            let position = all.iter().position(is_it).expect("the column");
            (all[position]["id"].as_str().unwrap().to_owned(), position)
        };
        self.columns = self.case.names.iter().enumerate().map(find).collect();
    }

    fn has_endpoints(&self) -> bool {
        self.subject.rows[0].1 == "Customer"
    }

    fn narrowing(&self, cell: usize) -> &'static str {
        match cell {
            _ if !self.has_endpoints() => "",
            0 => "--only 'Customer=GET /v2/customers,POST /v2/customers'",
            ROWS => "--except 'Customer=DELETE /v2/customers/{id}'",
            _ => "",
        }
    }

    fn value(&self, cell: usize) -> &'static str {
        self.subject.values[self.case.values[cell] % self.subject.values.len()]
    }

    fn other_value(&self, cell: usize, step: usize) -> &'static str {
        let count = self.subject.values.len();
        self.subject.values[(self.case.values[cell] + 1 + step % (count - 1)) % count]
    }

    fn command(&self, cell: usize, value: &str) -> String {
        let (sheet, row) = self.subject.rows[cell % ROWS];
        (self.subject.set)(&quote(&self.columns[cell / ROWS].0), sheet, row, value)
    }

    /// Every granted cell, by its sheet, row and column.
    fn cells(&self, fake: &Fake) -> BTreeMap<(usize, String, String), Value> {
        let mut cells = BTreeMap::new();
        for (sheet, (_, arguments)) in self.subject.sheets.iter().enumerate() {
            let matrix =
                done(fake, &format!("policy matrix {arguments} --granted-only --json")).json();
            for row in matrix["rows"].as_array().unwrap() {
                for (column, cell) in row["cells"].as_object().unwrap() {
                    let row = row["id"].as_str().unwrap().to_owned();
                    cells.insert((sheet, row, column.clone()), cell.clone());
                }
            }
        }
        cells
    }

    fn export(&self, fake: &Fake, is_workbook: bool) -> Vec<PathBuf> {
        let sheets = self.subject.sheets.iter().take(if is_workbook { 1 } else { usize::MAX });
        let export = |(name, _): &(&str, &str)| {
            let extension = if is_workbook { "xlsx" } else { "csv" };
            let path = fake.jobs.path().join(format!("{name}.{extension}"));
            let unfold = if self.case.endpoint.is_some() { "--unfold" } else { "" };
            done(fake, &format!("export matrix {name} {} {unfold}", path.display()));
            path
        };
        sheets.map(export).collect()
    }

    fn round_trip(&self, is_workbook: bool) {
        let Case { order, steps, endpoint, .. } = self.case;
        let fake = self.fake.copy();
        let files = self.export(&fake, is_workbook);
        if is_workbook {
            resave(&files[0]);
        }
        let import =
            |file: &PathBuf| done(&fake, &format!("import matrix {} --json", file.display()));

        let exported = fake.revision();
        files.iter().for_each(|file| assert_eq!(import(file).json()["changed"], false));
        assert_eq!(fake.revision(), exported, "an unchanged file changes nothing");

        let colleagues = order[order.len() - 1];
        done(&fake, &self.command(colleagues, self.other_value(colleagues, 0)));

        let twin = fake.copy();
        let mut sheets = Vec::from_iter(files.iter().flat_map(|file| read_sheets(file)));
        for (&cell, &step) in order.iter().zip(steps) {
            let value = self.other_value(cell, step);
            done(&twin, &self.command(cell, value));

            let (sheet, row) = self.subject.rows[cell % ROWS];
            let text = sheets[sheet].cell(row, self.columns[cell / ROWS].1);
            // A narrowed cell keeps its `(2 of 3 endpoints)`.
            let narrowing = text.find(" (").filter(|_| self.has_endpoints() && !value.is_empty());
            *text = format!("{value}{}", narrowing.map_or("", |start| &text[start..]));
        }
        let mut expected = self.cells(&twin);

        // No command changes one endpoint alone. The cell of its resource follows from it.
        let untouched =
            order[steps.len()..order.len() - 1].iter().find(|it| it.is_multiple_of(ROWS));
        let mut follower = None;
        if let Some((endpoint, cell)) = endpoint.zip(untouched).filter(|_| self.has_endpoints()) {
            let (column, position) = &self.columns[cell / ROWS];
            let key = (0, ENDPOINTS[endpoint].to_owned(), column.clone());
            let is_granted = expected.remove(&key).is_none();
            if is_granted {
                expected.insert(
                    key,
                    serde_json::json!({"access": ["held"], "limited": false, "sources": []}),
                );
            }
            *sheets[0].cell(ENDPOINTS[endpoint], *position) =
                HELD[usize::from(is_granted)].to_owned();
            follower = Some((0, "Customer".to_owned(), column.clone()));
        }

        write_sheets(&sheets, &files);
        files.iter().for_each(|file| drop(import(file)));
        let mut actual = self.cells(&fake);
        for cells in [&mut actual, &mut expected] {
            cells.retain(|key, _| Some(key) != follower.as_ref());
        }
        let differences = Vec::from_iter(
            (actual.keys().chain(expected.keys()))
                .map(|key| (key, actual.get(key), expected.get(key)))
                .filter(|(_, actual, expected)| actual != expected),
        );
        assert!(
            differences.is_empty(),
            "the cell, what it is and what it should be: {differences:?}"
        );

        let imported = fake.revision();
        files.iter().for_each(|file| drop(import(file)));
        assert_eq!(fake.revision(), imported, "a second import changes nothing");
    }
}

struct Sheet {
    name: String,
    records: Vec<Vec<String>>,
}

impl Sheet {
    fn cell(&mut self, row: &str, column: usize) -> &mut String {
        let is_row = |record: &&mut Vec<String>| cell::decode(&record[1]) == Ok(Some(row.into()));
        &mut self.records.iter_mut().find(is_row).unwrap_or_else(|| panic!("no {row}"))[3 + column]
    }
}

fn is_csv(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "csv")
}

fn read_sheets(path: &Path) -> Vec<Sheet> {
    if is_csv(path) {
        let reader = csv::ReaderBuilder::new().has_headers(false).from_path(path).unwrap();
        let records = reader.into_deserialize().map(Result::unwrap).collect();
        return vec![Sheet { name: String::new(), records }];
    }

    let sheet = |(name, cells): (String, calamine::Range<calamine::Data>)| {
        let records = cells.rows().map(|row| row.iter().map(ToString::to_string).collect());
        Sheet { name, records: records.collect() }
    };
    calamine::open_workbook_auto(path).unwrap().worksheets().into_iter().map(sheet).collect()
}

fn write_sheets(sheets: &[Sheet], files: &[PathBuf]) {
    if is_csv(&files[0]) {
        for (sheet, file) in sheets.iter().zip(files) {
            let mut writer = csv::Writer::from_path(file).unwrap();
            sheet.records.iter().for_each(|record| writer.write_record(record).unwrap());
        }
        return;
    }

    let mut workbook = rust_xlsxwriter::Workbook::new();
    for Sheet { name, records } in sheets {
        let sheet = workbook.add_worksheet().set_name(name).unwrap();
        sheet.write_row_matrix(0, 0, records.clone()).unwrap();
    }
    workbook.save(&files[0]).unwrap();
    resave(&files[0]);
}

/// Replaces a workbook with what LibreOffice saves, if `RESAVE_WITH` names its program.
fn resave(workbook: &Path) {
    let Some(program) = std::env::var_os("RESAVE_WITH") else { return };
    let directory = workbook.with_extension("resaved");
    let status = std::process::Command::new(program)
        .arg(format!("-env:UserInstallation=file://{}/profile", directory.display()))
        .args(["--headless", "--convert-to", "xlsx", "--outdir"])
        .args([directory.as_path(), workbook])
        .status();

    assert!(status.unwrap().success());
    std::fs::rename(directory.join(workbook.file_name().unwrap()), workbook).unwrap();
}

fn check(subject: &Subject, count: u32) {
    let base = Fake::acme();
    subject.setup.iter().for_each(|line| drop(done(&base, line)));

    // A case runs dozens of commands, so `PROPTEST_CASES` would be far too many.
    let cases_chosen = std::env::var("MATRIX_CASES").ok().map(|text| text.parse().unwrap());
    let config = ProptestConfig {
        cases: cases_chosen.unwrap_or(count),
        max_shrink_iters: 0,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let result = TestRunner::new(config).run(&cases(), |case| {
        let world = World::new(subject, &case, base.copy());
        world.round_trip(false);
        world.round_trip(true);
        Ok(())
    });
    result.unwrap();
}

#[test]
fn access_groups() {
    check(&GROUPS, 6);
}

#[test]
fn permission_sets() {
    check(&SETS, 2);
}

#[test]
fn access_controls() {
    check(&CONTROLS, 2);
}

#[test]
fn roles() {
    check(&ROLES, 2);
}

#[test]
fn assignments() {
    for subject in [USERS, USER_GROUPS, APPLICATIONS] {
        check(&subject, 2);
    }
}
