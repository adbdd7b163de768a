//! Exports an organisation's policy.

use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::object::{Control, UserType};
use bailiwick_policy::report::document::Document;
use bailiwick_policy::scopes;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::WhoAmI;

use super::{FOOTER, HEADER, PolicyFileError, find_org};

/// Who requests an export.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Caller<'a> {
    Operator,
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
            (_, Some(org), Some(id)) => Self::User { org, id },
            _ => Self::Other,
        }
    }
}

/// A policy that the caller may export. Only [`export`] creates one.
pub struct PolicyExport<'a> {
    document: Document,
    state: &'a State,
    org: &'a OrgState,
}

/// Exports a policy for an operator or an owner of the organisation. Other callers see only part
/// of it, and applying such an export would remove the rest.
pub fn export<'a>(
    caller: Caller<'_>,
    state: &'a State,
    code: &OrgCode,
) -> Result<PolicyExport<'a>, PolicyFileError> {
    let org = find_org(state, code)?;
    let is_allowed = match caller {
        Caller::Operator => true,
        Caller::User { org: own, id } => {
            own == code && org.users.get(id).is_some_and(|user| user.user_type == UserType::Owner)
        }
        Caller::Other => false,
    };
    if !is_allowed {
        return Err(PolicyFileError::ExportForbidden(code.clone()));
    }
    Ok(PolicyExport { document: Document::from_org(org), state, org })
}

impl PolicyExport<'_> {
    /// The policy as JSON.
    pub fn to_json(&self) -> Result<serde_json::Value, PolicyFileError> {
        serde_json::to_value(&self.document)
            .map_err(|error| PolicyFileError::Serialize(error.to_string()))
    }

    /// The policy as YAML, with a header, a footer, and comments that list implied scopes.
    pub fn to_yaml(&self, revision: Revision) -> Result<String, PolicyFileError> {
        let plain = serde_saphyr::to_string(&self.document)
            .map_err(|error| PolicyFileError::Serialize(error.to_string()))?;
        let mut text = format!(
            "{HEADER}{} at revision {revision}. Built-in groups and the platform's catalogue come \
             with the org.\n",
            self.org.org.org
        );
        let (mut section, mut control) = ("", None);
        for line in plain.lines() {
            text.push_str(line);
            let indent = line.len() - line.trim_start().len();
            let key = line.trim().trim_end_matches(':').trim_matches(['"', '\'']);
            match (indent, section) {
                (0, _) => section = key,
                (2, "access-controls") => control = self.org.controls.get(key),
                (4, "access-controls") if line.trim() == "scopes:" => {
                    text.extend(control.and_then(|control| self.implied_comment(control)));
                }
                _ => {}
            }
            text.push('\n');
        }
        Ok(text + FOOTER + "\n")
    }

    fn implied_comment(&self, control: &Control) -> Option<String> {
        let held = scopes::closure(&self.state.platform, self.org, control.scopes.iter());
        let implied: Vec<&str> =
            held.iter().filter(|(_, by)| by.is_some()).map(|(scope, _)| scope.as_str()).collect();
        (!implied.is_empty()).then(|| format!(" # implied: {}", implied.join(", ")))
    }
}
