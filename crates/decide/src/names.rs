//! Finds subjects by the names that applications know them by: an ID, an external ID or an email
//! address. A subject can be found several times.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use bailiwick_model::ids::{ExternalId, ObjectId};
use bailiwick_model::name::{confusable, unaccented};
use bailiwick_model::object::{AttachmentKind, User};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, external_id_of};

const UUID_DIGITS: usize = 32;

pub fn users<'a>(org: &'a OrgState, name: &str) -> [Option<Subject<'a>>; 3] {
    if org.hides_namesake(name) {
        return [None; 3];
    }
    [
        org.users.get_key_value(name).map(|(id, _)| id.as_str()),
        org.user_by_external_id(name).map(|id| id.as_str()),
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

/// The names of a user apart from their ID.
pub(crate) fn aliases<'a>(org: &'a OrgState, user: &User) -> impl Iterator<Item = Arc<str>> + 'a {
    let target = ObjectId::User(user.org.clone(), user.id.clone());
    let external = external_ids(org, &target).map(|id| id.clone().into());

    user.more().email.clone().into_iter().chain(external)
}

fn external_ids<'a>(
    org: &'a OrgState,
    target: &ObjectId,
) -> impl Iterator<Item = &'a ExternalId> + use<'a> {
    let attached = [AttachmentKind::ExternalId, AttachmentKind::Link]
        .map(|kind| org.attachments.get(target, kind).and_then(external_id_of));
    attached.into_iter().flatten()
}

/// Someone whom a request names, such as the creator or the assignee of an instance. The name is
/// looked up only if that is necessary.
pub(super) struct Owner<'a> {
    /// `None` if there is nothing to look up.
    org: Option<&'a OrgState>,
    given: Cow<'a, str>,
    lookup: OnceLock<Option<Lookup>>,
}

struct Lookup {
    /// The users and the applications that have exactly this name.
    users: Vec<String>,
    applications: Vec<String>,
    /// Empty unless exactly one subject is meant.
    name: String,
}

impl<'a> Owner<'a> {
    pub fn new(org: Option<&'a OrgState>, given: Cow<'a, str>) -> Self {
        Self { org: org.filter(|_| !given.trim().is_empty()), given, lookup: OnceLock::new() }
    }

    /// The name for a request's context. It is empty unless exactly one subject is meant.
    pub fn name(&self) -> &str {
        self.lookup().map_or("", |lookup| &lookup.name)
    }

    /// Whether the owner is this subject. A name that nobody has, such as a leaver's, is not the
    /// subject's. There is no answer for one that the subject shares with someone else, or that
    /// only resembles one of the subject's names.
    pub fn is(&self, subject: Subject<'_>) -> Option<bool> {
        let lookup = self.lookup()?;
        if lookup.includes(subject) {
            return (!lookup.name.is_empty()).then_some(true);
        }
        (!lookup.resembles(self.org?, &self.given, subject)).then_some(false)
    }

    /// Whether a comparison with a user's ID and [`aliases`] shows that the owner is someone else.
    /// Only ASCII names are compared, because others have more ways to look alike.
    pub fn is_unlike(&self, id: &str, aliases: &[Arc<str>]) -> bool {
        let is_comparable = self
            .org
            .is_some_and(|org| self.given.is_ascii() && !org.may_lack_name(&self.given, false));
        let mut own_names = [id].into_iter().chain(aliases.iter().map(|alias| &**alias));

        is_comparable && own_names.all(|own| own.is_ascii() && !share_a_form(own, &self.given))
    }

    /// `None` if the name cannot be looked up.
    fn lookup(&self) -> Option<&Lookup> {
        self.lookup.get_or_init(|| Lookup::new(self.org?, &self.given)).as_ref()
    }
}

