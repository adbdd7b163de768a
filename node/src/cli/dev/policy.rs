//! `dev --policy`: an organisation that has only the policy of one file.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::stored::{AttachmentEdit, AttachmentValue};
use bailiwick_rpc::token::Token;

use super::calls::{Calls, submit};
use crate::error::BoxError;

/// Plans a file, so that a faulty one is reported before a node starts.
pub(super) fn read(file: &Path) -> Result<Standalone, BoxError> {
    let plan = || Standalone::new(&fs::read(file)?, None, wall_clock());
    plan().map_err(|error| format!("{}: {error}", file.display()).into())
}

/// Builds the organisation, and writes the key of an enforcement point that may search.
pub(super) async fn load(calls: &Calls, policy: Standalone, key: &Path) -> Result<(), BoxError> {
    let Standalone { org, mut commands, .. } = policy;
    let (token, id): (_, CredentialId) = (Token::generate(), "application".parse()?);
    let credential = Command::CreateCredential {
        id: id.clone(),
        label: "Application under test".parse()?,
        kind: CredentialKind::EnforcementPoint { org: org.clone() },
        secret: Secret::TokenHash(token.hash()),
    };
    let search = AttachmentEdit::Set {
        target: ObjectId::Credential(id),
        value: AttachmentValue::SearchRight,
    };
    commands.extend([credential, search.into_command(org.clone())]);
    let client = calls.admin(calls.leader().await?, None).await?;
    for command in &commands {
        if let Some(rejection) = submit(&client, command, "policy file").await? {
            return Err(format!("cannot apply the policy file: {rejection}").into());
        }
    }
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(key)?;
    writeln!(file, "{}", token.reveal())?;
    calls.wait_until_applied(&org).await
}
