//! Draws rules, opening hours, placed memberships, `may-assign`, and the steps of hiring.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::people::{invite, put_users, redeem, user_row};
use bailiwick_fixtures::schedules::HOUR;
use bailiwick_fixtures::world::{by, id, put_stores, user_id};
use bailiwick_fixtures::{ac, chain};
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::model::access_rule::{Amendment, RuleCommand, RuleEdit, RuleTerms};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};
use bailiwick_policy::place::Bounds;

use super::{Draw, Sent};
use crate::histories::{PLACES, STORES, at, pick, verb};

const RULES: [&str; 3] = ["till", "local", "extra"];
const TESTS: [&[&str]; 4] = [
    &[],
    &["resource.amount in 0..50"],
    &["resource.amount in 0..500"],
    &["resource.amount in 0..50", "store is open"],
];

impl Draw<'_> {
    /// A change that can be deferred.
    pub(super) fn retail_change(&mut self) -> Command {
        match self.rng.below(9) {
            0 | 1 => self.rule(),
            2 => self.hours(),
            3 => self.may_assign(),
            4 => self.time_zone(),
            5 => self.attachment_edit(),
            6 => chain::staff(self.staff_group(), verb(self.rng), &[self.user()]),
            _ => self.loan(),
        }
    }

    pub(super) fn rule(&mut self) -> Command {
        let name = pick(self.rng, &RULES);
        match self.rng.below(12) {
            0 => chain::remove_rule(name),
            8..=11 => self.limit(name),
            1 | 2 => chain::rule_except(name, &[pick(self.rng, &PLACES[1..])]),
            3 => {
                let group = Some(self.staff_group().into());
                chain::edit_rule(name, RuleEdit { group, ..RuleEdit::default() })
            }
            _ => {
                let action = pick(self.rng, &["refund/issue", "refund/issue", "order/update"]);
                let tests = TESTS[self.rng.below(TESTS.len())];
                let terms = chain::terms(self.staff_group(), action, tests);
                let terms = RuleTerms { at: at(self.rng), bounds: self.period(), ..terms };
                chain::set_rule(name, terms)
            }
        }
    }

    /// A local limit, its removal, or another amount for the rule itself.
    fn limit(&mut self, name: &str) -> Command {
        let place = id(pick(self.rng, &PLACES[1..]));
        let amount = pick(self.rng, &["20", "50", "500"]).parse().expect("an amount");
        let request = match self.rng.below(6) {
            0 => RuleCommand::Amend(Amendment { up_to: Some(amount), ..Amendment::default() }),
            1 => RuleCommand::Limit(LimitCommand::Remove { place, bounds: Bounds::ALWAYS }),
            _ => {
                let limit = LocalLimit { place, bounds: self.period(), amount };
                RuleCommand::Limit(LimitCommand::Set(limit))
            }
        };
        chain::rule_command(name, request)
    }

    /// The questions are asked on the afternoon of this date, in London.
    pub(super) fn hours(&mut self) -> Command {
        const DATE: &str = "2025-06-22";

        let place = pick(self.rng, &PLACES);
        let window = pick(self.rng, &["08:00-12:00", "08:00-20:00"]);
        match self.rng.below(6) {
            0 => chain::remove_hours(place, self.rng.one_in(3).then_some(DATE)),
            1 => chain::dated_hours(place, DATE, &[]),
            2 => chain::dated_hours(place, DATE, &[window]),
            _ => chain::weekly_hours(place, &[&format!("Mon-Sun {window}")]),
        }
    }

    pub(super) fn may_assign(&mut self) -> Command {
        let group = if self.rng.one_in(3) { self.group() } else { "managers" };
        chain::may_assign(group, verb(self.rng), &[self.staff_group()])
    }

    pub(super) fn loan(&mut self) -> Command {
        let user = self.user();
        self.loan_of(user)
    }

    /// Adds a placed membership, or extends or ends one that the user has.
    pub(super) fn loan_of(&mut self, user: &str) -> Command {
        let held = self.world.acme_state().attachments.placed_memberships(&id(user));
        let held = Vec::from_iter(held.iter().cloned());
        let Some(old) = self.rng.choose(&held).filter(|_| self.rng.one_in(2)) else {
            return chain::loan(user, self.staff_group(), pick(self.rng, &PLACES), self.period());
        };

        let place = old.place.to_string();
        if self.rng.one_in(2) {
            chain::end_loan(user, old.group.as_str(), &place)
        } else {
            chain::loan(user, old.group.as_str(), &place, self.period())
        }
    }

    /// A manager creates a user, and then invites them and makes them a cashier, in any order.
    pub(super) fn hiring(&mut self) -> Sent {
        let manager = by(pick(self.rng, &["acme-nor", "acme-nor", "acme-adm"]));
        let user = &format!("hire-{}", self.number / 60);
        if !self.is_active(user) {
            return (manager, self.new_hire(user));
        }

        let code = format!("code-{user}");
        match self.rng.below(6) {
            0 | 1 => (manager, invite(user, &code, self.byte(), 4 * HOUR)),
            2 => (by(&code), redeem(&format!("own-{user}"), self.byte())),
            3 => (manager, chain::loan(user, "cashiers", "store:north-2", self.period())),
            _ => (manager, ac::members_until("cashiers", Verb::Add, &[user], self.period())),
        }
    }

    fn new_hire(&mut self, user: &str) -> Command {
        let row = user_row(user, &["store:north-1"]);
        let name = format!("{user}@a.example");
        let create = |row| put_users(PutMode::Create, vec![row]);
        match self.rng.below(5) {
            0 => create(UserRow { email: Field::To(name.into()), ..row }),
            1 => compound(vec![create(row)], vec![external(user_id(user), &name)]),
            _ => create(row),
        }
    }

    fn time_zone(&mut self) -> Command {
        let time_zone = Field::To(pick(self.rng, &["Europe/London", "Asia/Tokyo"]).into());
        let row = StoreRow { time_zone, ..StoreRow::new(id(pick(self.rng, &STORES))) };
        put_stores(PutMode::Edit, vec![row])
    }

    /// Replaces an attachment without its command.
    fn attachment_edit(&mut self) -> Command {
        let group = id(pick(self.rng, &["cashiers", "keepers"]));
        let edit = if self.rng.one_in(3) {
            let value = AttachmentValue::MayAssign([group].into());
            AttachmentEdit::Set { target: chain::staff_group_id("managers"), value }
        } else {
            let place = id(pick(self.rng, &PLACES));
            let membership = PlacedMembership { group, place, bounds: self.period() };
            let value = AttachmentValue::PlacedMemberships([membership].into());
            AttachmentEdit::Set { target: user_id(self.user()), value }
        };
        compound(Vec::new(), vec![edit])
    }

    fn staff_group(&mut self) -> &'static str {
        match self.rng.below(6) {
            0..=2 => "cashiers",
            3 => "managers",
            _ => self.group(),
        }
    }
}
