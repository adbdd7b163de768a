//! Resolves a question in words, such as `kit refund/issue amount=80`, to its parts.

use std::sync::Arc;

use bailiwick_admin::check::Target;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::User;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::call::{GetRequest, WhoAmIRequest};

use crate::args::{Asked, Question};
use crate::context::Context;
use crate::context::names::is_unseen;
use crate::exit::CliError;

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
/// The parts of a request that have properties.
const SOURCES: [&str; 3] = ["resource", "action", "context"];

/// The access that a question names.
#[derive(Clone)]
pub(crate) struct Access {
    /// The method of a call, or the action on a sub-module, a node or a type of resource.
    pub action: Option<String>,
    /// A path, or `entity:ID`.
    pub resource: Option<String>,
    pub module: Option<String>,
    pub scope: Option<String>,
    /// The type of resource whose rules and action table decide.
    pub table: Option<String>,
    pub properties: Vec<(String, String)>,
    pub time: Option<String>,
    pub place: Option<String>,
}

/// The subject of a question, as `KIND:ID` and by name, and its access.
pub(crate) struct Resolved {
    pub subject: String,
    pub name: String,
    pub access: Access,
}

pub(crate) async fn question(
    context: &Context<'_>,
    typed: &Question,
) -> Result<Resolved, CliError> {
    let (who, what) = match typed.asked.words.split_first() {
        Some((who, what)) if !is_about_caller(&typed.asked.words) => (Some(who), what),
        Some(_) | None => (None, typed.asked.words.as_slice()),
    };
    let asked = Asked { words: what.to_vec(), ..typed.asked.clone() };
    let mut access = access(context, &asked).await?;
    let subject = match who {
        Some(who) => context.names().subject(who).await?,
        None => caller(context).await?,
    };

    let user = find_user(context, &subject).await?;
    let names_place = access.properties.iter().any(|(name, _)| name == "resource.place");
    if access.place.is_none() && !names_place {
        access.place = user.as_deref().and_then(only_store);
        if access.place.is_some() && !typed.given.is_empty() {
            let message = "--if needs --place, because the change may move the user";
            return Err(CliError::Usage(message.to_owned()));
        }
    }

    let name = user.map_or_else(|| subject.replacen(':', " ", 1), |user| user.name.to_string());
    Ok(Resolved { subject, name, access })
}

/// Resolves `WHAT [NAME=VALUE]…`, and a place that is given by its code.
pub(crate) async fn access(context: &Context<'_>, typed: &Asked) -> Result<Access, CliError> {
    let (values, what): (Vec<&str>, Vec<&str>) =
        typed.words.iter().map(String::as_str).partition(|word| is_value(word));
    let what = what.join(" ");
    let target =
        Target::from_spelling(&what).map_err(|error| CliError::Usage(error.to_string()))?;

    let owned = |text: Option<&str>| text.map(str::to_owned);
    let mut access = Access {
        action: owned(target.verb.or(target.action)),
        resource: owned(target.resource),
        module: owned(target.module),
        scope: owned(target.scope),
        table: owned(target.table),
        properties: Vec::new(),
        time: typed.time.clone(),
        place: typed.place.clone(),
    };
    for (name, value) in values.into_iter().filter_map(|word| word.split_once('=')) {
        add_value(&mut access, name, value)?;
    }

    access.place = context.names().asked_place(access.place.as_deref()).await?;
    Ok(access)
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

fn add_value(access: &mut Access, name: &str, value: &str) -> Result<(), CliError> {
    let flag = match name {
        "place" => &mut access.place,
        "time" => &mut access.time,
        "creator" => return add_value(access, "created_by", value),
        // As a property, this would leave the question at the subject's own store.
        "at" | "store" | "zone" | "till" => {
            return Err(CliError::Usage(format!(
                "`{name}=` is ambiguous: write `--place {value}`, or `resource.{name}={value}`"
            )));
        }
        _ => {
            let has_source = name.split('.').next().is_some_and(|it| SOURCES.contains(&it));
            let name = if has_source { name.to_owned() } else { format!("resource.{name}") };
            access.properties.push((name, value.to_owned()));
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

/// Reads the subject, if it is a user whom the caller can see. Any other subject needs no read,
/// which a stale node would refuse before it could give its own reason for the check.
async fn find_user(context: &Context<'_>, subject: &str) -> Result<Option<Arc<User>>, CliError> {
    let Some(Ok(id)) = subject.strip_prefix("user:").map(str::parse) else { return Ok(None) };
    let request = GetRequest::new(ObjectId::User(context.org().await?, id), context.at());

    match context.api.call(request).await.map(|reply| reply.item) {
        Ok(Item::User { user }) => Ok(Some(user)),
        Ok(_other) => Ok(None),
        Err(error) if is_unseen(&error) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
