//! The `rule` commands.

use std::sync::Arc;

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_admin::results::item::{ItemRecord, ItemView};
use bailiwick_admin::results::rules::{RuleList, RuleRecord};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{Revision, RuleId, Tick};
use bailiwick_policy::model::access_rule::{
    AccessRule, RuleCommand, RuleEdit, RuleTerms, TimeLimit,
};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::stored::Stored;
use bailiwick_rpc::api::{ApiError, At, ClusterVersion, RuleFilter};

use super::users::user_id;
use super::{bundle, nothing_to_change};
use crate::api::CallError;
use crate::args::{EditRule, ListRules, RuleLimits, RuleVerb, When};
use crate::context::instants::Concerned;
use crate::context::rows::{self, RowsView};
use crate::context::{Context, versions};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::time::TimeSpec;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a RuleVerb) -> Action<'a> {
    match verb {
        RuleVerb::Set { id, group, allow, limits } => Action::command(async {
            let RuleLimits { tests, places, except, from, until } = limits.clone();
            let bounds = context.bounds(&When { from, until }, &Concerned::at(&places)).await?;
            let terms = RuleTerms {
                group: group.trim().into(),
                allow: allow.clone(),
                tests,
                at: places,
                except,
                bounds,
            };
            command(context, id, RuleCommand::Set(terms)).await
        }),
        RuleVerb::Edit(args) => Action::command(edit(context, args)),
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

async fn edit(context: &Context<'_>, args: &EditRule) -> Result<Command, CliError> {
    let limits = &args.limits;
    let concerned = concerned_by_edit(context, args).await?;
    let from = context.instant("--from", limits.from.as_ref(), &concerned).await?;
    let until = context.instant("--until", limits.until.as_ref(), &concerned).await?;

    let edit = RuleEdit {
        group: args.group.as_deref().map(|group| group.trim().into()),
        allow: args.allow.clone(),
        tests: new_list(&limits.tests, args.no_if),
        at: new_list(&limits.places, false),
        except: new_list(&limits.except, args.no_except_place),
        from: new_time_limit(from, args.no_from),
        until: new_time_limit(until, args.no_until),
    };
    if edit == RuleEdit::default() {
        return Err(nothing_to_change(
            "--group, --allow, --if, --place, --except-place, --from, --until or a --no-… flag",
        ));
    }
    command(context, &args.id, RuleCommand::Edit(edit)).await
}

/// The rule's places after the edit. They are read only if a time is `local`.
async fn concerned_by_edit(context: &Context<'_>, args: &EditRule) -> Result<Concerned, CliError> {
    let RuleLimits { places, from, until, .. } = &args.limits;
    if !places.is_empty() || !from.iter().chain(until).any(TimeSpec::is_local) {
        return Ok(Concerned::at(places));
    }

    let org = context.org().await?;
    let newest = context.newest().await;
    let rules = rows::read_at_revision(context.api, &org, RuleFilter::default(), newest).await?;
    let rule = rules.rows.into_iter().find_map(|row| match Stored::from(row) {
        Stored::Rule(rule) if rule.id == args.id => Some(rule),
        _other => None,
    });
    Ok(rule.map(|rule| Concerned::at(&rule.terms.at)).unwrap_or_default())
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
    let Some((rule, at_revision)) = find(context, id, context.at()).await? else {
        let message = format!("`rule:{id}` not found: see `bailiwick rule list`");
        return Err(CallError::new(ApiError::NOT_FOUND, message).into());
    };

    let object = Some((&Stored::Rule(rule)).into());
    let item = ItemRecord { object, details: None, attached: AttachedFields::default() };
    Ok(ItemView { item, related: None, at_revision })
}

/// Reads a rule, and returns it with the revision of the read.
async fn find(
    context: &Context<'_>,
    id: &RuleId,
    at: At,
) -> Result<Option<(Arc<AccessRule>, Revision)>, CliError> {
    let filter = RuleFilter { id: Some(id.clone()), ..RuleFilter::default() };
    let mut reply = rows::read_all(context.api, &context.org().await?, filter, at).await?;
    Ok(match reply.rows.pop().map(Stored::from) {
        Some(Stored::Rule(rule)) => Some((rule, reply.revision)),
        _missing => None,
    })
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
