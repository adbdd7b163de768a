//! The `rule` commands.

use bailiwick_admin::results::attachments::AttachedFields;
use bailiwick_admin::results::item::{ItemRecord, ItemView};
use bailiwick_admin::results::object::{ObjectFields, ObjectRecord};
use bailiwick_admin::results::rules::{LimitRecord, RuleList, RuleRecord, WrittenRule};
use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::document::SelectedKind;
use bailiwick_policy::ids::{Revision, RuleId, Tick};
use bailiwick_policy::model::access_rule::{
    Amendment, RuleCommand, RuleEdit, RuleTerms, TimeLimit,
};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::{ApiError, At, RuleFilter};

use super::{bundle, nothing_to_change};
use crate::api::CallError;
use crate::args::{EditRule, LimitRule, ListRules, NewRule, RuleLimits, RuleVerb, When};
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::context::rows::{self, RowsView};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::time::TimeSpec;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a RuleVerb) -> Action<'a> {
    match verb {
        RuleVerb::Create(args) => Action::command(async {
            command(context, &args.id, RuleCommand::Create(terms(context, args).await?)).await
        }),
        RuleVerb::Edit(args) => Action::command(edit(context, args)),
        RuleVerb::Limit(args) => Action::command(limit(context, args)),
        RuleVerb::Remove { id } => Action::command(command(context, id, RuleCommand::Remove)),
        RuleVerb::List(args) => Action::query(list(context, args)),
        RuleVerb::Copy(args) => Action::copy(SelectedKind::Rule, args),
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
    let reply = rows::read_all(context.api, &org, filter, At::AtExactly(revision)).await?;
    Ok(RuleList::from(reply).rules)
}

async fn command(
    context: &Context<'_>,
    id: &RuleId,
    request: RuleCommand,
) -> Result<Command, CliError> {
    Ok(Mutation::Rule { org: context.org().await?, id: id.clone(), request }.into_command())
}

async fn terms(context: &Context<'_>, args: &NewRule) -> Result<RuleTerms<Reference>, CliError> {
    let RuleLimits { tests, places, except, from, until } = args.limits.clone();
    let places = context.names().places(&places).await?;
    let except = context.names().places(&except).await?;
    let bounds = context.bounds(&When { from, until }, &Concerned::at(&places)).await?;

    let group = args.group.trim().into();
    Ok(RuleTerms { group, allow: args.allow.clone(), tests, at: places, except, bounds })
}

async fn edit(context: &Context<'_>, args: &EditRule) -> Result<Command, CliError> {
    let limits = &args.limits;
    let places = context.names().places(&limits.places).await?;
    let except = context.names().places(&limits.except).await?;

    check_nothing_dropped(context, args, &except).await?;

    let concerned = concerned_by_edit(context, args, &places).await?;
    let from = context.instant("--from", limits.from.as_ref(), &concerned).await?;
    let until = context.instant("--until", limits.until.as_ref(), &concerned).await?;

    let edit = RuleEdit {
        group: args.group.as_deref().map(|group| group.trim().into()),
        allow: args.allow.clone(),
        tests: new_list(&limits.tests, args.no_if),
        at: new_list(&places, false),
        except: new_list(&except, args.no_except_place),
        from: new_time_limit(from, args.no_from),
        until: new_time_limit(until, args.no_until),
    };
    if args.up_to.is_some() || !args.add_if.is_empty() || !args.remove_if.is_empty() {
        let EditRule { up_to, add_if: add, remove_if: remove, .. } = args.clone();
        let request = RuleCommand::Amend(Amendment { up_to, add, remove, edit });
        return command(context, &args.id, request).await;
    }

    if edit == RuleEdit::default() {
        return Err(nothing_to_change(
            "--up-to, --add-if, --remove-if, --group, --allow, --if, --place, --except-place, \
             --from, --until or a --no-… flag",
        ));
    }
    command(context, &args.id, RuleCommand::Edit(edit)).await
}

