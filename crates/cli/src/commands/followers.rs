//! The `follower` commands.

use std::path::Path;

use bailiwick_admin::results::followers::{FollowerList, FollowerRecord};
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::follower::{self, Follower};
use bailiwick_policy::ids::{CredentialId, ObjectId};
use bailiwick_policy::limits::ATTACHMENT_EDITS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, AttachmentValue};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::fleet::FollowerRow;
use bailiwick_policy::selector::Selector;
use bailiwick_rpc::call::FollowersRequest;
use bailiwick_rpc::token::Token;

use super::follower_keys;
use crate::args::{FollowerFlags, FollowerVerb};
use crate::context::{Context, selection};
use crate::exit::CliError;
use crate::input::build;
use crate::output::render::{Render, Text};
use crate::write::action::{Action, Change, Plan};
use crate::write::secret::{self, NewSecret, Purpose};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a FollowerVerb) -> Action<'a> {
    match verb {
        FollowerVerb::Enrol(args) => Action::Change(Change::Enrol(args)),
        FollowerVerb::Create {
            id,
            selector: Some(selector),
            settings,
            token_out: Some(directory),
        } => Action::secret(create_many(context, id, selector, settings, directory)),
        FollowerVerb::Create { id, settings, token_out, .. } => Action::secret(async {
            let place = context.names().optional_place(settings.place.as_ref()).await?;
            let place = place.ok_or(CliError::Usage("--place is required".to_owned()))?;
            let token = Token::generate();
            let new = (
                build::value("ID", id)?,
                secret::hash(&token),
                apply(settings, Follower::new(place))?,
            );
            let purpose = Purpose::Credential { id: id.clone() };
            Ok((
                follower::create(&context.org().await?, [new]).into_command(),
                NewSecret { token, purpose, file: token_out.clone() },
            ))
        }),
        FollowerVerb::List => Action::query(async {
            let request = FollowersRequest::new(Some(context.org().await?), context.at());
            Ok(FollowerList::from(context.api.call(request).await?))
        }),
        FollowerVerb::Show { id } => Action::query(super::follower_copy::show(context, id)),
        FollowerVerb::Edit { ids, settings, all: _ } => Action::plan(edit(context, ids, settings)),
        FollowerVerb::RotateKey { id, token_out, all: _ } => {
            Action::secret(follower_keys::rotate(context, id.as_slice(), token_out.as_deref()))
        }
        FollowerVerb::RetireKeys { ids, force, all: _ } => {
            Action::plan(follower_keys::retire(context, ids, *force))
        }
        FollowerVerb::Revoke { id } => Action::command(async {
            find(context, std::slice::from_ref(id)).await?;
            Ok(Command::RevokeCredential { id: build::value("ID", id)? })
        }),
    }
}

/// The warning for a command that creates followers which no gateway can call.
pub(crate) fn no_callers_note(command: &Command) -> Option<&'static str> {
    let Mutation::Compound { edits, .. } = Mutation::from(command) else { return None };
    let AttachmentEdit::Set { value: AttachmentValue::Follower(follower), .. } = edits.first()?
    else {
        return None;
    };

    follower.enforcement_points.is_empty().then_some(
        "warning: a follower without an enforcement point refuses every gateway and service: add \
         one with `follower edit ID --enforcement-point ID`",
    )
}

/// Skips the stores that already have their follower, so that it can be repeated for new stores.
async fn create_many(
    context: &Context<'_>,
    prefix: &str,
    selector: &Selector,
    flags: &FollowerFlags,
    directory: &Path,
) -> Result<(Command, NewSecret), CliError> {
    let (org, existing) = (context.org().await?, find(context, &[]).await?);
    let (mut followers, mut keys) = (Vec::new(), Vec::new());
    for store in selection::matching(context, &org, selector).await? {
        let id: CredentialId = build::value("ID", &format!("{prefix}-{store}"))?;
        let (place, token) = (Place::Store(store), Token::generate());
        if existing.iter().all(|row| row.settings.place != place) {
            followers.push((id.clone(), secret::hash(&token), apply(flags, Follower::new(place))?));
            keys.push((directory.join(format!("{id}.token")), token));
        }
    }
    let (file, token) = keys
        .pop()
        .ok_or(CliError::Local("each of these stores already has a follower".to_owned()))?;
    let purpose = Purpose::Followers { directory: directory.to_owned(), others: keys };
    Ok((
        follower::create(&org, followers).into_command(),
        NewSecret { token, purpose, file: Some(file) },
    ))
}

