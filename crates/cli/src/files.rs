//! The subcommands `export org` and `policy apply`. Both rebuild the organisation's state from its
//! lists, at one revision.

pub(crate) mod copy;
pub(crate) mod diff;
pub(crate) mod export;
pub mod import;
pub(crate) mod jobs;
mod large;
pub(crate) mod lint;
pub(crate) mod policy_tests;

use std::path::{Path, PathBuf};

use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::policy_file::{self, ApplyOptions, PolicyFileError};
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::command::Command;
use bailiwick_policy::document::{Selected, SelectionError};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::impact::Impact;
use bailiwick_policy::object::{Meta, Object, Scope};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::scopes::Tier;
use bailiwick_policy::state::State;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::api::{
    ApiError, At, AttachmentsRequest, HoursFilter, Receipt, RejectionBody, RuleFilter,
};
use bailiwick_rpc::call::{GetRequest, WhoAmIRequest};
use serde::Serialize;

use self::export::Exported;
use crate::api::CallError;
use crate::args::Apply;
use crate::context::{Context, attachments, rows};
use crate::escape::safe_json;
use crate::exit::{CliError, Exit};
use crate::input::document::read_document;
use crate::input::file_error;
use crate::output::file_format::{self, YAML};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::{new_file, show};
use crate::write::action::Plan;
use crate::write::widening::note_warnings;
use crate::write::{self, ChangeResult, PreviewResult, Refusal, WriteOptions, confirm};

/// Exports the organisation's policy as YAML or JSON.
pub(crate) async fn export(
    context: &Context<'_>,
    file: Option<&Path>,
    without_people: bool,
    json: bool,
) -> Result<Exported, CliError> {
    let file = new_file::named(file);
    let json = file_format::is_json(file, json, YAML)?;
    let org = context.org().await?;
    let (state, revision) = read_state(context, &org).await?;

    let who = context.api.call(WhoAmIRequest::new()).await?;
    let text = policy_file::export((&who).into(), &state, &org).and_then(|policy| {
        let policy = if without_people { policy.without_people() } else { policy };
        Ok(match (json, file) {
            (false, _) => policy.to_yaml(revision)?,
            (true, None) => safe_json(&policy.to_json()?) + "\n",
            (true, Some(_)) => format!("{:#}\n", policy.to_json()?),
        })
    });
    let text = text.map_err(|error| CliError::Local(error.to_string()))?;
    Exported::to(
        file,
        text.into_bytes(),
        &format!("the policy of organisation `{org}` at revision {revision}"),
    )
}

/// Exports some objects with what they depend on.
pub(crate) async fn export_selection(
    context: &Context<'_>,
    file: Option<&Path>,
    selected: &[Selected],
    json: bool,
) -> Result<Exported, CliError> {
    let file = new_file::named(file);
    let json = file_format::is_json(file, json, YAML)?;
    let reply = copy::read_selection(context, selected, json, context.at_for_change()).await?;

    let text = match serde_json::from_str::<serde_json::Value>(&reply.text) {
        Ok(value) if file.is_none() => safe_json(&value) + "\n",
        _as_it_is => reply.text,
    };
    Exported::to(file, text.into_bytes(), &format!("the selection at revision {}", reply.revision))
}

/// The result of `policy apply`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum ApplyResult {
    Unchanged(Box<Unchanged>),
    Changed(ChangeResult),
}

/// The policy already matches the file. The JSON form has the fields of a committed change.
#[derive(Serialize)]
#[serde(tag = "outcome", rename = "committed")]
pub(crate) struct Unchanged {
    revision: Revision,
    receipt: Option<Receipt>,
    changed: bool,
    warnings: Vec<String>,
    request_id: Option<RequestId>,
    impact: ImpactReport,
    #[serde(skip)]
    file: PathBuf,
}

impl Render for ApplyResult {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Unchanged(result) => {
                let file = result.file.display();
                text.line(format!("nothing to change: the policy already matches {file}"));
                note_warnings(text, &result.warnings);
            }
            Self::Changed(result) => result.render(text),
        }
    }

    fn remarks(&self) -> Vec<String> {
        match self {
            Self::Unchanged(_) => Vec::new(),
            Self::Changed(result) => result.remarks(),
        }
    }

    fn exit(&self) -> Exit {
        match self {
            Self::Unchanged(_) => Exit::Done,
            Self::Changed(result) => result.exit(),
        }
    }
}

