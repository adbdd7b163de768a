//! The `rule` commands.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_admin::results::item::{ItemRecord, ItemView};
use bailiwick_admin::results::rules::{RuleList, RuleRecord};
use bailiwick_admin::schedule::Due;
use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::condition::{Decimal, RuleTest};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, RuleId, Tick};
use bailiwick_policy::model::access_rule::{
    AccessRule, RuleCommand, RuleEdit, RuleTerms, TimeLimit,
};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::actions::{ActionMatrix, LimitPlace};
use bailiwick_policy::report::list::Item;
use bailiwick_policy::stored::Stored;
use bailiwick_rpc::api::{ApiError, At, ClusterVersion, RuleFilter};
use bailiwick_rpc::call::ActionMatrixRequest;

use super::limits::{self, Ceiling, Selection, combine};
use super::users::user_id;
use super::{bundle, nothing_to_change};
use crate::api::CallError;
use crate::args::{EditRule, ListRules, NewRule, RuleLimits, RuleVerb, When};
use crate::context::instants::Concerned;
use crate::context::rows::{self, RowsView};
use crate::context::{Context, versions};
use crate::exit::CliError;
use crate::output::limit_table::find_place;
use crate::output::render::{Render, Text};
use crate::time::TimeSpec;
use crate::write::action::{Action, Plan};

const PROPOSE_IN_STEPS: &str = "a lower limit and its end cannot be proposed together: propose it \
    without --until; once it applies, an owner repeats the command with --until";

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a RuleVerb) -> Action<'a> {
    match verb {
        RuleVerb::Create(args) => Action::command(async {
            command(context, &args.id, RuleCommand::Create(terms(context, args).await?)).await
        }),
        RuleVerb::Set(args) => Action::command(async {
            command(context, &args.id, RuleCommand::Set(terms(context, args).await?)).await
        }),
        RuleVerb::Edit(args) => Action::plan(edit(context, args)),
        RuleVerb::Limit { id, place, up_to, from, until } => Action::plan(async {
            let when = When { from: from.clone(), until: until.clone() };
            let period = context.bounds(&when, &Concerned::at(std::slice::from_ref(place))).await?;
            limit(context, id, place, *up_to, period).await
        }),
        RuleVerb::Remove { id } => Action::command(command(context, id, RuleCommand::Remove)),
        RuleVerb::List(args) => Action::query(list(context, args)),
        RuleVerb::Show { id } => Action::query(show(context, id)),
    }
}

/// Reads the rules that are shown with another object, at its revision.
pub(super) async fn related(
    context: &Context<'_>,
    filter: RuleFilter,
    revision: Revision,
) -> Result<Vec<RuleRecord>, CliError> {
    let org = context.org().await?;
    Ok(RuleList::from(rows::read_at_revision(context.api, &org, filter, revision).await?).rules)
}

async fn command(
    context: &Context<'_>,
    id: &RuleId,
    request: RuleCommand,
) -> Result<Command, CliError> {
    versions::require_version(context, ClusterVersion::V4, "a rule").await?;
    Ok(Mutation::Rule { org: context.org().await?, id: id.clone(), request }.into_command())
}

async fn terms(context: &Context<'_>, args: &NewRule) -> Result<RuleTerms<Reference>, CliError> {
    let RuleLimits { tests, places, except, from, until } = args.limits.clone();
    let bounds = context.bounds(&When { from, until }, &Concerned::at(&places)).await?;

    let group = args.group.trim().into();
    Ok(RuleTerms { group, allow: args.allow.clone(), tests, at: places, except, bounds })
}

async fn edit(context: &Context<'_>, args: &EditRule) -> Result<Plan, CliError> {
    let limits = &args.limits;
    let concerned = concerned_by_edit(context, args).await?;
    let from = context.instant("--from", limits.from.as_ref(), &concerned).await?;
    let until = context.instant("--until", limits.until.as_ref(), &concerned).await?;

    let mut reads = Vec::new();
    let mut tests = new_list(&limits.tests, args.no_if);
    if args.up_to.is_some() || !args.add_if.is_empty() || !args.remove_if.is_empty() {
        let (rule, _) = get(context, &args.id, context.at_for_change()).await?;
        tests = Some(edited_tests(&rule.terms.tests, args).map_err(CliError::Local)?);
        reads.push(guard(&rule));
    }

    let edit = RuleEdit {
        group: args.group.as_deref().map(|group| group.trim().into()),
        allow: args.allow.clone(),
        tests,
        at: new_list(&limits.places, false),
        except: new_list(&limits.except, args.no_except_place),
        from: new_time_limit(from, args.no_from),
        until: new_time_limit(until, args.no_until),
    };
    if edit == RuleEdit::default() {
        return Err(nothing_to_change(
            "--up-to, --add-if, --remove-if, --group, --allow, --if, --place, --except-place, \
             --from, --until or a --no-… flag",
        ));
    }
    let command = command(context, &args.id, RuleCommand::Edit(edit)).await?;
    Ok(Plan { reads, ..Plan::from(vec![command]) })
}

