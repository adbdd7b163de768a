//! The demo organisation: a fictional retailer that is loaded with ordinary commands.
//!
//! Every run creates the same objects, except that secrets are random and time limits count from
//! the time of loading.

mod files;
mod head_office;
mod history;
mod paybacks;
mod refunds;
mod script;
mod staff;
mod traffic;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::object::ApplicationType;
use bailiwick_rpc::services::AdminClient;
use futures::{StreamExt, TryStreamExt, stream};

pub(super) use traffic::send_traffic;

use super::calls::{Calls, submit};
use crate::error::BoxError;
use script::{OPERATOR, OWNER, Script, Step};

/// The org's code.
pub const ORG: &str = "harbour";

/// The org's name during and after loading. The last command renames the org, which distinguishes a
/// complete load from an interrupted one.
const LOADING: &str = "Harbour & Field (loading)";
const LOADED: &str = "Harbour & Field";

/// How many independent steps are submitted at once, so that they share Raft rounds.
const CONCURRENT_STEPS: usize = 12;

/// Loads the demo under the given org code unless it already exists. Completes an interrupted load.
pub async fn load(calls: &Calls, org: &OrgCode) -> Result<(), BoxError> {
    let is_resuming = match calls.org_name(org).await?.as_deref() {
        None => false,
        Some(LOADING) => true,
        Some(_) => return Ok(()),
    };
    let script = script(org, wall_clock())?;
    let address = calls.leader().await?;
    let mut clients = BTreeMap::new();
    for steps in script.steps.chunk_by(|a, b| a.is_independent && b.is_independent) {
        let mut submissions = Vec::new();
        for step in steps {
            // The tokens of an interrupted load are lost, so the operator completes it.
            let actor = if is_resuming { OPERATOR } else { step.actor };
            let client = match clients.entry(actor) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    // A node accepts a new token only after it has applied the credential.
                    calls.wait_until_applied(org).await?;
                    entry.insert(calls.admin(address, script.tokens.get(actor)).await?)
                }
            };
            submissions.push(run_step(client.clone(), step, is_resuming));
        }
        stream::iter(submissions).buffered(CONCURRENT_STEPS).try_collect::<()>().await?;
    }
    calls.wait_until_applied(org).await
}

async fn run_step(client: AdminClient, step: &Step, is_resuming: bool) -> Result<(), BoxError> {
    match submit(&client, &step.command, &step.reason).await? {
        // An interrupted load has already created some of the objects.
        Some(rejection) if !is_resuming => {
            Err(format!("{}: {rejection}", step.command.name()).into())
        }
        Some(_) | None => Ok(()),
    }
}

fn script(org: &OrgCode, now: Tick) -> Result<Script, BoxError> {
    let mut script = Script::new(org.clone(), now);
    let create = Command::CreateOrg {
        org: org.clone(),
        name: LOADING.parse()?,
        owner: OWNER.parse()?,
        owner_name: "Ada Marsh".parse()?,
    };
    script.push(OPERATOR, "demo organisation", create);
    for command in files::commands(org)? {
        script.push(OPERATOR, "demo organisation", command);
    }
    script.sign_in(OWNER, "Ada Marsh")?;
    head_office::add(&mut script)?;
    paybacks::add(&mut script)?;
    let staff = staff::generate()?;
    staff::add(&mut script, &staff)?;
    refunds::add(&mut script, &staff)?;
    staff::add_manager_and_auditor(&mut script)?;
    history::add(&mut script, &staff)?;
    let register = Command::RegisterApplication {
        org: org.clone(),
        id: "stock-sync".parse()?,
        name: "Stock sync".parse()?,
        kind: ApplicationType::Application,
        roles: None,
        scopes: Vec::new(),
        group: None,
        source: Some("the warehouse's system".into()),
        external: false,
        key: None,
    };
    script.push(OWNER, "new warehouse system", register);
    let rename = Command::EditOrg { org: org.clone(), name: LOADED.parse()? };
    script.push(OPERATOR, "demo loaded", rename);
    Ok(script)
}

#[cfg(test)]
mod tests;
