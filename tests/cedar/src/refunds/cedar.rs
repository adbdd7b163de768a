//! The same chain in Cedar, with the limits as policies or as attributes of the stores.

use std::hint::black_box;

use cedar_policy::{Authorizer, Context, Decision, Entities, EntityUid, PolicySet, Request};
use serde_json::{Value, json};

use super::{Contender, Fallible, Refund, STORES, USERS, is_cashier, limit_at};

pub struct Cedar {
    entities: Entities,
    single: PolicySet,
    per_limit: PolicySet,
}

#[derive(Clone, Copy)]
pub enum Form {
    /// One policy reads the limit from the store.
    Single,
    /// Each zone has a policy, as it has a rule.
    PerLimit,
}

impl Cedar {
    pub fn new(limits: usize) -> Fallible<Self> {
        let stores = (0..STORES).map(|number| store(number, limits));
        let entities = Value::from_iter(stores.chain((0..USERS).map(user)));

        let of_zone = |zone| {
            policy(&format!("resource in Zone::\"z{zone}\""), &limit_at(zone, limits).to_string())
        };
        Ok(Self {
            entities: Entities::from_json_value(entities, None)?,
            single: policy("resource", "resource.limit").parse()?,
            per_limit: String::from_iter((0..limits).map(of_zone)).parse()?,
        })
    }

    pub fn contender(&self, form: Form, refunds: &[Refund]) -> Fallible<Contender<'_>> {
        let requests = refunds.iter().map(request).collect::<Fallible<Vec<_>>>()?;
        let authorizer = Authorizer::new();
        let policies = match form {
            Form::Single => &self.single,
            Form::PerLimit => &self.per_limit,
        };

        Ok(Box::new(move || {
            let decide = |request| authorizer.is_authorized(request, policies, &self.entities);
            let responses = black_box(&requests).iter().map(decide);
            responses.filter(|response| response.decision() == Decision::Allow).count()
        }))
    }
}

fn policy(resource: &str, limit: &str) -> String {
    format!(
        r#"permit(principal in Group::"cashiers", action == Action::"refund", {resource}) when {{
            context.amount >= 0 && context.amount <= {limit}
            && principal.active && principal.store == resource && resource.active
            && context.creator != principal
            && context.weekday < 6 && context.minute >= 480 && context.minute < 1200
        }};"#
    )
}

fn uid(kind: &str, id: &str) -> Value {
    json!({"type": kind, "id": id})
}

fn store(number: usize, limits: usize) -> Value {
    json!({
        "uid": uid("Store", &format!("s{number}")),
        "attrs": {"limit": limit_at(number, limits), "active": true},
        "parents": [uid("Zone", &format!("z{}", number % limits))],
    })
}

fn user(number: usize) -> Value {
    let store = uid("Store", &format!("s{}", number % STORES));

    json!({
        "uid": uid("User", &format!("u{number}")),
        "attrs": {"store": {"__entity": store}, "active": true},
        "parents": Vec::from_iter(is_cashier(number).then(|| uid("Group", "cashiers"))),
    })
}

fn request(refund: &Refund) -> Fallible<Request> {
    let creator = json!({"__entity": uid("User", &format!("u{}", refund.seller))});
    let minute = refund.hour * 60;
    let facts =
        json!({"amount": refund.amount, "creator": creator, "weekday": 0, "minute": minute});

    Ok(Request::new(
        EntityUid::from_json(uid("User", &format!("u{}", refund.user)))?,
        EntityUid::from_json(uid("Action", "refund"))?,
        EntityUid::from_json(uid("Store", &format!("s{}", refund.store)))?,
        Context::from_json_value(facts, None)?,
        None,
    )?)
}
