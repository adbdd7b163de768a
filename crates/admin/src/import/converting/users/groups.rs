//! Finds the user groups that a cell names.
//!
//! A group's name may contain a separator, so a cell is split only where that gives known groups.

use std::collections::HashMap;
use std::sync::Arc;

use bailiwick_policy::ids::UserGroupId;
use bailiwick_policy::limits::NAME_CHARS_MAX;
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::report::list::Item;

use crate::cell;
use crate::import::converting::rows::users::GROUP_SEPARATORS;
use crate::import::recognising::syntax::OptionSyntax;
use crate::import::spelling::closest;

/// The separators that are tried if [`GROUP_SEPARATORS`] alone do not give known ones.
const ALL_SEPARATORS: &[char] = &[';', '|', ',', '\n'];
/// Maximum number of parts of a cell that are tried in combination.
const PARTS_COMBINED: usize = 256;

/// The groups in a cell, or its errors.
type Resolved<T> = Result<Vec<T>, Vec<String>>;

pub(super) struct Groups {
    /// By folded ID and by folded name.
    ids: HashMap<String, UserGroupId>,
    names: Vec<String>,
    cells: HashMap<Arc<str>, Resolved<UserGroupId>>,
    syntax: OptionSyntax,
}

impl Groups {
    pub fn new(listed: &[Item], syntax: OptionSyntax) -> Self {
        let mut groups =
            Self { ids: HashMap::new(), names: Vec::new(), cells: HashMap::new(), syntax };
        for item in listed {
            let Item::UserGroup { group, .. } = item else { continue };
            let keys = [group.id.as_str(), group.name.as_str()];
            groups.ids.extend(keys.map(|key| (fold(key), group.id.clone())));
            groups.names.push(group.name.to_string());
        }
        groups
    }

    pub fn id(&self, name: &str) -> Option<&UserGroupId> {
        self.ids.get(&fold(name))
    }

    pub fn in_cell(&mut self, text: &Arc<str>) -> Resolved<UserGroupId> {
        if let Some(known) = self.cells.get(text) {
            return known.clone();
        }

        let to_ids =
            |names: Vec<String>| names.iter().filter_map(|name| self.id(name).cloned()).collect();
        let resolved = self.split(text).map(to_ids);
        self.cells.insert(text.clone(), resolved.clone());
        resolved
    }

    fn split(&self, text: &str) -> Resolved<String> {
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
                    for mut names in before.iter().cloned() {
                        names.extend(is_known.then(|| name.to_owned()));
                        readings.push(names);
                    }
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

    pub fn not_found(&self, name: &str) -> String {
        let remedy = match (closest(name, self.names.iter().map(String::as_str)), self.syntax) {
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
