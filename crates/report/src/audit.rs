//! Prepares the audit log for people: who made a change, by name, and whether it has been undone.

use std::collections::BTreeMap;

use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, Revision, UserId};
use bailiwick_model::name::fold;
use bailiwick_model::object::{Delta, Meta, Object};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::report::audit::holder;
pub use bailiwick_model::report::audit::{Who, who};
use bailiwick_model::state::State;
pub use bailiwick_plan::undoes;
use bailiwick_plan::{inverse_changes, rebased};

/// Every credential that a person has or had, in one org or in all: by the person's ID, external ID,
/// name or address. A removed user is found by the labels of their credentials too: if they chose
/// no others, these are their name.
pub fn credentials_of(state: &State, org: Option<&OrgCode>, person: &str) -> Vec<CredentialId> {
    let wanted = fold(person);
    let is_meant = |of: &OrgCode, id: &UserId| {
        let user = state.orgs.get(of).and_then(|org| org.users.get(id));
        let called = |user: &bailiwick_model::object::User| {
            fold(user.name.as_str()) == wanted
                || user.more().email.as_deref().is_some_and(|email| fold(email) == wanted)
        };
        let labelled = || {
            state
                .credentials_of(ObjectId::User(of.clone(), id.clone()))
                .any(|one| fold(one.label.as_str()) == wanted)
        };
        let external = state.orgs.get(of).and_then(|it| it.user_by_external_id(person));
        id.as_str() == person
            || external == Some(id)
            || user.map_or_else(labelled, |user| called(user))
    };
    let theirs = state.credentials.values().filter(|one| {
        holder(&one.kind)
            .is_some_and(|(of, id)| org.is_none_or(|org| org == of) && is_meant(of, id))
    });
    theirs.map(|credential| credential.id.clone()).collect()
}

/// Returns whether an entry restored everything that another one had changed. That it names the
/// other as undone is its author's word.
pub fn restores(by: &AuditRow, of: &AuditRow) -> bool {
    let content = |object: Option<&Object>| {
        object.cloned().map(|mut object| {
            *object.meta_mut() = Meta::default();
            object
        })
    };
    let mut made: BTreeMap<ObjectId, Vec<&Delta>> = BTreeMap::new();
    for (id, change) in by.changes.iter().filter_map(|change| Some((change.id()?, change))) {
        made.entry(id).or_default().push(change);
    }
    let is_restored = |change: &Delta| {
        let mut made = change.id().and_then(|id| made.get(&id)).into_iter().flatten();
        made.any(|made| {
            let wanted = rebased(change, made.before.as_ref()).after;
            content(made.after.as_ref()) == content(wanted.as_ref())
        })
    };
    inverse_changes(of).iter().all(is_restored)
}

/// Returns the later entry that undid this one, if that undo hasn't been undone itself. `undoing`
/// lists the entries that undo another, in their order, each with the entry that it undoes.
pub fn undone_by(of: Revision, undoing: &[(Revision, Revision)]) -> Option<Revision> {
    let of_it = undoing.iter().rev().filter(|(by, undone)| *undone == of && *by > of);
    of_it.map(|(by, _)| *by).find(|by| undone_by(*by, undoing).is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_not_marked_as_undone_after_its_undo_is_undone() {
        let undoing = |all: &[(u64, u64)]| {
            all.iter().map(|(by, of)| (Revision(*by), Revision(*of))).collect::<Vec<_>>()
        };
        assert_eq!(undone_by(Revision(4), &undoing(&[])), None);
        assert_eq!(undone_by(Revision(4), &undoing(&[(5, 3), (6, 4)])), Some(Revision(6)));
        assert_eq!(
            undone_by(Revision(4), &undoing(&[(6, 4), (7, 6)])),
            None,
            "it is in force again"
        );
        assert_eq!(undone_by(Revision(4), &undoing(&[(6, 4), (7, 6), (8, 4)])), Some(Revision(8)));
        assert_eq!(undone_by(Revision(4), &undoing(&[(6, 4), (7, 6), (9, 7)])), Some(Revision(6)));
        assert_eq!(undone_by(Revision(4), &undoing(&[(4, 4)])), None);
    }
}
