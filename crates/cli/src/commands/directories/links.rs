//! `directory link` and `directory unlink`.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use bailiwick_admin::directories::{DirectoryRef, LINK_COLUMNS, NewLink, read_links};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, Audience, User, UserType};
use bailiwick_policy::report::list::{Item, List};

use super::{existing, read_attachments};
use crate::args::{LayoutFlags, LinkArgs, UnlinkArgs};
use crate::commands::bundle::{self, Kind};
use crate::context::Context;
use crate::exit::CliError;
use crate::input::{build, read_table};
use crate::write::action::Plan;

/// The most rows of a file that one error lists.
const ROWS_LISTED_MAX: usize = 10;

/// The links that a flag selects, and warnings about the users that it skips.
type Selection = (Vec<NewLink>, Vec<String>);

pub(super) async fn link(context: &Context<'_>, args: &LinkArgs) -> Result<Plan, CliError> {
    check_flags(args)?;
    let directory = existing(context, &args.id).await?;
    let (mut links, warnings) = match &args.file {
        Some(file) => select_from_file(context, &directory, file, args).await?,
        None if args.all_users => select_all_users(context, &directory).await?,
        None => Selection::default(),
    };
    let external_id = build::optional("--external-id", args.external_id.as_deref())?;
    let user_name: Option<Arc<str>> = args.user_name.as_deref().map(|name| name.trim().into());
    let named = resolve(context, &directory, &args.users, &args.user_groups).await?;
    links.extend(named.into_iter().map(|target| NewLink {
        target,
        user_name: user_name.clone(),
        external_id: external_id.clone(),
    }));
    let commands = or_unchanged(&directory, directory.link_in_batches(&links));
    Ok(Plan { warnings, ..commands.into() })
}

pub(super) async fn unlink(
    context: &Context<'_>,
    args: &UnlinkArgs,
) -> Result<Vec<Command>, CliError> {
    let directory = existing(context, &args.id).await?;
    if args.all {
        let linked = linked_to(context, &directory).await?;
        return Ok(or_unchanged(&directory, directory.unlink_in_batches(&linked)));
    }
    let targets = resolve(context, &directory, &args.users, &args.user_groups).await?;
    for page in targets.chunks(PAGE_ROWS_MAX) {
        for attachment in read_attachments(context, &directory, page.to_vec()).await? {
            if let AttachmentValue::Link(link) = &attachment.value
                && link.directory != directory.id
            {
                return Err(CliError::Local(format!(
                    "`{}` is linked to directory `{}`, not `{}`: name that directory instead",
                    attachment.target, link.directory, directory.id
                )));
            }
        }
    }
    Ok(directory.unlink_in_batches(&targets))
}

/// The users and user groups that are linked to a directory.
pub(super) async fn linked_to(
    context: &Context<'_>,
    directory: &DirectoryRef,
) -> Result<Vec<ObjectId>, CliError> {
    let mut all = read_attachments(context, directory, Vec::new()).await?;
    all.retain(|it| matches!(&it.value, AttachmentValue::Link(to) if to.directory == directory.id));
    Ok(all.into_iter().map(|attachment| attachment.target).collect())
}

/// A selection of nothing succeeds as a change without effect, so that a script can be run again.
fn or_unchanged(directory: &DirectoryRef, batches: Vec<Command>) -> Vec<Command> {
    if batches.is_empty() { vec![directory.edit(None, None)] } else { batches }
}

fn check_flags(args: &LinkArgs) -> Result<(), CliError> {
    let is_single = args.users.len() + args.user_groups.len() == 1;
    let has_file_flags = args.skip_unknown || args.layout != LayoutFlags::default();
    let message = if args.user_name.is_some() && (!is_single || args.users.is_empty()) {
        "--user-name requires exactly one --user and no --user-group: use --file for several users"
    } else if args.external_id.is_some() && !is_single {
        "--external-id requires exactly one --user or --user-group: use --file for several users"
    } else if has_file_flags && args.file.is_none() {
        "--skip-unknown, --map, --delimiter and --encoding require --file"
    } else {
        return Ok(());
    };
    Err(CliError::Usage(message.to_owned()))
}

