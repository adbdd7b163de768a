//! The `store hours` commands.

use bailiwick_admin::results::item::{ItemView, Related};
use bailiwick_admin::results::rules::HoursList;
use bailiwick_policy::command::Command;
use bailiwick_policy::condition::Date;
use bailiwick_policy::model::hours::{HoursCommand, InvalidWindow, Opening, WrittenOpening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Place, PlaceLevel};
use bailiwick_rpc::api::{At, HoursFilter};

use crate::args::{HoursVerb, PlaceName};
use crate::context::{Context, read, rows};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a HoursVerb) -> Action<'a> {
    match verb {
        // `--closed` stands for no windows.
        HoursVerb::Set { place, date, open, closed: _ } => Action::command(async move {
            let place = find_place(context, place).await?;
            let opening = parse_opening(context, &place, *date, open).await?;
            command(context, place, HoursCommand::Set(opening)).await
        }),
        HoursVerb::Remove { place, date } => Action::command(async move {
            let place = find_place(context, place).await?;
            command(context, place, HoursCommand::Remove { date: *date }).await
        }),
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

/// Parses the values of `--open`. Reads the stored hours only if the values are ambiguous.
async fn parse_opening(
    context: &Context<'_>,
    place: &Place,
    date: Option<Date>,
    open: &[String],
) -> Result<Opening, CliError> {
    let to_usage = |window: InvalidWindow| CliError::Usage(format!("--open: {}", window.cause));
    let texts = spelled_out(open, if date.is_some() { "" } else { "Mon-Sun " });
    let written = WrittenOpening::parse(date, &texts).map_err(to_usage)?;

    if written.ambiguity.is_some() {
        let org = context.org().await?;
        let filter = HoursFilter::Own(place.clone());
        let stored = rows::read_all(context.api, &org, filter, context.at_for_change()).await?;
        let wanted = written.opening.written();
        let day = date.map(|date| date.to_string());
        if HoursList::from(stored).hours.iter().any(|it| it.date == day && it.open == wanted) {
            return Ok(written.opening);
        }
    }
    written.accept(None).map_err(to_usage)
}

/// Accepts `24/7`, as an import does.
fn spelled_out(windows: &[String], days: &str) -> Vec<String> {
    let spell =
        |it: &String| if it.trim() == "24/7" { format!("{days}00:00-24:00") } else { it.clone() };
    windows.iter().map(spell).collect()
}

async fn find_place(context: &Context<'_>, place: &PlaceName) -> Result<Place, CliError> {
    context.names().place_among(place, &[PlaceLevel::Store, PlaceLevel::Zone]).await
}

async fn command(
    context: &Context<'_>,
    place: Place,
    request: HoursCommand,
) -> Result<Command, CliError> {
    Ok(Mutation::Hours { org: context.org().await?, place, request }.into_command())
}

impl Render for HoursList {
    fn render(&self, text: &mut Text) {
        let entries = self.hours.iter();
        let rows = entries.map(|it| vec![it.place.clone(), it.day().to_owned(), it.describe()]);
        text.table(&["place", "day", "open"], rows);
    }
}
