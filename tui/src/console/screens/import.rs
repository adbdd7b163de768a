//! The import wizard. After a form has named the file, it has three steps: what each column is
//! imported as, the rows with their faults, and the preview. Each correction repeats the dry run.

mod draw;

use bailiwick_admin::import::{ColumnUse, DateOrder, HiddenRows, ImportKind, Provider};
use bailiwick_policy::selector::Selector;
use bailiwick_rpc::api::At;

use super::answers::none_runs;
use super::prelude::*;
use super::records::transfer;
use crate::cli::args::{Import, ImportVerb, Missing, UserImportFlags};
use crate::cli::exit::Exit;
use crate::cli::import::trial::{Trial, Valid, Verdict};
use crate::console::effect::Effects;
use crate::console::model::Cursor;
use crate::console::stage::{Risk, summary};
use crate::console::theme::Theme;
use crate::console::widgets::dialog::{Act, Confirm};
use crate::console::widgets::form::suggest::rank;
use crate::parse::{parse_default, parse_encoding, parse_switch};

const TRIAL: QueryKey = QueryKey::Data(View::Import, 0);

/// The numbers of the panes.
const COLUMNS: u8 = 0;
const ROWS: u8 = 1;
const PREVIEW: u8 = 2;

const SYNC: FormField = FormField::choice(
    "Sync",
    "For users: whether the file is the truth about the people in it.",
    &[("off", "jobs are only added"), ("on", "their other jobs end")],
)
.extra()
.flag("--sync");
const SUSPEND_MISSING: FormField = FormField::text(
    "Suspend missing",
    "In a sync: the stores, such as zone:north, whose unlisted staff are suspended.",
)
.extra()
.flag("--where");
const KEEP_GROUP: FormField =
    FormField::text("Keep groups", "In a sync: the user groups that nobody leaves, with commas.")
        .extra()
        .flag("--keep-group");
const MAX_LEAVERS: FormField = FormField::text(
    "Max leavers",
    "A sync stops if more people would leave. Empty means 5, or a tenth of the staff.",
)
.extra()
.flag("--max-leavers");
const PROVIDER: FormField = FormField::choice(
    "Provider",
    "Empty detects it from the header.",
    &[("entra", ""), ("google", ""), ("okta", ""), ("none", "Bailiwick's own columns")],
)
.extra()
.flag("--provider");
const REACTIVATE: FormField = FormField::choice(
    "Reactivate",
    "For suspended users that the file lists as active.",
    &[("off", "they stay suspended"), ("on", "they are resumed")],
)
.extra()
.flag("--reactivate");
const DATE_ORDER: FormField = FormField::choice(
    "Date order",
    "For dates such as 01/02/2027. Empty infers it from the other dates.",
    &[("dmy", "the day comes first"), ("mdy", "the month comes first")],
)
.extra()
.flag("--date-order");
const TIME_ZONE: FormField =
    FormField::text("Time zone", "Of the dates, such as UTC. Empty means each store's own.")
        .extra()
        .flag("--time-zone");
pub(super) const SHEET: FormField =
    FormField::text("Sheet", "For a workbook with several possible sheets.")
        .extra()
        .flag("--sheet");
pub(super) const HIDDEN_ROWS: FormField = FormField::choice(
    "Hidden rows",
    "For a workbook with hidden or filtered rows.",
    &[
        ("read", "they are imported"),
        ("skip", "they are left out"),
        ("deleted", "a sync takes them for missing"),
    ],
)
.extra()
.flag("--hidden-rows");
const TIME_ZONE_ALIAS: FormField = FormField::text(
    "Time zone alias",
    "For stores: what a name means, as in EST=America/New_York.",
)
.extra()
.flag("--time-zone-alias");
pub(super) const FILE: FormField =
    FormField::new("File", "The CSV file or workbook to read.", Kind::File { must_exist: true });
const DEFAULT: FormField =
    FormField::text("Defaults", "For blank cells, as in place=zone:north, groupName=Staff.")
        .extra()
        .flag("--default");
