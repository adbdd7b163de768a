//! Finds the subjects whose answer to a request an audit log entry may have changed.

use std::collections::BTreeSet;

use super::Sought;
use crate::decide::evaluate::MatchedEndpoint;
use crate::decide::evaluate::people::CUSTOMER_PII;
use crate::decide::index::{Touched, gate};
use crate::decide::request::Ask;
use crate::decide::target::Asked;
use crate::model::ids::{ApplicationId, StoreCode, TillCode, UserId};
use crate::model::object::{Store, User, UserType};
use crate::model::place::{Place, cover};
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Grants, Stored};
use crate::report::who_can::SubjectKind;

/// A subject's kind and ID.
pub(super) type SubjectKey = (SubjectKind, String);

/// Subjects that need to be checked again. It may have more than that, but never fewer.
#[derive(Default)]
pub(super) struct Affected {
    pub is_everyone: bool,
    users: BTreeSet<UserId>,
    applications: BTreeSet<ApplicationId>,
    /// These stand for their tills too.
    stores: BTreeSet<StoreCode>,
    tills: BTreeSet<(StoreCode, TillCode)>,
}

impl Affected {
    pub fn everyone() -> Self {
        Self { is_everyone: true, ..Self::default() }
    }

    /// The subjects that are affected by the changes that lead from one state to another.
    pub fn by(changes: &[Delta], [old, new]: [&State; 2], request: &Sought<'_>) -> Self {
        let (Some(before), Some(org)) = (old.orgs.get(request.org), new.orgs.get(request.org))
        else {
            return Self::everyone();
        };
        let mut affected = Self::default();
        let touched = changes
            .iter()
            .flat_map(Touched::by)
            .chain(Touched::by_clock(new, old.clock, new.clock));
        for (_, touched) in touched.filter(|(of, _)| of.as_str() == request.org) {
            touched.users(org, &mut affected.users);
            touched.applications(org, &mut affected.applications);
        }
        let is_call = matches!(request.asked, Asked::Plain(Ask::Endpoint { .. }));
        let (mut moved, mut has_endpoints) = (Vec::new(), false);
        for change in changes {
            match change.object() {
                Some(Stored::Platform(_) | Stored::Org(_)) => return Self::everyone(),
                Some(Stored::Zone(_) | Stored::Concept(_)) => {
                    affected.is_everyone |= if change.before.is_some() && change.after.is_some() {
                        gate(&change.before) != gate(&change.after)
                    } else {
                        request.context.place.is_some()
                    };
                }
                Some(Stored::Store(store)) => {
                    affected.stores.insert(store.code.clone());
                    if site(before.stores.get(&store.code).map(|it| &**it))
                        != site(org.stores.get(&store.code).map(|it| &**it))
                    {
                        moved.push(Place::Store(store.code.clone()));
                    }
                }
                Some(Stored::Override(it)) => _ = affected.stores.insert(it.store.clone()),
                Some(Stored::Till(till)) => {
                    affected.is_everyone |= request.context.place
                        == Some(&format!("till:{}/{}", till.store, till.code));
                    affected.tills.insert((till.store.clone(), till.code.clone()));
                }
                Some(Stored::Resource(_) | Stored::Endpoint(_)) => has_endpoints = true,
                Some(Stored::Group(group)) if is_call => {
                    let has_it = |store: &&Store| {
                        store.group.as_ref().or(org.org.default_group.as_ref()) == Some(&group.id)
                    };
                    let stores = org.stores.values().map(|store| &**store).filter(has_it);
                    affected.stores.extend(stores.map(|store| store.code.clone()));
                    affected.applications.extend(
                        org.group_applications.get(&group.id).into_iter().flatten().cloned(),
                    );
                }
                Some(Stored::Attachment(_)) => {
                    for grants in change.changed_grants() {
                        affected.add_attached(grants, org, request);
                    }
                }
                // Issuers decide whether an application needs a key.
                Some(Stored::Settings(_)) => {
                    affected.applications.extend(org.applications.keys().cloned())
                }
                Some(
                    Stored::User(_)
                    | Stored::Credential(_)
                    | Stored::Scope(_)
                    | Stored::Entity(_)
                    | Stored::Control(_)
                    | Stored::UserGroup(_)
                    | Stored::Set(_)
                    | Stored::Role(_)
                    | Stored::Application(_)
                    | Stored::Clock(_)
                    | Stored::Group(_)
                    | Stored::Cluster(_)
                    | Stored::Proposal(_)
                    | Stored::Tombstone(_)
                    | Stored::Record(_)
                    | Stored::Erasure(_)
                    | Stored::AuditRetention(_),
                )
                | None => {}
            }
        }
        if let Asked::Plain(Ask::Endpoint { method, path }) = request.asked
            && has_endpoints
        {
            affected.is_everyone |= MatchedEndpoint::find(&old.platform, before, method, path)
                != MatchedEndpoint::find(&new.platform, org, method, path);
        }
        if !moved.is_empty() {
            let acts_there = |user: &User| {
                let own = &user.more().places;
                own.is_empty()
                    || user.user_type == UserType::Owner
                    || moved.iter().any(|at| cover(own, before, at) || cover(own, org, at))
            };
            affected
                .users
                .extend(org.users.values().filter(|it| acts_there(it)).map(|it| it.id.clone()));
            affected.applications.extend(org.applications.keys().cloned());
        }
        affected
    }

