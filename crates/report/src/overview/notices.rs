//! What awaits somebody's attention, and whose.
//!
//! Notices are derived from the present state and not from its changes. A sender that was down
//! therefore misses nothing that still matters, and reports nothing that has been settled.

use std::collections::BTreeSet;

use bailiwick_decide::authority::rights::{AdminRights, can_administer};
use bailiwick_decide::authority::visibility::{Viewer, Visibility, sees};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{ObjectId, OrgCode, Tick};
use bailiwick_model::moment::moment;
use bailiwick_model::object::{Credential, CredentialKind, Object, RecordId, User, UserType};
pub use bailiwick_model::report::notices::{Notice, NoticeKind, Recipient};
use bailiwick_model::report::wording::counted;
use bailiwick_model::review::ReviewStatus;
use bailiwick_model::schedule::ScheduleStatus;
use bailiwick_model::state::{OrgState, State};
use bailiwick_plan::could_decide;

use super::expiring::held;
use super::names::Names;
use super::suspensions;
use crate::managers::Managers;
use crate::reviews::reviewers;

/// The notices of one organisation, or of all organisations and the platform, sorted by key. They
/// include what is due or expires up to `horizon`. The caller must be allowed to see all of that.
pub fn notices(
    state: &State,
    caller: &Viewer,
    only: Option<&OrgCode>,
    now: Tick,
    horizon: Tick,
) -> Vec<Notice> {
    let operator = Viewer { principal: Principal::Operator, ..caller.clone() };
    let visibility = Visibility::new(state, &operator);

    let flipping: BTreeSet<&ObjectId> = state.flipping(horizon).collect();
    let limited: Vec<Object> = flipping.into_iter().filter_map(|id| state.get(id)).collect();

    let mut all = Vec::new();
    for (code, org) in state.orgs.iter().filter(|(code, _)| only.is_none_or(|it| it == *code)) {
        let Some(names) = Names::new(&visibility, code) else { continue };
        let mut finder = Finder { state, org, operator: &operator, now, horizon, found: &mut all };
        finder.proposals();
        finder.reviews();
        finder.schedules();
        finder.suspensions();
        finder.expiries(limited.iter().filter(|object| object.org() == Some(code)), &names);
    }

    for object in limited.iter().filter(|_| only.is_none()) {
        if let Object::Credential(credential) = object
            && credential.kind.org().is_none_or(|org| !state.orgs.contains_key(org))
        {
            all.extend(expiring_key(state, credential, "the platform", now, horizon));
        }
    }

    all.sort_by_cached_key(Notice::key);
    all.dedup_by_key(|notice| notice.key());
    all
}

/// Collects the notices of one organisation.
struct Finder<'a> {
    state: &'a State,
    org: &'a OrgState,
    operator: &'a Viewer,
    now: Tick,
    horizon: Tick,
    found: &'a mut Vec<Notice>,
}

impl<'a> Finder<'a> {
    /// Tells everyone who could approve a proposal.
    fn proposals(&mut self) {
        let state = self.state;
        let org = self.org;
        let code = &self.org.org.org;
        if org.proposals.is_empty() {
            return;
        }
        let admins: Vec<_> = self.people().filter(|it| can_administer(state, org, it)).collect();
        for proposal in org.proposals.values() {
            let id = proposal.id;
            let now = self.now;
            let approvers = admins.iter().copied().filter(|user| {
                let rights = AdminRights { state, org, user };
                proposal.user.as_ref() != Some(&user.id)
                    && user.more().email.is_some()
                    && sees(&rights, &ObjectId::Proposal(code.clone(), id))
                    && could_decide(state, proposal, user, now)
            });
            self.notify_each(approvers, |names| {
                let proposer = match &proposal.user {
                    Some(user) => names.user(user),
                    None => proposal.meta.created_by.to_string(),
                };
                let change = names.describe(proposal.requested());
                let mut details =
                    Vec::from_iter(proposal.reason.iter().map(|it| format!("Reason: {it}")));
                details.push(format!("The proposal expires at {}.", moment(proposal.until)));
                details.push(format!("To see it, run: bailiwick proposal show {id}"));
                let summary = format!("{proposer} asks for approval to {change}");
                notice(NoticeKind::Proposal, format!("proposal:{id}"), summary, details)
            });
        }
    }

