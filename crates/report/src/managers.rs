//! Finds the admins who manage a user.

use std::collections::{BTreeMap, BTreeSet};

use super::impact::places_covering;
use crate::authority::rights::AdminRights;
use crate::model::ids::UserId;
use crate::model::object::{User, UserType};
use crate::model::place::Place;
use crate::model::state::{OrgState, State};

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