/// Makes the organisation's policy match the file. `fingerprint` identifies the request across
/// retries.
pub(crate) async fn apply(
    context: &Context<'_>,
    args: &Apply,
    fingerprint: Option<&str>,
    out: &mut Out<'_>,
) -> Result<ApplyResult, CliError> {
    let planned = plan_to_apply(context, args).await?;
    if planned.commands.is_empty() {
        return Ok(ApplyResult::Unchanged(Box::new(Unchanged {
            revision: planned.revision,
            receipt: None,
            changed: false,
            warnings: planned.own_warnings,
            request_id: None,
            impact: ImpactReport::from(&Impact::default()),
            file: args.file.clone(),
        })));
    }
    context.writable()?;

    let warnings = planned.warnings();
    let pruned = policy_file::pruned(&planned.commands, args.prune);
    let expect = args.expect.as_deref();
    let is_reviewed = expect.is_some() || confirm::is_interactive(context);
    let local_preview = if is_reviewed { large::preview(context, &planned).await? } else { None };
    let options = WriteOptions {
        fingerprint,
        show_impact: true,
        expect,
        local_preview: local_preview.as_ref(),
        warnings: &warnings,
        pruned: &pruned,
        always_asks: args.copied.is_some(),
        ..WriteOptions::default()
    };

    let Planned { commands, text, .. } = planned;
    let mut result = write::execute(context, &commands, options, out).await?;
    match &mut result {
        ChangeResult::Refused(Refusal(body)) => text.locate(body),
        ChangeResult::Submitted(written) => {
            if let SubmitOutcome::Rejected(body) = &mut written.outcome {
                text.locate(body);
            }
        }
    }
    Ok(ApplyResult::Changed(result))
}

/// Shows what applying the file would do.
pub(crate) async fn preview(
    context: &Context<'_>,
    args: &Apply,
) -> Result<PreviewResult, CliError> {
    let planned = plan_to_apply(context, args).await?;
    let mut result = match large::preview(context, &planned).await? {
        Some(reply) => PreviewResult(reply),
        None => write::dry_run(context, &planned.commands).await?,
    };
    result.0.warnings.extend(planned.warnings());
    if let Some((_, body)) = &mut result.0.rejected {
        planned.text.locate(body);
    }
    Ok(result)
}

/// The commands that make the organisation's policy match the file; none if it already does.
pub(crate) async fn commands(context: &Context<'_>, args: &Apply) -> Result<Plan, CliError> {
    let planned = plan_to_apply(context, args).await?;
    Ok(Plan { warnings: planned.warnings(), ..planned.commands.into() })
}

/// Like [`plan`], for a caller that sends the batches one after the other.
async fn plan_to_apply(context: &Context<'_>, args: &Apply) -> Result<Planned, CliError> {
    let planned = match &args.copied {
        Some(text) => {
            let planned = plan_text(context, &args.file, text.clone().into(), args.into()).await?;
            // Nobody has seen the lines of a copy.
            Planned { text: PolicyText { bytes: Vec::new(), ..planned.text }, ..planned }
        }
        None => plan(context, &args.file, args.into()).await?,
    };
    if !args.allow_interim_access
        && policy_file::has_interim_access(&planned.state, &planned.commands)
    {
        let error = PolicyFileError::InterimAccess;
        return Err(CliError::Local(format!(
            "{error}, or pass --allow-interim-access to accept that"
        )));
    }
    Ok(planned)
}

impl From<&Apply> for ApplyOptions {
    fn from(args: &Apply) -> Self {
        Self { prune: args.prune, force: args.force, from_other_org: args.from_other_org }
    }
}

/// What a policy file amounts to.
pub(crate) struct Planned {
    pub commands: Vec<Command>,
    /// The revision that the file was compared with.
    pub revision: Revision,
    pub text: PolicyText,
    /// The warnings of the comparison, such as the grants that it does not cover.
    pub own_warnings: Vec<String>,
    /// The policy at that revision, as far as the caller sees it.
    state: State,
}

impl Planned {
    fn warnings(&self) -> Vec<String> {
        policy_file::ended_loans(&self.commands)
            .into_iter()
            .chain(self.own_warnings.clone())
            .collect()
    }
}

/// The content of a policy file, which is kept because a pipe can't be read again.
pub(crate) struct PolicyText {
    path: PathBuf,
    bytes: Vec<u8>,
}

impl PolicyText {
    /// Starts the message of a rejection with the line that it is about, if that can be found.
    pub fn locate(&self, body: &mut RejectionBody) {
        if let Some(place) = policy_file::locate_rejection(&self.bytes, body) {
            body.message = format!("{}: {place}: {}", self.path.display(), body.message);
        }
    }
}

/// Compares a file with the organisation's policy.
pub(crate) async fn plan(
    context: &Context<'_>,
    path: &Path,
    options: ApplyOptions,
) -> Result<Planned, CliError> {
    plan_text(context, path, read_document(path)?, options).await
}

