//! Directories: what each one manages, and when it last synchronised. The rows are applications,
//! and a report, which only owners and operators can read, adds the other columns.

use bailiwick_policy::ids::{ApplicationId, ExternalId};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_rpc::api::{DirectoriesReply, DirectoriesRequest, DirectoryRow};

use super::prelude::*;
use super::user_forms::parse_overlap;
use crate::cli::args::{DirectoryKeyFlags, DirectoryVerb, LinkArgs, UnlinkArgs};
use crate::console::places;
use crate::parse::parse_lifetime;

/// The report on all directories. The lower query numbers belong to the tabs and the attachments.
const REPORT: QueryKey = QueryKey::Data(View::Directories, u8::MAX);
/// The directories among the rows of the Applications screen.
const AMONG_APPLICATIONS: QueryKey = QueryKey::Data(View::Applications, u8::MAX);

const DIRECTORY_ID: FormField =
    FormField::parsed::<ApplicationId>("Directory ID", fields::PERMANENT);
const DIRECTORY_PLACES: FormField = FormField::new(
    "Places",
    "Where its new users may act: stores, zones or concepts, or org.",
    Kind::Place,
)
.list()
.flag("--place");
const USER_NAME: FormField =
    FormField::text("User name", "The directory's userName. Empty means the email.")
        .flag("--user-name");
const DIRECTORY_EXTERNAL_ID: FormField =
    FormField::parsed::<ExternalId>("External ID", "Optional: the directory's externalId.")
        .extra()
        .flag("--external-id");

pub static SCREEN: Screen = Screen {
    title: "Directories",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "Create",
            "Create a directory (the key is shown once)",
            NEW.run,
        ),
        Binding::change_record(
            "link-user",
            "+",
            "Link user",
            "Let the directory manage an existing user",
            |model, _| link_user(model),
        ),
        Binding::change_record(
            "link-user-group",
            "a",
            "Link group",
            "Let the directory decide the members of an existing user group",
            |model, _| link_user_group(model),
        ),
        Binding::change(
            "unlink",
            "t",
            "Unlink",
            "Return a user or a user group to local administration",
            |model, _| unlink(model),
        )
        .when(has_links),
        Binding::change_record(
            "edit",
            "e",
            "Edit",
            "Edit the directory's name, and the places of its new users",
            EDIT.run,
        ),
        Binding::change_record(
            "rotate-key",
            "K",
            "Rotate key",
            "Rotate the key: revoke the old keys now, or after an overlap",
            |model, _| rotate_key(model),
        ),
        Binding::change_record(
            "link-all-users",
            "",
            "",
            "Link every unlinked standard employee who has an email address",
            |model, _| link_all_users(model),
        ),
        Binding::change(
            "unlink-all",
            "ctrl-t",
            "",
            "Unlink all of the directory's users and user groups",
            |model, _| unlink_all(model),
        )
        .when(has_links),
        SUSPEND,
        REMOVE.when(can_remove),
    ],
    noun: "directory",
    new: new_directory,
    edit: edit_directory,
    filter: Some("text in the ID or the name"),
    list: |text| Ok((directory_list(), text.to_owned())),
    empty: ("No directories", "Press n to let Entra ID, Okta or another provider manage users."),
    fields: &[
        field("id", 8, 20, 0),
        field("name", 10, 26, 4),
        own(text("status", 9, 9, 0), status),
        own(figure("users", 6, 1), |model, item| {
            count_cell(model, item, |row| row.summary.linked_users)
        }),
        own(figure("deactivated", 11, 5), |model, item| {
            count_cell(model, item, |row| row.summary.deactivated_users)
        }),
        own(figure("groups", 6, 2), |model, item| {
            count_cell(model, item, |row| row.summary.linked_groups)
        }),
        own(text("last sync", 10, 12, 0), last_sync),
        own(text("key expires", 12, 12, 3), key_expiry),
    ],
    tabs: &[ABOUT, HISTORY],
    queries,
    draw: draw_list_above_summary,
    command_line,
    ..RECORDS
};

