//! The content hash, which covers the policy but not times, authors, secrets, keys, retired IDs,
//! the incarnation, proposals or the audit log. Clusters with the same policy have the same hash,
//! so it verifies exports, undos, snapshots and restores. It is computed on demand.

use std::sync::Arc;

use bailiwick_model::object::{CredentialKind, Meta, Object, Secret, SyncMarks};
use bailiwick_model::state::State;
use sha2::{Digest, Sha256};

use crate::keys::object;

/// The SHA-256 of every object in key order, with `Meta` and secrets blanked.
pub fn content_hash(state: &State) -> [u8; 32] {
    let mut hash = Sha256::new();
    for mut object in state.objects() {
        *object.meta_mut() = Meta::default();

        match &mut object {
            // Keys and one-time codes are generated again when the same policy is loaded elsewhere.
            Object::Credential(credential) => match credential.kind {
                CredentialKind::Application { .. } | CredentialKind::Invitation { .. } => continue,
                CredentialKind::Operator
                | CredentialKind::User { .. }
                | CredentialKind::EnforcementPoint { .. } => {
                    Arc::make_mut(credential).secret = Secret::TokenHash([0; 32]);
                }
            },
            Object::Cluster(cluster) => {
                let cluster = Arc::make_mut(cluster);
                cluster.retired_nodes.clear();
                // A cluster restored from a backup has the backup's content.
                cluster.incarnation = 1;
            }
            // Like `Meta`, these record how the content came about.
            Object::Attachment(it) if it.value.kind().is_internal() => continue,
            Object::User(user) => *user = Arc::new(user.with_sync_marks(SyncMarks::default())),
            Object::Tombstone(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Clock(_)
            | Object::Proposal(_) => continue,
            Object::Org(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Store(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Endpoint(_)
            | Object::Group(_)
            | Object::Scope(_)
            | Object::Entity(_)
            | Object::Control(_)
            | Object::UserGroup(_)
            | Object::Set(_)
            | Object::Role(_)
            | Object::Application(_)
            | Object::Override(_)
            | Object::Settings(_)
            | Object::Platform(_)
            | Object::Rule(_)
            | Object::Hours(_)
            | Object::Attachment(_) => {}
        }

        for part in [object::key(&object.id()), object::body(&object)] {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(&part);
        }
    }
    hash.finalize().into()
}

#[cfg(test)]
mod tests {
    use bailiwick_model::command::{Actor, Command, Envelope};
    use bailiwick_model::ids::{RequestId, Tick};
    use bailiwick_model::outcome::{Rejection, RejectionCode};
    use bailiwick_plan::execute::execute_with;
    use bailiwick_plan::{Plan, plan_submission};

    use super::*;
    use crate::sample;

    fn state(objects: &[Object]) -> State {
        let mut state = State::default();
        for object in objects {
            state.put(object);
        }
        state
    }

    #[test]
    fn times_authors_and_secrets_do_not_count_and_everything_else_does() {
        let mut objects = sample::objects();
        let before = content_hash(&state(&objects));
        for object in &mut objects {
            object.meta_mut().updated_by = "somebody else".into();
            object.meta_mut().revision.0 += 9;
            if let Object::Credential(credential) = object {
                Arc::make_mut(credential).secret = Secret::CertificateFingerprint([9; 32]);
            }
            if let Object::Cluster(cluster) = object {
                Arc::make_mut(cluster).incarnation += 1;
            }
        }
        assert_eq!(content_hash(&state(&objects)), before);
        for object in &mut objects {
            if let Object::Store(store) = object {
                Arc::make_mut(store).active ^= true;
            }
        }
        assert_ne!(content_hash(&state(&objects)), before);
    }

    /// Builds that word a message differently must still agree on both hashes.
    #[test]
    fn messages_enter_neither_the_content_hash_nor_the_history_hash() {
        let execute_worded = |text: &str, is_rejected: bool| {
            let mut state = State::default();
            let envelope = Envelope {
                request_id: RequestId(1).remade_at(Tick(1_000)),
                actor: Actor::System,
                proposed_at: Tick(1_000),
                reads: Vec::new(),
                reason: None,
                job: None,
                command: Command::InitCluster {
                    cluster: "test".into(),
                    operator: Secret::TokenHash([1; 32]),
                },
            };
            let executed = execute_with(&mut state, &envelope, |state, submission, now| {
                if is_rejected {
                    return Err(Rejection::new(RejectionCode::Forbidden, text));
                }
                Ok(Plan { warnings: vec![text.into()], ..plan_submission(state, submission, now)? })
            });
            assert_eq!(executed.row.is_none(), is_rejected);
            let history = executed.row.map(|row| crate::keys::audit::chain(&[0; 32], row).head);
            (state.requests.clone(), content_hash(&state), history)
        };
        for is_rejected in [false, true] {
            let [old, new] = ["old", "new"].map(|text| execute_worded(text, is_rejected));
            assert_ne!(old.0, new.0, "the recorded outcomes keep the message");
            assert_eq!((old.1, old.2), (new.1, new.2));
        }
    }

    #[test]
    fn keys_codes_and_the_clock_do_not_count_and_every_bundle_and_assignment_does() {
        let last = sample::proposals::objects().into_iter().map(|(_, object)| object);
        let objects: Vec<Object> =
            sample::objects().into_iter().chain(sample::later_objects()).chain(last).collect();
        let whole = content_hash(&state(&objects));
        for left_out in &objects {
            let mut without = state(&objects);
            without.remove(&left_out.id());
            let key = matches!(left_out, Object::Credential(c) if matches!(c.kind, CredentialKind::Application { .. } | CredentialKind::Invitation { .. }));
            let silent = key
                || matches!(
                    left_out,
                    Object::Clock(_) | Object::Tombstone(_) | Object::Proposal(_)
                );
            assert_eq!(content_hash(&without) == whole, silent, "{}", left_out.id());
        }
    }
}
