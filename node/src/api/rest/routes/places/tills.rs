//! Tills.

use bailiwick_policy::command::{Command, PutMode, TillRow};
use bailiwick_policy::ids::{ObjectId, OrgCode, StoreCode, TillCode};
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::types::{Where, replacing};
use crate::api::rest::{
    Api, Call, Editable, Edits, Json, Kind, Metadata, Org, Path, Problem, Update, Valid, Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Tills", "The tills of stores. A till has its store's access group.");
    api.readable::<Tills>();
    api.creatable::<Tills>();
    api.replaceable::<Tills>(true);
    api.deletable::<Tills>().description("The ID of a deleted till cannot be used again.");
    api.suspendable::<Tills>();
    api.post(&format!("{}/move", Tills::ITEM), "moveTill", "Move a till to another store", move_to)
        .description("The till keeps its code, and so gets another ID and path.");
}

struct Tills;

#[derive(Deserialize, JsonSchema)]
struct TillPath {
    /// The store's code.
    store: Valid<StoreCode>,
    /// The till's code.
    code: Valid<TillCode>,
}

#[derive(Deserialize, JsonSchema)]
struct TillFilter {
    /// Keeps the tills of this store.
    store: Option<Valid<StoreCode>>,
    /// Keeps the tills that match this selector, with the labels and places of their store.
    r#where: Option<Where>,
}

/// A till.
#[derive(Serialize, JsonSchema)]
struct Till {
    /// `STORE/CODE`.
    id: String,
    store: Valid<StoreCode>,
    code: Valid<TillCode>,
    name: Option<Valid<Name>>,
    /// False if the till itself is suspended.
    active: bool,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TillBody {
    /// The store's code. Only a move changes it.
    store: Valid<StoreCode>,
    /// The till's code, which is unique in its store and never changes.
    code: Valid<TillCode>,
    name: Option<Valid<Name>>,
    /// False suspends the till. If omitted, this is unchanged, and true for a new till.
    active: Option<bool>,
}

/// Where a till moves.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TillMove {
    /// The code of the store that gets the till.
    to: Valid<StoreCode>,
}

impl Kind for Tills {
    const NAME: &'static str = "till";
    const PLURAL: &'static str = "tills";
    const COLLECTION: &'static str = "/v1/orgs/{org}/tills";
    const ITEM: &'static str = "/v1/orgs/{org}/tills/{store}/{code}";

    type Path = TillPath;
    type Filter = TillFilter;
    type View = Till;

    fn object_id(org: OrgCode, path: TillPath) -> ObjectId {
        ObjectId::Till(org, path.store.0, path.code.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Till(_, store, code) = id else { return None };
        Some(format!("{store}/{code}"))
    }

    fn list(filter: TillFilter) -> List {
        List::Tills { store: filter.store.map(|store| store.0) }
            .selected_by(filter.r#where.as_ref().map(|it| &it.0))
    }

    fn view(entry: &Entry) -> Option<Till> {
        let Item::Till { till, .. } = &entry.item else { return None };
        Some(Till {
            id: entry.item.key(),
            store: Valid(till.store.clone()),
            code: Valid(till.code.clone()),
            name: till.name.clone().map(Valid),
            active: till.active,
            metadata: (&till.meta).into(),
        })
    }
}

impl Editable for Tills {
    type Body = TillBody;

    fn create(edits: &mut Edits<'_>, body: TillBody) -> Result<(), Problem> {
        let org = edits.org.clone();
        edits.push(body.command(&org, PutMode::Create));
        edits.set_active(&ObjectId::Till(org, body.store.0, body.code.0), true, body.active);
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: TillBody) -> Result<(), Problem> {
        let org = edits.org.clone();
        let current = Self::view(current).ok_or_else(|| Problem::not_found(&body.code.0))?;
        edits.push_if(body.name != current.name, body.command(&org, PutMode::Edit));
        let id = ObjectId::Till(org, body.store.0, body.code.0);
        edits.set_active(&id, current.active, body.active);
        Ok(())
    }
}

impl TillBody {
    fn command(&self, org: &OrgCode, mode: PutMode) -> Command {
        let row = TillRow {
            store: self.store.0.clone(),
            code: self.code.0.clone(),
            name: replacing(self.name.clone().map(|name| name.0)),
        };
        Command::PutTills { org: org.clone(), mode, rows: vec![row] }
    }
}

async fn move_to(
    _: Call,
    Org(org): Org,
    Path(path): Path<TillPath>,
    update: Update,
    Json(body): Json<TillMove>,
) -> Result<Written<Till>, Problem> {
    let store = path.store.0;
    let till = path.code.0;
    let to = body.to.0;
    let before = ObjectId::Till(org.clone(), store.clone(), till.clone());
    let after = ObjectId::Till(org.clone(), to.clone(), till.clone());
    let submitted = update.act(&before, Command::MoveTill { org, store, till, to }).await?;
    Ok(submitted.object::<Tills>(&after))
}
