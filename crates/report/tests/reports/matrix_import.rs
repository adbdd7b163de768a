//! The comparison of a matrix file with the policy.

use bailiwick_fixtures::people::{CARE, create_set, give, people, set_id};
use bailiwick_fixtures::world::*;
use bailiwick_model::access::{Class, Narrow};
use bailiwick_model::state::State;
use bailiwick_report::matrix::*;

const CUSTOMER: &str = "Customer";
const READ_CUSTOMERS: &str = "GET /v2/customers";
const ADD_CUSTOMER: &str = "POST /v2/customers";
const FIND_CUSTOMER: &str = "GET /v2/customers/{}";

/// The group Till reads customers and points. Kiosk reads customers, by one endpoint of three.
fn world() -> World {
    let mut world = people();
    world.ok(endpoints(&[("GET", "/v2/customers/{id}", CUSTOMER, Class::Data)]));
    world.ok(create_group("Till", &[(CUSTOMER, "r"), ("Points", "r")]));
    world.ok(create_group("Kiosk", &[]));
    world.ok(narrowed("Kiosk", CUSTOMER, "r", Narrow::Only(vec![id(READ_CUSTOMERS)])));
    world
}

fn mark(text: &str) -> Mark {
    match text {
        "" => Mark::Nothing,
        "Y" => Mark::Yes,
        _ => text.parse().map_or_else(|_| Mark::Actions(id(text)), Mark::Levels),
    }
}

/// Stands in for the text of an export, in which the conditions are only a number of places.
fn exported_mark(value: CellValue, _row: &str) -> Option<Mark> {
    let places = value.sources.iter().flat_map(|source| &source.places).count() as u64;
    Some(match value.access {
        Access::None | Access::Summary(_) => Mark::Nothing,
        Access::Levels(levels) if value.limited => Mark::Narrowed(levels, value.endpoints),
        Access::Levels(levels) => Mark::Levels(levels),
        Access::Actions(actions) => Mark::Actions(actions),
        Access::Held | Access::Inactive if places > 0 => Mark::Conditional(places),
        Access::Held | Access::Inactive => Mark::Yes,
        Access::Implied => Mark::Implied,
    })
}

fn narrowed_mark(levels: &str, count: usize) -> Mark {
    Mark::Narrowed(id(levels), Some(Fraction { count, of: 3 }))
}

fn named(name: &str) -> FileHeading {
    FileHeading { name: name.to_owned(), ..FileHeading::default() }
}

fn add_row(file: &mut MatrixFile, heading: FileHeading, marks: impl Iterator<Item = Mark>) {
    let first = file.marks.len() as u32 + 1;
    file.marks.extend(marks);
    file.rows.push(FileRow { heading, cells: (first..=file.marks.len() as u32).collect() });
}

/// Reads lines of cells that are separated by `|`. A row's name may end in `#action`.
fn foreign(header: &str, lines: &[&str]) -> MatrixFile {
    let mut file =
        MatrixFile { columns: header.split('|').map(named).collect(), ..MatrixFile::default() };
    for line in lines {
        let (name, cells) = line.split_once('|').expect("a name and cells");
        let (name, action) = name.split_once('#').unwrap_or((name, ""));
        let heading = FileHeading { action: action.to_owned(), ..named(name) };
        add_row(&mut file, heading, cells.split('|').map(mark));
    }
    file
}

/// A file, and the state from which it was exported.
struct Import {
    file: MatrixFile,
    exported: Option<State>,
    baseline: Baseline,
    answers: MatrixAnswers,
    credential: &'static str,
}

impl Import {
    fn new(file: MatrixFile) -> Self {
        let answers = MatrixAnswers::default();
        Self { file, exported: None, baseline: Baseline::Present, answers, credential: "acme-ann" }
    }

