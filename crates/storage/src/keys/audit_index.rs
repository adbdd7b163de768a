//! Space `audit-index`: the revisions about each organisation, actor and object. The key is
//! `[kind u8][length u16][subject][revision u64]`, so a subject's revisions are adjacent and in
//! order. The value is empty.

use std::collections::BTreeSet;

use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision};
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::relations::{changes_group_sets, related_objects};

use super::object;
use crate::fault::Fault;

// These are stored on disk: never change or reuse one.
const ORG: u8 = 1;
const ACTOR: u8 = 2;
const OBJECT: u8 = 3;
const RELATIONS: u8 = 4;
const GROUP_ASSIGNMENTS: u8 = 5;
// 6 is `audit_relations::MARK`.

const SYSTEM: u8 = 0;
const CREDENTIAL: u8 = 1;

/// What a list of audit rows is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AuditSubject {
    /// The changes in an organisation, including those that cluster-wide entries made to it.
    Org(OrgCode),
    /// The changes that an actor made.
    Actor(Actor),
    /// The changes to an object.
    Object(ObjectId),
    /// The changes to an object's relations, such as its members. Until older rows are indexed, a
    /// list also has unrelated rows of the object's organisation.
    Relations(ObjectId),
    /// The changes to the assignments of a permission set to user groups.
    GroupAssignments(ObjectId),
}

impl AuditSubject {
    /// Whether a row is about this subject.
    pub fn has(&self, row: &AuditRow) -> bool {
        match self {
            Self::Org(org) => orgs(row).contains(org),
            Self::Actor(actor) => row.actor == *actor,
            Self::Object(id) => row.changes.iter().any(|change| change.id().as_ref() == Some(id)),
            Self::Relations(id) => row.changes.iter().any(|it| related_objects(it).contains(id)),
            Self::GroupAssignments(id) => row
                .changes
                .iter()
                .any(|it| changes_group_sets(it) && related_objects(it).contains(id)),
        }
    }

    fn prefix(&self) -> Vec<u8> {
        let (kind, subject) = match self {
            Self::Org(org) => (ORG, org.as_str().as_bytes().to_vec()),
            Self::Actor(Actor::System) => (ACTOR, vec![SYSTEM]),
            Self::Actor(Actor::Credential(id)) => {
                (ACTOR, [&[CREDENTIAL], id.as_str().as_bytes()].concat())
            }
            Self::Object(id) => (OBJECT, object::key(id)),
            Self::Relations(id) => (RELATIONS, object::key(id)),
            Self::GroupAssignments(id) => (GROUP_ASSIGNMENTS, object::key(id)),
        };

        // IDs are limited to far less than this.
        let length = u16::try_from(subject.len()).unwrap_or(u16::MAX);
        let mut key = vec![kind];
        key.extend_from_slice(&length.to_be_bytes());
        key.extend_from_slice(&subject);
        key
    }

    /// The index key for this subject and a revision.
    pub(crate) fn key(&self, revision: Revision) -> Vec<u8> {
        let mut key = self.prefix();
        key.extend_from_slice(&revision.0.to_be_bytes());
        key
    }
}

pub(crate) fn revision(key: &[u8]) -> Result<Revision, Fault> {
    let (_subject, revision) = key
        .split_last_chunk::<8>()
        .ok_or_else(|| Fault::corrupt("audit-index", "invalid key: too short"))?;
    Ok(Revision(u64::from_be_bytes(*revision)))
}

/// The organisations that a row is about.
fn orgs(row: &AuditRow) -> BTreeSet<&OrgCode> {
    match &row.org {
        Some(org) => BTreeSet::from([org]),
        None => row.changes.iter().filter_map(Delta::org).collect(),
    }
}

/// The index keys of a row for its organisations, its actor and its objects.
pub(crate) fn keys(row: &AuditRow) -> Vec<Vec<u8>> {
    let org = orgs(row).into_iter().cloned().map(AuditSubject::Org);
    let actor = AuditSubject::Actor(row.actor.clone());
    let objects = row.changes.iter().filter_map(Delta::id).map(AuditSubject::Object);
    org.chain([actor]).chain(objects).map(|subject| subject.key(row.revision)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn one_subjects_revisions_lie_together_in_order(a: u64, b: u64, short in "[a-z]{1,8}", more in "[a-z0-9]{1,8}") {
            let subject = AuditSubject::Org(short.parse().unwrap());
            let longer = AuditSubject::Org(format!("{short}{more}").parse().unwrap());
            prop_assert_eq!(subject.key(Revision(a)).cmp(&subject.key(Revision(b))), a.cmp(&b));
            prop_assert_eq!(revision(&subject.key(Revision(a))), Ok(Revision(a)));
            let between = subject.key(Revision(0))..subject.key(Revision(u64::MAX));
            prop_assert!(!between.contains(&longer.key(Revision(a))));
        }
    }

    #[test]
    fn a_row_is_found_under_all_that_it_is_about() {
        let row = sample::audit_row(7);
        let keys = keys(&row);
        for subject in [
            AuditSubject::Org(row.org.clone().unwrap()),
            AuditSubject::Actor(row.actor.clone()),
            AuditSubject::Object(row.changes[0].id().unwrap()),
        ] {
            assert!(subject.has(&row));
            assert!(keys.contains(&subject.key(Revision(7))));
        }
    }
}
