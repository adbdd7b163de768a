//! Converts the user-facing form of an access check into a request, and recognises denials that
//! are caused by a mistake in it.

use bailiwick_policy::decide::request::Ask;

use crate::parse::ParseError;

/// What a check is about: a module, a scope, an entity, or else a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Target<'a> {
    pub module: Option<&'a str>,
    pub scope: Option<&'a str>,
    pub entity: Option<&'a str>,
    /// The action on a module, scope or entity. Defaults to `action`.
    pub verb: Option<&'a str>,
    /// An endpoint's path, or `KIND:ID`.
    pub resource: Option<&'a str>,
    /// The HTTP method or another action.
    pub action: Option<&'a str>,
}

impl Target<'_> {
    /// Returns the `action` and `resource` of a check request.
    pub fn action_and_resource(&self) -> Result<(String, String), ParseError> {
        let named = [("module", self.module), ("scope", self.scope), ("entity", self.entity)]
            .into_iter()
            .find_map(|(kind, id)| Some(format!("{kind}:{}", id?)));
        let (action, resource) = match named {
            Some(resource) => (self.verb.or(self.action).unwrap_or_default().to_owned(), resource),
            None => {
                let text = self.resource.unwrap_or_default();
                // A path may omit its leading slash. The cluster reports other errors in it.
                let is_path = text.starts_with('/') || !text.contains(':');
                let resource = if is_path { format!("endpoint:{text}") } else { text.to_owned() };
                let mut action = self.action.unwrap_or_default().trim().to_owned();
                if resource.starts_with("endpoint:") {
                    action.make_ascii_uppercase();
                }
                (action, resource)
            }
        };
        Ask::parse(&action, &resource).map_err(ParseError::Value)?;
        Ok((action, resource))
    }
}

/// Describes the unknown place or module that caused a denial with this reason. Such a denial is a
/// mistake in the request and says nothing about the subject.
pub fn unknown_target(
    reason: &str,
    subject: &str,
    place: Option<&str>,
    module: Option<&str>,
) -> Option<String> {
    let subject_is_place = subject.starts_with("till:") || subject.starts_with("store:");
    match (reason, place) {
        ("module_unknown", _) => {
            let module = module.unwrap_or_default();
            let module = module.strip_prefix("module:").unwrap_or(module);
            Some(format!("sub-module `{module}` not found: see `permission-set modules`"))
        }
        ("place_unknown" | "store_unknown" | "till_unknown", Some(place)) if !subject_is_place => {
            Some(format!(
                "place `{place}` not found: see `zone list`, `concept list` or `store list`"
            ))
        }
        _ => None,
    }
}
