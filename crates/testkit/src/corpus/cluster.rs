//! A state that comes about by commands, as on every node of a cluster. Only open stores are put
//! there directly.

use std::fmt::Debug;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::command::{Actor, Command, Envelope, NewKey};
use bailiwick_policy::document::Document;
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Tick};
use bailiwick_policy::object::{Object, Secret};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::platform::Platform;
use bailiwick_policy::state::State;
use bailiwick_policy::version::VersionRange;

use super::{ORG, Scene};

/// Some moment after 2025, in milliseconds: every scene begins here.
const START: u64 = 1_750_000_000_000;

/// A state, and the clock of its leader.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// What the commands made.
    pub state: State,
    /// The moment of the command before.
    pub now: u64,
    requests: u64,
}

fn id<T: FromStr<Err: Debug>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|why| format!("`{text}`: {why:?}"))
}

/// Removes `observe` from a document, because a file cannot set it. Returns where it was set.
fn take_open(document: &mut Document, org: &OrgCode) -> Vec<ObjectId> {
    let mut open = Vec::new();
    if document.org.as_mut().is_some_and(|part| std::mem::take(&mut part.default_observe)) {
        open.push(ObjectId::Org(org.clone()));
    }
    for (code, store) in &mut document.stores {
        if std::mem::take(&mut store.observe) {
            open.push(ObjectId::Store(org.clone(), code.clone()));
        }
    }
    open
}

impl Cluster {
    /// A cluster with a catalogue, and the org of a scene with its first owner `ann`.
    pub fn new(catalogue: &Platform) -> Result<Self, String> {
        let mut cluster = Self { state: State::default(), now: START, requests: 0 };
        cluster.state.cluster_version = VersionRange::SUPPORTED.max;
        cluster.run_as(
            Actor::System,
            Command::InitCluster {
                cluster: "01JPEERS".into(),
                operator: Secret::TokenHash([1; 32]),
            },
        )?;
        cluster.replace_catalogue(catalogue)?;
        cluster.run(Command::CreateOrg {
            org: id(ORG)?,
            name: id("Acme")?,
            owner: id("ann")?,
            owner_name: id("Ann")?,
        })?;
        Ok(cluster)
    }

    /// The state of a scene: its document applied, its keys made, its moment come.
    pub fn from_scene(scene: &Scene, catalogue: &Platform) -> Result<Self, String> {
        let mut cluster = Self::new(catalogue)?;
        let org = cluster.state.orgs.get(ORG).ok_or("the org is not there")?;

        let mut document = scene.document.clone();
        let open = take_open(&mut document, &org.org.org);
        let changes = document.changes(&cluster.state, org, true).map_err(|why| why.to_string())?;
        if !changes.is_empty() {
            cluster.run(Command::Apply { org: id(ORG)?, changes })?;
        }
        for target in &open {
            cluster.leave_open(target);
        }

        for (number, (application, until)) in (0u8..).zip(&scene.keys) {
            let lasts_ms = until.map(|until| until.0.saturating_sub(cluster.now + 1));
            let key = NewKey {
                id: id(&format!("key-{number}"))?,
                secret: Secret::TokenHash([100 + number; 32]),
                lasts_ms,
            };
            cluster.run(Command::RotateKey {
                org: id(ORG)?,
                application: application.clone(),
                key,
                overlap_ms: None,
            })?;
        }
        cluster.end(scene, catalogue)?;
        Ok(cluster)
    }

    /// Stores a store or the default as open, as older releases did although it has a group.
    pub fn leave_open(&mut self, target: &ObjectId) {
        let Some(mut object) = self.state.get(target) else { return };
        match &mut object {
            Object::Org(org) => Arc::make_mut(org).default_observe = org.default_group.is_some(),
            Object::Store(store) => Arc::make_mut(store).observe = store.group.is_some(),
            _other => {}
        }
        self.state.put(&object);
    }

    /// What comes last in a scene: the catalogue drops something, and time moves on.
    pub fn end(&mut self, scene: &Scene, catalogue: &Platform) -> Result<(), String> {
        if !scene.dropped.is_empty() {
            self.replace_catalogue(&scene.catalogue(catalogue))?;
        }
        self.now = self.now.max(scene.clock.0);
        self.run_as(Actor::System, Command::Tick { to: scene.clock })
    }

    fn replace_catalogue(&mut self, catalogue: &Platform) -> Result<(), String> {
        let version = self.state.platform.version + 1;
        self.run(Command::SetPlatform {
            platform: Box::new(Platform { version, ..catalogue.clone() }),
        })
    }

    /// A command of the first operator. A refusal is a fault of the scene.
    pub fn run(&mut self, command: Command) -> Result<(), String> {
        self.run_as(Actor::Credential(id("operator-1")?), command)
    }

    fn run_as(&mut self, actor: Actor, command: Command) -> Result<(), String> {
        self.now += 1;
        self.requests += 1;
        let request_id = RequestId((u128::from(self.now) << 80) | u128::from(self.requests));
        let shown = format!("{command:?}");
        let envelope = Envelope {
            request_id,
            actor,
            proposed_at: Tick(self.now),
            reads: Vec::new(),
            reason: None,
            job: None,
            command,
        };
        match execute(&mut self.state, &envelope).outcome {
            Outcome::Committed { .. } => Ok(()),
            Outcome::Rejected(rejection) => Err(format!(
                "refused: {rejection}: {}",
                shown.chars().take(400).collect::<String>()
            )),
        }
    }
}
