//! Rules, as they were written.

mod limits;

use std::str::FromStr;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RuleId, UserGroupId, UserId};
use bailiwick_policy::limits::{RULE_PLACES_MAX, RULE_TESTS_MAX};
use bailiwick_policy::model::access_rule::{AccessRule, RuleCommand, RuleTerms};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::RuleFilter;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::{sorted, valid_list};
use super::staff::assignments::bounds;
use crate::api::rest::representation::{MergePatch, Replacement};
use crate::api::rest::{
    Api, Call, Consistency, Deleted, Metadata, Org, Page, Paging, Path, Problem, Query, Reading,
    Reply, Shown, Tagged, Time, Update, Valid, Written,
};
use crate::service::Snapshot;

pub fn register(api: &mut Api) {
    let item = "/v1/orgs/{org}/rules/{id}";
    api.tag("Rules", "Rules, and the opening hours that they can test.");
    api.get("/v1/orgs/{org}/rules", "listRules", "List rules", list);
    api.get(item, "getRule", "Get a rule", get);
    api.put(item, "setRule", "Create or replace a rule", set);
    api.patch(item, "updateRule", "Update a rule", patch);
    api.delete(item, "deleteRule", "Delete a rule", delete);
    limits::register(api);
    super::places::hours::register(api);
}

#[derive(Deserialize, JsonSchema)]
struct RulePath {
    /// The rule's ID.
    id: Valid<RuleId>,
}

#[derive(Deserialize, JsonSchema)]
struct RuleQuery {
    /// Keeps the rules of this user group.
    group: Option<Valid<UserGroupId>>,
    /// Keeps the rules for a type of resource, such as `refund`, or an action, such as
    /// `refund/issue`.
    allow: Option<String>,
    /// Keeps the rules that this user holds, now or later.
    user: Option<Valid<UserId>>,
    /// Keeps the rules that apply somewhere within this place.
    place: Option<Valid<Place>>,
}

/// A rule, which permits an action to the members of a user group and to owners.
#[derive(Serialize, JsonSchema)]
struct Rule {
    id: Valid<RuleId>,
    group: Valid<UserGroupId>,
    allow: String,
    tests: Vec<String>,
    places: Vec<Valid<Place>>,
    except_places: Vec<Valid<Place>>,
    from: Option<Time>,
    until: Option<Time>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleBody {
    id: Valid<RuleId>,
    group: Valid<UserGroupId>,
    /// The type of resource and the action, such as `refund/issue`.
    allow: String,
    /// The tests that must all hold, such as `resource.amount in 0..50`.
    #[serde(default)]
    #[schemars(length(max = RULE_TESTS_MAX))]
    tests: Vec<String>,
    /// Where the rule applies.
    #[serde(default = "everywhere")]
    #[schemars(length(min = 1, max = RULE_PLACES_MAX))]
    places: Vec<Valid<Place>>,
    /// The places at whose stores the rule does not apply.
    #[serde(default)]
    #[schemars(length(max = RULE_PLACES_MAX))]
    except_places: Vec<Valid<Place>>,
    from: Option<Time>,
    until: Option<Time>,
}

impl RuleBody {
    fn into_command(self, org: OrgCode) -> Result<Command, Problem> {
        // A list that is empty by accident must not mean the whole organisation.
        if self.places.is_empty() {
            let cause = "must not be empty: `org` is the whole organisation";
            return Err(Problem::invalid("places", cause));
        }

        let terms = RuleTerms {
            group: self.group.0.as_str().into(),
            allow: self.allow.parse().map_err(|cause| Problem::invalid("allow", cause))?,
            tests: parse_each("tests", &self.tests)?,
            at: sorted(&self.places),
            except: sorted(&self.except_places),
            bounds: bounds(self.from, self.until),
        };
        Ok(Mutation::Rule { org, id: self.id.0, request: RuleCommand::Set(terms) }.into_command())
    }
}

/// Parses the items of a list. The error names the item.
pub fn parse_each<T: FromStr<Err = String>>(
    field: &str,
    texts: &[String],
) -> Result<Vec<T>, Problem> {
    let parse = |(index, text): (usize, &String)| {
        text.parse().map_err(|cause| Problem::invalid(&format!("{field}[{index}]"), cause))
    };
    texts.iter().enumerate().map(parse).collect()
}

fn everywhere() -> Vec<Valid<Place>> {
    vec![Valid(Place::Org)]
}

fn view(object: Object) -> Option<Rule> {
    let Object::Rule(rule) = object else { return None };
    let terms = &rule.terms;
    Some(Rule {
        id: Valid(rule.id.clone()),
        group: Valid(terms.group.clone()),
        allow: terms.allow.to_string(),
        tests: terms.tests.iter().map(ToString::to_string).collect(),
        places: if terms.at.is_empty() { everywhere() } else { valid_list(&terms.at) },
        except_places: valid_list(&terms.except),
        from: terms.bounds.not_before.map(Time),
        until: terms.bounds.not_after.map(Time),
        metadata: (&rule.meta).into(),
    })
}

fn find(snapshot: &Snapshot, id: &ObjectId) -> Result<Rule, Problem> {
    snapshot.stored(id).and_then(view).ok_or_else(|| Problem::not_found(id))
}

async fn list(
    call: Call,
    Query(query): Query<RuleQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<Rule>>, Problem> {
    let filter = RuleFilter {
        id: None,
        group: query.group.map(|group| group.0),
        allow: query.allow,
        user: query.user.map(|user| user.0),
        place: query.place.map(|place| place.0),
        as_written: true,
    };
    let reply = call.service().read(call.caller(), paging.request(&call, filter, at)).await?;
    Ok(Paging::reply(&call, reply, view))
}

async fn get(
    _: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    reading: Reading,
) -> Result<Tagged<Rule>, Problem> {
    let id = AccessRule::object_id(&org, &path.id.0);
    let snapshot = reading.snapshot().await?.with_visible_rules();
    reading.tagged(&snapshot, &id, find(&snapshot, &id)?)
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    update: Update,
    body: Replacement<RuleBody, Rule>,
) -> Result<Written<Rule>, Problem> {
    let id = AccessRule::object_id(&org, &path.id.0);
    let submitted = update.set_stored(&id, body.into_inner().into_command(org)?).await?;
    Ok(submitted.written(|applied| Shown::stored(applied, &id, view)))
}

async fn patch(
    _: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    update: Update,
    patch: MergePatch<RuleBody, Rule>,
) -> Result<Written<Rule>, Problem> {
    let id = AccessRule::object_id(&org, &path.id.0);
    let derive = async {
        let current = find(update.snapshot().await?, &id)?;
        update.check(&id, true).await?;
        patch.apply(&current)?.into_command(org)
    };
    Ok(update.submit_with(derive).await?.written(|applied| Shown::stored(applied, &id, view)))
}

async fn delete(
    _: Call,
    Org(org): Org,
    Path(path): Path<RulePath>,
    update: Update,
) -> Result<Deleted, Problem> {
    let id = AccessRule::object_id(&org, &path.id.0);
    let removal = Mutation::Rule { org, id: path.id.0, request: RuleCommand::Remove };
    Ok(update.act_on_stored(&id, removal.into_command()).await?.deleted())
}
