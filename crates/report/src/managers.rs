//! Finds the admins who manage a user.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_model::ids::UserId;
use bailiwick_model::object::{User, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::impact::places_covering;

/// The active admins of an organisation who are people. They are indexed by place, so that no user
/// is compared with all of them.
pub(super) struct Managers<'a> {
    org: &'a OrgState,
    by_place: BTreeMap<&'a Place, Vec<AdminRights<'a>>>,
}

impl<'a> Managers<'a> {
    pub fn new(
        state: &'a State,
        org: &'a OrgState,
        is_eligible: impl Fn(&AdminRights<'a>) -> bool,
    ) -> Self {
        let mut by_place = BTreeMap::<_, Vec<_>>::new();
        for user in org.users.values().filter(|it| it.active && it.user_type == UserType::Admin) {
            let rights = AdminRights { state, org, user };
            if is_eligible(&rights) && !org.attachments.is_service_account(&user.org, &user.id) {
                for place in &user.more().places {
                    by_place.entry(place).or_default().push(rights);
                }
            }
        }
        Self { org, by_place }
    }

    pub fn of(&self, user: &User) -> BTreeSet<&'a UserId> {
        let first = user.more().places.first();
        let above = first.map(|place| places_covering(self.org, place)).unwrap_or_default();
        let candidates = above.iter().filter_map(|place| self.by_place.get(place)).flatten();
        candidates.filter(|rights| rights.manages(user)).map(|rights| &rights.user.id).collect()
    }
}
