//! A node with the objects and the credentials of `setup.yaml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_pdp::StateSource;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::decide::request::{Request, Subject};
use bailiwick_policy::group_sets::AssignGroupSets;
use bailiwick_policy::ids::{RequestId, Revision, RuleId, UserId};
use bailiwick_policy::matrix_cells::EditCells;
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::model::hours::HoursCommand;
use bailiwick_policy::model::memberships::{EditMayAssign, PlaceMembers};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_policy::reassignment::Reassignment;
use bailiwick_policy::review::ReviewCommand;
use bailiwick_policy::schedule::ScheduleCommand;
use bailiwick_policy::temporary_places::Widening;
use bailiwick_policy::trial::EndTrial;
use bailiwick_rpc::api::{ApiError, SubmitReply, encode_command};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::api::rest::tests::Node;
use crate::api::rpc;
use crate::service::testing::Key;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    /// The caller whose key `$secret` stands for.
    key: Option<String>,
    /// The caller who submits the change, instead of the operator.
    by: Option<String>,
    change: Value,
}

static SETUP: LazyLock<Vec<Step>> = LazyLock::new(|| read_yaml("setup.yaml"));

pub struct World {
    pub node: Node,
    keys: BTreeMap<String, Key>,
    /// The request of the last step that has `by`.
    request: RequestId,
    /// The revision of the last step.
    revision: Revision,
    requests_sent: AtomicU64,
}

impl World {
    pub async fn new() -> Self {
        let mut world = Self {
            node: Node::new().await,
            keys: BTreeMap::new(),
            request: RequestId(0),
            revision: Revision(0),
            requests_sent: AtomicU64::new(0),
        };
        for step in SETUP.iter() {
            let key = Key::generate("unused");
            let later = json!(world.node.fixture.cluster.now().0 + 24 * 60 * 60 * 1_000);
            let variables = [("$secret", secret(&key)), ("$later", later)];
            let change = command(&substitute(&step.change, &variables));
            if let Some(caller) = &step.by {
                let (request, reply) = world.submit(caller, &change).await.unwrap();
                assert!(matches!(reply, SubmitReply::Committed { .. }), "{reply:?}");
                world.request = request;
            } else {
                world.node.fixture.commit(change).await;
            }
            world.keys.extend(step.key.clone().map(|caller| (caller, key)));
        }

        // An access group is suggested only for callers that have a recorded call.
        let view = world.node.fixture.cluster.view();
        let call = Request::call("acme", Subject::Store("s2"), "GET", "/v2/leads");
        world.node.fixture.pdp.usage().note(&view, &call);

        world.revision = view.revision;
        world
    }

    /// Sets the node up again if its policy has changed.
    pub async fn restore(&mut self) {
        if self.node.fixture.cluster.view().revision != self.revision {
            *self = Self::new().await;
        }
    }

    /// The names of the callers. `none` has no credential.
    pub fn callers(&self) -> Vec<String> {
        self.keys.keys().cloned().chain(["none".to_owned()]).collect()
    }

    pub fn token(&self, caller: &str) -> Option<&str> {
        self.keys.get(caller).map(|key| key.token.reveal())
    }

    /// Replaces the variables in a row, and decodes it.
    pub fn fill_in<T: DeserializeOwned>(&self, row: &Value, caller: &str) -> T {
        let view = self.node.fixture.cluster.view();
        let schedule = view.state.next_schedule().map(|(_, schedule)| schedule.id);
        let variables = [
            ("$secret", secret(&Key::generate("unused"))),
            ("$request", json!(self.request.to_string())),
            ("$schedule", json!(schedule)),
            ("$revision", json!(self.revision.0)),
            ("$own_org", json!(if caller == "other_owner" { "rival" } else { "acme" })),
        ];
        let decoded = serde_json::from_value(substitute(row, &variables));
        decoded.unwrap_or_else(|error| panic!("{row}: {error}"))
    }