fn directory_list() -> List {
    List::Only { list: Box::new(List::Applications), active: None, kind: Some("directory".into()) }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;
    if model.sees_all() && record(model).is_some() {
        let request = DirectoriesRequest { org: model.org.clone(), at: model.at() };
        queries.push(Query::read(REPORT, Read::Directories(request), Fresh::OnChange));
    }
    Ok(queries)
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let open_directory = record(model).filter(|_| pane(model) > 0).map(Item::key);
    Some(match open_directory {
        Some(id) => of_org(model.org.as_ref(), &["directory", "show", &id]),
        None => of_org(model.org.as_ref(), &["directory", "list"]),
    })
}

/// The queries of the Applications screen, which marks the directories among its rows.
pub(super) fn application_queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;
    queries.push(Query::all(model, AMONG_APPLICATIONS, directory_list(), PAGE_ROWS_MAX));
    Ok(queries)
}

/// The type of an application, or `directory`.
pub(super) fn application_type(model: &Model, item: &Item) -> Cell {
    let directories = places::loaded(model, AMONG_APPLICATIONS).unwrap_or_default();
    if directories.iter().any(|directory| directory.key() == item.key()) {
        Cell::new("directory", model.theme.accent)
    } else {
        value(item, "type").into()
    }
}

/// The report, while this screen keeps it up to date.
pub(super) fn report(model: &Model) -> Option<&DirectoriesReply> {
    match model.requests.reply(REPORT).filter(|_| model.view == View::Directories)? {
        (_, Response::Directories(reply)) => Some(reply),
        _ => None,
    }
}

/// Why the report could not be read.
pub(super) fn report_failure(model: &Model) -> Option<&CallError> {
    model.requests.error(REPORT).filter(|_| model.view == View::Directories)
}

/// What the report says about a directory.
pub(super) fn reported<'a>(model: &'a Model, item: &Item) -> Option<&'a DirectoryRow> {
    let id = item.key();
    report(model)?.directories.iter().find(|row| row.summary.id.as_str() == id)
}

fn unknown_cell(model: &Model) -> Cell {
    Cell::new("·", model.theme.dim)
}

fn count_cell(model: &Model, item: &Item, count_of: fn(&DirectoryRow) -> u64) -> Cell {
    let number = reported(model, item).map(count_of);
    number.map_or_else(|| unknown_cell(model), |number| Cell::sorted_by(count(number), number))
}

fn last_sync(model: &Model, item: &Item) -> Cell {
    match reported(model, item).map(DirectoryRow::last_sync) {
        Some(Some(at)) => Cell::age(model, at.0),
        Some(None) => Cell::new("none seen", model.theme.dim),
        None => unknown_cell(model),
    }
}

fn key_expiry(model: &Model, item: &Item) -> Cell {
    let theme = &model.theme;
    let Some(row) = reported(model, item) else { return unknown_cell(model) };
    let Some(newest_key) = row.summary.keys.first() else {
        return Cell::new("no valid key", theme.warn);
    };
    let Some(until) = newest_key.until else { return Cell::new("never", theme.dim) };

    let date = styled::end_date(model.wall_ms, until);
    if styled::is_soon(model.wall_ms, until) {
        Cell::new(date, theme.warn)
    } else {
        Cell::sorted_by(date, until.0)
    }
}

/// The number of the selected directory's links, if it is known.
fn link_count(model: &Model) -> Option<u64> {
    let summary = &reported(model, record(model)?)?.summary;
    Some(summary.linked_users + summary.linked_groups)
}

fn has_links(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    if link_count(model) == Some(0) { Err("nothing is linked to the directory") } else { Ok(()) }
}

fn can_remove(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    match link_count(model) {
        Some(1..) => Err("unlink the directory's users and user groups first"),
        Some(0) | None => Ok(()),
    }
}

fn key_flags(lifetime: &FormEntry) -> Result<DirectoryKeyFlags, String> {
    Ok(DirectoryKeyFlags { key_ttl: lifetime.parse(parse_lifetime)?, ..Default::default() })
}

