//! Runs a parsed subcommand, with one line for each. `start` connects to a real cluster.

use bailiwick_policy::access::Grant;
use bailiwick_policy::command::{Command, GroupRef, PutMode};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::query::{Item, List};
use bailiwick_rpc::token::Token;

use super::args::*;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::retry_key::retry_key;
use super::{
    allocate, audit, backup, build, check, cluster, commands, compare, credential, denies, export,
    files, import, jobs, lint, members, narrow, policy_tests, proposals, read, suggest, suspend,
    usage, watch, who_can, whoami, write,
};
use crate::api::Api;

/// Runs a subcommand.
pub(crate) async fn subcommand<A: Api>(
    context: &Context<'_, A>,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let asked = retry_key(context.org.as_ref(), context.proposing, subcommand);
    // On a retry, the same words may come to another change by now, or to none.
    if let Some(exit) =
        write::earlier(context, asked.as_deref(), matches!(subcommand, Subcommand::Apply(_)), out)
            .await?
    {
        return Ok(exit);
    }
    match subcommand {
        Subcommand::Check(question) => check::check(context, question, out).await,
        Subcommand::Explain(question) => check::explain(context, question, out).await,
        Subcommand::Import(args) => {
            let (result, _) = import::import(context, args, false, out).await?;
            out.report(&result)
        }
        Subcommand::Export(what) => export::export(context, what, out.json).await?.print(out),
        Subcommand::Jobs => out.report(&jobs::list(context)?),
        Subcommand::Test(args) => policy_tests::run(context, &args.file, out).await,
        Subcommand::WhoCan(args) => who_can::who_can(context, args, out).await,
        Subcommand::WhatCan(args) => who_can::what_can(context, args, out).await,
        Subcommand::Compare(args) => compare::compare(context, args, out).await,
        Subcommand::Watch(args) => watch::watch(context, args, out).await,
        Subcommand::Cluster(ClusterVerb::Status { hashes }) => {
            out.report(&cluster::status(context, *hashes).await?)
        }
        Subcommand::Cluster(ClusterVerb::Backup { file }) => {
            let backup = backup::backup(context, file, out).await?;
            out.report(&backup)
        }
        Subcommand::Cluster(verb) => members::run(context, verb, out).await,
        Subcommand::Whoami => whoami::whoami(context, out).await,
        Subcommand::Audit(verb) => audit::audit(context, verb, out).await,
        Subcommand::Diff(args) => audit::diff(context, args, out).await,
        Subcommand::Denies(args) => denies::denies(context, args, out).await,
        Subcommand::Usage(args) => out.report(&usage::usage(context, args).await?),
        Subcommand::Lint(Lint { what: None, all }) => lint::org(context, *all, out).await,
        Subcommand::Lint(Lint { what: Some(verb), all }) => lint::file(verb, *all, out),
        Subcommand::AccessGroup(GroupVerb::Stores { group, out: file }) => export::stores(
            context,
            Some(group),
            &Destination { file: file.clone(), delimiter: None },
            out.json,
        )
        .await?
        .print(out),
        Subcommand::Credential(CredentialVerb::Create(of)) => {
            credential::create(context, of, out).await
        }
        Subcommand::User(verb @ UserVerb::Invite { .. }) => {
            commands::users::invite(context, verb, out).await
        }
        Subcommand::Application(verb) if commands::applications::makes_key(verb).is_some() => {
            commands::applications::with_key(context, verb, out).await
        }
        Subcommand::Login(_) => {
            Err(CliError::Usage("`login` stands by itself: its code is who calls".to_owned()))
        }
        Subcommand::Proposal(ProposalVerb::Show { id }) => proposals::one(context, *id, out).await,
        Subcommand::Approve(args) => proposals::approving(context, args, out).await,
        Subcommand::Apply(args) => {
            let result = files::apply(context, args, asked.as_deref(), out).await?;
            out.report(&result)
        }
        Subcommand::Default(_)
        | Subcommand::Allocate(_)
        | Subcommand::Suspend(_)
        | Subcommand::Resume(_)
        | Subcommand::Org(_)
        | Subcommand::Zone(_)
        | Subcommand::Concept(_)
        | Subcommand::Store(_)
        | Subcommand::Till(_)
        | Subcommand::Resource(_)
        | Subcommand::Endpoint(_)
        | Subcommand::AccessGroup(_)
        | Subcommand::Scope(_)
        | Subcommand::Entity(_)
        | Subcommand::AccessControl(_)
        | Subcommand::UserGroup(_)
        | Subcommand::User(_)
        | Subcommand::PermissionSet(_)
        | Subcommand::Role(_)
        | Subcommand::Application(_)
        | Subcommand::EndpointPrivilege(_)
        | Subcommand::Issuer(_)
        | Subcommand::BreakGlass(_)
        | Subcommand::Catalogue(_)
        | Subcommand::Undo { .. }
        | Subcommand::Suggest(_)
        | Subcommand::Proposals(_)
        | Subcommand::Decline { .. }
        | Subcommand::Withdraw { .. }
        | Subcommand::Credential(_) => {
            let mut warnings = Vec::new();
            match commands(context, subcommand, &Token::generate(), &mut warnings).await? {
                Some(commands) => {
                    context.writable()?;
                    warn(&warnings, out)?;
                    write::send(context, &commands, asked.as_deref(), false, None, out).await
                }
                None if context.proposing.is_some() => Err(CliError::Usage(
                    "nothing to propose: this command changes nothing".to_owned(),
                )),
                None => reading(context, subcommand, out).await,
            }
        }
    }
}

