//! The `zone`, `concept`, `store` and `till` commands.

use bailiwick_admin::locale::normalize_store;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::place::{Place, PlaceLevel};
use bailiwick_policy::report::list::{GroupFilter, List};

use super::{allocate, bundle, hours, set_active};
use crate::args::{PlaceVerb, StoreFields, StoreVerb, Stores, TillVerb};
use crate::context::attachments::Edits;
use crate::context::{Context, read, selection};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::{Action, Plan};

/// The two hierarchies that stores belong to.
#[derive(Clone, Copy)]
pub(crate) enum Tree {
    Zones,
    Concepts,
}

pub(crate) fn tree_action<'a>(
    context: &'a Context<'_>,
    tree: Tree,
    verb: &'a PlaceVerb,
) -> Action<'a> {
    let (kind, list) = match tree {
        Tree::Zones => ("zone", List::Zones),
        Tree::Concepts => ("concept", List::Concepts),
    };
    match verb {
        PlaceVerb::Create { code, name, parent } => Action::command(async move {
            let org = context.org().await?;
            build::put_place(org, kind, PutMode::Create, code, Some(name), parent.as_deref())
        }),
        PlaceVerb::Edit { code, name, parent } => Action::command(async move {
            let org = context.org().await?;
            build::put_place(org, kind, PutMode::Edit, code, name.as_deref(), parent.as_deref())
        }),
        PlaceVerb::Remove { code, force } => Action::command(async move {
            let target = build::object_id(context.org().await?, kind, code)?;
            Ok(Command::Remove { target, force: *force })
        }),
        PlaceVerb::Suspend { id } | PlaceVerb::Resume { id } => Action::command(async move {
            let target = build::object_id(context.org().await?, kind, id)?;
            Ok(set_active(target, matches!(verb, PlaceVerb::Resume { .. })))
        }),
        PlaceVerb::List(listing) => Action::query(read::list(context, list, listing)),
        PlaceVerb::Show { code } => Action::query(async move {
            match build::object_id(context.org().await?, kind, code)? {
                ObjectId::Zone(_, zone) => hours::show_place(context, Place::Zone(zone)).await,
                concept => read::show(context, concept).await,
            }
        }),
    }
}

pub(crate) fn store_action<'a>(context: &'a Context<'_>, verb: &'a StoreVerb) -> Action<'a> {
    match verb {
        StoreVerb::Create { code, name, fields } => {
            Action::plan(put_store(context, PutMode::Create, code, Some(name), fields))
        }
        StoreVerb::Edit { code, name, fields } => {
            Action::plan(put_store(context, PutMode::Edit, code, name.as_deref(), fields))
        }
        StoreVerb::Move { code, to } => Action::plan(async {
            let to =
                context.names().place_among(to, &[PlaceLevel::Zone, PlaceLevel::Concept]).await?;
            let destination = Some(to.code().to_owned());
            let fields = match to {
                Place::Zone(_) => StoreFields { zone: destination, ..StoreFields::default() },
                Place::Concept(_) => StoreFields { concept: destination, ..StoreFields::default() },
                Place::Org | Place::Store(_) => {
                    return Err(CliError::Usage("--to: expected zone:CODE or concept:CODE".into()));
                }
            };
            put_store(context, PutMode::Edit, code, None, &fields).await
        }),
        StoreVerb::Remove { code, force } => Action::command(async {
            Ok(Command::Remove { target: store_id(context, code).await?, force: *force })
        }),
        StoreVerb::Suspend(stores) => Action::commands(set_stores_active(context, stores, false)),
        StoreVerb::Resume(stores) => Action::commands(set_stores_active(context, stores, true)),
        StoreVerb::Allocate(args) => Action::commands(allocate::commands(context, args)),
        StoreVerb::Hours(verb) => hours::action(context, verb),
        StoreVerb::Show { code } => Action::query(async {
            hours::show_place(context, Place::Store(build::value("store", code)?)).await
        }),
        StoreVerb::List {
            listing,
            zone,
            concept,
            group,
            explicit,
            inheriting,
            active,
            suspended,
            selector,
        } => Action::query(async {
            let org = context.org().await?;
            let group = match group {
                Some(group) => {
                    let id = bundle::group_id(context, &org, group, context.at()).await?;
                    Some(if *explicit {
                        GroupFilter::Explicit(id)
                    } else {
                        GroupFilter::Effective(id)
                    })
                }
                None => inheriting.then_some(GroupFilter::Inheriting),
            };
            let list = List::Stores {
                zone: build::optional("--zone", zone.as_deref())?,
                concept: build::optional("--concept", concept.as_deref())?,
                group,
                active: if *active { Some(true) } else { suspended.then_some(false) },
                below: true,
            };
            read::list_in(context, Some(org), list.selected_by(selector.as_ref()), listing).await
        }),
    }
}

