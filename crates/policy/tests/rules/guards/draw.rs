//! Draws a change and its sender, for every variant of `Mutation`.

mod overlap;
mod retail;

use bailiwick_fixtures::ac::create_entity;
use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::matrix_cells::{edit_column, put, resource};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, decline, propose, require_approval, withdraw};
use bailiwick_fixtures::schedules::HOUR;
use bailiwick_fixtures::world::*;
use bailiwick_fixtures::{
    app, group_sets, issuers, labels, reassignment, schedules, sign_ins, temporary_places, trials,
};
use bailiwick_policy::access::Levels;
use bailiwick_policy::action_table::{Row, Table};
use bailiwick_policy::audit_retention::Floor;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::*;
use bailiwick_policy::condition::parse_all;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::{ObjectId, Tick, UserId};
use bailiwick_policy::matrix_cells::{self, Column};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{
    AttachmentEdit, AttachmentKind, AttachmentValue, CredentialKind, UserType,
};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::provider_session::{ProviderSession, SessionId};
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::reviews::{ItemFilter, review_page};
use bailiwick_policy::review::{ReviewCommand, SeenRight, Verdict};
use bailiwick_policy::schedule::{Failure, Schedule, ScheduleCommand, ScheduleId, ScheduleStatus};
use bailiwick_policy::trial::TrialEnd;
use bailiwick_testkit::random::SeededRng;

use super::user_of;
use crate::documents::document;
use crate::histories::{GROUPS, PLACES, SETS, STORES, USERS, at, bounds, draw_command, pick, verb};
use crate::{directory_histories, erasure};

/// The names that user groups pass around.
pub const NAMES: [&str; 3] = ["Leads", "Cover", "Former"];

/// The entities that can have a table, with a scope for its row.
const ENTITIES: [(&str, &str); 4] = [
    ("authzen.order", "order.order_manage"),
    ("authzen.order", "order.order_read"),
    ("authzen.wish", "wish.wish_manage"),
    ("wish", "wish.wish_manage"),
];

type Sent = (Actor, Command);
type Generator = fn(&mut Draw<'_>) -> Sent;

/// Lists a weight and a generator for each variant. The `match` makes a missing one an error.
macro_rules! generators {
    ($($variant:ident: $weight:literal, $generator:expr;)*) => {
        pub const GENERATORS: &[(&str, usize, Generator)] =
            &[$((stringify!($variant), $weight, $generator)),*];

        pub fn variant(mutation: &Mutation) -> &'static str {
            match mutation {
                $(Mutation::$variant { .. } => stringify!($variant),)*
            }
        }
    };
}

generators! {
    Basic: 64, |draw| draw.basic();
    Apply: 3, |draw| draw.by_person(Draw::policy_file);
    Revert: 3, |draw| draw.by_person(Draw::undo);
    Propose: 8, |draw| draw.by_person(Draw::proposal);
    Compound: 8, |draw| draw.by_person(Draw::compound);
    Expiring: 2, |draw| draw.by_person(|it| it.credential().with_expiry(Tick(it.soon())));
    Provision: 5, |draw| (by("okta"), draw.provision());
    SetUsersActive: 3, |draw| draw.by_person(Draw::set_active);
    SignIn: 4, |draw| (sign_ins::node(), draw.sign_in());
    EraseUser: 3, |draw| draw.by_person(|it| erasure::erase(it.leaver()));
    ReadmitUser: 2, |draw| draw.by_person(Draw::readmission);
    AssignGroupSets: 4, |draw| draw.by_person(Draw::group_sets);
    Widen: 3, |draw| draw.by_person(Draw::widening);
    Reassign: 5, |draw| draw.by_person(Draw::reassignment);
    Rule: 4, |draw| draw.by_person(Draw::rule);
    Hours: 3, |draw| draw.by_person(Draw::hours);
    PlaceMembers: 5, |draw| draw.by_person(Draw::loan);
    MayAssign: 2, |draw| draw.by_person(Draw::may_assign);
    EndTrial: 4, |draw| draw.by_person(Draw::trial);
    EditCells: 4, |draw| draw.by_person(Draw::cells);
    Schedule: 8, |draw| draw.by_person(Draw::schedule);
    CancelSchedule: 4, |draw| draw.by_person(|it| schedules::cancel(it.pending_schedule().0));
    RunSchedule: 3, |draw| draw.run();
    FailSchedule: 1, |draw| draw.fail();
    Review: 3, |draw| draw.by_person(Draw::review);
    RecordReview: 2, |_| (Actor::System, Mutation::RecordReview { org: id("acme"), id: id("q4") }.into_command());
    SetAuditRetention: 2, |draw| draw.retention();
    PruneAudit: 2, |draw| draw.pruning();
}

