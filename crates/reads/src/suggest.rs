//! Compares access groups with the recorded calls of their stores and applications.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::decide::evaluate::own_group;
use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_policy::object::Group;
use bailiwick_policy::report::calls::{
    Caller, CallerSelection, CallerSet, CallsQuery, Coverage, EndpointCalls, Gap,
};
use bailiwick_policy::state::OrgState;
use bailiwick_policy::suggest::{Comparison, GroupRecords, from_usage, used_part};
use bailiwick_rpc::api::{
    At, GroupUsage, GroupUsageRequest, PresentGroup, UsageSuggestReply, UsageSuggestRequest,
};
use futures::{StreamExt, TryStreamExt, stream};

use crate::calls::{collect, select_callers, start_of_period};
use crate::{Context, Read, Snapshot};

/// The number of groups whose calls are requested from the nodes at once.
const CONCURRENT_GROUPS: usize = 16;

/// A group, and the callers for which it is in force.
type Holders = (Arc<Group>, Vec<Caller>);

impl Read for UsageSuggestRequest {
    fn size(&self) -> usize {
        (self.callers.stores.len() + self.callers.applications.len()) * size_of::<Caller>()
    }

    async fn serve(self, cx: Context) -> Result<UsageSuggestReply, Error> {
        let Self { org, callers: selection, since, narrow, at } = self;
        let scope = Scope::load(&cx, org, &at).await?;
        let now = scope.snapshot.now;
        let since = start_of_period(since, now)?;
        let is_cut = scope.may_hide_callers(&selection);

        let selecting = scope.clone();
        let callers = cx.run_blocking(move || selecting.select(&selection)).await?;
        if callers.is_empty() {
            let message = "no store or application is selected: choose a group that is in force, \
                           or correct the selector";
            return Err(Error::NotFound(message.to_owned()));
        }

        let queries = [CallsQuery { callers, endpoints: Vec::new() }];
        let (mut results, mut coverage) = collect(&cx, &scope.org, &queries, since).await?;
        note_hidden_callers(&mut coverage, is_cut);

        let [CallsQuery { callers, .. }] = queries;
        let calls = results.pop().unwrap_or_default();
        if calls.is_empty() {
            return Err(nothing_recorded(&callers, &coverage, now));
        }

        let reply = UsageSuggestReply { since, now, coverage, ..UsageSuggestReply::default() };
        cx.run_blocking(move || scope.suggest(&callers, &calls, narrow, reply)).await
    }
}

impl Read for GroupUsageRequest {
    async fn serve(self, cx: Context) -> Result<GroupUsage, Error> {
        if self.days == 0 {
            return Err(Error::BadRequest("the period must be at least 1 day".to_owned()));
        }
        let scope = Scope::load(&cx, self.org, &self.at).await?;
        let now = scope.snapshot.now;
        let since = Tick(now.0.saturating_sub(u64::from(self.days) * DAY_MS));

        let selecting = scope.clone();
        let groups = cx.run_blocking(move || selecting.groups_in_force()).await?;

        // Each group has its own coverage, because a late follower concerns only some stores.
        let records = stream::iter(groups)
            .map(|(group, callers)| read_group(cx.clone(), scope.clone(), group, callers, since))
            .buffer_unordered(CONCURRENT_GROUPS);
        Ok(GroupUsage { groups: records.try_collect().await? })
    }
}

async fn read_group(
    cx: Context,
    scope: Arc<Scope>,
    group: Arc<Group>,
    callers: Vec<Caller>,
    since: Tick,
) -> Result<(GroupId, GroupRecords), Error> {
    let now = scope.snapshot.now;
    let queries = [CallsQuery { callers, endpoints: Vec::new() }];
    let (mut results, mut coverage) = collect(&cx, &scope.org, &queries, since).await?;
    if coverage.gaps.contains(&Gap::NoRecords) {
        return Err(Error::BadRequest(format!("{}: ask a cluster", coverage.describe(now))));
    }
    note_hidden_callers(&mut coverage, scope.may_hide_callers(&CallerSelection::default()));

    let calls = results.pop().unwrap_or_default();
    cx.run_blocking(move || {
        let view = &scope.snapshot.read.view;
        let used = used_part(view, scope.org_state()?, &group, &calls, coverage.since);
        Ok((group.id.clone(), GroupRecords { used, coverage, now }))
    })
    .await
}

/// An organisation at its present revision.
struct Scope {
    snapshot: Snapshot,
    org: OrgCode,
}

impl Scope {
    async fn load(cx: &Context, org: Option<OrgCode>, at: &At) -> Result<Arc<Self>, Error> {
        let snapshot = cx.snapshot(at).await?;
        let org = snapshot.caller.resolve_org(org)?;

        if matches!(at, At::AtExactly(_)) && snapshot.revision() < snapshot.caller.latest.revision {
            let message = "recorded calls cannot be compared with an earlier revision: read the \
                           current one";
            return Err(Error::BadRequest(message.to_owned()));
        }
        Ok(Arc::new(Self { snapshot, org }))
    }

