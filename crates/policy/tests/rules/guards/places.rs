//! No preview shows a place that its viewer may not see. Every drawn command, accepted or not, is
//! previewed by each user who acts in only a part of the organisation, and so is the pending work
//! that they see. The whole preview is searched for the codes and names of the other places.

use bailiwick_fixtures::chain::{day, loan, rule_command, staff};
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::approve;
use bailiwick_fixtures::schedules::{schedule, step};
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::command::{Actor, Command, Field, PutMode, StoreRow, Verb};
use bailiwick_policy::ids::{ObjectId, Tick, UserId};
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Object, UserType};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::plan::forecast;
use bailiwick_policy::preview::{Preview, effective_command, of_forecast, preview};
use bailiwick_policy::report::overview::schedules;
use bailiwick_policy::schedule::{Failure, ScheduleCommand};
use bailiwick_policy::state::State;

use super::{Verdict, ensure, work};
use crate::administrators::contains;

/// The users who start in a part of the organisation.
const VIEWERS: [&str; 4] = ["acme-nor", "acme-sam", "acme-lee", "acme-max"];
/// Pending work is read at every so many steps, because it changes slowly.
const READ_INTERVAL: u64 = 5;

/// How many previews were searched.
#[derive(Default, Debug)]
pub struct Tally {
    accepted: usize,
    /// The previews that had a hidden place before their redaction.
    redacted: usize,
}

impl Tally {
    pub fn judge(&mut self, world: &World, command: &Command, step: u64) -> Verdict {
        let state = &world.state;
        for viewer in VIEWERS.iter().filter_map(|it| Viewer::of_credential(state, &id(it))) {
            let hidden = hidden_words(state, &viewer);
            if hidden.is_empty() {
                continue;
            }

            self.judge_command(world, &viewer, &hidden, command)?;
            if step.is_multiple_of(READ_INTERVAL) {
                for work in work::pending(state).iter().filter(|it| visible(&viewer, state, it)) {
                    self.judge_work(world, &viewer, &hidden, work)?;
                }
            }
        }
        Ok(())
    }

    pub fn has_searched_many(&self, changes: usize) -> bool {
        self.accepted * 10 > changes && self.redacted > 0
    }

    fn judge_command(
        &mut self,
        world: &World,
        viewer: &Viewer,
        hidden: &[String],
        command: &Command,
    ) -> Verdict {
        let state = &world.state;
        let actor = Actor::Credential(viewer.credential.clone());
        let planned = preview(state, &actor, std::slice::from_ref(command), Tick(world.now), true);

        let mut sent = format!("{:?}", Mutation::from(&*effective_command(state, command)));
        // An author who takes work back is shown it as they wrote it.
        let own = ended_work(command).and_then(|work| request_of(state, &work));
        if let Some((_, mutation)) = own.filter(|(author, _)| author.as_ref() == viewer.user()) {
            sent += &format!("{mutation:?}");
        }
        self.search(state, viewer, &unnamed(hidden, &sent), planned)
    }

    /// Only its author may know the hidden places that the command of pending work names.
    fn judge_work(
        &mut self,
        world: &World,
        viewer: &Viewer,
        hidden: &[String],
        work: &ObjectId,
    ) -> Verdict {
        let state = &world.state;
        let (author, mutation) = request_of(state, work).expect("pending work");

        let sent = format!("{mutation:?}");
        let unnamed = unnamed(hidden, &sent);
        ensure(unnamed.len() == hidden.len() || author.as_ref() == viewer.user(), || {
            format!("`{}` sees `{work}`, which names one of {hidden:?}: {sent}", viewer.credential)
        })?;

        let Some(forecast) = forecast(state, work, viewer, Tick(world.now)) else { return Ok(()) };
        self.search(state, viewer, &unnamed, of_forecast(state, viewer, forecast))
            .map_err(|fault| format!("{fault}\nof {sent}"))
    }

    fn search(
        &mut self,
        state: &State,
        viewer: &Viewer,
        hidden: &[&str],
        mut preview: Preview,
    ) -> Verdict {
        let find = |text: &str| hidden.iter().copied().find(|word| text.contains(word));
        self.accepted += usize::from(preview.rejected.is_none());
        self.redacted += usize::from(find(&render(state, viewer, &preview)).is_some());

        preview.redact(viewer, state, usize::MAX);
        let shown = render(state, viewer, &preview);
        match find(&shown) {
            Some(word) => Err(format!("`{}` is shown `{word}`: {shown}", viewer.credential)),
            None => Ok(()),
        }
    }
}

/// The proposal or schedule that a command withdraws or cancels.
fn ended_work(command: &Command) -> Option<ObjectId> {
    match Mutation::from(command) {
        Mutation::Basic(Command::Withdraw { org, proposal }) => {
            Some(ObjectId::Proposal(org, proposal))
        }
        Mutation::CancelSchedule { id, .. } => Some(work::schedule_id(id)),
        _other => None,
    }
}

/// The author and the command of a proposal or a schedule.
fn request_of(state: &State, work: &ObjectId) -> Option<(Option<UserId>, Mutation)> {
    match state.get(work)? {
        Object::Proposal(proposal) => Some((proposal.user.clone(), Mutation::from(&*proposal))),
        other => {
            let schedule = other.record()?.as_schedule()?;
            Some((schedule.user.clone(), Mutation::from(&*schedule.command)))
        }
    }
}

