//! Random small states and requests for property tests. Codes come from short lists, so that
//! objects often refer to each other, and sometimes to one that doesn't exist.

use std::sync::Arc;

use bailiwick_policy::access::{Class, Grant, Level, Levels, Narrow};
use bailiwick_policy::decide::request::{Request, Subject};
use bailiwick_policy::ids::*;
use bailiwick_policy::object::*;
use bailiwick_policy::path::template;
use bailiwick_policy::state::State;
use bailiwick_policy::stored::{Delta, Stored};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

mod people;
mod rules;
pub use people::*;
pub use rules::*;

pub const ORGS: [&str; 2] = ["acme", "beta"];
pub const STORES: [&str; 5] =
    ["north-1", "north-2", "s", "1158", "a.very_long-store.code-of-exactly-fifty-characters"];
pub const TILLS: [&str; 4] =
    ["t1", "T2", "9", "a-till-with-a-code-that-does-not-fit-sixteen-bytes"];
pub const GROUPS: [&str; 4] = ["POS", "Instore", "Admin", "custom"];
pub const RESOURCES: [&str; 4] = ["Customer", "Points", "User groups", "User Groups"];
pub const METHODS: [&str; 7] = ["GET", "POST", "HEAD", "OPTIONS", "DELETE", "PURGE", "BREW"];
/// `aaaaaaaa` fills a word of the matcher, and `aaaaaaaab` starts the next.
pub const LITERALS: [&str; 9] =
    ["a", "b", "customers", "aaaaaaaa", "aaaaaaaab", "aaaaaaaac", "A", "a.b", "é%20b"];

/// An org with these fields, and the others empty.
pub fn org(code: &str, active: bool, default: Option<&str>) -> Stored {
    Stored::Org(Arc::new(Org {
        org: code.parse().unwrap(),
        name: code.parse().unwrap(),
        active,
        default_group: default.map(|group| group.parse().unwrap()),
        meta: Meta::default(),
        default_observe: false,
    }))
}

pub fn store(org: &str, code: &str, active: bool, group: Option<&str>) -> Stored {
    Stored::Store(Arc::new(Store {
        org: org.parse().unwrap(),
        code: code.parse().unwrap(),
        name: code.parse().unwrap(),
        zone: None,
        concept: None,
        active,
        group: group.map(|group| group.parse().unwrap()),
        details: None,
        meta: Meta::default(),
        observe: false,
    }))
}

pub fn till(org: &str, store: &str, code: &str, active: bool) -> Stored {
    Stored::Till(Arc::new(Till {
        org: org.parse().unwrap(),
        store: store.parse().unwrap(),
        code: code.parse().unwrap(),
        name: None,
        active,
        meta: Meta::default(),
    }))
}

pub fn resource(org: &str, id: &str) -> Stored {
    let description = Arc::from("");
    Stored::Resource(Arc::new(Resource {
        org: org.parse().unwrap(),
        id: id.parse().unwrap(),
        description,
        meta: Meta::default(),
    }))
}

pub fn endpoint(
    org: &str,
    method: &str,
    path: &str,
    resource: Option<&str>,
    class: Class,
    level: Level,
) -> Stored {
    let template = template(path).expect("a template");
    Stored::Endpoint(Arc::new(Endpoint {
        org: org.parse().unwrap(),
        id: format!("{method} {}", template.canonical).parse().unwrap(),
        method: method.into(),
        template: template.shown.into(),
        matchable: template.matchable,
        name: None,
        resource: resource.map(|resource| resource.parse().unwrap()),
        class,
        level,
        meta: Meta::default(),
        routes: None,
    }))
}

pub fn group(
    org: &str,
    id: &str,
    active: bool,
    wildcard: bool,
    grants: &[(&str, Class, Levels)],
) -> Stored {
    let mut grants: Vec<Grant> = grants
        .iter()
        .filter(|(.., levels)| !levels.is_empty())
        .map(|(resource, class, levels)| Grant {
            resource: resource.parse().unwrap(),
            class: *class,
            levels: *levels,
            narrow: None,
        })
        .collect();
    grants.sort_by(|left, right| (&left.resource, left.class).cmp(&(&right.resource, right.class)));
    grants.dedup_by(|left, right| (&left.resource, left.class) == (&right.resource, right.class));
    Stored::Group(Arc::new(Group {
        org: org.parse().unwrap(),
        id: id.parse().unwrap(),
        name: id.parse().unwrap(),
        description: "".into(),
        kind: if id == "custom" { GroupKind::Custom } else { GroupKind::BuiltIn },
        active,
        wildcard,
        grants: Arc::new(grants),
        meta: Meta::default(),
    }))
}

