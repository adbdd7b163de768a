//! Checks: selects the view, decides, and records the decision. At the default consistency level
//! this involves no disk, network or consensus.

mod assumed;
mod evaluate;
mod explain;
mod filter;
mod record;

use std::borrow::Cow;
use std::time::{Duration, Instant};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::decide::request::{Context, Decision, Obligations, Reason, Subject};
use bailiwick_policy::decide::selection::{Asked, Selected, Target};
use bailiwick_policy::ids::{Tick, with_lower_case_store};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::{
    At, CHECKS_MAX, CheckContext, CheckManyReply, CheckManyRequest, CheckReply, CheckRequest,
};
use bailiwick_rpc::identity::CallerIdentity;

use crate::admission::{Permit, Tenant, Work};
use crate::authn::{Authenticated, invitation_forbidden};
use crate::authzen::request::Entity;
use crate::authzen::subjects;
use crate::consistency::{ReadError, ReadView, time_left};
use crate::freshness::millis_rounded_up;
use crate::{Error, Pdp, gateway};
pub use assumed::{assume_at, assumed_size, test_at};
pub use explain::explain_at;
use record::{Purpose, Resource};
pub(crate) use record::{hidden_decision, loggable_path};

/// Maximum total number of places listed by the permits of one batch.
// limits.md: requests
pub const PLACES_MAX: usize = 50_000;

impl Pdp {
    /// Decides one request.
    pub async fn check(
        &self,
        caller: &CallerIdentity,
        request: CheckRequest,
        deadline: Instant,
    ) -> Result<CheckReply, Error> {
        if !request.given.is_empty() {
            return Err(Error::BadRequest(
                "only `explain` accepts hypothetical changes".to_owned(),
            ));
        }

        let authenticated = self.admit_checks(caller, 1)?;
        let permit =
            self.admit_read(&authenticated, &request.at, request_size(&request), deadline).await?;

        let pdp = self.clone();
        permit
            .run(async move { pdp.decide_one(&authenticated, &request, deadline, None).await })
            .await
    }

    /// Decides a batch of requests at one revision.
    pub async fn check_many(
        &self,
        caller: &CallerIdentity,
        request: CheckManyRequest,
        deadline: Instant,
    ) -> Result<CheckManyReply, Error> {
        let authenticated = self.admit_checks(caller, request.checks.len())?;
        let permit =
            self.admit_read(&authenticated, &request.at, batch_size(&request), deadline).await?;

        let pdp = self.clone();
        permit.run(async move { pdp.decide_batch(&authenticated, &request, deadline).await }).await
    }

    /// Admits a cheap read according to what it has to wait for: nothing, a revision, the leader,
    /// or the reconstruction of a past view. Rejects it before `deadline`, because a client takes
    /// a missed deadline for a failed node.
    pub async fn admit_read(
        &self,
        viewer: &Viewer,
        at: &At,
        bytes: usize,
        deadline: Instant,
    ) -> Result<Permit, Error> {
        let work = match at {
            At::Local => return Ok(Permit::default()),
            At::MaxStaleness(ms) if self.reader().is_fresh_within(Duration::from_millis(*ms)) => {
                return Ok(Permit::default());
            }
            At::AtLeast(_) => None,
            At::MaxStaleness(_) | At::Linearizable => Some(Work::Remote),
            At::AtExactly(_) => Some(Work::Query),
        };

        let tenant = Tenant::from_viewer(viewer);
        let memory = self.admission().reserve_memory(tenant, bytes)?;
        match work {
            Some(work) => Ok(memory.and(self.acquire(tenant, work, time_left(deadline)).await?)),
            None => Ok(memory),
        }
    }

