//! Words a mutation as an instruction, such as "give Kit Arden MemberCare Authorise at North 7
//! until 26 March". The console, the CLI and the audit log all use this writer.

mod attachments;
mod cells;
mod kind;
mod rules;

use std::fmt::Display;

use bailiwick_model::access::Grant;
use bailiwick_model::codec::IdKind;
use bailiwick_model::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{ApplicationId, ObjectId, OrgCode, RequestId, StoreCode, Tick, UserId};
use bailiwick_model::moment::{describe_day, describe_end, moment};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::Name;
use bailiwick_model::object::{AttachmentEdit, AttachmentKind, CredentialKind, Delta};
use bailiwick_model::people::Override;
use bailiwick_model::permission::ModuleGrant;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::reassignment::{Reassignment, Transferable};
use bailiwick_model::report::wording::counted;
use bailiwick_model::temporary_places::Widening;
use bailiwick_model::trial::{EndTrial, TrialEnd};

use self::attachments::{describe_directory_change, describe_edit, describe_new_followers};
use self::kind::Kind;
use super::attachments::subjects;

/// The most items that a sentence lists. Longer lists are counted.
const LISTED_MAX: usize = 3;

/// What the writer needs to know about its reader.
pub trait Vocabulary {
    /// The display name of an object. Without one, the object is called by its ID.
    fn name(&self, id: &ObjectId) -> Option<String>;

    /// The time to which dates are relative.
    fn now(&self) -> Tick;

    /// Whether an application is known to be a directory.
    fn is_directory(&self, _id: &ObjectId) -> bool {
        false
    }

    /// The due time of a schedule, which its author gave in a time zone.
    fn due_time(&self, due: Tick, _time_zone: Option<&str>) -> String {
        moment(due)
    }
}

/// Describes a command. The sentence starts in lower case.
pub fn describe(command: &Command, vocabulary: &dyn Vocabulary) -> String {
    let mutation = Mutation::from(command);
    Writer { org: mutation.operation().org, vocabulary }.mutation(&mutation)
}

/// An object's kind and name: `user Kit Arden`.
pub fn describe_object(id: &ObjectId, vocabulary: &dyn Vocabulary) -> String {
    Writer { org: id.org(), vocabulary }.object(id)
}

/// What people call an object's kind.
fn noun(id: &ObjectId) -> String {
    match id {
        ObjectId::Org(_) => "organisation".to_owned(),
        ObjectId::Override(..) => "break-glass at".to_owned(),
        _ => id.kind().replace('-', " "),
    }
}

struct Writer<'a> {
    org: Option<&'a OrgCode>,
    vocabulary: &'a dyn Vocabulary,
}

