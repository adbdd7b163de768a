//! Runs the steps of a transcript as a script does.
//!
//! | Step | Observes |
//! |---|---|
//! | `bailiwick ARGS` | The exit code, the output of the implied `--json`, and the request id |
//! | `no-json bailiwick ARGS`, `bailiwick-node ARGS` | The exit code |
//! | `cat FILE` | The values in a JSON file, or the columns of a CSV file |
//! | `audited` | The names of the commands in the audit log |
//! | `METHOD PATH …` | An HTTP response, as `http` describes |
//! | `sso …` | The reply to a request for single sign-on, as `sign_in` describes |
//!
//! These words have a meaning in a step:
//!
//! | Word | Meaning |
//! |---|---|
//! | `$ID` | `--request-id` with a new id; the bits that the command derives are recorded |
//! | `$REVISION`, `$RECEIPT` | The revision and receipt of the last committed change |
//! | `$DIGEST` | The digest of the last preview |
//! | `$CLIENT`, `$WEB` | The addresses of the first node |
//! | `$MUTE` | The address of a node that never answers a write |
//! | `save:NAME=POINTER` | Sets `$NAME` to the value at a JSON pointer of the output |
//! | `until:POINTER=VALUE` | Repeats the step until its output has that value, and records the next run |
//! | `env:NAME=VALUE` | Sets an environment variable, or removes it if the value is empty |
//! | `< FILE` or `> FILE` at the end | Standard input; a copy of standard output |

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;

use bailiwick_client::new_request_id;
use bailiwick_policy::ids::RequestId;
use bailiwick_rpc::api::{At, AuditQuery};
use serde_json::{Value, json};

use super::sandbox::output;
use super::sign_in::Provider;
use super::{Sandbox, http, read, shape};
use crate::harness::{BOUND, until};

/// Fields that differ between two runs on the same data, or that are prose.
const VOLATILE: [&str; 9] = [
    "revision",
    "at_revision",
    "staleness_ms",
    "digest",
    "lines",
    "message",
    "warnings",
    "change",
    "failure_message",
];

/// How much of a command's output is observed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Detail {
    /// Field names, types and codes.
    Shape,
    /// Values too, except for a few volatile fields.
    Values,
}

/// Runs steps, and keeps the variables that they set.
pub(super) struct Shell<'a> {
    sandbox: &'a Sandbox,
    detail: Detail,
    variables: BTreeMap<String, String>,
    provider: Provider,
}

/// What one attempt at a step yields.
pub(super) struct Observed {
    /// What the transcript records.
    pub result: Value,
    /// The last JSON value of the output, which pointers refer to.
    pub output: Value,
}

impl<'a> Shell<'a> {
    pub fn new(sandbox: &'a Sandbox, detail: Detail) -> Self {
        let mut shell =
            Self { sandbox, detail, variables: BTreeMap::new(), provider: Provider::new() };
        shell.set("CLIENT", &sandbox.addresses[0].client);
        shell.set("WEB", &sandbox.addresses[0].web);
        shell
    }

