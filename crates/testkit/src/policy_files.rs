//! Policy files with one field each, made from the documents of an org, for property tests over
//! every kind of object.

use std::collections::BTreeSet;

use bailiwick_policy::access::Level;
use bailiwick_policy::document::{BadDocument, Document, PolicyFile};
use bailiwick_policy::object::Delta;
use bailiwick_policy::state::{OrgState, State};
use serde_json::{Map, Value, json};

/// Fields that `null` can't clear.
const NEEDED: [&str; 2] = ["name", "type"];
/// The sections whose objects a file replaces as a whole, so that each counts as one field.
const REPLACED_WHOLE: [&str; 3] = ["action-tables", "exclusions", "rules"];

/// The document that an export of the org writes.
pub fn exported(org: &OrgState) -> Value {
    serde_json::to_value(Document::from_org(org)).expect("a document is JSON")
}

/// The changes that a file would make in an org.
pub fn changes(
    state: &State,
    org: &OrgState,
    file: &Value,
    prune: bool,
) -> Result<Vec<Delta>, BadDocument> {
    let file: PolicyFile =
        serde_json::from_value(file.clone()).unwrap_or_else(|why| unreachable!("{why}: {file}"));
    Document::from_file(file, org, prune)?.changes(state, org, prune)
}

/// The paths to all objects of a document: `["stores", "north-1", "tills", "t1"]`.
fn objects(document: &Value) -> Vec<Vec<String>> {
    let mut all = vec![vec!["org".to_owned()]];
    for (section, parts) in
        document.as_object().into_iter().flatten().filter(|(section, _)| *section != "org")
    {
        for (key, part) in parts.as_object().into_iter().flatten() {
            all.push(vec![section.clone(), key.clone()]);
            let tills =
                part.get("tills").and_then(Value::as_object).into_iter().flat_map(Map::keys);
            all.extend(
                tills.map(|till| {
                    vec![section.clone(), key.clone(), "tills".to_owned(), till.clone()]
                }),
            );
        }
    }
    all
}

/// Chooses the path to an object by a number. Every section is equally likely.
fn choose_object(document: &Value, number: usize) -> Option<Vec<String>> {
    let all = objects(document);
    let sections: BTreeSet<&String> = all.iter().map(|path| &path[0]).collect();
    let section = sections.iter().nth(number % sections.len())?;

    let in_section: Vec<&Vec<String>> = all.iter().filter(|path| path[0] == **section).collect();
    Some(in_section[(number / sections.len()) % in_section.len()].clone())
}

fn at<'a>(document: &'a mut Value, path: &[String]) -> &'a mut Value {
    path.iter().fold(document, |at, key| &mut at[key.as_str()])
}

/// One field of one object, and the value that it is to have.
#[derive(Clone, Debug)]
pub struct OneField {
    /// The path to the field, as keys of the document.
    pub path: Vec<String>,
    value: Value,
}

impl OneField {
    /// Chooses an object and a field by the given numbers. The new value is the one that an object
    /// of the same kind has in `other`.
    pub fn drawn(
        document: &Value,
        other: &Value,
        [object, field, emptied]: [usize; 3],
    ) -> Option<Self> {
        let mut path = choose_object(document, object)?;

        let mut donors = objects(other);
        donors.retain(|donor| donor.len() == path.len() && donor[0] == path[0]);
        let donor = at(&mut other.clone(), donors.get(field % donors.len().max(1))?).clone();
        let mut fields = match donor {
            Value::Object(fields) if !REPLACED_WHOLE.contains(&path[0].as_str()) => fields,
            value => return Some(Self { path, value }),
        };

        fields.remove("tills");
        let position = (field / donors.len()) % fields.len().max(1);
        let (name, value) = fields.into_iter().nth(position)?;
        let value = if emptied % 3 == 0 && !NEEDED.contains(&&*name) { Value::Null } else { value };
        path.push(name);
        Some(Self { path, value })
    }

    /// The file with nothing but this field.
    pub fn file(&self) -> Value {
        self.path
            .iter()
            .rev()
            .fold(self.value.clone(), |within, key| json!({ key.as_str(): within }))
    }

    /// The document as it must be after the file was applied.
    pub fn laid_over(&self, document: &Value) -> Value {
        let mut document = document.clone();
        *at(&mut document, &self.path) = self.value.clone();
        settled(&document)
    }
}

/// Normalises a document, so that equal policies are equal as text: the order of lists, spellings
/// of scopes, empty fields, whether an absent group observes, and trials that have ended.
pub fn settled(document: &Value) -> Value {
    match document {
        Value::String(text) => {
            json!(text.replace("_read_own", "_readOwn").replace("_manage_own", "_manageOwn"))
        }
        Value::Array(all) => {
            let mut all: Vec<Value> = all.iter().map(settled).collect();
            all.sort_by_key(Value::to_string);
            all.dedup();
            Value::Array(all)
        }
        Value::Object(fields) => {
            let mut fields = fields.clone();
            // A control that is assigned for the org also holds at the places in it.
            for control in fields
                .get_mut("controls")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten()
                .filter_map(Value::as_object_mut)
            {
                if control
                    .get("at")
                    .and_then(Value::as_array)
                    .is_some_and(|at| at.contains(&json!("org")))
                {
                    control.remove("at");
                }
            }
            fields.values_mut().for_each(|value| *value = settled(value));
            for (group, observe) in [("group", "observe"), ("default-group", "default-observe")] {
                if fields.get(group).is_none_or(Value::is_null) {
                    fields.remove(observe);
                }
            }
            for (group, trial) in [("group", "trial"), ("default-group", "default-trial")] {
                if fields.get(group) == fields.get(trial) {
                    fields.remove(trial);
                }
            }
            // Leaves out what follows from an endpoint's method and template.
            for (key, endpoint) in &mut fields {
                if let (Some((method, template)), Value::Object(endpoint)) =
                    (key.split_once(' '), endpoint)
                {
                    let level = serde_json::to_value(Level::of_method(method)).expect("a word");
                    let implied = [
                        ("level", level),
                        ("class", json!("data")),
                        ("instance", json!(template.contains('{'))),
                    ];
                    endpoint.retain(|field, value| !implied.contains(&(field, value.clone())));
                }
            }
            fields.retain(|_, value| !is_empty(value));
            Value::Object(fields)
        }
        other => other.clone(),
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty() || text == "employee",
        Value::Array(all) => all.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(true) | Value::Number(_) => false,
    }
}