/// The objects that `--user` and `--user-group` name.
async fn resolve(
    context: &Context<'_>,
    directory: &DirectoryRef,
    users: &[String],
    groups: &[String],
) -> Result<Vec<ObjectId>, CliError> {
    let (org, mut targets) = (&directory.org, Vec::new());
    for id in context.names().users(users).await? {
        targets.push(ObjectId::User(org.clone(), id));
    }
    for group in groups {
        let at = context.at_for_change();
        targets.push(bundle::find(context, org, Kind::UserGroup, group, at).await?);
    }
    Ok(targets)
}

async fn read_users(
    context: &Context<'_>,
    directory: &DirectoryRef,
) -> Result<Vec<Arc<User>>, CliError> {
    let (org, at) = (Some(directory.org.clone()), context.at_for_change());
    let items = context.list_at(org, List::Users, "", None, at).await?.items;
    let user = |item: Item| if let Item::User { user } = item { Some(user) } else { None };
    Ok(items.into_iter().filter_map(user).collect())
}

/// Admins and owners must be named, because a directory can deactivate whomever it manages.
async fn select_all_users(
    context: &Context<'_>,
    directory: &DirectoryRef,
) -> Result<Selection, CliError> {
    let excluded: BTreeSet<ObjectId> = read_attachments(context, directory, Vec::new())
        .await?
        .into_iter()
        .filter(|it| {
            matches!(it.value.kind(), AttachmentKind::Link | AttachmentKind::ServiceAccount)
        })
        .map(|attachment| attachment.target)
        .collect();
    let users = read_users(context, directory).await?;
    let (mut links, mut administrators, mut without_email) = (Vec::new(), Vec::new(), Vec::new());
    for user in &users {
        let target = ObjectId::User(user.org.clone(), user.id.clone());
        if excluded.contains(&target) || user.more().audience == Audience::Customer {
            continue;
        }
        match (user.user_type, &user.more().email) {
            (UserType::Standard, Some(_)) => links.push(NewLink::from(target)),
            (UserType::Standard, None) => without_email.push(user.id.as_str()),
            (UserType::Admin | UserType::Owner, _) => administrators.push(user.id.as_str()),
        }
    }
    let skipped = [
        (administrators, "admins and owners, whom --user can link"),
        (without_email, "users without an email address, who need --user and --user-name"),
    ];
    let skipped = skipped.into_iter().filter(|(ids, _)| !ids.is_empty());
    let warnings =
        skipped.map(|(ids, whom)| format!("skipped {whom}: {}", among(&ids, ids.len() as u64)));
    Ok((links, warnings.collect()))
}

async fn select_from_file(
    context: &Context<'_>,
    directory: &DirectoryRef,
    path: &Path,
    args: &LinkArgs,
) -> Result<Selection, CliError> {
    let table = read_table(path, LINK_COLUMNS, "links", &args.layout)?;
    let users = read_users(context, directory).await?;
    let file = read_links(&table, users.iter().map(|user| &**user));
    if !file.invalid.is_empty() {
        return Err(CliError::Local(locate(path, &file.invalid)));
    }
    if file.unknown.is_empty() {
        return Ok((file.links, Vec::new()));
    }
    let unknown = locate(path, &file.unknown);
    if !args.skip_unknown {
        return Err(CliError::Local(format!("{unknown}; pass --skip-unknown to link the others")));
    }
    let skipped = counted(file.unknown.len() as u64, "row");
    Ok((file.links, vec![format!("skipped {skipped}: {unknown}")]))
}

/// Lists the first problems of a file, each with its line.
fn locate(path: &Path, problems: &[(u64, String)]) -> String {
    let listed = problems.iter().take(ROWS_LISTED_MAX);
    let mut parts: Vec<String> =
        listed.map(|(line, text)| format!("{}:{line}: {text}", path.display())).collect();
    let more = problems.len() - parts.len();
    parts.extend((more > 0).then(|| format!("and {more} more")));
    parts.join("; ")
}
