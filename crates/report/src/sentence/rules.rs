//! Words the changes of rules, opening hours, placed memberships and `may-assign` as instructions.

use bailiwick_model::access_rule::{Amendment, RuleCommand, RuleEdit, RuleTerms, TimeLimit};
use bailiwick_model::command::{Reference, Verb};
use bailiwick_model::condition::{Date, RuleTest};
use bailiwick_model::hours::HoursCommand;
use bailiwick_model::ids::RuleId;
use bailiwick_model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_model::memberships::{EditMayAssign, PlaceMembers, Placement};
use bailiwick_model::place::{Bounds, Place};
use itertools::Itertools;

use super::kind::Kind;
use super::{Writer, listed};

impl Writer<'_> {
    pub(super) fn rule(&self, id: &RuleId, command: &RuleCommand) -> String {
        match command {
            RuleCommand::Set(terms) => format!("set rule {id}: {}", self.rule_terms(terms)),
            RuleCommand::Create(terms) => format!("create rule {id}: {}", self.rule_terms(terms)),
            RuleCommand::Edit(edit) if *edit == RuleEdit::default() => format!("edit rule {id}"),
            RuleCommand::Edit(edit) => format!("make rule {id} apply{}", self.rule_edit(edit)),
            RuleCommand::Remove => format!("delete rule {id}"),
            RuleCommand::Amend(amendment) => {
                format!("make rule {id} {}", self.amendment(amendment))
            }
            RuleCommand::Limit(LimitCommand::Set(LocalLimit { place, bounds, amount })) => {
                let place = self.place(place);
                format!("limit rule {id} to {amount} at {place}{}", self.period(*bounds))
            }
            RuleCommand::Limit(LimitCommand::Remove { place, bounds }) => {
                let place = self.place(place);
                format!("remove the limits of rule {id} at {place}{}", self.period(*bounds))
            }
        }
    }

    pub(super) fn hours(&self, place: &Place, command: &HoursCommand) -> String {
        let opening = match command {
            HoursCommand::Set(opening) => opening,
            HoursCommand::Remove { date } => {
                return format!("delete {}", self.hours_of(place, *date));
            }
        };

        let windows =
            if opening.is_closed() { "closed".to_owned() } else { opening.written().join(", ") };
        format!("set {} to {windows}", self.hours_of(place, opening.date()))
    }

    pub(super) fn hours_of(&self, place: &Place, date: Option<Date>) -> String {
        match date {
            Some(date) => format!("the hours of {} on {date}", self.place(place)),
            None => format!("the weekly hours of {}", self.place(place)),
        }
    }

    pub(super) fn placed_members(&self, request: &PlaceMembers) -> String {
        let users = listed(&request.users, "user", |user| self.name(Kind::User, user));
        let group = self.name(Kind::UserGroup, &request.group) + &self.places(&request.places);

        match request.change {
            Placement::Add(bounds) => format!("add {users} to {group}{}", self.period(bounds)),
            Placement::Remove => format!("remove {users} from {group}"),
        }
    }

    pub(super) fn may_assign(&self, request: &EditMayAssign) -> String {
        let name = |group: &Reference| self.name(Kind::UserGroup, group);
        let group = name(&request.group);
        let targets = listed(&request.targets, "user group", name);

        match request.verb {
            Verb::Add => format!("let the admins in {group} assign {targets}"),
            Verb::Remove => format!("stop letting the admins in {group} assign {targets}"),
            Verb::Set => format!("replace the user groups that {group} may assign with {targets}"),
        }
    }

    fn rule_terms(&self, terms: &RuleTerms<Reference>) -> String {
        let RuleTerms { group, allow, tests, at, except, bounds } = terms;
        let limits =
            [self.places(at), self.exceptions(except), self.period(*bounds), conditions(tests)];

        format!("allow {allow} for {}{}", self.name(Kind::UserGroup, group), limits.concat())
    }

    /// Completes "make rule ID".
    fn amendment(&self, Amendment { up_to, add, remove, edit }: &Amendment) -> String {
        let mut parts = Vec::from_iter(up_to.map(|amount| format!("permit up to {amount}")));
        parts.extend(add.iter().map(|test| format!("require {test}")));
        parts.extend(remove.iter().map(|test| format!("no longer require {test}")));
        if *edit != RuleEdit::default() {
            parts.push(format!("apply{}", self.rule_edit(edit)));
        }
        parts.join(", and ")
    }

    /// The new value of each given field, after a blank. A lifted limit is stated too.
    fn rule_edit(&self, edit: &RuleEdit) -> String {
        let RuleEdit { group, allow, tests, at, except, from, until } = edit;
        let start = |limit: TimeLimit| Bounds { not_before: limit.tick(), not_after: None };
        let end = |limit: TimeLimit| Bounds { not_before: None, not_after: limit.tick() };

        let fields = [
            allow.as_ref().map(|action| format!(" to {action}")),
            group.as_ref().map(|group| format!(" for {}", self.name(Kind::UserGroup, group))),
            at.as_ref().map(|places| or_lifted(self.places(places), " in the whole organisation")),
            except.as_ref().map(|places| or_lifted(self.exceptions(places), " without exceptions")),
            from.map(|limit| or_lifted(self.period(start(limit)), " from now on")),
            until.map(|limit| or_lifted(self.period(end(limit)), " without an end")),
            tests.as_ref().map(|tests| or_lifted(conditions(tests), " without conditions")),
        ];
        fields.into_iter().flatten().collect()
    }

    /// Excepted places after a blank; nothing if there are none.
    fn exceptions(&self, places: &[Place]) -> String {
        if places.is_empty() { String::new() } else { format!(" except{}", self.places(places)) }
    }
}

/// Tests after a blank; nothing if there are none. An approver reads this, so it omits no test.
fn conditions(tests: &[RuleTest]) -> String {
    if tests.is_empty() { String::new() } else { format!(" if {}", tests.iter().join(" and ")) }
}

fn or_lifted(limit: String, lifted: &str) -> String {
    if limit.is_empty() { lifted.to_owned() } else { limit }
}
