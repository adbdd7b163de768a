//! Policy files. An export reads the whole policy of an org, list by list at one revision, and writes it as YAML. To apply a
//! file, it is compared with the present policy, and the difference is sent as commands.

use std::io::Read;
use std::path::Path;

use bailiwick_admin::submit::{BATCH_BYTES_MAX, TOO_LARGE, can_be_previewed};
use bailiwick_policy::command::Command;
use bailiwick_policy::document::{Document, PolicyFile};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::Impact;
use bailiwick_policy::object::{Meta, Object, Scope, UserType};
use bailiwick_policy::outcome::Change;
use bailiwick_policy::query::{Item, List};
use bailiwick_policy::scopes::{self, Tier};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::{ApiError, At, encode_command};
use serde::de::Error as _;
use serde_json::json;
use serde_saphyr::{Error as YamlError, MessageFormatter, UserMessageFormatter};

use super::args::Apply;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::new_file::{self, NewFile};
use super::out::Out;
use super::write;
use crate::api::{Api, CallError};
use crate::show;

/// Maximum number of changes in one command. Fewer if they are large.
const BATCH_CHANGES: usize = 1_000;
/// The first and the last line of an export. One that was cut off lacks the last, and is valid all the same.
const HEAD: &str = "# Policy of org ";
const END: &str = "# End of the policy";

/// Writes the org's policy to a file, or prints it.
pub(crate) async fn export<A: Api>(
    context: &Context<'_, A>,
    file: Option<&Path>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let file = new_file::named(file);
    let code = context.org().await?;
    let (state, revision) = read(context, &code).await?;
    let org = of(&state, &code)?;
    let who = context.api.whoami().await?;
    let is_owner = |user: &String| {
        org.users.get(user.as_str()).is_some_and(|user| user.user_type == UserType::Owner)
    };
    if who.kind != "operator" && !who.user.as_ref().is_some_and(is_owner) {
        let why = "only its owners and operators see all that the file would have; applied, it would take the rest away";
        return Err(CliError::Local(format!("org `{code}` can't be exported: {why}")));
    }
    let document = Document::of(org);
    let text = match out.json {
        true => {
            let unwritable = |error: serde_json::Error| {
                CliError::Local(format!("the policy can't be written: {error}"))
            };
            let value = serde_json::to_value(&document).map_err(unwritable)?;
            if file.is_none() {
                out.value(&value)?;
                return Ok(Exit::Done);
            }
            serde_json::to_string_pretty(&value).map_err(unwritable)? + "\n"
        }
        false => yaml(&document, &state, org, revision)?,
    };
    match file {
        None => out.raw(text.as_bytes())?,
        Some(path) => {
            let mut file = NewFile::create(path)?;
            file.write(text.as_bytes())?;
            file.finish()?;
            out.note(&format!("policy of org {code} at revision {revision} → {}", path.display()))?;
        }
    }
    Ok(Exit::Done)
}

/// Makes the org's policy equal to the file. The change goes under the id of the words that `asked` for it, if they are given.
pub(crate) async fn apply<A: Api>(
    context: &Context<'_, A>,
    args: &Apply,
    asked: Option<&str>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let (commands, revision) = differences(context, args).await?;
    if commands.is_empty() {
        return nothing(args, revision, out);
    }
    context.writable()?;
    write::send(context, &commands, asked, true, args.expect.as_deref(), out).await
}

/// Reports that the policy already is as the file has it, with the fields that a change has.
fn nothing(args: &Apply, revision: Revision, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if out.json {
        out.value(&json!({
            "outcome": "committed", "revision": revision, "receipt": null, "changed": false, "warnings": [], "request_id": null,
            "impact": show::impact(&Impact::default()),
        }))?;
    } else {
        out.line(&format!("nothing to change: the policy is as {} has it", args.file.display()))?;
    }
    Ok(Exit::Done)
}

/// The commands that make the org's policy equal to the file; none if it is already.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    args: &Apply,
) -> Result<Vec<Command>, CliError> {
    differences(context, args).await.map(|(commands, _)| commands)
}

