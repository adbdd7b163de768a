//! The `access-group` commands.

use bailiwick_admin::results::item::DefaultGroup;
use bailiwick_admin::results::zone_groups::{ZoneGroupCount, ZoneGroupReport};
use bailiwick_policy::access::Grant;
use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::document::SelectedKind;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::call::ZoneGroupsRequest;

use super::{bundle, platform, suggest, trials};
use crate::args::{DefaultVerb, Destination, Export, GroupVerb};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::{build, narrow};
use crate::output::render::{Render, Text};
use crate::write::action::{Action, Download, Plan};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a GroupVerb) -> Action<'a> {
    match verb {
        GroupVerb::Create { name, description, grants, narrowings } => Action::command(async {
            let org = context.org().await?;
            build::create_group(org, name, description, narrow::cells(grants, narrowings, None)?)
        }),
        GroupVerb::Edit { group, name, description, grants, narrowings, widen } => {
            Action::plan(async {
                let org = context.org().await?;
                // A cell that is only narrowed keeps its current levels.
                let (mut current, mut reads) = (Vec::new(), Vec::new());
                if !narrowings.only.is_empty() || !narrowings.except.is_empty() {
                    (current, reads) = current_grants(context, &org, group).await?;
                }
                let cells = narrow::cells(grants, narrowings, Some(&current))?;
                let widen = narrow::widened(narrowings, widen)?;
                let (name, description) = (name.as_deref(), description.as_deref());
                let command = build::edit_group(org, group, name, description, cells, widen)?;
                Ok(Plan { reads, ..Plan::from(vec![command]) })
            })
        }
        GroupVerb::Default(verb) => default_action(context, verb),
        GroupVerb::Trial(verb) => trials::action(context, verb),
        GroupVerb::Suggest(args) => suggest::action(context, args),
        GroupVerb::BreakGlass(args) => Action::commands(platform::break_glass(context, args)),
        GroupVerb::EndBreakGlass { store } => {
            Action::plan(platform::end_break_glass(context, store))
        }
        GroupVerb::Copy(args) => Action::copy(SelectedKind::AccessGroup, args),
        GroupVerb::Suspend { group } => Action::command(async {
            Ok(Command::DeactivateGroup { org: context.org().await?, group: group.as_str().into() })
        }),
        GroupVerb::Resume { group } => Action::command(async {
            Ok(Command::ReactivateGroup { org: context.org().await?, group: group.as_str().into() })
        }),
        GroupVerb::List { listing, active, inactive } => {
            let active = if *active { Some(true) } else { inactive.then_some(false) };
            Action::query(read::catalogue(context, List::Groups { active }, listing))
        }
        GroupVerb::Show { group } => Action::query(async {
            let org = context.org().await?;
            let id = bundle::group_id(context, &org, group, context.at()).await?;
            read::show(context, ObjectId::Group(org, id)).await
        }),
        GroupVerb::Zones => Action::query(async {
            let request = ZoneGroupsRequest::new(Some(context.org().await?), context.at());
            Ok(ZoneGroupReport::from(context.api.call(request).await?))
        }),
        GroupVerb::Stores { group, out } => Action::Download(Download::Export(Export::Stores {
            selector: None,
            group: Some(group.clone()),
            to: Destination { file: out.clone(), delimiter: None },
        })),
    }
}

fn default_action<'a>(context: &'a Context<'_>, verb: &'a DefaultVerb) -> Action<'a> {
    let (group, observe) = match verb {
        DefaultVerb::Set { group, observe } => (Some(GroupRef::from(group.as_str())), *observe),
        DefaultVerb::Clear => (None, false),
        DefaultVerb::Show => return Action::query(show_default(context)),
    };
    Action::command(async move {
        if observe {
            trials::require_support(context).await?;
        }
        Ok(Command::SetDefault { org: context.org().await?, group, observe })
    })
}

/// Reads a group's cells, and the revision that a command with copies of them depends on.
async fn current_grants(
    context: &Context<'_>,
    org: &OrgCode,
    group: &str,
) -> Result<(Vec<Grant>, Vec<(ObjectId, Revision)>), CliError> {
    let id = bundle::group_id(context, org, group, context.at_for_change()).await?;
    let id = ObjectId::Group(org.clone(), id);
    match context.get_at(id.clone(), context.at_for_change()).await? {
        (Item::Group { group, .. }, _) => {
            Ok((group.grants.to_vec(), vec![(id, group.meta.revision)]))
        }
        _ => Ok((Vec::new(), Vec::new())),
    }
}

async fn show_default(context: &Context<'_>) -> Result<DefaultGroup, CliError> {
    let (item, revision) = context.get(ObjectId::Org(context.org().await?)).await?;
    let (default_group, default_observe, default_trial) = match &item {
        Item::Org { org, .. } => {
            (org.default_group.clone(), org.default_observe, org.default_trial.clone())
        }
        _ => (None, false, None),
    };
    Ok(DefaultGroup { default_group, default_observe, default_trial, revision })
}

impl Render for DefaultGroup {
    fn render(&self, text: &mut Text) {
        text.line(match &self.default_group {
            Some(group) if self.default_observe => {
                format!("{group} (open: requests that it would deny are permitted)")
            }
            Some(group) => group.to_string(),
            None => "none: all requests from stores without an allocated access group are denied"
                .to_owned(),
        });
        text.lines(self.default_trial.iter().map(|group| format!("on trial: {group}")));
    }
}

impl Render for ZoneGroupReport {
    fn render(&self, text: &mut Text) {
        let cells = |row: &ZoneGroupCount| {
            let note = if row.exception { "differs from the zone" } else { "" };
            vec![
                row.zone.clone().unwrap_or_default(),
                row.zone_name.clone(),
                row.group_name.clone(),
                row.stores.to_string(),
                note.to_owned(),
            ]
        };
        if self.rows.is_empty() {
            text.note("no stores");
        } else {
            text.table(&["zone", "name", "group", "stores", "note"], self.rows.iter().map(cells));
        }
    }
}
