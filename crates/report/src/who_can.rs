//! Lists the subjects whose check at one place is permitted, in pages, at one revision. `holders`
//! adds the users who are permitted in only a part of that place.
//!
//! Users and applications are checked one by one with the index. Stores and tills are not: those
//! with the same explicit group, or with none, get the same decision. So each such class is checked
//! once, and a page lists the active members of the classes that may. If no class may, no store is
//! looked at, however many there are. Trials are ignored, because they change nobody's access.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use bailiwick_decide::decide;
use bailiwick_decide::evaluate::people::named_place;
use bailiwick_decide::evaluate::{check_group, evaluate};
use bailiwick_decide::index::Index;
use bailiwick_model::ids::*;
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::object::{Store, Till};
use bailiwick_model::place::Place;
use bailiwick_model::reach::stores_in;
use bailiwick_model::request::{Ask, Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_model::state::{OrgState, State, Via};
use imbl::OrdSet;
use serde::{Deserialize, Serialize};

use crate::cancel;

/// A request without its subject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SubjectlessRequest<'a> {
    pub org: &'a str,
    /// What is asked for.
    pub ask: Ask<'a>,
    /// Further facts about the request.
    pub context: Context<'a>,
}

impl<'a> SubjectlessRequest<'a> {
    /// Returns the request with a subject.
    pub fn by(&self, subject: Subject<'a>) -> Request<'a> {
        Request { org: self.org, subject, ask: self.ask, context: self.context }
    }
}

/// Kinds of subjects, in the order in which pages list them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SubjectKind {
    User,
    Application,
    Store,
    Till,
}

impl SubjectKind {
    /// All, in order.
    pub const ALL: [Self; 4] = [Self::User, Self::Application, Self::Store, Self::Till];
}

/// The part of the result that is requested.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PageOf {
    /// Subjects of this kind only.
    #[serde(default)]
    pub kind: Option<SubjectKind>,
    /// Only subjects after this one, given as `type:id`. It need not exist any more.
    #[serde(default)]
    pub after: Option<Arc<str>>,
    /// Number of rows at most. The limit of a page applies too.
    pub rows: usize,
}

/// A subject that may do what is asked.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PermittedSubject {
    /// The subject, as `type:id`.
    pub subject: Arc<str>,
    /// The decision, with its reason and obligations.
    pub decision: Decision,
}

/// A page of the subjects that may do what is asked.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WhoCan {
    /// The subjects, by kind and then by id.
    pub rows: Vec<PermittedSubject>,
    /// The value of `after` for the next page; `None` if this is the last one.
    pub next: Option<Arc<str>>,
    /// Number of subjects of each requested kind, on all pages. Only given on the first page, since
    /// counting checks every user.
    #[serde(default)]
    pub totals: Vec<(SubjectKind, u64)>,
}

/// Returns who may do something. If the context names a place, only stores and tills in that place
/// are listed. Fails if the cursor can't be read, or if the place or the sub-module doesn't exist.
pub fn who_can(
    state: &State,
    index: &Index,
    request: &SubjectlessRequest<'_>,
    page: &PageOf,
) -> Result<WhoCan, String> {
    let Some(org) = state.orgs.get(request.org) else { return Ok(WhoCan::default()) };
    let by_token = request.context.by_token || org.tokens_name_applications();
    let request =
        &SubjectlessRequest { context: Context { by_token, ..request.context }, ..*request };
    let after = page.after.as_deref().map(Cursor::parse).transpose()?;

    // Suspended stores can be named too, since they can still be administered.
    let named = |text| {
        named_place(org, text, true).map_err(|why| {
            format!("{why}: place `{text}` not found in organisation `{}`", request.org)
        })
    };
    let place = request.context.place.map(named).transpose()?;

    if let Ask::Module { module, .. } = request.ask
        && org.offered(&state.platform, module).is_none()
    {
        return Err(format!(
            "{}: sub-module `{module}` not found in the catalogue",
            Reason::ModuleUnknown
        ));
    }

    let there = place.filter(|place| *place != Place::Org).map(|place| stores_in(org, &place));
    let search = Search { org, index, request, classes: Classes::new(state, org, request), there };
    let wanted = page.rows.clamp(1, PAGE_ROWS_MAX);
    let kinds =
        SubjectKind::ALL.into_iter().filter(|kind| page.kind.is_none_or(|only| only == *kind));

    let totals = if after.is_none() {
        kinds.clone().map(|kind| (kind, search.total(kind))).collect()
    } else {
        Vec::new()
    };

    let mut rows = Vec::new();
    for kind in kinds {
        let from = match &after {
            Some(cursor) if cursor.kind > kind => continue,
            Some(cursor) if cursor.kind == kind => Some(cursor),
            Some(_) | None => None,
        };
        // One row more than requested shows whether there is another page.
        let lacking = wanted + 1 - rows.len();
        match kind {
            SubjectKind::User => rows.extend(search.users(from).take(lacking)),
            SubjectKind::Application => rows.extend(search.applications(from).take(lacking)),
            SubjectKind::Store => rows.extend(search.stores(from).take(lacking)),
            SubjectKind::Till => rows.extend(search.tills(from).take(lacking)),
        }
        if rows.len() > wanted {
            break;
        }
    }

    let more = rows.len() > wanted;
    rows.truncate(wanted);
    let next = if more { rows.last().map(|last| last.subject.clone()) } else { None };
    Ok(WhoCan { rows, next, totals })
}