    /// Tells each reviewer who has undecided rights: at the opening, before the due time, and after.
    fn reviews(&mut self) {
        let org = self.org;
        for (record, review) in org.records.reviews().filter(|it| it.1.status == ReviewStatus::Open)
        {
            let (kind, stage, status) = match review.due {
                Some(due) if due <= self.now => (NoticeKind::ReviewOverdue, "overdue", "overdue"),
                Some(due) if due <= self.horizon => (NoticeKind::ReviewDue, "due", "due soon"),
                Some(_) | None => (NoticeKind::ReviewOpen, "open", "open"),
            };
            // The ID of a deleted review can be used again.
            let id = format!("review:{}:{}:{stage}", review.id, record.meta.created_at.0);
            let shares = reviewers(self.state, self.operator, org, &review.id);
            let mut for_owners = 0;
            let describe = |undecided: u64| {
                let mut details = vec![format!("{} to decide.", counted(undecided, "right"))];
                details
                    .extend(review.due.map(|due| format!("The review is due at {}.", moment(due))));
                details.push(format!("To start, run: bailiwick review show {}", review.id));
                notice(
                    kind,
                    id.clone(),
                    format!("Access review {} is {status}", review.name),
                    details,
                )
            };
            for (reviewer, progress) in shares.into_iter().filter(|it| it.1.undecided > 0) {
                match reviewer
                    .and_then(|id| org.users.get(&id))
                    .and_then(|user| self.recipient(user))
                {
                    Some(recipient) => self.push(Some(recipient), describe(progress.undecided)),
                    None => for_owners = for_owners.max(progress.undecided),
                }
            }
            if for_owners > 0 {
                self.notify(self.owners(), &describe(for_owners));
            }
        }
    }

    /// Tells the owners of the users whom an admin has suspended.
    fn suspensions(&mut self) {
        let owners = self.owners();
        for (User { id, name, .. }, change) in suspensions::unseen_by_owners(self.org, self.now) {
            let details = vec![
                format!("Last changed by {} at {}.", change.updated_by, moment(change.updated_at)),
                format!("Only an owner can resume the user: bailiwick user resume {id}"),
            ];
            let summary = format!("User {name} is suspended");
            let notice =
                notice(NoticeKind::UserSuspended, format!("suspension:{id}"), summary, details);
            self.notify(owners.iter().copied(), &notice);
        }
    }

    /// Tells the author of a failed schedule, and the owners.
    fn schedules(&mut self) {
        let state = self.state;
        let org = self.org;
        for (_, schedule) in
            org.records.schedules().filter(|it| it.1.status == ScheduleStatus::Failed)
        {
            let id = schedule.id;
            let object = RecordId::Schedule(schedule.id).object_id(&org.org.org);
            let author = schedule.user.as_ref().and_then(|id| org.users.get(id));
            let author = author.filter(|user| sees(&AdminRights { state, org, user }, &object));
            self.notify_each(self.owners().into_iter().chain(author.map(|it| &**it)), |names| {
                let change = names.describe(&schedule.command);
                let mut details = vec![format!("It was due at {}.", moment(schedule.due))];
                details.extend(names.failure(schedule).map(|it| format!("Cause: {}", it.message)));
                details.push(format!("To see it, run: bailiwick schedule show {id}"));
                let summary = format!("A scheduled change failed: {change}");
                notice(NoticeKind::ScheduleFailed, format!("schedule:{id}"), summary, details)
            });
        }
    }

    /// Tells a user and their managers. The owners hear of whatever no admin is told about.
    fn expiries<'o>(&mut self, objects: impl Iterator<Item = &'o Object>, names: &Names<'_>) {
        let mut objects = objects.peekable();
        if objects.peek().is_none() {
            return;
        }

