//! Finds the stores that a change selects with `--where`.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::selector::Selector;

use crate::context::Context;
use crate::exit::CliError;

/// The codes of the stores in a list, at the newest revision.
pub(crate) async fn codes(
    context: &Context<'_>,
    org: &OrgCode,
    list: List,
) -> Result<Vec<StoreCode>, CliError> {
    let listed =
        context.list_at(Some(org.clone()), list, "", None, context.at_for_change()).await?;
    let code = |item: &Item| match item {
        Item::Store { store, .. } => Some(store.code.clone()),
        _other => None,
    };
    Ok(listed.items.iter().filter_map(code).collect())
}

/// The stores that match a selector. Fails if none does.
pub(crate) async fn matching(
    context: &Context<'_>,
    org: &OrgCode,
    selector: &Selector,
) -> Result<Vec<StoreCode>, CliError> {
    let all = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let stores = codes(context, org, selector.narrow(all)).await?;
    if stores.is_empty() {
        return Err(CliError::Local(selector.matches_nothing().to_string()));
    }
    Ok(stores)
}

/// One command for each batch of the matching stores. Fails if none matches.
pub(crate) async fn commands(
    context: &Context<'_>,
    selector: &Selector,
    command: impl Fn(OrgCode, Vec<StoreCode>) -> Command,
) -> Result<Vec<Command>, CliError> {
    let org = context.org().await?;
    let stores = matching(context, &org, selector).await?;
    Ok(stores.chunks(ALLOCATE_STORES_MAX).map(|part| command(org.clone(), part.to_vec())).collect())
}