/// The subject after which a page begins.
#[derive(Clone, Debug)]
struct Cursor {
    kind: SubjectKind,
    id: String,
}

impl Cursor {
    fn parse(text: &str) -> Result<Self, String> {
        let subject = Subject::parse(text)?;
        let (kind, id) = match subject {
            Subject::User(id) => (SubjectKind::User, id),
            Subject::Application(id) => (SubjectKind::Application, id),
            Subject::Store(id) => (SubjectKind::Store, id),
            Subject::Till(id) => (SubjectKind::Till, id),
        };
        Ok(Self { kind, id: id.to_owned() })
    }

    /// Returns where a page begins.
    fn bound(from: Option<&Self>) -> Bound<&str> {
        from.map_or(Bound::Unbounded, |cursor| Bound::Excluded(cursor.id.as_str()))
    }
}

/// The classes of stores that may do what is asked. All stores of a class get the same decision. A
/// class has one explicit group that observes or not, or inherits the default.
enum Classes<'a> {
    None,
    /// All stores, even suspended ones, because the endpoint is open to everybody.
    All,
    /// Active ones of these classes.
    Some(BTreeMap<Option<(&'a GroupId, bool)>, Decision>),
}

impl<'a> Classes<'a> {
    fn new(state: &State, org: &'a OrgState, request: &SubjectlessRequest<'_>) -> Self {
        // No store has this code, so the evaluation stops where it first needs the store.
        let (decision, trace) = evaluate(state, &request.by(Subject::Store("")));
        let endpoint = match (decision.reason, trace.endpoint) {
            (Reason::PermitOpen, _) => return Self::All,
            (Reason::StoreUnknown, Some(endpoint)) => endpoint,
            (_closed, _) => return Self::None,
        };
        let permitted = org.members.keys().filter_map(|class| {
            let (id, via, observes) = match class {
                Some((group, observes)) => (group, Via::Explicit, *observes),
                None => (org.org.default_group.as_ref()?, Via::Default, org.org.default_observe),
            };
            let decision = check_group(org, org.groups.get(id)?, via, observes, endpoint);
            (decision.verdict() == Verdict::Permit)
                .then_some((class.as_ref().map(|(group, observes)| (group, *observes)), decision))
        });
        let classes: BTreeMap<_, _> = permitted.collect();
        if classes.is_empty() { Self::None } else { Self::Some(classes) }
    }
}

struct Search<'a> {
    org: &'a OrgState,
    index: &'a Index,
    request: &'a SubjectlessRequest<'a>,
    classes: Classes<'a>,
    /// The stores of the requested place, as disjoint sets; `None` for the whole org.
    there: Option<Vec<OrdSet<StoreCode>>>,
}

type Rows<'a, T> = Box<dyn Iterator<Item = T> + 'a>;

