//! Looks up names on nodes that cannot resolve them, up to release 0.1.3. They know no external IDs.

use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::name::fold;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_policy::report::names::NameKind;
use bailiwick_rpc::call::{GetRequest, ListRequest, WhoAmIRequest};

use super::{Resolver, is_unseen};
use crate::api::CallError;
use crate::parse::parse_object;

/// How many of the users that contain an address or a name are compared with it.
const CANDIDATES_MAX: usize = 200;

pub(super) async fn meanings(
    resolver: &Resolver<'_>,
    kind: NameKind,
    names: &[String],
) -> Result<Vec<Vec<String>>, CallError> {
    let org = match &resolver.org {
        Some(org) => Some(org.clone()),
        None => resolver.api.call(WhoAmIRequest::new()).await?.org,
    };

    let mut all = Vec::new();
    for name in names {
        // A valid ID can mean nothing else here, and is kept without a meaning.
        let is_id =
            name.contains(':') || (kind == NameKind::User && name.parse::<UserId>().is_ok());
        let mut found = Vec::new();
        if let Some(org) = org.as_ref().filter(|_| !is_id) {
            found = with_id(resolver, org, kind, name).await?;
            if found.is_empty() && kind != NameKind::Place {
                found = users_called(resolver, org, name).await?;
            }
        }
        all.push(found);
    }
    Ok(all)
}

async fn with_id(
    resolver: &Resolver<'_>,
    org: &OrgCode,
    kind: NameKind,
    name: &str,
) -> Result<Vec<String>, CallError> {
    let mut found = Vec::new();
    for object in kind.prefixes().iter().map(|prefix| format!("{prefix}:{name}")) {
        let Ok(id) = parse_object(&object, Some(org)) else { continue };
        match resolver.api.call(GetRequest::new(id, resolver.at.clone())).await {
            Ok(_) => found.push(object),
            Err(error) if is_unseen(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(found)
}

/// The users who have this email address or name.
async fn users_called(
    resolver: &Resolver<'_>,
    org: &OrgCode,
    name: &str,
) -> Result<Vec<String>, CallError> {
    let query = ListQuery {
        org: Some(org.clone()),
        list: List::Users,
        text: name.to_owned(),
        anchor: Anchor::Start,
        limit: CANDIDATES_MAX,
    };
    let items = match resolver.api.call(ListRequest::new(query, resolver.at.clone())).await {
        Err(error) if is_unseen(&error) => Vec::new(),
        reply => reply?.window.items,
    };

    let mut found = Vec::new();
    for item in items {
        let Item::User { user } = item else { continue };
        let mut own = user.more().email.as_deref().into_iter().chain([user.name.as_str()]);
        if own.any(|own| fold(own) == fold(name)) {
            found.push(format!("user:{}", user.id));
        }
    }
    Ok(found)
}