fn warn(warnings: &[String], out: &mut Out<'_>) -> Result<(), CliError> {
    warnings.iter().try_for_each(|warning| out.note(&format!("warning: {warning}")))
}

/// Shows what a subcommand would do.
pub(crate) async fn preview<A: Api>(
    context: &Context<'_, A>,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if let Subcommand::Import(args) = subcommand {
        let (result, _) = import::import(context, args, true, out).await?;
        return out.report(&result);
    }
    if let Subcommand::Cluster(verb) = subcommand
        && let Some((change, _)) = members::change_of(verb)
    {
        return members::change(context, change, Sure { dry_run: true }, out).await;
    }
    let mut warnings = Vec::new();
    match commands(context, subcommand, &Token::generate(), &mut warnings).await? {
        Some(commands) => {
            warn(&warnings, out)?;
            write::preview(context, &commands, out).await
        }
        None => Err(CliError::Usage(
            "`preview` takes a command that changes something, such as `allocate`".to_owned(),
        )),
    }
}

/// The commands of a subcommand that changes something; none for one that only reads. `token` becomes the secret, if the
/// commands create one. `warnings` gets what the cluster can't warn of, since the commands don't say it.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    subcommand: &Subcommand,
    token: &Token,
    warnings: &mut Vec<String>,
) -> Result<Option<Vec<Command>>, CliError> {
    let command = match subcommand {
        Subcommand::Allocate(args) => return allocate::commands(context, args).await.map(Some),
        Subcommand::Default(verb) => {
            let (group, observe) = match verb {
                DefaultVerb::Set { group, observe } => {
                    (Some(GroupRef::from(group.as_str())), *observe)
                }
                DefaultVerb::Clear => (None, false),
                DefaultVerb::Show => return Ok(None),
            };
            Command::SetDefault { org: context.org().await?, group, observe }
        }
        Subcommand::Suspend(target) => suspend::command(context, target, false).await?,
        Subcommand::Resume(target) => suspend::command(context, target, true).await?,
        Subcommand::Undo { revision } => {
            let inverse = context.api.inverse(Revision(*revision)).await?;
            context.expect_org(&format!("entry {revision}"), inverse.org())?;
            inverse
        }
        Subcommand::Suggest(verb) => return suggest::commands(context, verb, warnings).await,
        Subcommand::Scope(verb) => return commands::scopes::scope_commands(context, verb).await,
        Subcommand::Entity(verb) => return commands::scopes::entity_commands(context, verb).await,
        Subcommand::AccessControl(verb) => {
            return commands::scopes::control_commands(context, verb).await;
        }
        Subcommand::UserGroup(verb) => return commands::groups::commands(context, verb).await,
        Subcommand::User(verb) => return commands::users::commands(context, verb, token).await,
        Subcommand::PermissionSet(verb) => return commands::sets::commands(context, verb).await,
        Subcommand::Role(verb) => return commands::roles::commands(context, verb).await,
        Subcommand::Application(verb) => {
            return commands::applications::commands(context, verb, token).await;
        }
        Subcommand::Issuer(verb) => return commands::issuers::commands(context, verb).await,
        Subcommand::EndpointPrivilege(verb) => {
            return commands::roles::endpoint_privilege(context, verb).await;
        }
        Subcommand::BreakGlass(args) => {
            return commands::platform::break_glass(context, args).await.map(Some);
        }
        Subcommand::Catalogue(verb) => return commands::platform::commands(context, verb).await,
        Subcommand::Apply(args) => return files::commands(context, args).await.map(Some),
        Subcommand::Org(verb) => match verb {
            OrgVerb::Create { code, name, owner, owner_name } => {
                build::create_org(code, name, owner, owner_name.as_deref())?
            }
            OrgVerb::Edit { code, name } => Command::EditOrg {
                org: build::value("org", code)?,
                name: build::value("--name", name)?,
            },
            OrgVerb::Settings { contact, least_privilege_registration, approval } => {
                let org = context.org().await?;
                match commands::platform::settings(
                    org,
                    contact.as_deref(),
                    *least_privilege_registration,
                    *approval,
                ) {
                    Some(command) => command,
                    None => return Ok(None),
                }
            }
            OrgVerb::List(_) | OrgVerb::Show { .. } => return Ok(None),
        },
        Subcommand::Zone(verb) | Subcommand::Concept(verb) => {
            let kind = if matches!(subcommand, Subcommand::Zone(_)) { "zone" } else { "concept" };
            match verb {
                PlaceVerb::Create { code, name, parent } => build::put_place(
                    context.org().await?,
                    kind,
                    PutMode::Create,
                    code,
                    Some(name),
                    parent.as_deref(),
                )?,
                PlaceVerb::Edit { code, name, parent } => build::put_place(
                    context.org().await?,
                    kind,
                    PutMode::Edit,
                    code,
                    name.as_deref(),
                    parent.as_deref(),
                )?,
                PlaceVerb::Remove { code, force } => Command::Remove {
                    target: build::object_id(context.org().await?, kind, code)?,
                    force: *force,
                },
                PlaceVerb::List(_) | PlaceVerb::Show { .. } => return Ok(None),
            }
        }
        Subcommand::Store(verb) => match verb {
            StoreVerb::Create { code, name, fields } => {
                build::put_store(context.org().await?, PutMode::Create, code, Some(name), fields)?
            }
            StoreVerb::Edit { code, name, fields } => build::put_store(
                context.org().await?,
                PutMode::Edit,
                code,
                name.as_deref(),
                fields,
            )?,
            StoreVerb::Remove { code, force } => Command::Remove {
                target: ObjectId::Store(context.org().await?, build::value("store", code)?),
                force: *force,
            },
            StoreVerb::List { .. } | StoreVerb::Show { .. } => return Ok(None),
        },
        Subcommand::Till(verb) => match verb {
            TillVerb::Create { id, name } => {
                build::put_till(context.org().await?, PutMode::Create, id, name.as_deref())?
            }
            TillVerb::Edit { id, name } => {
                build::put_till(context.org().await?, PutMode::Edit, id, Some(name))?
            }
            TillVerb::Move { id, to } => {
                let (store, till) = build::till(id)?;
                Command::MoveTill {
                    org: context.org().await?,
                    store,
                    till,
                    to: build::value("--to", to)?,
                }
            }
            TillVerb::Remove { id } => {
                let (store, till) = build::till(id)?;
                Command::Remove {
                    target: ObjectId::Till(context.org().await?, store, till),
                    force: false,
                }
            }
            TillVerb::List { .. } | TillVerb::Show { .. } => return Ok(None),
        },
        Subcommand::Resource(verb) => match verb {
            ResourceVerb::Create { name, description } => {
                build::create_resource(context.org().await?, name, description)?
            }
            ResourceVerb::Remove { name } => Command::Remove {
                target: ObjectId::Resource(context.org().await?, build::value("resource", name)?),
                force: false,
            },
            ResourceVerb::List(_) | ResourceVerb::Show { .. } => return Ok(None),
        },
        Subcommand::Endpoint(verb) => match verb {
            EndpointVerb::Create { method, path, fields } => {
                build::put_endpoint(context.org().await?, PutMode::Create, method, path, fields)?
            }
            EndpointVerb::Edit { method, path, fields } => {
                build::put_endpoint(context.org().await?, PutMode::Edit, method, path, fields)?
            }
            EndpointVerb::Remove { method, path } => Command::Remove {
                target: ObjectId::Endpoint(context.org().await?, build::endpoint_id(method, path)?),
                force: false,
            },
            EndpointVerb::List { .. } | EndpointVerb::Show { .. } => return Ok(None),
        },
        Subcommand::AccessGroup(verb) => match verb {
            GroupVerb::Create { name, description, grants, narrowings } => build::create_group(
                context.org().await?,
                name,
                description,
                narrow::cells(grants, narrowings, None)?,
            )?,
            GroupVerb::Edit { group, name, description, grants, narrowings, widen } => {
                let org = context.org().await?;
                let narrows = !narrowings.only.is_empty() || !narrowings.except.is_empty();
                // A cell that is only narrowed keeps its levels.
                let present =
                    if narrows { cells_of(context, &org, group).await? } else { Vec::new() };
                let cells = narrow::cells(grants, narrowings, Some(&present))?;
                build::edit_group(
                    org,
                    group,
                    name.as_deref(),
                    description.as_deref(),
                    cells,
                    narrow::widened(narrowings, widen)?,
                )?
            }
            GroupVerb::Deactivate { group } => Command::DeactivateGroup {
                org: context.org().await?,
                group: GroupRef::from(group.as_str()),
            },
            GroupVerb::Reactivate { group } => Command::ReactivateGroup {
                org: context.org().await?,
                group: GroupRef::from(group.as_str()),
            },
            GroupVerb::List { .. } | GroupVerb::Show { .. } | GroupVerb::Stores { .. } => {
                return Ok(None);
            }
        },
        Subcommand::Credential(verb) => match verb {
            CredentialVerb::Create(of) => credential::command(context, of, token).await?,
            CredentialVerb::Revoke { id } => credential::revoke(context, id).await?,
            CredentialVerb::List(_) | CredentialVerb::Show { .. } => return Ok(None),
        },
        Subcommand::Approve(args) => proposals::approve(context.org().await?, args.id),
        Subcommand::Decline { id } => Command::Decline { org: context.org().await?, proposal: *id },
        Subcommand::Withdraw { id } => {
            Command::Withdraw { org: context.org().await?, proposal: *id }
        }
        Subcommand::Check(_)
        | Subcommand::Explain(_)
        | Subcommand::Proposals(_)
        | Subcommand::Proposal(_)
        | Subcommand::Audit(_)
        | Subcommand::Diff(_)
        | Subcommand::Denies(_)
        | Subcommand::Usage(_)
        | Subcommand::Lint(_)
        | Subcommand::Import(_)
        | Subcommand::Export(_)
        | Subcommand::Jobs
        | Subcommand::Watch(_)
        | Subcommand::Cluster(_)
        | Subcommand::WhoCan(_)
        | Subcommand::WhatCan(_)
        | Subcommand::Compare(_)
        | Subcommand::Login(_)
        | Subcommand::Test(_)
        | Subcommand::Whoami => return Ok(None),
    };
    Ok(Some(vec![command]))
}