async fn plan_text(
    context: &Context<'_>,
    path: &Path,
    bytes: Vec<u8>,
    options: ApplyOptions,
) -> Result<Planned, CliError> {
    let convert = |error| match error {
        PolicyFileError::Yaml(_) | PolicyFileError::Truncated | PolicyFileError::Invalid { .. } => {
            file_error(path, error)
        }
        PolicyFileError::OtherOrg { .. } => {
            file_error(path, format!("{error}, or pass --from-other-org to copy it"))
        }
        PolicyFileError::Selection(SelectionError::Differs(_)) => {
            CliError::Local(format!("{error}; align them, or pass --force to accept that"))
        }
        PolicyFileError::PruneTooLarge => CliError::Local(format!("--prune: {error}")),
        PolicyFileError::Encode(error) => CallError::Api(error).into(),
        other => CliError::Local(other.to_string()),
    };
    let file = policy_file::load(&bytes, Budget::LOCAL).map_err(convert)?;
    let org = context.org().await?;
    let (mut state, revision) = read_state(context, &org).await?;
    // A limit that has expired is not stored, although the file may still list it.
    if file.lists_limits() {
        state.tick = context.now().await?;
    }
    if file.is_selection() {
        copy::add_retired_ids(context, &mut state, &org, revision).await?;
    }
    let (commands, own_warnings) =
        policy_file::plan_with_warnings(file, &state, &org, options).map_err(convert)?;
    let text = PolicyText { path: path.to_owned(), bytes };
    Ok(Planned { commands, revision, text, own_warnings, state })
}

/// Reads, at one revision, the part of the state that a policy file describes.
async fn read_state(context: &Context<'_>, code: &OrgCode) -> Result<(State, Revision), CliError> {
    let mut state = State { cluster_version: VersionRange::SUPPORTED.max, ..State::default() };
    let lists = [
        List::Orgs,
        List::Zones,
        List::Concepts,
        List::Resources,
        List::Endpoints { resource: None, class: None },
        List::Groups { active: None },
        List::Scopes,
        List::Entities,
        List::Controls,
        List::UserGroups,
        List::Sets,
        List::Roles,
        List::Stores { zone: None, concept: None, group: None, active: None, below: false },
        List::Tills { store: None },
        List::Users,
        List::Applications,
    ];
    let mut at = context.at_for_change();
    let mut revision = Revision(0);
    let org = context.get_at(ObjectId::Org(code.clone()), at.clone()).await?;
    put(&mut state, code, org.0);
    for list in lists {
        let listed = context.list_at(Some(code.clone()), list, "", None, at).await?;
        revision = listed.revision;
        at = At::AtExactly(revision);
        listed.items.into_iter().for_each(|item| put(&mut state, code, item));
    }
    for id in [ObjectId::Settings(code.clone()), ObjectId::Platform] {
        match context.api.call(GetRequest::new(id, At::AtExactly(revision))).await {
            Ok(reply) => put(&mut state, code, reply.item),
            Err(CallError::Api(error)) if error.code == ApiError::NOT_FOUND => {}
            Err(error) => return Err(error.into()),
        }
    }
    let (org, at) = (Some(code.clone()), At::AtExactly(revision));
    let request = AttachmentsRequest { org, at, ..AttachmentsRequest::default() };
    for attachment in attachments::read_all(context.api, request).await? {
        state.put(&attachment.into());
    }

    let rules =
        rows::read_all(context.api, code, RuleFilter::written(), At::AtExactly(revision)).await?;
    let hours =
        rows::read_all(context.api, code, HoursFilter::All, At::AtExactly(revision)).await?;
    for object in rules.rows.into_iter().chain(hours.rows) {
        state.put(&object);
    }
    Ok((state, revision))
}

/// Adds the object of a list item to the state, unless the platform provides it.
fn put(state: &mut State, code: &OrgCode, item: Item) {
    let object = match item {
        Item::Org { org, .. } if org.org != *code => None,
        Item::Control { predefined: true, .. }
        | Item::Set { standard: true, .. }
        | Item::Role { predefined: true, .. } => None,
        Item::Store { store, over, .. } => {
            // The store's row also says which group it gets back after break-glass.
            over.into_iter().for_each(|over| state.put(&Object::Override(over)));
            Some(Object::Store(store))
        }
        Item::Scope { scope, tier: Tier::Tenant, own, description, .. } => Some(Object::Scope(
            Scope { org: code.clone(), id: scope, description, own, meta: Meta::default() }.into(),
        )),
        other => show::object_of(other),
    };
    object.iter().for_each(|object| state.put(object));
}
