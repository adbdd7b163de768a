//! The operations on a list of assignments: the permission sets and roles of a user, the roles of
//! an application, and the access controls and permission sets of a user group.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Assign, Command, Field, Reference, Verb};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::temporary_places::Widening;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::api::rest::routes::fields::unexpected;
use crate::api::rest::{
    Api, Call, Deleted, Edits, Json, Kind, Patch, Path, Problem, Query, Reading, Shown, Tagged,
    Target, Time, Update, Written,
};
use crate::service::Entry;

/// The JSON form of one assignment.
pub trait Assignment: Serialize + DeserializeOwned + JsonSchema + Send + Sync + 'static {
    /// Whether the assignment must name a place.
    const HAS_PLACES: bool;

    fn to_assign(&self) -> Assign;
}

/// One list of assignments of one kind of holder.
pub trait Assignments: 'static {
    /// The path of the list, below that of the holder.
    const LIST: &'static str;
    /// The name of the path parameter of one assignment.
    const PARAMETER: &'static str;
    /// The name in operation IDs, such as `UserRole`.
    const OPERATION: &'static str;
    /// The words for the holder and for what is assigned, such as `a user` and `role`.
    const WORDS: (&'static str, &'static str);
    /// Whether assigning again what the holder has leaves the holder unchanged.
    const IS_REPEATABLE: bool = true;

    type Holder: Kind;
    type Item: Assignment;
    type Path: DeserializeOwned + JsonSchema + Send + 'static;
    /// The query parameters of an addition.
    type Addition: DeserializeOwned + JsonSchema + Send + 'static;
    /// The query parameters of a removal.
    type Removal: DeserializeOwned + JsonSchema + Send + 'static;

    fn current(holder: &Entry) -> Option<Vec<Self::Item>>;
    fn command(holder: &Entry, verb: Verb, list: Vec<Assign>) -> Option<Command>;
    /// An edit of the holder that changes nothing.
    fn blank_edit(holder: &Entry) -> Option<Command>;
    fn removal(path: Self::Path, query: Self::Removal) -> Assign;

    /// The request that also widens a user's own places, if the query asks for that.
    fn widening(_holder: &ObjectId, _query: Self::Addition, _added: &Assign) -> Option<Widening> {
        None
    }
}

/// All assignments of one kind that an object has.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "{T}List")]
struct AssignmentList<T> {
    items: Vec<T>,
}

pub fn register<A: Assignments>(api: &mut Api) {
    let name = A::OPERATION;
    let (holder, noun) = A::WORDS;
    let article = if noun.starts_with('a') { "an" } else { "a" };
    let list = format!("{}/{}", <A::Holder as Kind>::ITEM, A::LIST);
    let one = format!("{list}/{{{}}}", A::PARAMETER);
    api.get(&list, &format!("get{name}s"), &format!("Get the {noun}s of {holder}"), get::<A>);
    let summary = format!("Replace the {noun}s of {holder}");
    api.put(&list, &format!("set{name}s"), &summary, set::<A>);
    let summary = format!("Assign {article} {noun} to {holder}");
    api.post(&list, &format!("add{name}"), &summary, add::<A>)
        .description("The other assignments remain. The response has the whole list.");
    let summary = format!("Remove {article} {noun} from {holder}");
    api.delete(&one, &format!("remove{name}"), &summary, remove::<A>);
}

pub fn bounds(from: Option<Time>, until: Option<Time>) -> Bounds {
    Bounds { not_before: from.map(|time| time.0), not_after: until.map(|time| time.0) }
}

/// The list in a body, or `None` if it is omitted. Null is the empty list.
pub fn given<T>(list: &Patch<Vec<T>>) -> Option<&[T]> {
    match &list.0 {
        Field::Keep => None,
        Field::Clear => Some(&[]),
        Field::To(items) => Some(items),
    }
}

pub fn has_ended(bounds: Bounds, now: Tick) -> bool {
    bounds.not_after.is_some_and(|until| until <= now)
}

/// Adds the commands that turn the current list into the wanted one, if they differ.
pub fn assign<T: Assignment>(
    edits: &mut Edits<'_>,
    field: &str,
    (current, wanted): (&[T], &[T]),
    command: impl Fn(Verb, Vec<Assign>) -> Option<Command>,
) -> Result<(), Problem> {
    let current = normalised(field, current)?;
    let wanted = normalised(field, wanted)?;
    if current == wanted {
        return Ok(());
    }

    // An assignment that has ended is still listed, but no command may name its time limits.
    let now = edits.snapshot.now();
    let (ended, live): (Vec<Assign>, Vec<Assign>) =
        wanted.iter().cloned().partition(|it| has_ended(it.bounds, now) && current.contains(it));
    let steps = if ended.is_empty() {
        vec![(Verb::Set, live)]
    } else {
        let gone = current.into_iter().filter(|it| !wanted.contains(it));
        let removal = |it: Assign| Assign { bounds: Bounds::ALWAYS, ..it };
        let steps = [(Verb::Remove, gone.map(removal).collect()), (Verb::Add, live)];
        steps.into_iter().filter(|(_, list): &(Verb, Vec<Assign>)| !list.is_empty()).collect()
    };

    for command in steps.into_iter().filter_map(|(verb, list)| command(verb, list)) {
        edits.push(command);
    }
    Ok(())
}