/// The same, with the revision that the file was compared with.
async fn differences<A: Api>(
    context: &Context<'_, A>,
    args: &Apply,
) -> Result<(Vec<Command>, Revision), CliError> {
    let file = load(&args.file)?;
    let code = context.org().await?;
    let (state, revision) = read(context, &code).await?;
    let org = of(&state, &code)?;
    let changes = Document::from_file(file, org, args.prune)
        .and_then(|document| document.changes(&state, org, args.prune));
    let changes =
        changes.map_err(|bad| CliError::Local(format!("{}: {bad}", args.file.display())))?;
    let (mut commands, mut rest) = (Vec::new(), changes.as_slice());
    while !rest.is_empty() {
        let (batch, more) = split(rest, BATCH_CHANGES);
        cut(&code, batch, &mut commands)?;
        rest = more;
    }
    if args.prune
        && changes.iter().any(|change| change.after.is_none())
        && !can_be_previewed(&commands)
    {
        let instead = "apply the file without it first, and then with it; if that is too large as well, a section at a time";
        return Err(CliError::Local(format!("--prune: {}: {instead}", TOO_LARGE)));
    }
    Ok((commands, revision))
}

/// Splits changes at a place, or one before it: a removal isn't parted from the change behind it, which may take the name.
fn split(changes: &[Change], at: usize) -> (&[Change], &[Change]) {
    let at = at.min(changes.len());
    let is_pair = matches!(changes.get(at.saturating_sub(1)..=at), Some([gone, next]) if gone.after.is_none() && next.after.is_some());
    changes.split_at(at - usize::from(is_pair))
}

/// Cuts changes in halves until each command fits into an entry of the log. The cluster refuses a single change that doesn't.
fn cut(org: &OrgCode, changes: &[Change], commands: &mut Vec<Command>) -> Result<(), CliError> {
    let command = Command::Apply { org: org.clone(), changes: changes.to_vec() };
    let fits = encode_command(&command).map_err(CallError::Api)?.len() <= BATCH_BYTES_MAX;
    let (first, rest) = split(changes, changes.len() / 2);
    if fits || first.is_empty() {
        commands.push(command);
        return Ok(());
    }
    cut(org, first, commands)?;
    cut(org, rest, commands)
}

/// Reads a file. An export must be whole: a shorter list takes away what it lacks.
fn load(path: &Path) -> Result<PolicyFile, CliError> {
    let failed = |error: std::io::Error| CliError::Local(format!("{}: {error}", path.display()));
    let text = if path.as_os_str() == "-" {
        let mut text = String::new();
        std::io::stdin().read_to_string(&mut text).map_err(failed)?;
        text
    } else {
        std::fs::read_to_string(path).map_err(failed)?
    };
    if is_truncated_export(&text) {
        let why = "the end of this export is missing, and what stood there could be taken away";
        return Err(CliError::Local(format!(
            "{}: {why}: export it anew, or add the line `{END}` if nothing else is missing",
            path.display()
        )));
    }
    let options = serde_saphyr::options! { budget: None };
    let mut unknown = None;
    let file = serde_saphyr::with_deserializer_from_str_with_options(&text, options, |yaml| {
        serde_ignored::deserialize(yaml, |field| {
            // The error gets the place of the key that is being read.
            unknown.get_or_insert_with(|| {
                YamlError::unknown_field(&field.to_string().replace(".?", ""), &[])
            });
        })
    });
    unknown.map_or(file, Err).map_err(|error| unreadable(path, &error))
}

/// Whether the text has an export's header without a footer after it. Editors and templating tools put a byte order mark,
/// comments or `---` above the header, and users append after the footer, so both may be on any line.
fn is_truncated_export(text: &str) -> bool {
    let mut is_open = false;
    for line in text.split(['\n', '\r']) {
        if line.contains(HEAD) {
            is_open = true;
        } else if line.trim() == END {
            is_open = false;
        }
    }
    is_open
}