/// Draws the next change. It may let time pass first.
pub fn next(rng: &mut SeededRng, world: &mut World, rows: &[AuditRow], number: u64) -> Sent {
    let mut draw = Draw { rng, world, rows, number };
    if let Some(sent) = overlap::next(&mut draw).or_else(|| draw.backlog()) {
        return sent;
    }

    let all = || GENERATORS.iter().flat_map(|(_, weight, it)| std::iter::repeat_n(it, *weight));
    let generator = draw.rng.nth(all().count(), all()).expect("a generator");
    generator(&mut draw)
}

pub struct Draw<'a> {
    rng: &'a mut SeededRng,
    world: &'a mut World,
    rows: &'a [AuditRow],
    number: u64,
}

impl Draw<'_> {
    /// Sends a change as someone who may be allowed to: the first of a few people who is, if any.
    fn by_person(&mut self, change: impl FnOnce(&mut Self) -> Command) -> Sent {
        let mut command = change(self);
        if self.world.acme_state().approval_required() && self.rng.one_in(2) {
            command = propose(command);
        }
        (self.sender_of(&command), command)
    }

    fn sender_of(&mut self, command: &Command) -> Actor {
        let people = [(); 4].map(|()| by(&self.user_credential()));
        let fallback = by(pick(self.rng, &["acme-ann", "acme-bob", "acme-bob", "sid"]));
        people.into_iter().find(|actor| self.is_accepted(actor, command)).unwrap_or(fallback)
    }

    fn is_accepted(&self, actor: &Actor, command: &Command) -> bool {
        self.world.clone().try_as(actor.clone(), command.clone()).row.is_some()
    }

    /// Approves or withdraws the oldest proposal, if many are waiting and either is accepted.
    fn backlog(&self) -> Option<Sent> {
        let proposals = &self.world.acme_state().proposals;
        let (oldest, proposal) = proposals.get_min().filter(|_| proposals.len() > 4)?;
        let approvals = ["operator-1", "acme-ann"].map(|it| (by(it), approve(*oldest)));
        let withdrawal = (Actor::Credential(proposal.maker.clone()), withdraw(*oldest));
        let mut all = approvals.into_iter().chain([withdrawal]);
        all.find(|(actor, command)| self.is_accepted(actor, command))
    }

    fn user_credential(&mut self) -> String {
        let state = &self.world.state;
        let all: Vec<_> = (state.credentials.keys())
            .filter(|it| user_of(state, it).is_some() && it.as_str() != "beta-ann")
            .filter(|it| Viewer::of_credential(state, it).is_some())
            .collect();
        self.rng.choose(&all).map_or_else(|| "acme-ann".to_owned(), ToString::to_string)
    }

    fn user(&mut self) -> &'static str {
        if self.rng.one_in(8) { "bob" } else { pick(self.rng, &USERS[1..]) }
    }

    /// A user who is suspended or removed, if there is one.
    fn readmission(&mut self) -> Command {
        let org = self.world.acme_state();
        let removed = Vec::from_iter(USERS.into_iter().filter(|it| !org.users.contains_key(*it)));
        let user = self.rng.choose(&removed).copied().unwrap_or("nobody");
        Mutation::ReadmitUser { org: id("acme"), identifier: user.into() }.into_command()
    }

    /// Starts a trial, or ends the one that may be running.
    fn trial(&mut self) -> Command {
        let store = [pick(self.rng, &STORES)];
        if self.world.acme_state().on_trial.is_empty() || self.rng.one_in(4) {
            return trials::observe(&store, "Instore");
        }

        let end = if self.rng.one_in(2) { TrialEnd::Enforce } else { TrialEnd::Drop };
        let stores: &[&str] = if self.rng.one_in(2) { &store } else { &[] };
        trials::end_trial(end, "Instore", stores)
    }

    /// Edits a cell of an access group, an access control, a user or a user group.
    fn cells(&mut self) -> Command {
        use matrix_cells::Row::{Control, Endpoint, Scope, Set};
        let held = self.rng.one_in(2);
        let control = id(pick(self.rng, &["orders", "stock"]));
        let levels = if held { Levels::all() } else { Levels::R };

        let (column, cell) = match pick(self.rng, &["level", "endpoint", "scope", "set", "control"])
        {
            "level" => (Column::Group(id("old")), put(resource("Webhooks"), levels)),
            "endpoint" => (Column::Group(id("old")), put(Endpoint(id("GET /v2/webhooks")), held)),
            "scope" => (Column::Control(control), put(Scope(id("order.order_manage")), held)),
            "set" => {
                (Column::User(id(self.user())), put(Set(id(pick(self.rng, &SETS)), None), held))
            }
            _ => (Column::UserGroup(id(pick(self.rng, &GROUPS))), put(Control(control), held)),
        };
        edit_column(column, vec![cell])
    }

    fn leaver(&mut self) -> &'static str {
        let leavers = Vec::from_iter(USERS.into_iter().filter(|user| !self.is_active(user)));
        self.rng.choose(&leavers).copied().unwrap_or_else(|| self.user())
    }

    fn is_active(&self, user: &str) -> bool {
        self.world.acme_state().users.get(user).is_some_and(|it| it.active)
    }

    /// The ID or a name of a user group.
    fn group(&mut self) -> &'static str {
        if self.rng.one_in(2) { pick(self.rng, &NAMES) } else { pick(self.rng, &GROUPS) }
    }

    /// A secret. If it is in use already, the change is rejected.
    fn byte(&self) -> u8 {
        100 + (self.number % 150) as u8
    }

    fn soon(&mut self) -> u64 {
        self.world.now + (1 + self.rng.below(4) as u64) * HOUR / 2
    }

    /// The start of the present hour. Periods count from it, so that they share their boundaries.
    fn hour(&self) -> u64 {
        self.world.now - self.world.now % HOUR
    }

    fn period(&mut self) -> Bounds {
        let hour = self.hour();
        bounds(self.rng, hour)
    }

    fn basic(&mut self) -> Sent {
        match self.rng.below(64) {
            0 => {
                self.world.now = self.soon();
                (Actor::System, Command::Tick { to: Tick(self.world.now) })
            }
            1 => {
                (by(&self.user_credential()), redeem(&format!("own-{}", self.number), self.byte()))
            }
            2..=13 => self.by_person(Self::settlement),
            14..=16 => self.by_person(Self::credential),
            17 | 18 => self.by_person(|it| revoke(&it.user_credential())),
            19 => self.by_person(|it| require_approval(!it.world.acme_state().approval_required())),
            20..=24 => self.by_person(|it| {
                bailiwick_fixtures::ac::rename_user_group(
                    pick(it.rng, &GROUPS),
                    pick(it.rng, &NAMES),
                )
            }),
            25..=32 => self.by_person(Self::limits),
            33..=44 => self.hiring(),
            _ => self.by_person(Self::change),
        }
    }

    fn settlement(&mut self) -> Command {
        let proposals: Vec<_> = self.world.acme_state().proposals.keys().copied().collect();
        let Some(proposal) = self.rng.choose(&proposals).copied() else { return self.change() };
        match self.rng.below(8) {
            0 => decline(proposal),
            1 => withdraw(proposal),
            _ => approve(proposal),
        }
    }

    /// A change of the policy that can be deferred.
    fn change(&mut self) -> Command {
        let user = self.user();
        match self.rng.below(28) {
            0..=3 => self.group_sets(),
            4 | 5 => Command::AssignMembers {
                org: id("acme"),
                group: self.group().into(),
                verb: Verb::Add,
                users: vec![id(user)],
                bounds: self.period(),
                applications: Vec::new(),
            },
            6 => retyped(user, [UserType::Standard, UserType::Admin][self.rng.below(2)]),
            7 => {
                let email = Field::To(format!("{}@a.example", self.number).into());
                put_users(PutMode::Edit, vec![UserRow { email, ..UserRow::new(id(user)) }])
            }
            8 => put_users(PutMode::Create, vec![user_row(user, &[pick(self.rng, &PLACES)])]),
            9 => directory_histories::administration(self.rng),
            10 => {
                let place = pick(self.rng, &PLACES);
                let set = pick(self.rng, &["care", "desk"]);
                let assign = group_sets::at(set, &["zone:North", place]);
                let sets = vec![Assign { bounds: self.period(), ..assign }];
                let (org, user, permissions) = (id("acme"), id(user), Vec::new());
                Command::AssignSets { org, user, verb: Verb::Add, sets, permissions }
            }
            11 | 12 => self.limits(),
            13..=18 => self.retail_change(),
            _ => {
                let mut world = self.world.clone();
                world.now = self.hour();
                draw_command(self.rng, &world, &[], self.number)
            }
        }
    }

    /// A change of an action table, or of the entity that carries it.
    fn limits(&mut self) -> Command {
        let (entity, scope) = ENTITIES[self.rng.below(ENTITIES.len())];
        let target = ObjectId::Entity(id("acme"), id(entity));
        if self.world.state.get(&target).is_none() {
            return create_entity(entity);
        }

        match self.rng.below(6) {
            0 | 1 => Command::Remove { target, force: self.rng.one_in(2) },
            2 => {
                let clear = AttachmentEdit::Clear { target, kind: AttachmentKind::ActionTable };
                compound(Vec::new(), vec![clear])
            }
            _ => limit(entity, scope, [50, 500, 50_000][self.rng.below(3)]),
        }
    }

    fn credential(&mut self) -> Command {
        let (user, name) = (self.user(), format!("new-{}", self.number));
        match self.rng.below(8) {
            0 | 1 => invite(user, &name, self.byte(), 4 * HOUR),
            2 => app::rotate("erp", self.byte(), None, None),
            3 => Command::PutIssuer { org: id("acme"), issuer: issuers::issuer(&name) },
            _ => {
                let kind = CredentialKind::User { org: id("acme"), user: id(user) };
                credential(&name, kind, self.byte())
            }
        }
    }

    fn policy_file(&mut self) -> Command {
        let (mut wanted, change) = (self.world.clone(), self.change());
        wanted.try_as(operator(), change);
        document::difference(&self.world.state, &Document::from_org(wanted.acme_state()), false)
    }

    fn undo(&mut self) -> Command {
        let latest = &self.rows[self.rows.len().saturating_sub(12)..];
        self.rng.choose(latest).map_or_else(|| default(Some("POS")), undo)
    }

    fn proposal(&mut self) -> Command {
        propose(match self.rng.below(8) {
            0..=2 => self.schedule(),
            3 => self.compound(),
            _ => self.change(),
        })
    }

    fn compound(&mut self) -> Command {
        let text = format!("client-{}", self.number);
        match self.rng.below(6) {
            0 | 1 => compound(vec![self.change(), self.change()], Vec::new()),
            2 => compound(Vec::new(), vec![external(user_id(self.user()), &text)]),
            3 => compound(vec![self.change()], vec![labels::label("north-1", &["size=large"])]),
            _ => {
                let erp = ObjectId::Application(id("acme"), id("erp"));
                compound(Vec::new(), vec![external(erp, &text)])
            }
        }
    }

    /// The first of a few requests that the directory may make, if any.
    fn provision(&mut self) -> Command {
        let number = self.number as usize;
        let [first, others @ ..] =
            [(); 4].map(|()| directory_histories::request(self.rng, self.world, number));
        others.into_iter().find(|it| self.is_accepted(&by("okta"), it)).unwrap_or(first)
    }

    fn set_active(&mut self) -> Command {
        let user = if self.rng.one_in(2) { self.leaver() } else { self.user() };
        let active = !self.is_active(user);
        let mut users = vec![id(user)];
        users.extend(self.rng.one_in(2).then(|| id::<UserId>(self.user())));
        Mutation::SetUsersActive { org: id("acme"), users, active, missing: false }.into_command()
    }

    /// Each user has one session at the provider, which began with the history.
    fn sign_in(&mut self) -> Command {
        let user = pick(self.rng, &["bob", "nor"]);
        if self.rng.one_in(3) {
            let own = self.world.state.credentials_of(user_id(user));
            let bytes = own.filter_map(|it| it.id.as_str().strip_prefix("sso-")?.parse().ok());
            return sign_ins::end(bytes.last().unwrap_or_default());
        }
        let (id, authenticated_at) = (Some(SessionId::new(user)), Some(Tick(START)));
        sign_ins::start_in(self.world, user, self.byte(), ProviderSession { id, authenticated_at })
    }

    fn group_sets(&mut self) -> Command {
        let verb = verb(self.rng);
        let set = pick(self.rng, &["care", "care", "desk", "keeper"]);
        let mut assign = Assign::new(set).at(at(self.rng));
        if verb != Verb::Remove {
            assign.bounds = self.period();
        }
        group_sets::group_sets(self.group(), verb, vec![assign])
    }

    fn widening(&mut self) -> Command {
        let user = self.user();
        self.widening_of(user)
    }

    fn widening_of(&mut self, user: &str) -> Command {
        let place = pick(self.rng, &PLACES);
        let bounds = self.period();
        if self.rng.one_in(2) {
            temporary_places::promote(user, pick(self.rng, &SETS), &[place], bounds)
        } else {
            temporary_places::enrol(&[user], &[place], bounds)
        }
    }

    fn reassignment(&mut self) -> Command {
        let user = self.user();
        self.reassignment_of(user)
    }

    fn reassignment_of(&mut self, user: &str) -> Command {
        let other = pick(self.rng, &PLACES);
        let held =
            self.world.acme_state().users.get(user).map(|it| it.more().clone()).unwrap_or_default();
        let named = if self.rng.one_in(3) { Vec::new() } else { vec![user] };
        match self.rng.below(7) {
            0..=3 => {
                let from =
                    self.rng.choose(&held.places).map_or("org".to_owned(), ToString::to_string);
                reassignment::relocate(user, &from, other)
            }
            4 => {
                let new = format!("like-{}", self.number);
                let copy = if self.rng.one_in(6) { self.user() } else { &new };
                reassignment::copy(copy, self.rng.one_in(2).then_some(other), user)
            }
            5 => {
                let from = self.rng.choose(&held.sets).map_or("care", |it| it.set.as_str());
                reassignment::transfer(
                    Transferable::PermissionSet,
                    from,
                    pick(self.rng, &SETS),
                    &named,
                )
            }
            _ => {
                reassignment::transfer(Transferable::UserGroup, self.group(), self.group(), &named)
            }
        }
    }

    fn schedule(&mut self) -> Command {
        let change = match self.rng.below(10) {
            0 => self.compound(),
            1 => self.widening(),
            2..=4 => self.group_sets(),
            5 => self.reassignment(),
            _ => self.change(),
        };
        schedules::at(self.soon(), change)
    }

    fn pending_schedule(&mut self) -> (ScheduleId, u64) {
        let all = self.world.acme_state().records.schedules().map(|(_, schedule)| schedule);
        let pending: Vec<&Schedule> =
            all.filter(|it| it.status == ScheduleStatus::Pending).collect();
        self.rng.choose(&pending).map_or((ScheduleId(0), 0), |it| (it.id, it.due.0))
    }

    /// Advances the clock to the next schedule, and runs it.
    fn run(&mut self) -> Sent {
        let next = self.world.state.next_schedule().map(|(_, it)| (it.id, it.due.0));
        let (id, due) = next.unwrap_or((ScheduleId(0), 0));
        sign_ins::pass(self.world, due.saturating_sub(self.world.now) + 1_000);
        let run = schedules::step(ScheduleCommand::Run { id });
        if self.world.clone().try_as(Actor::System, run.clone()).row.is_some() {
            return (Actor::System, run);
        }
        failure(id)
    }

    fn fail(&mut self) -> Sent {
        failure(self.pending_schedule().0)
    }

    fn retention(&mut self) -> Sent {
        let days = (!self.rng.one_in(4)).then_some(30);
        let actor = if self.rng.one_in(4) { "sid" } else { "operator-1" };
        (by(actor), Mutation::SetAuditRetention { days }.into_command())
    }

    fn pruning(&mut self) -> Sent {
        let floor = Floor { revision: self.world.state.revision, head: [0; 32] };
        (Actor::System, Mutation::PruneAudit { floor, newest: Tick(0) }.into_command())
    }

    fn review(&mut self) -> Command {
        let (review, state, org) = (id("q4"), &self.world.state, self.world.acme_state());
        let (viewer, all) = (self.world.viewer("operator-1"), ItemFilter::default());
        let request = match review_page(state, &viewer, org, &review, &all, None, usize::MAX) {
            None => ReviewCommand::Create { id: review, name: None, place: id("org"), due: None },
            Some(_) if self.rng.one_in(10) => {
                ReviewCommand::Close { id: review, undecided: Vec::new(), is_last: true }
            }
            Some(_) if self.rng.one_in(10) => ReviewCommand::Delete { id: review, part: 0 },
            Some(page) => ReviewCommand::Decide {
                id: review,
                verdict: [Verdict::Confirmed, Verdict::Revoked][self.rng.below(2)],
                rights: self.rng.choose(&page.items).map(SeenRight::from).into_iter().collect(),
                comment: None,
            },
        };
        request.into_command(&id("acme"))
    }
}

/// Sets a table by which the holders of a scope may update instances up to an amount.
pub fn limit(entity: &str, scope: &str, amount: u32) -> Command {
    let tests = format!("resource.amount >= 0 and resource.amount <= {amount}");
    let require = parse_all(&tests).expect("tests");
    let row = Row { action: "update".into(), when: None, require, scopes: vec![id(scope)] };
    let mut table = Table { rows: vec![row], ..Table::default() };
    table.declare_properties();

    let target = ObjectId::Entity(id("acme"), id(entity));
    let value = AttachmentValue::ActionTable(table);
    compound(Vec::new(), vec![AttachmentEdit::Set { target, value }])
}

fn failure(id: ScheduleId) -> Sent {
    let failure = Failure { code: "forbidden".into(), message: "rejected".into() };
    (Actor::System, schedules::step(ScheduleCommand::Fail { id, failure }))
}
