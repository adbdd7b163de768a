//! Stores.

use std::sync::Arc;

use bailiwick_admin::import::degrees;
use bailiwick_admin::locale::normalize_store;
use bailiwick_admin::results::object::format_degrees;
use bailiwick_policy::command::{Command, PutMode, StoreRow};
use bailiwick_policy::ids::{ConceptCode, GroupId, ObjectId, OrgCode, StoreCode, ZoneCode};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, StoreDetails};
use bailiwick_policy::report::list::{GroupFilter, Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::reallocation::Allocation;
use crate::api::rest::routes::differences;
use crate::api::rest::types::{LabelMap, ShortText, Where, replacing};
use crate::api::rest::{Api, Editable, Edits, Kind, Metadata, Patch, Problem, Valid};
use crate::service::Entry;

const DEGREES: &str = r"^-?[0-9]{1,3}(\.[0-9]+)?$";

pub fn register(api: &mut Api) {
    api.tag("Stores", "Stores, and the access groups that are allocated to them.");
    api.readable::<Stores>();
    api.creatable::<Stores>();
    api.replaceable::<Stores>(true);
    api.deletable_with_force::<Stores>().description(
        "`force` also deletes the store's tills. The code of a deleted store cannot be used again.",
    );
    api.suspendable::<Stores>();
    super::allocations::register(api);
    super::selections::register(api);
    super::trials::register(api);
}

pub struct Stores;

#[derive(Deserialize, JsonSchema)]
pub struct StorePath {
    /// The store's code.
    pub code: Valid<StoreCode>,
}

#[derive(Deserialize, JsonSchema)]
pub struct StoreFilter {
    /// Keeps the stores in this zone.
    zone: Option<Valid<ZoneCode>>,
    /// Keeps the stores of this concept.
    concept: Option<Valid<ConceptCode>>,
    /// Whether `zone` and `concept` include those below them.
    #[serde(default)]
    below: bool,
    /// Keeps the stores that have this access group, allocated or inherited.
    group: Option<Valid<GroupId>>,
    /// With `group`, keeps only the stores to which it is allocated.
    #[serde(default)]
    explicit: bool,
    /// Keeps the stores that inherit the default access group. It is ignored with `group`.
    #[serde(default)]
    inheriting: bool,
    /// Keeps the open stores, or those that are suspended or lie in a suspended zone or concept.
    active: Option<bool>,
    /// Keeps the stores that match this selector, such as `zip:75000..79999,733*`.
    r#where: Option<Where>,
}

/// A store.
#[derive(Serialize, JsonSchema)]
pub struct Store {
    /// The same as `code`.
    id: Valid<StoreCode>,
    code: Valid<StoreCode>,
    name: Valid<Name>,
    zone: Option<Valid<ZoneCode>>,
    concept: Option<Valid<ConceptCode>>,
    /// False if the store itself is suspended.
    active: bool,
    /// The ID of the allocated access group, or null if the store inherits the default.
    group: Option<Valid<GroupId>>,
    /// Whether the store is open: calls that `group` would deny are permitted and marked.
    observe: bool,
    /// The ID of the access group on trial, if the store has a trial of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    trial: Option<Valid<GroupId>>,
    external_ids: Vec<Arc<str>>,
    /// Decimal degrees.
    latitude: Option<String>,
    /// Decimal degrees.
    longitude: Option<String>,
    time_zone: Option<Arc<str>>,
    language: Option<Arc<str>>,
    currency: Option<Arc<str>>,
    labels: LabelMap,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StoreBody {
    /// The store's code, which never changes.
    code: Valid<StoreCode>,
    name: Valid<Name>,
    zone: Option<Valid<ZoneCode>>,
    concept: Option<Valid<ConceptCode>>,
    /// False suspends the store. If omitted, this is unchanged, and true for a new store.
    active: Option<bool>,
    /// The ID of an access group, or null to inherit the default. If omitted, this is unchanged.
    #[serde(default)]
    group: Patch<Valid<GroupId>>,
    /// True puts `group` on trial instead of allocating it, or opens a store without any group.
    /// False closes an open store. If omitted, this is unchanged.
    observe: Option<bool>,
    /// The ID of an access group to put on trial, or null for none. If omitted, this is unchanged.
    #[serde(default)]
    trial: Patch<Valid<GroupId>>,
    /// The store's IDs in other systems.
    #[serde(default)]
    external_ids: Vec<ShortText>,
    /// Decimal degrees from -90 to 90, rounded to seven decimals.
    #[schemars(regex(pattern = DEGREES))]
    latitude: Option<String>,
    /// Decimal degrees from -180 to 180, rounded to seven decimals.
    #[schemars(regex(pattern = DEGREES))]
    longitude: Option<String>,
    /// An IANA time zone.
    time_zone: Option<ShortText>,
    /// A BCP 47 language tag.
    language: Option<ShortText>,
    /// An ISO 4217 currency code.
    currency: Option<ShortText>,
    /// Text values by key. If omitted or null, they are unchanged; `{}` removes all. In a PATCH,
    /// the labels are merged, and a null value removes its label.
    labels: Option<LabelMap>,
}

impl Kind for Stores {
    const NAME: &'static str = "store";
    const PLURAL: &'static str = "stores";
    const COLLECTION: &'static str = "/v1/orgs/{org}/stores";
    const ITEM: &'static str = "/v1/orgs/{org}/stores/{code}";

    type Path = StorePath;
    type Filter = StoreFilter;
    type View = Store;

    fn object_id(org: OrgCode, path: StorePath) -> ObjectId {
        ObjectId::Store(org, path.code.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Store(_, code) = id else { return None };
        Some(code.to_string())
    }

    fn list(filter: StoreFilter) -> List {
        let StoreFilter { zone, concept, below, group, explicit, inheriting, active, r#where } =
            filter;
        let group = match group {
            Some(Valid(group)) if explicit => Some(GroupFilter::Explicit(group)),
            Some(Valid(group)) => Some(GroupFilter::Effective(group)),
            None => inheriting.then_some(GroupFilter::Inheriting),
        };
        let zone = zone.map(|it| it.0);
        let concept = concept.map(|it| it.0);
        List::Stores { zone, concept, group, active, below }
            .selected_by(r#where.as_ref().map(|it| &it.0))
    }

    fn view(entry: &Entry) -> Option<Store> {
        let Item::Store { store, .. } = &entry.item else { return None };
        let details = store.details.as_deref().cloned().unwrap_or_default();
        Some(Store {
            id: Valid(store.code.clone()),
            code: Valid(store.code.clone()),
            name: Valid(store.name.clone()),
            zone: store.zone.clone().map(Valid),
            concept: store.concept.clone().map(Valid),
            active: store.active,
            group: store.group.clone().map(Valid),
            observe: store.observe,
            trial: store.trial.clone().map(Valid),
            external_ids: details.external_ids,
            latitude: details.latitude_e7.map(format_degrees),
            longitude: details.longitude_e7.map(format_degrees),
            time_zone: details.time_zone,
            language: details.language,
            currency: details.currency,
            labels: match entry.attachment(AttachmentKind::Labels) {
                Some(AttachmentValue::Labels(labels)) => LabelMap(labels.clone()),
                _ => LabelMap::default(),
            },
            metadata: (&store.meta).into(),
        })
    }
}

impl Editable for Stores {
    type Body = StoreBody;

    fn create(edits: &mut Edits<'_>, body: StoreBody) -> Result<(), Problem> {
        let mut row = body.row(body.details()?);
        edits.warnings = normalize_store(&mut row, None);
        let org = edits.org.clone();
        let rows = vec![row];
        edits.push(Command::PutStores { org, mode: PutMode::Create, rows });
        body.set_labels(edits, None);
        body.set_access(edits, Allocation::default(), true)
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: StoreBody) -> Result<(), Problem> {
        let Item::Store { store, .. } = &current.item else {
            return Err(Problem::not_found(&body.code.0));
        };

        let details = body.details()?;
        let differs = body.name.0 != store.name
            || body.zone != store.zone.clone().map(Valid)
            || body.concept != store.concept.clone().map(Valid)
            || details != store.details.as_deref().cloned().unwrap_or_default();

        let mut row = body.row(details);
        edits.warnings = normalize_store(&mut row, store.details.as_deref());
        differences::of_store(&mut row, store);
        let edit =
            Command::PutStores { org: edits.org.clone(), mode: PutMode::Edit, rows: vec![row] };
        edits.push_if(differs, edit);

        body.set_labels(edits, Some(current));
        body.set_access(edits, store.as_ref().into(), store.active)
    }
}

impl StoreBody {
    fn details(&self) -> Result<StoreDetails, Problem> {
        let parse = |field: &str, text: Option<&str>, limit: i64| {
            let parsed = text.map(|text| degrees::parse(text, limit)).transpose();
            parsed.map_err(|error| Problem::invalid(field, error))
        };
        Ok(StoreDetails {
            external_ids: self.external_ids.iter().map(|id| id.0.clone()).collect(),
            latitude_e7: parse("latitude", self.latitude.as_deref(), degrees::LATITUDE)?,
            longitude_e7: parse("longitude", self.longitude.as_deref(), degrees::LONGITUDE)?,
            time_zone: self.time_zone.clone().map(|it| it.0),
            language: self.language.clone().map(|it| it.0),
            currency: self.currency.clone().map(|it| it.0),
        })
    }

    fn row(&self, details: StoreDetails) -> StoreRow {
        StoreRow {
            code: self.code.0.clone(),
            name: Some(self.name.0.clone()),
            zone: replacing(self.zone.clone().map(|it| it.0)),
            concept: replacing(self.concept.clone().map(|it| it.0)),
            external_ids: replacing(Some(details.external_ids).filter(|ids| !ids.is_empty())),
            latitude_e7: replacing(details.latitude_e7),
            longitude_e7: replacing(details.longitude_e7),
            time_zone: replacing(details.time_zone),
            language: replacing(details.language),
            currency: replacing(details.currency),
        }
    }

    fn set_labels(&self, edits: &mut Edits<'_>, current: Option<&Entry>) {
        let Some(LabelMap(labels)) = &self.labels else { return };
        let target = ObjectId::Store(edits.org.clone(), self.code.0.clone());
        let wanted = (!labels.is_empty()).then(|| AttachmentValue::Labels(labels.clone()));
        edits.attach(&target, current, AttachmentKind::Labels, wanted);
    }

    /// Adds the commands that change the store's allocation, its trial and its `active` flag.
    fn set_access(
        self,
        edits: &mut Edits<'_>,
        current: Allocation,
        active: bool,
    ) -> Result<(), Problem> {
        let org = edits.org.clone();
        let code = self.code.0;
        let reallocation = current.changed_to(self.group, self.observe, self.trial);
        for command in reallocation.of_store(&org, &code)? {
            edits.push(command);
        }

        edits.set_active(&ObjectId::Store(org, code), active, self.active);
        Ok(())
    }
}