impl Writer<'_> {
    fn mutation(&self, mutation: &Mutation) -> String {
        match mutation {
            Mutation::Basic(command) => self.basic(command),
            Mutation::Apply { changes, .. } => {
                let objects = subjects(changes.iter().filter_map(Delta::id)).len() as u64;
                format!("apply a policy that changes {}", counted(objects, "object"))
            }
            Mutation::Revert { of, .. } => format!("undo revision {of}"),
            Mutation::Propose { proposed, .. } => {
                format!("propose to {}", self.mutation(&proposed.mutation))
            }
            Mutation::Compound { parts, edits, .. } => self.compound(parts, edits),
            Mutation::Expiring { command, until } => {
                let until = describe_end(*until, self.vocabulary.now());
                format!("{}, valid until {until}", self.basic(command))
            }
            Mutation::Provision { request, .. } => format!("run `{}`", request.name()),
            Mutation::SignIn { request, .. } => format!("run `{}`", request.name()),
            Mutation::SetUsersActive { users, active, .. } => {
                let users = listed(users, "user", |user| self.name(Kind::User, user));
                format!("{} {users}", if *active { "resume" } else { "suspend" })
            }
            Mutation::ReadmitUser { identifier, .. } => {
                format!("readmit the removed user {identifier}")
            }
            Mutation::EraseUser { id, .. } => {
                format!("permanently erase user {}", self.name(Kind::User, id))
            }
            Mutation::AssignGroupSets { request, .. } => {
                let group = self.name(Kind::UserGroup, &request.group);
                self.assign(&group, request.verb, Kind::Set, &request.sets)
            }
            Mutation::Widen { org, request } => {
                let there = match request {
                    Widening::Sets { .. } => " there".to_owned(),
                    Widening::Roles { places, .. } | Widening::Members { places, .. } => {
                        self.places(places)
                    }
                };
                format!("{}, and let them act{there}", self.basic(&request.assignment(org)))
            }
            Mutation::Reassign { org, request } => self.reassignment(org, request),
            Mutation::Rule { id, request, .. } => self.rule(id, request),
            Mutation::Hours { place, request, .. } => self.hours(place, request),
            Mutation::PlaceMembers { request, .. } => self.placed_members(request),
            Mutation::MayAssign { request, .. } => self.may_assign(request),
            Mutation::EndTrial { request, .. } => self.end_trial(request),
            Mutation::EditCells { request, .. } => self.cells(request),
            Mutation::Schedule { scheduled, due, time_zone, .. } => {
                let due = self.vocabulary.due_time(*due, time_zone.as_deref());
                format!("{} on {due}", self.mutation(&scheduled.mutation))
            }
            Mutation::CancelSchedule { id, .. } => format!("cancel schedule {id}"),
            Mutation::RunSchedule { id, .. } => format!("run schedule {id}"),
            Mutation::FailSchedule { id, .. } => format!("record the failure of schedule {id}"),
            Mutation::Review { request, .. } => {
                request.describe_with(|user| self.name(Kind::User, user))
            }

            Mutation::RecordReview { id, .. } => format!("record the rights in review {id}"),
            Mutation::SetAuditRetention { days: None } => "keep the audit log forever".to_owned(),
            Mutation::SetAuditRetention { days: Some(days) } => {
                format!("keep the audit log for {}", counted(u64::from(*days), "day"))
            }
            Mutation::PruneAudit { floor, .. } => {
                format!("delete the audit log before revision {}", floor.revision)
            }
        }
    }

    fn reassignment(&self, org: &OrgCode, request: &Reassignment) -> String {
        let named = |users: &[UserId]| listed(users, "user", |user| self.name(Kind::User, user));
        match request {
            Reassignment::Move { users, from, to } => {
                format!("move {} from {} to {}", named(users), self.place(from), self.place(to))
            }
            Reassignment::Copy { row, like } => {
                let org = org.clone();
                let rows = vec![(**row).clone()];
                let creation = self.basic(&Command::PutUsers { org, mode: PutMode::Create, rows });
                format!("{creation} with the rights of {}", self.name(Kind::User, like))
            }
            Reassignment::Transfer { kind, from, to, users } => {
                let kind = match kind {
                    Transferable::PermissionSet => Kind::Set,
                    Transferable::UserGroup => Kind::UserGroup,
                    Transferable::Role => Kind::Role,
                };
                let who = if users.is_empty() { "everyone".to_owned() } else { named(users) };
                let from = self.name(kind, from);
                let to = self.name(kind, to);
                format!("transfer {who} from {} {from} to {to}", kind.noun())
            }
        }
    }

    fn compound(&self, parts: &[Mutation], edits: &[AttachmentEdit]) -> String {
        if let [import @ Mutation::Basic(Command::PutStores { mode: PutMode::Import, .. })] = parts
            && edits.iter().all(|edit| edit.kind() == AttachmentKind::Labels)
        {
            return format!("{}, with labels", self.mutation(import));
        }
        if let Some(sentence) = describe_new_followers(parts, edits)
            .or_else(|| describe_directory_change(parts, edits, |id| self.object(id)))
        {
            return sentence;
        }
        let parts = parts.iter().map(|part| self.mutation(part));
        let edits = edits.iter().map(|edit| describe_edit(edit, &self.object(edit.target())));
        let all: Vec<String> = parts.chain(edits).collect();
        let verb = if all.len() > LISTED_MAX { "make " } else { "" };
        format!("{verb}{}", listed(&all, "change", String::clone))
    }

    fn basic(&self, command: &Command) -> String {
        match command {
            Command::CreateOrg { name, owner_name, .. } => {
                format!("create organisation {name}, owned by {owner_name}")
            }
            Command::EditOrg { org, name } => {
                format!("rename organisation {} to {name}", self.name(Kind::Org, org))
            }
            Command::EditSettings { org, .. } => {
                format!("change the settings of {}", self.name(Kind::Org, org))
            }
            Command::SetDefault { group: Some(group), observe: true, .. } => {
                format!("put {} on trial as the default", self.name(Kind::AccessGroup, group))
            }
            Command::SetDefault { group: Some(group), .. } => {
                format!("set the default to {}", self.name(Kind::AccessGroup, group))
            }
            Command::SetDefault { group: None, .. } => "clear the default access group".to_owned(),
            Command::Suspend { target } => format!("suspend {}", self.object(target)),
            Command::Resume { target } => format!("resume {}", self.object(target)),
            Command::Remove { target, .. } => format!("delete {}", self.object(target)),
            Command::PutZones { mode, rows, .. } => {
                self.put(Kind::Zone, *mode, rows, |row| (row.code.to_string(), row.name.as_ref()))
            }
            Command::PutConcepts { mode, rows, .. } => {
                self.put(Kind::Concept, *mode, rows, |row| {
                    (row.code.to_string(), row.name.as_ref())
                })
            }
            Command::PutStores { mode, rows, .. } => {
                self.put(Kind::Store, *mode, rows, |row| (row.code.to_string(), row.name.as_ref()))
            }
            Command::PutTills { mode, rows, .. } => self
                .put(Kind::Till, *mode, rows, |row| (format!("{}/{}", row.store, row.code), None)),
            Command::PutEndpoints { mode, rows, .. } => {
                self.put(Kind::Endpoint, *mode, rows, |row| {
                    (
                        format!("{} {}", bailiwick_model::method::normalize(&row.method), row.path),
                        None,
                    )
                })
            }
            Command::PutUsers { mode, rows, .. } => self.put_users(*mode, rows),
            Command::SetStoresActive { stores, active, .. } => {
                format!("{} {}", if *active { "resume" } else { "suspend" }, self.stores(stores))
            }
            Command::MoveTill { store, till, to, .. } => {
                format!("move till {store}/{till} to {}", self.name(Kind::Store, to))
            }
            Command::CreateResource { id, .. } => format!("create resource {id}"),
            Command::CreateScope { id, .. } => format!("create scope {id}"),
            Command::CreateEntity { name, .. } => format!("create entity {name}"),
            Command::CreateGroup { name, .. } => format!("create access group {name}"),
            Command::CreateControl { name, .. } => format!("create access control {name}"),
            Command::CreateUserGroup { name, .. } => format!("create user group {name}"),
            Command::CreateSet { name, .. } => format!("create permission set {name}"),
            Command::CreateRole { name, .. } => format!("create role {name}"),
            Command::CreateEndpointPrivilege { id, .. } => format!("create privilege {id}"),
            Command::EditGroup { group, name, description, cells, widen, .. } => {
                let group = self.name(Kind::AccessGroup, group);
                let content = cells_text(&group, cells, widen.len());
                edit(&group, content, name.as_ref(), description.is_some())
            }
            Command::EditSet { set, name, description, grants, .. } => {
                let set = self.name(Kind::Set, set);
                edit(&set, grants_text(&set, grants), name.as_ref(), description.is_some())
            }
            Command::EditControl { control, name, description, verb, scopes, .. } => {
                let control = self.name(Kind::Control, control);
                let content = members_text(&control, *verb, scopes, "scope");
                edit(&control, content, name.as_ref(), description.is_some())
            }
            Command::EditRole { role, name, description, verb, rights, .. } => {
                let role = self.name(Kind::Role, role);
                let content = members_text(&role, *verb, rights, "privilege");
                edit(&role, content, name.as_ref(), description.is_some())
            }
            Command::EditUserGroup { group, name, description, .. } => {
                edit(&self.name(Kind::UserGroup, group), None, name.as_ref(), description.is_some())
            }
            Command::DeactivateGroup { group, .. } => {
                format!("deactivate access group {}", self.name(Kind::AccessGroup, group))
            }
            Command::ReactivateGroup { group, .. } => {
                format!("reactivate access group {}", self.name(Kind::AccessGroup, group))
            }
            Command::Allocate { stores, group: Some(group), observe: true, .. } => {
                let group = self.name(Kind::AccessGroup, group);
                format!("put {group} on trial at {}", self.stores(stores))
            }
            Command::Allocate { stores, group: Some(group), .. } => {
                let group = self.name(Kind::AccessGroup, group);
                format!("allocate {group} to {}", self.stores(stores))
            }
            Command::Allocate { stores, group: None, .. } => {
                format!("clear the group of {}: inherit the default", self.stores(stores))
            }
            Command::PutAllocations { rows, .. } => {
                format!("allocate access groups to {}", counted(rows.len() as u64, "store"))
            }
            Command::BreakGlass { stores, lasts_ms: Override::ENDING_MS, .. } => {
                format!("end the break-glass access of {}", self.stores(stores))
            }
            Command::BreakGlass { stores, group, lasts_ms, .. } => format!(
                "give {} break-glass access as {} for {}",
                self.stores(stores),
                self.name(Kind::AccessGroup, group),
                duration(*lasts_ms)
            ),
            Command::AssignSets { user, verb, sets, .. } => {
                self.assign(&self.name(Kind::User, user), *verb, Kind::Set, sets)
            }
            Command::AssignUserRoles { user, verb, roles, .. } => {
                self.assign(&self.name(Kind::User, user), *verb, Kind::Role, roles)
            }
            Command::AssignRoles { application, verb, roles, .. } => {
                self.assign(&self.name(Kind::Application, application), *verb, Kind::Role, roles)
            }
            Command::AssignControls { group, verb, controls, .. } => {
                self.assign(&self.name(Kind::UserGroup, group), *verb, Kind::Control, controls)
            }
            Command::AssignMembers { group, verb, users, bounds, .. } => {
                self.assign_members(group, *verb, users, *bounds)
            }
            Command::RegisterApplication { name, roles, .. } => match roles.as_deref() {
                None => format!("register application {name}"),
                Some(roles) => {
                    format!("register application {name} with {}", self.bundles(Kind::Role, roles))
                }
            },
            Command::EditApplication { application, .. } => {
                format!("edit application {}", self.name(Kind::Application, application))
            }
            Command::RotateKey { application, overlap_ms, key, .. } => {
                self.rotate_key(application, key.lasts_ms, *overlap_ms)
            }
            Command::CreateCredential { id, kind, .. } => {
                format!("create credential {id} for {}", self.credential_holder(kind))
            }
            Command::RevokeCredential { id } => format!("revoke credential {id}"),
            Command::Invite { user, lasts_ms, .. } => format!(
                "invite {} with a sign-in code that is valid for {}",
                self.name(Kind::User, user),
                duration(*lasts_ms)
            ),
            Command::RedeemInvitation { id, .. } => format!("redeem an invitation as {id}"),
            Command::PutIssuer { issuer, .. } => {
                format!("trust the tokens of issuer {}", issuer.id)
            }
            Command::RemoveIssuer { issuer, .. } => format!("stop trusting issuer {issuer}"),
            Command::Apply { .. } | Command::Revert { .. } | Command::Propose { .. } => {
                "make a nested change".to_owned()
            }
            Command::Approve { org, proposal } => {
                format!("approve {}", self.proposal(org, *proposal))
            }
            Command::Decline { org, proposal } => {
                format!("decline {}", self.proposal(org, *proposal))
            }
            Command::Withdraw { org, proposal } => {
                format!("withdraw {}", self.proposal(org, *proposal))
            }
            Command::SetPlatform { platform } => {
                format!("install version {} of the platform catalogue", platform.version)
            }
            Command::RetireNode { node } => format!("retire node {node}"),
            Command::InitCluster { .. } => "initialise the cluster".to_owned(),
            Command::RestoreCluster { .. } => "restore the cluster".to_owned(),
            Command::Tick { .. } => "advance the cluster's clock".to_owned(),
        }
    }

    /// Describes the creation or the edit of users, with the places of a single one.
    fn put_users(&self, mode: PutMode, rows: &[UserRow]) -> String {
        let text = self.put(Kind::User, mode, rows, |row| (row.id.to_string(), row.name.as_ref()));
        let [UserRow { places: Field::To(places), .. }] = rows else { return text };

        match mode {
            PutMode::Create => text + &self.places(places),
            PutMode::Edit | PutMode::Import => format!("{text}: acts{}", self.places(places)),
        }
    }

    fn assign_members(
        &self,
        group: impl Display,
        verb: Verb,
        users: &[UserId],
        bounds: Bounds,
    ) -> String {
        let users = listed(users, "user", |user| self.name(Kind::User, user));
        let group = self.name(Kind::UserGroup, group);
        let period = self.period(bounds);

        match verb {
            Verb::Add => format!("add {users} to {group}{period}"),
            Verb::Remove => format!("remove {users} from {group}"),
            Verb::Set => format!("replace the members of {group} with {users}{period}"),
        }
    }

    fn rotate_key(
        &self,
        application: &ApplicationId,
        lasts_ms: Option<u64>,
        overlap_ms: Option<u64>,
    ) -> String {
        let application = self.name(Kind::Application, application);
        let lifetime =
            lasts_ms.map(|ms| format!(", valid for {},", duration(ms))).unwrap_or_default();
        let old_keys = match overlap_ms {
            None | Some(0) => "revoke the old keys now".to_owned(),
            Some(ms) => format!("keep the old keys valid for {}", duration(ms)),
        };
        format!("issue a new key for {application}{lifetime} and {old_keys}")
    }

    /// The name of an object. A command may refer to a bundle by its name already.
    fn name(&self, kind: Kind, reference: impl Display) -> String {
        let reference = reference.to_string();
        let id = self.org.and_then(|org| kind.id(org, &reference));
        id.and_then(|id| self.name_of(&id)).unwrap_or(reference)
    }

    fn name_of(&self, id: &ObjectId) -> Option<String> {
        // Many tills have the same name.
        if matches!(id, ObjectId::Till(..) | ObjectId::Endpoint(..)) {
            return None;
        }
        self.vocabulary.name(id)
    }

    /// An object with its kind.
    fn object(&self, id: &ObjectId) -> String {
        if let IdKind::Hours(place, date) = id.classify() {
            return self.hours_of(&place, date);
        }

        let text = id.to_string();
        let key = text.split_once(':').map_or("", |(_, key)| key);
        let noun = if self.vocabulary.is_directory(id) { "directory".to_owned() } else { noun(id) };
        format!("{noun} {}", self.name_of(id).as_deref().unwrap_or(key))
    }

    /// A proposal's name is the description of its change.
    fn proposal(&self, org: &OrgCode, id: RequestId) -> String {
        match self.name_of(&ObjectId::Proposal(org.clone(), id)) {
            Some(change) => format!("the proposal to {change}"),
            None => format!("proposal {id}"),
        }
    }

    fn end_trial(&self, EndTrial { group, end, stores }: &EndTrial) -> String {
        let verb = match end {
            TrialEnd::Enforce => "enforce",
            TrialEnd::Drop => "drop",
        };
        let place = match stores {
            Some(stores) => format!("at {}", self.stores(stores)),
            None => "everywhere".to_owned(),
        };
        format!("{verb} the trial of {} {place}", self.name(Kind::AccessGroup, group))
    }

    fn stores(&self, stores: &[StoreCode]) -> String {
        listed(stores, "store", |store| self.name(Kind::Store, store))
    }

    /// Describes the creation or the edit of rows. `key` returns a row's ID and its new name.
    fn put<R>(
        &self,
        kind: Kind,
        mode: PutMode,
        rows: &[R],
        key: impl Fn(&R) -> (String, Option<&Name>),
    ) -> String {
        let noun = kind.noun();
        let verb = match mode {
            PutMode::Create => "create",
            PutMode::Edit => "edit",
            PutMode::Import => "import",
        };
        let [row] = rows else { return format!("{verb} {}", counted(rows.len() as u64, noun)) };
        match (key(row), mode) {
            ((id, Some(name)), PutMode::Create) if name.as_str() != id => {
                format!("{verb} {noun} {name} ({id})")
            }
            ((id, _), PutMode::Create) => format!("{verb} {noun} {id}"),
            ((id, _), _) => format!("{verb} {noun} {}", self.name(kind, id)),
        }
    }

    fn assign(&self, holder: &str, verb: Verb, kind: Kind, bundles: &[Assign]) -> String {
        let list = self.bundles(kind, bundles);
        let noun = kind.noun();
        match verb {
            Verb::Add => format!("give {holder} {list}"),
            Verb::Remove => format!("take {list} away from {holder}"),
            Verb::Set => format!("replace the {noun}s of {holder} with {list}"),
        }
    }

    /// Bundles with their places and periods, which are given once if all have the same.
    fn bundles(&self, kind: Kind, bundles: &[Assign]) -> String {
        let terms = |one: &Assign| self.places(&one.places) + &self.period(one.bounds);
        let name = |one: &Assign| match kind {
            Kind::Role => format!("the role {}", self.name(kind, &one.bundle)),
            _ => self.name(kind, &one.bundle),
        };
        let noun = kind.noun();
        match bundles.split_first() {
            Some((first, rest))
                if rest
                    .iter()
                    .all(|one| one.places == first.places && one.bounds == first.bounds) =>
            {
                listed(bundles, noun, name) + &terms(first)
            }
            _ => listed(bundles, noun, |one| name(one) + &terms(one)),
        }
    }

    fn place(&self, place: &Place) -> String {
        match place {
            Place::Org => "the organisation".to_owned(),
            Place::Zone(code) => format!("zone {}", self.name(Kind::Zone, code)),
            Place::Concept(code) => format!("concept {}", self.name(Kind::Concept, code)),
            Place::Store(code) => self.name(Kind::Store, code),
        }
    }

    /// Places after a blank; nothing if there are none.
    fn places(&self, places: &[Place]) -> String {
        let name = |place: &Place| self.place(place);
        match places {
            [] => String::new(),
            [Place::Org] => " in the whole organisation".to_owned(),
            [place @ (Place::Zone(_) | Place::Concept(_))] => format!(" in {}", name(place)),
            _ => format!(" at {}", listed(places, "place", name)),
        }
    }

    /// A period after a blank; nothing if it is unlimited.
    fn period(&self, bounds: Bounds) -> String {
        let from = bounds
            .not_before
            .map(|from| format!(" from {}", describe_day(from, self.vocabulary.now())));
        let until = bounds
            .not_after
            .map(|end| format!(" until {}", describe_end(end, self.vocabulary.now())));
        from.into_iter().chain(until).collect()
    }

    fn credential_holder(&self, kind: &CredentialKind) -> String {
        match Principal::from(kind) {
            Principal::Platform(role) => format!("a program that can only {}", role.task()),
            Principal::Operator => "a platform operator".to_owned(),
            Principal::EnforcementPoint { place: Place::Org, .. } => "a gateway".to_owned(),
            Principal::EnforcementPoint { place, .. } => {
                format!("a gateway{}", self.places(&[place]))
            }
            Principal::Follower { .. } => "a follower".to_owned(),
            Principal::User { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Invitation { .. } => self.object(&kind.holder()),
        }
    }
}

