//! Compares the endpoints that stores and applications lose with their recorded calls.
//!
//! A record has a caller and a template, but no till and no path. So a loss is certainly in use only
//! if every call that the record can stand for will be denied.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::evaluate::{MatchedEndpoint, endpoints};
use bailiwick_model::access::Class;
use bailiwick_model::ids::{ApplicationId, EndpointId, ObjectId, Tick};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::Delta;
use bailiwick_model::path::{Part, method_and_parts, parts_meet, serves, takes_calls};
use bailiwick_model::report::calls::{
    CALLERS_MAX, Caller, CallerSet, CallsQuery, Coverage, EndpointCalls, Gap,
};
use bailiwick_model::report::entitlements::What;
use bailiwick_model::report::impact::usage::{Evidence, Loss, LossUsage};
use bailiwick_model::report::wording::counted;
use bailiwick_model::request::Subject;
use bailiwick_model::state::OrgState;

use super::{Loser, Visibility};
use crate::cancel;
use crate::entitlements::Held;
use crate::impact::calls::{Call, calls};
use crate::impact::{Side, places, stores};

/// The precision of a record's time.
const MINUTE_MS: u64 = 60_000;

/// What becomes of a caller's calls, by the template that they match before the change. A template
/// is in both sets if only some of its calls are lost.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Fates {
    lost: BTreeSet<EndpointId>,
    kept: BTreeSet<EndpointId>,
}

impl Fates {
    /// Notes whether some calls lose a permit, and whether they have one after the change.
    pub fn add(&mut self, call: &Call<'_>, is_lost: bool, is_kept: bool) {
        let Some(template) = call.before.map(|called| called.id()) else { return };
        self.lost.extend(is_lost.then(|| template.clone()));
        self.kept.extend(is_kept.then(|| template.clone()));
    }

    /// The fates if the losses take effect only later, so that none is certain.
    pub fn deferred(mut self) -> Self {
        self.kept.extend(self.lost.iter().cloned());
        self
    }

    pub fn has_loss(&self) -> bool {
        !self.lost.is_empty()
    }
}

/// The calls that the visible stores and applications of an org lose.
#[derive(Default)]
pub(super) struct LostCalls {
    cohorts: Vec<Cohort>,
    /// The number of callers in all cohorts.
    callers: usize,
    /// The endpoints before the change.
    templates: BTreeMap<EndpointId, Template>,
    /// The templates that have other calls after the change.
    edited: BTreeSet<EndpointId>,
    /// Why losing callers are left out.
    gaps: Vec<Gap>,
}

/// Stores, or applications, whose calls have the same fates.
struct Cohort {
    fates: Fates,
    callers: Vec<Caller>,
    /// When the oldest caller was created.
    oldest: Tick,
    /// For each caller, when it or its newest till was created. A moved till counts as new, because
    /// its earlier calls are recorded under its old store.
    additions: Vec<Tick>,
}

struct Template {
    /// The resource and the level under which its loss is reported.
    label: String,
    created_at: Tick,
    updated_at: Tick,
}

/// The lost endpoints of one line of a preview, and who called them.
#[derive(Default)]
struct Line<'a> {
    endpoints: BTreeSet<&'a EndpointId>,
    /// The callers in each cohort, by its position.
    callers: BTreeMap<usize, CallerSet>,
    last: Option<Tick>,
    since: Tick,
}

/// The lines by their label, by whether they are about stores, and by their evidence.
type Lines<'a> = BTreeMap<(&'a str, bool, Evidence), Line<'a>>;

/// A method and the parts of a template.
type Pattern<'a> = (&'a str, Vec<Part<'a>>);

