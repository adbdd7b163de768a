//! Exports as CSV. `import` can read the files back without any change (AG-40). Stores come with their access group and where
//! they have it from (AG-31), users in the format of `import users` (UM-19).

use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::query::{GroupFilter, Item, List};
use bailiwick_policy::state::Via;
use serde_json::{Value, json};

use super::args::{Destination, Export};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::import::{EXTERNAL_IDS, GROUPS, PERMISSIONS};
use super::new_file::{self, NewFile};
use super::out::Out;
use super::{files, read};
use crate::api::Api;
use crate::cell;
use crate::parse::SCOPE_SEPARATORS;
use crate::show;

const STORES: &[&str] = &[
    "code",
    "name",
    "zone",
    "concept",
    "active",
    "access_group",
    "via",
    "observing",
    "break_glass",
    "external_ids",
    "latitude",
    "longitude",
    "time_zone",
    "language",
    "currency",
];
const PLACES: &[&str] = &["code", "name", "parent", "active"];
const TILLS: &[&str] = &["store", "code", "name", "active"];
const ENDPOINTS: &[&str] = &[
    "method",
    "path",
    "resource",
    "class",
    "level",
    "name",
    "scopes",
    "all_scopes",
    "permissions",
    "open",
    "instance",
];
/// The columns of `import users`, and whether a user is active.
const USERS: &[&str] = &[
    "email",
    "id",
    "name",
    "userRole",
    "groupName",
    "title",
    "firstName",
    "middleName",
    "lastName",
    "mobile",
    "accessibleEntities",
    "userType",
    "audience",
    "active",
];

/// Writes an export to a file, or prints it.
pub(crate) async fn export<A: Api>(
    context: &Context<'_, A>,
    what: &Export,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    match what {
        Export::Org { file } => files::export(context, file.as_deref(), out).await,
        Export::Stores { group, to } => stores(context, group.as_deref(), to, out).await,
        Export::Users { to } => list(context, (List::Users, USERS, "user"), to, out).await,
        Export::Zones { to } => list(context, (List::Zones, PLACES, "zone"), to, out).await,
        Export::Concepts { to } => {
            list(context, (List::Concepts, PLACES, "concept"), to, out).await
        }
        Export::Tills { to } => {
            list(context, (List::Tills { store: None }, TILLS, "till"), to, out).await
        }
        Export::Endpoints { to } => {
            list(
                context,
                (List::Endpoints { resource: None, class: None }, ENDPOINTS, "endpoint"),
                to,
                out,
            )
            .await
        }
    }
}

/// Writes the stores to a file, or prints them: all, or those with a group in force.
pub(crate) async fn stores<A: Api>(
    context: &Context<'_, A>,
    group: Option<&str>,
    to: &Destination,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let group = match group {
        Some(text) => {
            Some(GroupFilter::Effective(context.group_id(&context.org().await?, text).await?))
        }
        None => None,
    };
    list(
        context,
        (
            List::Stores { zone: None, concept: None, group, active: None, below: false },
            STORES,
            "store",
        ),
        to,
        out,
    )
    .await
}

async fn list<A: Api>(
    context: &Context<'_, A>,
    (list, columns, noun): (List, &[&str], &str),
    to: &Destination,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let org = context.org().await?;
    let listed = context.list(Some(org.clone()), list, "", None).await?;
    let is_part = context.sees_a_part().await;
    // No good file is replaced by a list of an org that doesn't exist, or that the caller doesn't see.
    if listed.items.is_empty() && (!context.sees_org(&org).await? || is_part) {
        return Err(CliError::Local(context.none().await.to_owned()));
    }
    let mut rows = read::rows(context, Some(&org), &listed).await?;
    for (item, row) in listed.items.iter().zip(&mut rows) {
        if let (Value::Object(fields), Value::Object(more)) = (row, columns_of(item)) {
            fields.extend(more);
        }
    }
    write(&rows, columns, noun, listed.revision, to, out)?;
    if is_part {
        out.note("only what you may see: an owner's export has all")?;
    }
    let bounded = listed.items.iter().filter(|item| matches!(item, Item::User { user } if user.more().groups.iter().any(|m| !m.bounds.is_always())));
    match bounded.count() {
        0 => {}
        some => out.note(&format!(
            "{} in user groups for a time, which the list doesn't say: `export org` does",
            counted(some as u64, "user")
        ))?,
    }
    Ok(Exit::Done)
}