/// All that a node sends of a preview.
fn render(state: &State, viewer: &Viewer, preview: &Preview) -> String {
    let Preview { rejected, changes, impact, reads, warnings, hazards, .. } = preview;
    let risk = hazards.risk(impact, |id| visible(viewer, state, id));
    format!("{rejected:?} {warnings:?} {impact:?} {risk:?} {reads:?} {changes:?}")
}

fn unnamed<'a>(words: &'a [String], command: &str) -> Vec<&'a str> {
    words.iter().map(String::as_str).filter(|word| !command.contains(word)).collect()
}

/// The codes and names of the places that neither contain one where a user works, nor lie in one,
/// nor have a store in common with one.
fn hidden_words(state: &State, viewer: &Viewer) -> Vec<String> {
    let org = &state.orgs["acme"];
    let user = &org.users[viewer.user().expect("a user")];
    if user.user_type == UserType::Owner {
        return Vec::new();
    }
    let placed = org.attachments.placed_memberships(&user.id).iter().map(|it| &it.place);
    let own = Vec::from_iter(user.more().places.iter().chain(placed));

    let zones = org.zones.values().map(|it| (Place::Zone(it.code.clone()), &it.name));
    let concepts = org.concepts.values().map(|it| (Place::Concept(it.code.clone()), &it.name));
    let stores = org.stores.values().map(|it| (Place::Store(it.code.clone()), &it.name));
    let all = Vec::from_iter(zones.chain(concepts).chain(stores));

    let overlap = |one: &Place, other: &Place| {
        all.iter().any(|(inner, _)| contains(org, one, inner) && contains(org, other, inner))
    };
    let hidden = all.iter().filter(|(place, _)| !own.iter().any(|own| overlap(own, place)));
    hidden.flat_map(|(place, name)| [place.code().to_owned(), name.to_string()]).collect()
}

/// `sam` of the north is lent to `south-1`, where cashiers have a set and a limit of their own.
fn with_loan() -> World {
    let mut world = super::world();
    let limit = LocalLimit { place: id("store:south-1"), bounds: Bounds::ALWAYS, amount: id("80") };
    for command in [
        group_sets("cashiers", Verb::Add, vec![at("care", &["zone:South"])]),
        rule_command("till", RuleCommand::Limit(LimitCommand::Set(limit))),
        staff("cashiers", Verb::Add, &["sam"]),
        loan("sam", "cashiers", "store:south-1", Bounds::ALWAYS),
    ] {
        world.ok(command);
    }
    world
}

#[test]
fn um_3_neither_a_preview_nor_an_outcome_names_the_host_of_a_loan() {
    let world = with_loan();
    for command in [
        suspend(user_id("sam")),
        staff("cashiers", Verb::Remove, &["sam"]),
        invite("sam", "code", 99, day(1).0 - START),
    ] {
        let mut tally = Tally::default();
        assert_eq!(tally.judge(&world, &command, 0), Ok(()));

        let outcome: Outcome = world.clone().try_as(by("acme-nor"), command).outcome;
        assert!(!format!("{outcome:?}").to_lowercase().contains("south"), "{outcome:?}");
    }

    let removal = world.clone().ok_as(by("acme-nor"), staff("cashiers", Verb::Remove, &["sam"]));
    let ends = "`user:sam in cashiers at a place that you cannot see`";
    assert!(removal.warnings.iter().any(|it| it.contains(ends)), "{:?}", removal.warnings);
}

#[test]
fn um_3_pending_work_at_other_places_is_hidden() {
    let create = |zone: &str| {
        let row = StoreRow { zone: Field::To(id(zone)), ..store_row("opening") };
        put_stores(PutMode::Create, vec![row])
    };
    for (viewer, command, is_seen) in [
        ("acme-nor", give("sam", "Care", "store:north-1"), true),
        ("acme-nor", give("sam", "Care", "store:south-1"), false),
        ("acme-lee", create("North"), true),
        ("acme-lee", create("Far"), false),
    ] {
        let mut world = super::world();
        world.ok(zones(&[("Far", "")]));
        let proposal = world.proposed("acme-ann", command.clone());
        let scheduled = schedule(&mut world, "acme-ann", command);

        for work in [ObjectId::Proposal(id("acme"), proposal), work::schedule_id(scheduled)] {
            assert_eq!(visible(&world.viewer(viewer), &world.state, &work), is_seen, "{work}");
        }
        assert_eq!(world.try_as(by(viewer), approve(proposal)).row.is_some(), is_seen);
    }
}

#[test]
fn um_3_the_failure_of_a_schedule_names_no_hidden_place() {
    let mut world = with_loan();
    let scheduled = schedule(&mut world, "acme-ann", suspend(user_id("sam")));
    let failure = Failure { code: "conflict".into(), message: "at store:south-1".into() };
    world.ok_as(Actor::System, step(ScheduleCommand::Fail { id: scheduled, failure }));

    for (viewer, is_named) in [("acme-ann", true), ("acme-nor", false)] {
        let all = schedules(&world.state, &world.viewer(viewer), &id("acme"), Some(scheduled));
        let failure = all.expect("the organisation").remove(0).failure.expect("a failure");
        assert_eq!(failure.message.contains("south-1"), is_named, "{viewer}");
    }
}

#[test]
fn um_3_a_preview_does_not_tell_a_hidden_store_from_a_missing_one() {
    let world = super::world();
    let command = allocate(&["absent", "south-1"], Some("POS"));
    let mut planned = preview(&world.state, &by("acme-sam"), &[command], Tick(world.now), true);
    planned.redact(&world.viewer("acme-sam"), &world.state, 0);

    let (_, rejection) = planned.rejected.expect("a rejection");
    assert_eq!(rejection.examples.join(" "), "absent south-1");
}
