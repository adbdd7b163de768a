//! Assesses the risk of a change: who gains administration or a way to sign in, whose identity
//! changes, which safeguard goes, and what cannot be undone.
//!
//! Hazards are found by comparing objects, so they are the same by every route. Every kind of object
//! is matched by name, so that a new one does not compile until it is classified.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::exclusion::Exclusion;
use bailiwick_model::ids::{ObjectId, OrgCode};
use bailiwick_model::issuer::{EmailVerification, Issuer};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::fold;
use bailiwick_model::object::{
    Application, Attachment, AttachmentKind, Credential, CredentialKind, Delta, Endpoint, Object,
    Record, RecordValue, Settings, Tombstone, User, UserType,
};
use bailiwick_model::place::cover;
use bailiwick_model::report::impact::Impact;
pub use bailiwick_model::report::risk::*;
use bailiwick_model::review::ReviewStatus;
use bailiwick_model::schedule::ScheduleStatus;
use bailiwick_model::state::{OrgState, State};

/// A loss is severe if it affects this many stores, places, or users and applications.
const SEVERE_LOSS: u64 = 25;

/// All hazards of a change, before they are abridged for a viewer.
#[derive(Clone, Debug, Default)]
pub struct Hazards {
    subjects: BTreeMap<HazardKind, BTreeSet<Subject>>,
    suspends_org: bool,
}

/// What a hazard concerns.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Subject {
    /// As `type:id`.
    name: Arc<str>,
    /// The object with which it is visible; `None` if the change itself creates that.
    visible_with: Option<ObjectId>,
}

impl Hazards {
    /// Adds the hazards of the changes that lead from one state to another. `administrators` are the
    /// users who gain an administrative right according to the impact.
    pub(crate) fn add(
        &mut self,
        before: &State,
        after: &State,
        changes: &[Delta],
        administrators: &BTreeSet<ObjectId>,
    ) {
        let mut finder = Finder { before, after, found: self };
        for id in BTreeSet::from_iter(changes.iter().filter_map(Delta::id)) {
            finder.compare(&id);
        }
        for user in administrators {
            finder.add_administrator(user);
        }
    }

    /// The risk of a change with these hazards and this impact. As in an impact, objects that the
    /// viewer may not see are only counted.
    pub fn risk(&self, impact: &Impact, is_visible: impl Fn(&ObjectId) -> bool) -> Risk {
        let mut hazards = Vec::new();
        for (kind, subjects) in &self.subjects {
            let shown =
                subjects.iter().filter(|it| it.visible_with.as_ref().is_none_or(&is_visible));
            hazards.push(Hazard {
                kind: *kind,
                count: subjects.len() as u64,
                examples: shown.take(EXAMPLES_MAX).map(|it| it.name.clone()).collect(),
            });
        }

        let mut risk = Risk { level: RiskLevel::Low, is_wide: count_affected(impact) > 1, hazards };
        if risk.is_irreversible() || self.suspends_org || count_losing(impact) >= SEVERE_LOSS {
            risk.level = RiskLevel::Severe;
        } else if impact.takes_access() {
            risk.level = RiskLevel::Loss;
        } else if !risk.hazards.is_empty() {
            risk.level = RiskLevel::Sensitive;
        }
        risk
    }
}

/// Gains count as well as losses: granting too much is as serious a mistake as granting too little.
fn count_affected(impact: &Impact) -> u64 {
    let stores = impact.rows.iter().map(|row| if row.stores > 0 { row.stores } else { row.tills });
    let people = impact.people.iter().map(|row| row.subjects);
    let places = impact.places.iter().map(|row| row.places);
    stores.sum::<u64>().max(people.sum()).max(places.sum())
}

fn count_losing(impact: &Impact) -> u64 {
    let stores = impact.rows.iter().filter(|row| row.endpoints_lost > 0).map(|row| row.stores);
    let people = impact.people.iter().filter(|row| row.lost > 0).map(|row| row.subjects);
    let places = impact.places.iter().filter(|row| !row.opens).map(|row| row.places);
    stores.sum::<u64>().max(people.sum()).max(places.sum())
}

/// The versions of an object before and after a change, if it is of the given variant.
macro_rules! sides {
    ($change:expr, $variant:ident) => {
        [&$change.before, &$change.after].map(|side| match side {
            Some(Object::$variant(object)) => Some(&**object),
            _absent => None,
        })
    };
}

type Sides<'a, T> = [Option<&'a T>; 2];

struct Finder<'a> {
    before: &'a State,
    after: &'a State,
    found: &'a mut Hazards,
}

