//! The `store hours` commands.

use bailiwick_admin::results::item::{ItemView, Related};
use bailiwick_admin::results::rules::HoursList;
use bailiwick_policy::command::Command;
use bailiwick_policy::model::hours::{HoursCommand, Opening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Place, PlaceLevel};
use bailiwick_rpc::api::{At, HoursFilter};

use super::values;
use crate::args::{HoursVerb, PlaceName};
use crate::context::{Context, read, rows};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a HoursVerb) -> Action<'a> {
    match verb {
        // `--closed` stands for no windows.
        HoursVerb::Set { place, date, open, closed: _ } => Action::command(async move {
            let opening = match *date {
                Some(date) => {
                    Opening::Dated { date, windows: values("--open", &spelled_out(open, ""))? }
                }
                None => Opening::Weekly(values("--open", &spelled_out(open, "Mon-Sun "))?),
            };
            command(context, place, HoursCommand::Set(opening)).await
        }),
        HoursVerb::Remove { place, date } => {
            Action::command(command(context, place, HoursCommand::Remove { date: *date }))
        }
        HoursVerb::List { place, own } => Action::query(async {
            let filter = match context.names().optional_place(place.as_ref()).await? {
                Some(place) if *own => HoursFilter::Own(place),
                Some(place) => HoursFilter::Effective(place),
                None => HoursFilter::All,
            };
            rows::list::<HoursList, _, _>(context, filter).await
        }),
    }
}

/// Reads a store or a zone with the hours in effect there.
pub(super) async fn show_place(context: &Context<'_>, place: Place) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let view = read::show(context, place.id(&org)).await?;

    let filter = HoursFilter::Effective(place);
    let reply = rows::read_all(context.api, &org, filter, At::AtExactly(view.at_revision)).await?;
    Ok(ItemView { related: Some(Related::Hours { hours: HoursList::from(reply).hours }), ..view })
}

/// Accepts `24/7`, as an import does.
fn spelled_out(windows: &[String], days: &str) -> Vec<String> {
    let spell =
        |it: &String| if it.trim() == "24/7" { format!("{days}00:00-24:00") } else { it.clone() };
    windows.iter().map(spell).collect()
}

async fn command(
    context: &Context<'_>,
    place: &PlaceName,
    request: HoursCommand,
) -> Result<Command, CliError> {
    let place = context.names().place_among(place, &[PlaceLevel::Store, PlaceLevel::Zone]).await?;
    Ok(Mutation::Hours { org: context.org().await?, place, request }.into_command())
}

impl Render for HoursList {
    fn render(&self, text: &mut Text) {
        let entries = self.hours.iter();
        let rows = entries.map(|it| vec![it.place.clone(), it.day().to_owned(), it.describe()]);
        text.table(&["place", "day", "open"], rows);
    }
}
