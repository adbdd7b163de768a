//! `dev --policy`: an organisation that has only the policy of one file.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::Arc;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, Tick};
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue, CredentialKind, Secret};
use bailiwick_policy::place::Place;
use bailiwick_rpc::token::Token;

use super::READY_TIMEOUT;
use super::calls::{Calls, submit_at};
use crate::config::Overrides;
use crate::error::BoxError;
use crate::server::{self, System};

/// Plans a file, so that a faulty one is reported before a node starts.
pub(super) fn read(file: &Path, fixed_time: Option<Tick>) -> Result<Standalone, BoxError> {
    let now = fixed_time.unwrap_or_else(wall_clock);
    let plan = || Standalone::new(&fs::read(file)?, None, now);
    plan().map_err(|error| format!("{}: {error}", file.display()).into())
}

/// Runs the node in this process, with its clock stopped at `time`.
pub(super) fn serve_at(config: &Path, time: Tick) -> Result<(), BoxError> {
    let config = crate::cli::load(Some(config), &Overrides::default())?;
    server::serve_at(Arc::new(System::without_config()), config, false, Some(time))
}

/// Builds the organisation, and writes the key of an enforcement point that may search.
pub(super) async fn load(
    calls: &Calls,
    policy: Standalone,
    key: &Path,
    fixed_time: Option<Tick>,
) -> Result<(), BoxError> {
    let Standalone { org, mut commands, state, .. } = policy;
    let (token, id): (_, CredentialId) = (Token::generate(), "application".parse()?);
    let credential = Command::CreateCredential {
        id: id.clone(),
        label: "Application under test".parse()?,
        kind: CredentialKind::EnforcementPoint { org: org.clone(), place: Some(Place::Org) },
        secret: Secret::TokenHash(token.hash()),
    };
    let search = AttachmentEdit::Set {
        target: ObjectId::Credential(id),
        value: AttachmentValue::SearchRight,
    };
    commands.extend([credential, search.into_command(org.clone())]);

    let client = calls.admin(calls.leader().await?, None).await?;
    for command in &commands {
        let now = fixed_time.unwrap_or_else(wall_clock);
        if let Some(rejection) = submit_at(&client, command, "policy file", now).await? {
            return Err(format!("cannot apply the policy file: {rejection}").into());
        }
    }

    // A period that has already begun or ended takes effect only with the leader's next tick.
    if state.clock > Tick::default() {
        calls.wait_for_tick(READY_TIMEOUT).await?;
    }

    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(key)?;
    writeln!(file, "{}", token.reveal())?;
    calls.wait_until_applied(&org).await
}
