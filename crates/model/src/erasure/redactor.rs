//! Rewrites objects, audit entries and outcomes so that they no longer identify one user.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::terms::{Match, Terms};
use crate::codec::{IdKind, tombstone_id};
use crate::command::Actor;
use crate::ids::{CredentialId, ObjectId, OrgCode, RequestId, UserId};
use crate::intent::Intent;
use crate::labels::LabelValue;
use crate::limits::{LABEL_VALUE_CHARS_MAX, TEXT_CHARS_MAX};
use crate::name::Name;
use crate::object::*;
use crate::outcome::{AuditRow, Outcome, Recorded};
use crate::provider_session::ProviderSessions;
use crate::review::ReviewedUser;
use crate::sign_in::has_node_prefix;
use crate::state::{OrgState, State};
use crate::version::ClusterVersion;

/// The name of an erased user, and the label of their credentials.
const ERASED_NAME: &str = "Erased user";

/// Replaces one user with a pseudonym. It holds the user's data, so it never leaves its node. A
/// node stores it until its audit log is rewritten, so its serialized form must not change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Redactor {
    org: OrgCode,
    user: UserId,
    pseudonym: UserId,
    /// The new ID of each of the user's credentials, whose IDs often contain the user's.
    credentials: BTreeMap<CredentialId, CredentialId>,
    /// Credential labels that are the user's name. The first release recorded them as the author.
    author_labels: BTreeSet<Name>,
    /// From cluster version 3 on, those of them that another author has too. They are replaced only
    /// on the user's own credentials.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    shared_labels: BTreeSet<Name>,
    terms: Terms,
    /// The identifiers that the user had when they were removed. Only the leader reads them.
    #[serde(skip)]
    last_identifiers: BTreeSet<String>,
}

impl Redactor {
    /// A redactor that knows what the state holds about a user.
    pub fn new(state: &State, org: &OrgCode, user: &UserId, pseudonym: UserId) -> Self {
        let mut redactor = Self {
            org: org.clone(),
            user: user.clone(),
            pseudonym,
            credentials: BTreeMap::new(),
            author_labels: BTreeSet::new(),
            shared_labels: BTreeSet::new(),
            terms: Terms::default(),
            last_identifiers: BTreeSet::new(),
        };
        redactor.terms.add(user.as_str());
        for object in redactor.sources().iter().filter_map(|id| state.get(id)) {
            redactor.learn(&object);
        }
        let holder = ObjectId::User(org.clone(), user.clone());
        for (credential, number) in state.credentials_of(holder).zip(1..) {
            // If this ID ceased to exist, a request in flight under it would pass for a node's.
            let kept = has_node_prefix(&credential.id).then(|| credential.id.clone());
            let id = kept.or_else(|| redactor.numbered_credential(number));
            redactor.credentials.extend(id.map(|id| (credential.id.clone(), id)));
            redactor.terms.add_if_distinctive(credential.id.as_str());
            // An invitation's label is the user's name at that time.
            if matches!(credential.kind, CredentialKind::Invitation { .. }) {
                redactor.terms.add(credential.label.as_str());
                redactor.author_labels.insert(credential.label.clone());
            }
        }
        // Every node redacts its own state, so an entry of version 2 must keep its result.
        if state.cluster_version >= ClusterVersion::V3 {
            redactor.shared_labels = state.shared_labels(org, user);
        }
        redactor
    }

    pub fn org(&self) -> &OrgCode {
        &self.org
    }

    /// The objects whose earlier versions [`Self::learn_from`] needs.
    pub fn sources(&self) -> [ObjectId; 3] {
        let user = ObjectId::User(self.org.clone(), self.user.clone());
        let attachment = |kind: AttachmentKind| kind.id(&self.org, &user);
        [attachment(AttachmentKind::ExternalId), attachment(AttachmentKind::Link), user.clone()]
    }

