//! Converts the user-facing form of an access check into a request, and recognises denials that
//! are caused by a mistake in it.

use bailiwick_policy::action_resource::{ActionResource, parse_time};
use bailiwick_policy::decide::request::Ask;

use crate::parse::ParseError;

/// What a check is about: a module, a scope, an entity, an action table, or else a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Target<'a> {
    pub module: Option<&'a str>,
    pub scope: Option<&'a str>,
    pub entity: Option<&'a str>,
    /// The type of resource whose rules and action table decide.
    pub table: Option<&'a str>,
    /// The action on a module, scope or entity. Defaults to `action`.
    pub verb: Option<&'a str>,
    /// An endpoint's path, or `KIND:ID`.
    pub resource: Option<&'a str>,
    /// The HTTP method or another action.
    pub action: Option<&'a str>,
    /// What the conditions of an action table read: names with values in JSON or as plain text.
    pub properties: &'a [(String, String)],
    pub time: Option<&'a str>,
}

impl Target<'_> {
    /// Returns the `action` and `resource` of a check request.
    pub fn action_and_resource(&self) -> Result<(String, String), ParseError> {
        if let Some(resource) = self.table_action().map_err(ParseError::Value)? {
            return Ok((resource.action.clone(), resource.to_string()));
        }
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
        let hint =
            self.entity.map(|_| "; for an action of its table, use `table` instead of `entity`");
        Ask::parse(&action, &resource)
            .map_err(|error| ParseError::Value(error + hint.unwrap_or_default()))?;
        Ok((action, resource))
    }

    fn table_action(&self) -> Result<Option<ActionResource>, String> {
        let named = match self.table {
            Some(entity) => {
                Some(ActionResource::new(entity, self.verb.or(self.action).unwrap_or_default()))
            }
            None => ActionResource::parse(self.resource.unwrap_or_default())?,
        };
        let Some(mut resource) = named else {
            if self.properties.is_empty() && self.time.is_none() {
                return Ok(None);
            }
            return Err(
                "properties and a time apply only to the actions of tables and rules".to_owned()
            );
        };
        // The deny feed shows the action as `use`.
        let agrees = |given: &str| {
            ["", "use", &resource.action].iter().any(|it| it.eq_ignore_ascii_case(given))
        };
        if let Some(action) = self.verb.or(self.action).filter(|given| !agrees(given)) {
            return Err(format!(
                "the action is `{action}`, but the resource names `{}`",
                resource.action
            ));
        }
        resource.insert_written(self.properties)?;
        resource.time = self.time.map(parse_time).transpose()?.or(resource.time);
        Ok(Some(resource))
    }
}

/// Describes the unknown place, module or action that caused a denial with this reason. Such a denial is a
/// mistake in the request and says nothing about the subject.
pub fn unknown_target(
    reason: &str,
    subject: &str,
    place: Option<&str>,
    module: Option<&str>,
) -> Option<String> {
    let subject_is_place = subject.starts_with("till:") || subject.starts_with("store:");
    match (reason, place) {
        ("action_unknown", _) => Some(
            "the entity has no such action, or no row matches: see `entity actions show` and \
             `rule list`"
                .to_owned(),
        ),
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