    pub async fn call<Reply: DeserializeOwned>(
        &self,
        caller: &str,
        name: &str,
        request: Value,
    ) -> Result<Reply, ApiError> {
        let identity = self.keys.get(caller).map(|key| key.identity.clone()).unwrap_or_default();
        rpc::testing::call(&self.node.fixture.service, &identity, name, request).await
    }

    pub async fn submit(
        &self,
        caller: &str,
        change: &Command,
    ) -> Result<(RequestId, SubmitReply), ApiError> {
        let number = self.requests_sent.fetch_add(1, Ordering::Relaxed);
        let id = RequestId(number.into()).remade_at(self.node.fixture.cluster.now());
        let command = encode_command(change)?;
        // Break-glass access needs a reason.
        let request = json!({ "request_id": id, "command": command, "reason": "test" });
        Ok((id, self.call(caller, "submit", request).await?))
    }
}

/// Reads a file of this directory.
pub fn read_yaml<T: DeserializeOwned>(name: &str) -> T {
    let path = format!("{}/src/api/rest/tests/authorization/{name}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).unwrap();
    serde_saphyr::from_str(&text).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// A change of `acme` that is not a variant of `Command`.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Wrapped {
    Compound(Compound),
    Schedule(ScheduleCommand),
    Review(ReviewCommand),
    Widen(Widening),
    AssignGroupSets(AssignGroupSets),
    EraseUser { id: UserId },
    ReadmitUser { identifier: String },
    Reassign(Reassignment),
    Rule(RuleId, RuleCommand),
    Hours(Place, HoursCommand),
    PlaceMembers(PlaceMembers),
    MayAssign(EditMayAssign),
    EndTrial(EndTrial),
    EditCells(EditCells),
}

/// Decodes a `Command` or a [`Wrapped`].
pub fn command(change: &Value) -> Command {
    let wrapped = match (Command::deserialize(change), Wrapped::deserialize(change)) {
        (Ok(command), _) => return command,
        (_, Ok(wrapped)) => wrapped,
        (Err(one), Err(other)) => panic!("{change}: {one}; {other}"),
    };

    let org = "acme".parse().unwrap();
    match wrapped {
        Wrapped::Compound(compound) => compound.into_command(),
        Wrapped::Reassign(request) => request.into_command(org),
        Wrapped::Schedule(request) => request.into_command(&org),
        Wrapped::Review(request) => request.into_command(&org),
        Wrapped::Widen(request) => request.into_command(&org),
        Wrapped::AssignGroupSets(request) => {
            Mutation::AssignGroupSets { org, request }.into_command()
        }
        Wrapped::EraseUser { id } => Mutation::EraseUser { org, id }.into_command(),
        Wrapped::ReadmitUser { identifier } => {
            Mutation::ReadmitUser { org, identifier: identifier.into() }.into_command()
        }
        Wrapped::Rule(id, request) => Mutation::Rule { org, id, request }.into_command(),
        Wrapped::Hours(place, request) => Mutation::Hours { org, place, request }.into_command(),
        Wrapped::PlaceMembers(request) => Mutation::PlaceMembers { org, request }.into_command(),
        Wrapped::EndTrial(request) => request.into_command(&org),
        Wrapped::EditCells(request) => request.into_command(&org),
        Wrapped::MayAssign(request) => Mutation::MayAssign { org, request }.into_command(),
    }
}

fn secret(key: &Key) -> Value {
    json!({ "token_hash": key.token.hash() })
}

/// Replaces a string that is a variable with its value, and a variable in a string with its text.
fn substitute(value: &Value, variables: &[(&str, Value)]) -> Value {
    let mut text = value.to_string();
    for (name, value) in variables {
        let json = value.to_string();
        text = text.replace(&format!("\"{name}\""), &json).replace(name, json.trim_matches('"'));
    }
    serde_json::from_str(&text).unwrap()
}
