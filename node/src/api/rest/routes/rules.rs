//! Rules, as they were written.

mod limits;

use std::str::FromStr;

use bailiwick_policy::command::{Command, Field};
use bailiwick_policy::condition::{RuleTest, WrittenRuleTest};
use bailiwick_policy::ids::{ObjectId, OrgCode, RuleId, UserGroupId, UserId};
use bailiwick_policy::limits::{RULE_PLACES_MAX, RULE_TESTS_MAX};
use bailiwick_policy::model::access_rule::{
    AccessRule, RuleCommand, RuleEdit, RuleTerms, TimeLimit,
};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::RuleFilter;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::fields::{sorted, valid_list};
use super::staff::assignments::bounds;
use crate::api::rest::representation::{MergePatch, Replacement};
use crate::api::rest::{
    Api, Call, Consistency, Deleted, Metadata, Org, Page, Paging, Patch, Path, Problem, Query,
    Reading, Reply, Shown, Tagged, Time, Update, Valid, Written,
};
use crate::service::Snapshot;

pub fn register(api: &mut Api) {
    let item = "/v1/orgs/{org}/rules/{id}";
    api.tag("Rules", "Rules, and the opening hours that they can test.");
    api.get("/v1/orgs/{org}/rules", "listRules", "List rules", list);
    api.get(item, "getRule", "Get a rule", get);
    api.put(item, "setRule", "Create or change a rule", set);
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
    /// The tests that must all hold, such as `resource.amount in 0..50`. If omitted, they are
    /// unchanged.
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<String>", length(max = RULE_TESTS_MAX))]
    tests: Option<Vec<String>>,
    /// Where the rule applies. If omitted, this is unchanged, and `org` for a new rule.
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Valid<Place>>", length(min = 1, max = RULE_PLACES_MAX))]
    places: Option<Vec<Valid<Place>>>,
    /// The places at whose stores the rule does not apply. If omitted, they are unchanged.
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Valid<Place>>", length(max = RULE_PLACES_MAX))]
    except_places: Option<Vec<Valid<Place>>>,
    /// If omitted, this is unchanged.
    #[serde(default)]
    from: Patch<Time>,
    /// If omitted, this is unchanged.
    #[serde(default)]
    until: Patch<Time>,
}

impl RuleBody {
    /// An edit of the stored rule, or else the creation of one.
    fn into_command(self, org: OrgCode, stored: Option<&Rule>) -> Result<Command, Problem> {
        // A list that is empty by accident must not mean the whole organisation.
        if self.places.as_ref().is_some_and(Vec::is_empty) {
            let cause = "must not be empty: `org` is the whole organisation";
            return Err(Problem::invalid("places", cause));
        }

        let group = self.group.0.as_str().into();
        let allow = self.allow.parse().map_err(|cause| Problem::invalid("allow", cause))?;
        let tests = self.tests.map(|texts| parse_tests(&texts, stored)).transpose()?;
        let at = self.places.map(|places| sorted(&places));
        let except = self.except_places.map(|places| sorted(&places));

        let request = if stored.is_some() {
            let [from, until] = [self.from, self.until].map(time_limit);
            let (group, allow) = (Some(group), Some(allow));
            RuleCommand::Edit(RuleEdit { group, allow, tests, at, except, from, until })
        } else {
            RuleCommand::Create(RuleTerms {
                group,
                allow,
                tests: tests.unwrap_or_default(),
                at: at.unwrap_or_default(),
                except: except.unwrap_or_default(),
                bounds: bounds(self.from.or(None), self.until.or(None)),
            })
        };
        Ok(Mutation::Rule { org, id: self.id.0, request }.into_command())
    }
}

fn time_limit(Patch(field): Patch<Time>) -> Option<TimeLimit> {
    match field {
        Field::Keep => None,
        Field::Clear => Some(TimeLimit::Unlimited),
        Field::To(time) => Some(TimeLimit::At(time.0)),
    }
}

/// Refuses a misleading test, unless the stored rule already has it.
fn parse_tests(texts: &[String], stored: Option<&Rule>) -> Result<Vec<RuleTest>, Problem> {
    let stored: Vec<RuleTest> = parse_each("tests", stored.map_or(&[], |rule| &rule.tests))?;
    let written: Vec<WrittenRuleTest> = parse_each("tests", texts)?;

    for (index, test) in written.iter().enumerate() {
        test.check(stored.iter())
            .map_err(|cause| Problem::invalid(&format!("tests[{index}]"), cause))?;
    }
    Ok(written.iter().map(|it| it.test().clone()).collect())
}

/// A list that was lost on its way must not lift a rule's limits.
fn not_null<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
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
    let derive = async {
        let current = find(update.snapshot().await?, &id).ok();
        update.check(&id, current.is_some()).await?;
        body.into_inner().into_command(org, current.as_ref())
    };
    Ok(update.submit_with(derive).await?.written(|applied| Shown::stored(applied, &id, view)))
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

        // The patched body lacks only the lists that `null` has reset.
        let mut body = patch.apply(&current)?;
        body.tests.get_or_insert_default();
        body.places.get_or_insert_with(everywhere);
        body.except_places.get_or_insert_default();
        body.into_command(org, Some(&current))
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
