//! Local limits and amendments at cluster version 4, which cannot store what was asked. The client
//! then plans a limit as an unlinked copy of the rule, an exception, and a schedule for its end.
//!
//! Such a plan is refused where it can be wrong: if the caller does not see the rules whole, or if
//! pending work names a rule that it changes.

mod copies;

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_admin::results::rules::WrittenRule;
use bailiwick_admin::schedule::Due;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, RuleId, Tick};
use bailiwick_policy::model::access_rule::{AccessRule, Amendment, RuleCommand};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::actions::{ActionMatrix, LimitPlace};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_policy::stored::Stored;
use bailiwick_rpc::api::{ApiError, At, RuleFilter};
use bailiwick_rpc::call::ActionMatrixRequest;

use self::copies::{Selection, combine};
use super::{command, get};
use crate::commands::schedules;
use crate::context::{Context, rows};
use crate::exit::CliError;
use crate::output::limit_table::{ceiling, find_place};
use crate::write::action::Plan;

const UPGRADE: &str = "upgrade every node, then run `bailiwick cluster upgrade`";
const PROPOSE_IN_STEPS: &str = "a lower limit and its end cannot be proposed together: propose it \
    without --until; once it applies, an owner repeats the command with --until";

/// What a limit is planned from, at one revision.
struct Rules {
    org: OrgCode,
    named: Arc<AccessRule>,
    /// The rules of its user group and action.
    related: Vec<Arc<AccessRule>>,
    matrix: ActionMatrix,
}

/// Plans an amendment as an edit of all tests, which fails if the rule is edited meanwhile.
pub(super) async fn amend(
    context: &Context<'_>,
    id: &RuleId,
    amendment: &Amendment,
) -> Result<Plan, CliError> {
    let (WrittenRule { rule, .. }, _) = get(context, id, context.at_for_change()).await?;
    let edit = amendment.to_edit(id, &rule.terms.tests).map_err(CliError::Local)?;
    let commands = vec![command(context, id, RuleCommand::Edit(edit)).await?];

    // An immediate edit is right whatever is pending, and warns of the work that it voids.
    if context.scheduling.is_some() {
        check_not_pending(context, &commands).await?;
    }
    Ok(Plan { reads: vec![guard(&rule)], ..Plan::from(commands) })
}

/// Plans a limit or its removal, which fails if a rule of the action is edited meanwhile.
pub(super) async fn limit(
    context: &Context<'_>,
    id: &RuleId,
    request: LimitCommand,
) -> Result<Plan, CliError> {
    let rules = Rules::read(context, id).await?;
    let commands = match request {
        LimitCommand::Set(limit) => set(context, &rules, limit).await?,
        LimitCommand::Remove { place, bounds } => {
            let removal = copies::removal(&rules.related, &rules.named, &place, bounds);
            vec![combine(&rules.org, removal.map_err(CliError::Local)?)]
        }
    };

    rules.check_seen_whole(&commands)?;
    check_not_pending(context, &commands).await?;
    Ok(Plan { reads: rules.related.iter().map(guard).collect(), ..Plan::from(commands) })
}

impl Rules {
    async fn read(context: &Context<'_>, id: &RuleId) -> Result<Self, CliError> {
        let org = context.org().await?;
        let (WrittenRule { rule: named, .. }, revision) =
            get(context, id, context.at_for_change()).await?;
        let at = At::AtExactly(revision);
        let request = ActionMatrixRequest::new(Some(org.clone()), at.clone()).with_rules();
        let matrix = context.api.call(request).await?.matrix;

        let filter = RuleFilter {
            allow: Some(named.terms.allow.to_string()),
            group: Some(named.terms.group.clone()),
            ..RuleFilter::default()
        };
        let related = WrittenRule::all(rows::read_all(context.api, &org, filter, at).await?.rows);
        Ok(Self { org, named, related: related.into_iter().map(|it| it.rule).collect(), matrix })
    }

