//! The demo's followers. Two run in the process of `dev`, and the third is offline.

use std::fs;
use std::path::Path;

use bailiwick_policy::command::Command;
use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::ids::{CredentialId, OrgCode};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::place::Place;
use bailiwick_rpc::token::Token;
use bailiwick_storage::create_directory;
use tracing::{info_span, warn};

use super::calls::{Calls, submit};
use super::{demo, free_ports};
use crate::config::FollowerConfig;
use crate::error::BoxError;
use crate::follower;
use crate::server::System;

const STORES: [&str; 3] = ["west-21", "west-22", "west-23"];
/// The plain listeners of the followers that run, relative to the base port.
const PORT_OFFSETS: [u16; 2] = [61, 62];
const GATEWAY: &str = "shop-gateway";

pub(super) async fn start(
    calls: &Calls,
    home: &Path,
    upstream: &str,
    base_port: u16,
) -> Result<(), BoxError> {
    let directory = home.join("followers");
    if !directory.try_exists()? && !enrol(calls, &directory).await? {
        return Ok(fs::remove_dir_all(&directory)?);
    }
    let ports =
        free_ports(PORT_OFFSETS.into_iter().map(|offset| base_port.saturating_add(offset)))?;
    for (store, port) in STORES.into_iter().zip(ports) {
        let config = FollowerConfig {
            upstream: upstream.to_owned(),
            ca: home.join("ca.pem"),
            token_file: directory.join(format!("shop-{store}.token")),
            data: directory.join(store),
            plain_listen: Some(format!("127.0.0.1:{port}")),
            ..FollowerConfig::default()
        };
        std::thread::spawn(move || {
            let _span = info_span!("follower", store).entered();
            if let Err(error) = follower::serve(&System::without_config(), &config) {
                warn!(%error, "the follower has stopped");
            }
        });
    }
    Ok(())
}

/// Returns `false` if the cluster rejects the followers, as it does if their stores were removed.
async fn enrol(calls: &Calls, directory: &Path) -> Result<bool, BoxError> {
    create_directory(directory)?;
    let new_key = |id: &str| -> Result<(CredentialId, Secret), BoxError> {
        let token = Token::generate();
        fs::write(directory.join(format!("{id}.token")), token.reveal())?;
        Ok((id.parse()?, Secret::TokenHash(token.hash())))
    };
    let (org, (gateway, secret)): (OrgCode, _) = (demo::ORG.parse()?, new_key(GATEWAY)?);
    let mut followers = Vec::new();
    for store in STORES {
        let mut follower = Follower::new(Place::Store(store.parse()?));
        follower.enforcement_points.insert(gateway.clone());
        let (id, secret) = new_key(&format!("shop-{store}"))?;
        followers.push((id, secret, follower));
    }
    let mut change = create(&org, followers);
    let label = "Gateway in the shops".parse()?;
    let kind = CredentialKind::EnforcementPoint { org: org.clone(), place: Some(Place::Org) };
    change.commands.push(Command::CreateCredential { id: gateway, label, kind, secret });
    let client = calls.admin(calls.leader().await?, None).await?;
    let rejection = submit(&client, &change.into_command(), "shops with unreliable links").await?;
    calls.wait_until_applied(&org).await?;
    Ok(rejection.is_none())
}