/// `a`, `a and b`, `a, b and c`, or a count such as `12 stores`.
fn listed<T>(items: &[T], noun: &str, text: impl Fn(&T) -> String) -> String {
    match items {
        [] => format!("no {noun}s"),
        [only] => text(only),
        [rest @ .., last] if items.len() <= LISTED_MAX => {
            let rest: Vec<String> = rest.iter().map(&text).collect();
            format!("{} and {}", rest.join(", "), text(last))
        }
        _ => counted(items.len() as u64, noun),
    }
}

/// A duration in the largest unit that divides it.
fn duration(ms: u64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| ms.is_multiple_of(*size)).unwrap_or((1_000, "second"));
    counted(ms / size, unit)
}

/// Joins the change of a bundle's content with those of its name and description.
fn edit(bundle: &str, content: Option<String>, name: Option<&Name>, describes: bool) -> String {
    let mut parts = Vec::from_iter(content);
    if let Some(name) = name {
        parts.push(format!("rename {} to {name}", if parts.is_empty() { bundle } else { "it" }));
    }
    if describes && parts.is_empty() {
        parts.push(format!("change the description of {bundle}"));
    } else if describes {
        parts.push("change its description".to_owned());
    }
    if parts.is_empty() { format!("edit {bundle}") } else { listed(&parts, "", String::clone) }
}