    /// The matrix omits the places that the caller does not see, or has the caller's own instead.
    /// An edit that is planned from it would change the limits of others.
    fn check_seen_whole(&self, commands: &[Command]) -> Result<(), CliError> {
        let changed = BTreeSet::from_iter(
            commands.iter().map(Mutation::from).flat_map(|it| named_rules(&it)),
        );
        let rights = || self.matrix.groups.iter().flat_map(|group| &group.rights);
        let is_partial = |rule: &&Arc<AccessRule>| {
            rights().filter(|right| right.rule.as_ref() == Some(&rule.id)).any(|right| {
                right.except != rule.terms.except
                    || (!rule.terms.at.is_empty() && right.at != rule.terms.at)
            })
        };

        match self.related.iter().filter(|rule| changed.contains(&rule.id)).find(is_partial) {
            None => Ok(()),
            Some(rule) => Err(CliError::Local(format!(
                "rule `{}` names places that you do not see, so this change requires cluster \
                 version 5: ask an owner to make it, or an operator to {UPGRADE}",
                rule.id
            ))),
        }
    }
}

/// Pending work stores whole lists, so it would conflict with the commands or reverse them.
async fn check_not_pending(context: &Context<'_>, commands: &[Command]) -> Result<(), CliError> {
    let changed = commands.iter().map(Mutation::from).flat_map(|it| named_rules(&it));
    let changed = BTreeSet::from_iter(changed.map(|id| format!("rule:{id}")));

    let mut pending = Vec::new();
    let reply = schedules::read(context, None).await?;
    for (schedule, objects) in reply.schedules.schedules.iter().zip(reply.objects) {
        if schedule.status == ScheduleStatus::Pending {
            pending.push((format!("schedule {}", schedule.id), objects.ids));
        }
    }
    let org = Some(context.org().await?);
    for item in
        context.list_at(org, List::Proposals, "", None, context.at_for_change()).await?.items
    {
        if let Item::Proposal { proposal } = item {
            let rules = named_rules(&Mutation::from(&*proposal)).into_iter();
            pending.push((
                format!("proposal {}", proposal.id),
                rules.map(|id| format!("rule:{id}")).collect(),
            ));
        }
    }

    for (work, objects) in pending {
        if let Some(rule) = objects.iter().find(|id| changed.contains(*id)) {
            return Err(CliError::Local(format!(
                "{work} also changes `{rule}`, so this change requires cluster version 5: wait \
                 until that is settled, or {UPGRADE}"
            )));
        }
    }
    Ok(())
}

fn named_rules(mutation: &Mutation) -> Vec<RuleId> {
    match mutation {
        Mutation::Rule { id, .. } => vec![id.clone()],
        Mutation::Compound { parts, .. } => parts.iter().flat_map(named_rules).collect(),
        Mutation::Schedule { scheduled, .. } => named_rules(&scheduled.mutation),
        _other => Vec::new(),
    }
}

/// Plans a place's own limit.
async fn set(
    context: &Context<'_>,
    Rules { org, named, related, matrix }: &Rules,
    LocalLimit { place, bounds: period, amount }: LocalLimit,
) -> Result<Vec<Command>, CliError> {
    let id = &named.id;
    if let Some(removal) = copies::removal_of_lower(related, &place, amount)
        && period != Bounds::ALWAYS
    {
        return Ok(vec![schedule_end(context, org, removal, period)?]);
    }

    let mut rights = matrix.groups.iter().flat_map(|group| &group.rights);
    let right = rights.find(|right| right.rule.as_ref() == Some(id)).ok_or_else(|| {
        CliError::Local(format!("rule `{id}` is not in force: name the one that applies now"))
    })?;
    let place = locate(context, matrix, &place).await?;
    let selection = Selection { group: named.terms.group.as_str(), right, place: &place };
    let mut change = copies::plan(matrix, &selection, amount).map_err(CliError::Local)?;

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
        change.rules.extend(copies::except_from_later(related, &selection, amount, now));
    }

    // By a later start, the place may be back at the rule's own limit.
    let general = ceiling(right).filter(|_| period.not_before.is_some());
    let is_higher = before < amount && general.is_none_or(|it| it.amount < amount);

    Ok(if period == Bounds::ALWAYS {
        vec![combine(org, change.rules)]
    } else if is_higher {
        let raised = copies::raise_during(matrix, &selection, amount, period);
        vec![combine(org, vec![raised.map_err(CliError::Local)?])]
    } else if context.proposing.is_some() && period.not_before.is_none() {
        return Err(CliError::Usage(PROPOSE_IN_STEPS.to_owned()));
    } else {
        let end = schedule_end(context, org, copies::reverse(&change.rules, related), period)?;
        vec![combine(org, change.rules), end]
    })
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
