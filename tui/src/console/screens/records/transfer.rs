//! Imports and exports the kind of record that a list shows.

use std::path::PathBuf;

use bailiwick_admin::import::ImportKind;
use bailiwick_policy::selector::Selector;

use crate::cli::args::{
    Destination, Export, Import, LabelFlags, LayoutFlags, OpenApiFlags, PlaceFlags, UserImportFlags,
};
use crate::console::effect::Effects;
use crate::console::screens::answers::none_runs;
use crate::console::screens::prelude::*;
use crate::parse::parse_switch;

const KEYS: &[Binding] = &[
    Binding::create(
        "import",
        "i",
        "Import",
        "Import a CSV file or a workbook, step by step",
        import,
    )
    .when(none_runs),
    Binding::new("export", "X", "Export", "Export all records of this kind as a CSV file", export)
        .rowless(),
];

/// The keys for a screen; none if its records cannot be imported.
pub fn keys(screen: &Screen) -> &'static [Binding] {
    if kind_of(screen).is_some() { KEYS } else { &[] }
}

fn kind_of(screen: &Screen) -> Option<ImportKind> {
    match screen.noun {
        "store" => Some(ImportKind::Stores),
        "till" => Some(ImportKind::Tills),
        "zone" => Some(ImportKind::Zones),
        "concept" => Some(ImportKind::Concepts),
        "user" => Some(ImportKind::Users),
        "endpoint" | "resource" => Some(ImportKind::Endpoints),
        _ => None,
    }
}

fn shown_kind(model: &Model) -> Option<ImportKind> {
    kind_of(if model.view == View::Tree { model.tree.places_screen() } else { model.view.screen() })
}

fn import(model: &mut Model, _: &mut Effects) {
    crate::console::screens::import::open_form(model, shown_kind(model));
}

/// The arguments of an import without a file or options.
pub fn import_args(kind: ImportKind) -> Import {
    Import {
        kind,
        file: None,
        layout: LayoutFlags::default(),
        users: UserImportFlags::default(),
        labels: LabelFlags::default(),
        places: PlaceFlags::default(),
        daily_hours: false,
        time_zone_alias: Vec::new(),
        openapi: OpenApiFlags::default(),
        dry_run: false,
        resume: None,
        errors: None,
        sha256: None,
        expect: None,
        corrections: None,
    }
}

fn export(model: &mut Model, _: &mut Effects) {
    let Some(kind) = shown_kind(model) else { return };
    let note = "The file lists all records, whatever the filter. An import can read it.";
    // The revision keeps the name apart from that of an imported file, which probably exists.
    let file = format!("{}-r{}.csv", kind.name(), model.revision);

    match kind {
        ImportKind::Users => export_users(model, note, &file),
        ImportKind::Stores | ImportKind::Tills => export_selection(model, kind, &file),
        _ => export_all(model, kind, note, &file),
    }
}

/// Opens the form for an export that has no options.
fn export_all(model: &mut Model, kind: ImportKind, note: &'static str, file: &str) {
    let build = move |[file]: [FormEntry; 1]| {
        let to = parse_destination(file)?;
        Ok(Subcommand::Export(match kind {
            ImportKind::Stores | ImportKind::Allocations => {
                Export::Stores { group: None, selector: None, to }
            }
            ImportKind::Tills => Export::Tills { selector: None, to },
            ImportKind::Zones => Export::Zones { to },
            ImportKind::Concepts => Export::Concepts { to },
            ImportKind::Users => Export::Users { with_sets: false, to },
            ImportKind::Endpoints | ImportKind::OpenApi => Export::Endpoints { to },
        }))
    };

    let title = format!("Export {}", kind.name());
    Form::command(title, note, &["export", kind.name()], [(fields::NEW_FILE, file)], build)
        .open(model);
}

fn export_users(model: &mut Model, note: &'static str, file: &str) {
    let build = |[file, sets]: [FormEntry; 2]| {
        let to = parse_destination(file)?;
        let with_sets = sets.parse(parse_switch)?.unwrap_or(false);
        Ok(Subcommand::Export(Export::Users { with_sets, to }))
    };

    let lines = [(fields::NEW_FILE, file), (fields::EXPORT_WITH_SETS, "")];
    Form::command("Export users", note, &["export", "users"], lines, build).open(model);
}

/// Exports the stores or tills that match a selector, which starts as the list's filter.
fn export_selection(model: &mut Model, kind: ImportKind, file: &str) {
    let note = "The file lists the records that match the filter. An import can read it.";
    let filter = model.filter_text(model.view).trim().to_owned();
    let build = move |[file, selector]: [FormEntry; 2]| {
        let to = parse_destination(file)?;
        let selector = selector.parse(str::parse::<Selector>)?;
        Ok(Subcommand::Export(match kind {
            ImportKind::Tills => Export::Tills { selector, to },
            _ => Export::Stores { group: None, selector, to },
        }))
    };

    let title = format!("Export {}", kind.name());
    let lines = [(fields::NEW_FILE, file), (fields::STORE_SELECTOR, filter.as_str())];
    Form::command(title, note, &["export", kind.name()], lines, build).open(model);
}

fn parse_destination(file: FormEntry) -> Result<Destination, String> {
    Ok(Destination { file: Some(PathBuf::from(file.required()?)), delimiter: None })
}