    /// Adds the user's personal values in an audit entry to those that are replaced in free text.
    pub fn learn_from(&mut self, row: &AuditRow) {
        let objects =
            row.changes.iter().flat_map(|change| change.before.iter().chain(&change.after));
        objects.for_each(|object| self.learn(object));

        let removals = row.changes.iter().filter(|change| change.after.is_none());
        let removed: Vec<&Object> = removals
            .filter_map(|change| change.before.as_ref())
            .filter(|object| self.is_user_id(&object.id().subject()))
            .collect();
        if removed.iter().any(|object| matches!(object, Object::User(_))) {
            let identifiers = removed.into_iter().flat_map(Object::identifiers);
            self.last_identifiers = identifiers.map(|(_, text)| text.to_owned()).collect();
        }
    }

    /// The user's identifiers in the entry that removed them, if [`Self::learn_from`] has seen it.
    pub fn last_identifiers(&self) -> impl Iterator<Item = &str> {
        self.last_identifiers.iter().map(String::as_str)
    }

    /// This redactor with the terms of another one for the same user. Returns `None` if that adds
    /// nothing.
    pub(super) fn with_terms_of(&self, other: &Self) -> Option<Self> {
        let mut extended = self.clone();
        extended.terms.extend(&other.terms);
        (self.is_user(&other.org, &other.user) && extended != *self).then_some(extended)
    }

    /// The objects in whose free text this redactor replaces something.
    pub fn blanked_objects(&self, org: &OrgState) -> BTreeSet<ObjectId> {
        self.blanked_beyond(&self.without_terms(), org).map(|it| it.id().subject()).collect()
    }

    /// Returns a test for the audit entries in whose free text this redactor replaces something.
    pub fn blanked_entries(&self) -> impl Fn(&AuditRow) -> bool {
        let plain = self.without_terms();
        move |row| self.row(row).is_some_and(|redacted| plain.row(row) != Some(redacted))
    }

    /// The redacted form of the objects in which this redactor replaces more text than another.
    pub(super) fn blanked_beyond(
        &self,
        plain: &Self,
        org: &OrgState,
    ) -> impl Iterator<Item = Object> {
        let has_text = |object: &Object| match object {
            Object::Attachment(it) => {
                matches!(it.value, AttachmentValue::Labels(_) | AttachmentValue::Intent(_))
            }
            Object::User(_) | Object::Tombstone(_) | Object::Erasure(_) => false,
            _other => true,
        };
        org.objects().filter(has_text).filter_map(|mut object| {
            let mut without = object.clone();
            plain.object(&mut without);
            self.object(&mut object);
            (object != without).then_some(object)
        })
    }

    fn without_terms(&self) -> Self {
        Self { terms: Terms::default(), ..self.clone() }
    }

    fn learn(&mut self, object: &Object) {
        if let Object::User(user) = object
            && self.is_user(&user.org, &user.id)
        {
            let Profile { title: _, first, middle, last, mobile } = &user.more().profile;
            self.terms.add(user.name.as_str());
            for value in [&user.more().email, first, middle, last, mobile].into_iter().flatten() {
                self.terms.add(value);
            }
            if let (Some(first), Some(last)) = (first, last) {
                self.terms.add(&format!("{first} {last}"));
            }
        }
        match object.attachment().filter(|it| self.is_user_id(&it.target)) {
            Some(Attachment { value: AttachmentValue::ExternalId(id), .. }) => {
                self.terms.add(id.as_str());
            }
            Some(Attachment { value: AttachmentValue::Link(link), .. }) => {
                link.user_name.iter().for_each(|name| self.terms.add(name));
                link.external_id.iter().for_each(|id| self.terms.add(id.as_str()));
            }
            _other => {}
        }
    }

    /// Whether a subject, a path or other text mentions the user.
    pub fn is_mentioned_in(&self, text: &str) -> bool {
        self.is_label(text) || self.terms.replace(text, Match::All).is_some()
    }

    /// The ID that an object had before the erasure, if it was another.
    pub fn original_id(&self, id: &ObjectId) -> Option<ObjectId> {
        let reversed = Self {
            user: self.pseudonym.clone(),
            pseudonym: self.user.clone(),
            credentials: self.credentials.iter().map(|(a, b)| (b.clone(), a.clone())).collect(),
            ..self.clone()
        };
        let mut original = id.clone();
        reversed.id(&mut original);
        (original != *id).then_some(original)
    }

