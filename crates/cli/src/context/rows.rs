//! Reads all pages of rules, opening hours, placed memberships or assignable groups.

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::Object;
use bailiwick_rpc::api::{At, HoursFilter, RowsReply, RowsRequest};
use bailiwick_rpc::call::Call;
use serde::Serialize;

use crate::api::{Api, CallError};
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};

/// The result of a `list` command.
#[derive(Serialize)]
pub(crate) struct RowsView<List> {
    #[serde(flatten)]
    list: List,
    /// The message for an empty list.
    #[serde(skip)]
    empty: Option<&'static str>,
}

/// Reads a list of the current organisation.
pub(crate) async fn list<List: From<RowsReply<Row>>, Filter: Clone, Row>(
    context: &Context<'_>,
    filter: Filter,
) -> Result<RowsView<List>, CliError>
where
    RowsRequest<Filter>: Call<Reply = RowsReply<Row>>,
{
    let reply = read_all(context.api, &context.org().await?, filter, context.at()).await?;
    let empty = if reply.rows.is_empty() { Some(context.none().await) } else { None };
    Ok(RowsView { list: reply.into(), empty })
}

/// Reads all rows that match a filter, at one revision.
pub async fn read_all<Filter: Clone, Row>(
    api: &dyn Api,
    org: &OrgCode,
    filter: Filter,
    at: At,
) -> Result<RowsReply<Row>, CallError>
where
    RowsRequest<Filter>: Call<Reply = RowsReply<Row>>,
{
    let mut request = RowsRequest::new(Some(org.clone()), filter, at);
    let mut all = api.call(request.clone()).await?;
    while let Some(cursor) = all.next.take() {
        request.cursor = Some(cursor);
        let page = api.call(request.clone()).await?;
        all.rows.extend(page.rows);
        all.next = page.next;
    }
    Ok(all)
}

/// Reads the opening hours of all places.
pub(crate) async fn read_hours(
    api: &dyn Api,
    org: &OrgCode,
    at: At,
) -> Result<Vec<Hours>, CallError> {
    let objects = read_all(api, org, HoursFilter::All, at).await?.rows;
    let hours = objects.into_iter().filter_map(|object| match object {
        Object::Hours(hours) => Some((*hours).clone()),
        _newer => None,
    });
    Ok(hours.collect())
}

impl<List: Render> Render for RowsView<List> {
    fn render(&self, text: &mut Text) {
        match self.empty {
            Some(message) => text.note(message),
            None => self.list.render(text),
        }
    }
}