fn new_directory(model: &mut Model) {
    let note = "The key is shown once: enter it at the provider as the bearer token.";
    let lines =
        [(DIRECTORY_ID, ""), (fields::NAME, ""), (DIRECTORY_PLACES, ""), (fields::KEY_TTL, "")];

    create(model, note, lines, |[id, name, places, lifetime]| {
        let id = id.required()?;
        if places.text.is_none() {
            return Err("Places is required".to_owned());
        }

        Ok(Subcommand::Directory(DirectoryVerb::Create {
            id,
            name: name.text,
            places: places.parse_list(str::parse)?,
            key: key_flags(&lifetime)?,
        }))
    });
}

fn edit_directory(model: &mut Model) {
    let note = "Existing users keep their places.";
    let lines = [(fields::NAME, "name"), (DIRECTORY_PLACES, "directory_places")];

    edit(model, note, &["directory", "edit", IT], lines, |id, [name, places]| {
        let places = places.parse_list(str::parse)?;
        Ok(Subcommand::Directory(DirectoryVerb::Edit { id, name: name.text, places }))
    });
}

fn rotate_key(model: &mut Model) {
    let note = "The new key is shown once. An overlap gives you time to enter it at the provider.";
    let words = ["directory", "rotate-key", IT];
    let lines = [(fields::OVERLAP, ""), (fields::NEW_KEY_TTL, "")];

    fill(model, "Rotate the key", note, &words, lines, |id, [overlap, lifetime]| {
        Ok(Subcommand::Directory(DirectoryVerb::RotateKey {
            id,
            overlap: overlap.parse_required(parse_overlap)?,
            key: key_flags(&lifetime)?,
            key_no_expiry: false,
        }))
    });
}

fn link_user(model: &mut Model) {
    let note = "The directory can then rename, deactivate and delete the user.";
    let lines = [(fields::USER, ""), (USER_NAME, ""), (DIRECTORY_EXTERNAL_ID, "")];
    let words = ["directory", "link", IT];

    fill(model, "Link a user", note, &words, lines, |id, [user, user_name, external_id]| {
        Ok(Subcommand::Directory(DirectoryVerb::Link(LinkArgs {
            id,
            users: user.required()?.split(',').map(str::to_owned).collect(),
            user_name: user_name.text,
            external_id: external_id.text,
            ..LinkArgs::default()
        })))
    });
}

fn link_user_group(model: &mut Model) {
    let note = "The directory then decides who gets the group's access.";
    let words = ["directory", "link", IT];
    let lines = [(fields::USER_GROUP, ""), (DIRECTORY_EXTERNAL_ID, "")];

    fill(model, "Link a user group", note, &words, lines, |id, [group, external_id]| {
        Ok(Subcommand::Directory(DirectoryVerb::Link(LinkArgs {
            id,
            user_groups: vec![group.required()?],
            external_id: external_id.text,
            ..LinkArgs::default()
        })))
    });
}

fn link_all_users(model: &mut Model) {
    ask(model, &["directory", "link", IT, "--all-users"], |id| {
        let args = LinkArgs { id, all_users: true, ..LinkArgs::default() };
        Subcommand::Directory(DirectoryVerb::Link(args))
    });
}

fn unlink(model: &mut Model) {
    let note = "Name a user, a user group or both. They keep their access.";
    let words = ["directory", "unlink", IT];
    let lines = [(fields::USER, ""), (fields::USER_GROUP, "")];

    fill(model, "Unlink", note, &words, lines, |id, [user, group]| {
        let users = user.list();
        let user_groups = Vec::from_iter(group.text);
        if users.is_empty() && user_groups.is_empty() {
            return Err("name a user or a user group".to_owned());
        }

        let args = UnlinkArgs { id, users, user_groups, all: false };
        Ok(Subcommand::Directory(DirectoryVerb::Unlink(args)))
    });
}

fn unlink_all(model: &mut Model) {
    ask(model, &["directory", "unlink", IT, "--all"], |id| {
        let args = UnlinkArgs { id, all: true, ..UnlinkArgs::default() };
        Subcommand::Directory(DirectoryVerb::Unlink(args))
    });
}
