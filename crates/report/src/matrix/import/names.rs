//! Resolves the headings of a file to rows and columns. A name that only resembles an existing one
//! gets a suggestion, and is never taken for it.

use bailiwick_model::ids::ScopeId;
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::matrix_cells::BundleKind;
use bailiwick_model::name::{Name, fold, slug};
use bailiwick_model::path;

use super::findings::Findings;
use crate::cancel;
use crate::matrix::axis::Axis;
use crate::matrix::sheet::{Entry, Map};
use crate::matrix::{FileHeading, HeadingKind, MatrixKind, NameAnswer, UnknownName, UnknownReason};
use crate::selector::matcher::closest;

/// How many pairs of an unknown and a known name are compared for suggestions.
const SUGGESTION_PAIRS_MAX: usize = 200_000;

/// How many answers may lead from one unknown name to another.
const RENAMINGS_MAX: usize = 10;

/// What a heading stands for.
pub(super) enum Target {
    /// An index on the grid's axis.
    Existing(usize),
    /// The name of a column or a scope to create.
    New(String),
}

/// Resolves the headings of one axis.
pub(super) struct Resolver<'g, 'a> {
    axis: Axis<'g, 'a>,
    kind: HeadingKind,
    can_create: bool,
    present: Names<'g, 'a>,
    exported: Names<'g, 'a>,
}

impl<'g, 'a> Resolver<'g, 'a> {
    pub fn new(axis: Axis<'g, 'a>, kind: HeadingKind, can_create: bool) -> Self {
        let present = Names::new(axis, kind, Axis::current);
        let exported = Names::new(axis, kind, Axis::earlier);
        Self { axis, kind, can_create, present, exported }
    }

    /// Returns a heading's target, and the name under which it is answered. `None` if the heading
    /// is skipped, or needs an answer.
    pub fn resolve(
        &self,
        heading: &FileHeading,
        findings: &mut Findings<'_>,
    ) -> Option<(Target, String)> {
        cancel::checkpoint();
        let label = label(heading, self.kind);
        let target = self.follow(heading, &label, RENAMINGS_MAX, findings)?;
        Some((target, label))
    }

    fn follow(
        &self,
        heading: &FileHeading,
        label: &str,
        renamings: usize,
        findings: &mut Findings<'_>,
    ) -> Option<Target> {
        let answer = findings.answer(label).filter(|_| renamings > 0);
        let (found, name) = match answer {
            Some(NameAnswer::Skip) => {
                findings.skip(label);
                return None;
            }
            Some(NameAnswer::Use(other) | NameAnswer::CreateAs(other)) => {
                (self.present.find_reference(other), other.as_str())
            }
            Some(NameAnswer::Create) => (self.present.find(heading), without_notes(label)),
            None => {
                // A name means what it meant at the export, even if another object has it now.
                let exported = self.exported.find(heading);
                let found = if exported.is_empty() { self.present.find(heading) } else { exported };
                (found, without_notes(label))
            }
        };

        let may_create = match (found.as_slice(), answer) {
            (&[index], _) => return Some(Target::Existing(index)),
            ([], Some(NameAnswer::Use(other))) if other != label => {
                let renamed = FileHeading { id: other.clone(), ..FileHeading::default() };
                return self.follow(&renamed, other, renamings - 1, findings);
            }
            (_, Some(NameAnswer::Create | NameAnswer::CreateAs(_))) => true,
            _ => findings.answers.create_unknown,
        };

        let new_name = self.new_name(name).filter(|_| found.is_empty());
        if may_create && let Some(name) = new_name {
            return Some(Target::New(name));
        }

        let (reason, suggestions) = if found.is_empty() {
            (UnknownReason::NotFound, self.suggest(name, findings.unknown_count()))
        } else {
            let entries = found.iter().filter_map(|&index| self.axis.entry(index));
            (
                UnknownReason::Ambiguous,
                entries.take(EXAMPLES_MAX).map(|it| it.id.to_string()).collect(),
            )
        };
        let name = label.to_owned();
        findings.add_unknown(UnknownName { name, kind: self.kind, reason, suggestions, new_name });
        None
    }

