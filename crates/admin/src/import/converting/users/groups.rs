//! Finds the user groups that a cell names, and adds users to them.
//!
//! A group's name may contain a separator, so a cell is split only where that gives known groups.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::command::{Command, Reference, Verb};
use bailiwick_policy::ids::{OrgCode, Tick, UserGroupId, UserId};
use bailiwick_policy::limits::{IMPORT_ROWS_MAX, NAME_CHARS_MAX};
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::list::Item;

use super::linked::DIRECTORY_OWNED;
use super::periods::{self, Membership};
use super::{Existing, Findings};
use crate::cell;
use crate::import::converting::rows::users::{GROUP_SEPARATORS, UserImport};
use crate::import::recognising::columns::GROUPS;
use crate::import::recognising::syntax::OptionSyntax;
use crate::import::spelling::closest;

/// Separate groups if [`GROUP_SEPARATORS`] alone do not give known ones.
const ALL_SEPARATORS: &[char] = &[';', '|', ',', '\n'];
/// The most parts of a cell that are tried in combination.
const PARTS_COMBINED: usize = 256;

/// Sets the groups that each user joins, without those of which the user is already a member.
pub(super) fn resolve(
    rows: &mut [UserImport],
    listed: &[Item],
    existing: &Existing,
    now: Tick,
    findings: &mut Findings<'_>,
) {
    let known = Groups::new(listed, findings.layout.syntax);
    let mut resolved: HashMap<Arc<str>, Resolved> = HashMap::new();
    for row in rows {
        let memberships = existing.users.get(&row.row.id).map(|user| &user.more().groups);
        let mut seen: HashSet<&UserGroupId> = HashSet::new();
        let mut notes = BTreeSet::new();
        for (line, text) in &row.group_cells {
            let names = match resolved.entry(text.clone()).or_insert_with(|| known.split(text)) {
                Ok(names) => names,
                Err(messages) => {
                    for message in messages.iter().cloned() {
                        let code = RejectionCode::UserGroupUnknown.as_str();
                        findings.reject(*line, GROUPS, code, message);
                    }
                    continue;
                }
            };
            for name in names.iter() {
                let Some(id) = known.id(name).filter(|id| seen.insert(id)) else { continue };
                let held = memberships.into_iter().flatten().find(|held| held.group == *id);
                if let Membership::Skip(note) =
                    periods::compare(row.period, held.map(|held| held.bounds), now)
                {
                    notes.extend(note);
                    continue;
                }

                if let Some(link) = existing.group_links.get(id) {
                    let message = format!(
                        "directory `{}` manages the members of `{}`: add the user there, and \
                         remove the group from this row",
                        link.directory,
                        abbreviate(name)
                    );
                    findings.reject(*line, GROUPS, DIRECTORY_OWNED, message);
                }
                row.groups.push(name.as_str().into());
            }
        }
        for note in notes {
            findings.note(note, row);
        }
    }
}

/// The commands that add the imported users to their groups.
pub fn membership_commands(rows: &[UserImport], org: &OrgCode) -> Vec<Command> {
    let mut groups: BTreeMap<(Arc<str>, Bounds), Vec<UserId>> = BTreeMap::new();
    for row in rows {
        for group in &row.groups {
            groups.entry((group.clone(), row.period)).or_default().push(row.row.id.clone());
        }
    }
    let mut commands = Vec::new();
    for ((group, bounds), users) in groups {
        commands.extend(users.chunks(IMPORT_ROWS_MAX).map(|users| Command::AssignMembers {
            org: org.clone(),
            group: Reference(group.clone()),
            verb: Verb::Add,
            users: users.to_vec(),
            bounds,
            applications: Vec::new(),
        }));
    }
    commands
}

/// The groups in a cell, or its errors.
type Resolved = Result<Vec<String>, Vec<String>>;

struct Groups<'a> {
    /// By folded ID and by folded name.
    ids: HashMap<String, &'a UserGroupId>,
    names: Vec<&'a str>,
    syntax: OptionSyntax,
}

