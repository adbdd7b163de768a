//! Names and ids (AG-9). New names are checked here, whether they come from a command, an undo or a
//! file. Names of bundles are unique among bundles of a kind, including the platform's, so that a
//! reference by id or name is never ambiguous.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::limits::CODE_CHARS_MAX;
use crate::model::ids::BadId;
use crate::model::name::{Name, confusable, fold, is_visible, lookup_keys};
use crate::model::object::GroupKind;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::platform::Platform;
use crate::model::state::{
    APPLICATION, CONTROL, EMAIL, GROUP, OrgState, ROLE, SET, State, USER_GROUP, shown_name,
    unique_name,
};
use crate::model::stored::{Delta, Stored};

/// The highest number at the end of an id.
const NUMBER_MAX: u32 = 99_999;

/// The bundles of one kind: an org's own and the platform's.
pub(super) struct Bundles<'a> {
    org: &'a OrgState,
    /// The kind, as in `state::SET`.
    kind: &'static str,
    /// Ids of the org's own.
    ids: Vec<&'a str>,
    /// The same by their folded texts, once that is asked for.
    folded: OnceCell<BTreeMap<String, Vec<&'a str>>>,
    /// Ids and names of the platform's.
    predefined: Vec<(&'a str, &'a str)>,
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
                    platform
                        .groups
                        .iter()
                        .map(|one| (one.id.as_str(), one.name.as_str()))
                        .collect(),
                )
            }
            // The platform has none of these kinds.
            USER_GROUP => (texts(org.user_groups.keys()), Vec::new()),
            APPLICATION => (texts(org.applications.keys()), Vec::new()),
            CONTROL => (
                texts(org.controls.keys()),
                platform.controls.iter().map(|one| (one.id.as_str(), one.name.as_str())).collect(),
            ),
            SET => (
                texts(org.sets.keys()),
                platform.sets.iter().map(|one| (one.id.as_str(), one.name.as_str())).collect(),
            ),
            ROLE => (
                texts(org.roles.keys()),
                platform.roles.iter().map(|one| (one.id.as_str(), one.name.as_str())).collect(),
            ),
            _no_bundle => (Vec::new(), Vec::new()),
        };
        Self { org, kind, ids, folded: OnceCell::new(), predefined }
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

    /// Returns another bundle with this name, with one that can't be told apart from it, or with
    /// this name as its id. Also returns which of them it is, `name` or `id`.
    fn taken(&self, name: &str, own: &str) -> Option<(&str, &'static str)> {
        let folded = fold(name);
        let named = self.org.confusable(self.kind, name).into_iter().map(|id| (&**id, "name"));
        let by_id = self.by_id(&folded).iter().map(|id| (*id, "id"));
        let predefined = self.predefined.iter().filter_map(|(id, of)| {
            let what = if confusable(of, name) {
                Some("name")
            } else {
                (fold(id) == folded).then_some("id")
            };
            Some((*id, what?))
        });
        named.chain(by_id).chain(predefined).find(|(id, _)| *id != own)
    }

    /// Creates the id of a new bundle: its name in lower case with dashes, and a number at the end
    /// if that id is taken or was removed.
    pub(super) fn id_for<T: std::str::FromStr<Err = BadId>>(
        &self,
        name: &Name,
    ) -> Result<T, Rejection> {
        let mut base = String::new();
        for c in fold(name.as_str()).chars() {
            if c.is_ascii_alphanumeric() {
                base.push(c);
            } else if !base.is_empty() && !base.ends_with('-') {
                base.push('-');
            }
        }
        let base: String = base.trim_end_matches('-').chars().take(CODE_CHARS_MAX - 6).collect();
        let base =
            if base.is_empty() { self.kind.trim_start_matches("access-").to_owned() } else { base };
        let own = name.folded();
        let taken = |id: &str| {
            let folded = fold(id);
            !self.by_id(&folded).is_empty()
                || self.predefined.iter().any(|(other, of)| {
                    other.eq_ignore_ascii_case(id) || (fold(of) == folded && folded != *own)
                })
                || (folded != *own && self.org.named(self.kind, id).is_some())
                || self.org.retired.contains_key(format!("{}:{id}", self.kind).as_str())
                || is_held(self.org, self.kind, id)
        };
        let numbered = |number: u32| format!("{base}-{number}");
        // The numbers are taken in their order, so the first free one is found by halving. It may
        // be another where some were left out.
        let (mut last_taken, mut free) = (1, 2);
        let id = if taken(&base) {
            while taken(&numbered(free)) {
                // A number has five digits at most, for which the base leaves room.
                if free > NUMBER_MAX / 2 {
                    let message = format!(
                        "cannot derive an ID from `{name}`, because too many {}s have used this \
                         name: choose another name",
                        self.kind
                    );
                    return Err(Rejection::new(RejectionCode::NameTaken, message));
                }
                (last_taken, free) = (free, free * 2);
            }
            while free - last_taken > 1 {
                let middle = last_taken.midpoint(free);
                if taken(&numbered(middle)) { last_taken = middle } else { free = middle }
            }
            numbered(free)
        } else {
            base
        };
        id.parse().map_err(|why: BadId| Rejection::new(RejectionCode::TextInvalid, why.to_string()))
    }
}