fn cells_text(group: &str, cells: &[Grant], widened: usize) -> Option<String> {
    let cell = |cell: &Grant| {
        let limit = if cell.narrow.is_some() { " on some endpoints" } else { "" };
        format!("{} ({}) to {}{limit}", cell.resource, cell.class, cell.levels)
    };
    match (cells.len(), widened) {
        (0, 0) => None,
        (0, _) => Some(format!(
            "remove the endpoint limit from {} of {group}",
            counted(widened as u64, "cell")
        )),
        (1 | 2, 0) => Some(format!("set {} in {group}", listed(cells, "cell", cell))),
        (count, _) => Some(format!("change {} of {group}", counted(count as u64, "cell"))),
    }
}

fn grants_text(set: &str, grants: &[ModuleGrant]) -> Option<String> {
    let modules = listed(grants, "sub-module", |grant| grant.module.to_string());
    (!grants.is_empty()).then(|| format!("change the actions on {modules} in {set}"))
}

fn members_text(bundle: &str, verb: Verb, members: &[impl Display], noun: &str) -> Option<String> {
    let list = listed(members, noun, ToString::to_string);
    match verb {
        Verb::Add | Verb::Remove if members.is_empty() => None,
        Verb::Add => Some(format!("add {list} to {bundle}")),
        Verb::Remove => Some(format!("remove {list} from {bundle}")),
        Verb::Set => Some(format!("replace the {noun}s of {bundle} with {list}")),
    }
}
