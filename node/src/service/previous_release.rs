//! Keeps a trial from a leader of release 9dcfe096, which would open the stores instead. This file
//! is needed only during an upgrade from that release.

use bailiwick_pdp::Error;
use bailiwick_policy::command::Command;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::Rejection;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::{SubmitRequest, decode_command};

use super::Inner;

/// Why a change must not be forwarded to the leader, if it must not.
pub(super) async fn refusal(
    service: &Inner,
    request: &SubmitRequest,
) -> Result<Option<Rejection>, Error> {
    let version = service.views.policy().state.cluster_version;
    let Err(rejection) = version.require(ClusterVersion::V6) else { return Ok(None) };

    let bytes = request.command.clone();
    let decode = move || decode_command(&bytes).is_ok_and(|it| observes(&Mutation::from(&it)));
    let is_trial = service.pdp.admission().pool().run_blocking(decode).await?;
    Ok(is_trial.then_some(rejection))
}

fn observes(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Basic(
            Command::Allocate { observe, .. } | Command::SetDefault { observe, .. },
        ) => *observe,
        Mutation::Compound { parts, .. } => parts.iter().any(observes),
        Mutation::Propose { proposed: deferred, .. }
        | Mutation::Schedule { scheduled: deferred, .. } => observes(&deferred.mutation),
        _other => false,
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::codec::Compound;
    use bailiwick_policy::ids::OrgCode;

    use super::*;

    #[test]
    fn a_trial_is_found_within_other_commands() {
        let org: OrgCode = "acme".parse().unwrap();
        for observe in [true, false] {
            let default =
                Command::SetDefault { org: org.clone(), group: Some("POS".into()), observe };
            let rename = Command::EditOrg { org: org.clone(), name: "Acme".parse().unwrap() };
            let commands = vec![rename, default];
            let compound = Compound { org: org.clone(), commands, attachments: Vec::new() };
            let command = Box::new(compound.into_command());
            let proposal = Command::Propose { org: org.clone(), command, lasts_ms: None };

            assert_eq!(observes(&Mutation::from(&proposal)), observe);
        }
    }
}