pub(super) const ENCODING: FormField =
    FormField::text("Encoding", "For a CSV file that is not in UTF-8, such as windows-1252.")
        .extra()
        .flag("--encoding");

/// The fields for a file of users.
const USER_FIELDS: [FormField; 8] =
    [SYNC, SUSPEND_MISSING, KEEP_GROUP, MAX_LEAVERS, PROVIDER, REACTIVATE, DATE_ORDER, TIME_ZONE];

#[derive(Clone, Debug, Default)]
pub struct Wizard {
    /// The import, with the user's corrections of the columns.
    command: Option<Invocation>,
    form: Option<Box<Form>>,
    /// The screen that the wizard was opened from.
    origin: View,
    /// The pane that the cursor belongs to.
    pane: u8,
    /// While a column's use is being chosen, the cursor in the list of columns.
    picking: Option<Cursor>,
    /// The text by which the choices were last filtered.
    search: String,
    /// The progress is `None` until the import is confirmed.
    progress: Option<Progress>,
}

#[derive(Clone, Debug, Default)]
struct Progress {
    batches: usize,
    state: ImportState,
}

#[derive(Clone, Debug, Default)]
enum ImportState {
    #[default]
    Running,
    Done,
    /// The import stopped for this reason.
    Stopped(String),
}

impl Progress {
    fn is_running(&self) -> bool {
        matches!(self.state, ImportState::Running)
    }
}

pub static SCREEN: Screen = Screen {
    title: "Import",
    parent: |model| Some(model.import.origin),
    keys: KEYS,
    awaits: |model| (is_checking(model) && model.requests.error(TRIAL).is_none()).then_some(TRIAL),
    queries: |model| {
        let query = dry_run_read(model).map(|read| Query::read(TRIAL, read, Fresh::Once));
        Ok(Vec::from_iter(query))
    },
    refresh_derived,
    focus,
    pane: |model| (pane_mut(model), PREVIEW),
    trail,
    draw: draw::draw,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Select",
        "Choose what a column is imported as, continue, or apply the import",
        select,
    )
    .when(can_select),
    Binding::new("edit", "e", "File", "Choose another file, or change how it is read", reopen_form)
        .rowless()
        .when(none_runs),
];

/// Opens the form that names the file. Without a kind, it asks for that too.
pub fn open_form(model: &mut Model, kind: Option<ImportKind>) {
    let mut lines = Vec::from_iter(kind.is_none().then_some((fields::IMPORT_CONTENT, "stores")));
    lines.extend([FILE, fields::REASON, DEFAULT, ENCODING].map(|field| (field, "")));
    if kind.is_none_or(|kind| kind == ImportKind::Users) {
        lines.extend(USER_FIELDS.map(|field| (field, "")));
    }
    if kind.is_none_or(|kind| kind == ImportKind::Stores) {
        lines.push((TIME_ZONE_ALIAS, ""));
    }
    lines.extend([HIDDEN_ROWS, SHEET].map(|field| (field, "")));

    let title = format!("Import {}", kind.map_or("a file", ImportKind::name));
    let note = "You can check the columns and the rows before anything changes.";
    let words =
        ["import"].into_iter().chain(kind.map(ImportKind::name)).map(str::to_owned).collect();
    Form { words, ..Form::new(title, note, &lines, start) }.open(model);
}

fn reopen_form(model: &mut Model, _: &mut Effects) {
    match model.import.form.clone() {
        Some(form) => Form { focus: 0, ..*form }.reopen(model),
        None => open_form(model, None),
    }
}

/// Starts the wizard with the submitted form. If the form was reopened from the wizard, the
/// corrections of the columns are kept as long as the kind of file is the same.
fn start(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let mut new_args = parse_args(form)?;
    let is_editing = model.view == View::Import;
    if is_editing
        && let Some(earlier) = args(model)
        && earlier.kind == new_args.kind
    {
        new_args.corrections.clone_from(&earlier.corrections);
    }

    let reason = form.entry_for(fields::REASON).text;
    model.import = Wizard {
        command: Some(Invocation::with_reason(reason, new_args.into())),
        form: Some(Box::new(form.clone())),
        origin: if is_editing { model.import.origin } else { model.view },
        ..Wizard::default()
    };

    reset_screen(model);
    go(model, View::Import);
    Ok(())
}