    fn export(world: &World, kind: MatrixKind, is_unfolded: bool) -> Self {
        let all = Span { offset: 0, count: usize::MAX };
        let folding = Folding { all: is_unfolded.then_some(false), ..Folding::default() };
        let query = MatrixQuery { kind, rows: all, columns: all, folding, ..Default::default() };
        let viewpoint = Viewpoint { state: &world.state, viewer: &world.viewer("acme-ann") };
        let window = matrix(&id("acme"), &query, viewpoint, None).expect("a window");

        let revision = world.state.revision;
        let origin = MatrixOrigin { kind, cluster: String::new(), org: id("acme"), revision };
        let mut file = MatrixFile {
            format: FileFormat::Export(Some(origin)),
            columns: window.columns.iter().map(|column| named(&column.name)).collect(),
            ..MatrixFile::default()
        };
        for row in window.rows.iter().filter(|row| row.heading.kind != HeadingKind::Section) {
            let heading = FileHeading { id: row.heading.id.clone(), ..named(&row.heading.name) };
            let marks = row.cells.iter().flat_map(|cell| exported_mark(cell.value.clone(), ""));
            add_row(&mut file, heading, marks);
        }

        let exported = Some(world.state.clone());
        Self { exported, baseline: Baseline::Revision(revision), ..Self::new(file) }
    }

    fn with_baseline(self, baseline: Baseline) -> Self {
        Self { exported: None, baseline, ..self }
    }

    fn set(mut self, column: &str, row: &str, mark: Mark) -> Self {
        let column = self.file.columns.iter().position(|it| it.name == column).expect("a column");
        let row = self.file.rows.iter().find(|it| it.heading.id == row).expect("a row");
        self.file.marks[row.cells[column] as usize - 1] = mark;
        self
    }

    fn try_compare(&self, world: &World) -> Result<MatrixComparison, ComparisonError> {
        let viewer = &world.viewer(self.credential);
        let comparison = FileComparison {
            org: &id("acme"),
            answers: &self.answers,
            current: Viewpoint { state: &world.state, viewer },
            baseline: self.baseline,
            exported_mark,
            exported: self.exported.as_ref().map(|state| Viewpoint { state, viewer }),
        };
        comparison.compare(std::slice::from_ref(&self.file), 0)
    }

    fn compare(&self, world: &World) -> MatrixComparison {
        self.try_compare(world).expect("a comparison")
    }

    /// Applies the edits and returns them in words. A second import must change nothing.
    fn apply(&self, world: &mut World) -> Vec<String> {
        let result = self.compare(world);
        assert!(result.is_complete(), "{result:?}");

        let changes = result.edits.cells().filter(|(_, it)| it.seen != Some(it.value));
        let changes = changes.map(|(column, it)| {
            format!("{}: {} = {}", column.as_str(), it.row, it.row.describe(it.value))
        });
        let changes = changes.collect();
        if !result.edits.columns.is_empty() {
            world.ok(result.edits.into_command(&id("acme")));
        }

        let again = self.compare(world);
        assert!(again.is_complete() && again.edits.columns.is_empty(), "{again:?}");
        changes
    }
}

fn groups(world: &World) -> Import {
    Import::export(world, MatrixKind::GroupsData, true)
}

/// Whether a group may call each endpoint of Customer.
fn customer_calls(world: &World, group: &str) -> [bool; 3] {
    let group = world.group(group);
    [READ_CUSTOMERS, FIND_CUSTOMER, ADD_CUSTOMER].map(|endpoint| {
        let endpoint = &world.acme_state().endpoints[endpoint];
        group.levels(&id(CUSTOMER), Class::Data).intersects(endpoint.needed())
            && group.admits(&id(CUSTOMER), Class::Data, &endpoint.id)
    })
}

fn texts(items: &[impl ToString]) -> Vec<String> {
    items.iter().map(ToString::to_string).collect()
}

