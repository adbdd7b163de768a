//! The first half of `copy`: reads a selection, which `policy apply` then applies elsewhere.

use bailiwick_policy::document::Selected;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::object::{Meta, Object, Tombstone};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::call::{RetiredIdsRequest, SelectionReply, SelectionRequest};

use crate::api::CallError;
use crate::args::{Apply, CopyArgs, PolicyVerb, Subcommand};
use crate::context::Context;
use crate::exit::CliError;
use crate::grammar::invocation::Invocation;
use crate::input::build;

/// A copy whose original has been read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Prepared {
    /// The destination's organisation, unless it is that of the profile.
    pub org: Option<OrgCode>,
    /// The destination's profile, unless the connection stays the same.
    pub profile: Option<String>,
    /// The command to run at the destination.
    pub apply: Invocation,
}

pub(crate) async fn prepare(
    context: &Context<'_>,
    original: &Selected,
    args: &CopyArgs,
) -> Result<Prepared, CliError> {
    if context.common.as_of.is_some() {
        return Err(CliError::Usage(
            "--as-of cannot be used with `copy`: pass it to `export org --only`, and apply the file"
                .to_owned(),
        ));
    }

    let org = build::optional("--to-org", args.to_org.as_deref())?;
    let source = context.org().await?;
    let selected = std::slice::from_ref(original);
    let selection = read_selection(context, selected, false, context.at_for_change()).await?;

    let title = format!("{} from organisation `{source}`", original.describe());
    let reason = context.common.reason.clone().unwrap_or_else(|| format!("copy {title}"));
    let apply = Apply {
        file: title.into(),
        prune: false,
        force: args.force,
        from_other_org: false,
        allow_interim_access: false,
        expect: args.expect.clone(),
        copied: Some(selection.text),
    };

    let apply = Invocation::with_reason(Some(reason), Subcommand::Policy(PolicyVerb::Apply(apply)));
    Ok(Prepared { org, profile: args.to_profile.clone(), apply })
}

/// Reads objects with what they depend on. This is a read of its own, so that an older node refuses
/// it instead of returning the whole organisation.
pub(super) async fn read_selection(
    context: &Context<'_>,
    selected: &[Selected],
    as_json: bool,
    at: At,
) -> Result<SelectionReply, CliError> {
    let objects = selected.iter().map(ToString::to_string).collect();
    let request = SelectionRequest::new(Some(context.org().await?), objects, as_json, at);
    Ok(context.api.call(request).await?)
}

/// Adds the IDs that a copy must avoid. If the node does not tell them, it rejects such an ID later.
pub(super) async fn add_retired_ids(
    context: &Context<'_>,
    state: &mut State,
    org: &OrgCode,
    revision: Revision,
) -> Result<(), CliError> {
    let request = RetiredIdsRequest::new(Some(org.clone()), At::AtExactly(revision));
    let ids = match context.api.call(request).await {
        Err(CallError::Api(error))
            if matches!(error.code.as_str(), ApiError::FORBIDDEN | ApiError::UNSUPPORTED) =>
        {
            Vec::new()
        }
        reply => reply?,
    };

    for id in ids {
        let tombstone = Tombstone::new(org.clone(), id.into(), Meta::default());
        state.put(&Object::Tombstone(tombstone.into()));
    }
    Ok(())
}

/// The error for `copy` inside another command, such as `explain --if`.
pub(crate) fn nested() -> CliError {
    CliError::Usage("`copy` changes another organisation: run it on its own".to_owned())
}