/// The error for a file that isn't as it must be: its place and its cause on one line.
pub(crate) fn unreadable(path: &Path, error: &YamlError) -> CliError {
    let cause = match error.without_snippet() {
        YamlError::DuplicateMappingKey { key, .. } => {
            format!("`{}` is there twice", key.as_deref().unwrap_or("a key"))
        }
        YamlError::MultipleDocuments { .. } => {
            "another document begins here, and a file has one".to_owned()
        }
        YamlError::NullIntoString { .. } => "a value is missing".to_owned(),
        YamlError::InvalidScalar { ty: "boolean", .. } => {
            "this is neither `true` nor `false`".to_owned()
        }
        YamlError::InvalidScalar { .. } => "this is no such number".to_owned(),
        YamlError::Unexpected { expected: "mapping start", .. } => {
            "fields belong here, each with its value: `name: …`".to_owned()
        }
        YamlError::Unexpected { expected: "sequence start", .. } => {
            "a list belongs here: `[…]`, or lines that begin with `-`".to_owned()
        }
        YamlError::SerdeUnknownField { field, expected, .. } if expected.is_empty() => {
            format!("there is no field `{field}`")
        }
        YamlError::SerdeUnknownField { field, expected, .. } => {
            format!("there is no field `{field}`: it is one of {}", expected.join(", "))
        }
        YamlError::SerdeMissingField { field, .. } => format!("the field `{field}` is missing"),
        YamlError::SerdeUnknownVariant { variant, expected, .. } => {
            format!("`{variant}` is none of {}", expected.join(", "))
        }
        other => UserMessageFormatter.format_message(other).replace('\n', " "),
    };
    let place = error
        .location()
        .map(|at| format!("line {}, column {}: ", at.line(), at.column()))
        .unwrap_or_default();
    CliError::Local(format!("{}: {place}{cause}", path.display()))
}

fn of<'a>(state: &'a State, code: &OrgCode) -> Result<&'a OrgState, CliError> {
    state.orgs.get(code).map(|org| &**org).ok_or_else(|| {
        CliError::Local(format!(
            "there is no org {code}, or it isn't to be seen by this credential"
        ))
    })
}

/// The document as YAML, with comments for what is implied.
fn yaml(
    document: &Document,
    state: &State,
    org: &OrgState,
    revision: Revision,
) -> Result<String, CliError> {
    let plain = serde_saphyr::to_string(document)
        .map_err(|error| CliError::Local(format!("the policy can't be written: {error}")))?;
    let mut text = format!(
        "{HEAD}{} at revision {revision}. Built-in groups and the platform's catalogue come with the org.\n",
        org.org.org
    );
    let (mut section, mut control) = ("", None);
    for line in plain.lines() {
        text.push_str(line);
        let indent = line.len() - line.trim_start().len();
        let key = line.trim().trim_end_matches(':').trim_matches(['"', '\'']);
        match indent {
            0 => section = key,
            2 if section == "access-controls" => control = org.controls.get(key),
            4 if section == "access-controls" && line.trim() == "scopes:" => {
                let held = control
                    .map(|control| scopes::closure(&state.platform, org, control.scopes.iter()))
                    .unwrap_or_default();
                let implied: Vec<&str> = held
                    .iter()
                    .filter(|(_, by)| by.is_some())
                    .map(|(scope, _)| scope.as_str())
                    .collect();
                if !implied.is_empty() {
                    text.push_str(&format!(" # implied: {}", implied.join(", ")));
                }
            }
            _deeper => {}
        }
        text.push('\n');
    }
    Ok(text + END + "\n")
}

/// Reads the org's policy at one revision, as far as a document needs it.
async fn read<A: Api>(
    context: &Context<'_, A>,
    code: &OrgCode,
) -> Result<(State, Revision), CliError> {
    let mut state = State::default();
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
        match context.api.get(id, At::AtExactly(revision)).await {
            Ok(reply) => put(&mut state, code, reply.item),
            Err(CallError::Api(error)) if error.code == ApiError::NOT_FOUND => {}
            Err(fault) => return Err(fault.into()),
        }
    }
    Ok((state, revision))
}

/// Adds the object of a row to the state, if it is the org's own.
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
