//! Allocation: finds the stores that are meant, and makes the commands for them, in batches of at
//! most 2,000 stores.

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::list::{GroupFilter, List};

use crate::args::{Allocate, StoreChoice};
use crate::commands::{bundle, trials};
use crate::context::{Context, selection};
use crate::exit::CliError;
use crate::input::build::{self, Named};

/// The commands of an allocation.
pub(crate) async fn commands(
    context: &Context<'_>,
    args: &Allocate,
) -> Result<Vec<Command>, CliError> {
    let (stores, tills) = resolve(context, &args.choice).await?;
    if args.observe {
        trials::require_support(context).await?;
    }

    let org = context.org().await?;
    let group = build::group(args);
    // Tills go with the first batch, which is refused because of them before anything is changed
    // (AG-24).
    let mut tills = Some(tills);
    let mut batch = |stores: &[StoreCode]| Command::Allocate {
        org: org.clone(),
        stores: stores.to_vec(),
        tills: tills.take().unwrap_or_default(),
        group: group.clone(),
        observe: args.observe,
    };
    if stores.is_empty() {
        return Ok(vec![batch(&[])]);
    }
    Ok(stores.chunks(ALLOCATE_STORES_MAX).map(batch).collect())
}

/// The stores that are named or selected, and the tills that are named. Fails if there are none.
pub(super) async fn resolve(context: &Context<'_>, args: &StoreChoice) -> Result<Named, CliError> {
    let (named, tills) = build::named(args)?;
    if named.is_empty() && tills.is_empty() && !args.has_conditions() {
        return Err(CliError::Usage(
            "no stores specified: list them, or select them with --where, --zone, --concept or \
             --from-group"
                .to_owned(),
        ));
    }

    let mut stores: BTreeSet<StoreCode> = named.into_iter().collect();
    if args.has_conditions() {
        let org = context.org().await?;
        let chosen = chosen(context, &org, args).await?;
        if let Some(selector) = args.selector.as_ref().filter(|_| chosen.is_empty()) {
            let within = Some(conditions(args)).filter(|text| !text.is_empty());
            let within = within.map(|text| format!("in {text}, ")).unwrap_or_default();
            return Err(CliError::Local(format!("{within}{}", selector.matches_nothing())));
        }
        if chosen.is_empty() && stores.is_empty() && tills.is_empty() {
            return Err(CliError::Local(format!(
                "nothing to change: organisation `{org}` has no stores in {}",
                conditions(args)
            )));
        }
        stores.extend(chosen);
    }
    Ok((stores.into_iter().collect(), tills))
}

async fn chosen(
    context: &Context<'_>,
    org: &OrgCode,
    args: &StoreChoice,
) -> Result<Vec<StoreCode>, CliError> {
    let at = context.at_for_change();
    let group = match &args.from_group {
        Some(text) => Some(GroupFilter::Effective(bundle::group_id(context, org, text, at).await?)),
        None => None,
    };
    let list = List::Stores {
        zone: args.zone.as_deref().map(|z| build::value("--zone", z)).transpose()?,
        concept: args.concept.as_deref().map(|c| build::value("--concept", c)).transpose()?,
        group,
        active: None,
        below: true,
    };
    selection::codes(context, org, list.selected_by(args.selector.as_ref())).await
}

fn conditions(args: &StoreChoice) -> String {
    let all = [("zone", &args.zone), ("concept", &args.concept), ("group", &args.from_group)];
    let said: Vec<String> = all
        .iter()
        .filter_map(|(word, value)| value.as_ref().map(|v| format!("{word} `{v}`")))
        .collect();
    said.join(" and ")
}
