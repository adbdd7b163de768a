//! Asks the questions of the scripts over AuthZEN.

use bailiwick_policy::decide::request::{Ask, EntityAction, Request};
use bailiwick_rpc::api::{CheckReply, CheckRequest};
use bailiwick_tests::harness::Authzen;
use serde_json::{Value, json};

/// The evaluation that is equivalent to a check. AuthZEN cannot ask about a navigation node, about
/// managing all instances of an entity, or about an instance of a scope without naming an owner.
pub(super) fn evaluation(sent: &CheckRequest, asked: &Request<'_>) -> Option<Value> {
    let context = asked.context;
    let (kind, id, action) = match asked.ask {
        Ask::Endpoint { method, path } => ("endpoint", path, method),
        Ask::Module { module, .. } => ("module", module, sent.action.as_str()),
        Ask::Scope { .. }
            if context.instance && context.created_by.or(context.assigned_to).is_none() =>
        {
            return None;
        }
        Ask::Scope { scope } => ("scope", scope, "use"),
        Ask::Rule { .. } => return None,
        Ask::Entity { entity, action } => match (action, context.instance) {
            (EntityAction::View, _) | (EntityAction::Manage, false) => return None,
            (EntityAction::Read, false) => (entity, "1", "list"),
            (EntityAction::Read, true) => (entity, "1", "read"),
            (EntityAction::Create, _) => (entity, "1", "create"),
            (EntityAction::Manage, true) => (entity, "1", "write"),
        },
    };
    let (subject_type, subject_id) = sent.subject.split_once(':').expect("TYPE:ID");
    Some(json!({
        "subject": {"type": subject_type, "id": subject_id},
        "action": {"name": action},
        "resource": {"type": kind, "id": id, "properties": {
            "place": context.place,
            "created_by": context.created_by,
            "assigned_to": context.assigned_to,
            "body_type": context.body_type,
        }},
    }))
}

/// Returns the answer for a client that enforces obligations, and asserts that a generic client is
/// permitted exactly if that answer is a permit without obligations. A batch must answer alike.
pub(super) async fn ask(client: &Authzen, sent: &CheckRequest, mut body: Value) -> CheckReply {
    let headers = [("x-bailiwick-org", sent.org.as_deref().expect("an organisation"))];
    let generic = client.json("evaluation", &headers, &body).await;
    body["context"] = json!({"supported_obligations": ["custom"]});
    let answer = client.json("evaluation", &headers, &body).await;
    body["evaluations"] = json!([{"context": {}}, {}]);
    body["options"] = json!({"include_reasons": true});
    let batch = client.json("evaluations", &headers, &body).await;
    assert_eq!(batch, json!({"evaluations": [generic, answer]}), "{body}");

    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    let context = &answer["context"];
    let mut reply = CheckReply {
        reason: text(&context["reason"]),
        would_deny: context.get("would_deny").map(text),
        ..CheckReply::default()
    };
    for obligation in context["obligations"].as_array().into_iter().flatten() {
        let properties = &obligation["properties"];
        reply.obligations.push(text(&properties["name"]));
        reply.places.extend(properties["places"].as_array().into_iter().flatten().map(text));
    }
    let is_permit = reply.reason.starts_with("permit_");
    assert_eq!(answer["decision"], is_permit, "{body}: {answer}");
    assert_eq!(generic["decision"], is_permit && reply.obligations.is_empty(), "{body}: {generic}");
    reply
}
