//! Resolves a question in words, such as `kit refund/issue amount=80`, to its flags.

use bailiwick_admin::check::Target;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::User;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::call::{GetRequest, WhoAmIRequest};

use crate::api::CallError;
use crate::args::{Asked, Question, WhoCan};
use crate::context::Context;
use crate::exit::CliError;
use crate::parse::parse_object;

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
/// The parts of a request that have properties.
const SOURCES: [&str; 3] = ["resource", "action", "context"];
/// How many of the users that contain an address or a name are compared with it.
const CANDIDATES_MAX: usize = 200;

/// A question with only flags, and the name of its subject if it was asked in words.
pub(crate) struct Resolved {
    pub question: Question,
    pub name: Option<String>,
}

pub(crate) async fn question(
    context: &Context<'_>,
    typed: &Question,
) -> Result<Resolved, CliError> {
    if typed.asked.words.is_empty() {
        return Ok(Resolved { question: typed.clone(), name: None });
    }

    let (who, what) = match typed.asked.words.split_first() {
        _ if !typed.subject.is_empty() => (Some(&typed.subject), typed.asked.words.as_slice()),
        Some((who, what)) if !is_about_caller(&typed.asked.words) => (Some(who), what),
        Some(_) | None => (None, typed.asked.words.as_slice()),
    };
    let mut asked = asked(context, &Asked { words: what.to_vec(), ..typed.asked.clone() }).await?;
    let subject = match who {
        Some(who) => subject(context, who).await?,
        None => caller(context).await?,
    };

    let user = match find(context, &subject).await? {
        Some(Item::User { user }) => Some(user),
        Some(_) | None => None,
    };
    let names_place = asked.properties.iter().any(|(name, _)| name == "resource.place");
    if asked.place.is_none() && !names_place {
        asked.place = user.as_deref().and_then(only_store);
        if asked.place.is_some() && !typed.given.is_empty() {
            let message = "--if needs --place, because the change may move the user";
            return Err(CliError::Usage(message.to_owned()));
        }
    }

    let name = user.map_or_else(|| subject.replacen(':', " ", 1), |user| user.name.to_string());
    Ok(Resolved { question: Question { subject, asked, ..typed.clone() }, name: Some(name) })
}

pub(crate) async fn who_can(context: &Context<'_>, typed: &WhoCan) -> Result<WhoCan, CliError> {
    Ok(WhoCan { asked: asked(context, &typed.asked).await?, ..typed.clone() })
}

/// Resolves `WHAT [NAME=VALUE]…`, and a place that is given by its code.
async fn asked(context: &Context<'_>, typed: &Asked) -> Result<Asked, CliError> {
    if typed.words.is_empty() {
        return Ok(typed.clone());
    }

    let (values, what): (Vec<&str>, Vec<&str>) =
        typed.words.iter().map(String::as_str).partition(|word| is_value(word));
    let what = what.join(" ");
    let target =
        Target::from_spelling(&what).map_err(|error| CliError::Usage(error.to_string()))?;

    let owned = |text: Option<&str>| text.map(str::to_owned);
    let mut asked = Asked {
        words: Vec::new(),
        action: owned(target.action),
        resource: owned(target.resource),
        module: owned(target.module),
        scope: owned(target.scope),
        table: owned(target.table),
        act: owned(target.verb),
        ..typed.clone()
    };
    for (name, value) in values.into_iter().filter_map(|word| word.split_once('=')) {
        add_value(&mut asked, name, value)?;
    }

    asked.place = place(context, asked.place.as_deref()).await?;
    Ok(asked)
}

/// Adds the kind to a bare ID, an email address or a user's name.
pub(crate) async fn subject(context: &Context<'_>, text: &str) -> Result<String, CliError> {
    if Subject::parse(text).is_ok() {
        return Ok(text.to_owned());
    }
    if text.contains('/') {
        return Ok(format!("till:{text}"));
    }

    let mut found = existing(context, &["user", "application", "store"], text).await?;
    if found.is_empty() {
        found = users_called(context, text).await?;
    }
    only_one(text, found)?.ok_or_else(|| {
        let message = format!(
            "no user, application or store `{text}` that you can see: search with `bailiwick user \
             list TEXT`, or add the kind, as in `user:ID`"
        );
        CliError::Usage(message)
    })
}