fn edited_tests(current: &[RuleTest], args: &EditRule) -> Result<Vec<RuleTest>, String> {
    let id = &args.id;
    if let Some(test) = args.remove_if.iter().find(|test| !current.contains(test)) {
        return Err(format!("rule `{id}` has no test `{test}`: see `bailiwick rule show {id}`"));
    }

    let mut tests = current.to_vec();
    tests.retain(|test| !args.remove_if.contains(test));
    if let Some(amount) = args.up_to {
        let ceiling = Ceiling::of_tests(tests).ok_or_else(|| {
            format!("rule `{id}` has no single highest amount: use --remove-if and --add-if")
        })?;
        tests = ceiling.tests_up_to(amount)?;
    }

    for test in &args.add_if {
        if !tests.contains(test) {
            tests.push(test.clone());
        }
    }
    Ok(tests)
}

/// Plans a place's own limit, as one change that fails if a rule of the action is edited meanwhile.
async fn limit(
    context: &Context<'_>,
    id: &RuleId,
    place: &Place,
    amount: Decimal,
    period: Bounds,
) -> Result<Plan, CliError> {
    let org = context.org().await?;
    let (rule, revision) = get(context, id, context.at_for_change()).await?;
    let at = At::AtExactly(revision);
    let request = ActionMatrixRequest::new(Some(org.clone()), at.clone()).with_rules();
    let matrix = context.api.call(request).await?.matrix;

    let filter = RuleFilter {
        allow: Some(rule.terms.allow.to_string()),
        group: Some(rule.terms.group.clone()),
        ..RuleFilter::default()
    };
    let related = rows::read_all(context.api, &org, filter, at).await?.rows;
    let related = Vec::from_iter(related.into_iter().filter_map(as_rule));
    let guarded =
        |commands| Plan { reads: related.iter().map(guard).collect(), ..Plan::from(commands) };

    if let Some(removal) = limits::removal_of_lower(&related, place, amount)
        && period != Bounds::ALWAYS
    {
        return Ok(guarded(vec![schedule_end(context, &org, removal, period)?]));
    }

    let mut rights = matrix.groups.iter().flat_map(|group| &group.rights);
    let right = rights.find(|right| right.rule.as_ref() == Some(id)).ok_or_else(|| {
        CliError::Local(format!("rule `{id}` is not in force: name the one that applies now"))
    })?;
    let place = locate(context, &matrix, place).await?;
    let selection = Selection { group: rule.terms.group.as_str(), right, place: &place };
    let mut change =
        limits::plan(&matrix, &selection, amount, BTreeSet::new()).map_err(CliError::Local)?;

    // The new rule would then grant the action, instead of limiting it.
    let Some(before) = change.before else {
        let place = &place.place;
        return Err(CliError::Local(format!(
            "rule `{id}` does not apply in all of {place}: name one of its places, or grant the \
             action there with `bailiwick rule create`"
        )));
    };
    if amount < before {
        let now = context.now().await?;
        change.rules.extend(limits::except_from_later(&related, &selection, amount, now));
    }

    // By a later start, the place may be back at the rule's own limit.
    let general = Ceiling::of(right).filter(|_| period.not_before.is_some());
    let is_higher = before < amount && general.is_none_or(|it| it.amount < amount);

    Ok(guarded(if period == Bounds::ALWAYS {
        vec![combine(&org, change.rules)]
    } else if is_higher {
        let raised = limits::raise_during(&matrix, &selection, amount, period);
        vec![combine(&org, vec![raised.map_err(CliError::Local)?])]
    } else if context.proposing.is_some() && period.not_before.is_none() {
        return Err(CliError::Usage(PROPOSE_IN_STEPS.to_owned()));
    } else {
        let end = schedule_end(context, &org, limits::reverse(&change.rules, &related), period)?;
        vec![combine(&org, change.rules), end]
    }))
}

/// Schedules the end of a lower limit. Its exception cannot expire, and a local rule that did would
/// leave the place without any limit.
fn schedule_end(
    context: &Context<'_>,
    org: &OrgCode,
    removal: Vec<(RuleId, RuleCommand)>,
    period: Bounds,
) -> Result<Command, CliError> {
    let Bounds { not_before: None, not_after: Some(end) } = period else {
        let message = "a lower limit cannot have a start: set it on the day, or schedule it \
                       without an end";
        return Err(CliError::Usage(message.to_owned()));
    };
    if context.scheduling.is_some() {
        let message = "a scheduled lower limit cannot have an end: add that once it applies";
        return Err(CliError::Usage(message.to_owned()));
    }

    let due = Due { at: Tick(end.0.next_multiple_of(1_000)), time_zone: None, note: None };
    Ok(due.schedule(org, combine(org, removal)))
}

