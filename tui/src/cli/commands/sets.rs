//! The `permission-set` commands (UM-10 to UM-15).

use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::query::List;

use super::bundle::Kind;
use super::{nothing_to_change, optional_description, remove_bundle, show_bundle};
use crate::api::Api;
use crate::cli::action::Action;
use crate::cli::args::SetVerb;
use crate::cli::context::Context;
use crate::cli::{build, read};

pub(crate) fn action<'a, A: Api>(context: &'a Context<'_, A>, verb: &'a SetVerb) -> Action<'a> {
    match verb {
        SetVerb::Create { name, description, grants, clone_of } => Action::command(async {
            Ok(Command::CreateSet {
                name: build::value("--name", name)?,
                description: build::description(description)?,
                grants: grants.clone(),
                clone_of: clone_of.as_deref().map(Reference::from),
                org: context.org().await?,
            })
        }),
        SetVerb::Edit { set, name, description, grants } => Action::command(async {
            if name.is_none() && description.is_none() && grants.is_empty() {
                return Err(nothing_to_change("--name, --description or --grant"));
            }
            Ok(Command::EditSet {
                set: Reference::from(set.as_str()),
                name: build::optional("--name", name.as_deref())?,
                description: optional_description(description.as_deref())?,
                grants: grants.clone(),
                org: context.org().await?,
            })
        }),
        SetVerb::Remove { set, force } => {
            Action::command(remove_bundle(context, Kind::Set, set, *force))
        }
        SetVerb::List(listing) => Action::query(read::list(context, List::Sets, listing)),
        SetVerb::Modules(listing) => Action::query(read::list(context, List::Modules, listing)),
        SetVerb::Show { set } => Action::query(show_bundle(context, Kind::Set, set)),
    }
}
