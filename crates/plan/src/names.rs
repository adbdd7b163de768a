//! Names and ids (AG-9). New names are checked here, whether they come from a command, an undo or a
//! file. Names of bundles are unique among bundles of a kind, including the platform's, so that a
//! reference by id or name is never ambiguous.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::ids::BadId;
use bailiwick_model::limits::CODE_CHARS_MAX;
use bailiwick_model::name::{Name, confusable, fold, is_visible, lookup_keys, slug};
use bailiwick_model::object::{Delta, GroupKind, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::platform::Platform;
use bailiwick_model::state::{
    APPLICATION, CONTROL, EMAIL, GROUP, OrgState, ROLE, SET, State, USER_GROUP, shown_name,
    unique_name,
};

/// The highest number at the end of an id.
const NUMBER_MAX: u32 = 99_999;

/// The bundles of one kind: an org's own and the platform's.
pub(super) struct Bundles<'a> {
    org: &'a OrgState,
    /// The kind, as in `state::SET`.
    kind: &'static str,
    /// Ids of the org's own.
    ids: Vec<&'a str>,
    /// Those ids by their folded form. Built on first use.
    folded: OnceCell<BTreeMap<String, Vec<&'a str>>>,
    /// Ids and names of the platform's.
    predefined: Vec<(&'a str, &'a str)>,
    /// Version 1 dropped the letters outside ASCII from a new ID.
    replays_version_1: bool,
}

/// Finds the ID of a bundle by its ID or name, as commands do. `kind` is as in `state::SET`.
pub fn find_bundle(
    state: &State,
    org: &OrgState,
    kind: &'static str,
    reference: &str,
) -> Option<String> {
    Bundles::new(state, org, kind).find(reference)
}