/// Finds the zones and concepts in which a place lies.
async fn locate(
    context: &Context<'_>,
    matrix: &ActionMatrix,
    place: &Place,
) -> Result<LimitPlace, CliError> {
    let org = context.org().await?;

    let mut within = Vec::new();
    let mut pending = vec![place.clone()];
    while let Some(inner) = pending.pop() {
        let item = match context.get_at(inner.id(&org), context.at_for_change()).await {
            // A store's admin does not see its zone.
            Err(error) if inner != *place && error.code() == ApiError::NOT_FOUND => {
                within.extend(find_place(matrix, &inner).within);
                continue;
            }
            found => found?.0,
        };

        let (zone, concept) = match item {
            Item::Store { store, .. } => (store.zone.clone(), store.concept.clone()),
            Item::Zone { zone, .. } => (zone.parent.clone(), None),
            Item::Concept { concept, .. } => (None, concept.parent.clone()),
            _org => (None, None),
        };
        let outer = zone.map(Place::Zone).into_iter().chain(concept.map(Place::Concept));
        pending.extend(outer.clone());
        within.extend(outer);
    }
    Ok(LimitPlace::new(place.clone(), place.code().to_owned(), within))
}

/// Makes a change conditional on the rule being as it was read.
fn guard(rule: &Arc<AccessRule>) -> (ObjectId, Revision) {
    (Stored::Rule(Arc::clone(rule)).id(), rule.meta.revision)
}

fn as_rule(object: Object) -> Option<Arc<AccessRule>> {
    if let Stored::Rule(rule) = Stored::from(object) { Some(rule) } else { None }
}

/// The rule's places after the edit. They are read only if a time is `local`.
async fn concerned_by_edit(context: &Context<'_>, args: &EditRule) -> Result<Concerned, CliError> {
    let RuleLimits { places, from, until, .. } = &args.limits;
    if !places.is_empty() || !from.iter().chain(until).any(TimeSpec::is_local) {
        return Ok(Concerned::at(places));
    }

    let (rule, _) = get(context, &args.id, context.at_for_change()).await?;
    Ok(Concerned::at(&rule.terms.at))
}

fn new_list<T: Clone>(given: &[T], clears: bool) -> Option<Vec<T>> {
    (clears || !given.is_empty()).then(|| given.to_vec())
}

fn new_time_limit(given: Option<Tick>, clears: bool) -> Option<TimeLimit> {
    if clears { Some(TimeLimit::Unlimited) } else { given.map(TimeLimit::At) }
}

async fn list(context: &Context<'_>, args: &ListRules) -> Result<RowsView<RuleList>, CliError> {
    let org = context.org().await?;
    let mut filter = RuleFilter {
        allow: args.allow.clone(),
        user: args.user.as_deref().map(user_id).transpose()?,
        place: args.place.clone(),
        ..RuleFilter::default()
    };
    if let Some(group) = &args.group {
        filter.group = Some(bundle::user_group_id(context, &org, group).await?);
    }

    rows::list(context, filter).await
}

async fn show(context: &Context<'_>, id: &RuleId) -> Result<ItemView, CliError> {
    let (rule, at_revision) = get(context, id, context.at()).await?;

    let object = Some((&Stored::Rule(rule)).into());
    let item = ItemRecord { object, details: None, attached: AttachedFields::default() };
    Ok(ItemView { item, related: None, at_revision })
}

/// Reads a rule, and returns it with the revision of the read.
async fn get(
    context: &Context<'_>,
    id: &RuleId,
    at: At,
) -> Result<(Arc<AccessRule>, Revision), CliError> {
    let filter = RuleFilter { id: Some(id.clone()), ..RuleFilter::default() };
    let mut reply = rows::read_all(context.api, &context.org().await?, filter, at).await?;

    let Some(rule) = reply.rows.pop().and_then(as_rule) else {
        let message = format!("`rule:{id}` not found: see `bailiwick rule list`");
        return Err(CallError::new(ApiError::NOT_FOUND, message).into());
    };
    Ok((rule, reply.revision))
}

impl Render for RuleList {
    fn render(&self, text: &mut Text) {
        let rows = self.rules.iter().map(|rule| {
            let tests = rule.tests.join(" and ");
            vec![rule.id.clone(), rule.group.clone(), rule.allow.clone(), rule.extent(), tests]
        });
        text.table(&["id", "group", "allow", "at", "if"], rows);
    }
}