/// Forgets the dry run, the pane, the filter and the cursor of an earlier import.
fn reset_screen(model: &mut Model) {
    model.requests.forget(TRIAL);
    model.requests.replies.remove(&TRIAL);
    model.panes.remove(&View::Import);
    model.filters.remove(&View::Import);
    model.cursors.remove(&View::Import);
}

fn parse_args(form: &Form) -> Result<Import, String> {
    let line = |field| form.entry_for(field);
    let kind = parse_kind(form)?;

    let mut args = Import {
        file: Some(line(FILE).required()?.into()),
        users: parse_user_flags(form, kind)?,
        corrections: Some(Vec::new()),
        ..transfer::import_args(kind)
    };
    args.time_zone_alias = line(TIME_ZONE_ALIAS).parse_list(str::parse)?;
    args.layout.sheet = line(SHEET).text;
    args.layout.hidden_rows =
        line(HIDDEN_ROWS).parse(one_of(HiddenRows::ALL.map(|choice| (choice.name(), choice))))?;
    args.layout.encoding = line(ENCODING).parse(parse_encoding)?;
    args.layout.defaults = line(DEFAULT).parse_list(parse_default)?;
    Ok(args)
}

/// The kind that the user chose, or else the one in the form's command, such as `import stores`.
fn parse_kind(form: &Form) -> Result<ImportKind, String> {
    let kinds = one_of(ImportKind::ALL.map(|kind| (kind.name(), kind)));
    let chosen = form.entry_for(fields::IMPORT_CONTENT).parse(&kinds)?;
    let preset = form.words.get(1).and_then(|name| ImportKind::from_name(name));

    match chosen.or(preset) {
        None | Some(ImportKind::OpenApi) => Err("choose what the file contains".to_owned()),
        Some(kind) => Ok(kind),
    }
}

fn parse_user_flags(form: &Form, kind: ImportKind) -> Result<UserImportFlags, String> {
    let line = |field| form.entry_for(field);
    let is_users = kind == ImportKind::Users;
    let providers = one_of(Provider::ALL.map(|provider| (provider.name(), provider)));
    let date_orders = one_of(DateOrder::ALL.map(|order| (order.name(), order)));
    let selector = line(SUSPEND_MISSING).parse(str::parse::<Selector>)?;

    let flags = UserImportFlags {
        provider: line(PROVIDER).parse(providers)?,
        reactivate: line(REACTIVATE).parse(parse_switch)?.unwrap_or_default(),
        date_order: line(DATE_ORDER).parse(date_orders)?,
        // The operator sees the use of each column, and can change it.
        staff_list: is_users,
        time_zone: line(TIME_ZONE).parse(str::parse)?,
        sync: line(SYNC).parse(parse_switch)?.unwrap_or_default(),
        missing: selector.as_ref().map(|_| Missing::Suspend),
        selector,
        keep_group: line(KEEP_GROUP).list(),
        max_leavers: line(MAX_LEAVERS).parse(str::parse::<u64>)?,
    };

    let needs_sync =
        flags.missing.is_some() || !flags.keep_group.is_empty() || flags.max_leavers.is_some();
    if needs_sync && !flags.sync {
        return Err("Sync: turn it on, or clear the fields that apply only to a sync".to_owned());
    }
    Ok(flags)
}

fn args(model: &Model) -> Option<&Import> {
    match &*model.import.command.as_ref()?.subcommand {
        Subcommand::Import(ImportVerb::File(args)) => Some(args),
        _ => None,
    }
}

fn trail(model: &Model) -> Vec<String> {
    let Some(args) = args(model) else { return vec!["Import".to_owned()] };
    let file = args.file.as_ref().and_then(|path| path.file_name()).unwrap_or_default();
    vec![format!("Import {}", args.kind.name()), file.to_string_lossy().into_owned()]
}