fn texts<'a, T: AsRef<str> + 'a>(ids: impl Iterator<Item = &'a T>) -> Vec<&'a str> {
    ids.map(AsRef::as_ref).collect()
}

impl<'a> Bundles<'a> {
    pub(super) fn new(state: &'a State, org: &'a OrgState, kind: &'static str) -> Self {
        let platform = &state.platform;
        let (ids, predefined) = match kind {
            GROUP => {
                let custom = org.groups.values().filter(|group| group.kind == GroupKind::Custom);
                (
                    texts(custom.map(|group| &group.id)),
                    platform.groups.iter().map(|it| (it.id.as_str(), it.name.as_str())).collect(),
                )
            }
            // The platform has none of these kinds.
            USER_GROUP => (texts(org.user_groups.keys()), Vec::new()),
            APPLICATION => (texts(org.applications.keys()), Vec::new()),
            CONTROL => (
                texts(org.controls.keys()),
                platform.controls.iter().map(|it| (it.id.as_str(), it.name.as_str())).collect(),
            ),
            SET => (
                texts(org.sets.keys()),
                platform.sets.iter().map(|it| (it.id.as_str(), it.name.as_str())).collect(),
            ),
            ROLE => (
                texts(org.roles.keys()),
                platform.roles.iter().map(|it| (it.id.as_str(), it.name.as_str())).collect(),
            ),
            _no_bundle => (Vec::new(), Vec::new()),
        };
        let replays_version_1 = state.replays_version_1();
        Self { org, kind, ids, folded: OnceCell::new(), predefined, replays_version_1 }
    }

    /// The ids of the org's own bundles that are equal when folded.
    fn by_id(&self, folded: &str) -> &[&'a str] {
        let by_text = || {
            let mut all: BTreeMap<String, Vec<&str>> = BTreeMap::new();
            self.ids.iter().for_each(|id| all.entry(fold(id)).or_default().push(id));
            all
        };
        self.folded.get_or_init(by_text).get(folded).map_or(&[], Vec::as_slice)
    }

    /// Finds a bundle's id by a reference. Ids come before names, and the org's own names before
    /// the platform's.
    pub(super) fn find(&self, reference: &str) -> Option<String> {
        let by_id = self
            .ids
            .iter()
            .chain(self.predefined.iter().map(|(id, _)| id))
            .find(|id| **id == reference);
        by_id.map(|id| (*id).to_owned()).or_else(|| self.named(reference))
    }

    /// Finds a bundle's id by its name.
    fn named(&self, name: &str) -> Option<String> {
        let folded = fold(name);
        let predefined = || {
            self.predefined
                .iter()
                .find(|(_, name)| fold(name) == folded)
                .map(|(id, _)| (*id).to_owned())
        };
        self.org.named(self.kind, name).map(|id| id.to_string()).or_else(predefined)
    }

    /// Returns whether a bundle of the org has this id or this name, as its id or as its name. The
    /// platform's don't count.
    pub(super) fn is_own(&self, id: &str, name: &str) -> bool {
        // The org has copies of the platform's access groups.
        let is_name = |text: &str| {
            self.org.named(self.kind, text).is_some_and(|id| self.ids.contains(&&**id))
        };
        self.by_id(&fold(id)).contains(&id)
            || !self.by_id(&fold(name)).is_empty()
            || is_name(id)
            || is_name(name)
    }

    /// Finds another bundle whose name looks like this one, or whose id is this name. Returns its
    /// id, and which of the two fields conflicts: `name` or `id`.
    fn find_conflict(&self, name: &str, own_id: &str) -> Option<(&str, &'static str)> {
        let folded = fold(name);
        let by_name = self.org.confusable(self.kind, name).into_iter().map(|id| (&**id, "name"));
        let by_id = self.by_id(&folded).iter().map(|id| (*id, "id"));
        let predefined = self.predefined.iter().filter_map(|(id, other_name)| {
            let field = if confusable(other_name, name) {
                Some("name")
            } else {
                (fold(id) == folded).then_some("id")
            };
            Some((*id, field?))
        });
        by_name.chain(by_id).chain(predefined).find(|(id, _)| *id != own_id)
    }

    /// Creates the id of a new bundle: its name in lower case with dashes, and a number at the end
    /// if that id is taken or was removed.
    pub(super) fn id_for<T: std::str::FromStr<Err = BadId>>(
        &self,
        name: &Name,
    ) -> Result<T, Rejection> {
        let base = self.base_id(name);
        let folded_name = name.folded();
        let is_taken = |id: &str| self.is_id_taken(id, &folded_name);

        let id = if !is_taken(&base) {
            base
        } else if let Some(number) = free_number(|number| is_taken(&format!("{base}-{number}"))) {
            format!("{base}-{number}")
        } else {
            let message = format!(
                "cannot derive an ID from `{name}`, because too many {}s have used this name: \
                 choose another name",
                self.kind
            );
            return Err(Rejection::new(RejectionCode::NameTaken, message));
        };
        id.parse().map_err(|why: BadId| Rejection::new(RejectionCode::TextInvalid, why.to_string()))
    }

    /// A name in lower case with dashes, or the kind if it has no letters or digits.
    fn base_id(&self, name: &Name) -> String {
        let mut base = if self.replays_version_1 {
            slug(&fold(name.as_str()).replace(|c: char| !c.is_ascii(), " "))
        } else {
            slug(name.as_str())
        };

        // Leave room for a dash and a number of five digits.
        base.truncate(CODE_CHARS_MAX - 6);
        if base.is_empty() { self.kind.trim_start_matches("access-").to_owned() } else { base }
    }

    /// Whether a new bundle cannot have an id: it is the id or the name of another bundle, is
    /// retired, or is still assigned. A conflict with the new bundle's own name is left to
    /// [`check`], which rejects that name.
    fn is_id_taken(&self, id: &str, folded_name: &str) -> bool {
        let folded = fold(id);
        let is_own_name = folded == folded_name;
        !self.by_id(&folded).is_empty()
            || self.predefined.iter().any(|(other_id, other_name)| {
                other_id.eq_ignore_ascii_case(id) || (fold(other_name) == folded && !is_own_name)
            })
            || (!is_own_name && self.org.named(self.kind, id).is_some())
            || self.org.retired.contains_key(format!("{}:{id}", self.kind).as_str())
            || is_held(self.org, self.kind, id)
    }
}

/// Finds a free number from 2 on, by doubling and then bisecting. Numbers are normally taken in
/// order, so this is the first free one unless there are gaps. Gives up before `NUMBER_MAX`.
fn free_number(is_taken: impl Fn(u32) -> bool) -> Option<u32> {
    let mut last_taken: u32 = 1;
    let mut free = 2;
    while is_taken(free) {
        if free > NUMBER_MAX / 2 {
            return None;
        }
        last_taken = free;
        free *= 2;
    }

    while free - last_taken > 1 {
        let middle = last_taken.midpoint(free);
        if is_taken(middle) { last_taken = middle } else { free = middle }
    }
    Some(free)
}

/// Returns whether somebody holds a bundle of this kind and id. A bundle that the platform has
/// dropped grants its holders nothing, but a new bundle with its id would.
fn is_held(org: &OrgState, kind: &str, id: &str) -> bool {
    match kind {
        SET => org.is_set_assigned(id),
        ROLE => org.role_users.contains_key(id) || org.role_applications.contains_key(id),
        CONTROL => org.control_groups.contains_key(id),
        _not_dropped => false,
    }
}

/// Rejects a new bundle with the id of one that the platform has dropped, but that is still held.
pub(super) fn check_new(
    before: &OrgState,
    platform: &Platform,
    object: &Object,
) -> Result<(), Rejection> {
    let (kind, id, is_predefined) = match object {
        Object::Set(o) => (SET, o.id.as_str(), platform.set(o.id.as_str()).is_some()),
        Object::Role(o) => (ROLE, o.id.as_str(), platform.role(o.id.as_str()).is_some()),
        Object::Control(o) => (CONTROL, o.id.as_str(), platform.control(o.id.as_str()).is_some()),
        _never_dropped => return Ok(()),
    };
    if is_predefined || !is_held(before, kind, id) {
        return Ok(());
    }

    let noun = kind.replace('-', " ");
    let message = format!(
        "the platform has dropped {noun} `{id}`, but it is still assigned, and its holders would \
         receive the new one: remove those assignments first, or choose another ID"
    );
    Err(Rejection::new(RejectionCode::NameTaken, message))
}

/// Checks the new names in a plan. Unchanged names are not checked, since they may be older than
/// these rules.
pub(super) fn check(after: &State, changes: &[Delta]) -> Result<(), Rejection> {
    let mut bundles_by_kind = BTreeMap::new();
    for change in changes {
        let Some(object) = &change.after else { continue };
        let before = change.before.as_ref();
        check_not_blank(before, object)?;

        let Some((kind, id, name)) =
            unique_name(object).filter(|new| before.and_then(unique_name).as_ref() != Some(new))
        else {
            continue;
        };
        let Some(org) = object.org().and_then(|org| after.orgs.get(org)) else { continue };
        let bundles = bundles_by_kind
            .entry((&org.org.org, kind))
            .or_insert_with(|| Bundles::new(after, org, kind));

        if let Some((other, field)) = bundles.find_conflict(&name, &id) {
            return Err(taken(kind, other, field, &name));
        }
        // References match ids before names, so a new id must not be another bundle's name.
        if before.is_none()
            && let Some(other) = bundles.named(&id).filter(|other| **other != *id)
        {
            return Err(taken(kind, &other, "name", &id));
        }
    }
    Ok(())
}

fn check_not_blank(before: Option<&Object>, object: &Object) -> Result<(), Rejection> {
    let Some(name) = shown_name(object) else { return Ok(()) };
    if before.and_then(shown_name) == Some(name) || is_visible(name.as_str()) {
        return Ok(());
    }

    let message = format!(
        "the name of `{}` cannot be blank: `{}` has no visible characters",
        object.id(),
        name.as_str().escape_unicode()
    );
    Err(Rejection::new(RejectionCode::NameRequired, message))
}

/// Names that the state does not index, by their lookup keys.
pub(super) struct KnownNames<'a>(BTreeMap<String, BTreeSet<&'a str>>);