    /// Decides one admitted request. A gateway passes the obligations that its API has `enforced`,
    /// and a permit that it will not get is recorded as a denial.
    pub(crate) async fn decide_one(
        &self,
        authenticated: &Authenticated,
        request: &CheckRequest,
        deadline: Instant,
        enforced: Option<Obligations>,
    ) -> Result<CheckReply, Error> {
        let _timer = self.metrics().time_check();
        let action = normalize_action(&request.action);
        let parsed = parse_request(authenticated, request, &action)?;

        // A test of the policy must not pass on an outdated one.
        let read = if request.is_test {
            self.read_as(authenticated, &request.at, Some(deadline)).await
        } else {
            self.read_for_check(authenticated, &request.at, deadline).await
        };
        let read = match read {
            Ok(read) => read,
            Err(ReadError::Failed(error)) => return Err(error),
            Err(ReadError::Indeterminate(reason)) => {
                self.metrics().count_decision(reason.into());
                return Ok(self.indeterminate_reply(reason));
            }
        };

        let viewer = self.viewer_at(authenticated, &request.at, &read.view)?;
        // A decision that can be vetoed is recorded below, once its outcome is known.
        let is_live = !request.is_test && enforced.is_none() && !is_historical(&request.at);
        let purpose = if is_live { Purpose::Enforce(authenticated) } else { Purpose::Inspect };

        let target = parsed.target(&read.view.state, || self.reader().now());
        let selected = target.check(&read.view.index, parsed.org, parsed.subject());
        let resource = parsed.resource(&request.resource);
        let decision = self.decide(&viewer, &selected, resource, purpose, &read);
        let reply = build_reply(&viewer, decision, &read, &read.view.state, &selected);

        if let Some(enforced) = enforced {
            let vetoed = gateway::veto(&reply, enforced);
            if let Some(reason) = vetoed {
                self.metrics().count_denial(reason);
            } else if hidden_decision(&viewer, &read.view, &selected).is_none() {
                // Only now is it certain that the grant was used.
                self.usage().decide(&read.view, &selected.request);
            }
            self.record(authenticated, &selected, resource, &read, decision, vetoed);
        }
        Ok(reply)
    }

    /// Returns a view that satisfies `at`. If stale answers are enabled, this can be the last known
    /// policy: for `At::MaxStaleness` if the caller accepts its age, and for `At::Local` if there
    /// is no fresh view.
    async fn read_for_check(
        &self,
        authenticated: &Authenticated,
        at: &At,
        deadline: Instant,
    ) -> Result<ReadView, ReadError> {
        let accepted_stale = match at {
            At::MaxStaleness(ms) => {
                self.reader().stale_view().filter(|read| read.staleness_ms() <= *ms)
            }
            At::Local | At::AtLeast(_) | At::Linearizable | At::AtExactly(_) => None,
        };
        let stale = match accepted_stale {
            Some(read) => read,
            None => match self.read_as(authenticated, at, Some(deadline)).await {
                Err(ReadError::Indeterminate(reason)) if matches!(at, At::Local) => {
                    self.reader().read_stale().map_err(|_| ReadError::Indeterminate(reason))?
                }
                result => return result,
            },
        };

        // The credential may have been looked up before its expiry was applied.
        self.reauthenticate(authenticated)?;
        Ok(stale)
    }

