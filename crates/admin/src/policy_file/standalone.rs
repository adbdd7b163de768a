//! Applies a policy file to an empty cluster in memory, with the functions that a leader uses.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{CredentialId, OrgCode, RequestId, Tick};
use bailiwick_policy::issuer::{KeySource, host_of};
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::platform::Platform;
use bailiwick_policy::state::State;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::api::RejectionBody;

use super::open_stores::OpenStores;
use super::other_org::is_owner;
use super::{ApplyOptions, Source, find_org, load, locate_rejection, plan};
use crate::yaml::Budget;

/// The organisation of a file that is not an export.
const ORG: &str = "local";
/// Every organisation has an owner, so a file without one gets this user.
const OWNER: &str = "policy-owner";

/// An organisation that has nothing but the policy of one file.
pub struct Standalone {
    pub state: State,
    pub org: OrgCode,
    pub operator: CredentialId,
    /// The commands with which an operator builds the organisation.
    pub commands: Vec<Command>,
}

type Error = Box<dyn std::error::Error + Send + Sync>;

impl Standalone {
    /// `org` defaults to the organisation from which the file was exported.
    pub fn new(file: &[u8], org: Option<&str>, now: Tick) -> Result<Self, Error> {
        let mut source = load(file, Budget::LOCAL)?;
        // Nobody has a credential with which to approve, and no decision depends on it.
        source.file.org.iter_mut().flatten().for_each(|org| org.approval_required = None);
        let exported_from = std::mem::take(&mut source.exported_from).pop().map(|(_, org)| org);
        let org: OrgCode = org.or(exported_from.as_deref()).unwrap_or(ORG).parse()?;
        let (mut state, mut sequence) = (State::default(), 0);
        state.cluster_version = VersionRange::SUPPORTED.max;
        let mut run = |state: &mut State, actor: Actor, command: &Command| {
            sequence += 1;
            let envelope = Envelope {
                request_id: RequestId(sequence).remade_at(now),
                actor,
                proposed_at: now,
                reads: Vec::new(),
                reason: Some("policy file".into()),
                job: None,
                command: command.clone(),
            };
            let Outcome::Rejected(rejection) = execute(state, &envelope).outcome else {
                return Ok(());
            };
            let body = RejectionBody {
                code: rejection.code_name().to_owned(),
                message: rejection.message.to_string(),
                examples: rejection.examples.iter().map(ToString::to_string).collect(),
                count: rejection.count,
            };
            let place = locate_rejection(file, &body);
            Err(format!("{}{rejection}", place.map(|place| place + ": ").unwrap_or_default()))
        };
        let init =
            Command::InitCluster { cluster: ORG.into(), operator: Secret::TokenHash([0; 32]) };
        run(&mut state, Actor::System, &init)?;
        let operator =
            state.credentials.keys().next().cloned().ok_or("the cluster has no operator")?;
        let mut run_all = |state: &mut State, commands: &[Command]| {
            commands.iter().try_for_each(|it| run(state, Actor::Credential(operator.clone()), it))
        };
        let preparation = prepare(&source, &state, &org)?;
        run_all(&mut state, &preparation)?;
        let open = OpenStores::take(&mut source.file);
        let batches = plan(source, &state, &org, ApplyOptions::default())?;
        run_all(&mut state, &batches)?;
        let opening = open.commands(find_org(&state, &org)?);
        run_all(&mut state, &opening)?;
        run(&mut state, Actor::System, &Command::Tick { to: now })?;
        Ok(Self { state, org, operator, commands: [preparation, batches, opening].concat() })
    }
}

/// Creates the organisation, and allows the hosts of its issuers.
fn prepare(
    Source { file, .. }: &Source,
    state: &State,
    org: &OrgCode,
) -> Result<Vec<Command>, Error> {
    let mut users = file.users.iter().flatten().flatten();
    let owner = users.find(|(_, user)| is_owner(user)).map_or(OWNER, |(id, _)| id.as_str());
    let name = file.org.iter().flatten().find_map(|org| org.name.clone().flatten());
    let mut commands = vec![Command::CreateOrg {
        org: org.clone(),
        name: name.map_or_else(|| org.as_str().parse(), Ok)?,
        owner: owner.parse()?,
        owner_name: owner.parse()?,
    }];
    let issuers = file.org.iter().flatten().flat_map(|org| org.issuers.iter().flatten());
    let hosts: BTreeSet<Arc<str>> = issuers
        .filter_map(|issuer| match &issuer.keys {
            KeySource::Url(url) => host_of(url).ok().map(Arc::from),
            KeySource::Fixed(_) => None,
        })
        .collect();
    if !hosts.is_empty() {
        let mut platform = Box::new(Platform::clone(&state.platform));
        platform.version += 1;
        platform.issuer_hosts = hosts.into_iter().collect();
        commands.push(Command::SetPlatform { platform });
    }
    Ok(commands)
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::report::document::Document;

    use super::*;

    #[test]
    fn ag_33_open_stores_and_trials_are_as_the_file_has_them() {
        let file = "
org: {default-group: POS, default-observe: true, default-trial: Instore}
stores:
  a: {name: A, group: Instore, observe: true, trial: POS}
  b: {name: B, group: Instore}
";
        let Standalone { state, .. } =
            Standalone::new(file.as_bytes(), None, Tick(1_750_000_000_000)).unwrap();

        let org = &state.orgs[ORG];
        let source = load(file.as_bytes(), Budget::LOCAL).unwrap();
        let document = Document::from_file(source.file, org, false).unwrap();
        assert_eq!(document.changes(&state, org, false).unwrap(), []);
    }

    #[test]
    fn time_limits_apply_and_approval_is_not_needed() {
        let file = "
org: {approval-required: true}
user-groups: {staff: {name: Staff}}
users:
  kit: {name: Kit, type: standard, places: [org], groups: [{id: staff, until: '2020-01-01T00:00:00Z'}]}
";
        let Standalone { state, .. } =
            Standalone::new(file.as_bytes(), None, Tick(1_750_000_000_000)).unwrap();
        let groups = &state.orgs[ORG].users["kit"].more().groups;
        assert!(groups.iter().all(|membership| !membership.bounds.hold(state.clock)));
    }
}
