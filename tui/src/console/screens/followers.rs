//! Followers: which are current, late or silent.

use bailiwick_admin::results::followers::{FollowerRecord, FollowerSettings};
use bailiwick_policy::report::fleet::{FollowerRow, FollowerStatus};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::FollowersRequest;

use super::prelude::*;
use crate::cli::args::{FollowerFlags, FollowerVerb};
use crate::console::command_line;
use crate::console::widgets::figures::ago;
use crate::parse::{parse_lifetime, parse_place, parse_switch};

const ROWS: QueryKey = QueryKey::Data(View::Followers, 0);
/// Contacts change without a revision.
const REFRESH_MS: u64 = 3_000;

pub static SCREEN: Screen = Screen {
    title: "Followers",
    keys: &[
        Binding::create("new", "n", "Create", "Create a follower", |model, _| create(model)),
        Binding::change("edit", "e", "Edit", "Edit the follower", |model, _| edit(model))
            .when(has_current),
        Binding::change(
            "revoke",
            "d delete",
            "Revoke",
            "Revoke the follower permanently",
            |model, _| revoke(model),
        )
        .when(has_current),
    ],
    filter: Some("any text in a row"),
    age_query: Some(ROWS),
    queries: |model| Ok(Vec::from_iter(query(model))),
    focus: |model| Focus::Rows(rows(model).len()),
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["follower", "list"])),
    ..BLANK
};

pub fn query(model: &Model) -> Option<Query> {
    let request = FollowersRequest::new(Some(model.org.clone()?), At::Local);
    Some(Query::read(ROWS, Read::Followers(request), Fresh::Every(REFRESH_MS)))
}

/// The line for Home, unless all followers are current.
pub fn alert(model: &Model) -> Option<String> {
    let is_due =
        all(model).iter().any(|row| row.is_revoked || row.status != FollowerStatus::Current);
    is_due.then(|| format!("followers: {}", counts(model)))
}

fn counts(model: &Model) -> String {
    let count = |status: &FollowerStatus| {
        let count = all(model).iter().filter(|row| row.status == *status).count();
        (count > 0).then(|| format!("{count} {}", status.as_str()))
    };
    Vec::from_iter(FollowerStatus::ALL.iter().rev().filter_map(count)).join(", ")
}

fn all(model: &Model) -> Vec<&FollowerRow> {
    match model.requests.reply(ROWS) {
        Some((_, Response::Followers(reply))) => reply.all().collect(),
        _ => Vec::new(),
    }
}

/// The rows stay in the order of their IDs, so that a new status does not move the selected one.
fn rows(model: &Model) -> Vec<&FollowerRow> {
    let filter = model.filter_text(View::Followers).to_lowercase();
    let passes = |row: &&FollowerRow| {
        filter.split_whitespace().all(|word| {
            let it = FollowerRecord::from(*row);
            format!("{} {} {} {}", it.id, it.settings.place, it.status, it.note())
                .to_lowercase()
                .contains(word)
        })
    };
    all(model).into_iter().filter(passes).collect()
}

fn current(model: &Model) -> Option<FollowerRecord> {
    rows(model).get(model.cursor(View::Followers).at).map(|row| FollowerRecord::from(*row))
}

fn has_current(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no follower is selected")
}

fn flags(
    [place, points, offline_for, org_wide_users, emails]: [FormEntry; 5],
) -> Result<FollowerFlags, String> {
    Ok(FollowerFlags {
        place: Some(place.parse_required(parse_place)?),
        enforcement_points: Some(points.list()),
        offline_for: offline_for.parse(parse_lifetime)?,
        org_wide_users: org_wide_users.parse(parse_switch)?,
        emails: emails.parse(parse_switch)?,
    })
}

fn create(model: &mut Model) {
    let lines = [
        ("id", ""),
        ("--place", ""),
        ("--enforcement-point", ""),
        ("--offline-for", "72h"),
        ("--org-wide-users", ""),
        ("--emails", ""),
    ];
    let build = |[id, rest @ ..]: [FormEntry; 6]| {
        let (id, mut settings) = (id.required()?, flags(rest)?);
        settings.enforcement_points.take_if(|ids| ids.is_empty());
        Ok(Subcommand::Follower(FollowerVerb::Create {
            id,
            selector: None,
            settings,
            token_out: None,
        }))
    };
    let note = "The key is shown once: save it on the shop's computer.";
    Form::command("New follower", note, &["follower", "create"], lines, build).open(model);
}

fn edit(model: &mut Model) {
    let Some(FollowerRecord { id, settings, .. }) = current(model) else { return };
    let switch = |is_on| if is_on { "on" } else { "off" };
    let lines = [
        ("--place", settings.place.as_str()),
        ("--enforcement-point", &settings.enforcement_points.join(",")),
        ("--offline-for", &settings.offline_for()),
        ("--org-wide-users", switch(settings.org_wide_users)),
        ("--emails", switch(settings.emails)),
    ];
    let ids = vec![id.clone()];
    let build = move |entries| {
        Ok(Subcommand::Follower(FollowerVerb::Edit {
            ids: ids.clone(),
            all: false,
            settings: flags(entries)?,
        }))
    };
    let note = "The follower gets the change at its next contact.";
    Form::command(format!("Edit follower {id}"), note, &["follower", "edit", &id], lines, build)
        .open(model);
}

fn revoke(model: &mut Model) {
    let Some(FollowerRecord { id, .. }) = current(model) else { return };
    let command = Subcommand::Follower(FollowerVerb::Revoke { id: id.clone() });
    command_line::ask(
        model,
        Invocation::shown_as(command, &["follower", "revoke", &id]),
        None,
        None,
    );
}

fn last_contact(model: &Model, row: &FollowerRow) -> String {
    match (&row.contact, model.requests.reply(ROWS)) {
        (Some(contact), _) => ago(model.wall_ms, contact.at.0),
        (None, Some((_, Response::Followers(reply)))) if reply.silent.is_empty() => {
            "never".to_owned()
        }
        (None, _) => "unknown".to_owned(),
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    const COLUMNS: &[Column] = &[
        text("id", 16, 28, 0),
        text("place", 16, 28, 0),
        text("status", 9, 9, 0),
        text("last contact", 12, 12, 0),
        text("offline for", 11, 11, 1),
        text("note", 12, 120, 0),
    ];
    let (rows, theme) = (rows(model), &model.theme);
    if rows.is_empty() {
        let inner = canvas.titled(area, SCREEN.title, "", true);
        let empty = ("No followers", "A follower keeps a shop deciding while its link is down.");
        return absent(canvas, inner, &model.load(ROWS), !all(model).is_empty(), model.none(empty));
    }
    let table = Table { note: counts(model), ..Table::new(SCREEN.title, COLUMNS, true) };
    table.rows(canvas, area, &rows, Some(model.cursor(View::Followers)), |_, row| {
        let status = match row.status {
            _ if row.is_revoked => Cell::new("✗ revoked", theme.bad),
            FollowerStatus::Current => Cell::new("✓ current", theme.good),
            FollowerStatus::Late => Cell::new("! late", theme.warn),
            _silent => Cell::new("✗ silent", theme.bad),
        };
        vec![
            row.id.as_str().into(),
            row.settings.place.to_string().replace(':', " ").into(),
            status,
            last_contact(model, row).into(),
            FollowerSettings::from(&row.settings).offline_for().into(),
            FollowerRecord::from(*row).note().into(),
        ]
        .into()
    });
}