/// `--if` and `--except-place` read like additions, but the command has the whole list.
async fn check_nothing_dropped(
    context: &Context<'_>,
    args: &EditRule,
    except: &[Place],
) -> Result<(), CliError> {
    let EditRule { id, limits, no_if, no_except_place, .. } = args;
    let keeps_tests = !no_if && !limits.tests.is_empty();
    let keeps_exceptions = !no_except_place && !except.is_empty() && !except.contains(&Place::Org);
    if !keeps_tests && !keeps_exceptions {
        return Ok(());
    }

    let (written, _) = get(context, id, context.at_for_change()).await?;
    let old = &written.rule.terms;
    if keeps_tests && let Some(test) = RuleTest::dropped(&old.tests, &limits.tests).first() {
        return Err(CliError::Usage(format!(
            "rule `{id}` requires `{test}`, which --if would drop: use --add-if, --remove-if or \
             --up-to to change single conditions, or add --no-if to replace all of them"
        )));
    }
    if keeps_exceptions && let Some(place) = old.except.iter().find(|it| !except.contains(it)) {
        return Err(CliError::Usage(format!(
            "rule `{id}` excepts {place}, which --except-place would drop: list that place too, or \
             add --no-except-place to replace all exceptions"
        )));
    }
    Ok(())
}

async fn limit(context: &Context<'_>, args: &LimitRule) -> Result<Command, CliError> {
    let LimitRule { id, place, up_to, remove: _, from, until } = args.clone();
    let place = context.names().place(&place).await?;
    let concerned = Concerned::at(std::slice::from_ref(&place));
    let bounds = context.bounds(&When { from, until }, &concerned).await?;
    let request = match up_to {
        Some(amount) => LimitCommand::Set(LocalLimit { place, bounds, amount }),
        None => LimitCommand::Remove { place, bounds },
    };

    command(context, &id, RuleCommand::Limit(request)).await
}

/// The rule's places after the edit. They are read only if a time depends on them.
async fn concerned_by_edit(
    context: &Context<'_>,
    args: &EditRule,
    places: &[Place],
) -> Result<Concerned, CliError> {
    let RuleLimits { from, until, .. } = &args.limits;
    if !places.is_empty() || !from.iter().chain(until).any(TimeSpec::depends_on_stores) {
        return Ok(Concerned::at(places));
    }

    let (written, _) = get(context, &args.id, context.at_for_change()).await?;
    Ok(Concerned::at(&written.rule.terms.at))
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
        user: context.names().users(&args.user).await?.pop(),
        place: context.names().optional_place(args.place.as_ref()).await?,
        ..RuleFilter::written()
    };
    if let Some(group) = &args.group {
        filter.group = Some(bundle::user_group_id(context, &org, group).await?);
    }

    rows::list(context, filter).await
}

async fn show(context: &Context<'_>, id: &RuleId) -> Result<ItemView, CliError> {
    let (written, at_revision) = get(context, id, context.at()).await?;

    let fields = ObjectFields::Rule((&written).into());
    let object = Some(ObjectRecord { fields, ..(&Object::Rule(written.rule)).into() });
    let item = ItemRecord { object, details: None, attached: AttachedFields::default() };
    Ok(ItemView { item, related: None, at_revision })
}

/// Reads a rule, and returns it with the revision of the read.
async fn get(
    context: &Context<'_>,
    id: &RuleId,
    at: At,
) -> Result<(WrittenRule, Revision), CliError> {
    let filter = RuleFilter { id: Some(id.clone()), ..RuleFilter::written() };
    let reply = rows::read_all(context.api, &context.org().await?, filter, at).await?;

    let Some(rule) = WrittenRule::all(reply.rows).pop() else {
        let message = format!("`rule:{id}` not found: see `bailiwick rule list`");
        return Err(CallError::new(ApiError::NOT_FOUND, message).into());
    };
    Ok((rule, reply.revision))
}

impl Render for RuleList {
    fn render(&self, text: &mut Text) {
        let mut rules = Vec::from_iter(&self.rules);
        rules.sort_by_cached_key(|rule| bailiwick_policy::name::sort_key(&rule.id));

        let mut rows = Vec::new();
        for rule in rules {
            let RuleRecord { id, group, allow, .. } = rule.clone();
            rows.push(vec![id, group, allow, rule.extent(), rule.tests.join(" and ")]);
            rows.extend(rule.limits.iter().map(limit_row));
        }
        text.table(&["id", "group", "allow", "at", "if"], rows);
    }
}

/// A local limit, below the places and the tests of its rule.
fn limit_row(limit: &LimitRecord) -> Vec<String> {
    let indent = vec![String::new(); 3];
    [indent, vec![limit.extent(), format!("up to {}", limit.up_to)]].concat()
}