    /// The name that a new object would get, if it can be created.
    fn new_name(&self, name: &str) -> Option<String> {
        match self.kind {
            _ if !self.can_create => None,
            HeadingKind::Scope => name.parse::<ScopeId>().ok().map(|id| id.to_string()),
            _bundle => name.parse::<Name>().ok().map(|name| name.to_string()),
        }
    }

    fn suggest(&self, name: &str, earlier_questions: usize) -> Vec<String> {
        if earlier_questions * self.axis.len() > SUGGESTION_PAIRS_MAX {
            return Vec::new();
        }

        let entries = (0..self.axis.len()).filter_map(|index| self.axis.current(index));
        let known = entries.filter_map(|entry| match entry.kind {
            HeadingKind::Section => None,
            HeadingKind::Module | HeadingKind::Scope => Some(&*entry.id),
            _named => Some(&*entry.name),
        });
        closest(name, known).map(str::to_owned).into_iter().collect()
    }
}

/// A folded name, and the folded parent under which it applies, or `None` for any parent.
type Key = (Option<String>, String);

/// The entries of an axis at one revision, by every text that names them.
pub(super) struct Names<'g, 'a> {
    kind: HeadingKind,
    entries: Map<Key, Vec<(usize, &'g Entry<'a>)>>,
}

impl<'g, 'a> Names<'g, 'a> {
    /// `version` selects the revision.
    pub fn new(
        axis: Axis<'g, 'a>,
        kind: HeadingKind,
        version: fn(Axis<'g, 'a>, usize) -> Option<&'g Entry<'a>>,
    ) -> Self {
        let mut entries: Map<Key, Vec<_>> = Map::default();
        for index in 0..axis.len() {
            cancel::checkpoint();
            let Some(entry) = version(axis, index) else { continue };
            let parent = axis.parent(index).and_then(|parent| axis.entry(parent));

            for key in keys(entry, parent) {
                let named = entries.entry(key).or_default();
                if named.last().is_none_or(|&(last, _)| last != index) {
                    named.push((index, entry));
                }
            }
        }
        Self { kind, entries }
    }

    /// The entries that a heading may stand for.
    pub fn find(&self, heading: &FileHeading) -> Vec<usize> {
        if !heading.id.is_empty() {
            return self.find_reference(&heading.id);
        }

        let name = heading.name.as_str();
        let spellings = match self.kind {
            HeadingKind::Scope if adds_action(heading) => vec![scope_id(heading)],
            HeadingKind::Scope => vec![name.to_owned(), scope_id(heading)],
            HeadingKind::Resource => vec![name.to_owned(), endpoint_id(name).unwrap_or_default()],
            _other => vec![name.to_owned(), without_notes(name).to_owned()],
        };
        let mut matches = spellings.iter().map(|text| self.find_text(&heading.parent, text));
        matches.find(|found| !found.is_empty()).unwrap_or_default()
    }

    /// Finds an ID, or else a name, as commands do.
    fn find_reference(&self, text: &str) -> Vec<usize> {
        let mut named = self.entries.get(&(None, fold(text))).into_iter().flatten();
        match named.find(|(_, entry)| entry.id == text) {
            Some(&(index, _)) => vec![index],
            None => self.find_text("", text),
        }
    }

    /// Ignores case, unless that is all that tells two entries apart.
    fn find_text(&self, parent: &str, text: &str) -> Vec<usize> {
        let under_parent = self.entries.get(&(Some(fold(parent)), fold(text)));
        let named = under_parent.or_else(|| self.entries.get(&(None, fold(text))));
        let named = named.map(Vec::as_slice).unwrap_or_default();

        let is_exact = |entry: &Entry<'_>| entry.id == text || entry.name == text;
        let has_exact = named.iter().any(|(_, entry)| is_exact(entry));
        let found = named.iter().filter(|(_, entry)| !has_exact || is_exact(entry));
        found.map(|&(index, _)| index).collect()
    }
}