impl Lookup {
    fn new(org: &OrgState, given: &str) -> Option<Self> {
        let subjects = owners(org, given);
        if org.may_lack_name(given, !subjects.is_empty()) {
            return None;
        }

        let name = match unique(subjects.iter().copied()) {
            Some(Subject::User(id)) if !id.contains(':') => id.to_owned(),
            Some(subject) => subject.to_string(),
            None => String::new(),
        };

        let mut lookup = Self { users: Vec::new(), applications: Vec::new(), name };
        for subject in subjects {
            match subject {
                Subject::User(id) => lookup.users.push(id.to_owned()),
                Subject::Application(id) => lookup.applications.push(id.to_owned()),
                Subject::Store(_) | Subject::Till(_) => {}
            }
        }
        Some(lookup)
    }

    fn includes(&self, subject: Subject<'_>) -> bool {
        match subject {
            Subject::User(id) => self.users.iter().any(|it| it == id),
            Subject::Application(id) => self.applications.iter().any(|it| it == id),
            Subject::Store(_) | Subject::Till(_) => false,
        }
    }

    fn resembles(&self, org: &OrgState, given: &str, subject: Subject<'_>) -> bool {
        let given = spellings(given);
        let names = self.names_of(org, subject);
        let mut own = names.into_iter().flat_map(spellings);

        own.any(|own| given.iter().any(|given| look_alike(given, &own)))
    }

    fn names_of<'a>(&self, org: &'a OrgState, subject: Subject<'a>) -> Vec<&'a str> {
        let code = org.org.org.clone();
        let (mut names, target) = match subject {
            Subject::User(id) => {
                let Ok(user) = id.parse() else { return Vec::new() };
                let names = Vec::from_iter([id].into_iter().chain(self.address_of(org, id)));
                (names, ObjectId::User(code, user))
            }
            Subject::Application(id) => {
                let Some(application) = org.applications.get(id) else { return Vec::new() };
                (vec![application.id.as_str()], ObjectId::Application(code, application.id.clone()))
            }
            _other => return Vec::new(),
        };

        names.extend(external_ids(org, &target).map(|id| id.as_str()));
        names
    }

    /// A user's address counts only if nobody has the given name. A follower may have no
    /// addresses, and must not permit more than the cluster.
    fn address_of<'a>(&self, org: &'a OrgState, user: &str) -> Option<&'a str> {
        if !self.users.is_empty() || !self.applications.is_empty() {
            return None;
        }
        org.users.get(user)?.more().email.as_deref()
    }
}

fn spellings(name: &str) -> Vec<String> {
    forms(&unaccented(name)).map(Cow::into_owned).collect()
}

/// A name's normal form, and that of its part after a type or a domain, as in `user:kit` and
/// `SHOP\kit`.
fn forms(name: &str) -> impl Iterator<Item = Cow<'_, str>> {
    let bare = name.rsplit_once([':', '\\']).map(|(_, bare)| bare.trim());
    [name].into_iter().chain(bare).map(normal_form)
}

/// Whether two ASCII names are equal in any of their forms, ignoring case and surrounding spaces.
fn share_a_form(left: &str, right: &str) -> bool {
    forms(left.trim())
        .any(|left| forms(right.trim()).any(|right| left.eq_ignore_ascii_case(&right)))
}

/// Removes what a conversion to a number or to a UUID would add or drop.
fn normal_form(name: &str) -> Cow<'_, str> {
    let (integer, fraction) = name.split_once('.').unwrap_or((name, ""));
    let is_number = integer.bytes().all(|byte| byte.is_ascii_digit())
        && fraction.bytes().all(|byte| byte == b'0');
    if is_number {
        return integer.trim_start_matches('0').into();
    }

    if name.len() < UUID_DIGITS {
        return name.into();
    }
    let digits = name.replace(['-', '{', '}'], "");
    let is_uuid = digits.len() == UUID_DIGITS && digits.bytes().all(|it| it.is_ascii_hexdigit());
    if is_uuid { digits.into() } else { name.into() }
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
