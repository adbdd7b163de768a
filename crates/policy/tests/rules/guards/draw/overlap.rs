//! Makes deferred and immediate changes meet at one user, which independent draws rarely do.
//!
//! A history consists of rounds. Each begins with changes of one user's assignments, of which some
//! are deferred and take effect after the others. All come from the same generator.

use bailiwick_fixtures::chain::loan;
use bailiwick_fixtures::people::put_users;
use bailiwick_fixtures::proposals::{approve, propose, require_approval};
use bailiwick_fixtures::schedules;
use bailiwick_fixtures::world::{by, id, operator};
use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::object::UserMore;
use bailiwick_policy::place::{Bounds, Place};

use super::{Draw, Sent};
use crate::histories::{GROUPS, PLACES, SETS, USERS, pick, verb};

/// The number of steps in a round.
const ROUND: u64 = 20;

/// Draws the next change, or `None` in the part of a round that is left to the other generators.
pub(super) fn next(draw: &mut Draw<'_>) -> Option<Sent> {
    let users = &USERS[1..];
    let user = users[(draw.number / ROUND) as usize % users.len()];
    let is_approval_required = draw.world.acme_state().approval_required();
    match draw.number % ROUND {
        0 if draw.rng.one_in(3) => Some(draw.by_person(|it| it.loan_at_home(user))),
        0 => Some(draw.by_person(|it| it.new_set(user, &it.held_by(user)))),
        3 | 4 => Some(draw.by_person(|it| it.edit_of(user))),
        1 | 2 => Some(draw.deferral_of(user)),
        5..=7 => draw.completion(),
        // Approval would otherwise stay required for long, and leave few immediate changes.
        18 if is_approval_required => Some((operator(), propose(require_approval(false)))),
        19 if is_approval_required => {
            let (latest, _) = draw.world.acme_state().proposals.get_max()?;
            let approval = approve(*latest);
            Some(draw.by_person(|_| approval))
        }
        19 if draw.rng.one_in(3) => Some((operator(), require_approval(true))),
        _ => None,
    }
}

impl Draw<'_> {
    fn deferral_of(&mut self, user: &str) -> Sent {
        // What a reassignment does depends on the user's other assignments.
        let change =
            if self.rng.one_in(2) { self.reassignment_of(user) } else { self.edit_of(user) };
        // Anyone can make a request, so a random sender would rarely make an ordinary proposal.
        let author = self.sender_of(&change);
        match self.rng.below(6) {
            0 => (by(&self.user_credential()), propose(change)),
            1 | 2 => (author, propose(change)),
            3 | 4 => (author, schedules::at(self.soon(), change)),
            _ => (author, propose(schedules::at(self.soon(), change))),
        }
    }

    /// Approves one of the latest proposals, or runs the next schedule.
    fn completion(&mut self) -> Option<Sent> {
        let proposals = self.world.acme_state().proposals.keys();
        let latest = Vec::from_iter(proposals.rev().take(2).copied());
        let has_schedule = self.world.state.next_schedule().is_some();
        if has_schedule && (latest.is_empty() || self.rng.one_in(2)) {
            return Some(self.run());
        }

        let proposal = *self.rng.choose(&latest)?;
        Some(self.by_person(|_| approve(proposal)))
    }

    /// A change of a user's assignments or places, often of one that the user has.
    fn edit_of(&mut self, user: &str) -> Command {
        let held = self.held_by(user);
        match self.rng.below(16) {
            0..=4 => self.edit_of_held_set(user, &held),
            5 | 6 => self.new_set(user, &held),
            7 | 8 => self.membership(user, &held),
            9 => self.own_places(user, &held),
            10 => self.widening_of(user),
            11..=14 => self.loan_of(user),
            _ => self.reassignment_of(user),
        }
    }

    fn edit_of_held_set(&mut self, user: &str, held: &UserMore) -> Command {
        let Some(grant) = self.rng.choose(&held.sets) else { return self.new_set(user, held) };
        let place = self.rng.choose(&grant.places).cloned();
        let verb = verb(self.rng);
        let periods = [(); 3].map(|()| self.period_for(verb));
        let bounds = periods.into_iter().find(|it| *it != grant.bounds).unwrap_or_default();
        let set = Assign { bounds, ..Assign::new(grant.set.as_str()).at(Vec::from_iter(place)) };
        assign_set(user, verb, set)
    }

    fn new_set(&mut self, user: &str, held: &UserMore) -> Command {
        let own = self.rng.choose(&held.places).filter(|_| !self.rng.one_in(4));
        let place = own.cloned().unwrap_or_else(|| self.place());
        let bounds = self.period();
        let set = Assign { bounds, ..Assign::new(pick(self.rng, &SETS)).at(vec![place]) };
        assign_set(user, Verb::Add, set)
    }

    /// A placed membership that a move of the user can take along.
    fn loan_at_home(&mut self, user: &str) -> Command {
        let held = self.held_by(user);
        let place = self.rng.choose(&held.places).cloned().unwrap_or_else(|| self.place());
        loan(user, "cashiers", &place.to_string(), self.period())
    }

    fn membership(&mut self, user: &str, held: &UserMore) -> Command {
        let own = self.rng.choose(&held.groups).filter(|_| self.rng.one_in(2));
        let group = own.map_or_else(|| pick(self.rng, &GROUPS), |it| it.group.as_str());
        let verb = if own.is_some() && self.rng.one_in(2) { Verb::Remove } else { Verb::Add };
        Command::AssignMembers {
            org: id("acme"),
            group: group.into(),
            verb,
            users: vec![id(user)],
            bounds: self.period_for(verb),
            applications: Vec::new(),
        }
    }

    fn own_places(&mut self, user: &str, held: &UserMore) -> Command {
        let mut places = held.places.clone();
        places.retain(|_| !self.rng.one_in(3));
        places.push(self.place());
        let row = UserRow { places: Field::To(places), ..UserRow::new(id(user)) };
        put_users(PutMode::Edit, vec![row])
    }

    fn held_by(&self, user: &str) -> UserMore {
        self.world.acme_state().users.get(user).map(|it| it.more().clone()).unwrap_or_default()
    }

    fn place(&mut self) -> Place {
        id(pick(self.rng, &PLACES))
    }

    fn period_for(&mut self, verb: Verb) -> Bounds {
        if verb == Verb::Remove { Bounds::ALWAYS } else { self.period() }
    }
}

fn assign_set(user: &str, verb: Verb, set: Assign) -> Command {
    let sets = vec![set];
    Command::AssignSets { org: id("acme"), user: id(user), verb, sets, permissions: Vec::new() }
}
