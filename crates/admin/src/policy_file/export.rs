//! Exports an organisation's policy.

use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::{Control, UserType};
use bailiwick_policy::report::document::{Document, Selected};
use bailiwick_policy::scopes;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::WhoAmI;
use serde_json::Value;

use super::{FOOTER, HEADER, PolicyFileError, find_org};

/// Who requests an export.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Caller<'a> {
    Operator,
    /// An owner or an auditor, according to a node.
    ReadsAll(&'a OrgCode),
    User {
        org: &'a OrgCode,
        id: &'a str,
    },
    /// An application, an enforcement point or another kind of credential.
    Other,
}

impl<'a> From<&'a WhoAmI> for Caller<'a> {
    fn from(who: &'a WhoAmI) -> Self {
        match (who.kind.as_str(), &who.org, &who.user) {
            ("operator", _, _) => Self::Operator,
            (_, Some(org), Some(_)) if who.sees_all == Some(true) => Self::ReadsAll(org),
            (_, Some(org), Some(id)) => Self::User { org, id },
            _ => Self::Other,
        }
    }
}

/// A policy, or a selection from it, that the caller may export.
pub struct PolicyExport<'a> {
    document: Document,
    state: &'a State,
    org: &'a OrgState,
    has_people: bool,
}

/// Exports a policy for an operator, an owner or an auditor. Other callers see only part of it, and
/// applying such an export would remove the rest.
pub fn export<'a>(
    caller: Caller<'_>,
    state: &'a State,
    code: &OrgCode,
) -> Result<PolicyExport<'a>, PolicyFileError> {
    let org = find_org(state, code)?;
    let is_allowed = match caller {
        Caller::Operator => true,
        Caller::ReadsAll(own) => own == code,
        Caller::User { org: own, id } => {
            own == code && org.users.get(id).is_some_and(|user| user.user_type == UserType::Owner)
        }
        Caller::Other => false,
    };
    if !is_allowed {
        return Err(PolicyFileError::ExportForbidden(code.clone()));
    }

    let mut document = Document::from_org(org);
    super::exceptions::mark_absent(&mut document, org);
    Ok(PolicyExport { document, state, org, has_people: true })
}

/// Exports some objects with what they depend on. The caller must see the whole organisation, since
/// a hidden endpoint or limit may be what keeps an object from granting more.
pub fn export_selection<'a>(
    state: &'a State,
    code: &OrgCode,
    selected: &[Selected],
) -> Result<PolicyExport<'a>, PolicyFileError> {
    let org = find_org(state, code)?;
    let document = Document::from_selection(state, org, selected)?;
    Ok(PolicyExport { document, state, org, has_people: false })
}

impl PolicyExport<'_> {
    /// Omits the section `users`, so that applying the file leaves all users as they are.
    #[must_use]
    pub fn without_people(mut self) -> Self {
        self.document.users.clear();
        Self { has_people: false, ..self }
    }

    /// The policy as JSON.
    pub fn to_json(&self) -> Result<Value, PolicyFileError> {
        let mut value = serde_json::to_value(&self.document)
            .map_err(|error| PolicyFileError::Serialize(error.to_string()))?;
        if let Some(sections) = value.as_object_mut() {
            sections.retain(|name, section| {
                !self.omits(name, section.as_object().is_some_and(|it| it.is_empty()))
            });
        }
        Ok(value)
    }

    /// The policy as YAML, with a header, a footer, and comments that give dates and implied scopes.
    pub fn to_yaml(&self, revision: Revision) -> Result<String, PolicyFileError> {
        let plain = serde_saphyr::to_string(&self.document)
            .map_err(|error| PolicyFileError::Serialize(error.to_string()))?;
        let mut text = format!(
            "{HEADER}{} at revision {revision}. Built-in groups and the platform's catalogue come \
             with the org.\n",
            self.org.org.org
        );

        let mut outline = Outline::default();
        for line in plain.lines() {
            let entry = outline.read(line);
            if let Some((path, value)) = &entry
                && let [section] = path.as_slice()
                && self.omits(section, *value == "{}")
            {
                continue;
            }

            text.push_str(line);
            if let Some(comment) = entry.and_then(|(path, value)| self.comment(&path, value)) {
                text.push_str(&format!(" # {comment}"));
            }
            text.push('\n');
        }
        Ok(text + FOOTER + "\n")
    }

    /// An empty section says that the organisation has no such objects, which a selection does not.
    fn omits(&self, section: &str, is_empty: bool) -> bool {
        (section == "users" && !self.has_people)
            || (is_empty && !self.document.selection.is_empty())
    }

    fn comment(&self, path: &[&str], value: &str) -> Option<String> {
        match path {
            ["access-controls", id, "scopes"] => self.implied_comment(self.org.controls.get(*id)?),
            [.., "from" | "until"] => Some(moment(Tick(value.parse().ok()?))),
            _other => None,
        }
    }

    fn implied_comment(&self, control: &Control) -> Option<String> {
        let held = scopes::closure(&self.state.platform, self.org, control.scopes.iter());
        let implied: Vec<&str> =
            held.iter().filter(|(_, by)| by.is_some()).map(|(scope, _)| scope.as_str()).collect();
        (!implied.is_empty()).then(|| format!("implied: {}", implied.join(", ")))
    }
}

/// Follows the keys of the block-style YAML that the serialiser writes, line by line.
#[derive(Default)]
struct Outline<'a> {
    /// The enclosing keys, with their indentation.
    keys: Vec<(usize, &'a str)>,
    /// Whether the last key has a text that continues on the following lines.
    is_in_text: bool,
}

impl<'a> Outline<'a> {
    /// Returns the path and the value of a line that has a key.
    fn read(&mut self, line: &'a str) -> Option<(Vec<&'a str>, &'a str)> {
        let content = line.trim_start_matches([' ', '-']);
        let indent = line.len() - content.len();
        let spaces = line.len() - line.trim_start().len();
        if self.is_in_text && self.keys.last().is_some_and(|(own, _)| *own < spaces) {
            return None;
        }

        let (key, value) = content.split_once(": ").or(content.strip_suffix(':').zip(Some("")))?;
        self.keys.retain(|(outer, _)| *outer < indent);
        self.keys.push((indent, key.trim_matches(['"', '\''])));
        self.is_in_text = value.starts_with(['>', '|']);
        Some((self.keys.iter().map(|(_, key)| *key).collect(), value))
    }
}