async fn edit(
    context: &Context<'_>,
    ids: &[String],
    flags: &FollowerFlags,
) -> Result<Plan, CliError> {
    if *flags == FollowerFlags::default() {
        return Err(CliError::Usage(
            "nothing to change: pass a setting, such as --offline-for".to_owned(),
        ));
    }
    let (org, mut attachments, mut reads) = (context.org().await?, Vec::new(), Vec::new());
    for row in find(context, ids).await? {
        reads.push((
            AttachmentKind::Follower.id(&org, &ObjectId::Credential(row.id.clone())),
            row.edited,
        ));
        let mut settings = apply(flags, row.settings)?;
        if let Some(place) = context.names().optional_place(flags.place.as_ref()).await? {
            settings.place = place;
        }
        attachments.push(settings.into_edit(row.id));
    }
    let command = |edits: &[_]| {
        Compound { org: org.clone(), commands: Vec::new(), attachments: edits.to_vec() }
            .into_command()
    };
    let commands = Vec::from_iter(attachments.chunks(ATTACHMENT_EDITS_MAX).map(command));
    match commands.len() {
        0 => Err(CliError::Local("the organisation has no followers".to_owned())),
        1 => Ok(Plan { reads, ..commands.into() }),
        // The first batch would make the reads of the others outdated.
        _ => Ok(commands.into()),
    }
}

/// The followers with these IDs, or all if none is given.
pub(super) async fn find(
    context: &Context<'_>,
    ids: &[String],
) -> Result<Vec<FollowerRow>, CliError> {
    let request = FollowersRequest::new(Some(context.org().await?), context.at_for_change());
    let mut rows = context.api.call(request).await?.followers;
    rows.retain(|row| ids.is_empty() || ids.iter().any(|id| id == row.id.as_str()));
    match ids.iter().find(|id| rows.iter().all(|row| row.id.as_str() != *id)) {
        Some(id) => Err(CliError::Local(format!(
            "follower `{id}` does not exist, or is revoked: see `bailiwick follower list`"
        ))),
        None => Ok(rows),
    }
}

/// Applies the flags other than `--place`.
pub(super) fn apply(flags: &FollowerFlags, mut follower: Follower) -> Result<Follower, CliError> {
    let FollowerFlags { place: _, enforcement_points, offline_for, org_wide_users, emails } =
        flags.clone();
    if let Some(ids) = enforcement_points {
        let ids = ids
            .iter()
            .filter(|id| !id.is_empty())
            .map(|id| build::value("--enforcement-point", id));
        follower.enforcement_points = ids.collect::<Result<_, _>>()?;
    }
    follower.offline_seconds = offline_for.map_or(follower.offline_seconds, |it| it.as_secs());
    follower.org_wide_users = org_wide_users.unwrap_or(follower.org_wide_users);
    follower.emails = emails.unwrap_or(follower.emails);
    Ok(follower)
}

impl Render for FollowerList {
    fn render(&self, text: &mut Text) {
        if self.followers.is_empty() && self.revoked.is_empty() {
            return text.note("no results");
        }

        // A node may have failed before the others learnt of its first contact with a follower.
        let no_contact = if self.silent_nodes.is_empty() { "never" } else { "unknown" };
        let cells = |it: &FollowerRecord| {
            vec![
                it.id.clone(),
                it.settings.place.clone(),
                it.status.to_owned(),
                it.last_contact.map_or(no_contact.to_owned(), |time| time.to_string()),
                it.revision.map(|revision| revision.to_string()).unwrap_or_default(),
                it.settings.offline_for(),
                it.build.clone().unwrap_or_default(),
                it.clock_error_ms.map(|ms| format!("{:+}s", ms / 1_000)).unwrap_or_default(),
                it.certificate_expires.map(|time| time.to_string()).unwrap_or_default(),
                it.note(),
            ]
        };
        let header = [
            "id",
            "place",
            "status",
            "last contact",
            "revision",
            if text.is_for_terminal { "may be offline" } else { "offline for" },
            "build",
            "clock",
            "TLS expiry",
            "note",
        ];
        text.sorted_table(&header, self.followers.iter().chain(&self.revoked).map(cells));
        for node in &self.silent_nodes {
            text.note(format!("no response from node {node}: its latest contacts may be missing"));
        }
    }
}
