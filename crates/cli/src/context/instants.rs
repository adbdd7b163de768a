//! Resolves the times in flags to instants, with the cluster's clock and the stores' time zones.

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::list::{Item, List};

use crate::args::When;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::sentence;
use crate::time::{StoreZones, TimeSpec};

/// The stores whose time zone `local` means: those at the places, or else at the users' own places,
/// or else all.
#[derive(Clone, Debug, Default)]
pub(crate) struct Concerned {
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

    pub async fn places(&self, context: &Context<'_>) -> Result<BTreeSet<Place>, CliError> {
        let mut places = BTreeSet::from_iter(self.places.iter().cloned());
        if places.is_empty() {
            for user in &self.users {
                let id = ObjectId::User(context.org().await?, user.clone());
                if let (Item::User { user }, _) =
                    context.get_at(id, context.at_for_change()).await?
                {
                    places.extend(user.more().places.iter().cloned());
                }
            }
        }
        Ok(if places.is_empty() { BTreeSet::from([Place::Org]) } else { places })
    }

    pub async fn zones(&self, context: &Context<'_>) -> Result<StoreZones, CliError> {
        let org = context.org().await?;

        let mut zones = StoreZones::default();
        for place in self.places(context).await? {
            for item in stores_at(context, &org, place).await? {
                if let Item::Store { store, .. } = item {
                    zones.add(&store);
                }
            }
        }
        Ok(zones)
    }
}

impl Context<'_> {
    /// Resolves the value of a flag. Reads the clock and the stores only if it depends on them.
    pub async fn instant(
        &self,
        flag: &str,
        time: Option<&TimeSpec>,
        concerned: &Concerned,
    ) -> Result<Option<Tick>, CliError> {
        let Some(time) = time else { return Ok(None) };

        // In a scheduled change, a duration counts from the due time.
        let now = match (self.scheduling, time.plain()) {
            (Some(due), _) => due.at,
            (None, Some(plain)) if !plain.is_length() => Tick(0),
            (None, _) => self.now().await?,
        };

        let instant = if time.is_local() {
            concerned.zones(self).await?.resolve(|zone| time.resolve(now, zone))
        } else {
            time.in_utc(now)
        };
        instant.map(Some).map_err(|cause| CliError::Usage(format!("{flag}: {cause}")))
    }

    /// The period in which an assignment is in force.
    pub async fn bounds(&self, when: &When, concerned: &Concerned) -> Result<Bounds, CliError> {
        Ok(Bounds {
            not_before: self.instant("--from", when.from.as_ref(), concerned).await?,
            not_after: self.instant("--until", when.until.as_ref(), concerned).await?,
        })
    }
}

async fn stores_at(
    context: &Context<'_>,
    org: &OrgCode,
    place: Place,
) -> Result<Vec<Item>, CliError> {
    let at = context.at_for_change();
    let (zone, concept) = match place {
        Place::Store(_) => return Ok(vec![context.get_at(place.id(org), at).await?.0]),
        Place::Zone(zone) => (Some(zone), None),
        Place::Concept(concept) => (None, Some(concept)),
        Place::Org => (None, None),
    };

    let below = zone.is_some() || concept.is_some();
    let list = List::Stores { zone, concept, group: None, active: None, below };
    Ok(context.list_at(Some(org.clone()), list, "", None, at).await?.items)
}
