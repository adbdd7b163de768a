//! Whole files, from bytes to cells.

use bailiwick_policy::access::Levels;
use bailiwick_policy::permission::Actions;
use bailiwick_policy::report::matrix::{FileFormat, Mark, MatrixKind};
use rust_xlsxwriter::{Format, Workbook};

use super::*;
use crate::import::{HiddenRows, ImportKind, read_table};
use crate::parse::parse_map;

const ORIGIN: &str = "Bailiwick matrix=groups_data cluster=17-1 org=harbour revision=57";

fn with_marks(marks: &[&str]) -> MatrixOptions {
    let marks = marks.iter().map(|mark| mark.parse().unwrap()).collect();
    MatrixOptions { marks, ..MatrixOptions::default() }
}

/// The matrices, or else the errors and questions as text.
fn attempt(
    bytes: &[u8],
    layout: &Layout,
    options: &MatrixOptions,
) -> Result<Vec<MatrixFile>, String> {
    match read(bytes, layout, options).map_err(|error| error.to_string())? {
        Reading::Read { files, .. } => Ok(files),
        Reading::Questions(all) => Err(all.iter().map(|it| it.to_error(layout.syntax)).join("\n")),
    }
}

/// Each row as `parent>name.action: role=mark …`, without the cells that are not mentioned.
fn render(file: &MatrixFile) -> Vec<String> {
    let cell = |(column, mark): (usize, Mark)| {
        let mark = match mark {
            Mark::Nothing | Mark::Denied => "-".to_owned(),
            Mark::Levels(levels) => levels.to_string(),
            Mark::Actions(actions) => actions.to_string(),
            Mark::Narrowed(levels, part) => format!("{levels}/{}", part.map_or(0, |it| it.count)),
            Mark::Conditional(_) => "Conditional".to_owned(),
            Mark::Yes | Mark::All | Mark::Implied => format!("{mark:?}"),
        };
        format!("{}={mark}", file.columns[column].name)
    };
    let rows = file.rows.iter().map(|row| {
        let it = &row.heading;
        let label = format!("{}>{}.{}", it.parent, it.name, it.action);
        format!("{}: {}", label.trim_matches(['>', '.']), file.cells(row).map(cell).join(" "))
    });
    rows.collect()
}

fn file_with(text: &str, options: &MatrixOptions) -> MatrixFile {
    attempt(text.as_bytes(), &Layout::default(), options).unwrap().remove(0)
}

fn rows(text: &str) -> Vec<String> {
    render(&file_with(text, &MatrixOptions::default()))
}

#[track_caller]
fn assert_refused(text: &str, expected: &str) {
    let result = attempt(text.as_bytes(), &Layout::default(), &MatrixOptions::default());
    let message = result.unwrap_err();
    assert!(message.contains(expected), "no `{expected}` in: {message}");
}

#[test]
fn common_marks_are_understood_and_doubtful_ones_are_not() {
    let actions = |text: &str| Mark::Actions(text.parse::<Actions>().unwrap());
    for (texts, expected) in [
        ("Y|yes|✓|✔️|TRUE|1|✅ Yes|Allow", Some(Mark::Yes)),
        ("|N|-|n/a|No access|❌|0", Some(Mark::Nothing)),
        ("Full|full access", Some(Mark::All)),
        ("R|RO|read-only|✓ Read", Some(Mark::Levels(Levels::R))),
        ("RW|R/W|Read+Write|read_write", Some(Mark::Levels(Levels::all()))),
        ("view, edit|Read & Update|RU|VE", Some(actions("VE"))),
        ("CRUD|C/R/U/D", Some(actions("VCED"))),
        ("X|D|A|V|Y/N|no delete|Y*|own|read all|2|-1|#N/A|only|RACI", None),
    ] {
        for text in texts.split('|') {
            assert_eq!(marks::interpret(text), expected, "{text}");
        }
    }
}