impl Search<'_> {
    fn if_permitted(&self, subject: Subject<'_>) -> Option<PermittedSubject> {
        cancel::checkpoint();
        let decision = decide(self.index, &SubjectlessRequest { ..*self.request }.by(subject));
        (decision.verdict() == Verdict::Permit)
            .then(|| PermittedSubject { subject: subject.to_string().into(), decision })
    }

    fn users(&self, from: Option<&Cursor>) -> impl Iterator<Item = PermittedSubject> {
        let users = self.org.users.range::<_, str>((Cursor::bound(from), Bound::Unbounded));
        users.filter_map(|(id, _)| self.if_permitted(Subject::User(id.as_str())))
    }

    fn applications(&self, from: Option<&Cursor>) -> impl Iterator<Item = PermittedSubject> {
        let applications =
            self.org.applications.range::<_, str>((Cursor::bound(from), Bound::Unbounded));
        applications.filter_map(|(id, _)| self.if_permitted(Subject::Application(id.as_str())))
    }

    /// Returns the decision for a store and its tills, if it is a permit.
    fn permit_of(&self, store: &Store) -> Option<Decision> {
        match &self.classes {
            Classes::None => None,
            Classes::All => Some(Reason::PermitOpen.into()),
            Classes::Some(classes) => {
                let class = store.group.as_ref().map(|group| (group, store.observe));
                classes.get(&class).copied().filter(|_| self.org.is_open(store))
            }
        }
    }

    /// Returns the stores that may do what is asked, from a code on, with the decisions.
    fn open_stores<'s>(&'s self, after: Bound<&'s str>) -> Rows<'s, (&'s Arc<Store>, Decision)> {
        let range = (after, Bound::Unbounded);
        let permitted = |store: &'s Arc<Store>| Some((store, self.permit_of(store)?));

        let sets: Vec<&OrdSet<StoreCode>> = match (&self.classes, &self.there) {
            (Classes::None, _) => return Box::new(std::iter::empty()),
            (_, Some(there)) => there.iter().collect(),
            // Explicit groups only: their lists are shorter than that of all stores.
            (Classes::Some(classes), None) if !classes.contains_key(&None) => {
                let mut groups: Vec<&GroupId> =
                    classes.keys().filter_map(|class| class.map(|(group, _)| group)).collect();
                groups.dedup();
                groups.into_iter().filter_map(|group| self.org.allocated.get(group)).collect()
            }
            (Classes::All | Classes::Some(_), None) => {
                return Box::new(
                    self.org
                        .stores
                        .range::<_, str>(range)
                        .filter_map(move |(_, store)| permitted(store)),
                );
            }
        };

        // All sets are sorted, and merging them keeps the order.
        let mut sets: Vec<_> =
            sets.into_iter().map(|set| set.range::<_, str>(range).peekable()).collect();
        let merged = std::iter::from_fn(move || {
            let first = sets.iter_mut().filter_map(|set| set.peek().copied()).min()?;
            sets.iter_mut().find_map(|set| set.next_if_eq(&first))
        });
        Box::new(merged.filter_map(|code| self.org.stores.get(code)).filter_map(permitted))
    }

    fn stores<'s>(
        &'s self,
        from: Option<&'s Cursor>,
    ) -> impl Iterator<Item = PermittedSubject> + 's {
        self.open_stores(Cursor::bound(from)).map(|(store, decision)| PermittedSubject {
            subject: format!("store:{}", store.code).into(),
            decision,
        })
    }

    fn tills<'s>(&'s self, from: Option<&'s Cursor>) -> Rows<'s, PermittedSubject> {
        let after = from.and_then(|cursor| cursor.id.rsplit_once('/'));
        let passed = move |till: &Till| {
            after.is_none_or(|last| (till.store.as_str(), till.code.as_str()) > last)
        };

        let row = |till: &Till, decision| PermittedSubject {
            subject: format!("till:{}/{}", till.store, till.code).into(),
            decision,
        };

        let to_all = matches!(self.classes, Classes::All);
        if to_all && self.there.is_none() {
            let from =
                after.and_then(|(store, till)| Some((store.parse().ok()?, till.parse().ok()?)));
            let from: Bound<(StoreCode, TillCode)> = from.map_or(Bound::Unbounded, Bound::Excluded);
            let tills = self
                .org
                .tills
                .range((from, Bound::Unbounded))
                .filter(move |(_, till)| passed(till));
            return Box::new(tills.map(move |(_, till)| row(till, Reason::PermitOpen.into())));
        }

        if self.there.is_none() && self.total(SubjectKind::Till) == 0 {
            return Box::new(std::iter::empty());
        }

        let bound = after.map_or(Bound::Unbounded, |(store, _)| Bound::Included(store));
        Box::new(self.open_stores(bound).flat_map(move |(store, decision)| {
            let tills = self
                .org
                .tills_of(&store.code)
                .filter(move |till| (till.active || to_all) && passed(till));
            tills.map(move |till| row(till, decision))
        }))
    }

    fn total(&self, kind: SubjectKind) -> u64 {
        let members = |classes: &BTreeMap<Option<(&GroupId, bool)>, Decision>,
                       count: fn(&bailiwick_model::state::Members) -> u64|
         -> u64 {
            let of = |class: &Option<(&GroupId, bool)>| {
                self.org.members.get(&class.map(|(group, observes)| (group.clone(), observes)))
            };
            classes.keys().filter_map(of).map(count).sum()
        };
        match (kind, &self.classes) {
            (SubjectKind::User, _) => self.users(None).count() as u64,
            (SubjectKind::Application, _) => self.applications(None).count() as u64,
            (SubjectKind::Store | SubjectKind::Till, Classes::None) => 0,
            (SubjectKind::Store, _) if self.there.is_some() => self.stores(None).count() as u64,
            (SubjectKind::Till, _) if self.there.is_some() => self.tills(None).count() as u64,
            (SubjectKind::Store, Classes::All) => self.org.stores.len() as u64,
            (SubjectKind::Till, Classes::All) => self.org.tills.len() as u64,
            (SubjectKind::Store, Classes::Some(classes)) => {
                members(classes, |members| members.stores_active)
            }
            (SubjectKind::Till, Classes::Some(classes)) => {
                members(classes, |members| members.tills_live)
            }
        }
    }
}
