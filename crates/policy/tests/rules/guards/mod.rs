//! Random histories in which all features meet. Every kind of mutation is drawn, by people, a
//! directory, operators and the cluster, while proposals and schedules wait and time passes.
//!
//! Each accepted change is judged by seven oracles: `gains`, `previews`, `risks`, `routes`, `reviewed`,
//! `pending` and `identity`. `places` also judges the rejected ones. `CHANGES=200000 SEED=7` makes a
//! longer run. A failure names the seed that repeats it.

mod assignments;
mod draw;
mod gains;
mod identity;
mod impacts;
mod limits;
mod pending;
mod periods;
mod places;
mod previews;
mod reviewed;
mod risks;
mod routes;
mod work;

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_fixtures::ac::{controls, create_entity, rename_user_group};
use bailiwick_fixtures::chain;
use bailiwick_fixtures::credential_terms::bind;
use bailiwick_fixtures::directories::{create_directory, group_id, link};
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::issuers::issuer;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::sign_ins::{client, offer};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command, PutMode, Verb};
use bailiwick_policy::ids::{CredentialId, ObjectId, Tick, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{CredentialKind, Delta, UserType};
use bailiwick_policy::outcome::{AuditRow, Outcome};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::preview::{Preview, preview};
use bailiwick_policy::review::ReviewCommand;
use bailiwick_policy::state::State;
use bailiwick_testkit::random::SeededRng;

use crate::histories;
use crate::histories::run_length;

const STEPS: u64 = 300;

/// An accepted change.
struct Step<'a> {
    before: &'a World,
    after: &'a World,
    actor: &'a Actor,
    mutation: &'a Mutation,
    preview: &'a Preview,
    changes: &'a [Delta],
    warnings: &'a [Arc<str>],
}

impl Step<'_> {
    fn credential(&self) -> Option<&CredentialId> {
        if let Actor::Credential(id) = self.actor { Some(id) } else { None }
    }

    /// The proposal that this step approves, or the schedule that it runs.
    fn settled_work(&self) -> Option<ObjectId> {
        match self.mutation {
            Mutation::Basic(Command::Approve { org, proposal }) => {
                Some(ObjectId::Proposal(org.clone(), *proposal))
            }
            Mutation::RunSchedule { id, .. } => Some(work::schedule_id(*id)),
            _other => None,
        }
    }

    /// The proposal or the schedule that this step creates. An approval can create either.
    fn created_work(&self) -> Option<ObjectId> {
        work::created(&self.after.state, self.changes)
    }

    fn warns(&self, text: &str) -> bool {
        self.warnings.iter().any(|warning| warning.contains(text))
    }
}

/// What an oracle found wrong.
type Verdict = Result<(), String>;

fn ensure(holds: bool, fault: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(fault()) }
}

fn user_of<'a>(state: &'a State, credential: &CredentialId) -> Option<&'a UserId> {
    match &state.credentials.get(credential)?.kind {
        CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => Some(user),
        _other => None,
    }
}

/// The people of `histories`, with a second owner, a directory, single sign-on, a limit on orders,
/// cashiers, and a gateway whose operator has the name of a user.
fn world() -> World {
    let mut world = histories::acme();
    let request = ReviewCommand::Create { id: id("q4"), name: None, place: id("org"), due: None };
    world.ok(Mutation::Review { org: id("acme"), request }.into_command());
    // This leaves rights for the cluster to record.
    world.discard_reviewed_rights();
    for command in [
        put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("bob", &[]))]),
        credential("acme-bob", CredentialKind::User { org: id("acme"), user: id("bob") }, 60),
        credential("sid", CredentialKind::Operator, 61),
        Command::PutIssuer { org: id("acme"), issuer: issuer("login") },
        offer(client("cli")),
        give("kim", "Integrator", "org"),
        give("kim", "Cataloguer", "org"),
        give("adm", "Cataloguer", "org"),
        give("lee", "Keeper", "zone:North"),
        rename_user_group("keepers", draw::NAMES[0]),
        rename_user_group("nobody", draw::NAMES[1]),
        group_sets("keepers", Verb::Add, vec![at("care", &["zone:South"])]),
        create_directory("okta", "zone:North", 70),
        link("okta", group_id("pickers")),
        link("okta", user_id("sam")),
        controls("pickers", Verb::Add, vec![at("Orders Manager", &["zone:North"])]),
        create_entity("authzen.order"),
        draw::limit("authzen.order", "order.order_manage", 500),
    ] {
        world.ok(command);
    }
    work::forget_issuers(&mut world);
    world.ok_as(by("sid"), bind("gateway"));
    add_cashiers(&mut world);
    world
}

