//! The `policy exclusion` commands.

use bailiwick_admin::results::exclusions::ExclusionList;
use bailiwick_policy::command::Command;
use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::object::AttachmentEdit;

use super::bundle::{self, Kind};
use crate::args::ExclusionVerb;
use crate::context::{Context, attachments};
use crate::exit::CliError;
use crate::input::build;
use crate::output::render::{Render, Text};
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a ExclusionVerb) -> Action<'a> {
    match verb {
        ExclusionVerb::Set { id, sets, groups, roles, overlapping_places_only } => {
            Action::command(async move {
                let org = context.org().await?;
                let mut exclusion = Exclusion {
                    overlapping_places_only: *overlapping_places_only,
                    ..Exclusion::default()
                };
                for (kind, names) in
                    [(Kind::Set, sets), (Kind::UserGroup, groups), (Kind::Role, roles)]
                {
                    for name in names {
                        match bundle::find(context, &org, kind, name, context.at_for_change())
                            .await?
                        {
                            ObjectId::Set(_, id) => _ = exclusion.permission_sets.insert(id),
                            ObjectId::UserGroup(_, id) => _ = exclusion.user_groups.insert(id),
                            ObjectId::Role(_, id) => _ = exclusion.roles.insert(id),
                            other => {
                                return Err(CliError::Usage(format!(
                                    "`{other}` cannot be excluded"
                                )));
                            }
                        }
                    }
                }
                command(org, id, Some(exclusion))
            })
        }
        ExclusionVerb::Remove { id } => {
            Action::command(async { command(context.org().await?, id, None) })
        }
        ExclusionVerb::List => Action::query(async {
            let org = context.org().await?;
            let request = attachments::request(&org, ObjectId::Org(org.clone()), context.at());
            Ok(ExclusionList::new(&attachments::read_all(context.api, request).await?))
        }),
    }
}

fn command(org: OrgCode, id: &str, exclusion: Option<Exclusion>) -> Result<Command, CliError> {
    let (target, id) = (ObjectId::Org(org.clone()), build::value("ID", id)?);
    Ok(AttachmentEdit::Exclusion { target, id, exclusion }.into_command(org))
}

impl Render for ExclusionList {
    fn render(&self, text: &mut Text) {
        if self.exclusions.is_empty() {
            return text.note("no results");
        }
        text.sorted_table(
            &["id", "members"],
            self.exclusions.iter().map(|it| vec![it.id.clone(), it.describe()]),
        );
    }
}
