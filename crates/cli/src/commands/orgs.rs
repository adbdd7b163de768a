//! The `org` commands.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::list::List;

use super::{issuers, platform, set_active, sets};
use crate::args::OrgVerb;
use crate::context::{Context, read};
use crate::input::build;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a OrgVerb) -> Action<'a> {
    match verb {
        OrgVerb::Create { code, name, owner, owner_name } => {
            Action::command(async { build::create_org(code, name, owner, owner_name.as_deref()) })
        }
        OrgVerb::Edit { code, name } => Action::command(async {
            Ok(Command::EditOrg {
                org: build::value("org", code)?,
                name: build::value("--name", name)?,
            })
        }),
        OrgVerb::Settings { contact: None, least_privilege_registration: None, approval: None } => {
            Action::query(platform::show_settings(context))
        }
        OrgVerb::Settings { contact, least_privilege_registration, approval } => {
            Action::command(async {
                Ok(Command::EditSettings {
                    org: context.org().await?,
                    contact: build::text_field(contact.as_deref()),
                    least_privilege_registration: *least_privilege_registration,
                    approval_required: *approval,
                })
            })
        }
        OrgVerb::Suspend { id } | OrgVerb::Resume { id } => Action::command(async move {
            let target = ObjectId::Org(build::value("org", id)?);
            Ok(set_active(target, matches!(verb, OrgVerb::Resume { .. })))
        }),
        OrgVerb::Issuer(verb) => issuers::action(context, verb),
        OrgVerb::Module(verb) => sets::module_action(context, verb),
        OrgVerb::List(listing) => Action::query(read::list_in(context, None, List::Orgs, listing)),
        OrgVerb::Show { code } => Action::query(async {
            read::show(context, ObjectId::Org(build::value("org", code)?)).await
        }),
    }
}
