//! Switching to another organisation or profile.
//!
//! A switch starts from a new model, so no mark, undo or reply follows it. It is refused while
//! changes are staged. The console leaves a cluster only once the other one has accepted the
//! credential, and takes no keys meanwhile, so that each key acts where the header said it would.

use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::call::WhoAmIRequest;

use super::command_line;
use super::effect::{Read, Response};
use super::keys::Binding;
use super::model::{Model, Tone};
use super::query::{Fresh, Query, QueryKey};
use super::screens::answers::none_runs;
use super::widgets::palette::{self, Purpose};
use crate::api::{Api, CallError, Connection, SavedProfile, Target};
use crate::cli::args::Common;
use crate::cli::invocation::Invocation;

/// Milliseconds between reads of the configuration file, while the profiles are shown.
const PROFILES_EVERY_MS: u64 = 2_000;

/// Where the console can switch to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Destination {
    /// An organisation of the current cluster.
    Org(OrgCode),
    Profile(String),
    /// See [`Connections::unsaved`].
    Unsaved,
}

/// The clusters that the console can reach.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    pub saved: Vec<SavedProfile>,
    /// The cluster that the console started with and has left, if no profile leads back to it.
    pub unsaved: Option<Target>,
    /// The connection in use, unless that is still the one that the console started with.
    pub current: Option<Connection>,
    /// The flags of the connection that is being opened.
    attempt: Option<Box<Common>>,
    /// The command to run at the destination.
    then: Option<Invocation>,
}

pub const BINDING: Binding = Binding::new(
    "switch",
    "ctrl-o",
    "",
    "Switch to another organisation or profile, or sign in",
    |model, _| palette::open(model, Purpose::Switch),
)
.rowless();

/// Fails if the console has work that a switch would lose.
pub fn can_leave(model: &Model) -> Result<(), &'static str> {
    if !model.stage.edits.is_empty() {
        return Err("apply or discard the pending changes first");
    }
    none_runs(model)
}

/// Switches, and runs a command at the destination if that succeeds.
pub fn to(model: &mut Model, destination: Destination, then: Option<Invocation>) {
    if let Err(reason) = can_leave(model) {
        return model.notify(Tone::Warn, format!("cannot switch: {reason}"));
    }

    model.connections.then = then;
    let (name, common) = match (destination, &model.connections.unsaved) {
        (Destination::Org(org), _) => {
            model.enter(org.clone());
            return arrive(model, org.as_str());
        }
        (Destination::Profile(name), _) => (name.clone(), model.target.common.for_profile(&name)),
        (Destination::Unsaved, Some(target)) => (target.environment.clone(), target.common.clone()),
        (Destination::Unsaved, None) => return,
    };

    model.connections.attempt = Some(Box::new(common));
    model.notify(Tone::Plain, format!("connecting to {name}; press esc to cancel"));
}

pub fn is_in_progress(model: &Model) -> bool {
    model.connections.attempt.is_some()
}

/// Ends the attempt to connect, and leaves the console where it is.
pub fn abandon(model: &mut Model, tone: Tone, reason: &str) {
    model.connections.attempt = None;
    model.connections.then = None;
    model.requests.forget(QueryKey::Switch);
    model.notify(tone, format!("not switched: {reason}"));
}

pub fn query(model: &Model) -> Option<Query> {
    let common = model.connections.attempt.clone()?;
    Some(Query::read(QueryKey::Switch, Read::Connect(common), Fresh::Once))
}

pub fn profiles_query() -> Query {
    Query::read(QueryKey::Profiles, Read::Profiles, Fresh::Every(PROFILES_EVERY_MS))
}

/// Opens a connection, and proves that its cluster answers and accepts the credential.
pub async fn connect(api: &dyn Api, common: &Common) -> Result<Connection, CallError> {
    let mut connection = api.connect(common).await?;
    let who = connection.api.call(WhoAmIRequest::new()).await?;
    connection.target.org = connection.target.org.take().or(who.org);
    Ok(connection)
}

/// Handles the result of [`connect`].
pub fn on_connected(model: &mut Model, result: Result<Response, CallError>) {
    // The answer to an earlier command may have staged a change during the wait.
    let connection = match (result, can_leave(model)) {
        (Ok(Response::Connected(connection)), Ok(())) => *connection,
        (Err(error), _) => return abandon(model, Tone::Bad, &error.to_string()),
        (Ok(_), obstacle) => return abandon(model, Tone::Warn, obstacle.err().unwrap_or_default()),
    };

    let target = connection.target.clone();
    model.connections.unsaved = unsaved_target(model).filter(|_| target.profile.is_some());
    model.connections.current = Some(connection);
    model.connections.attempt = None;

    let name = target.profile.clone().unwrap_or_else(|| target.environment.clone());
    model.restart(target);
    arrive(model, &name);
}

/// The way back to the cluster that the console started with, in the organisation shown last.
fn unsaved_target(model: &Model) -> Option<Target> {
    if model.target.profile.is_some() || model.sign_in.is_required {
        return model.connections.unsaved.clone();
    }

    let mut target = model.target.clone();
    target.common.org = model.org.as_ref().map(ToString::to_string);
    Some(target)
}

fn arrive(model: &mut Model, name: &str) {
    model.notify(Tone::Good, format!("switched to {name}"));

    // An operator's profile may name no organisation, and the command must not get the first one.
    if model.org.is_none() && model.connections.then.is_some() {
        palette::open(model, Purpose::Pick("Select the organisation", resume));
    } else if let Some(command) = model.connections.then.take() {
        command_line::ask(model, command, None, None);
    }
}

fn resume(model: &mut Model, destination: Destination) {
    let then = model.connections.then.take();
    to(model, destination, then);
}