    fn org_state(&self) -> Result<&OrgState, Error> {
        let org = self.snapshot.whole_state().orgs.get(&self.org);
        Ok(org.ok_or_else(|| Error::org_not_found(&self.org))?)
    }

    fn sees(&self, id: &ObjectId) -> bool {
        visible(&self.snapshot.caller.viewer, self.snapshot.whole_state(), id)
    }

    fn sees_group(&self, id: &GroupId) -> bool {
        self.sees(&ObjectId::Group(self.org.clone(), id.clone()))
    }

    fn select(&self, selection: &CallerSelection) -> Result<Vec<Caller>, Error> {
        let viewer = &self.snapshot.caller.viewer;
        select_callers(self.snapshot.whole_state(), viewer, &self.org, selection)
    }

    /// Whether a selection asks for callers that the viewer may not see. The answer does not reveal
    /// whether there are any.
    fn may_hide_callers(&self, selection: &CallerSelection) -> bool {
        let is_open_ended = selection.selector.is_none()
            && (selection.group.is_some() || *selection == CallerSelection::default());
        let viewer = &self.snapshot.caller.viewer;
        is_open_ended && !viewer.reads_all(self.snapshot.whole_state(), self.org.as_str())
    }

    /// The visible groups that are in force, each with its visible callers.
    fn groups_in_force(&self) -> Result<Vec<Holders>, Error> {
        let callers = self.select(&CallerSelection::default())?;
        let org = self.org_state()?;
        let mut groups = by_group(org, &callers);
        groups.retain(|(group, _)| self.sees_group(&group.id));

        // A store with break-glass access will need its own group again.
        for (id, code) in org.groups_awaited() {
            let caller = Caller::Store(code.clone());
            if callers.binary_search(&caller).is_ok()
                && let Some((_, holders)) = groups.iter_mut().find(|(group, _)| group.id == *id)
                && !holders.contains(&caller)
            {
                holders.push(caller);
            }
        }
        Ok(groups)
    }

    /// Completes a reply that has its period.
    fn suggest(
        &self,
        callers: &[Caller],
        calls: &[EndpointCalls],
        narrow: bool,
        reply: UsageSuggestReply,
    ) -> Result<UsageSuggestReply, Error> {
        let org = self.org_state()?;
        let present = by_group(org, callers).into_iter().min_by_key(|(_, its)| Reverse(its.len()));
        if present.as_ref().is_some_and(|(group, _)| !self.sees_group(&group.id)) {
            let message = "you cannot see access groups: ask an owner for View on them";
            return Err(Error::Forbidden(message.to_owned()));
        }

        let sees_catalogue = org
            .resources
            .keys()
            .next()
            .is_some_and(|any| self.sees(&ObjectId::Resource(self.org.clone(), any.clone())));
        let comparison =
            Comparison { present: present.as_ref().map(|(group, _)| &**group), sees_catalogue };
        let suggestion = from_usage(&self.snapshot.read.view, org, calls, narrow, comparison);

        let mut active = CallerSet::default();
        calls.iter().for_each(|calls| active.union_with(&calls.callers));
        let stores = callers.iter().filter(|caller| matches!(caller, Caller::Store(_))).count();

        Ok(UsageSuggestReply {
            suggestion,
            present: present.map(|(group, callers)| PresentGroup {
                id: group.id.clone(),
                name: group.name.to_string(),
                callers: callers.len() as u64,
            }),
            stores: stores as u64,
            applications: (callers.len() - stores) as u64,
            idle: callers.len().saturating_sub(active.len()) as u64,
            revision: self.snapshot.revision(),
            ..reply
        })
    }
}

/// The callers that have a group, by the group in force.
fn by_group(org: &OrgState, callers: &[Caller]) -> Vec<Holders> {
    let mut groups = BTreeMap::<&GroupId, Holders>::new();
    for caller in callers {
        if let Some(group) = group_in_force(org, caller) {
            let holders = groups.entry(&group.id).or_insert_with(|| (group.clone(), Vec::new()));
            holders.1.push(caller.clone());
        }
    }
    groups.into_values().collect()
}

fn group_in_force<'a>(org: &'a OrgState, caller: &Caller) -> Option<&'a Arc<Group>> {
    match caller {
        Caller::Store(code) => org.effective_group(org.stores.get(code)?).map(|(group, _)| group),
        Caller::Application(id) => own_group(org, org.applications.get(id)?),
    }
}

fn note_hidden_callers(coverage: &mut Coverage, may_be_hidden: bool) {
    if may_be_hidden && !coverage.gaps.contains(&Gap::HiddenCallers) {
        coverage.gaps.push(Gap::HiddenCallers);
    }
}

fn nothing_recorded(callers: &[Caller], coverage: &Coverage, now: Tick) -> Error {
    let whose = match callers {
        [only] => only.to_string(),
        _several => format!("any of the {}", counted(callers.len() as u64, "caller")),
    };
    Error::NotFound(format!(
        "no call is recorded for {whose} ({}): wait for traffic, or choose a longer period",
        coverage.describe(now)
    ))
}