    /// Sets the variable `$NAME`.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(format!("${name}"), value.to_owned());
    }

    /// Runs one step, and returns its result.
    pub async fn run(&mut self, input: &str) -> Value {
        // The command line replaces the low 32 bits of the id by a hash of what is asked for.
        let base = RequestId(new_request_id().0 >> 32 << 32);
        self.set("ID", &format!("--request-id={base}"));
        let mut line = input.to_owned();
        for (name, value) in &self.variables {
            line = line.replace(name, value);
        }
        let words = shell_words::split(&line).unwrap_or_else(|error| panic!("{input}: {error}"));
        let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
        let [saves, conditions, environment] =
            ["save:", "until:", "env:"].map(|prefix| take_pairs(&mut words, prefix));

        // The run that first meets a condition may overlap the transition: a credential that expires
        // after connecting gets another error than an expired one. So the next run is recorded.
        if let Some(&(pointer, value)) = conditions.first() {
            until(input, BOUND, async || {
                let output = self.observe(&words, &environment).await.output;
                if text_at(&output, pointer).as_deref() == Some(value) {
                    Ok(())
                } else {
                    Err(output.to_string())
                }
            })
            .await;
        }
        let Observed { mut result, output } = self.observe(&words, &environment).await;

        let id = output["request_id"].as_str().and_then(|id| id.parse::<RequestId>().ok());
        if let Some(id) = id.filter(|_| input.contains("$ID")) {
            result["id"] = format!("{:08x}", id.0 ^ base.0).into();
        }
        for (name, pointer) in implied_saves(&output).into_iter().chain(saves) {
            if let Some(text) = text_at(&output, pointer) {
                self.set(name, &text);
            }
        }
        result
    }

    async fn observe(&mut self, words: &[&str], environment: &[(&str, &str)]) -> Observed {
        match words {
            ["cat", file] => Observed { result: self.cat(file), output: Value::Null },
            ["audited"] => Observed { result: self.audited().await, output: Value::Null },
            ["sso", args @ ..] => {
                self.provider.run(self.sandbox, &self.variables["$CLIENT"], args).await
            }
            [method, path, fields @ ..] if method.chars().all(|c| c.is_ascii_uppercase()) => {
                http::send(self.sandbox, method, path, fields).await
            }
            _ => self.run_program(words, environment).await,
        }
    }

    async fn run_program(&self, words: &[&str], environment: &[(&str, &str)]) -> Observed {
        let (words, stdin, stdout) = match words {
            [words @ .., "<", file] => (words, File::open(self.sandbox.path(file)).ok(), None),
            [words @ .., ">", file] => (words, None, Some(self.sandbox.path(file))),
            words => (words, None, None),
        };
        let programs = &self.sandbox.programs;
        let (program, json, args) = match words {
            ["bailiwick", args @ ..] => (&programs.cli, Some("--json"), args),
            ["no-json", "bailiwick", args @ ..] => (&programs.cli, None, args),
            ["bailiwick-node", args @ ..] => (&programs.node, None, args),
            _ => panic!("unknown program: {words:?}"),
        };
        let mut command = self.sandbox.command(program);
        command.args(json).args(args);
        for (name, value) in environment {
            if value.is_empty() {
                command.env_remove(name);
            } else {
                command.env(name, value);
            }
        }
        if let Some(file) = stdin {
            command.stdin(file);
        }
        let output = output(&mut command).await;
        if let Some(file) = stdout {
            std::fs::write(file, &output.stdout).expect("the output is saved");
        }
        let mut printed = json_values(&String::from_utf8_lossy(&output.stdout));
        let result = json!({"exit": output.status.code(), "json": self.reduce(&printed)});
        if !output.status.success() {
            // The test harness shows this only if the test fails.
            let text = [output.stdout, output.stderr].concat();
            println!("$ {}\n{}", words.join(" "), String::from_utf8_lossy(&text).trim_end());
        }
        Observed { result, output: printed.pop().unwrap_or_default() }
    }

    async fn audited(&self) -> Value {
        let client = self.sandbox.client();
        let mut query = AuditQuery { max: 100, at: At::Linearizable, ..AuditQuery::default() };
        let mut names = BTreeSet::new();
        loop {
            let page = client.audit(query.clone()).await.expect("a page of the audit log");
            for entry in page.entries {
                // The name of an undo ends with a revision.
                let name = entry.command.trim_end_matches(|c: char| c.is_ascii_digit());
                names.insert(name.trim_end().to_owned());
            }
            query.cursor = page.next;
            if query.cursor.is_none() {
                return json!({"commands": names});
            }
        }
    }

    fn cat(&self, file: &str) -> Value {
        let path = self.sandbox.path(file);
        if !path.exists() {
            return "no such file".into();
        }
        let text = read(&path);
        if file.ends_with(".csv") {
            json!({"columns": shape::columns(&text)})
        } else {
            json!({"json": self.reduce(&json_values(&text))})
        }
    }

    fn reduce(&self, values: &[Value]) -> Value {
        let mut values = Value::from(values);
        match self.detail {
            Detail::Shape => shape::of(&values),
            Detail::Values => {
                remove_volatile(&mut values);
                values
            }
        }
    }
}

/// Removes the words of the form `PREFIXKEY=VALUE`, and returns their keys and values.
fn take_pairs<'a>(words: &mut Vec<&'a str>, prefix: &str) -> Vec<(&'a str, &'a str)> {
    let taken = words.extract_if(.., |word| word.starts_with(prefix));
    taken.map(|word| word[prefix.len()..].split_once('=').expect("KEY=VALUE")).collect()
}

/// Lists the variables that a step sets without a `save:`, with their pointers.
fn implied_saves(output: &Value) -> Vec<(&'static str, &'static str)> {
    let mut saves = vec![("DIGEST", "/digest")];
    if output["outcome"] == "committed" {
        saves.extend([("REVISION", "/revision"), ("RECEIPT", "/receipt")]);
    }
    saves
}

fn text_at(output: &Value, pointer: &str) -> Option<String> {
    let value = output.pointer(pointer).filter(|value| !value.is_null())?;
    Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}

/// Parses JSON values up to the first text that isn't JSON.
fn json_values(text: &str) -> Vec<Value> {
    serde_json::Deserializer::from_str(text).into_iter().map_while(Result::ok).collect()
}

fn remove_volatile(value: &mut Value) {
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(remove_volatile),
        Value::Object(fields) => {
            fields.retain(|name, _| !VOLATILE.contains(&name.as_str()));
            fields.values_mut().for_each(remove_volatile);
        }
        _ => {}
    }
}
