//! Opening hours.

use bailiwick_admin::results::rules::HoursRecord;
use bailiwick_policy::condition::Date;
use bailiwick_policy::limits::HOURS_WINDOWS_MAX;
use bailiwick_policy::model::hours::{Hours, HoursCommand, WrittenOpening};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::HoursFilter;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::api::rest::representation::Replacement;
use crate::api::rest::{
    Api, Call, Consistency, Deleted, Org, Page, Paging, Path, Problem, Query, Reading, Reply,
    Shown, Tagged, Update, Valid, Written,
};

pub fn register(api: &mut Api) {
    let item = "/v1/orgs/{org}/hours/{place}/{day}";
    api.get("/v1/orgs/{org}/hours", "listHours", "List opening hours", list);
    api.get(item, "getHours", "Get a place's own hours", get);
    api.put(item, "setHours", "Set a place's hours", set);
    api.delete(item, "deleteHours", "Delete a place's hours", delete)
        .description("Other hours then apply, which may be longer.");
}

#[derive(Deserialize, JsonSchema)]
struct HoursPath {
    /// `org`, `zone:CODE` or `store:CODE`.
    place: Valid<Place>,
    /// `weekly`, or a date as `YYYY-MM-DD`.
    #[schemars(regex(pattern = r"^(weekly|[0-9]{4}-[0-9]{2}-[0-9]{2})$"))]
    day: String,
}

#[derive(Deserialize, JsonSchema)]
struct HoursQuery {
    /// Keeps the hours that are set on this place.
    place: Option<Valid<Place>>,
    /// Also lists the hours that `place` inherits.
    #[serde(default)]
    effective: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HoursBody {
    place: Valid<Place>,
    /// If given, it must match the path.
    date: Option<String>,
    /// Windows in each store's local time, such as `Mon-Sat 08:00-20:00`, or `08:00-12:00` on a
    /// date. Without any, the place is closed.
    #[schemars(length(max = HOURS_WINDOWS_MAX))]
    open: Vec<String>,
}

impl HoursPath {
    fn date(&self) -> Result<Option<Date>, Problem> {
        let date = (self.day != "weekly").then(|| self.day.parse::<Date>()).transpose();
        date.map_err(|cause| Problem::invalid("day", format!("{cause}, or `weekly`")))
    }
}

fn view(object: Object) -> Option<HoursRecord> {
    let Object::Hours(hours) = object else { return None };
    Some(hours.as_ref().into())
}

async fn list(
    call: Call,
    Query(query): Query<HoursQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<HoursRecord>>, Problem> {
    let filter = match (query.place, query.effective) {
        (Some(Valid(place)), true) => HoursFilter::Effective(place),
        (Some(Valid(place)), false) => HoursFilter::Own(place),
        (None, true) => return Err(Problem::invalid("effective", "requires `place`")),
        (None, false) => HoursFilter::All,
    };
    let reply = call.service().read(call.caller(), paging.request(&call, filter, at)).await?;
    Ok(Paging::reply(&call, reply, view))
}

async fn get(
    _: Call,
    Org(org): Org,
    Path(path): Path<HoursPath>,
    reading: Reading,
) -> Result<Tagged<HoursRecord>, Problem> {
    let id = Hours::object_id(&org, &path.place.0, path.date()?);
    let snapshot = reading.snapshot().await?;
    let hours = snapshot.stored(&id).and_then(view).ok_or_else(|| Problem::not_found(&id))?;
    reading.tagged(&snapshot, &id, hours)
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(path): Path<HoursPath>,
    update: Update,
    body: Replacement<HoursBody, HoursRecord>,
) -> Result<Written<HoursRecord>, Problem> {
    let HoursBody { place: Valid(place), date, open } = body.into_inner();
    // Ignoring the date would turn a holiday into the hours of every week.
    if date.is_some_and(|date| date != path.day) {
        return Err(Problem::invalid("date", "differs from the path, and cannot be changed"));
    }
    let date = path.date()?;
    let id = Hours::object_id(&org, &place, date);

    let stored = match update.snapshot().await?.stored(&id) {
        Some(Object::Hours(hours)) => Some(hours.opening.clone()),
        _none => None,
    };
    let opening = WrittenOpening::parse(date, &open)
        .and_then(|written| written.accept(stored.as_ref()))
        .map_err(|window| Problem::invalid(&format!("open[{}]", window.index), window.cause))?;

    let command = Mutation::Hours { org, place, request: HoursCommand::Set(opening) };
    let submitted = update.set_stored(&id, command.into_command()).await?;
    Ok(submitted.written(|applied| Shown::stored(applied, &id, view)))
}

async fn delete(
    _: Call,
    Org(org): Org,
    Path(path): Path<HoursPath>,
    update: Update,
) -> Result<Deleted, Problem> {
    let date = path.date()?;
    let place = path.place.0;
    let id = Hours::object_id(&org, &place, date);
    let removal = Mutation::Hours { org, place, request: HoursCommand::Remove { date } };
    Ok(update.act_on_stored(&id, removal.into_command()).await?.deleted())
}