#[test]
fn an_unchanged_export_is_no_change_and_a_derived_one_is_refused() {
    let world = world();
    for kind in MatrixKind::ALL {
        for is_unfolded in [false, true] {
            for baseline in [None, Some(Baseline::Unrecorded), Some(Baseline::Present)] {
                let mut import = Import::export(&world, kind, is_unfolded);
                if let Some(baseline) = baseline {
                    import = import.with_baseline(baseline);
                }

                let result = import.try_compare(&world);
                if matches!(kind, MatrixKind::UsersModules | MatrixKind::RolesEndpoints) {
                    assert_eq!(result, Err(ComparisonError::Derived(kind)));
                } else {
                    let result = result.unwrap();
                    assert!(result.is_complete() && result.kept == 0, "{result:?}");
                    assert_eq!(result.edits, Default::default(), "{kind:?}");
                }
            }
        }
    }
}

#[test]
fn unedited_cells_of_a_grant_follow_the_edited_one() {
    for (group, row, mark, expected) in [
        ("Till", CUSTOMER, mark("rw"), [true, true, true]),
        ("Till", CUSTOMER, mark(""), [false, false, false]),
        ("Till", FIND_CUSTOMER, mark(""), [true, false, false]),
        ("Kiosk", ADD_CUSTOMER, mark("Y"), [true, false, true]),
        ("Kiosk", CUSTOMER, narrowed_mark("rw", 1), [true, false, false]),
        ("Kiosk", CUSTOMER, mark("r"), [true, true, false]),
    ] {
        let mut world = world();
        let changes = groups(&world).set(group, row, mark).apply(&mut world);
        assert_eq!(changes.len(), 1, "{changes:?}");
        assert_eq!(customer_calls(&world, group), expected, "{group} {row} {mark:?}");
    }
}

#[test]
fn a_narrowed_cell_is_never_imported_as_a_whole_grant() {
    let mut world = world();
    let copy = |import: Import| import.set("Old", CUSTOMER, narrowed_mark("r", 1));

    let result = copy(Import::export(&world, MatrixKind::GroupsData, false)).compare(&world);
    assert!(result.edits.columns.is_empty());
    assert!(result.errors[0].contains("does not say which endpoints"), "{result:?}");

    copy(groups(&world)).set("Old", FIND_CUSTOMER, Mark::Yes).apply(&mut world);
    assert_eq!(customer_calls(&world, "Old"), [false, true, false]);

    // Other files cannot show a narrowing, so they do not mention it.
    Import::new(foreign("Kiosk", &["Customer|rw"])).apply(&mut world);
    assert_eq!(customer_calls(&world, "Kiosk"), [true, false, false]);
}

#[test]
fn a_later_change_is_kept_unless_the_file_changes_the_same_grant() {
    let mut world = world();
    let mut import = Import::export(&world, MatrixKind::GroupsData, false)
        .set("Till", CUSTOMER, mark("rw"))
        .set("Till", "Store", mark("r"));
    world.ok(edit_group("Till", &[(CUSTOMER, "w"), ("Points", "rw")]));

    let result = import.compare(&world);
    assert_eq!((result.kept, result.edits.cells().count()), (1, 1));
    assert_eq!(
        texts(&result.conflicts),
        ["Till, Customer (Data): Read+Write in the file, Write now, Read at the export"]
    );

    import.answers.conflicts = Some(Resolution::Keep);
    assert_eq!(import.apply(&mut world), ["till: Store (Data) = Read"]);
    import.answers.conflicts = Some(Resolution::Overwrite);
    assert_eq!(import.apply(&mut world), ["till: Customer (Data) = Read+Write"]);
}

#[test]
fn an_edited_endpoint_conflicts_with_a_revoked_resource() {
    let mut world = world();
    let import = groups(&world).set("Till", ADD_CUSTOMER, Mark::Yes);
    world.ok(edit_group("Till", &[(CUSTOMER, "none")]));

    let result = import.compare(&world);
    assert_eq!((result.conflicts.len(), result.edits.columns.len()), (1, 0));
}

#[test]
fn without_its_revision_a_cell_that_may_have_changed_is_a_conflict() {
    let mut world = world();
    let revision = world.state.revision;
    let edited = groups(&world).set("Till", "Store", mark("r")).set("Old", "Store", mark("r"));
    world.ok(rename_group("Old", "OLD"));

    let unavailable = edited.with_baseline(Baseline::Unavailable(revision));
    assert_eq!(
        texts(&unavailable.compare(&world).conflicts),
        ["OLD, Store (Data): Read in the file, none now"]
    );
    assert_eq!(unavailable.with_baseline(Baseline::Unrecorded).compare(&world).conflicts.len(), 2);
}