    fn add_attached(&mut self, grants: Grants<'_>, org: &OrgState, request: &Sought<'_>) {
        match grants {
            // An external ID can name the creator.
            Grants::Actions(_) | Grants::Identity(_) => {
                self.is_everyone |= matches!(request.asked, Asked::Action(_));
            }
            Grants::Tokens(_) => self.applications.extend(org.applications.keys().cloned()),
            // `Touched` has found the subjects of these.
            Grants::GroupSets(..) | Grants::TemporaryPlaces(..) | Grants::Modules(_) => {}
            Grants::Nothing => {}
        }
    }

    /// The subjects. For everyone, those are the ones that exist.
    pub fn subjects(&self, org: &OrgState, has_stores: bool) -> Vec<SubjectKey> {
        let user = |id: &UserId| (SubjectKind::User, id.to_string());
        let application = |id: &ApplicationId| (SubjectKind::Application, id.to_string());
        let store = |code: &StoreCode| (SubjectKind::Store, code.to_string());
        let till =
            |store: &StoreCode, code: &TillCode| (SubjectKind::Till, format!("{store}/{code}"));
        let mut all = Vec::new();
        if self.is_everyone {
            all.extend(org.users.keys().map(user).chain(org.applications.keys().map(application)));
            if has_stores {
                all.extend(
                    org.stores
                        .keys()
                        .map(store)
                        .chain(org.tills.keys().map(|it| till(&it.0, &it.1))),
                );
            }
            return all;
        }
        all.extend(self.users.iter().map(user).chain(self.applications.iter().map(application)));
        if has_stores {
            all.extend(
                self.stores.iter().map(store).chain(self.tills.iter().map(|it| till(&it.0, &it.1))),
            );
            let tills = self.stores.iter().flat_map(|code| org.tills_of(code));
            all.extend(tills.map(|it| till(&it.store, &it.code)));
        }
        all
    }
}

/// Whether a change can alter the answer for any subject of a kind.
pub(super) fn is_relevant(change: &Delta, request: &Sought<'_>, kind: Option<SubjectKind>) -> bool {
    let Asked::Plain(ask) = request.asked else { return true };
    let has_people = kind.is_none_or(|kind| kind < SubjectKind::Store);
    let is_call = matches!(ask, Ask::Endpoint { .. });
    change.before.iter().chain(&change.after).any(|object| match (object, ask) {
        (Stored::Set(set), Ask::Module { module, .. }) => {
            set.grants.iter().any(|it| [module, CUSTOMER_PII].contains(&it.module.as_str()))
        }
        (Stored::Set(_) | Stored::Role(_), _) => has_people && is_call,
        (Stored::Scope(_) | Stored::Entity(_) | Stored::Control(_) | Stored::UserGroup(_), _) => {
            has_people && !matches!(ask, Ask::Module { .. })
        }
        (Stored::Resource(_) | Stored::Endpoint(_) | Stored::Group(_), _) => is_call,
        _ => true,
    })
}

/// What matters about a store to those who act there.
fn site(store: Option<&Store>) -> Option<impl PartialEq> {
    store.map(|store| (&store.zone, &store.concept, store.active))
}
