//! The limits that the users of an organisation share. Each also limits single users, so that
//! nobody can keep the others from working.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::limits::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};

pub(super) struct Quota {
    of_org: usize,
    /// The limit of a user who is not an owner. Each owner may use half of `of_org`, and so may all
    /// operators together.
    of_user: usize,
    items: &'static str,
    remedy: &'static str,
}

pub(super) const PROPOSALS: Quota = Quota {
    of_org: PROPOSALS_MAX,
    of_user: PROPOSALS_OF_ONE_MAX,
    items: "pending proposals",
    remedy: "have some approved, declined or withdrawn first",
};
/// Any user can make requests, so they must not use up the room for other proposals.
pub(super) const REQUESTS: Quota = Quota { items: "pending requests", ..PROPOSALS };
pub(super) const SCHEDULES: Quota = Quota {
    of_org: SCHEDULES_MAX,
    of_user: SCHEDULES_OF_ONE_MAX,
    items: "pending or failed schedules",
    remedy: "cancel some first",
};
pub(super) const OPEN_REVIEWS: Quota = Quota {
    of_org: REVIEWS_OPEN_MAX,
    of_user: REVIEWS_OPEN_OF_ONE_MAX,
    items: "open reviews",
    remedy: "close one first",
};
pub(super) const REVIEWS: Quota = Quota {
    of_org: REVIEWS_MAX,
    of_user: REVIEWS_OF_ONE_MAX,
    items: "reviews",
    remedy: "have an owner export and delete an old one first",
};

impl Quota {
    /// Checks that there is room for another item. `are_own` says for each existing one whether it
    /// is the author's.
    pub(super) fn check(
        &self,
        state: &State,
        org: &OrgState,
        author: &Viewer,
        are_own: impl Iterator<Item = bool>,
    ) -> Result<(), Rejection> {
        let Self { of_org, of_user, items, remedy } = *self;
        let mut all = 0;
        let mut own = 0;
        for is_own in are_own {
            all += 1;
            own += usize::from(is_own);
        }

        let author_limit = match author.sees_all(state, org.org.org.as_str()) {
            true if state.replays_version_1() => of_org,
            true => of_org / 2,
            false => of_user,
        };

        let message = if all >= of_org {
            format!("organisation `{}` already has {of_org} {items}: {remedy}", org.org.org)
        } else if own >= author_limit {
            format!("you already have {author_limit} {items}: {remedy}")
        } else {
            return Ok(());
        };
        Err(Rejection::new(RejectionCode::TooMany, message))
    }
}