    /// Like [`Self::read_for_check`], for the subjects of AuthZEN requests. If all of them are
    /// blocked, no later policy permits them, so the local view satisfies any level. A refusal would
    /// send the client to a node, which does not know the blocks.
    async fn read_for_subjects<'a>(
        &self,
        authenticated: &Authenticated,
        org: &str,
        entities: impl IntoIterator<Item = &'a Entity>,
        at: &At,
        deadline: Instant,
    ) -> Result<ReadView, ReadError> {
        let is_blocked = |org: &OrgState, entity: &Entity| {
            let kind = subjects::kind(&entity.kind);
            let subject = kind.and_then(|kind| subjects::find(Some(org), kind, &entity.id));
            subject.is_some_and(|subject| self.reader().is_blocked(org, subject))
        };

        if !matches!(at, At::Local | At::AtExactly(_))
            && self.reader().has_blocks()
            && let Ok(read) = self.read_for_check(authenticated, &At::Local, deadline).await
            && let Some(org) = read.view.state.orgs.get(org)
            && entities.into_iter().all(|entity| is_blocked(org, entity))
        {
            return Ok(read);
        }
        self.read_for_check(authenticated, at, deadline).await
    }

    /// Authenticates the caller, applies its check rate, and verifies that it may check at all.
    fn admit_checks(&self, caller: &CallerIdentity, count: usize) -> Result<Authenticated, Error> {
        let authenticated = self.authenticate(caller)?;
        self.admit_checks_as(&authenticated, count)?;
        Ok(authenticated)
    }

    fn admit_checks_as(&self, authenticated: &Authenticated, count: usize) -> Result<(), Error> {
        self.admission().admit_checks(Tenant::from_viewer(authenticated), count)?;
        authorize_check(authenticated)
    }

    async fn decide_batch(
        &self,
        authenticated: &Authenticated,
        request: &CheckManyRequest,
        deadline: Instant,
    ) -> Result<CheckManyReply, Error> {
        validate_batch(request)?;
        let org = resolve_org(authenticated, request.org.as_deref())?;
        let actions: Vec<_> =
            request.checks.iter().map(|(_, action, _)| normalize_action(action)).collect();
        let no_context = CheckContext::default();
        let batch = parse_batch(org, request, &actions, &no_context).await?;

        let read = match self.read_for_check(authenticated, &request.at, deadline).await {
            Ok(read) => read,
            Err(ReadError::Failed(error)) => return Err(error),
            Err(ReadError::Indeterminate(reason)) => {
                batch.iter().for_each(|_| self.metrics().count_decision(reason.into()));
                return Ok(self.indeterminate_batch_reply(reason, batch.len()));
            }
        };

        let viewer = self.viewer_at(authenticated, &request.at, &read.view)?;
        let purpose = if is_historical(&request.at) {
            Purpose::Inspect
        } else {
            Purpose::Enforce(authenticated)
        };

        let mut reply = CheckManyReply {
            revision: read.view.revision,
            staleness_ms: read.staleness_ms(),
            ..CheckManyReply::default()
        };
        let mut places_listed = 0;
        for (index, (parsed, resource)) in batch.iter().enumerate() {
            cooperate(index).await;

            let target = parsed.target(&read.view.state, || self.reader().now());
            let selected = target.check(&read.view.index, org, parsed.subject());
            let resource = parsed.resource(resource);
            let decision = self.decide(&viewer, &selected, resource, purpose, &read);
            let CheckReply { decision, reason, obligations, places, would_deny, .. } =
                build_reply(&viewer, decision, &read, &read.view.state, &selected);

            reply.answers.push((decision, reason));
            reply.would_deny.extend(would_deny.map(|reason| (index as u64, reason)));
            if obligations.is_empty() {
                continue;
            }

            reply.obligations.push((index as u64, obligations));
            places_listed += places.len();
            if places_listed > PLACES_MAX {
                return Err(Error::BadRequest(format!(
                    "response too large: the results up to check {index} list more than \
                     {PLACES_MAX} places; send a smaller batch"
                )));
            }
            if !places.is_empty() {
                reply.places.push((index as u64, places));
                // Listing places can take as long as many checks.
                tokio::task::yield_now().await;
            }
        }
        Ok(reply)
    }

    fn indeterminate_reply(&self, reason: Reason) -> CheckReply {
        CheckReply {
            revision: self.reader().latest().revision,
            staleness_ms: self.reader().staleness().map_or(u64::MAX, millis_rounded_up),
            ..decision_reply(reason.into())
        }
    }

    fn indeterminate_batch_reply(&self, reason: Reason, count: usize) -> CheckManyReply {
        let CheckReply { decision, reason, revision, staleness_ms, .. } =
            self.indeterminate_reply(reason);
        let answers = vec![(decision, reason); count];
        CheckManyReply { answers, revision, staleness_ms, ..CheckManyReply::default() }
    }
}