impl<'a> KnownNames<'a> {
    pub(super) fn new(names: impl Iterator<Item = &'a str>) -> Self {
        let mut by_key: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for name in names {
            for key in lookup_keys(name) {
                by_key.entry(key).or_default().insert(name);
            }
        }
        Self(by_key)
    }

    /// Finds a name that a new one imitates with letters of another script or with invisible
    /// characters. A name that differs only in letter case does not count.
    pub(super) fn imitated_by(&self, name: &str) -> Option<&'a str> {
        let keys = lookup_keys(name);
        let mut similar = keys.iter().filter_map(|key| self.0.get(key)).flatten().copied();
        similar.find(|other| other.to_lowercase() != name.to_lowercase() && confusable(name, other))
    }
}

/// Returns the rejection of a name or an email address that another object has. `field` is the
/// other object's field that conflicts: `name` or `id`.
pub(super) fn taken(kind: &str, other: &str, field: &str, name: &str) -> Rejection {
    if kind == EMAIL {
        // The message does not name the other user, whom the actor may not see.
        return Rejection::new(
            RejectionCode::EmailTaken,
            format!(
                "another user already has the email address `{name}`, or one that looks the \
                 same: choose another"
            ),
        );
    }

    let noun = kind.replace('-', " ");
    Rejection::new(
        RejectionCode::NameTaken,
        format!(
            "{noun} `{other}` already has the {field} `{name}`, or one that looks the same: \
             choose another"
        ),
    )
}