/// The columns of a file that a list shows in another way, or not at all.
fn columns_of(item: &Item) -> Value {
    match item {
        Item::Store { store, group, over, .. } => {
            let details = store.details.as_deref().cloned().unwrap_or_default();
            let mut fields = json!({
                "external_ids": cell::join(&details.external_ids, EXTERNAL_IDS),
                "latitude": details.latitude_e7.map(degrees), "longitude": details.longitude_e7.map(degrees),
            });
            // During break-glass, export the group that the store gets back afterwards; and by its id one that the caller can't see.
            if let (true, Value::Object(fields)) =
                (over.is_some() || group.is_none() && store.group.is_some(), &mut fields)
            {
                let (group, via) = allocation(item);
                fields.insert("access_group".to_owned(), json!(group));
                fields.insert("via".to_owned(), json!(via));
            }
            if let (Some(over), Value::Object(fields)) = (over, &mut fields) {
                fields.insert(
                    "observing".to_owned(),
                    json!(over.before.as_ref().is_some_and(|(_, observed)| *observed)),
                );
                fields.insert("break_glass".to_owned(), json!(over.group));
            }
            fields
        }
        Item::Endpoint { endpoint } => {
            let routes = endpoint.routes.as_deref();
            let permissions =
                routes.into_iter().flat_map(|routes| &routes.permissions).map(ToString::to_string);
            let scopes =
                routes.into_iter().flat_map(|routes| &routes.scopes).map(|scope| scope.as_str());
            json!({"scopes": cell::join(scopes, SCOPE_SEPARATORS), "permissions": cell::join(permissions, PERMISSIONS)})
        }
        Item::User { user } => {
            let more = user.more();
            json!({
                "userType": user.user_type.to_string(), "userRole": more.designation.as_ref().map(|d| format!("{}:{}", d.name, d.level)),
                "groupName": cell::join(more.groups.iter().map(|member| member.group.as_str()), GROUPS),
                "firstName": more.profile.first, "middleName": more.profile.middle, "lastName": more.profile.last,
                "accessibleEntities": more.places.iter().map(ToString::to_string).collect::<Vec<_>>().join(";"),
            })
        }
        _as_listed => Value::Null,
    }
}

/// The access group of a store as it is exported, and where the store has it from. While break-glass runs, this is the group
/// that the store gets back afterwards.
fn allocation(item: &Item) -> (Option<String>, &'static str) {
    match item {
        Item::Store { over: Some(over), .. } => match &over.before {
            Some((group, _)) => (Some(group.to_string()), "explicit"),
            None => (None, "default"),
        },
        // Whoever sees no groups knows a store's own one by its id.
        Item::Store { store, group: None, .. } if store.group.is_some() => {
            (store.group.as_ref().map(ToString::to_string), "explicit")
        }
        Item::Store { group, via, .. } => {
            let from = match via {
                Some(Via::Explicit) => "explicit",
                Some(Via::Default) => "default",
                None => "",
            };
            (group.as_ref().map(|(_, name)| name.to_string()), from)
        }
        _no_store => (None, ""),
    }
}

/// Formats degrees with all seven digits. A number with three digits could be read as thousands where the comma is the
/// decimal sign.
fn degrees(e7: i32) -> String {
    let (sign, all) = (if e7 < 0 { "-" } else { "" }, e7.unsigned_abs());
    format!("{sign}{}.{:07}", all / 10_000_000, all % 10_000_000)
}

fn write(
    rows: &[Value],
    columns: &[&str],
    noun: &str,
    revision: Revision,
    to: &Destination,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let bytes = if out.json {
        json_bytes(rows, columns)
    } else {
        csv_bytes(rows, columns, to.delimiter.unwrap_or(b','))?
    };
    let Some(path) = new_file::named(to.file.as_deref()) else { return out.raw(&bytes) };
    let mut file = NewFile::create(path)?;
    // Some spreadsheets assume an older encoding unless the file has a byte order mark.
    let mark: &[u8] = if out.json || bytes.is_ascii() { b"" } else { "\u{feff}".as_bytes() };
    file.write(mark)?;
    file.write(&bytes)?;
    file.finish()?;
    out.note(&format!(
        "{} at revision {revision} → {}",
        counted(rows.len() as u64, noun),
        path.display()
    ))
}

fn json_bytes(rows: &[Value], columns: &[&str]) -> Vec<u8> {
    let short = |row: &Value| {
        columns
            .iter()
            .map(|c| ((*c).to_owned(), row.get(*c).cloned().unwrap_or_default()))
            .collect::<serde_json::Map<_, _>>()
    };
    let mut text = super::out::safe_json(&json!(rows.iter().map(short).collect::<Vec<_>>()));
    text.push('\n');
    text.into_bytes()
}

fn csv_bytes(rows: &[Value], columns: &[&str], delimiter: u8) -> Result<Vec<u8>, CliError> {
    let failed =
        |error: csv::Error| CliError::Local(format!("the list can't be written as CSV: {error}"));
    let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
    writer.write_record(columns).map_err(failed)?;
    for row in rows {
        let cell = |column: &&str| match row.get(*column) {
            Some(Value::Bool(value)) => value.to_string(),
            value => {
                let text = value.map(show::word).unwrap_or_default();
                let is_number = matches!(*column, "latitude" | "longitude");
                if is_number { text } else { cell::encode(&text).into_owned() }
            }
        };
        writer.write_record(columns.iter().map(cell)).map_err(failed)?;
    }
    writer.into_inner().map_err(|error| CliError::Local(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_31_no_cell_is_a_formula() {
        let rows = [
            json!({"code": "a", "name": "=1+1", "zone": null, "active": true, "latitude": "-1.5000000", "currency": "a\nb"}),
        ];
        let text =
            csv_bytes(&rows, &["code", "name", "zone", "active", "latitude", "currency"], b',')
                .map(String::from_utf8);
        let expected =
            "code,name,zone,active,latitude,currency\na,'=1+1,,true,-1.5000000,\"a\nb\"\n";
        assert_eq!(text.ok().and_then(Result::ok).as_deref(), Some(expected));
    }

    #[test]
    fn degrees_never_look_like_thousands() {
        assert_eq!(
            (degrees(1_230_000), degrees(-379_265_315)),
            ("0.1230000".to_owned(), "-37.9265315".to_owned())
        );
    }
}