/// A command that changes nothing, and needs no more rights than a change of the list does.
pub fn unchanged<A: Assignments>(holder: &Entry, now: Tick) -> Option<Command> {
    let current = A::current(holder)?;
    let live = current.iter().map(Assignment::to_assign).find(|it| !has_ended(it.bounds, now));
    match live {
        Some(live) if A::IS_REPEATABLE => A::command(holder, Verb::Add, vec![live]),
        None if A::IS_REPEATABLE && current.is_empty() => A::command(holder, Verb::Set, Vec::new()),
        Some(_) | None => A::blank_edit(holder),
    }
}

/// The list as it is stored: sorted, with one entry for each assigned object and period.
pub fn normalised<T: Assignment>(field: &str, list: &[T]) -> Result<Vec<Assign>, Problem> {
    let mut periods = BTreeMap::<(Reference, Option<Place>), Bounds>::new();
    for (index, item) in list.iter().enumerate() {
        let Assign { bundle, places, bounds } = checked(&format!("{field}[{index}].places"), item)?;
        let everywhere = places.is_empty().then_some(None);
        for place in places.into_iter().map(Some).chain(everywhere) {
            if periods.insert((bundle.clone(), place), bounds).is_some_and(|it| it != bounds) {
                let cause = format!("repeats `{bundle}` with other time limits: remove one entry");
                return Err(Problem::invalid(&format!("{field}[{index}]"), cause));
            }
        }
    }
    let mut merged = BTreeMap::<(Reference, Bounds), Vec<Place>>::new();
    for ((bundle, place), bounds) in periods {
        merged.entry((bundle, bounds)).or_default().extend(place);
    }
    let entries = merged.into_iter();
    Ok(entries.map(|((bundle, bounds), places)| Assign { bundle, places, bounds }).collect())
}

/// To a command, an empty list of places can mean the whole organisation. A client whose list is
/// empty by accident must not get that.
fn checked<T: Assignment>(field: &str, item: &T) -> Result<Assign, Problem> {
    let assign = item.to_assign();
    if T::HAS_PLACES && assign.places.is_empty() {
        return Err(Problem::invalid(field, "must not be empty: `org` is the whole organisation"));
    }
    Ok(assign)
}

fn list_of<A: Assignments>(holder: &Entry) -> Option<AssignmentList<A::Item>> {
    A::current(holder).map(|items| AssignmentList { items })
}

async fn get<A: Assignments>(
    _: Call,
    holder: Target<A::Holder>,
    reading: Reading,
) -> Result<Tagged<AssignmentList<A::Item>>, Problem> {
    reading.object(&holder.id, list_of::<A>).await
}

async fn set<A: Assignments>(
    _: Call,
    holder: Target<A::Holder>,
    update: Update,
    Json(body): Json<AssignmentList<A::Item>>,
) -> Result<Written<AssignmentList<A::Item>>, Problem> {
    let derive = async {
        let entry = update.current(&holder.id).await?;
        let mut edits = Edits::new(holder.org.clone(), update.snapshot().await?);
        let current = A::current(&entry).ok_or_else(|| unexpected(&entry))?;
        let command = |verb, list| A::command(&entry, verb, list);
        assign(&mut edits, "items", (current.as_slice(), body.items.as_slice()), command)?;
        if let Some(command) = unchanged::<A>(&entry, edits.snapshot.now()) {
            edits.push_if_unchanged(command);
        }
        Ok(edits.into_command())
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.written(|applied| Shown::object(applied, &holder.id, list_of::<A>)))
}

async fn add<A: Assignments>(
    _: Call,
    holder: Target<A::Holder>,
    Query(query): Query<A::Addition>,
    update: Update,
    Json(item): Json<A::Item>,
) -> Result<Written<AssignmentList<A::Item>>, Problem> {
    let added = checked("places", &item)?;
    let widening = A::widening(&holder.id, query, &added).map(|it| it.into_command(&holder.org));
    let derive = async {
        let entry = update.current(&holder.id).await?;
        widening
            .or_else(|| A::command(&entry, Verb::Add, vec![added]))
            .ok_or_else(|| unexpected(&entry))
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.written(|applied| Shown::object(applied, &holder.id, list_of::<A>)))
}

async fn remove<A: Assignments>(
    _: Call,
    holder: Target<A::Holder>,
    Path(path): Path<A::Path>,
    Query(query): Query<A::Removal>,
    update: Update,
) -> Result<Deleted, Problem> {
    let removed = A::removal(path, query);
    let derive = async {
        let entry = update.current(&holder.id).await?;
        let current = A::current(&entry).unwrap_or_default();
        if !current.iter().any(|item| item.to_assign().bundle == removed.bundle) {
            return Err(Problem::not_found(format!(
                "{}/{}/{}",
                holder.id,
                A::LIST,
                removed.bundle
            )));
        }
        A::command(&entry, Verb::Remove, vec![removed]).ok_or_else(|| unexpected(&entry))
    };
    Ok(update.submit_with(derive).await?.deleted())
}