/// The request for the dry run. Returns `None` once the import has started.
fn dry_run_read(model: &Model) -> Option<Read> {
    let command = model.import.command.clone().filter(|_| model.import.progress.is_none())?;
    Some(Read::Answer(Request { command, org: model.org.clone(), at: At::Local, columns: 0 }))
}

/// The last dry run, which may predate a correction.
fn trial(model: &Model) -> Option<&Trial> {
    match model.requests.reply(TRIAL)? {
        (_, Response::Answer(Answer::Trial(trial))) => Some(trial),
        _ => None,
    }
}

/// Whether the dry run of the current command is still outstanding.
fn is_checking(model: &Model) -> bool {
    let Some(wanted) = dry_run_read(model) else { return false };
    let answered = model.requests.reply(TRIAL).map(|(read, _)| read);
    answered != Some(&wanted) || model.requests.since(TRIAL).is_some()
}

fn refresh_derived(model: &mut Model) {
    if model.import.progress.is_some() {
        *pane_mut(model) = PREVIEW;
    }

    if pane(model) != model.import.pane {
        stop_picking(model);
        model.import.pane = pane(model);
        model.cursors.remove(&View::Import);
    }

    if model.import.picking.is_some() {
        follow_filter(model);
    }
}

/// Reacts to the filter, which receives all keys while the choices are open. Esc removes the
/// filter and cancels the choice. Enter ends the filtering and confirms the choice.
fn follow_filter(model: &mut Model) {
    match model.filters.get(&View::Import).map(|filter| filter.value().to_owned()) {
        None => stop_picking(model),
        Some(_) if !model.is_filtering => apply_choice(model),
        Some(search) if search != model.import.search => {
            model.import.search = search;
            model.cursors.remove(&View::Import);
        }
        Some(_) => {}
    }
}

fn focus(model: &Model) -> Focus {
    let Some(trial) = trial(model) else { return Focus::Text };
    match (pane(model), &trial.verdict) {
        (COLUMNS, _) if model.import.picking.is_some() => Focus::Rows(choices(model).len()),
        (COLUMNS, _) => Focus::Rows(trial.columns.len()),
        (ROWS, Verdict::Faulty(faults, _)) => Focus::Rows(faults.len()),
        (ROWS, _) => Focus::Rows(trial.rows.len()),
        _ => Focus::Text,
    }
}

/// What a column can be imported as, the best match of the search first.
fn choices(model: &Model) -> Vec<ColumnUse> {
    let Some(args) = args(model) else { return Vec::new() };

    let rank_of = |choice: &ColumnUse| rank(&model.import.search, &draw::use_name(*choice), "");
    let mut matches = ColumnUse::all(args.kind);
    matches.retain(|choice| rank_of(choice).is_some());
    matches.sort_by_key(rank_of);
    matches
}

fn can_select(model: &Model) -> Result<(), &'static str> {
    if model.import.progress.is_some() {
        return Err("the import has started");
    }
    trial(model).map(drop).ok_or("no file has been read")
}

/// Handles Enter. Outside the columns, it leads to the first pane that has a problem, and
/// otherwise one step further.
fn select(model: &mut Model, _: &mut Effects) {
    let Some(trial) = trial(model) else { return };

    match (pane(model), &trial.verdict) {
        (COLUMNS, _) if model.import.picking.is_some() => apply_choice(model),
        (COLUMNS, _) => start_picking(model),
        (_, Verdict::Missing(_)) => *pane_mut(model) = COLUMNS,
        (ROWS, Verdict::Faulty(..)) => model.notify(
            Tone::Warn,
            "correct the file and press R, or press left to change the columns",
        ),
        (_, Verdict::Faulty(..)) => *pane_mut(model) = ROWS,
        (ROWS, Verdict::Valid(_)) => *pane_mut(model) = PREVIEW,
        (_, Verdict::Valid(valid)) => confirm(model, &valid.clone()),
    }
}

/// Opens the choices for the selected column, with the cursor on its current use.
fn start_picking(model: &mut Model) {
    let cursor = model.cursor(View::Import);
    let column = trial(model).and_then(|trial| trial.columns.get(cursor.at));
    let current_use = column.map(|(_, column_use)| column_use);
    let at = choices(model).iter().position(|choice| Some(choice) == current_use).unwrap_or(0);

    model.import.picking = Some(cursor);
    model.cursors.insert(View::Import, Cursor { at, ..Cursor::default() });
    model.filters.entry(View::Import).or_default();
    model.is_filtering = true;
}