/// The same org or store, which only observes its access group.
pub fn observing(mut object: Stored) -> Stored {
    match &mut object {
        Stored::Org(org) => Arc::make_mut(org).default_observe = org.default_group.is_some(),
        Stored::Store(store) => Arc::make_mut(store).observe = store.group.is_some(),
        _other => {}
    }
    object
}

/// The same group with its cells narrowed, one for each item of `narrows`.
pub fn narrowing(mut object: Stored, narrows: &[Option<Narrow>]) -> Stored {
    if let Stored::Group(group) = &mut object {
        let group = Arc::make_mut(group);
        for (cell, narrow) in Arc::make_mut(&mut group.grants).iter_mut().zip(narrows) {
            cell.narrow = narrow.clone().map(Narrow::in_order);
        }
    }
    object
}

/// In some cases narrows a cell to some endpoints, or excludes them. The endpoints often exist.
fn narrow() -> impl Strategy<Value = Option<Narrow>> {
    let endpoint = (method(), path_template()).prop_map(|(method, path)| {
        let template = template(&path).expect("a template");
        format!("{method} {}", template.canonical).parse::<EndpointId>().unwrap()
    });
    let named = (prop::bool::ANY, vec(endpoint, 1..4))
        .prop_map(|(only, ids)| if only { Narrow::Only(ids) } else { Narrow::Except(ids) });
    option::weighted(0.4, named)
}

fn levels() -> impl Strategy<Value = Levels> {
    (0u8..4).prop_map(Levels::from_bits_truncate)
}

fn class() -> impl Strategy<Value = Class> {
    select(&Class::ALL[..])
}

fn method() -> impl Strategy<Value = &'static str> {
    prop_oneof![select(&METHODS[..2]), select(&METHODS[..])]
}

/// Mostly true: an inactive object hides everything behind it.
fn active() -> impl Strategy<Value = bool> {
    prop::bool::weighted(0.85)
}

/// A path template, sometimes an odd one.
pub fn path_template() -> impl Strategy<Value = String> {
    let segment = prop_oneof![
        12 => select(&LITERALS[..]),
        12 => Just("{id}"),
        3 => select(&["{id}:b", "{id}:B", "{id}:b:b", "a{id}", "{from}-{to}"][..]),
        2 => Just("{unbalanced"),
        2 => Just(""),
    ];
    let tail = prop_oneof![8 => Just(""), 1 => Just("/{rest+}")];
    (vec(segment, 0..3), tail).prop_map(|(segments, tail)| format!("/{}{tail}", segments.join("/")))
}

/// Any object that a decision could read, and a zone that none does.
pub fn object() -> impl Strategy<Value = Stored> {
    let of = || select(&ORGS[..]);
    prop_oneof![
        1 => (of(), active(), option::of(select(&GROUPS[..]))).prop_map(|(o, a, g)| org(o, a, g)),
        1 => (of(), active(), option::of(select(&GROUPS[..]))).prop_map(|(o, a, g)| observing(org(o, a, g))),
        2 => (of(), select(&STORES[..]), active(), option::of(select(&GROUPS[..])))
            .prop_map(|(o, s, a, g)| observing(store(o, s, a, g))),
        2 => (of(), select(&GROUPS[..]), vec((select(&RESOURCES[..]), class(), levels()), 0..9), vec(narrow(), 0..9))
            .prop_map(|(o, g, grants, narrows)| narrowing(group(o, g, true, false, &grants), &narrows)),
        5 => (of(), select(&STORES[..]), active(), option::of(select(&GROUPS[..])))
            .prop_map(|(o, s, a, g)| store(o, s, a, g)),
        5 => (of(), select(&STORES[..]), select(&TILLS[..]), active()).prop_map(|(o, s, t, a)| till(o, s, t, a)),
        3 => (of(), select(&RESOURCES[..])).prop_map(|(o, r)| resource(o, r)),
        6 => (of(), method(), path_template(), option::of(select(&RESOURCES[..])), class(), prop::bool::ANY)
            .prop_map(|(o, m, t, r, c, read)| {
                endpoint(o, m, &t, r, c, if read { Level::Read } else { Level::Write })
            }),
        3 => (of(), select(&GROUPS[..]), active(), prop::bool::weighted(0.1),
              vec((select(&RESOURCES[..]), class(), levels()), 0..9))
            .prop_map(|(o, g, a, w, grants)| group(o, g, a, w, &grants)),
    ]
}

/// A step of a random history.
#[derive(Clone, Debug)]
pub enum Act {
    Put(Stored),
    Remove(ObjectId),
}

pub fn act() -> impl Strategy<Value = Act> {
    let any = || prop_oneof![8 => object(), 8 => people_object(), 3 => version_4_object(), 1 => group_sets(), 1 => clock(), 1 => platform()];
    prop_oneof![4 => any().prop_map(Act::Put), 1 => any().prop_map(|object| Act::Remove(object.id()))]
}

