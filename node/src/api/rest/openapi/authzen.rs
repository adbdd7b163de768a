//! Describes the AuthZEN routes and the list filter, which `bailiwick-pdp` serves.

use serde_json::{Map, Value, json};

use super::SCHEMAS;

const TAG: &str = "AuthZEN";

/// The path, the ID, the summary, and the schemas of the request and the response.
const OPERATIONS: [[&str; 5]; 6] = [
    ["evaluation", "evaluate", "Decide one request", "Evaluation", "Decision"],
    [
        "evaluations",
        "evaluateBatch",
        "Decide several requests at one revision",
        "Batch",
        "Decisions",
    ],
    ["search/subject", "searchSubjects", "List the permitted subjects", "Search", "Results"],
    [
        "search/resource",
        "searchResources",
        "List the permitted resources or stores",
        "Search",
        "Results",
    ],
    ["search/action", "searchActions", "List the permitted actions", "Search", "Results"],
    [
        "filter",
        "getListFilter",
        "Get the conditions that permitted instances meet",
        "Search",
        "Filter",
    ],
];

/// Adds the operations to the document of the management API.
pub fn with_authzen(mut document: Value) -> Value {
    let paths = OPERATIONS.map(|[path, rest @ ..]| (format!("/access/v1/{path}"), operation(rest)));
    let schemas = schemas().into_iter().map(|(name, schema)| (format!("AuthZen{name}"), schema));
    for (pointer, added) in
        [("/paths", Map::from_iter(paths)), ("/components/schemas", schemas.collect())]
    {
        if let Some(Value::Object(members)) = document.pointer_mut(pointer) {
            members.extend(added);
        }
    }
    if let Some(Value::Array(tags)) = document.get_mut("tags") {
        let description = "Decisions for applications. Errors are plain text.";
        tags.push(json!({ "name": TAG, "description": description }));
    }
    document
}

fn operation([id, summary, request, response]: [&str; 4]) -> Value {
    let content = |name| json!({ "application/json": { "schema": reference(name) } });
    let header = |name: &str, description: &str| json!({ "name": name, "in": "header", "description": description, "schema": { "type": "string" } });
    let error = |description: &str| {
        let content = json!({ "text/plain": { "schema": { "type": "string" } } });
        json!({ "description": description, "content": content })
    };
    json!({ "post": {
        "operationId": id,
        "tags": [TAG],
        "summary": summary,
        "parameters": [
            header("X-Bailiwick-Org", "The organisation. Only a platform operator needs it."),
            header("X-Bailiwick-Consistency", "The consistency level. The default is `local`."),
        ],
        "requestBody": { "required": true, "content": content(request) },
        "responses": {
            "200": { "description": "The answer, also for a denial.", "content": content(response) },
            "400": error("The request is invalid."),
            "401": error("The credential is missing or invalid."),
            "403": error("The credential may not make this request."),
            "default": error("The node cannot answer. Treat the access as denied."),
        },
    }})
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("{SCHEMAS}AuthZen{name}") })
}

fn schemas() -> Vec<(&'static str, Value)> {
    let [text, flag, count] = ["string", "boolean", "integer"].map(|it| json!({ "type": it }));
    let texts = json!({ "type": "array", "items": text });
    let list = |name| json!({ "type": "array", "items": reference(name) });
    let properties = reference("Properties");
    let object = |required: &[&str], members: &[(&str, &Value)]| {
        let members = members.iter().map(|(name, schema)| (name.to_string(), (*schema).clone()));
        json!({ "type": "object", "required": required, "properties": Map::from_iter(members) })
    };

    let entity = reference("Entity");
    let action = reference("Action");
    let page = reference("Page");
    let request = |required: &[&str], more: &[(&str, &Value)]| {
        let common = [
            ("subject", &entity),
            ("action", &action),
            ("resource", &entity),
            ("context", &properties),
        ];
        object(required, &[&common, more].concat())
    };

    let options = object(
        &[],
        &[("evaluations_semantic", &text), ("include_reasons", &flag), ("display_only", &flag)],
    );
    let filter_options = object(&[], &[("supports_operands", &flag)]);
    let paging = object(&[], &[("token", &text), ("limit", &count)]);

    let obligations = list("Entity");
    let context = reference("DecisionContext");
    let result = [
        ("type", &text),
        ("id", &text),
        ("name", &text),
        ("properties", &properties),
        ("obligations", &obligations),
    ];
    let reasons = [
        ("reason", &text),
        ("detail", &text),
        ("would_deny", &text),
        ("obligations", &obligations),
        ("error", &properties),
    ];

    let clause = [
        ("places", &texts),
        ("except_stores", &texts),
        ("stores", &texts),
        ("own_only", &flag),
        ("tests", &list("FilterTest")),
        ("obligations", &texts),
    ];
    let property = json!({ "type": ["string", "null"], "description": "Null for the creator." });
    let test = [
        ("property", &property),
        ("type", &text),
        ("operator", &text),
        ("values", &texts),
        ("operand", &text),
        ("negated", &flag),
    ];

    vec![
        ("Properties", json!({ "type": "object", "additionalProperties": true })),
        ("Entity", object(&[], &[("type", &text), ("id", &text), ("properties", &properties)])),
        ("Action", object(&["name"], &[("name", &text), ("properties", &properties)])),
        ("Evaluation", request(&["subject", "action", "resource"], &[])),
        ("BatchItem", request(&[], &[])),
        ("Batch", request(&[], &[("evaluations", &list("BatchItem")), ("options", &options)])),
        (
            "Search",
            request(&["subject", "resource"], &[("page", &paging), ("options", &filter_options)]),
        ),
        ("DecisionContext", object(&[], &reasons)),
        ("Decision", object(&["decision"], &[("decision", &flag), ("context", &context)])),
        (
            "Decisions",
            object(
                &[],
                &[("evaluations", &list("Decision")), ("decision", &flag), ("context", &context)],
            ),
        ),
        ("Page", object(&["next_token", "count"], &[("next_token", &text), ("count", &count)])),
        ("Result", object(&[], &result)),
        ("Results", object(&["page", "results"], &[("page", &page), ("results", &list("Result"))])),
        ("FilterTest", object(&["property", "type", "operator", "values", "negated"], &test)),
        (
            "FilterClause",
            object(&["places", "except_stores", "own_only", "tests", "obligations"], &clause),
        ),
        (
            "Filter",
            object(
                &["page", "clauses"],
                &[
                    ("page", &page),
                    ("clauses", &list("FilterClause")),
                    ("incomplete", &flag),
                    ("limited_to", &json!({"type": "string"})),
                ],
            ),
        ),
    ]
}