        let org = self.org;
        let owners = self.owners();
        let managers = Managers::new(self.state, org, |rights| rights.user.more().email.is_some());
        for object in objects {
            let Some((holder, _)) = self.expiring(object, names) else { continue };
            let user = match &holder {
                ObjectId::User(_, id) => org.users.get(id).map(|user| &**user),
                _other => None,
            };
            if user.is_some_and(|user| !user.active) {
                continue;
            }

            let admins = user.map(|user| managers.of(user)).unwrap_or_default();
            let mut people: Vec<&User> =
                admins.into_iter().filter_map(|id| org.users.get(id)).map(|it| &**it).collect();
            if people.is_empty() {
                people.clone_from(&owners);
            }
            people.extend(user);
            self.notify_of_expiry(people, object, names);
        }
    }

    /// Words an object's expiries for each user, without the names of places that they do not know.
    fn notify_of_expiry(&mut self, users: Vec<&User>, object: &Object, names: &Names<'_>) {
        let state = self.state;
        let org = self.org;
        for recipient in self.recipients(users) {
            let user = recipient.as_ref().and_then(|recipient| org.users.get(&recipient.user));
            let names = names.for_reader(user.map(|user| AdminRights { state, org, user }));
            let Some((_, notices)) = self.expiring(object, &names) else { continue };
            for notice in notices {
                self.push(recipient.clone(), notice);
            }
        }
    }

    /// The holder of an object, and what of it expires within the period.
    fn expiring(&self, object: &Object, names: &Names<'_>) -> Option<(ObjectId, Vec<Notice>)> {
        if let Object::Credential(credential) = object {
            let holder = credential.kind.holder();
            let name = match &holder {
                ObjectId::Org(_) => "an enforcement point".to_owned(),
                other => names.target(other),
            };
            let notice = expiring_key(self.state, credential, &name, self.now, self.horizon)?;
            return Some((holder, vec![notice]));
        }

        let (holder, name, things) = held(object, names)?;
        // Grants that end together are one matter, so that a renamed set is not reported again.
        let ends = things.iter().filter_map(|(bounds, _)| bounds.not_after);
        let ends: BTreeSet<Tick> =
            ends.filter(|end| self.now < *end && *end <= self.horizon).collect();

        let notices = ends.into_iter().map(|end| {
            let ending = things.iter().filter(|(bounds, _)| bounds.not_after == Some(end));
            let details = ending.map(|(_, what)| format!("Expires: {what}")).collect();
            let summary = format!("Access of {name} expires at {}", moment(end));
            notice(
                NoticeKind::AccessExpiring,
                format!("access:{}:{}", object.id(), end.0),
                summary,
                details,
            )
        });
        Some((holder, notices.collect()))
    }

    fn people(&self) -> impl Iterator<Item = &'a User> + use<'a> {
        self.org.users.values().map(|user| &**user).filter(|user| user.active)
    }

    fn owners(&self) -> Vec<&'a User> {
        self.people().filter(|user| user.user_type == UserType::Owner).collect()
    }

    fn recipient(&self, user: &User) -> Option<Recipient> {
        let is_person = !self.org.attachments.is_service_account(&user.org, &user.id);
        let email = user.more().email.as_deref().filter(|_| user.active && is_person)?;
        Some(Recipient::new(user.id.clone(), user.name.to_string(), email.to_owned()))
    }

    fn recipients<'u>(&self, users: impl IntoIterator<Item = &'u User>) -> Vec<Option<Recipient>> {
        let reached: Vec<_> =
            users.into_iter().filter_map(|it| self.recipient(it)).map(Some).collect();
        if reached.is_empty() { vec![None] } else { reached }
    }

    fn notify<'u>(&mut self, users: impl IntoIterator<Item = &'u User>, notice: &Notice) {
        for recipient in self.recipients(users) {
            self.push(recipient, notice.clone());
        }
    }

    /// Words a notice for each user, with only the names that they may see.
    fn notify_each(
        &mut self,
        users: impl IntoIterator<Item = &'a User>,
        describe: impl Fn(&Names<'_>) -> Notice,
    ) {
        let code = &self.org.org.org;
        for recipient in self.recipients(users) {
            let principal = recipient.as_ref().map_or(Principal::Operator, |recipient| {
                Principal::User { org: code.clone(), user: recipient.user.clone() }
            });
            let visibility =
                Visibility::new(self.state, &Viewer { principal, ..self.operator.clone() });
            if let Some(names) = Names::new(&visibility, code) {
                self.push(recipient, describe(&names));
            }
        }
    }

    fn push(&mut self, recipient: Option<Recipient>, mut notice: Notice) {
        notice.org = Some(self.org.org.org.clone());
        notice.recipient = recipient;
        self.found.push(notice);
    }
}

/// Invitations and sign-ins are meant to expire, so they are not reported.
fn expiring_key(
    state: &State,
    credential: &Credential,
    holder: &str,
    now: Tick,
    horizon: Tick,
) -> Option<Notice> {
    let is_transient = matches!(credential.kind, CredentialKind::Invitation { .. })
        || state.sign_in_of(credential).is_some();
    let end = credential.bounds.not_after.filter(|end| now < *end && *end <= horizon)?;
    (!is_transient && !credential.revoked).then(|| {
        let id = &credential.id;
        let summary = format!("Credential {id} of {holder} expires at {}", moment(end));
        let details = vec!["Requests with it fail from then on. Replace it before.".to_owned()];
        notice(NoticeKind::KeyExpiring, format!("credential:{id}:{}", end.0), summary, details)
    })
}

fn notice(kind: NoticeKind, id: String, summary: String, details: Vec<String>) -> Notice {
    Notice::new(id, kind, summary, details)
}