/// Adds the kind to a bare code. An unknown one is left for the cluster to report.
pub(crate) async fn place(
    context: &Context<'_>,
    text: Option<&str>,
) -> Result<Option<String>, CliError> {
    let Some(code) = text.filter(|text| *text != "org" && !text.contains(':')) else {
        return Ok(text.map(str::to_owned));
    };
    if code.contains('/') {
        return Ok(Some(format!("till:{code}")));
    }

    let found = existing(context, &["store", "zone", "concept"], code).await?;
    Ok(Some(only_one(code, found)?.unwrap_or_else(|| code.to_owned())))
}

/// Whether the words are a whole access, so that none of them is the subject.
fn is_about_caller(words: &[String]) -> bool {
    match Vec::from_iter(words.iter().filter(|word| !is_value(word))).as_slice() {
        [what] => what.contains(['/', '.']) && !what.contains('@'),
        [_, node] if node.starts_with("entity:") => true,
        [method, path] => METHODS.contains(&method.as_str()) && path.starts_with('/'),
        _ => false,
    }
}

/// Whether a word is `NAME=VALUE`. A permission and a path have a slash before any `=`.
fn is_value(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, _)| !name.contains(['/', ' ']))
}

fn add_value(asked: &mut Asked, name: &str, value: &str) -> Result<(), CliError> {
    let flag = match name {
        "place" => &mut asked.place,
        "time" => &mut asked.time,
        "creator" => return add_value(asked, "created_by", value),
        // As a property, this would leave the question at the subject's own store.
        "at" | "store" | "zone" | "till" => {
            return Err(CliError::Usage(format!(
                "`{name}=` is ambiguous: write `--place {value}`, or `resource.{name}={value}`"
            )));
        }
        _ => {
            let has_source = name.split('.').next().is_some_and(|it| SOURCES.contains(&it));
            let name = if has_source { name.to_owned() } else { format!("resource.{name}") };
            asked.properties.push((name, value.to_owned()));
            return Ok(());
        }
    };

    match flag.replace(value.to_owned()) {
        Some(_) => Err(CliError::Usage(format!("the {name} is given twice: omit one"))),
        None => Ok(()),
    }
}

async fn caller(context: &Context<'_>) -> Result<String, CliError> {
    let user = context.api.call(WhoAmIRequest::new()).await?.user;
    user.map(|id| format!("user:{id}")).ok_or_else(|| {
        let message = "your credential is not a user's: name someone, as in `bailiwick check kit \
                       refund/issue amount=80`";
        CliError::Usage(message.to_owned())
    })
}

fn only_store(user: &User) -> Option<String> {
    match user.more().places.as_slice() {
        [store @ Place::Store(_)] => Some(store.to_string()),
        _ => None,
    }
}

fn only_one(text: &str, mut found: Vec<String>) -> Result<Option<String>, CliError> {
    if found.len() > 1 {
        let message = format!("`{text}` is ambiguous: write `{}`", found.join("` or `"));
        return Err(CliError::Usage(message));
    }
    Ok(found.pop())
}

/// The objects of these kinds that have an ID, each as `KIND:ID`.
async fn existing(
    context: &Context<'_>,
    kinds: &[&str],
    id: &str,
) -> Result<Vec<String>, CliError> {
    let mut found = Vec::new();
    for object in kinds.iter().map(|kind| format!("{kind}:{id}")) {
        if find(context, &object).await?.is_some() {
            found.push(object);
        }
    }
    Ok(found)
}

/// Reads `KIND:ID`. Returns `None` if the caller cannot see such an object.
async fn find(context: &Context<'_>, object: &str) -> Result<Option<Item>, CliError> {
    let id: ObjectId = match parse_object(object, Some(&context.org().await?)) {
        Ok(id) => id,
        Err(_invalid) => return Ok(None),
    };

    match context.api.call(GetRequest::new(id, context.at())).await {
        Ok(reply) => Ok(Some(reply.item)),
        Err(error) if is_unseen(&error) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The users who have this email address or name.
async fn users_called(context: &Context<'_>, text: &str) -> Result<Vec<String>, CliError> {
    let org = Some(context.org().await?);
    let items = match context.list(org, List::Users, text, Some(CANDIDATES_MAX)).await {
        Err(CliError::Call(error)) if is_unseen(&error) => Vec::new(),
        listed => listed?.items,
    };

    let mut found = Vec::new();
    for item in items {
        let Item::User { user } = item else { continue };
        let mut names = user.more().email.as_deref().into_iter().chain([user.name.as_str()]);
        if names.any(|name| fold(name) == fold(text)) {
            found.push(format!("user:{}", user.id));
        }
    }
    Ok(found)
}

fn is_unseen(error: &CallError) -> bool {
    [ApiError::NOT_FOUND, ApiError::FORBIDDEN].contains(&error.code())
}