#[test]
fn a_cross_is_asked_about_and_a_descriptive_column_is_skipped() {
    let text = "permission,module,action,area,enforced,Buyer,Admin\n\
                suppliers.view,suppliers,view,core,Y,Y,X\n\
                suppliers.export,suppliers,export,core,N,,Y\n";
    assert_refused(text, "2: Admin: What does `X` mean (1 cell)? Answer with `--mark X=yes`");

    let options = with_marks(&["x=no"]);
    let Ok(Reading::Read { files, notes }) = read(text.as_bytes(), &Layout::default(), &options)
    else {
        panic!("not read")
    };
    assert_eq!(notes, ["skipped columns: `area`, `enforced`"]);
    assert_eq!(
        render(&files[0]),
        [
            "suppliers>suppliers.view.view: Buyer=Yes Admin=-",
            "suppliers>suppliers.export.export: Buyer=- Admin=Yes"
        ]
    );

    let skipped = render(&file_with(text, &with_marks(&["X=skip"])));
    assert_eq!(skipped[0], "suppliers>suppliers.view.view: Buyer=Yes");
}

#[test]
fn the_rest_of_a_sheet_can_put_a_mark_in_doubt() {
    assert_eq!(rows("Task,A1,B1\nRefund,✓,✗\n"), ["Refund: A1=Yes B1=-"]);
    assert_refused("Task,A1,B1\nRefund,,✗\n", "What does `✗` mean");
    assert_refused("Task,A1,B1\nRefund,1,2\nVoid,0,1\n", "What does `1` mean");
}

#[test]
fn a_grid_is_read_either_way_round() {
    let expected = ["Orders: Clerk=Read Admin=Read+Write", "Reports: Clerk=- Admin=All"];
    assert_eq!(rows("Resource;Clerk;Admin\nOrders;R;read, write\nReports;;Full\n"), expected);
    assert_eq!(rows("Role,Orders,Reports\nClerk,R,\nAdmin,RW,Full\n"), expected);

    let unlabelled = ",Orders,Reports\nClerk,R,\nAdmin,RW,Full\n";
    let file = file_with(unlabelled, &MatrixOptions::default());
    assert!(file.may_be_transposed);
    assert_eq!(render(&file.transposed()), expected);

    let options = MatrixOptions { roles_in: Some(Axis::Rows), ..MatrixOptions::default() };
    let file = file_with(unlabelled, &options);
    assert!(!file.may_be_transposed);
    assert_eq!(render(&file), expected);
}

#[test]
fn names_that_resemble_headers_or_actions_stay_names() {
    assert_eq!(
        rows("Screen,Operations,Audit\nOrders,R,W\n"),
        ["Orders: Operations=Read Audit=Write"]
    );
    assert_eq!(
        rows("Role,Tasks,Orders\nClerk,R,W\n"),
        ["Tasks: Clerk=Read", "Orders: Clerk=Write"]
    );
    assert_eq!(
        rows(",Stores,,Office\nTask,Clerk,Read only,Buyer\nRefund,Y,N,N\n"),
        ["Refund: Clerk=Yes Read only=- Buyer=-"]
    );
}

#[test]
fn a_list_mentions_only_its_rows() {
    assert_eq!(
        rows("Role,Screen,Level\nClerk,Orders,Read\nClerk,Orders,Write\nAdmin,Stock,None\n"),
        ["Orders: Clerk=Read+Write", "Stock: Admin=-"]
    );
    assert_eq!(
        rows("RoleID,RoleName,System,Entitlement,Sensitive\nR1,Clerk,ERP,Pay invoices,N\n"),
        ["ERP>Pay invoices: Clerk=Yes"]
    );
    assert_eq!(
        rows("permission,roles\norders.view,\"Clerk, Admin\"\n"),
        ["orders.view: Clerk=Yes Admin=Yes"]
    );
    assert_eq!(
        rows("Role,Module,View,Export\nClerk,Orders,Y,N\n,Stock,Y,\n"),
        [
            "Orders.View: Clerk=Yes",
            "Orders.Export: Clerk=-",
            "Stock.View: Clerk=Yes",
            "Stock.Export: Clerk=-"
        ]
    );
    assert_eq!(rows("User,Permission set\nAda,Returns\n"), ["Returns: Ada=Yes"]);
    assert_eq!(rows("role,route,permission\nClerk,/users,deny\n"), ["/users: Clerk=-"]);
}