/// Cashiers refund while their store is open. The admins may assign that group without being in it.
fn add_cashiers(world: &mut World) {
    let stores = [("north-1", "North"), ("north-2", "North"), ("south-1", "South")];
    let stores = stores.map(|(store, zone)| chain::shop(store, zone, "Europe/London"));
    let tests = ["resource.amount in 0..50", "store is open"];
    for command in [
        put_stores(PutMode::Edit, stores.to_vec()),
        chain::weekly_hours("org", &["Mon-Sun 08:00-20:00"]),
        chain::weekly_hours("zone:North-a", &["Mon-Sun 08:00-12:00"]),
        chain::staff_group("Cashiers"),
        chain::staff_group("Managers"),
        chain::rule("till", "cashiers", "refund/issue", &tests),
        chain::staff("cashiers", Verb::Add, &["lee"]),
        chain::staff("managers", Verb::Add, &["adm", "nor"]),
        chain::may_assign("managers", Verb::Add, &["cashiers"]),
    ] {
        world.ok(command);
    }
}

/// What the histories of a run have exercised.
#[derive(Default, Debug)]
struct Coverage {
    /// The accepted changes, by the variant of their mutation.
    accepted: BTreeMap<&'static str, usize>,
    /// See [`reviewed::Ledger::overtaken`].
    overtaken: usize,
    places: places::Tally,
    previews: previews::Tally,
    routes: routes::Tally,
}

impl Coverage {
    fn changes(&self) -> usize {
        self.accepted.values().sum()
    }

    fn has_every_variant(&self) -> bool {
        draw::GENERATORS.iter().all(|(variant, ..)| self.accepted.contains_key(variant))
    }
}

fn play(mut world: World, seed: u64, coverage: &mut Coverage) {
    let mut rng = SeededRng::new(seed);
    let mut rows = Vec::<AuditRow>::new();
    let mut pending = pending::Ledger::default();
    let mut identity = identity::Ledger::default();
    let mut gains = gains::Ledger::default();
    let mut reviewed = reviewed::Ledger::default();
    for number in 0..STEPS {
        let (actor, command) = draw::next(&mut rng, &mut world, &rows, number);
        let (before, mutation) = (world.clone(), Mutation::from(&command));
        if let Err(fault) = coverage.places.judge(&world, &command, number) {
            unreachable!("seed {seed}, step {number}: {fault}\n{mutation:?}");
        }

        let executed = world.try_as(actor.clone(), command.clone());
        let (Some(row), Outcome::Committed { warnings, .. }) = (executed.row, executed.outcome)
        else {
            assert_eq!(world.state.revision, before.state.revision, "seed {seed}: {mutation:?}");
            continue;
        };
        let preview =
            preview(&before.state, &actor, std::slice::from_ref(&command), Tick(world.now), true);
        let step = Step {
            before: &before,
            after: &world,
            actor: &actor,
            mutation: &mutation,
            preview: &preview,
            changes: &row.changes,
            warnings: &warnings,
        };
        let verdict = gains
            .judge(&step, &pending.responsible(&step))
            .and_then(|()| coverage.previews.judge(&step))
            .and_then(|()| coverage.routes.judge(&step, &command))
            .and_then(|()| risks::judge(&step))
            .and_then(|()| reviewed.judge(&step))
            .and_then(|()| pending.judge(&step))
            .and_then(|()| identity.judge(&step));
        *coverage.accepted.entry(draw::variant(&mutation)).or_default() += 1;
        if let Err(fault) = verdict {
            let changes = coverage.changes();
            unreachable!(
                "seed {seed}, step {number}, change {changes}: {fault}\n{actor:?}: {mutation:?}"
            );
        }
        rows.push(row);
    }
    coverage.overtaken += reviewed.overtaken;
}

#[test]
fn removing_or_renaming_the_group_of_a_request_warns_of_it() {
    let mut world = world();
    let (org, group, users) = (id("acme"), draw::NAMES[0].into(), vec![id("max")]);
    let (verb, bounds, applications) = (Verb::Add, Bounds::ALWAYS, Vec::new());
    let join = Command::AssignMembers { org, group, verb, users, bounds, applications };
    world.proposed("acme-sam", join);

    let removal = forced(ObjectId::UserGroup(id("acme"), id("keepers")));
    for change in [rename_user_group("keepers", "Other"), removal] {
        // Kim administers user groups, but lacks what this one gives, and so cannot grant it.
        let warnings = world.clone().ok_as(by("acme-kim"), change).warnings;
        assert!(warnings.iter().any(|it| it.contains("voids")), "{warnings:?}");
    }
}

#[test]
fn no_history_gets_past_a_guard() {
    let ((wanted, first), world) = (run_length(500), world());
    let mut coverage = Coverage::default();
    for seed in first.. {
        play(world.clone(), seed, &mut coverage);
        let has_all = coverage.has_every_variant();
        if has_all && coverage.changes() >= wanted {
            break;
        }
        assert!(has_all || seed < first + 20, "some variants are never accepted: {coverage:?}");
    }
    assert!(coverage.overtaken * 100 >= coverage.changes(), "too little overlap: {coverage:?}");
    assert!(coverage.places.has_searched_many(coverage.changes()), "too few views: {coverage:?}");
    assert!(coverage.previews.has_compared_most(), "too many skipped previews: {coverage:?}");
    assert!(coverage.routes.has_repeated_many(coverage.changes()), "too few routes: {coverage:?}");
    println!("from seed {first} on: {coverage:?}");
}