    /// The redacted audit entry, or `None` if the entry does not mention the user.
    pub fn row(&self, row: &AuditRow) -> Option<AuditRow> {
        if row.org.as_ref().is_some_and(|org| *org != self.org) {
            return None;
        }
        let mut new = row.clone();
        self.actor(&mut new.actor);
        if matches!(&row.actor, Actor::Credential(id) if self.credentials.contains_key(id)) {
            new.actor_label = self.pseudonym_label();
        }
        // The reason of an entry about the whole cluster is not the organisation's to change.
        if row.org.is_some() {
            new.reason.iter_mut().for_each(|reason| self.text(reason));
        }
        self.changes(&mut new.changes);
        // The entry's original hash is kept. Without the request ID's random bits, nobody can use
        // that hash to confirm a guess of the erased values.
        let request_id = RequestId(0).remade_at(row.request_id.made_at());
        (new != *row).then_some(AuditRow { request_id, ..new })
    }

    /// Redacts a reason or a message.
    pub fn text(&self, text: &mut Arc<str>) {
        if let Some(replaced) = self.terms.replace(text, Match::All) {
            *text = replaced.into();
        }
    }

    pub fn changes(&self, changes: &mut [Delta]) {
        for Delta { before, after } in changes {
            before.iter_mut().chain(after).for_each(|object| self.object(object));
        }
    }

    /// The redacted outcome, or `None` if it does not mention the user.
    pub(super) fn recorded(&self, recorded: &Recorded) -> Option<Recorded> {
        let mut new = recorded.clone();
        self.actor(&mut new.actor);
        match &mut new.outcome {
            Outcome::Committed { warnings, .. } => warnings.iter_mut().for_each(|it| self.text(it)),
            Outcome::Rejected(rejection) => {
                self.text(&mut rejection.message);
                rejection.examples.iter_mut().for_each(|example| self.text(example));
            }
        }
        (new != *recorded).then_some(new)
    }

