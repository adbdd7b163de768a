//! Finds the users and applications whose entitlements depend on a changed object.

use std::collections::BTreeSet;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::ids::{ApplicationId, ObjectId, UserGroupId, UserId};
use bailiwick_model::object::{AttachmentValue, CredentialKind, Delta, Grants, Object};
use imbl::{OrdMap, OrdSet};

use super::Side;
use super::calls::Call;

/// Subjects that need to be compared. It may have more than that, but never fewer. Those whom only
/// a move, a rule, opening hours or an action table affects are found by `moves` and
/// `action_holders`.
#[derive(Default)]
pub struct Touched {
    pub users: BTreeSet<UserId>,
    pub applications: BTreeSet<ApplicationId>,
    is_everybody: bool,
    /// Whether any of the org's endpoints or resources changes.
    has_endpoints: bool,
}

impl Touched {
    pub fn from_changes(
        before: &Side<'_>,
        after: &Side<'_>,
        calls: &[Call<'_>],
        changes: &[&Delta],
    ) -> Self {
        let mut touched = Self::default();
        // At another time, the same assignments can grant something else.
        let is_same_time = before.state.clock == after.state.clock;
        for change in changes.iter().filter(|change| !(is_same_time && change.is_relabelling())) {
            if let Some(object) = change.object() {
                touched.add(before, after, object);
            }
        }

        // A changed endpoint that scopes, permissions or privileges admit can affect anybody.
        let changed = calls.iter().filter(|call| !call.is_same());
        let mut called = changed.flat_map(|call| [call.before, call.after]).flatten();
        let is_everybody = touched.is_everybody || called.any(is_for_people);
        if !is_everybody && !touched.has_endpoints {
            return touched;
        }

        // Any other endpoint is called only by owners, and by applications with an access group.
        for org in [before.org, after.org] {
            if is_everybody {
                touched.users.extend(org.users.keys().cloned());
            } else {
                touched.users.extend(org.owners().map(|owner| owner.id.clone()));
            }
            let applications = org
                .applications
                .values()
                .filter(|application| is_everybody || application.group.is_some());
            touched.applications.extend(applications.map(|application| application.id.clone()));
        }
        touched
    }

    fn add(&mut self, before: &Side<'_>, after: &Side<'_>, object: &Object) {
        let old = before.org;
        let new = after.org;
        let members =
            |group: &UserGroupId| [old, new].map(|org| org.members_of(group)).into_iter().flatten();

        match object {
            Object::User(user) => self.users.extend([user.id.clone()]),
            Object::UserGroup(group) => self.users.extend(members(&group.id)),
            Object::Control(control) => {
                for group in holders([&old.control_groups, &new.control_groups], &control.id) {
                    self.users.extend(members(&group));
                }
            }
            Object::Set(set) => {
                self.users.extend([old, new].into_iter().flat_map(|org| org.set_holders(&set.id)));
            }
            Object::Attachment(attachment) => match attachment.grants() {
                Grants::GroupSets(group, _) => self.users.extend(members(group)),
                Grants::TemporaryPlaces(user, _) | Grants::PlacedMemberships(user, _) => {
                    self.users.extend([user.clone()])
                }
                Grants::Actions(_) => self.applications.extend(new.applications.keys().cloned()),
                Grants::Modules(_) => self.is_everybody = true,
                // These change how a subject is recognised, not what it may do. The plan warns of
                // them instead.
                Grants::Identity(_) | Grants::Tokens(_) => {}
                Grants::Nothing => {
                    if let (AttachmentValue::MayAssign(_), ObjectId::UserGroup(_, group)) =
                        (&attachment.value, &attachment.target)
                    {
                        self.users.extend(members(group));
                    }
                }
            },
            Object::Role(role) => {
                self.users.extend(holders([&old.role_users, &new.role_users], &role.id));
                self.applications
                    .extend(holders([&old.role_applications, &new.role_applications], &role.id));
            }
            Object::Application(application) => self.applications.extend([application.id.clone()]),
            Object::Credential(credential) => {
                if let CredentialKind::Application { application, .. } = &credential.kind {
                    self.applications.extend([application.clone()]);
                }
            }
            Object::Group(group) => self
                .applications
                .extend(holders([&old.group_applications, &new.group_applications], &group.id)),
            // The issuers decide whether an application can authenticate without a key.
            Object::Settings(_)
                if old.tokens_name_applications() != new.tokens_name_applications() =>
            {
                self.applications.extend(new.applications.keys().cloned());
                self.applications.extend(old.applications.keys().cloned());
            }
            Object::Org(_) => self.is_everybody |= old.org.active != new.org.active,
            Object::Endpoint(_) | Object::Resource(_) => self.has_endpoints = true,
            Object::Scope(_) | Object::Entity(_) | Object::Platform(_) | Object::Clock(_) => {
                self.is_everybody = true;
            }
            Object::Rule(_)
            | Object::Hours(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Store(_)
            | Object::Cluster(_)
            | Object::Till(_)
            | Object::Override(_)
            | Object::Settings(_)
            | Object::Proposal(_)
            | Object::Tombstone(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_) => {}
        }
    }
}

/// Whether an endpoint has other routes than its resource. Without those, only owners and holders
/// of access groups can call it.
fn is_for_people(called: MatchedEndpoint<'_>) -> bool {
    matches!(called, MatchedEndpoint::Platform(_)) || called.routes().is_some()
}

/// Returns the users, groups or other objects that refer to something, before or after the change.
fn holders<'a, K: Ord, V: Ord + Clone>(
    sides: [&'a OrdMap<K, OrdSet<V>>; 2],
    of: &K,
) -> impl Iterator<Item = V> + use<'a, K, V> {
    sides.map(|side| side.get(of)).into_iter().flatten().flatten().cloned()
}
