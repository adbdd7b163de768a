//! The `--as-of` flag: resolves a time to the revision that a report then reads.

use bailiwick_rpc::api::{At, RevisionAtRequest};

use crate::args::{
    AsOf, AuditVerb, CatalogueVerb, ClusterVerb, Common, GroupVerb, PolicyVerb, ProposalVerb,
    Subcommand,
};
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::CliError;
use crate::run::dispatch;
use crate::time::{is_local, moment};
use crate::write::action::{Action, Download};

/// The warning for a revision in which a time limit is overdue.
pub const OVERDUE: &str = "a time limit had passed that the cluster had not applied yet: \
    the result shows what was enforced at that time";

/// The flags of a subcommand after `--as-of` has been resolved.
pub(crate) struct Pinned {
    /// Reads at exactly the chosen revision. Its `as_of` is the resolved time.
    pub common: Common,
    /// Says which revision was chosen.
    pub notes: Vec<String>,
}

/// Resolves `--as-of`, if it is given. Fails for a subcommand that cannot read a past revision.
pub(crate) async fn pin(
    context: &Context<'_>,
    subcommand: &Subcommand,
) -> Result<Option<Pinned>, CliError> {
    let Some(as_of) = &context.common.as_of else { return Ok(None) };
    if context.common.at.is_some() {
        let message = "--as-of cannot be used with --at: both select the revision to read";
        return Err(CliError::Usage(message.to_owned()));
    }
    ensure_reads_the_past(context, subcommand)?;
    let stores = match as_of {
        AsOf::Text(text) if is_local(text) => {
            Some(concerned(context, subcommand).await?.zones(context).await?)
        }
        AsOf::Text(_) | AsOf::Resolved(_) => None,
    };
    let time = as_of.time(context.now().await?, stores.as_ref());
    let time = time.map_err(|error| CliError::Usage(format!("--as-of: {error}")))?;
    let request = RevisionAtRequest { org: context.org.clone(), time };
    let reply = context.api.call(request).await?;
    let revision = reply.revision;

    let mut notes = vec![format!("as of {}: revision {revision}", moment(time))];
    if reply.has_overdue_limits {
        notes.push(format!("warning: {OVERDUE}"));
    }
    let common = Common {
        at: Some(At::AtExactly(revision)),
        as_of: Some(AsOf::Resolved(time)),
        ..context.common.clone()
    };
    Ok(Some(Pinned { common, notes }))
}

async fn concerned(context: &Context<'_>, subcommand: &Subcommand) -> Result<Concerned, CliError> {
    let place = match subcommand {
        Subcommand::Check(question) | Subcommand::Explain(question) => &question.asked.place,
        Subcommand::WhoCan(args) => &args.asked.place,
        _other => &None,
    };
    Ok(Concerned::at_flag(context.names().asked_place(place.as_deref()).await?.as_deref()))
}

impl Pinned {
    /// The context in which the subcommand runs.
    pub fn context<'a>(&'a self, outer: &Context<'a>) -> Context<'a> {
        Context { common: &self.common, org: outer.org.clone(), ..*outer }
    }
}

/// Fails if `--as-of` is given to something that only deals with the present.
pub(crate) fn refuse(common: &Common) -> Result<(), CliError> {
    if common.as_of.is_none() {
        return Ok(());
    }
    Err(CliError::Usage(
        "--as-of applies only to commands that read the policy, such as `check`, `who-can`, \
         `user list` and `export`"
            .to_owned(),
    ))
}

fn ensure_reads_the_past(context: &Context<'_>, subcommand: &Subcommand) -> Result<(), CliError> {
    let instead = |advice: &str| {
        Err(CliError::Usage(format!("--as-of cannot be used with this command: {advice}")))
    };
    match subcommand {
        Subcommand::WhoCan(args) if args.during.is_some() => instead("--during selects the time"),
        Subcommand::Audit(AuditVerb::Denies(_)) => instead("use --since"),
        Subcommand::Policy(PolicyVerb::Diff(_)) => {
            instead("specify revisions, which `audit list --until` shows")
        }
        Subcommand::Cluster(ClusterVerb::Catalogue(CatalogueVerb::Show)) => Ok(()),
        Subcommand::AccessGroup(GroupVerb::Suggest(_))
        | Subcommand::Audit(AuditVerb::Usage(_) | AuditVerb::Watch(_) | AuditVerb::Notify(_))
        | Subcommand::Audit(AuditVerb::Calls(_))
        | Subcommand::Cluster(_)
        | Subcommand::Import(_)
        | Subcommand::Policy(PolicyVerb::Lint(_))
        | Subcommand::Proposal(ProposalVerb::Show { .. }) => refuse(context.common),
        Subcommand::Audit(_) => instead("use --since and --until"),
        _ => match dispatch::action(context, subcommand) {
            Action::Query(_) | Action::Download(Download::Export(_)) => Ok(()),
            _ => refuse(context.common),
        },
    }
}
