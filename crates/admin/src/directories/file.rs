//! Reads a table of existing users, with the names and IDs that a directory has for them.

use std::collections::BTreeMap;

use bailiwick_policy::ids::{ExternalId, ObjectId, UserId};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::User;

use super::NewLink;
use crate::import::{Column, Record, Table};

/// The columns of the file. A row names its user by ID, or else by email address.
pub const LINK_COLUMNS: &[Column] = &[
    Column { alternative: Some("email"), ..Column::required("user") },
    Column::optional("email"),
    Column::optional("user_name"),
    Column::optional("external_id"),
];

/// The content of a file. Each problem is a line number and a message.
#[derive(Debug, Default)]
pub struct LinkFile {
    pub links: Vec<NewLink>,
    /// The rows that name no user of the organisation.
    pub unknown: Vec<(u64, String)>,
    pub invalid: Vec<(u64, String)>,
}

enum RowFault {
    Unknown(String),
    Invalid(String),
}

/// The users that rows can name.
struct Users<'a> {
    by_id: BTreeMap<&'a str, &'a User>,
    by_email: BTreeMap<String, Vec<&'a User>>,
}

/// Matches the rows of a table with the organisation's users.
pub fn read_links<'a>(table: &Table, users: impl IntoIterator<Item = &'a User>) -> LinkFile {
    let users = Users::new(users);
    let (mut file, mut lines) = (LinkFile::default(), BTreeMap::<&UserId, u64>::new());
    for record in &table.records {
        let line = record.line;
        match read_row(table, record, &users) {
            Ok((user, link)) => match lines.insert(&user.id, line) {
                None => file.links.push(link),
                Some(earlier) => {
                    let message = format!("user `{}` is also on line {earlier}", user.id);
                    file.invalid.push((line, message));
                }
            },
            Err(RowFault::Unknown(message)) => file.unknown.push((line, message)),
            Err(RowFault::Invalid(message)) => file.invalid.push((line, message)),
        }
    }
    file
}

fn read_row<'a>(
    table: &Table,
    record: &Record,
    users: &Users<'a>,
) -> Result<(&'a User, NewLink), RowFault> {
    let is_damaged = |column: &&Column| {
        record.damaged.iter().any(|(index, _)| table.index_of(column.name) == Some(*index))
    };
    if let Some(column) = LINK_COLUMNS.iter().find(is_damaged) {
        return Err(RowFault::Invalid(format!(
            "`{}` looks damaged by a spreadsheet or a wrong encoding: export the file again",
            column.name
        )));
    }
    let cell = |column| Some(table.cell(record, column).trim()).filter(|text| !text.is_empty());
    let user = users.find(cell("user"), cell("email"))?;
    let external_id = cell("external_id").map(str::parse::<ExternalId>).transpose();
    let link = NewLink {
        target: ObjectId::User(user.org.clone(), user.id.clone()),
        user_name: cell("user_name").map(Into::into),
        external_id: external_id.map_err(|error| RowFault::Invalid(error.to_string()))?,
    };
    Ok((user, link))
}

impl<'a> Users<'a> {
    fn new(users: impl IntoIterator<Item = &'a User>) -> Self {
        let mut all = Self { by_id: BTreeMap::new(), by_email: BTreeMap::new() };
        for user in users {
            all.by_id.insert(user.id.as_str(), user);
            if let Some(email) = &user.more().email {
                all.by_email.entry(email.to_ascii_lowercase()).or_default().push(user);
            }
        }
        all
    }

    fn find(&self, id: Option<&str>, email: Option<&str>) -> Result<&'a User, RowFault> {
        if let Some(id) = id {
            let unknown = || RowFault::Unknown(format!("no user has the ID `{}`", abbreviate(id)));
            return self.by_id.get(id).copied().ok_or_else(unknown);
        }
        let Some(email) = email else {
            return Err(RowFault::Unknown("the row has no `user` and no `email`".to_owned()));
        };
        match self.by_email.get(&email.to_ascii_lowercase()).map(Vec::as_slice) {
            Some(&[user]) => Ok(user),
            Some(_) => Err(RowFault::Invalid(format!(
                "several users have the address `{}`: give an ID in the column `user`",
                abbreviate(email)
            ))),
            None => {
                Err(RowFault::Unknown(format!("no user has the address `{}`", abbreviate(email))))
            }
        }
    }
}