async fn cells_of<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    group: &str,
) -> Result<Vec<Grant>, CliError> {
    let id = context.group_id_at(org, group, context.at_for_change()).await?;
    match context.get_at(ObjectId::Group(org.clone(), id), context.at_for_change()).await?.0 {
        Item::Group { group, .. } => Ok(group.grants.to_vec()),
        _other => Ok(Vec::new()),
    }
}

/// Shows lists and single objects.
async fn reading<A: Api>(
    context: &Context<'_, A>,
    subcommand: &Subcommand,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    match subcommand {
        Subcommand::Default(_) => read::show_default(context, context.org().await?, out).await,
        Subcommand::Org(OrgVerb::List(listing)) => {
            read::list(context, None, List::Orgs, listing, out).await
        }
        Subcommand::Org(OrgVerb::Show { code }) => {
            read::show(context, ObjectId::Org(build::value("org", code)?), out).await
        }
        Subcommand::Org(OrgVerb::Settings { .. }) => {
            commands::platform::show_settings(context, out).await
        }
        Subcommand::Scope(verb) => commands::scopes::scope_reading(context, verb, out).await,
        Subcommand::Entity(verb) => commands::scopes::entity_reading(context, verb, out).await,
        Subcommand::AccessControl(verb) => {
            commands::scopes::control_reading(context, verb, out).await
        }
        Subcommand::UserGroup(verb) => commands::groups::reading(context, verb, out).await,
        Subcommand::User(verb) => commands::users::reading(context, verb, out).await,
        Subcommand::PermissionSet(verb) => commands::sets::reading(context, verb, out).await,
        Subcommand::Role(verb) => commands::roles::reading(context, verb, out).await,
        Subcommand::Application(verb) => commands::applications::reading(context, verb, out).await,
        Subcommand::Catalogue(_) => out.report(&commands::platform::show(context).await?),
        Subcommand::Issuer(_) => out.report(&commands::issuers::list(context).await?),
        Subcommand::Zone(PlaceVerb::List(listing)) => {
            read::list(context, Some(context.org().await?), List::Zones, listing, out).await
        }
        Subcommand::Zone(PlaceVerb::Show { code }) => {
            read::show(
                context,
                ObjectId::Zone(context.org().await?, build::value("zone", code)?),
                out,
            )
            .await
        }
        Subcommand::Concept(PlaceVerb::List(listing)) => {
            read::list(context, Some(context.org().await?), List::Concepts, listing, out).await
        }
        Subcommand::Concept(PlaceVerb::Show { code }) => {
            read::show(
                context,
                ObjectId::Concept(context.org().await?, build::value("concept", code)?),
                out,
            )
            .await
        }
        Subcommand::Store(StoreVerb::Show { code }) => {
            read::show(
                context,
                ObjectId::Store(context.org().await?, build::value("store", code)?),
                out,
            )
            .await
        }
        Subcommand::Store(verb) => read::stores(context, verb, out).await,
        Subcommand::Till(TillVerb::List { listing, store }) => {
            let store = store.as_deref().map(|s| build::value("--store", s)).transpose()?;
            read::list(context, Some(context.org().await?), List::Tills { store }, listing, out)
                .await
        }
        Subcommand::Till(TillVerb::Show { id }) => {
            let (store, till) = build::till(id)?;
            read::show(context, ObjectId::Till(context.org().await?, store, till), out).await
        }
        Subcommand::Resource(ResourceVerb::List(listing)) => {
            read::list(context, Some(context.org().await?), List::Resources, listing, out).await
        }
        Subcommand::Resource(ResourceVerb::Show { name }) => {
            read::show_resource(context, context.org().await?, name, out).await
        }
        Subcommand::Endpoint(EndpointVerb::List { listing, resource, class }) => {
            let resource =
                resource.as_deref().map(|r| build::value("--resource", r)).transpose()?;
            read::list(
                context,
                Some(context.org().await?),
                List::Endpoints { resource, class: *class },
                listing,
                out,
            )
            .await
        }
        Subcommand::Endpoint(EndpointVerb::Show { method, path }) => {
            read::show(
                context,
                ObjectId::Endpoint(context.org().await?, build::endpoint_id(method, path)?),
                out,
            )
            .await
        }
        Subcommand::AccessGroup(GroupVerb::List { listing, active, inactive }) => {
            let active = if *active { Some(true) } else { inactive.then_some(false) };
            read::list(context, Some(context.org().await?), List::Groups { active }, listing, out)
                .await
        }
        Subcommand::AccessGroup(GroupVerb::Show { group }) => {
            let org = context.org().await?;
            let id = context.group_id(&org, group).await?;
            read::show(context, ObjectId::Group(org, id), out).await
        }
        Subcommand::Suggest(verb) => suggest::access_group(context, verb, out).await,
        Subcommand::Proposals(listing) => {
            read::list(context, Some(context.org().await?), List::Proposals, listing, out).await
        }
        Subcommand::EndpointPrivilege(_) => {
            let listing = Listing { text: Some("endpoint.".to_owned()), limit: None };
            read::list(context, Some(context.org().await?), List::Privileges, &listing, out).await
        }
        Subcommand::Credential(CredentialVerb::Show { id }) => {
            read::show(context, ObjectId::Credential(build::value("credential", id)?), out).await
        }
        Subcommand::Credential(CredentialVerb::List(listing)) => {
            read::list(
                context,
                context.org.clone().filter(|_| context.common.org.is_some()),
                List::Credentials,
                listing,
                out,
            )
            .await
        }
        _writes => Err(CliError::Usage("nothing to read".to_owned())),
    }
}