/// Converts an action to upper case, in which HTTP methods are matched (AG-4).
pub fn normalize_action(action: &str) -> Cow<'_, str> {
    if action.bytes().any(|byte| byte.is_ascii_lowercase()) {
        Cow::Owned(action.to_ascii_uppercase())
    } else {
        Cow::Borrowed(action)
    }
}

/// Every credential may check, except a platform role, an invitation or a follower's key. Which
/// subjects it may ask about is decided for each request.
pub fn authorize_check(viewer: &Viewer) -> Result<(), Error> {
    match viewer.principal {
        Principal::Platform(role) => Err(crate::authn::role_forbidden(role)),
        Principal::Invitation { .. } => Err(invitation_forbidden()),
        Principal::Follower { .. } => Err(crate::authn::follower_forbidden()),
        Principal::Operator
        | Principal::User { .. }
        | Principal::EnforcementPoint { .. }
        | Principal::Application { .. }
        | Principal::Directory { .. } => Ok(()),
    }
}

/// An explanation names the subject's grants everywhere, and a test finds when they start and end.
fn authorize_explanation(viewer: &Viewer) -> Result<(), Error> {
    match viewer.limited_to() {
        Some(place) => Err(Error::Forbidden(format!(
            "this key is limited to `{place}`, so it can check but cannot explain or test: sign \
             in as a user"
        ))),
        None => authorize_check(viewer),
    }
}

fn validate_batch(request: &CheckManyRequest) -> Result<(), Error> {
    let checks = request.checks.len();
    if checks > CHECKS_MAX {
        return Err(Error::BadRequest(format!(
            "too many checks in one batch ({checks}, the limit is {CHECKS_MAX})"
        )));
    }

    let contexts = request.contexts.len();
    if contexts != 0 && contexts != checks {
        return Err(Error::BadRequest(format!(
            "the batch has {contexts} contexts for {checks} checks: send either none, or one per \
             check"
        )));
    }
    Ok(())
}

/// The organisation that the request names, or else the caller's own. This authorizes nothing:
/// `hidden_reason` later hides an organisation that is not the caller's.
fn resolve_org<'a>(viewer: &'a Viewer, requested: Option<&'a str>) -> Result<&'a str, Error> {
    requested.or(viewer.org().map(|org| org.as_str())).ok_or_else(Error::org_required)
}

/// Parses a request. `action` is the request's action, normalized.
fn parse_request<'a>(
    viewer: &'a Viewer,
    request: &'a CheckRequest,
    action: &'a str,
) -> Result<Parsed<'a>, Error> {
    let org = resolve_org(viewer, request.org.as_deref())?;
    Parsed::new(org, &request.subject, action, &request.resource, &request.context)
}

/// Parses every check of a batch, and pairs it with its resource as the caller wrote it. `actions`
/// are the checks' actions, normalized.
async fn parse_batch<'a>(
    org: &'a str,
    request: &'a CheckManyRequest,
    actions: &'a [Cow<'_, str>],
    no_context: &'a CheckContext,
) -> Result<Vec<(Parsed<'a>, &'a str)>, Error> {
    let mut batch = Vec::with_capacity(request.checks.len());
    for (index, ((subject, _, resource), action)) in request.checks.iter().zip(actions).enumerate()
    {
        cooperate(index).await;

        let context = request.contexts.get(index).unwrap_or(no_context);
        let parsed = Parsed::new(org, subject, action, resource, context)
            .map_err(|error| Error::BadRequest(format!("check {index}: {error}")))?;
        batch.push((parsed, resource.as_str()));
    }
    Ok(batch)
}

/// A check whose action has not been looked up yet.
pub struct Parsed<'a> {
    pub org: &'a str,
    subject: Subject<'a>,
    /// Replaces the subject if its store code has capitals.
    lowered_subject: Option<String>,
    asked: Asked<'a>,
    context: Context<'a>,
}