impl<'a> Finder<'a> {
    /// Compares the first and the last version of an object, which several commands may change.
    fn compare(&mut self, id: &ObjectId) {
        let change = Delta { before: self.before.get(id), after: self.after.get(id) };
        let Some(object) = change.object() else { return };

        match object {
            Object::Org(_) => {
                let [Some(old), Some(new)] = sides!(change, Org) else { return };
                self.found.suspends_org |= old.active && !new.active;
                self.add_if(
                    new.default_observe && !old.default_observe,
                    HazardKind::Enforcement,
                    id,
                );
            }
            Object::Store(_) => {
                let [did, does] = sides!(change, Store).map(|it| it.is_some_and(|it| it.observe));
                self.add_if(does && !did, HazardKind::Enforcement, id);
            }
            Object::Endpoint(_) => {
                let [was, is] = sides!(change, Endpoint).map(|it| it.is_some_and(is_public));
                self.add_if(is && !was, HazardKind::Enforcement, id);
            }
            Object::User(_) => self.compare_user(id, sides!(change, User)),
            Object::Application(_) => self.compare_application(id, sides!(change, Application)),
            Object::Credential(_) => self.compare_credential(id, sides!(change, Credential)),
            Object::Settings(it) => self.compare_settings(&it.org, sides!(change, Settings)),
            Object::Attachment(it) => self.compare_attachment(it, &change),
            Object::Record(_) => self.compare_record(id, sides!(change, Record)),
            Object::Tombstone(_) => {
                let [Some(old), Some(new)] = sides!(change, Tombstone) else { return };
                let is_readmitted = keeps_user_out(old) && !keeps_user_out(new);
                self.add_if(
                    is_readmitted,
                    HazardKind::Readmission,
                    &ObjectId::Org(new.org.clone()),
                );
            }
            Object::Erasure(it) => self.add(HazardKind::Erasure, &ObjectId::Org(it.org.clone())),
            Object::AuditRetention(_) => {
                let [old, new] =
                    [self.before, self.after].map(|it| it.retention().days.unwrap_or(u32::MAX));
                self.add_if(new < old, HazardKind::AuditRetention, &ObjectId::Cluster);
            }
            // The impact has what these give and take, including administrative rights.
            Object::Zone(_)
            | Object::Concept(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Group(_)
            | Object::Scope(_)
            | Object::Entity(_)
            | Object::Control(_)
            | Object::UserGroup(_)
            | Object::Set(_)
            | Object::Role(_)
            | Object::Override(_)
            | Object::Platform(_)
            | Object::Clock(_)
            | Object::Rule(_)
            | Object::Hours(_) => {}
            // These grant and protect nothing. A proposal is assessed by its effect.
            Object::Cluster(_) | Object::Proposal(_) => {}
        }
    }

    fn compare_user(&mut self, id: &ObjectId, [old, new]: Sides<'_, User>) {
        let Some(new) = new else { return self.add(HazardKind::Removal, id) };
        if self.is_in_new_org(id) {
            return;
        }

        // The impact omits the appointment of a suspended user, whom a directory may resume.
        let old_type = old.map_or(UserType::Standard, |old| old.user_type);
        match (old_type, new.user_type) {
            (UserType::Standard | UserType::Admin, UserType::Owner) => {
                self.add(HazardKind::Owner, id);
            }
            (UserType::Standard, UserType::Admin) => self.add(HazardKind::Admin, id),
            _not_promoted => {}
        }

        let Some(old) = old else { return };
        let [had, has] = [old, new].map(|user| user.more().email.as_deref().map(fold));
        self.add_if(had != has, HazardKind::Identifier, id);
        self.add_if(new.active && !old.active, HazardKind::Resumption, id);
    }

    fn compare_application(&mut self, id: &ObjectId, [old, new]: Sides<'_, Application>) {
        let Some(old) = old else { return };
        let is_active = new.is_some_and(|new| new.active);
        self.add_if(is_active && !old.active, HazardKind::Resumption, id);

        let is_directory = self
            .orgs(&old.org)
            .is_some_and(|[org, _]| org.attachments.directory(&old.org, &old.id).is_some());
        self.add_if(is_directory && old.active && !is_active, HazardKind::Provisioning, id);

        // An undo restores an application without keys.
        let has_keys = self.before.credentials_of(id.clone()).any(|key| !key.revoked);
        self.add_if(new.is_none() && has_keys, HazardKind::Removal, id);
    }

    fn compare_credential(&mut self, id: &ObjectId, [old, new]: Sides<'_, Credential>) {
        let now = self.before.clock.max(self.before.tick);
        let is_live =
            |it: &&Credential| !it.revoked && it.bounds.not_after.is_none_or(|end| now < end);

        match (old.filter(is_live), new.filter(is_live)) {
            // An invitation can simply be issued again.
            (Some(old), None) if matches!(old.kind, CredentialKind::Invitation { .. }) => {}
            (Some(_), None) => self.add(HazardKind::Revocation, id),
            (None, Some(new)) => match &new.kind {
                CredentialKind::Operator => self.add(HazardKind::Operator, id),
                CredentialKind::EnforcementPoint { .. } => self.add(HazardKind::ServiceKey, id),
                CredentialKind::User { .. }
                | CredentialKind::Invitation { .. }
                | CredentialKind::Application { .. } => {
                    self.add(HazardKind::Credential, &new.kind.holder());
                }
            },
            (Some(_), Some(_)) | (None, None) => {}
        }
    }

    fn compare_settings(&mut self, org: &OrgCode, sides: Sides<'_, Settings>) {
        let id = ObjectId::Org(org.clone());
        let [did, does] = sides.map(|it| it.is_some_and(|it| it.approval_required));
        self.add_if(did && !does, HazardKind::Approval, &id);

        let [did, does] = sides.map(|it| it.is_some_and(|it| it.least_privilege_registration));
        self.add_if(did && !does, HazardKind::LeastPrivilege, &id);

        self.compare_issuers(org);
    }

    fn compare_issuers(&mut self, org: &OrgCode) {
        let Some([old, new]) = self.orgs(org) else { return };
        for issuer in new.issuers().iter().filter(|it| accepts_other_tokens([old, new], it)) {
            let settings = ObjectId::Settings(org.clone());
            self.add_named(HazardKind::Issuer, format!("issuer:{}", issuer.id), &settings);
        }
    }

    fn compare_attachment(&mut self, attachment: &Attachment, change: &Delta) {
        let Attachment { org: code, target, .. } = attachment;
        let Some([old, new]) = self.orgs(code) else { return };
        // Otherwise the creation or removal of the target says it all.
        let is_kept = [self.before, self.after].iter().all(|state| state.get(target).is_some());

        match attachment.value.kind() {
            AttachmentKind::ExternalId => {
                let [had, has] = [old, new].map(|org| org.attachments.external_id(target));
                self.add_if(is_kept && had != has, HazardKind::Identifier, target);
            }
            AttachmentKind::ServiceAccount => {
                self.add_if(is_kept && change.after.is_none(), HazardKind::ServiceAccount, target);
            }
            AttachmentKind::SearchRight => {
                self.add_if(is_kept && change.before.is_none(), HazardKind::Disclosure, target);
            }
            AttachmentKind::Follower => {
                let edit = Mutation::Apply { org: code.clone(), changes: vec![change.clone()] };
                let only_restricts = self.before.is_revocation(&edit);
                self.add_if(is_kept && !only_restricts, HazardKind::Disclosure, target);
            }
            AttachmentKind::FollowerKey => {
                let ObjectId::Credential(key) = target else { return };
                let [was, is] = [old, new]
                    .map(|org| org.attachments.follower_key(key).is_some_and(|it| it.retired));
                self.add_if(is && !was, HazardKind::Revocation, target);
            }
            AttachmentKind::Directory => self.compare_directory([old, new], target),
            AttachmentKind::Link if is_kept => self.compare_link([old, new], target),
            AttachmentKind::Link => {}
            AttachmentKind::IssuerOptions => self.compare_issuers(code),
            AttachmentKind::Exclusions => {
                for (id, exclusion) in old.exclusions() {
                    if new.exclusions().get(id).is_none_or(|it| is_weaker(it, exclusion)) {
                        let name = format!("exclusion:{id}");
                        self.add_named(HazardKind::Exclusion, name, &attachment.id());
                    }
                }
            }
            // The impact has what these give and take, including administrative rights.
            AttachmentKind::ActionTable
            | AttachmentKind::PermissionSets
            | AttachmentKind::TemporaryPlaces
            | AttachmentKind::Modules
            | AttachmentKind::PlacedMemberships
            | AttachmentKind::MayAssign
            | AttachmentKind::Limits => {}
            // These only describe their targets.
            AttachmentKind::SignIn
            | AttachmentKind::Labels
            | AttachmentKind::Author
            | AttachmentKind::Intent
            | AttachmentKind::ProviderSessions => {}
        }
    }

    /// A directory creates users at its places.
    fn compare_directory(&mut self, orgs: [&OrgState; 2], target: &ObjectId) {
        let ObjectId::Application(code, id) = target else { return };
        let [had, has] = orgs.map(|org| {
            org.attachments.directory(code, id).map_or(&[][..], |it| it.places.as_slice())
        });

        let [_, new] = orgs;
        let is_wider = has.iter().any(|place| !cover(had, new, place));
        self.add_if(is_wider, HazardKind::Administration, target);
    }

    /// A directory controls what is linked to it, and its ID for a user works as an external ID.
    fn compare_link(&mut self, orgs: [&OrgState; 2], target: &ObjectId) {
        let Some(code) = target.org() else { return };
        let links = orgs.map(|org| org.attachments.link(target));

        let [had, has] = links.map(|link| link.and_then(|it| it.external_id.as_ref()));
        let is_user = matches!(target, ObjectId::User(..));
        self.add_if(is_user && had != has, HazardKind::Identifier, target);

        let [from, to] = links
            .map(|link| link.map(|it| ObjectId::Application(code.clone(), it.directory.clone())));
        if from == to {
            return;
        }
        if let Some(directory) = from {
            self.add(HazardKind::Provisioning, &directory);
        }
        if let Some(directory) = to {
            self.add(HazardKind::Administration, &directory);
        }
    }

    fn compare_record(&mut self, id: &ObjectId, sides: Sides<'_, Record>) {
        let [Some(old), new] = sides.map(|it| it.map(|it| &it.value)) else { return };
        match old {
            // What a schedule would do can change until it is due, so each one counts.
            RecordValue::Schedule(old) => {
                let is_stopped = matches!(new, Some(RecordValue::Schedule(new))
                    if matches!(new.status, ScheduleStatus::Cancelled | ScheduleStatus::Failed));
                let was_pending = old.status == ScheduleStatus::Pending;
                self.add_if(was_pending && is_stopped, HazardKind::Schedule, id);
            }
            RecordValue::Review(_) => {
                let is_kept = matches!(new, Some(RecordValue::Review(new))
                    if new.status != ReviewStatus::Deleting);
                self.add_if(!is_kept, HazardKind::ReviewDeletion, id);
            }
            // These are deleted only with their review.
            RecordValue::ReviewedUser(_) => {}
        }
    }

    /// Adds a user who gains administrative rights, unless their appointment already says so.
    fn add_administrator(&mut self, user: &ObjectId) {
        let subject = self.subject(user.to_string(), user);
        let is_appointed = [HazardKind::Owner, HazardKind::Admin]
            .iter()
            .any(|kind| self.found.subjects.get(kind).is_some_and(|all| all.contains(&subject)));
        self.add_if(!is_appointed && !self.is_in_new_org(user), HazardKind::Administration, user);
    }

    /// A new organisation has nothing to protect from its first owner.
    fn is_in_new_org(&self, id: &ObjectId) -> bool {
        id.org().is_some_and(|org| !self.before.orgs.contains_key(org))
    }

    fn orgs(&self, code: &OrgCode) -> Option<[&'a OrgState; 2]> {
        let (before, after): (&'a State, &'a State) = (self.before, self.after);
        Some([&**before.orgs.get(code)?, &**after.orgs.get(code)?])
    }

    fn add_if(&mut self, applies: bool, kind: HazardKind, id: &ObjectId) {
        if applies {
            self.add(kind, id);
        }
    }

    fn add(&mut self, kind: HazardKind, id: &ObjectId) {
        self.add_named(kind, id.to_string(), id);
    }

    fn add_named(&mut self, kind: HazardKind, name: String, visible_with: &ObjectId) {
        let subject = self.subject(name, visible_with);
        self.found.subjects.entry(kind).or_default().insert(subject);
    }

    fn subject(&self, name: String, visible_with: &ObjectId) -> Subject {
        let exists = self.before.get(visible_with).is_some();
        Subject { name: name.into(), visible_with: exists.then(|| visible_with.clone()) }
    }
}

fn keeps_user_out(tombstone: &Tombstone) -> bool {
    tombstone.former_user.as_ref().is_some_and(|former| !former.identifiers.is_empty())
}

fn is_public(endpoint: &Endpoint) -> bool {
    endpoint.routes.as_ref().is_some_and(|routes| routes.open)
}

/// Whether an issuer is new or edited, or its options change other than by restricting it.
fn accepts_other_tokens([old, new]: [&OrgState; 2], issuer: &Issuer) -> bool {
    let [had, has] = [old, new].map(|org| org.issuer_options(&issuer.id));
    let [was_verified, is_verified] =
        [had, has].map(|it| it.email_verification == EmailVerification::Required);

    !old.issuers().contains(issuer)
        || (was_verified && !is_verified)
        || had.audience_claim != has.audience_claim
        || (has.sign_in.is_some() && had.sign_in != has.sign_in)
}

fn is_weaker(new: &Exclusion, old: &Exclusion) -> bool {
    let Exclusion { permission_sets, user_groups, roles, overlapping_places_only } = old;
    !permission_sets.is_subset(&new.permission_sets)
        || !user_groups.is_subset(&new.user_groups)
        || !roles.is_subset(&new.roles)
        || (new.overlapping_places_only && !overlapping_places_only)
}