fn keys(entry: &Entry<'_>, parent: Option<&Entry<'_>>) -> Vec<Key> {
    let name = fold(&entry.name);
    let mut keys = vec![(None, fold(&entry.id))];

    match (entry.kind, parent) {
        (HeadingKind::Section, _) => keys.clear(),
        // Such names repeat under different parents. A scope's is often just a verb.
        (HeadingKind::Module | HeadingKind::Scope, Some(parent)) => {
            keys.push((Some(fold(&parent.id)), name.clone()));
            keys.push((Some(fold(&parent.name)), name.clone()));
            if entry.kind == HeadingKind::Module {
                keys.push((Some(String::new()), name));
            }
        }
        (kind, _) => {
            keys.push((None, name));
            // An export titles the columns that share a name in this way.
            keys.push((None, fold(&format!("{} ({})", entry.name, entry.id))));
            if kind == HeadingKind::User && !entry.description.is_empty() {
                keys.push((None, fold(entry.description)));
            }
        }
    }
    keys
}

/// The text by which questions and answers refer to a heading.
fn label(heading: &FileHeading, kind: HeadingKind) -> String {
    let FileHeading { id, name, parent, .. } = heading;
    match kind {
        _ if !id.is_empty() => id.clone(),
        HeadingKind::Scope => scope_id(heading),
        HeadingKind::Module if !parent.is_empty() && !name.contains('/') => {
            format!("{parent}/{name}")
        }
        _other => name.clone(),
    }
}

/// Removes an export's `(inactive)`, or a count such as `(40 users)`, from the end of a title.
pub(super) fn without_notes(title: &str) -> &str {
    let Some((name, note)) = title.strip_suffix(')').and_then(|it| it.rsplit_once(" (")) else {
        return title;
    };

    let is_count = note.split_once(' ').is_some_and(|(number, noun)| {
        number.parse::<u64>().is_ok()
            && matches!(fold(noun).as_str(), "user" | "users" | "member" | "members")
    });
    if is_count || note == "inactive" { name } else { title }
}

/// Whether a name is written as programs write permissions: `suppliers.export` or `repo:read`.
pub(super) fn is_permission_code(name: &str) -> bool {
    !name.contains(|c: char| c.is_whitespace() || c == '@')
        && name.trim_matches(['.', ':']).contains(['.', ':'])
}

/// The scope that a free-form permission becomes: its code, or else `section.name.action`.
fn scope_id(heading: &FileHeading) -> String {
    let mut parts = if is_permission_code(&heading.name) {
        vec![heading.name.clone()]
    } else {
        vec![slug(&heading.parent), slug(&heading.name)]
    };
    if adds_action(heading) {
        parts.push(slug(&heading.action));
    }

    parts.retain(|part| !part.is_empty());
    parts.join(".")
}

/// Whether a heading has an action that its name does not already contain.
fn adds_action(heading: &FileHeading) -> bool {
    let words = |text: &str| format!("-{}-", slug(text));
    !heading.action.is_empty() && !words(&heading.name).contains(&words(&heading.action))
}

/// The ID of an endpoint that is written with any names for its parameters.
fn endpoint_id(name: &str) -> Option<String> {
    let (method, template) = name.split_once(" /")?;
    let template = path::template(&format!("/{template}")).ok()?;
    Some(format!("{method} {}", template.canonical))
}

/// What the columns and the rows of a matrix stand for.
pub(super) fn heading_kinds(kind: MatrixKind) -> (HeadingKind, HeadingKind) {
    use HeadingKind::*;
    match kind {
        MatrixKind::GroupsData | MatrixKind::GroupsConfig => (AccessGroup, Resource),
        MatrixKind::SetsModules => (PermissionSet, Module),
        MatrixKind::UsersSets => (User, PermissionSet),
        MatrixKind::UsersModules => (User, Module),
        MatrixKind::ControlsScopes => (AccessControl, Scope),
        MatrixKind::UserGroupsControls => (UserGroup, AccessControl),
        MatrixKind::RolesPrivileges => (Role, Privilege),
        MatrixKind::RolesEndpoints => (Role, Endpoint),
        MatrixKind::ApplicationsRoles => (Application, Role),
    }
}

/// The kind of column that an import can create in a matrix.
pub(super) fn bundle_kind(kind: MatrixKind) -> Option<BundleKind> {
    match kind {
        MatrixKind::GroupsData | MatrixKind::GroupsConfig => Some(BundleKind::Group),
        MatrixKind::SetsModules => Some(BundleKind::Set),
        MatrixKind::ControlsScopes => Some(BundleKind::Control),
        MatrixKind::RolesPrivileges => Some(BundleKind::Role),
        _other => None,
    }
}