impl<'a> Groups<'a> {
    fn new(listed: &'a [Item], syntax: OptionSyntax) -> Self {
        let mut groups = Self { ids: HashMap::new(), names: Vec::new(), syntax };
        for item in listed {
            let Item::UserGroup { group, .. } = item else { continue };
            let keys = [group.id.as_str(), group.name.as_str()];
            groups.ids.extend(keys.map(|key| (fold(key), &group.id)));
            groups.names.push(group.name.as_str());
        }
        groups
    }

    fn id(&self, name: &str) -> Option<&'a UserGroupId> {
        self.ids.get(&fold(name)).copied()
    }

    fn split(&self, text: &str) -> Resolved {
        let are_known = |names: &[String]| names.iter().all(|name| self.id(name).is_some());
        let strict = cell::split(text, GROUP_SEPARATORS);
        if are_known(&strict) {
            return Ok(strict);
        }
        let loose = cell::split(text, ALL_SEPARATORS);
        match self.readings(text).as_slice() {
            [only] => Ok(only.clone()),
            [one, other, ..] => Err(vec![format!(
                "`{}` can name different user groups: write either `{}` or `{}`",
                abbreviate(text),
                cell::join(one, GROUP_SEPARATORS),
                cell::join(other, GROUP_SEPARATORS)
            )]),
            [] if are_known(&loose) => Ok(loose),
            [] => Err(strict.iter().flat_map(|name| self.errors(name)).collect()),
        }
    }

    /// Up to two ways to split the text into known groups.
    fn readings(&self, text: &str) -> Vec<Vec<String>> {
        let ends: Vec<usize> =
            text.match_indices(ALL_SEPARATORS).map(|(at, _)| at).chain([text.len()]).collect();
        if ends.len() > PARTS_COMBINED {
            return Vec::new();
        }
        // For each offset at which a name can start, the readings of the text before it.
        let mut prefixes: Vec<(usize, Vec<Vec<String>>)> = vec![(0, vec![Vec::new()])];
        for end in ends {
            let mut readings: Vec<Vec<String>> = Vec::new();
            for (start, before) in &prefixes {
                let name = text.get(*start..end).unwrap_or_default().trim();
                let is_known =
                    name.chars().nth(NAME_CHARS_MAX).is_none() && self.id(name).is_some();
                if is_known || name.is_empty() {
                    let last = is_known.then(|| name.to_owned());
                    let extend = |names: &Vec<String>| -> Vec<String> {
                        names.iter().cloned().chain(last.clone()).collect()
                    };
                    readings.extend(before.iter().map(extend));
                }
            }
            readings.sort();
            readings.dedup();
            readings.truncate(2);
            prefixes.push((end + 1, readings));
        }
        prefixes.pop().map(|(_, readings)| readings).unwrap_or_default()
    }

    /// The errors about a text between two of [`GROUP_SEPARATORS`].
    fn errors(&self, text: &str) -> Vec<String> {
        if self.id(text).is_some() {
            return Vec::new();
        }
        let parts = cell::split(text, ALL_SEPARATORS);
        let unknown: Vec<&String> = parts.iter().filter(|part| self.id(part).is_none()).collect();
        if unknown.len() < parts.len() && !unknown.is_empty() {
            return unknown.into_iter().map(|name| self.not_found(name)).collect();
        }
        let hint =
            if parts.len() > 1 { "; if these are several, separate them with `;`" } else { "" };
        vec![self.not_found(text) + hint]
    }

    fn not_found(&self, name: &str) -> String {
        let remedy = match (closest(name, self.names.iter().copied()), self.syntax) {
            (Some(known), _) => {
                format!("write `{}` if you meant that, or create it", abbreviate(known))
            }
            (None, OptionSyntax::Flags) => {
                "create it with `bailiwick user-group create`".to_owned()
            }
            (None, OptionSyntax::QueryParameters | OptionSyntax::Form) => {
                "create it first".to_owned()
            }
        };
        format!("user group `{}` not found: {remedy}", abbreviate(name))
    }
}
