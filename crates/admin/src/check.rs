//! Converts the user-facing form of an access check into a request, and recognises denials that
//! are caused by a mistake in it.

use bailiwick_policy::action_resource::{ActionResource, parse_time};
use bailiwick_policy::decide::request::Ask;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::permission::Action;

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

impl<'a> Target<'a> {
    /// Parses an access that is spelt as in its grant, such as `refund/issue`,
    /// `POST /v2/customers`, `Member Care/Customer PII=V` or `order.order_read`.
    pub fn from_spelling(text: &'a str) -> Result<Self, ParseError> {
        let blank = Self::default();
        if let Some((action, rest)) = text.split_once(' ') {
            if rest.starts_with('/') || rest.starts_with("entity:") {
                return Ok(Self { action: Some(action), resource: Some(rest), ..blank });
            }
            if action.parse::<Action>().is_ok() && rest.contains('/') && !rest.contains('=') {
                return Ok(Self { verb: Some(action), module: Some(rest), ..blank });
            }
        }
        if let Some((module, action)) = text.rsplit_once('=').filter(|(it, _)| it.contains('/')) {
            return Ok(Self { module: Some(module), verb: Some(action_name(action)), ..blank });
        }

        let is_word = !text.is_empty() && !text.contains([' ', '=']) && !text.starts_with('/');
        match text.split_once('/') {
            Some((entity, action)) if is_word => {
                Ok(Self { table: Some(entity), verb: Some(action), ..blank })
            }
            None if is_word => Ok(Self { scope: Some(text.trim_start_matches("scope:")), ..blank }),
            Some(_) | None => Err(ParseError::Value(format!(
                "invalid access `{}`: expected an action such as `refund/issue`, a call such as \
                 `POST /v2/customers`, a permission such as `Member Care/Customer PII=view`, or a \
                 scope",
                abbreviate(text)
            ))),
        }
    }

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

    /// Whether rules or an action table decide.
    pub fn names_action(&self) -> bool {
        self.table.is_some() || self.resource.is_some_and(|it| it.starts_with("action:"))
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
        // A recorded denial shows the action as `use`.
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

/// Expands the letter with which a grant abbreviates an action.
fn action_name(text: &str) -> &str {
    match text {
        "V" => "view",
        "C" => "create",
        "E" => "edit",
        "D" => "delete",
        "A" => "approval",
        name => name,
    }
}

/// Describes the unknown place, module or action that caused a denial with this reason. Such a
/// denial is a mistake in the request and says nothing about the subject.
pub fn unknown_target(
    reason: &str,
    subject: &str,
    place: Option<&str>,
    module: Option<&str>,
) -> Option<String> {
    let subject_is_place = subject.starts_with("till:") || subject.starts_with("store:");
    match (reason, place) {
        ("action_unknown", _) => Some(
            "the entity has no such action, or no row matches: see `rule list` and \
             `access-control entity actions show`"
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
