//! Words commands for the console and the CLI, with the names that they have loaded.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::schedule::local_time;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::report::list::Item;
use bailiwick_policy::report::sentence::{self, Vocabulary};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::GetRequest;
use futures::future::join_all;

use crate::api::Api;
use crate::output::show;

/// The most objects whose names are looked up: enough for two pages of a tall terminal.
// limits.md: omitted
pub const NAMES_MAX: usize = 128;
/// The most look-ups in flight, which leaves room for the connection's other requests.
const LOOK_UPS_MAX: usize = 32;

/// The display names of objects. An object that is missing is called by its ID.
pub type Names = BTreeMap<ObjectId, String>;

/// Describes a command. Dates are relative to `now`.
pub fn describe(command: &Command, names: &Names, now: Tick) -> String {
    capitalised(&instruction(command, names, now))
}

/// Like [`describe`], but starts in lower case.
pub fn instruction(command: &Command, names: &Names, now: Tick) -> String {
    sentence::describe(command, &Reader::new(names, now))
}

/// The objects whose names the description of a command uses.
pub(crate) fn mentioned(command: &Command) -> Vec<ObjectId> {
    let names = Names::new();
    let reader = Reader::new(&names, Tick(0));
    sentence::describe(command, &reader);
    reader.mentioned.into_inner()
}

/// Looks up names. An object that can't be read keeps its ID. A proposal is named by its change.
pub async fn look_up(api: &dyn Api, ids: BTreeSet<ObjectId>, at: &At) -> Names {
    let mut items = get_all(api, ids, at).await;
    let proposed = items.iter().flat_map(|(_, item)| match item {
        Item::Proposal { proposal } => mentioned(&proposal.command),
        _ => Vec::new(),
    });
    let proposed = proposed.collect();
    items.splice(0..0, get_all(api, proposed, at).await);
    let mut names = Names::new();
    for (id, item) in items {
        let name = match &item {
            Item::Proposal { proposal } => {
                Some(instruction(&proposal.command, &names, proposal.meta.created_at))
            }
            _ => show::item(&item).get("name").map(show::word),
        };
        names.extend(name.filter(|name| !name.is_empty()).map(|name| (id, name)));
    }
    names
}

async fn get_all(api: &dyn Api, ids: BTreeSet<ObjectId>, at: &At) -> Vec<(ObjectId, Item)> {
    let get = async |id: ObjectId| {
        let reply = api.call(GetRequest::new(id.clone(), at.clone())).await.ok()?;
        Some((id, reply.item))
    };

    let ids = Vec::from_iter(ids.into_iter().take(NAMES_MAX));
    let mut items = Vec::new();
    for batch in ids.chunks(LOOK_UPS_MAX) {
        let found = join_all(batch.iter().cloned().map(&get)).await;
        items.extend(found.into_iter().flatten());
    }
    items
}

/// An object's kind and name: `user Kit Arden`.
pub fn object(id: &ObjectId, names: &Names) -> String {
    sentence::describe_object(id, &Reader::new(names, Tick(0)))
}

pub fn capitalised(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

struct Reader<'a> {
    names: &'a Names,
    now: Tick,
    mentioned: RefCell<Vec<ObjectId>>,
}

impl<'a> Reader<'a> {
    fn new(names: &'a Names, now: Tick) -> Self {
        Self { names, now, mentioned: RefCell::default() }
    }
}

impl Vocabulary for Reader<'_> {
    fn name(&self, id: &ObjectId) -> Option<String> {
        self.mentioned.borrow_mut().push(id.clone());
        self.names.get(id).cloned()
    }

    fn now(&self) -> Tick {
        self.now
    }

    fn due_time(&self, due: Tick, time_zone: Option<&str>) -> String {
        local_time(due, time_zone)
    }
}
