//! The `bailiwick policy matrix` command that is equivalent to a screen, and saves it to a file.

use bailiwick_policy::report::matrix::MatrixKind;
use bailiwick_rpc::api::UNUSED_DAYS;

use super::{current, pane};
use crate::cli::args::{AnyMatrix, MatrixFlags, MatrixVerb, PolicyVerb};
use crate::console::built_ins;
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;

pub fn command_line(model: &Model) -> Option<Vec<String>> {
    let words = words(pane::kind(model), &flags(model));
    Some(of_org(model.org.as_ref(), &Vec::from_iter(words.iter().map(String::as_str))))
}

/// Asks for a file, and saves the matrix with its filters and switches.
pub fn open(model: &mut Model, _: &mut Effects) {
    let kind = pane::kind(model);
    let flags = flags(model);
    let words = words(kind, &flags);
    let words: Vec<&str> = words.iter().map(String::as_str).chain(["--with-origin"]).collect();
    let file = format!("{}.xlsx", subcommand(kind).join("").replace("--", "-"));
    let note = "A workbook (.xlsx) or CSV file with all rows and columns that pass the filters. \
                An existing file is never overwritten.";

    let build = move |[file]: [FormEntry; 1]| {
        let out = Some(file.required()?.into());
        let flags = MatrixFlags { out, records_origin: true, ..flags.clone() };
        Ok(Subcommand::Policy(PolicyVerb::Matrix(AnyMatrix::Grants(Box::new(MatrixVerb::new(
            kind, flags,
        ))))))
    };
    let lines = [(fields::NEW_FILE.flag("--out"), file.as_str())];
    Form::command("Save the matrix", note, &words, lines, build).open(model);
}

/// The options of the screen. The command can't unfold single rows, so it unfolds all instead.
fn flags(model: &Model) -> MatrixFlags {
    let request = pane::window_request(model);
    let query = request.query;
    let has_unfolded_rows = query.folding.all == Some(false) || !query.folding.toggled.is_empty();

    MatrixFlags {
        unfold: query.kind.starts_folded() && has_unfolded_rows,
        rows: query.row_filter,
        columns: query.column_filter,
        granted_only: query.granted_only,
        differences_only: query.differences_only,
        place: query.place.map(Into::into),
        selector: query.stores.and_then(|text| text.parse().ok()),
        compare_with: request.compare_with.map(|revision| revision.0),
        unused: current(model).options.marks_unused.then_some(UNUSED_DAYS),
        built_in: !built_ins::are_hidden(model),
        ..MatrixFlags::default()
    }
}

fn subcommand(kind: MatrixKind) -> &'static [&'static str] {
    match kind {
        MatrixKind::GroupsData => &["access-groups"],
        MatrixKind::GroupsConfig => &["access-groups", "--config"],
        MatrixKind::SetsModules => &["permission-sets"],
        MatrixKind::UsersSets => &["users"],
        MatrixKind::UsersModules => &["users", "--modules"],
        MatrixKind::ControlsScopes => &["access-controls"],
        MatrixKind::UserGroupsControls => &["access-controls", "--user-groups"],
        MatrixKind::RolesPrivileges => &["roles"],
        MatrixKind::RolesEndpoints => &["roles", "--endpoints"],
        MatrixKind::ApplicationsRoles => &["roles", "--applications"],
    }
}

fn words(kind: MatrixKind, flags: &MatrixFlags) -> Vec<String> {
    let mut words = vec!["policy".to_owned(), "matrix".to_owned()];
    words.extend(subcommand(kind).iter().map(|word| (*word).to_owned()));
    for (flag, terms) in [("--rows", &flags.rows), ("--columns", &flags.columns)] {
        if !terms.is_empty() {
            words.push(format!("{flag}={terms}"));
        }
    }

    let switches = [
        ("--granted-only", flags.granted_only),
        ("--differences-only", flags.differences_only),
        ("--unfold", flags.unfold),
        ("--built-in", flags.built_in),
    ];
    words.extend(switches.into_iter().filter(|(_, is_on)| *is_on).map(|(flag, _)| flag.to_owned()));

    words.extend(flags.place.as_ref().map(|place| format!("--place={place}")));
    words.extend(flags.selector.as_ref().map(|selector| format!("--where={selector}")));
    words.extend(flags.unused.map(|days| format!("--unused={days}")));
    words.extend(flags.compare_with.map(|revision| format!("--compare-with={revision}")));
    words
}
