//! Chooses the cluster that the client belongs to, if its addresses lead to several. No I/O.
//!
//! A member that has lost its data can return as a cluster of its own, with its old name, address
//! and certificate. Only the identities that the nodes state tell the two apart.

use bailiwick_model::ids::Tick;
use bailiwick_rpc::cluster_id::ClusterId;

/// Stands for the cluster of a node of release 9dcfe096, which states none. During a rolling upgrade
/// that is the cluster of the newer nodes, but a stranger on the other release looks the same. So
/// while one release has the majority, only its nodes are used.
pub(crate) const UNSTATED: ClusterId = ClusterId { created_at: Tick(0), incarnation: 0 };

/// What each listed address has stated, or `None` if it has not responded or has no state.
pub(crate) type Statements = Vec<Option<ClusterId>>;

/// The cluster to which calls may go, and the evidence for it.
#[derive(Default, Debug)]
pub(crate) struct Choice {
    /// The cluster to which the last call went. Never [`UNSTATED`], like `chosen`.
    used: Option<ClusterId>,
    chosen: Option<ClusterId>,
    admits_unstated: bool,
    statements: Statements,
}

impl Choice {
    /// Returns whether a call may go to a node of this cluster. If so, the client is bound to that
    /// cluster and its later incarnations.
    pub fn admit(&mut self, id: ClusterId) -> bool {
        if id == UNSTATED {
            return self.admits_unstated;
        }

        let is_chosen = self.chosen == Some(id);
        if is_chosen {
            self.used = self.chosen;
        }
        is_chosen
    }

    /// Chooses again, from the results of a survey.
    pub fn update(&mut self, statements: Statements) {
        let most = majority(&statements);
        let stated: Statements =
            statements.iter().map(|id| id.filter(|id| *id != UNSTATED)).collect();

        self.chosen = match self.used {
            None if most == Some(UNSTATED) => None,
            None => choose_first(&stated),
            Some(used) => choose_again(used, &stated),
        };
        self.admits_unstated =
            statements.contains(&Some(UNSTATED)) && most.is_none_or(|most| most == UNSTATED);
        self.statements = statements;
    }

    /// Whether the last survey found this cluster at the address with this index.
    pub fn has_found(&self, index: usize, id: ClusterId) -> bool {
        self.statements.get(index) == Some(&Some(id))
    }

    /// Explains why a node of this cluster is not admitted.
    pub fn objection(&self, id: ClusterId) -> String {
        if id == UNSTATED || majority(&self.statements) == Some(UNSTATED) {
            "the node's cluster cannot be confirmed while most nodes run another release".to_owned()
        } else {
            format!("the node belongs to another cluster ({id})")
        }
    }

    /// Explains why no cluster is chosen although nodes have responded, if that is so.
    pub fn conflict(&self, addresses: &[String]) -> Option<String> {
        if self.chosen.is_some() || self.admits_unstated {
            return None;
        }

        let found: Vec<String> = addresses
            .iter()
            .zip(&self.statements)
            .filter_map(|(address, id)| {
                let id = id.filter(|id| *id != UNSTATED)?;
                Some(format!("`{address}`: {id}"))
            })
            .collect();
        if found.is_empty() {
            return None;
        }

        let found = found.join("; ");
        Some(match self.used {
            None => format!(
                "cannot tell which cluster is meant, because the listed nodes belong to different \
                 ones ({found}): stop the node that does not belong, or remove its address"
            ),
            Some(used) => format!(
                "most listed nodes belong to another cluster ({found}) than the one that this \
                 client has used ({used}): if theirs is the right one, restart the client"
            ),
        })
    }
}

/// The cluster that more than half of the listed addresses state.
pub(crate) fn majority(statements: &[Option<ClusterId>]) -> Option<ClusterId> {
    let count = |id: ClusterId| statements.iter().filter(|other| **other == Some(id)).count();
    statements.iter().flatten().copied().find(|id| count(*id) > statements.len() / 2)
}

/// Without a majority, the nodes that respond must be of one origin. Those of its older
/// incarnations are left over from before a restore.
fn choose_first(statements: &[Option<ClusterId>]) -> Option<ClusterId> {
    majority(statements).or_else(|| {
        let mut stated = statements.iter().flatten().copied();
        let newest = stated.clone().max()?;
        stated.all(|id| id.has_origin_of(newest)).then_some(newest)
    })
}

/// A client only ever moves to a later incarnation of the cluster that it has used.
fn choose_again(used: ClusterId, statements: &[Option<ClusterId>]) -> Option<ClusterId> {
    match majority(statements) {
        Some(most) if most.has_origin_of(used) => Some(most.max(used)),
        // The client may have started while only a stranger was reachable, or the cluster may have
        // been replaced. Neither cluster is safe to use.
        Some(_) => None,
        None => {
            let own = statements.iter().flatten().copied().filter(|id| id.has_origin_of(used));
            own.chain([used]).max()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OURS: Option<ClusterId> = Some(ClusterId { created_at: Tick(1_000), incarnation: 1 });
    const RESTORED: Option<ClusterId> = Some(ClusterId { created_at: Tick(1_000), incarnation: 9 });
    const STRANGER: Option<ClusterId> = Some(ClusterId { created_at: Tick(5_000), incarnation: 1 });

    #[test]
    fn a_new_client_takes_the_majority_or_the_only_origin() {
        for (statements, expected) in [
            ([STRANGER, OURS, OURS], OURS),
            ([RESTORED, OURS, OURS], OURS),
            ([None, None, OURS], OURS),
            ([RESTORED, OURS, None], RESTORED),
            ([STRANGER, OURS, None], None),
            ([STRANGER, OURS, RESTORED], None),
            ([None, None, None], None),
        ] {
            assert_eq!(choose_first(&statements), expected, "{statements:?}");
        }
        assert_eq!(choose_first(&[OURS, STRANGER]), None, "half is no majority");
    }

    #[test]
    fn a_client_leaves_its_cluster_only_for_a_later_incarnation() {
        for (used, statements, expected) in [
            (OURS, [STRANGER, None, None], OURS),
            (OURS, [STRANGER, OURS, None], OURS),
            (OURS, [RESTORED, OURS, OURS], OURS),
            (OURS, [RESTORED, OURS, None], RESTORED),
            (OURS, [RESTORED, STRANGER, None], RESTORED),
            (RESTORED, [None, OURS, None], RESTORED),
            (RESTORED, [RESTORED, OURS, OURS], RESTORED),
            (STRANGER, [STRANGER, OURS, OURS], None),
        ] {
            assert_eq!(choose_again(used.unwrap(), &statements), expected, "{statements:?}");
        }
    }
}
