//! Compares the decisions on an action with conditions. Cedar decides which scopes and rules the
//! subject holds, and then the action, with one policy for each row and rule.

use std::collections::BTreeMap;
use std::error::Error;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Verdict;
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::index::Index;
use bailiwick_testkit::corpus::{ORG, Question};
use cedar_policy::{Authorizer, Context, Decision, Entities, EntityUid, PolicySet, Request};
use serde_json::json;

use crate::chance::Chance;
use crate::compare::{Counts, Difference};
use crate::scene::Made;
use crate::translate::Translation;

/// Midnight before Monday, 7 January 2030, in Tokyo.
const MONDAY_MINUTES: u64 = (21_921 * 24 - 9) * 60;

/// Each property with its Cedar type, if that is an extension, and values around its bounds.
const PROPERTIES: [(&str, &str, Option<&str>, &[&str]); 6] = [
    ("resource", "paid", Some("decimal"), &["49.9999", "50.0"]),
    ("context", "cashier", None, &["ann", "ben", "cas"]),
    ("resource", "amount", Some("decimal"), &["-1.0", "49.9999", "50.0", "50.0001", "50.01"]),
    ("action", "kind", None, &["cash", "card", "Cash"]),
    ("context", "mfa", None, &["true", "false"]),
    ("context", "ip", Some("ip"), &["192.0.2.127", "192.0.2.128", "2001:db8::1", "2001:db9::"]),
];

type Facts = BTreeMap<&'static str, serde_json::Value>;

/// Sends one request for every ten other requests of the scene.
pub fn compare(
    made: &Made,
    translation: &Translation,
    index: &Index,
    counts: &mut Counts,
) -> Result<Vec<Difference>, Box<dyn Error>> {
    let policy = |(needed, tests): &(String, String)| {
        format!(
            "permit(principal, action, resource) when {{ context.held.contains({needed:?}) && {tests} }};"
        )
    };
    let policies: PolicySet = String::from_iter(made.alternatives.iter().map(policy)).parse()?;
    let (mut chance, mut differences) = (Chance::new(made.scene.clock.0), Vec::new());
    for _ in 0..made.questions.len() / 10 {
        let (question, resource, mut facts) = draw(made, &mut chance)?;
        let mut held = Vec::new();
        for (needed, _) in &made.alternatives {
            let probe = Question { resource: needed.clone(), ..question.clone() };
            held.extend(translation.ask(&probe)?.permit.then_some(needed));
        }
        facts.insert("held", json!(held));
        let any: EntityUid = r#"Action::"issue""#.parse()?;
        let context = Context::from_json_value(json!(facts), None)?;
        let request = Request::new(any.clone(), any.clone(), any, context, None)?;
        let response = Authorizer::new().is_authorized(&request, &policies, &Entities::empty());
        if let Some(error) = response.diagnostics().errors().next() {
            return Err(error.to_string().into());
        }

        let (plain, asked) = (question.request(ORG)?, Asked::parse("", &resource)?);
        let target = asked.target(&made.cluster.state, ORG, plain.context, || None);
        let selected = target.check(index, ORG, plain.subject);
        let ours = decide(index, &selected.request);
        let is_permit = ours.verdict() == Verdict::Permit;
        let (permits, failures) = counts.classes.entry(("user".to_owned(), "action")).or_default();
        *permits += usize::from(is_permit);
        *failures += usize::from(selected.reason(ours) == DecisionReason::ConditionFailed);
        counts.asked += 1;
        if is_permit != (response.decision() == Decision::Allow) {
            let (ours, theirs) = (ours.reason.to_string(), format!("{:?}", response.decision()));
            let question = Question { resource: resource.clone(), ..question.clone() };
            differences.push(Difference { question, ours, theirs });
        }
    }
    Ok(differences)
}

/// A request: its subject and context, its resource, and its facts for Cedar.
fn draw(made: &Made, chance: &mut Chance) -> Result<(Question, String, Facts), String> {
    let document = &made.scene.document;
    let user = chance.pick(&Vec::from_iter(document.users.keys())).to_string();
    let (store, part) = *chance.pick(&Vec::from_iter(&document.stores));
    let created_by =
        chance.pick(&[None, Some(user.as_str()), Some("ann"), Some("gone")]).map(str::to_owned);
    let mut facts = Facts::from([("subject", json!(user)), ("store", json!(store))]);
    facts.extend(created_by.iter().map(|name| ("creator", json!(name))));
    let (day, minute) = (chance.below(7) as u64, *chance.pick(&[0, 479, 480, 1199, 1200]));
    if json!(part).pointer("/details/time_zone").is_some_and(|zone| zone.is_string()) {
        facts.extend([("day", json!(day)), ("minute", json!(minute))]);
    }
    let time = Some(Tick((MONDAY_MINUTES + day * 24 * 60 + minute) * 60_000));
    let mut resource = ActionResource { time, ..ActionResource::new("payback", "issue") };
    for (source, name, extension, values) in chance.some(&PROPERTIES, 5, 6) {
        let value = chance.word(values);
        resource.insert(&format!("{source}.{name}"), Value::parse(value))?;
        let plain = value.parse().unwrap_or_else(|_| json!(value));
        facts.insert(
            name,
            extension.map_or(plain, |it| json!({"__extn": {"fn": it, "arg": value}})),
        );
    }
    let question = Question {
        subject: format!("user:{user}"),
        action: "use".to_owned(),
        resource: "scope:".to_owned(),
        place: Some(format!("store:{store}")),
        instance: true,
        created_by,
        ..Question::default()
    };
    Ok((question, resource.to_string(), facts))
}
