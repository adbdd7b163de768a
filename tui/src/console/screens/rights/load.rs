//! Reads a subject's rights together with their limits and placed memberships, at one revision.

use std::collections::BTreeSet;

use bailiwick_admin::parse::parse_object;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::AttachmentValue;
use bailiwick_policy::report::actions::ActionRight;
use bailiwick_policy::report::limit::Limit;
use bailiwick_policy::report::rights::{Right, Rights, Source};
use bailiwick_rpc::api::{At, RightsReply, RightsRequest};
use bailiwick_rpc::call::ActionsRequest;

use crate::api::{Api, CallError};
use crate::cli::attachments;

/// Everything that the Rights screen shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FullRights {
    pub rights: Rights,
    /// The actions of rules and action tables, each with its limit as the note.
    pub limits: Vec<Right>,
    pub placements: Vec<PlacedMembership>,
    pub staleness_ms: u64,
}

pub async fn load(api: &dyn Api, request: RightsRequest) -> Result<FullRights, CallError> {
    let RightsReply { mut rights, staleness_ms } = api.call(request.clone()).await?;

    let request = RightsRequest { at: At::AtExactly(rights.revision), ..request };
    let placements = read_placements(api, &request).await?;
    // Every action comes from a scope or from a rule, which is listed among the scopes.
    let actions =
        if rights.scopes.is_empty() { Vec::new() } else { read_actions(api, request).await? };

    let mut limits = take_rules(&mut rights, &actions);
    for row in actions.iter().filter(|action| action.rule.is_none()) {
        limits.push(add_table_limit(&mut rights, row));
    }
    limits.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(FullRights { rights, limits, placements, staleness_ms })
}

async fn read_placements(
    api: &dyn Api,
    request: &RightsRequest,
) -> Result<Vec<PlacedMembership>, CallError> {
    let Ok(ObjectId::User(org, id)) = parse_object(&request.subject, request.org.as_ref()) else {
        return Ok(Vec::new());
    };

    let request = attachments::request(&org, ObjectId::User(org.clone(), id), request.at.clone());
    let mut placements = Vec::new();
    for attachment in attachments::read_all(api, request).await? {
        if let AttachmentValue::PlacedMemberships(placed) = &attachment.value {
            placements.extend(placed.iter().cloned());
        }
    }
    Ok(placements)
}

/// Reads a subject's actions.
async fn read_actions(
    api: &dyn Api,
    request: RightsRequest,
) -> Result<Vec<ActionRight>, CallError> {
    let request = ActionsRequest::new(request.org, request.subject, None, request.at).with_rules();
    api.call(request).await
}

/// Removes the rules from the scopes, and returns them with their conditions described as limits.
fn take_rules(rights: &mut Rights, actions: &[ActionRight]) -> Vec<Right> {
    let rules = actions.iter().filter(|action| action.rule.is_some());
    let names: BTreeSet<String> =
        rules.map(|rule| format!("{}/{}", rule.entity, rule.action)).collect();

    let mut limits = Vec::new();
    for right in rights.scopes.extract_if(.., |right| names.contains(&right.name)) {
        let (entity, action) = right.name.split_once('/').unwrap_or_default();
        let name = format!("{action} {entity}");
        let note = Limit::of_conditions(&right.note).to_string();
        limits.push(Right { name, note, sources: right.sources });
    }
    limits
}

/// Describes a row of an action table, and adds its source to the rights.
fn add_table_limit(rights: &mut Rights, row: &ActionRight) -> Right {
    let sources = vec![rights.sources.len()];
    rights.sources.push(Source {
        through: "a scope, while it is held".to_owned(),
        places: row.places.clone(),
        ..Source::default()
    });
    Right { name: format!("{} {}", row.action, row.entity), note: row.words().to_string(), sources }
}