/// Returns whether somebody holds a bundle of this kind and id. Once the platform has dropped it,
/// it gives them nothing, and a new bundle of that id would.
fn is_held(org: &OrgState, kind: &str, id: &str) -> bool {
    match kind {
        SET => org.is_set_assigned(id),
        ROLE => org.role_users.contains_key(id) || org.role_applications.contains_key(id),
        CONTROL => org.control_groups.contains_key(id),
        _not_dropped => false,
    }
}

/// Checks that nobody has a bundle already that a plan creates: one that the platform has dropped.
pub(super) fn check_new(
    before: &OrgState,
    platform: &Platform,
    object: &Stored,
) -> Result<(), Rejection> {
    let (kind, id, is_there) = match object {
        Stored::Set(o) => (SET, o.id.as_str(), platform.set(o.id.as_str()).is_some()),
        Stored::Role(o) => (ROLE, o.id.as_str(), platform.role(o.id.as_str()).is_some()),
        Stored::Control(o) => (CONTROL, o.id.as_str(), platform.control(o.id.as_str()).is_some()),
        _never_dropped => return Ok(()),
    };
    if is_there || !is_held(before, kind, id) {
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
    let mut known = BTreeMap::new();
    for change in changes {
        let (Some(object), before) = (&change.after, change.before.as_ref()) else { continue };
        if let Some(name) = shown_name(object)
            .filter(|name| before.and_then(shown_name) != Some(name) && !is_visible(name.as_str()))
        {
            let message = format!(
                "the name of `{}` cannot be blank: `{}` has no visible characters",
                object.id(),
                name.as_str().escape_unicode()
            );
            return Err(Rejection::new(RejectionCode::NameRequired, message));
        }
        let Some((kind, id, name)) =
            unique_name(object).filter(|new| before.and_then(unique_name).as_ref() != Some(new))
        else {
            continue;
        };
        let Some(org) = object.org().and_then(|org| after.orgs.get(org)) else { continue };
        let bundles =
            known.entry((&org.org.org, kind)).or_insert_with(|| Bundles::new(after, org, kind));
        if let Some((other, what)) = bundles.taken(&name, &id) {
            return Err(taken(kind, other, what, &name));
        }
        // References find ids before names.
        if before.is_none()
            && let Some(other) = bundles.named(&id).filter(|other| **other != *id)
        {
            return Err(taken(kind, &other, "name", &id));
        }
    }
    Ok(())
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

/// Returns the rejection of a name or an e-mail address that another object has. `what` says as
/// what it has it: `name` or `id`.
pub(super) fn taken(kind: &str, other: &str, what: &str, name: &str) -> Rejection {
    if kind == EMAIL {
        // Whoever isn't shown that user must not learn of them like this.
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
            "{noun} `{other}` already has the {what} `{name}`, or one that looks the same: \
             choose another"
        ),
    )
}
