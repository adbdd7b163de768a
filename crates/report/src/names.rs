//! Resolves what people type for a person or a place.
//!
//! The first of these that matches anything decides:
//!
//! 1. An ID or a code. A hidden or removed user's ID matches too, and then means nobody.
//! 2. What else a decision accepts: an external ID or an email address.
//! 3. A user's full name.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_decide::names;
use bailiwick_model::ids::{UserId, lower_store_case};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::name::fold;
use bailiwick_model::place::Place;
pub use bailiwick_model::report::names::{NameKind, describe_ambiguity};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

/// Looks up names for one viewer.
pub struct Resolver<'a> {
    state: &'a State,
    org: &'a OrgState,
    viewer: &'a Viewer,
    /// The users by folded name and address. Few lookups get as far as needing it.
    by_full_name: OnceCell<BTreeMap<String, Vec<&'a UserId>>>,
}

impl<'a> Resolver<'a> {
    pub fn new(state: &'a State, org: &'a OrgState, viewer: &'a Viewer) -> Self {
        Self { state, org, viewer, by_full_name: OnceCell::new() }
    }

    /// The first few objects that a name can mean and that the viewer sees, each as `KIND:ID`. The
    /// name may start with one of its kinds.
    pub fn meanings(&self, kind: NameKind, text: &str) -> Vec<String> {
        let text = text.trim();
        let typed = text.split_once(':').filter(|(prefix, _)| kind.prefixes().contains(prefix));
        let (prefixes, name) = match &typed {
            Some((prefix, name)) => (std::slice::from_ref(prefix), *name),
            None => (kind.prefixes(), text),
        };

        let ids = prefixes.iter().map(|prefix| lower_store_case(format!("{prefix}:{name}")));
        let mut found = Vec::from_iter(ids);
        found.retain(|id| self.is_taken(id));
        if found.is_empty() {
            found = self.by_other_identifier(prefixes, name);
        }

        // A script that asks whether the ID `sam` is free must not find someone who is called Sam.
        let is_bare_subject = kind == NameKind::Subject && typed.is_none();
        let may_be_full_name = is_bare_subject || name.parse::<UserId>().is_err();
        if found.is_empty() && prefixes.contains(&"user") && may_be_full_name {
            found = self.by_full_name(name);
        }
        found.into_iter().unique().filter(|id| self.is_visible(id)).take(EXAMPLES_MAX).collect()
    }

    /// Whether an object has this ID, or a removed user had it.
    fn is_taken(&self, id: &str) -> bool {
        let org = self.org;
        match id.split_once(':') {
            Some(("user", user)) => {
                org.users.contains_key(user) || org.user_tombstone(user).is_some()
            }
            Some(("application", application)) => org.applications.contains_key(application),
            _place => id.parse::<Place>().is_ok_and(|place| place.is_known(org)),
        }
    }

    fn by_other_identifier(&self, prefixes: &[&str], name: &str) -> Vec<String> {
        let mut found = Vec::new();
        if prefixes.contains(&"user") {
            found.extend(names::users(self.org, name));
        }
        if prefixes.contains(&"application") {
            found.extend(names::applications(self.org, name));
        }
        found.into_iter().flatten().map(|subject| subject.to_string()).collect()
    }

    /// A credential that can list nobody learns no names either.
    fn by_full_name(&self, name: &str) -> Vec<String> {
        if !self.viewer.sees_org(self.org.org.org.as_str()) {
            return Vec::new();
        }

        let all = self.by_full_name.get_or_init(|| users_by_full_name(self.org));
        all.get(&fold(name)).into_iter().flatten().map(|id| format!("user:{id}")).collect()
    }

    fn is_visible(&self, id: &str) -> bool {
        match Subject::parse(id) {
            Ok(Subject::User(user)) if !self.org.users.contains_key(user) => false,
            Ok(subject @ (Subject::User(_) | Subject::Application(_))) => {
                self.viewer.may_check(self.state, self.org.org.org.as_str(), subject, None)
            }
            _place => self.viewer.knows_place(self.state, id),
        }
    }
}

fn users_by_full_name(org: &OrgState) -> BTreeMap<String, Vec<&UserId>> {
    let mut all: BTreeMap<String, Vec<&UserId>> = BTreeMap::new();
    for user in org.users.values() {
        for name in user.more().email.as_deref().into_iter().chain([user.name.as_str()]) {
            all.entry(fold(name)).or_default().push(&user.id);
        }
    }
    all
}