pub(crate) fn till_action<'a>(context: &'a Context<'_>, verb: &'a TillVerb) -> Action<'a> {
    match verb {
        TillVerb::Create { id, name } => Action::command(async {
            build::put_till(context.org().await?, PutMode::Create, id, name.as_deref())
        }),
        TillVerb::Edit { id, name } => Action::command(async {
            build::put_till(context.org().await?, PutMode::Edit, id, Some(name))
        }),
        TillVerb::Move { id, to } => Action::command(async {
            let (store, till) = build::till(id)?;
            let org = context.org().await?;
            Ok(Command::MoveTill {
                org,
                store,
                till,
                to: build::value("--to", build::without_kind("store", to))?,
            })
        }),
        TillVerb::Remove { id } => Action::command(async {
            Ok(Command::Remove { target: till_id(context, id).await?, force: false })
        }),
        TillVerb::Suspend { id } | TillVerb::Resume { id } => Action::command(async move {
            let target = till_id(context, id).await?;
            Ok(set_active(target, matches!(verb, TillVerb::Resume { .. })))
        }),
        TillVerb::List { listing, store, selector } => Action::query(async {
            let store = build::optional("--store", store.as_deref())?;
            read::list(context, List::Tills { store }.selected_by(selector.as_ref()), listing).await
        }),
        TillVerb::Show { id } => {
            Action::query(async { read::show(context, till_id(context, id).await?).await })
        }
    }
}

async fn set_stores_active(
    context: &Context<'_>,
    stores: &Stores,
    active: bool,
) -> Result<Vec<Command>, CliError> {
    if let Some(selector) = &stores.selector {
        let command = |org, stores| Command::SetStoresActive { org, stores, active };
        return selection::commands(context, selector, command).await;
    }

    let target = store_id(context, stores.id.as_deref().unwrap_or_default()).await?;
    Ok(vec![set_active(target, active)])
}

/// Creates or edits a store and its labels, as one change.
async fn put_store(
    context: &Context<'_>,
    mode: PutMode,
    code: &str,
    name: Option<&str>,
    fields: &StoreFields,
) -> Result<Plan, CliError> {
    let org = context.org().await?;
    let mut command = build::put_store(org.clone(), mode, code, name, fields)?;
    let mut warnings = Vec::new();
    if let Command::PutStores { rows, .. } = &mut command {
        warnings.extend(rows.iter_mut().flat_map(|row| normalize_store(row, None)));
    }
    let edits = Edits::of_existing(store_id(context, code).await?).labels(&fields.labels)?;
    let command = edits.after(org, Some(command));
    Ok(Plan { warnings, ..Plan::from(vec![command]) })
}

async fn store_id(context: &Context<'_>, code: &str) -> Result<ObjectId, CliError> {
    Ok(ObjectId::Store(context.org().await?, build::value("store", code)?))
}

async fn till_id(context: &Context<'_>, id: &str) -> Result<ObjectId, CliError> {
    let (store, till) = build::till(id)?;
    Ok(ObjectId::Till(context.org().await?, store, till))
}