    pub(super) fn object(&self, object: &mut Object) {
        if object.org() != Some(&self.org) {
            return;
        }
        let is_own_credential = !self.shared_labels.is_empty()
            && matches!(object.id().subject(), ObjectId::Credential(id) if self.credentials.contains_key(&id));
        match object {
            Object::User(user) if user.id == self.user => {
                let more =
                    UserMore { email: None, profile: Profile::default(), ..user.more().clone() };
                let (id, name) = (self.pseudonym.clone(), erased_name());
                *user = Arc::new(User { id, name, ..user.with_more(more) });
            }
            Object::Credential(credential) if self.is_user_id(&credential.kind.holder()) => {
                let Credential { id, label, kind, secret, .. } = Arc::make_mut(credential);
                self.credential(id, label, kind, secret);
            }
            Object::Tombstone(it) if self.is_label(&it.what) => {
                let tombstone = Arc::make_mut(it);
                tombstone.what = self.pseudonym_label();
                // The tombstone of the hashed ID takes this over.
                tombstone.former_user = None;
            }
            Object::Attachment(it) => {
                let Attachment { target, value, .. } = Arc::make_mut(it);
                self.attachment(target, value);
                self.id(target);
            }
            Object::Record(it) => self.record(&mut Arc::make_mut(it).value),
            Object::Proposal(proposal) => {
                let proposal = Arc::make_mut(proposal);
                self.credential_id(&mut proposal.maker);
                proposal.user.iter_mut().for_each(|user| self.user_id(user));
                proposal.reason.iter_mut().for_each(|reason| self.text(reason));
                self.command(Arc::make_mut(&mut proposal.command));
            }
            Object::Group(it) if it.kind == GroupKind::Custom => {
                self.description(&mut Arc::make_mut(it).description);
            }
            Object::Resource(it) => self.description(&mut Arc::make_mut(it).description),
            Object::Scope(it) => self.description(&mut Arc::make_mut(it).description),
            Object::Control(it) => self.description(&mut Arc::make_mut(it).description),
            Object::UserGroup(it) => self.description(&mut Arc::make_mut(it).description),
            Object::Set(it) => self.description(&mut Arc::make_mut(it).description),
            Object::Role(it) => self.description(&mut Arc::make_mut(it).description),
            Object::Application(it) => {
                Arc::make_mut(it).source.iter_mut().for_each(|text| self.description(text));
            }
            Object::Settings(it) => {
                Arc::make_mut(it).contact.iter_mut().for_each(|text| self.description(text));
            }
            Object::User(_)
            | Object::Credential(_)
            | Object::Group(_)
            | Object::Cluster(_)
            | Object::Org(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Store(_)
            | Object::Till(_)
            | Object::Endpoint(_)
            | Object::Entity(_)
            | Object::Override(_)
            | Object::Platform(_)
            | Object::Clock(_)
            | Object::Tombstone(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Rule(_)
            | Object::Hours(_) => {}
        }
        if self.is_author(&object.meta().created_by, is_own_credential) {
            object.meta_mut().created_by = self.pseudonym_label();
        }
        if self.is_author(&object.meta().updated_by, is_own_credential) {
            object.meta_mut().updated_by = self.pseudonym_label();
        }
    }

    fn record(&self, value: &mut RecordValue) {
        match value {
            RecordValue::Review(review) => self.description(&mut review.name),
            RecordValue::ReviewedUser(user) => self.reviewed_user(user),
            RecordValue::Schedule(schedule) => {
                self.credential_id(&mut schedule.credential);
                schedule.user.iter_mut().for_each(|user| self.user_id(user));
                schedule.reason.iter_mut().for_each(|reason| self.text(reason));
                schedule.failure.iter_mut().for_each(|failure| self.text(&mut failure.message));
                self.command(Arc::make_mut(&mut schedule.command));
            }
        }
    }

    fn reviewed_user(&self, record: &mut ReviewedUser) {
        if self.is_user(self.org(), &record.user) {
            self.user_id(&mut record.user);
            record.name = erased_name().as_str().into();
        }
        for decision in record.rights.iter_mut().filter_map(|right| right.decision.as_mut()) {
            self.author(&mut decision.by);
            decision.comment.iter_mut().for_each(|comment| self.text(comment));
        }
    }

    /// A label can name a person, such as the store's manager.
    pub(crate) fn store_label(&self, value: &mut LabelValue) {
        let mut text: Arc<str> = value.as_str().into();
        self.description(&mut text);
        let text: String = text.chars().take(LABEL_VALUE_CHARS_MAX).collect();
        if let Ok(redacted) = text.parse() {
            *value = redacted;
        }
    }

    pub(crate) fn attachment(&self, target: &ObjectId, value: &mut AttachmentValue) {
        match value {
            AttachmentValue::Labels(labels) => {
                labels.values_mut().for_each(|value| self.store_label(value));
            }
            AttachmentValue::Author(credential) => self.credential_id(credential),
            AttachmentValue::Intent(Intent {
                references: _,
                objects,
                differences,
                approver,
                is_request: _,
                rule: _,
            }) => {
                let redact = |mut id| {
                    self.id(&mut id);
                    id
                };
                *objects = std::mem::take(objects).into_iter().map(redact).collect();
                differences.iter_mut().for_each(|changes| self.changes(changes));
                approver.iter_mut().for_each(|approver| self.credential_id(approver));
            }
            AttachmentValue::ExternalId(_)
            | AttachmentValue::Link(_)
            | AttachmentValue::ProviderSessions(_)
                if !self.is_user_id(target) => {}
            AttachmentValue::ExternalId(id) => {
                if let Ok(pseudonym) = self.pseudonym.as_str().parse() {
                    *id = pseudonym;
                }
            }
            AttachmentValue::Link(link) => {
                link.user_name = link.user_name.as_ref().map(|_| self.pseudonym.clone().into());
                link.external_id = None;
            }
            AttachmentValue::ProviderSessions(sessions) => *sessions = ProviderSessions::default(),
            AttachmentValue::ServiceAccount
            | AttachmentValue::ActionTable(_)
            | AttachmentValue::Exclusions(_)
            | AttachmentValue::Modules(_)
            | AttachmentValue::Follower(_)
            | AttachmentValue::FollowerKey(_)
            | AttachmentValue::SearchRight
            | AttachmentValue::Directory(_)
            | AttachmentValue::IssuerOptions(_)
            | AttachmentValue::SignIn(_)
            | AttachmentValue::PermissionSets(_)
            | AttachmentValue::TemporaryPlaces(_)
            | AttachmentValue::PlacedMemberships(_)
            | AttachmentValue::MayAssign(_)
            | AttachmentValue::Limits(_) => {}
        }
    }

    /// Redacts the parts of one of the user's credentials.
    pub(crate) fn credential(
        &self,
        id: &mut CredentialId,
        label: &mut Name,
        kind: &mut CredentialKind,
        secret: &mut Secret,
    ) {
        self.own_credential_id(id);
        *label = erased_name();
        if let CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } = kind {
            self.user_id(user);
        }
        // A fingerprint identifies a certificate, or is the hash of a name in one.
        if let Secret::CertificateFingerprint(hash) = secret {
            *hash = Sha256::digest(id.as_str()).into();
        }
    }

    /// A credential that was only proposed is not in the state, and gets the number 0.
    pub(crate) fn own_credential_id(&self, id: &mut CredentialId) {
        if let Some(new) = self.credentials.get(id).cloned().or_else(|| self.numbered_credential(0))
        {
            *id = new;
        }
    }

    /// Redacts text that is part of the policy. A single word there is rarely a person's name.
    pub(crate) fn description(&self, text: &mut Arc<str>) {
        if let Some(replaced) = self.terms.replace(text, Match::Distinctive) {
            *text = replaced.chars().take(TEXT_CHARS_MAX).collect::<String>().into();
        }
    }

    pub(crate) fn id(&self, id: &mut ObjectId) {
        if let ObjectId::Credential(id) = id {
            return self.credential_id(id);
        }
        if id.org() != Some(&self.org) {
            return;
        }
        match id.classify() {
            IdKind::Object => {
                if let ObjectId::User(_, user) = id {
                    self.user_id(user);
                }
            }
            IdKind::Tombstone(what) if self.is_label(&what) => {
                *id = tombstone_id(&self.org, self.pseudonym_label());
            }
            IdKind::Attachment(kind, mut target) => {
                self.id(&mut target);
                *id = kind.id(&self.org, &target);
            }
            IdKind::Record(RecordId::ReviewedUser(review, mut user)) => {
                self.user_id(&mut user);
                *id = RecordId::ReviewedUser(review, user).object_id(&self.org);
            }
            IdKind::Record(RecordId::Schedule(_) | RecordId::Review(_))
            | IdKind::Tombstone(_)
            | IdKind::Erasure(_)
            | IdKind::AuditRetention
            | IdKind::Rule(_)
            | IdKind::Hours(..) => {}
        }
    }

    /// Redacts the label of an actor.
    fn author(&self, label: &mut Arc<str>) {
        if self.is_author(label, false) {
            *label = self.pseudonym_label();
        }
    }

    pub(crate) fn user_id(&self, id: &mut UserId) {
        if *id == self.user {
            *id = self.pseudonym.clone();
        }
    }

    pub(crate) fn is_user(&self, org: &OrgCode, id: &UserId) -> bool {
        *org == self.org && *id == self.user
    }

    pub(crate) fn is_user_id(&self, id: &ObjectId) -> bool {
        matches!(id, ObjectId::User(org, id) if self.is_user(org, id))
    }

    fn credential_id(&self, id: &mut CredentialId) {
        if let Some(new) = self.credentials.get(id) {
            *id = new.clone();
        }
    }

    fn actor(&self, actor: &mut Actor) {
        if let Actor::Credential(id) = actor {
            self.credential_id(id);
        }
    }

    fn numbered_credential(&self, number: u64) -> Option<CredentialId> {
        format!("{}-{number}", self.pseudonym).parse().ok()
    }

    /// Whether a text is `user:ID`.
    fn is_label(&self, text: &str) -> bool {
        text.strip_prefix("user:") == Some(self.user.as_str())
    }

    fn is_author(&self, label: &str, is_own_credential: bool) -> bool {
        let is_among = |names: &BTreeSet<Name>| names.iter().any(|name| name.as_str() == label);
        let is_name = || {
            is_among(&self.author_labels) && (is_own_credential || !is_among(&self.shared_labels))
        };
        if label.contains(':') { self.is_label(label) } else { is_name() }
    }

    fn pseudonym_label(&self) -> Arc<str> {
        format!("user:{}", self.pseudonym).into()
    }
}

pub(crate) fn erased_name() -> Name {
    ERASED_NAME.parse().expect("the constant is a valid name")
}