#[test]
fn a_title_means_the_column_that_had_it_at_the_export() {
    let mut world = world();
    let import = groups(&world).set("Till", "Store", mark("r"));
    world.ok(rename_group("Till", "Counter"));
    assert_eq!(import.apply(&mut world), ["till: Store (Data) = Read"]);
}

#[test]
fn a_deleted_column_is_asked_about_only_if_the_file_changes_it() {
    let mut world = world();
    world.ok(create_set("Spare", CARE));
    let mut import = Import::export(&world, MatrixKind::SetsModules, true);
    world.ok(remove(set_id("spare")));
    assert_eq!(import.apply(&mut world), [""; 0]);

    // Not even the creation of unknown names undoes a deletion.
    import = import.set("Spare", "Member Care/Customer Profile", mark("V"));
    import.answers.create_unknown = true;
    assert_eq!(
        texts(&import.compare(&world).unknown),
        ["permission set `Spare` was deleted after the export"]
    );
}

#[test]
fn free_form_permissions_become_scopes() {
    let mut world = world();
    let lines = ["suppliers.view#view|Y|Y", "suppliers.export#export||Y", "Sick leave#manage||Y"];
    let mut import = Import::new(foreign("Buyer (2 users)|Manager [HQ]", &lines));
    import.file.may_be_transposed = true;

    let result = import.compare(&world);
    let new_names = Vec::from_iter(result.unknown.iter().flat_map(|it| it.new_name.as_deref()));
    assert_eq!(result.kinds, [MatrixKind::ControlsScopes]);
    assert_eq!(
        new_names,
        ["Buyer", "Manager [HQ]", "suppliers.view", "suppliers.export", "sick-leave.manage"]
    );

    import.answers.create_unknown = true;
    assert_eq!(
        import.apply(&mut world),
        [
            "Buyer: suppliers.view = yes",
            "Manager [HQ]: sick-leave.manage = yes",
            "Manager [HQ]: suppliers.export = yes",
            "Manager [HQ]: suppliers.view = yes",
        ]
    );
}

#[test]
fn unknown_names_leave_the_matrix_to_the_user_and_each_level_becomes_a_scope() {
    let mut world = world();
    let mut import = Import::new(foreign("Baker|Porter", &["Ovens|rw|r", "Trolleys||r"]));
    assert_eq!(import.compare(&world).readings[0].kind, MatrixKind::ControlsScopes);

    import.answers.kind = Some(MatrixKind::ControlsScopes);
    import.answers.create_unknown = true;
    assert_eq!(
        import.apply(&mut world),
        [
            "Baker: ovens.read = yes",
            "Baker: ovens.write = yes",
            "Porter: ovens.read = yes",
            "Porter: trolleys.read = yes",
        ]
    );
}

#[test]
fn names_decide_the_orientation_and_a_misspelling_is_asked_about() {
    let mut world = world();
    let mut import = Import::new(foreign("customer|Points|Webhoks", &["till|r|rw|r"]));
    import.file.may_be_transposed = true;
    assert_eq!(
        texts(&import.compare(&world).unknown),
        ["resource `Webhoks` not found: did you mean `Webhooks`?"]
    );

    import.answers.names.insert("Webhoks".to_owned(), NameAnswer::Use("Webhooks".to_owned()));
    assert_eq!(
        import.apply(&mut world),
        ["till: Points (Data) = Read+Write", "till: Webhooks (Data) = Read"]
    );

    import.answers.names.insert("Pionts".to_owned(), NameAnswer::Skip);
    assert_eq!(import.compare(&world).errors, ["the file has no name `Pionts` to map or skip"]);
}