/// Imports the column as the selected choice.
fn apply_choice(model: &mut Model) {
    let column = model.import.picking.and_then(|cursor| trial(model)?.columns.get(cursor.at));
    let header = column.map(|(header, _)| header.clone());
    let choice = choices(model).get(model.cursor(View::Import).at).copied();

    let subcommand = model.import.command.as_mut().map(|command| &mut *command.subcommand);
    if let Some(Subcommand::Import(ImportVerb::File(args))) = subcommand {
        args.corrections.get_or_insert_default().extend(header.zip(choice));
    }
    stop_picking(model);
}

fn stop_picking(model: &mut Model) {
    let Some(cursor) = model.import.picking.take() else { return };
    model.cursors.insert(View::Import, cursor);
    model.import.search.clear();
    model.filters.remove(&View::Import);
    model.is_filtering = false;
}

/// The number of objects in the file, as in `30 stores`.
fn describe_objects(valid: &Valid) -> String {
    counted(valid.notes.keys, valid.args.kind.noun().trim_end_matches('s'))
}

fn confirm(model: &mut Model, valid: &Valid) {
    let Some(mut command) = model.import.command.clone() else { return };
    if let Err(why) = check_ready(model, valid) {
        return model.notify(Tone::Warn, why);
    }

    *command.subcommand = valid.args.clone().into();
    let text = confirmation_lines(&model.theme, valid);
    let risk = Risk::in_org(model, valid.tried.risk);
    Confirm::open_styled(model, text, risk, Act::Run(command, valid.tried.clone()));
}

/// Checks that the import can start now, and would change something.
fn check_ready(model: &Model, valid: &Valid) -> Result<(), &'static str> {
    if is_checking(model) {
        Err("the dry run has not finished")
    } else if is_rejected(valid) {
        Err("the import would be rejected")
    } else if valid.notes.rows == 0 && valid.batches == 0 {
        Err("the file has no rows")
    } else if valid.batches == 0 {
        Err("the file changes nothing")
    } else {
        none_runs(model)
    }
}

fn is_rejected(valid: &Valid) -> bool {
    valid.preview.as_ref().is_some_and(|preview| preview.rejected.is_some())
}

fn confirmation_lines(theme: &Theme, valid: &Valid) -> Vec<TextLine> {
    let mut lines = vec![(format!("Import {}", describe_objects(valid)), theme.title)];
    lines.extend(valid.notes.sync_summary().map(|summary| (summary, theme.text)));

    match &valid.preview {
        Some(preview) => {
            lines.extend(summary::headline(theme, preview));
            lines.extend(summary::warnings(theme, &preview.warnings));
        }
        None => {
            lines.push((draw::TOO_LARGE.to_owned(), theme.warn));
            lines.extend(summary::warnings(theme, &valid.notes.warnings));
        }
    }

    if valid.batches > 1 {
        let text = format!("It is applied in {} batches, each of which is atomic.", valid.batches);
        lines.push((text, theme.text));
    }
    lines
}

pub fn on_started(model: &mut Model) {
    model.import.progress = Some(Progress::default());
}

pub fn on_batches(model: &mut Model, applied: usize) {
    if let Some(progress) = running_progress(model) {
        progress.batches = applied;
    }
}

pub fn on_ended(model: &mut Model, result: &Result<Exit, String>) {
    let Some(progress) = running_progress(model) else { return };

    progress.state = match result {
        Ok(Exit::Done) => ImportState::Done,
        Ok(_) => {
            let why = "a batch was not applied: Jobs has the details, and can resume the import";
            ImportState::Stopped(why.to_owned())
        }
        Err(why) => ImportState::Stopped(why.clone()),
    };
}

fn running_progress(model: &mut Model) -> Option<&mut Progress> {
    model.import.progress.as_mut().filter(|progress| progress.is_running())
}