#[test]
fn a_column_that_may_withhold_a_grant_is_never_skipped() {
    let text = "Role,Screen,Erlaubt\nClerk,Orders,nein\n";
    assert_refused(text, "add `--map level=Erlaubt`, and otherwise `--ignore Erlaubt`");

    let layout = Layout { maps: vec![parse_map("level=Erlaubt").unwrap()], ..Layout::default() };
    let files = attempt(text.as_bytes(), &layout, &MatrixOptions::default()).unwrap();
    assert_eq!(render(&files[0]), ["Orders: Clerk=-"]);
}

#[test]
fn titles_sections_and_grouped_headers_are_understood() {
    assert_eq!(
        rows(
            "Access review\nY = granted\n\nModule,Clerk,,Admin,\n,View,Edit,View,Edit\n\
             Orders,Y,,Y,Y\nTotal,1,0,1,1\n"
        ),
        ["Orders.View: Clerk=Yes Admin=Yes", "Orders.Edit: Clerk=- Admin=Yes"]
    );
    assert_eq!(
        rows(
            ",Stores,,Office\nPermission,Clerk,Manager,Buyer\nOrders,,,\nView,Y,Y,N\n\
             Stock,,,\nView,N,Y,Y\n"
        ),
        ["Orders.View: Clerk=Yes Manager=Yes Buyer=-", "Stock.View: Clerk=- Manager=Yes Buyer=Yes"]
    );
    assert_eq!(
        rows("Nr,Bereich,Funktion,Kasse\n1,Verkauf,Storno,ja\n2,,Rabatt,nein\n3,,Bon,ja\n"),
        ["Verkauf>Storno: Kasse=Yes", "Verkauf>Rabatt: Kasse=-", "Verkauf>Bon: Kasse=Yes"]
    );
}

#[test]
fn a_row_without_marks_is_asked_about_unless_the_file_tells() {
    let text = "Task,Clerk,Admin\nSales,,\nRefund,,Y\n";
    assert_refused(text, "such as `Sales`, the heading of a section");

    let read_as = |meaning| {
        let options = MatrixOptions { empty_rows: Some(meaning), ..MatrixOptions::default() };
        render(&file_with(text, &options))
    };
    assert_eq!(read_as(EmptyRows::Sections), ["Sales>Refund: Clerk=- Admin=Yes"]);
    assert_eq!(read_as(EmptyRows::Permissions)[0], "Sales: Clerk=- Admin=-");
    assert_eq!(rows("Task,Clerk,Admin\na.view,,\nb.view,,Y\n")[0], "a.view: Clerk=- Admin=-");
}

#[test]
fn contradictions_and_broken_rows_are_refused() {
    assert_eq!(rows("Task,Clerk\nRefund,Y\nRefund,yes\n"), ["Refund: Clerk=Yes"]);
    for (text, expected) in [
        ("Task,Clerk\nRefund,R\nRefund,W\n", "3: Clerk: `Refund`, first listed on line 2, has"),
        ("Task,Clerk,Clerk\nRefund,Y,\n", "different marks for `Clerk`"),
        ("Role,Task,Allowed\nClerk,Refund,Y\nClerk,Refund,N\n", "different marks for `Clerk`"),
        ("Task,Clerk,Admin\nRefund,Y,Y\nVoid,Y", "3: row: the row has 2 cells"),
        ("Task,Clerk,,Admin\nRefund,Y,Y,Y\n", "no header: fill in cell C1"),
        ("Module,,Clerk,\n,Edit,View,Edit\nOrders,Y,Y,Y\n", "`Edit` has no name above it"),
        ("Role,Permission,Status\nClerk,a.read,Revoked\n", "`Status` may say what a row grants"),
        ("Resource,Scope,Clerk\nOrders,own store,RW\n", "`Scope` may limit what a row grants"),
        ("User,Store,Returns\nKit,lon01,Y\n", "`Store` may limit what a row grants"),
        ("Resource,Class,Clerk\nOrders,Configuration,RW\n", "invalid class"),
        ("Task,Clerk\nRefund,Yes - approval\n", "What does `Yes - approval` mean"),
        ("Task,Clerk\nRefund,RD\n", "What does `RD` mean"),
        ("Role,System,Entitlement\nClerk,ERP,\n", "has no rows below its header"),
        ("Task,Clerk\nRefund,Y\n,Y\n", "3: Task: the cell is blank"),
        ("Refund,Y,N\nVoid,N,Y\n", "no header names roles"),
        ("| Task | Clerk |\n|---|---|\n| Refund | Y |\n", "a CSV, xlsx, xls or ods file"),
        ("", "the file is empty"),
    ] {
        assert_refused(text, expected);
    }
}

