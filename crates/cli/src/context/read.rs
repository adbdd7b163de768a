//! Handlers for `list` and `show`, which all kinds of object share.

use bailiwick_admin::results::item::{ItemList, ItemRecord, ItemView, Related};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::sort_key;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_policy::state::Via;
use serde::Serialize;
use serde_json::Value;

use crate::args::{CatalogueListing, Listing};
use crate::context::built_ins::BuiltIns;
use crate::context::{Context, attachments, list_all};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::output::show;

/// Few objects have these fields set, so a table has their columns only if one of its rows does.
const RARE_FIELDS: [&str; 7] = [
    "trial",
    "observing",
    "external_id",
    "service_account",
    "allow_search",
    "managed_by",
    "labels",
];

/// A list, with the columns of its table.
#[derive(Serialize)]
pub(crate) struct ListView {
    #[serde(flatten)]
    list: ItemList,
    #[serde(skip)]
    columns: &'static [&'static str],
    /// The message for an empty list.
    #[serde(skip)]
    empty: Option<&'static str>,
    #[serde(skip)]
    built_ins: BuiltIns,
}

/// Reads a list of the current organisation.
pub(crate) async fn list(
    context: &Context<'_>,
    list: List,
    listing: &Listing,
) -> Result<ListView, CliError> {
    list_in(context, Some(context.org().await?), list, listing).await
}

/// Reads a list that has built-in objects. A search and JSON output include the unused ones.
pub(crate) async fn catalogue(
    context: &Context<'_>,
    list: List,
    CatalogueListing { listing, built_in }: &CatalogueListing,
) -> Result<ListView, CliError> {
    let built_ins = BuiltIns::all_if(*built_in || listing.text.is_some() || context.common.json);
    read_list(context, Some(context.org().await?), list, listing, built_ins).await
}

/// Reads a list of the given organisation, or of the whole cluster.
pub(crate) async fn list_in(
    context: &Context<'_>,
    org: Option<OrgCode>,
    list: List,
    listing: &Listing,
) -> Result<ListView, CliError> {
    read_list(context, org, list, listing, BuiltIns::All).await
}

async fn read_list(
    context: &Context<'_>,
    org: Option<OrgCode>,
    list: List,
    listing: &Listing,
    built_ins: BuiltIns,
) -> Result<ListView, CliError> {
    let filter = listing.text.as_deref().unwrap_or_default();
    let is_selector = matches!(list, List::Stores { .. }) && filter.contains(':');
    let query = ListQuery {
        org: org.clone(),
        list,
        text: filter.to_owned(),
        anchor: Anchor::Start,
        limit: PAGE_ROWS_MAX,
    };
    let mut listed = list_all(context.api, &query, listing.limit, &context.at(), built_ins).await?;
    // The IDs of proposals are in the order of their times.
    if !context.common.json && !matches!(listed.items.first(), Some(Item::Proposal { .. })) {
        listed.items.sort_by_cached_key(|item| sort_key(&item.key()));
    }

    let mut empty = None;
    if listed.items.is_empty() {
        if let Some(org) = &org
            && !context.sees_org(org).await?
        {
            return Err(CliError::Local(format!(
                "permission denied: you cannot list these objects in organisation `{org}`; run \
                 `bailiwick whoami` to list your permissions, or ask an owner for access"
            )));
        }
        empty = Some(if is_selector {
            "no code or name contains this text: to filter by a selector, pass it to --where"
        } else {
            context.none().await
        });
    }
    let items = records(context, org.as_ref(), &listed.items, listed.revision).await?;
    Ok(ListView {
        list: ItemList { items, revision: listed.revision, staleness_ms: listed.staleness_ms },
        columns: listed.items.first().map(show::columns).unwrap_or_default(),
        empty,
        built_ins,
    })
}

/// Reads one object.
pub(crate) async fn show(context: &Context<'_>, id: ObjectId) -> Result<ItemView, CliError> {
    let org = id.org().cloned();
    let (item, at_revision) = context.get(id).await?;
    let record =
        records(context, org.as_ref(), std::slice::from_ref(&item), at_revision).await?.pop();
    Ok(ItemView { item: record.unwrap_or_else(|| (&item).into()), related: None, at_revision })
}

/// Converts the rows of a list to records.
async fn records(
    context: &Context<'_>,
    org: Option<&OrgCode>,
    items: &[Item],
    revision: Revision,
) -> Result<Vec<ItemRecord>, CliError> {
    let observes = default_observes(context, org, items).await?;
    let attached = attachments::fields_of(context.api, items, revision).await?;
    let record =
        |(item, attached)| ItemRecord { attached, ..ItemRecord::with_observing(item, observes) };
    Ok(items.iter().zip(attached).map(record).collect())
}

/// Whether the stores that inherit the default access group are open. That is read only if one of
/// the items is such a store.
pub(crate) async fn default_observes(
    context: &Context<'_>,
    org: Option<&OrgCode>,
    items: &[Item],
) -> Result<bool, CliError> {
    let inherits = |item: &Item| matches!(item, Item::Store { via: Some(Via::Default), .. });
    match org {
        Some(org) if items.iter().any(inherits) => {
            let (item, _) = context.get(ObjectId::Org(org.clone())).await?;
            Ok(matches!(item, Item::Org { org, .. } if org.default_observe))
        }
        _ => Ok(false),
    }
}

impl Render for ListView {
    fn render(&self, text: &mut Text) {
        if let Some(message) = self.empty {
            return text.note(message);
        }
        let mut rows: Vec<Value> = self.list.items.iter().map(show::table_row).collect();
        if text.is_for_terminal {
            // The console and the filters say `inherited`.
            let sources = rows.iter_mut().filter_map(|row| row.get_mut("via"));
            sources.filter(|via| *via == "default").for_each(|via| *via = "inherited".into());
        }

        let is_set = |column: &str| {
            let mut values = rows.iter().filter_map(|row| row.get(column));
            values.any(|value| !matches!(value, Value::Null | Value::Bool(false)))
        };
        let mut columns = self.columns.to_vec();
        columns.retain(|column| !RARE_FIELDS.contains(column) || is_set(column));
        let titles: Vec<&str> = columns.iter().copied().map(show::title).collect();
        text.table(&titles, rows.iter().map(|row| show::cells(row, &columns)));
    }

    fn remarks(&self) -> Vec<String> {
        Vec::from_iter(self.built_ins.hint().map(str::to_owned))
    }
}

impl Render for ItemView {
    fn render(&self, text: &mut Text) {
        let Some(Related::Endpoints { endpoints }) = &self.related else {
            let mut fields = show::fields(self);
            if let Some(fields) = fields.as_object_mut() {
                fields.remove("at_revision");
                for name in
                    show::fields(&self.item.attached).as_object().iter().flat_map(|all| all.keys())
                {
                    fields.remove(name);
                }
                fields.extend(show::attached(&self.item.attached));
                fields.extend(self.related.as_ref().and_then(show::related_lines));
            }
            return text.lines(show::card(&fields));
        };
        text.lines(show::card(&show::fields(&self.item)));
        if !endpoints.is_empty() {
            let columns = ["class", "level", "method", "path", "name"];
            let cells = |endpoint| show::cells(&show::fields(endpoint), &columns);
            text.line("");
            text.table(&columns, endpoints.iter().map(cells));
        }
    }
}
