//! Scopes of every tier.

use std::sync::Arc;

use axum::http::StatusCode;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, ScopeId};
use bailiwick_policy::object::{self, Meta, Object};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::scopes::Tier;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::{enumeration, filtered, immutable, replace_object, unexpected, valid_list};
use crate::api::rest::kind::segment;
use crate::api::rest::{Api, Description, Editable, Edits, Kind, Problem, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Scopes", "The platform's scopes, the organisation's own, and those of its entities.");
    api.readable::<Scopes>();
    api.creatable::<Scopes>();
    api.replaceable::<Scopes>(true);
    api.deletable::<Scopes>().description("The ID of a deleted scope cannot be used again.");
}

pub struct Scopes;

enumeration!(ScopeTier = Tier { Platform = "platform", Tenant = "tenant", Generated = "generated" });

#[derive(Deserialize, JsonSchema)]
pub struct ScopePath {
    /// The scope's ID.
    id: Valid<ScopeId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct ScopeFilter {
    /// Keeps the scopes of this tier.
    tier: Option<ScopeTier>,
}

/// A scope. Only those of the tier `tenant` can be changed.
#[derive(Serialize, JsonSchema)]
pub struct Scope {
    id: Valid<ScopeId>,
    description: Arc<str>,
    own: bool,
    tier: ScopeTier,
    domain: Arc<str>,
    /// The other scopes that its holders have.
    includes: Vec<Valid<ScopeId>>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScopeBody {
    /// The scope's ID, which never changes.
    id: Valid<ScopeId>,
    /// Only an owner can change it.
    #[serde(default)]
    description: Description,
    /// Limits the scope to instances that its holder created or is assigned to. It never changes,
    /// and the default is false.
    own: Option<bool>,
}

impl Kind for Scopes {
    const NAME: &'static str = "scope";
    const PLURAL: &'static str = "scopes";
    const COLLECTION: &'static str = "/v1/orgs/{org}/scopes";
    const ITEM: &'static str = "/v1/orgs/{org}/scopes/{id}";

    type Path = ScopePath;
    type Filter = ScopeFilter;
    type View = Scope;

    fn object_id(org: OrgCode, path: ScopePath) -> ObjectId {
        ObjectId::Scope(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Scope(_, id) = id else { return None };
        Some(segment(id.as_str()))
    }

    fn list(filter: ScopeFilter) -> List {
        let tier = filter.tier.map(|tier| match tier {
            ScopeTier::Platform => "platform",
            ScopeTier::Tenant => "tenant",
            ScopeTier::Generated => "generated",
        });
        filtered(List::Scopes, None, tier)
    }

    fn view(entry: &Entry) -> Option<Scope> {
        let Item::Scope { scope, tier, domain, own, description, implies } = &entry.item else {
            return None;
        };
        Some(Scope {
            id: Valid(scope.clone()),
            description: description.clone(),
            own: *own,
            tier: (*tier).into(),
            domain: domain.clone(),
            includes: valid_list(implies),
        })
    }
}

impl Editable for Scopes {
    type Body = ScopeBody;

    fn create(edits: &mut Edits<'_>, body: ScopeBody) -> Result<(), Problem> {
        let org = edits.org.clone();
        let id = body.id.0;
        let description = body.description.0;
        edits.push(Command::CreateScope { org, id, description, own: body.own == Some(true) });
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: ScopeBody) -> Result<(), Problem> {
        let Item::Scope { scope, tier, own, description, .. } = &current.item else {
            return Err(unexpected(current));
        };

        // A predefined scope has no stored object that a command could replace.
        if *tier != Tier::Tenant {
            let detail = format!("scope `{scope}` is predefined and cannot be changed");
            let code = RejectionCode::BuiltinImmutable.as_str();
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, code, detail));
        }
        immutable("own", body.own.is_some_and(|wanted| wanted != *own))?;

        // Only the description can change.
        let org = edits.org.clone();
        let described = |description| {
            let org = org.clone();
            let id = scope.clone();
            let meta = Meta::default();
            Object::Scope(Arc::new(object::Scope { org, id, description, own: *own, meta }))
        };
        let before = described(description.clone());
        let after = described(body.description.0);
        edits.push(replace_object(org, before, after));
        Ok(())
    }
}