#[test]
fn a_collision_with_a_standard_set_can_be_renamed() {
    let mut world = world();
    let mut import = Import::new(foreign("Finance Manager", &["Member Care/Customer Profile|V"]));
    import.answers.create_unknown = true;
    assert_eq!(
        import.compare(&world).unknown[0].reason,
        UnknownReason::BuiltIn("Finance Manager".to_owned())
    );

    let renamed = NameAnswer::CreateAs("Finance Lead".to_owned());
    import.answers.names.insert("Finance Manager".to_owned(), renamed);
    assert_eq!(import.apply(&mut world), ["Finance Lead: Member Care/Customer Profile = view"]);
}

#[test]
fn a_line_about_one_action_leaves_the_others() {
    let mut world = world();
    let import = Import::new(foreign("Care", &["Member Care/Customer Profile#Edit|"]));
    assert_eq!(import.apply(&mut world), ["care: Member Care/Customer Profile = view"]);
}

#[test]
fn marks_that_do_not_suit_their_row_are_errors() {
    let world = world();
    for (lines, expected) in [
        (&["Customer|Y"][..], "names no level"),
        (&["Customer|VD"], "only Read and Write"),
        (&["Customer|VE", "Points|VC"], "`Customer` for `Till`: a resource has only"),
        (&["Customer|r", "customer|rw"], "two values"),
        (&["Customer#export|Y"], "has no action `export`"),
        (&["GET /v2/customers/{number}|rw"], "no levels or actions"),
    ] {
        let result = Import::new(foreign("Till", lines)).compare(&world);
        assert!(result.errors[0].contains(expected), "{result:?}");
        assert!(result.edits.columns.is_empty());
    }
}

#[test]
fn a_hidden_user_is_like_one_who_does_not_exist() {
    let mut world = world();
    world.ok(give("sid", "Care", "zone:South"));
    let mut import = Import::new(foreign("sid|sip|sam", &["Care||Y|Y"]));
    import.answers.kind = Some(MatrixKind::UsersSets);
    import.credential = "acme-nor";

    let result = import.compare(&world);
    assert_eq!(texts(&result.unknown), ["user `sid` not found", "user `sip` not found"]);
    assert_eq!(result.column_names, ["sam"]);

    import.credential = "beta-ann";
    assert_eq!(import.compare(&world).edits, Default::default());
}

#[test]
fn endpoints_that_the_author_withholds_do_not_follow_their_resource() {
    for (endpoint, written) in [(READ_CUSTOMERS, Mark::Yes), (FIND_CUSTOMER, Mark::Denied)] {
        let mut world = world();
        let import = groups(&world).set("Old", CUSTOMER, mark("r"));
        import.set("Old", endpoint, written).apply(&mut world);
        assert_eq!(customer_calls(&world, "Old"), [true, false, false], "{written:?}");
    }
}

#[test]
fn different_permissions_never_share_a_scope() {
    let mut import = Import::new(foreign("Cashier|Boss", &["Refund < 50|Y|Y", "Refund > 50|Y|Y"]));
    import.answers.kind = Some(MatrixKind::ControlsScopes);
    import.answers.create_unknown = true;
    assert!(import.compare(&world()).errors[0].contains("both become scope `refund-50`"));
}

#[test]
fn the_places_of_an_assignment_are_neither_edited_nor_removed_unseen() {
    let mut world = world();
    world.ok(give("adm", "Care", "store:north-1"));
    let edit = |mark| Import::export(&world, MatrixKind::UsersSets, true).set("adm", "care", mark);

    for mark in [Mark::Yes, Mark::Conditional(7)] {
        assert!(edit(mark).compare(&world).errors[0].contains("cannot change places"));
    }

    let mut without_origin = edit(Mark::Nothing);
    without_origin.file.format = FileFormat::Export(None);
    without_origin.answers.kind = Some(MatrixKind::UsersSets);
    assert!(without_origin.compare(&world).errors[0].contains("`export matrix`"));

    let removal = edit(Mark::Nothing);
    world.ok(give("adm", "Care", "store:south-1"));
    assert_eq!(removal.compare(&world).conflicts.len(), 1);
}
