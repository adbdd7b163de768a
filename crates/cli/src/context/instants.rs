//! Resolves the times in flags to instants, with the cluster's clock and the stores' time zones.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_rpc::api::{ApiError, At, TimeZonesReply, TimeZonesRequest};

use crate::api::{Api, CallError};
use crate::args::When;
use crate::context::built_ins::BuiltIns;
use crate::context::{Context, list_all};
use crate::exit::CliError;
use crate::output::sentence;
use crate::time::{StoreZones, TimeSpec};

/// The stores in whose time zone a time is: those at the places, or else at the users' own places,
/// or else all.
#[derive(Clone, Debug, Default)]
pub struct Concerned {
    pub places: Vec<Place>,
    pub users: Vec<UserId>,
}

impl Concerned {
    pub fn at(places: &[Place]) -> Self {
        Self { places: places.to_vec(), users: Vec::new() }
    }

    /// The stores at the value of `--place`, which is validated elsewhere.
    pub fn at_flag(place: Option<&str>) -> Self {
        Self::at(place.and_then(|text| text.parse().ok()).as_slice())
    }

    /// The places and users that commands name.
    pub fn by_commands(commands: &[Command]) -> Self {
        let mut concerned = Self::default();
        for id in commands.iter().flat_map(sentence::mentioned) {
            match id {
                ObjectId::Store(_, code) | ObjectId::Till(_, code, _) => {
                    concerned.places.push(Place::Store(code));
                }
                ObjectId::Zone(_, code) => concerned.places.push(Place::Zone(code)),
                ObjectId::Concept(_, code) => concerned.places.push(Place::Concept(code)),
                ObjectId::User(_, id) => concerned.users.push(id),
                _other => {}
            }
        }
        concerned
    }

    pub fn request(&self, org: Option<OrgCode>, at: At) -> TimeZonesRequest {
        TimeZonesRequest { org, places: self.places.clone(), users: self.users.clone(), at }
    }

    pub(crate) async fn zones(&self, context: &Context<'_>) -> Result<StoreZones, CliError> {
        let request = self.request(Some(context.org().await?), context.at_for_change());
        Ok(StoreZones::from(&time_zones(context.api, request).await?))
    }
}

impl Context<'_> {
    /// Resolves the value of a flag. Reads the clock and the stores only if it depends on them.
    pub(crate) async fn instant(
        &self,
        flag: &str,
        time: Option<&TimeSpec>,
        concerned: &Concerned,
    ) -> Result<Option<Tick>, CliError> {
        let Some(time) = time else { return Ok(None) };

        // In a scheduled change, a duration counts from the due time.
        let now = match (self.scheduling, time.plain()) {
            (Some(due), _) => due.at,
            (None, Some(plain)) if !plain.is_length() && !time.depends_on_stores() => Tick(0),
            (None, _) => self.now().await?,
        };

        let instant = if time.depends_on_stores() {
            concerned.zones(self).await?.instant(time, now)
        } else {
            time.in_utc(now)
        };
        instant.map(Some).map_err(|cause| CliError::Usage(format!("{flag}: {cause}")))
    }

    /// The period in which an assignment is in force.
    pub(crate) async fn bounds(
        &self,
        when: &When,
        concerned: &Concerned,
    ) -> Result<Bounds, CliError> {
        let until = when.until.as_ref().filter(|until| !until.is_never());
        Ok(Bounds {
            not_before: self.instant("--from", when.from.as_ref(), concerned).await?,
            not_after: self.instant("--until", until, concerned).await?,
        })
    }
}

/// Reads the time zones of some stores.
pub async fn time_zones(
    api: &dyn Api,
    request: TimeZonesRequest,
) -> Result<TimeZonesReply, CallError> {
    match api.call(request.clone()).await {
        Err(CallError::Api(error)) if error.code == ApiError::UNSUPPORTED => {
            time_zones_of_previous_release(api, request).await
        }
        result => result,
    }
}

/// A node of 0.1.4 lacks the read. Unless the request names only stores, all visible stores count.
async fn time_zones_of_previous_release(
    api: &dyn Api,
    TimeZonesRequest { org, places, at, .. }: TimeZonesRequest,
) -> Result<TimeZonesReply, CallError> {
    let list = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let query =
        ListQuery { org, list, text: String::new(), anchor: Anchor::Start, limit: PAGE_ROWS_MAX };
    let wants_all = places.is_empty() || places.iter().any(|it| !matches!(it, Place::Store(_)));

    let mut zones = StoreZones::default();
    for item in list_all(api, &query, None, &at, BuiltIns::All).await?.items {
        if let Item::Store { store, .. } = item
            && (wants_all || places.contains(&Place::Store(store.code.clone())))
        {
            zones.add(&store);
        }
    }
    Ok(TimeZonesReply { zones: zones.names().map(str::to_owned).collect(), is_hidden: false })
}