/// Applies steps to a state, and returns the resulting changes. A step that needs a missing org or
/// object is left out.
pub fn play(state: &mut State, acts: &[Act]) -> Vec<Delta> {
    let mut changes = Vec::new();
    for act in acts {
        let change = match act {
            Act::Put(object)
                if !matches!(object, Stored::Org(_))
                    && object.org().is_some_and(|org| !state.orgs.contains_key(org)) =>
            {
                continue;
            }
            Act::Put(object) => {
                Delta { before: state.get(&object.id()), after: Some(object.clone()) }
            }
            Act::Remove(id) => match state.get(id) {
                Some(before) => Delta { before: Some(before), after: None },
                None => continue,
            },
        };
        state.apply(&change);
        changes.push(change);
    }
    changes
}

/// A state that has both orgs, and maybe much else.
pub fn state() -> impl Strategy<Value = State> {
    (state_with_direct_sets(), vec(version_4_object(), 0..20))
        .prop_map(|(state, objects)| with_version_4(inheriting(state, &["bob"]), objects))
}

/// Like [`state`], but without inherited permission sets and objects of cluster version 4.
pub fn state_with_direct_sets() -> impl Strategy<Value = State> {
    (vec(object(), 0..120), option::of((platform(), clock(), vec(people_object(), 0..80))))
        .prop_map(|(objects, people)| {
            let mut state = State::default();
            let people =
                people.map(|(platform, clock, people)| [platform, clock].into_iter().chain(people));
            let resources = RESOURCES.iter().flat_map(|id| ORGS.map(|of| resource(of, id)));
            let orgs = ORGS.map(|code| org(code, true, Some("POS")));
            for object in
                orgs.into_iter().chain(resources).chain(objects).chain(people.into_iter().flatten())
            {
                state.put(&object);
            }
            state
        })
}

/// A state with a catalogue, places and users, whose permission sets are all assigned directly.
pub fn staffed() -> impl Strategy<Value = State> {
    (platform(), clock(), vec(people_object(), 60..120)).prop_map(|(platform, clock, people)| {
        let mut state = State::default();
        let orgs = ORGS.map(|code| org(code, true, None));
        let sites = ORGS.into_iter().flat_map(sites);
        for object in orgs.into_iter().chain([platform, clock]).chain(sites).chain(people) {
            state.put(&object);
        }
        state
    })
}

/// The path of a request: well formed more often than not.
pub fn path() -> impl Strategy<Value = String> {
    let segment = prop_oneof![
        24 => select(&LITERALS[..6]).prop_map(str::to_owned),
        4 => "[a-c%{}é]{0,10}",
        4 => select(&["%61", "%61a", "customer%73", "%C3%A9%20b", "%2e%2e", ".", "..", "", "%2F", "%00", "%", "%ff", "...", "a?b", "?"][..])
            .prop_map(str::to_owned),
        4 => "[abAB]{1,2}[;:.-][abAB]{0,2}",
        4 => "(a|A|b|%61|%2561)(;x|%3Bx|%253Bx|%5Cb|%5C|%20|\\.|\\.b|:b|%3Ab|-b){0,2}",
    ];
    (vec(segment, 0..3), prop::bool::weighted(0.1), prop::bool::weighted(0.95)).prop_map(
        |(segments, tail, head)| {
            format!(
                "{}{}{}",
                if head { "/" } else { "" },
                segments.join("/"),
                if tail { "/" } else { "" }
            )
        },
    )
}

/// A request that owns its text.
#[derive(Clone, Debug)]
pub struct Question {
    pub org: &'static str,
    pub subject: String,
    pub method: &'static str,
    pub path: String,
}

impl Question {
    pub fn request(&self) -> Request<'_> {
        let subject = match self.subject.split_once(':') {
            Some(("store", id)) => Subject::Store(id),
            _ => Subject::Till(self.subject.trim_start_matches("till:")),
        };
        Request::call(self.org, subject, self.method, &self.path)
    }
}

/// Every subject that a state may have, and some invalid ones.
pub fn subjects() -> Vec<String> {
    let mut subjects: Vec<String> = [
        "store:nobody",
        "store:",
        "store:north-1/t1",
        "till:north-1",
        "till:",
        "till:/",
        "till:a/b/t1",
        "till:/t1",
    ]
    .map(str::to_owned)
    .into();
    for store in STORES {
        subjects.push(format!("store:{store}"));
        subjects.push(format!("till:{store}/"));
        subjects.extend(TILLS.map(|till| format!("till:{store}/{till}")));
    }
    subjects
}

pub fn question() -> impl Strategy<Value = Question> {
    let org = prop_oneof![12 => select(&ORGS[..]), 1 => Just("nobody")];
    (org, select(subjects()), method(), path()).prop_map(|(org, subject, method, path)| Question {
        org,
        subject,
        method,
        path,
    })
}
