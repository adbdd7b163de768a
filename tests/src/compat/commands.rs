//! Runs command lines as a script does, and observes exit codes, `--json` output and derived
//! request ids.
//!
//! A step is `bailiwick ARGS` (with `--json` implied), `no-json bailiwick ARGS`,
//! `bailiwick-node ARGS`, or `cat FILE`. In the arguments:
//!
//! | Word | Meaning |
//! |---|---|
//! | `$ID` | `--request-id` with a new id; the bits that the command derives are recorded |
//! | `$REVISION`, `$RECEIPT` | the revision and receipt of the last committed change |
//! | `$PROPOSAL` | the id of the last proposal |
//! | `$DIGEST` | the digest of the last preview |
//! | `$MUTE` | the address of a node that never answers a write |
//! | `< FILE` or `> FILE` at the end | standard input; a copy of standard output |

use std::collections::BTreeMap;
use std::fs::File;

use bailiwick_client::new_request_id;
use bailiwick_policy::ids::RequestId;
use serde_json::{Value, json};

use super::proxy::{Proxy, Writes};
use super::sandbox::output;
use super::{Programs, Release, Sandbox, Transcript, read, shape};

/// The transcript that starts with an empty cluster.
pub const COMMANDS: &str = "commands.txt";

/// Fields that differ between two runs on the same data, or that are prose.
const VOLATILE: [&str; 7] =
    ["revision", "at_revision", "staleness_ms", "digest", "lines", "message", "warnings"];

/// How much of a command's output is observed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Detail {
    /// Field names, types and codes.
    Shape,
    /// Values too, except for a few volatile fields.
    Values,
}

/// Runs the release's `commands.txt` on a new cluster.
pub async fn observe(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = sandbox.start(&[]).await;
    run(&sandbox, COMMANDS, Detail::Shape).await
}

/// Runs the steps of a transcript against the sandbox's running cluster.
pub async fn run(sandbox: &Sandbox, name: &str, detail: Detail) -> Transcript {
    let mut transcript = sandbox.release.transcript(name);
    let mute = Proxy::start(sandbox, Writes::Drop).await;
    let mut shell = Shell::new(sandbox, detail);
    shell.variables.insert("$MUTE", mute.address.clone());
    for step in &mut transcript.steps {
        step.result = shell.run(&step.input).await;
    }
    transcript
}

/// Runs steps, and keeps the variables that they set.
pub(super) struct Shell<'a> {
    sandbox: &'a Sandbox,
    detail: Detail,
    variables: BTreeMap<&'static str, String>,
}

impl<'a> Shell<'a> {
    pub fn new(sandbox: &'a Sandbox, detail: Detail) -> Self {
        Self { sandbox, detail, variables: BTreeMap::new() }
    }

    /// Runs one step, and returns its result.
    pub async fn run(&mut self, input: &str) -> Value {
        // The command line replaces the low 32 bits of the id by a hash of what is asked for.
        let base = RequestId(new_request_id().0 >> 32 << 32);
        self.variables.insert("$ID", format!("--request-id={base}"));
        let mut line = input.to_owned();
        for (name, value) in &self.variables {
            line = line.replace(name, value);
        }
        let words = shell_words::split(&line).unwrap_or_else(|error| panic!("{input}: {error}"));
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let (words, stdin, stdout) = match words.as_slice() {
            [words @ .., "<", file] => (words, File::open(self.sandbox.path(file)).ok(), None),
            [words @ .., ">", file] => (words, None, Some(self.sandbox.path(file))),
            words => (words, None, None),
        };
        let programs = &self.sandbox.programs;
        let (program, json, args) = match words {
            ["bailiwick", args @ ..] => (&programs.cli, Some("--json"), args),
            ["no-json", "bailiwick", args @ ..] => (&programs.cli, None, args),
            ["bailiwick-node", args @ ..] => (&programs.node, None, args),
            ["cat", file] => return self.cat(file),
            _ => panic!("unknown program: {input}"),
        };
        let mut command = self.sandbox.command(program);
        command.args(json).args(args);
        if let Some(file) = stdin {
            command.stdin(file);
        }
        let output = output(&mut command).await;
        if let Some(file) = stdout {
            std::fs::write(file, &output.stdout).expect("the output is saved");
        }
        let printed = json_values(&String::from_utf8_lossy(&output.stdout));

        let mut result = json!({"exit": output.status.code(), "json": self.reduce(&printed)});
        let last = printed.last().unwrap_or(&Value::Null);
        let id = last["request_id"].as_str().and_then(|id| id.parse::<RequestId>().ok());
        if let Some(id) = id.filter(|_| input.contains("$ID")) {
            result["id"] = format!("{:08x}", id.0 ^ base.0).into();
        }
        self.set_variables(args, last);
        if !output.status.success() {
            // The test harness shows this only if the test fails.
            let text = [output.stdout, output.stderr].concat();
            println!("$ {line}\n{}", String::from_utf8_lossy(&text).trim_end());
        }
        result
    }

    fn set_variables(&mut self, args: &[&str], printed: &Value) {
        let mut set = |name, field: &str| {
            let value = &printed[field];
            if !value.is_null() {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                self.variables.insert(name, text);
            }
        };
        set("$DIGEST", "digest");
        if printed["outcome"] == "committed" {
            set("$REVISION", "revision");
            set("$RECEIPT", "receipt");
            if args.contains(&"propose") {
                set("$PROPOSAL", "request_id");
            }
        }
    }

    /// Observes the values in a JSON file, or the columns of a CSV file.
    fn cat(&self, file: &str) -> Value {
        let path = self.sandbox.path(file);
        if !path.exists() {
            return "no such file".into();
        }
        let text = read(&path);
        if file.ends_with(".csv") {
            let header = text.lines().next().unwrap_or_default();
            json!({"columns": header.split(',').collect::<Vec<_>>()})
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
