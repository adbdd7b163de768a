//! A model of who is assigned what, where and when. It is read from the stored objects, and shares
//! no code with the merge or with the checks that it is used to judge.

use std::collections::BTreeSet;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{Application, SetGrant, User, UserGroup};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::state::{OrgState, State};

/// One bundle of one holder at one place. A user's own places and type count as bundles.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Assignment {
    holder: String,
    bundle: String,
    place: Place,
    period: Bounds,
}

/// All assignments of `acme`.
#[derive(Clone, Default)]
pub struct Assignments(BTreeSet<Assignment>);

impl Assignments {
    pub fn of(state: &State) -> Self {
        let org = &state.orgs["acme"];
        let mut all = Self::default();
        org.users.values().for_each(|user| all.add_user(org, user));
        org.user_groups.values().for_each(|group| all.add_group(org, group));
        org.applications.values().for_each(|application| all.add_application(application));
        all
    }

    /// The assignments that `other` does not have in the same form.
    pub fn without<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a Assignment> {
        self.0.difference(&other.0)
    }

    pub fn own_places(&self) -> Self {
        Self(self.0.iter().filter(|it| it.bundle == "own place").cloned().collect())
    }

    /// The holders whose assignments differ from those in `other`.
    pub fn differing_holders(&self, other: &Self) -> BTreeSet<String> {
        self.0.symmetric_difference(&other.0).map(|it| it.holder.clone()).collect()
    }

    /// The moments at which a period begins or ends.
    pub fn boundaries(&self) -> impl Iterator<Item = Tick> {
        self.0.iter().flat_map(|it| it.period.moments())
    }

    /// Whether the holder of `wanted` has its bundle throughout its place at a moment.
    pub fn cover(&self, org: &OrgState, wanted: &Assignment, moment: Tick) -> bool {
        self.like(wanted).any(|held| held.place.covers(org, &wanted.place) && held.holds_at(moment))
    }

    /// The assignments with the holder and the bundle of another.
    pub fn like<'a>(&'a self, other: &'a Assignment) -> impl Iterator<Item = &'a Assignment> {
        self.0.iter().filter(|it| it.holder == other.holder && it.bundle == other.bundle)
    }

    fn add_user(&mut self, org: &OrgState, user: &User) {
        let holder = &format!("user:{}", user.id);
        self.add(holder, &format!("type:{}", user.user_type), &Place::Org, Bounds::ALWAYS);

        for place in org.permanent_places(user) {
            self.add(holder, "own place", &place, Bounds::ALWAYS);
        }
        for temporary in org.temporary_places(&user.id) {
            self.add(holder, "own place", &temporary.place, temporary.bounds);
        }

        self.add_sets(holder, &user.more().sets);
        for member in &user.more().groups {
            self.add(holder, &format!("user-group:{}", member.group), &Place::Org, member.bounds);
        }
        for member in org.attachments.placed_memberships(&user.id) {
            self.add(holder, &format!("placed in {}", member.group), &member.place, member.bounds);
        }
        for grant in &user.more().roles {
            self.add(holder, &format!("role:{}", grant.role), &Place::Org, grant.bounds);
        }
    }

    fn add_group(&mut self, org: &OrgState, group: &UserGroup) {
        let holder = &format!("user-group:{}", group.id);
        self.add_sets(holder, org.attachments.group_sets(&group.id));
        for target in org.attachments.may_assign(&group.id) {
            self.add(holder, &format!("may-assign:{target}"), &Place::Org, Bounds::ALWAYS);
        }

        for grant in group.controls.iter() {
            let everywhere = grant.places.is_empty().then_some(&Place::Org);
            for place in grant.places.iter().chain(everywhere) {
                self.add(holder, &format!("access-control:{}", grant.control), place, grant.bounds);
            }
        }
    }

    fn add_application(&mut self, application: &Application) {
        let holder = &format!("application:{}", application.id);
        for grant in application.roles.iter() {
            self.add(holder, &format!("role:{}", grant.role), &Place::Org, grant.bounds);
        }
        for scope in application.scopes.iter() {
            self.add(holder, &format!("scope:{scope}"), &Place::Org, Bounds::ALWAYS);
        }
    }

    fn add_sets(&mut self, holder: &str, sets: &[SetGrant]) {
        for grant in sets {
            for place in &grant.places {
                self.add(holder, &format!("permission-set:{}", grant.set), place, grant.bounds);
            }
        }
    }

    fn add(&mut self, holder: &str, bundle: &str, place: &Place, period: Bounds) {
        let place = place.clone();
        self.0.insert(Assignment { holder: holder.into(), bundle: bundle.into(), place, period });
    }
}

impl Assignment {
    pub fn holds_at(&self, moment: Tick) -> bool {
        self.period.hold(moment)
    }
}