#[test]
fn an_export_keeps_its_notations_and_its_origin() {
    let text = format!(
        "parent,id,name,'=POS,Role\n,,{ORIGIN},,\n,Coupon,Coupon,Read (2 of 31 endpoints),\n\
         Coupon,e1,GET /a,yes,implied through open access\n,Total,Total,,Write (some endpoints)\n"
    );
    let file = file_with(&text, &MatrixOptions::default());
    assert_eq!(
        render(&file),
        [
            "Coupon: =POS=Read/2 Role=-",
            "Coupon>GET /a: =POS=Yes Role=Implied",
            "Total: =POS=- Role=Write/0"
        ]
    );

    let FileFormat::Export(Some(origin)) = file.format else { panic!("no origin") };
    assert_eq!((origin.kind, origin.to_string().as_str()), (MatrixKind::GroupsData, ORIGIN));

    assert_eq!(rows("parent,id,name,Kit\n,a,A,yes at store:s1\n"), ["A: Kit=Conditional"]);
    assert_refused(&text.replace("groups_data", "users_modules"), "Users × Modules is derived");
    assert_refused(&text.replace("=57", "=x"), "origin was altered");
    assert_refused("parent,id,name,Kit\n,a,A,view through Desk\n", "the file is a report");
}

#[test]
fn a_workbook_has_merged_marks_hidden_rows_and_other_sheets() {
    let mut workbook = Workbook::new();
    let cover = workbook.add_worksheet().set_name("Cover").unwrap();
    cover.write(0, 0, "Access review").unwrap();
    let sheet = workbook.add_worksheet().set_name("Roles").unwrap();
    sheet.merge_range(0, 0, 0, 2, "Who may do what", &Format::new()).unwrap();
    sheet.write_row(1, 0, ["Task", "Clerk", "Admin"]).unwrap();
    sheet.write_column(2, 0, ["Sell", "Refund", "Void"]).unwrap();
    sheet.merge_range(2, 1, 3, 2, "Y", &Format::new()).unwrap();
    sheet.write(4, 2, true).unwrap().set_row_hidden(4).unwrap();
    let bytes = workbook.save_to_buffer().unwrap();

    let options = MatrixOptions::default();
    let refusal = attempt(&bytes, &Layout::default(), &options).unwrap_err();
    assert!(refusal.contains("1 hidden row") && refusal.ends_with("(sheet `Roles`)"), "{refusal}");

    let layout = Layout { hidden_rows: Some(HiddenRows::Read), ..Layout::default() };
    assert_eq!(
        render(&attempt(&bytes, &layout, &options).unwrap()[0]),
        ["Sell: Clerk=Yes Admin=Yes", "Refund: Clerk=Yes Admin=Yes", "Void: Clerk=- Admin=Yes"]
    );
}

#[test]
fn another_import_points_to_that_of_matrices() {
    let text = b"Role,Screen,Level\nClerk,Orders,Read\n";
    let read = read_table(text, ImportKind::Stores.columns(), "stores", &Layout::default());
    assert!(read.unwrap_err().to_string().contains("import it as `matrix`"));
}