impl LostCalls {
    pub(super) fn new(
        before: &Side<'_>,
        after: &Side<'_>,
        changes: &[&Delta],
        losers: &[&Loser],
        is_visible: &Visibility<'_>,
    ) -> Self {
        let calls = calls(before, after, &mut BTreeSet::new());
        let named = places::named_stores(before.org, after.org, changes);

        let mut lost = Self::default();
        for (fates, ids) in losing_applications(before, after, &calls, losers) {
            let callers = ids.into_iter().cloned().map(Caller::Application);
            lost.add_cohort(before.org, fates, callers, is_visible);
        }
        for (fates, codes) in stores::losing(before, after, &calls, &named) {
            lost.add_cohort(before.org, fates, codes.cloned().map(Caller::Store), is_visible);
        }

        for called in endpoints(&before.state.platform, before.org) {
            lost.templates.insert(called.id().clone(), Template::new(before.org, called));
        }
        for call in &calls {
            let [old, new] = [call.before, call.after].map(|side| side.map(|called| called.id()));
            lost.edited.extend(old.filter(|_| old != new).cloned());
        }
        lost
    }

    /// Adds the visible callers. It reads no more of them than can be looked up.
    fn add_cohort(
        &mut self,
        org: &OrgState,
        fates: Fates,
        callers: impl Iterator<Item = Caller>,
        is_visible: &Visibility<'_>,
    ) {
        let mut kept = Vec::new();
        for caller in callers {
            cancel::checkpoint();
            if !is_visible(&caller.id(&org.org.org)) {
                self.add_gap(Gap::HiddenCallers);
            } else if self.callers == CALLERS_MAX {
                self.add_gap(Gap::TooManyCallers);
                break;
            } else {
                self.callers += 1;
                kept.push(caller);
            }
        }

        if let Some(oldest) = kept.iter().filter_map(|caller| caller.created_at(org)).min() {
            let additions = kept.iter().map(|caller| last_addition(org, caller)).collect();
            self.cohorts.push(Cohort { fates, callers: kept, oldest, additions });
        }
    }

    fn add_gap(&mut self, gap: Gap) {
        if !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.cohorts.is_empty() && self.gaps.is_empty()
    }

    /// A query for each cohort. It asks for all endpoints, because templates change over time.
    pub(super) fn queries(&self) -> Vec<CallsQuery> {
        let query = |it: &Cohort| CallsQuery { callers: it.callers.clone(), endpoints: Vec::new() };
        self.cohorts.iter().map(query).collect()
    }

    pub(super) fn assess(
        &self,
        results: &[Vec<EndpointCalls>],
        mut coverage: Coverage,
        usage: &mut LossUsage,
    ) {
        if self.cohorts.is_empty() {
            return usage.caveats.extend(self.gaps.iter().map(|gap| gap.describe(usage.now)));
        }
        coverage.gaps.retain(|gap| !self.gaps.contains(gap));
        coverage.gaps.extend(self.gaps.iter().cloned());

        let mut lines = self.called_lines(results, coverage.since);
        self.add_uncalled_lines(&mut lines, &coverage);
        usage.losses.extend(lines.into_iter().map(|(key, line)| self.loss(key, &line)));

        usage.caveats.push(coverage.describe(usage.now));
        let newer: usize = self.cohorts.iter().map(|it| it.count_newer(coverage.since)).sum();
        if newer > 0 {
            let callers = counted(newer as u64, "caller");
            usage.caveats.push(format!("they cover less for {callers} (new, or with a new till)"));
        }
    }

    /// The lines of the lost endpoints for which a call is recorded.
    fn called_lines(&self, results: &[Vec<EndpointCalls>], since: Tick) -> Lines<'_> {
        let patterns =
            self.templates.iter().map(|(id, it)| (id, it, method_and_parts(id.as_str())));
        let patterns = Vec::from_iter(patterns);
        let mut successors = BTreeMap::new();

