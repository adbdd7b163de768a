//! `copy`: exports an object, and runs `policy apply` in the context of the destination.

use bailiwick_policy::document::Selected;

use crate::args::{Common, CopyArgs, Mode};
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::files::copy;
use crate::output::out::Out;
use crate::run;

pub(super) async fn copy(
    context: &Context<'_>,
    mode: &Mode,
    original: &Selected,
    args: &CopyArgs,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if context.common.wait_for_followers.is_some() {
        return Err(CliError::Usage(
            "--wait-for-followers cannot be used with `copy`: pass it to `policy apply`, with a \
             file from `export org --only`"
                .to_owned(),
        ));
    }
    let copy::Prepared { org, profile, apply } = copy::prepare(context, original, args).await?;

    let connection = match &profile {
        Some(name) => Some(context.api.connect(&context.common.for_profile(name)).await?),
        None => None,
    };
    let (api, flags, default_org, read_only) = match &connection {
        Some(other) => {
            (&*other.api, &other.target.common, other.target.org.clone(), other.target.read_only)
        }
        None => (context.api, context.common, None, context.read_only),
    };

    // `--at` selects the revision of the original.
    let Common { json, csv, yes, request_id, .. } = *context.common;
    let common = Common {
        org: args.to_org.clone(),
        at: None,
        reason: apply.common.reason.clone(),
        json,
        csv,
        yes,
        request_id,
        ..flags.clone()
    };
    let read_only = read_only || context.common.read_only;
    let destination =
        Context { api, common: &common, org: org.or(default_org), read_only, ..*context };

    if !out.json {
        let cluster = profile.map(|name| format!(" of profile `{name}`")).unwrap_or_default();
        out.note(&format!("destination: organisation `{}`{cluster}", destination.org().await?))?;
    }
    out.again = common.target_flags();
    run::in_mode(&destination, mode, &apply.subcommand, out).await
}