impl<'a> Parsed<'a> {
    pub fn new(
        org: &'a str,
        subject: &'a str,
        action: &'a str,
        resource: &'a str,
        context: &'a CheckContext,
    ) -> Result<Self, Error> {
        let lowered_subject = with_lower_case_store(subject);
        let subject = Subject::parse(subject).map_err(Error::BadRequest)?;
        let asked = Asked::parse(action, resource).map_err(Error::BadRequest)?;
        Ok(Self { org, subject, lowered_subject, asked, context: context.read() })
    }

    pub fn subject(&self) -> Subject<'_> {
        let lowered = self.lowered_subject.as_deref().and_then(|text| Subject::parse(text).ok());
        lowered.unwrap_or(self.subject)
    }

    pub fn target(&'a self, state: &'a State, now: impl FnOnce() -> Tick) -> Target<'a> {
        self.asked.target(state, self.org, self.context, || Some(now()))
    }

    fn resource(&'a self, text: &'a str) -> Resource<'a> {
        let properties = match &self.asked {
            Asked::Action(action) => Some(&action.properties),
            Asked::Plain(_) => None,
        };
        Resource { text, id: None, properties }
    }
}

fn is_historical(at: &At) -> bool {
    matches!(at, At::AtExactly(_))
}

fn decision_reply(decision: Decision) -> CheckReply {
    let verdict = decision.verdict();
    CheckReply {
        decision: verdict.as_str().to_owned(),
        code: verdict.code(),
        reason: decision.reason.as_str().to_owned(),
        would_deny: decision.would_deny.map(|reason| reason.as_str().to_owned()),
        ..CheckReply::default()
    }
}

/// The reply to a check that was decided on the view's state, or on one that is derived from it.
pub fn build_reply(
    viewer: &Viewer,
    decision: Decision,
    read: &ReadView,
    state: &State,
    selected: &Selected<'_>,
) -> CheckReply {
    let code = selected.reason(decision).as_str();
    let places = viewer.narrow(state, selected.places(state, decision));
    CheckReply {
        reason: match selected.detail(decision) {
            Some(detail) => format!("{code}: {detail}"),
            None => code.to_owned(),
        },
        revision: read.view.revision,
        staleness_ms: read.staleness_ms(),
        obligations: decision.obligations.names().map(str::to_owned).collect(),
        places: places.iter().map(ToString::to_string).collect(),
        ..decision_reply(decision)
    }
}

/// Keeps a large batch from monopolising its thread: Tokio yields after 128 units of budget.
async fn cooperate(index: usize) {
    const CHECKS_PER_UNIT: usize = 2;
    if index.is_multiple_of(CHECKS_PER_UNIT) {
        tokio::task::coop::consume_budget().await;
    }
}

fn request_size(request: &CheckRequest) -> usize {
    let CheckRequest { org, subject, action, resource, context, at, given, is_test: _ } = request;
    let text = org.as_ref().map_or(0, String::len) + subject.len() + action.len() + resource.len();
    let commands: usize = given.iter().map(|command| command.len()).sum();
    text + commands + context_size(context) + receipt_size(at)
}

fn batch_size(request: &CheckManyRequest) -> usize {
    let checks = request
        .checks
        .iter()
        .map(|(subject, action, resource)| subject.len() + action.len() + resource.len());
    checks.chain(request.contexts.iter().map(context_size)).sum::<usize>()
        + receipt_size(&request.at)
}

fn context_size(context: &CheckContext) -> usize {
    let CheckContext { place, instance: _, created_by, assigned_to, body_type, by_token: _ } =
        context;
    [place, created_by, assigned_to, body_type].into_iter().flatten().map(String::len).sum()
}

fn receipt_size(at: &At) -> usize {
    if let At::AtLeast(receipt) = at { receipt.0.len() } else { 0 }
}