        let mut lines = Lines::new();
        for (position, (cohort, records)) in self.cohorts.iter().zip(results).enumerate() {
            cancel::checkpoint();
            let mut found = Vec::new();
            for record in records {
                let own = self.template_of(record);
                let others = successors
                    .entry((&record.endpoint, own.is_some()))
                    .or_insert_with(|| find_successors(&patterns, &record.endpoint, own, since));
                found.extend(self.evidence(&cohort.fates, record, others));
            }

            // A doubt adds nothing about an endpoint that is certainly in use.
            let used = found.iter().filter(|(_, evidence, _)| *evidence == Evidence::Used);
            let used = BTreeSet::from_iter(used.map(|(id, ..)| *id));
            found.retain(|(id, evidence, _)| *evidence == Evidence::Used || !used.contains(id));

            for (id, evidence, record) in found {
                let Some(line) = self.line(&mut lines, cohort, id, evidence, since) else {
                    continue;
                };
                line.callers.entry(position).or_default().union_with(&record.callers);
                line.last = line.last.max(Some(record.last));
            }
        }
        lines
    }

    /// The present template of a record; `None` if that was removed, even if it was created again.
    fn template_of(&self, record: &EndpointCalls) -> Option<&Template> {
        let template = self.templates.get(&record.endpoint);
        template.filter(|it| it.created_at.0 < record.last.0.saturating_add(MINUTE_MS))
    }

    /// What a record says about each lost template that its calls can match.
    fn evidence<'a, 'r>(
        &self,
        fates: &'a Fates,
        record: &'r EndpointCalls,
        successors: &[(&EndpointId, &Template)],
    ) -> Vec<(&'a EndpointId, Evidence, &'r EndpointCalls)> {
        let others = successors.iter().filter_map(|(id, _)| fates.lost.get(*id));
        let mut found = Vec::from_iter(others.map(|id| (id, Evidence::OtherTemplate, record)));

        let own = fates.lost.get(&record.endpoint).filter(|_| self.template_of(record).is_some());
        let Some(own) = own else { return found };

        let is_kept = fates.kept.contains(own);
        let may_have_left = successors
            .iter()
            .any(|(id, other)| other.updated_at >= record.last && fates.kept.contains(*id));
        let evidence = if may_have_left || (is_kept && self.edited.contains(own)) {
            Evidence::OtherTemplate
        } else if is_kept {
            Evidence::PartlyLost
        } else {
            Evidence::Used
        };
        found.push((own, evidence, record));
        found
    }

    /// Adds the lost endpoints that no line has yet.
    fn add_uncalled_lines<'a>(&'a self, lines: &mut Lines<'a>, coverage: &Coverage) {
        let called = BTreeSet::from_iter(lines.values().flat_map(|it| &it.endpoints).copied());
        let evidence = Evidence::of_absence(coverage);

        for cohort in &self.cohorts {
            for id in cohort.fates.lost.iter().filter(|id| !called.contains(id)) {
                self.line(lines, cohort, id, evidence, coverage.since.max(cohort.oldest));
            }
        }
    }

    /// Adds a lost endpoint to its line, and returns that.
    fn line<'a, 'l>(
        &'a self,
        lines: &'l mut Lines<'a>,
        cohort: &Cohort,
        id: &'a EndpointId,
        evidence: Evidence,
        since: Tick,
    ) -> Option<&'l mut Line<'a>> {
        let template = self.templates.get(id)?;
        let has_callers = evidence < Evidence::NotUsed;
        let by_stores = has_callers && matches!(cohort.callers.first(), Some(Caller::Store(_)));

        let line = lines.entry((template.label.as_str(), by_stores, evidence)).or_default();
        line.endpoints.insert(id);
        line.since = line.since.max(since).max(template.created_at);
        Some(line)
    }

    fn loss(&self, (label, by_stores, evidence): (&str, bool, Evidence), line: &Line<'_>) -> Loss {
        let callers = line.callers.iter().flat_map(|(position, set)| {
            let cohort = self.cohorts.get(*position);
            set.iter().filter_map(move |caller| cohort?.callers.get(caller))
        });

        Loss {
            what: label.to_owned(),
            evidence,
            last: line.last,
            since: line.since,
            subjects: line.callers.values().map(|set| set.len() as u64).sum(),
            examples: callers.take(EXAMPLES_MAX).map(|it| it.to_string().into()).collect(),
            by_stores,
            endpoints: line.endpoints.len() as u64,
            endpoint_examples: line.endpoints.iter().take(EXAMPLES_MAX).copied().cloned().collect(),
        }
    }
}

