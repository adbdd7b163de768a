//! Finds bundles by id or by name.

use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, UserGroupId};
use bailiwick_policy::name::fold;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::call::GetRequest;

use crate::api::CallError;
use crate::context::Context;
use crate::exit::CliError;
use crate::input::build::object_id;
use crate::output::show;

/// A kind of bundle that has a name beside its id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Access groups.
    Group,
    /// Access controls.
    Control,
    /// User groups.
    UserGroup,
    /// Permission sets.
    Set,
    /// Roles.
    Role,
}

impl Kind {
    /// The word for the kind in commands and ids, and the list of its objects.
    fn listed(self) -> (&'static str, List) {
        match self {
            Self::Group => ("access-group", List::Groups { active: None }),
            Self::Control => ("access-control", List::Controls),
            Self::UserGroup => ("user-group", List::UserGroups),
            Self::Set => ("permission-set", List::Sets),
            Self::Role => ("role", List::Roles),
        }
    }
}

/// Finds an access group in a given state.
pub(crate) async fn group_id(
    context: &Context<'_>,
    org: &OrgCode,
    text: &str,
    at: At,
) -> Result<GroupId, CliError> {
    match find(context, org, Kind::Group, text, at).await? {
        ObjectId::Group(_, id) => Ok(id),
        other => Err(CliError::Local(format!("`{other}` is not an access group"))),
    }
}

/// Finds a user group for a query.
pub(super) async fn user_group_id(
    context: &Context<'_>,
    org: &OrgCode,
    text: &str,
) -> Result<UserGroupId, CliError> {
    match find(context, org, Kind::UserGroup, text, context.at()).await? {
        ObjectId::UserGroup(_, id) => Ok(id),
        other => Err(CliError::Local(format!("`{other}` is not a user group"))),
    }
}

/// Finds a bundle in a given state.
pub(crate) async fn find(
    context: &Context<'_>,
    org: &OrgCode,
    kind: Kind,
    text: &str,
    at: At,
) -> Result<ObjectId, CliError> {
    let (text, (word, list)) = (text.trim(), kind.listed());
    if let Ok(id) = object_id(org.clone(), word, text) {
        match context.api.call(GetRequest::new(id.clone(), at.clone())).await {
            Ok(_) => return Ok(id),
            Err(CallError::Api(error)) if error.code == ApiError::NOT_FOUND => {}
            Err(fault) => return Err(fault.into()),
        }
    }
    let wanted = fold(text);
    let listed = context.list_at(Some(org.clone()), list, text, None, at).await?;
    let is_wanted = |item: &&Item| {
        show::item(item).get("name").is_some_and(|name| fold(&show::word(name)) == wanted)
    };
    match listed.items.iter().find(is_wanted) {
        Some(item) => object_id(org.clone(), word, &item.key()),
        None => Err(CliError::Local(format!(
            "{} `{text}` not found in organisation `{org}`: see `bailiwick {word} list`",
            word.replace('-', " ")
        ))),
    }
}
