//! Finds subjects by the names that applications know them by: an ID, an external ID or an email
//! address. A subject can be found several times.

use std::borrow::Cow;

use bailiwick_model::ids::ObjectId;
use bailiwick_model::name::{confusable, search_form};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, external_id_of};
use bailiwick_model::stored::AttachmentKind;

const UUID_DIGITS: usize = 32;

pub fn users<'a>(org: &'a OrgState, name: &str) -> [Option<Subject<'a>>; 3] {
    if org.hides_namesake(name) {
        return [None; 3];
    }
    [
        org.users.get_key_value(name).map(|(id, _)| id.as_str()),
        org.attachments.user_with_external_id(name).map(|id| id.as_str()),
        name.contains('@').then(|| org.user_with_email(name)).flatten().map(|id| &**id),
    ]
    .map(|id| id.map(Subject::User))
}

pub fn applications<'a>(org: &'a OrgState, name: &str) -> [Option<Subject<'a>>; 3] {
    [
        org.applications.get_key_value(name).map(|(id, _)| id.as_str()),
        org.attachments.application_with_external_id(name).map(|id| id.as_str()),
        None,
    ]
    .map(|id| id.map(Subject::Application))
}

/// The subjects that a resource can mean by its creator or assignee: `user:NAME`,
/// `application:NAME`, or a user's name alone.
pub fn owners<'a>(org: &'a OrgState, name: &str) -> Vec<Subject<'a>> {
    let typed = match name.split_once(':') {
        Some(("user", name)) => users(org, name),
        Some(("application", name)) => applications(org, name),
        _untyped => [None; 3],
    };
    users(org, name).into_iter().chain(typed).flatten().collect()
}

/// Someone whom a request names, such as the creator or the assignee of an instance.
pub(super) struct Owner<'a> {
    /// The name for a request's context. It is empty unless exactly one subject is meant.
    pub name: Cow<'a, str>,
    /// `None` if the name cannot be looked up.
    lookup: Option<Lookup<'a>>,
}

struct Lookup<'a> {
    org: &'a OrgState,
    given: Cow<'a, str>,
    /// The subjects that have exactly this name.
    subjects: Vec<Subject<'a>>,
}

impl<'a> Owner<'a> {
    pub fn new(org: Option<&'a OrgState>, given: Cow<'a, str>) -> Self {
        let unknown = Self { name: "".into(), lookup: None };
        let Some(org) = org.filter(|_| !given.trim().is_empty()) else { return unknown };
        let subjects = owners(org, &given);
        if org.may_lack_name(&given, !subjects.is_empty()) {
            return unknown;
        }

        let name = match unique(subjects.iter().copied()) {
            Some(Subject::User(id)) if !id.contains(':') => id.into(),
            Some(subject) => subject.to_string().into(),
            None => "".into(),
        };
        Self { name, lookup: Some(Lookup { org, given, subjects }) }
    }

    /// Whether the owner is this subject. A name that nobody has, such as a leaver's, is not the
    /// subject's. There is no answer for one that the subject shares with someone else, or that
    /// only resembles one of the subject's names.
    pub fn is(&self, subject: Subject<'_>) -> Option<bool> {
        let lookup = self.lookup.as_ref()?;
        if lookup.subjects.contains(&subject) {
            return (!self.name.is_empty()).then_some(true);
        }
        (!lookup.resembles(subject)).then_some(false)
    }
}

impl Lookup<'_> {
    fn resembles(&self, subject: Subject<'_>) -> bool {
        let given = spellings(&self.given);
        let names = self.names_of(subject);
        let mut own = names.into_iter().flat_map(spellings);

        own.any(|own| given.iter().any(|given| look_alike(given, &own)))
    }

    fn names_of<'a>(&'a self, subject: Subject<'a>) -> Vec<&'a str> {
        let code = self.org.org.org.clone();
        let (mut names, target) = match subject {
            Subject::User(id) => {
                let Ok(user) = id.parse() else { return Vec::new() };
                let names = Vec::from_iter([id].into_iter().chain(self.address_of(id)));
                (names, ObjectId::User(code, user))
            }
            Subject::Application(id) => {
                let Some(application) = self.org.applications.get(id) else { return Vec::new() };
                (vec![application.id.as_str()], ObjectId::Application(code, application.id.clone()))
            }
            _other => return Vec::new(),
        };

        let attached = [AttachmentKind::ExternalId, AttachmentKind::Link]
            .map(|kind| self.org.attachments.get(&target, kind).and_then(external_id_of));
        names.extend(attached.into_iter().flatten().map(|id| id.as_str()));
        names
    }

    /// A user's address counts only if nobody has the given name. A follower may have no
    /// addresses, and must not permit more than the cluster.
    fn address_of(&self, user: &str) -> Option<&str> {
        if !self.subjects.is_empty() {
            return None;
        }
        self.org.users.get(user)?.more().email.as_deref()
    }
}

/// A name's normal form, and that of its part after a type or a domain, as in `user:kit` and
/// `SHOP\kit`.
fn spellings(name: &str) -> Vec<String> {
    let whole = search_form(name);
    let bare = whole.rsplit_once([':', '\\']).map(|(_, bare)| normal_form(bare.trim()));
    [normal_form(&whole)].into_iter().chain(bare).collect()
}

/// Removes what a conversion to a number or to a UUID would add or drop.
fn normal_form(name: &str) -> String {
    let (integer, fraction) = name.split_once('.').unwrap_or((name, ""));
    let is_number = integer.bytes().all(|byte| byte.is_ascii_digit())
        && fraction.bytes().all(|byte| byte == b'0');
    if is_number {
        return integer.trim_start_matches('0').to_owned();
    }

    if name.len() < UUID_DIGITS {
        return name.to_owned();
    }
    let digits = name.replace(['-', '{', '}'], "");
    let is_uuid = digits.len() == UUID_DIGITS && digits.bytes().all(|it| it.is_ascii_hexdigit());
    if is_uuid { digits } else { name.to_owned() }
}

/// ASCII names, which are the usual ones, need no tables of confusable letters.
fn look_alike(left: &str, right: &str) -> bool {
    if left.is_ascii() && right.is_ascii() { left == right } else { confusable(left, right) }
}

/// Planning keeps names apart, but an external ID can still equal another user's address in a
/// different case. Preferring either subject would give its access to the other.
pub fn unique<'a>(mut subjects: impl Iterator<Item = Subject<'a>>) -> Option<Subject<'a>> {
    let first = subjects.next()?;
    subjects.all(|other| other == first).then_some(first)
}