impl Cohort {
    /// The callers that are newer than the others and than the records, or have such a till.
    fn count_newer(&self, since: Tick) -> usize {
        let start = since.max(self.oldest).0.saturating_add(MINUTE_MS);
        self.additions.iter().filter(|added| added.0 >= start).count()
    }
}

impl Template {
    fn new(org: &OrgState, called: MatchedEndpoint<'_>) -> Self {
        let label = match called.mapped(org) {
            Some((endpoint, resource)) => match endpoint.class {
                Class::Data => format!("{resource} {}", endpoint.level),
                Class::Config => format!("{resource} Config {}", endpoint.level),
            },
            None => "endpoints without a resource".to_owned(),
        };

        let (created_at, updated_at) = match called {
            MatchedEndpoint::Own(endpoint) => (endpoint.meta.created_at, endpoint.meta.updated_at),
            MatchedEndpoint::Platform(_) => (Tick(0), Tick(0)),
        };
        Self { label, created_at, updated_at }
    }
}

/// Returns the templates that may now match calls which were recorded under another one since a
/// time. If that one is gone (`own` is `None`), any that overlaps it may. Otherwise only one that
/// takes precedence, and may have been added after the calls.
fn find_successors<'a>(
    patterns: &[(&'a EndpointId, &'a Template, Pattern<'_>)],
    recorded: &EndpointId,
    own: Option<&Template>,
    since: Tick,
) -> Vec<(&'a EndpointId, &'a Template)> {
    let pattern = method_and_parts(recorded.as_str());
    let is_successor = |other: &Template, theirs: &Pattern<'_>| match own {
        Some(own) => other.updated_at > own.created_at.max(since) && takes_calls(theirs, &pattern),
        None => {
            (serves(theirs.0, pattern.0) || serves(pattern.0, theirs.0))
                && parts_meet(&theirs.1, &pattern.1)
        }
    };

    let others = patterns.iter().filter(|(id, ..)| own.is_none() || *id != recorded);
    let successors = others.filter(|(_, other, theirs)| is_successor(other, theirs));
    successors.map(|(id, template, _)| (*id, *template)).collect()
}

fn last_addition(org: &OrgState, caller: &Caller) -> Tick {
    let newest_till = match caller {
        Caller::Store(code) => org.tills_of(code).map(|till| till.meta.created_at).max(),
        Caller::Application(_) => None,
    };
    newest_till.max(caller.created_at(org)).unwrap_or_default()
}

/// Groups the applications that lose endpoints by the fates of their calls.
fn losing_applications<'a>(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    losers: &[&'a Loser],
) -> BTreeMap<Fates, Vec<&'a ApplicationId>> {
    let mut losses: BTreeMap<&ApplicationId, BTreeSet<&What>> = BTreeMap::new();
    for &loser in losers {
        if let ObjectId::Application(_, id) = &loser.id {
            losses.entry(id).or_default().extend(loser.lost.iter());
        }
    }

    let mut cohorts: BTreeMap<Fates, Vec<&ApplicationId>> = BTreeMap::new();
    for (id, lost) in losses {
        cancel::checkpoint();
        let subject = Subject::Application(id.as_str());
        let [had, has] = [before, after].map(|it| Held::by_subject(it.state, it.org, subject));

        let mut fates = Fates::default();
        for call in calls {
            let is_lost = lost.contains(&What::Endpoint(call.id.clone()))
                && permits(had.as_ref(), call.before);
            fates.add(call, is_lost, permits(has.as_ref(), call.after));
        }
        if fates.has_loss() {
            cohorts.entry(fates).or_default().push(id);
        }
    }
    cohorts
}

fn permits(held: Option<&Held<'_>>, called: Option<MatchedEndpoint<'_>>) -> bool {
    held.zip(called).is_some_and(|(held, called)| !held.endpoint(called.id(), &called).is_empty())
}
