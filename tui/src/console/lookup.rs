//! Resolves typed names of subjects, places and objects to IDs, for input that does not pass
//! through a subcommand.

use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::At;

use super::effect::{Read, Response};
use super::model::Model;
use super::query::{Fresh, Query, QueryKey};
use super::widgets::dialog::Form;
use crate::api::{Api, CallError};
use crate::cli::exit::CliError;
use crate::cli::names::Resolver;

/// A typed name, and what it must stand for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Name {
    Subject(String),
    Place(String),
    /// Anything that has a history.
    Object(String),
}

/// The read that resolves a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lookup {
    name: Name,
    org: Option<OrgCode>,
    at: At,
}

/// Completes a form, given the ID that its name means.
pub type Completion = fn(&mut Model, &Form, String) -> Result<(), String>;

/// A submitted form that waits for a name to be resolved.
#[derive(Clone, Debug)]
pub struct WaitingForm {
    lookup: Lookup,
    form: Form,
    complete: Completion,
}

impl Lookup {
    pub fn new(model: &Model, name: Name) -> Self {
        Self { name, org: model.org.clone(), at: model.at() }
    }

    pub async fn resolve(self, api: &dyn Api) -> Result<String, CallError> {
        let resolver = Resolver { api, org: self.org, at: self.at };
        let resolved = match &self.name {
            Name::Subject(text) => resolver.subject(text).await,
            Name::Object(text) => resolver.object(text).await,
            Name::Place(text) => {
                let name = text.parse().map_err(CallError::Refused)?;
                resolver.place(&name).await.map(|place| place.to_string())
            }
        };

        resolved.map_err(|error| match error {
            CliError::Call(error) => error,
            other => CallError::Refused(other.to_string()),
        })
    }
}

/// Looks up a name of a submitted form, and then completes the form or reopens it with the error.
pub fn submit(model: &mut Model, form: &Form, name: Name, complete: Completion) {
    model.requests.forget(QueryKey::Lookup);
    let lookup = Lookup::new(model, name);
    model.waiting_form = Some(Box::new(WaitingForm { lookup, form: form.clone(), complete }));
}

pub fn query(model: &Model) -> Option<Query> {
    let lookup = model.waiting_form.as_ref()?.lookup.clone();
    Some(Query::read(QueryKey::Lookup, Read::Lookup(lookup), Fresh::Once))
}

pub fn on_response(model: &mut Model, result: Result<Response, CallError>) {
    let Some(waiting) = model.waiting_form.take() else { return };
    let WaitingForm { form, complete, .. } = *waiting;

    let completed = match result {
        Ok(Response::Lookup(id)) => complete(model, &form, id),
        Ok(_) => Ok(()),
        Err(error) => Err(error.to_string()),
    };
    if let Err(error) = completed {
        Form { error: Some(error), ..form }.reopen(model);
    }
}

/// The ID that a name means, once the query under `key` has been answered for it.
pub fn meaning<'a>(model: &'a Model, key: QueryKey, name: &Name) -> Option<&'a str> {
    match model.requests.reply(key)? {
        (Read::Lookup(asked), Response::Lookup(id))
            if asked.name == *name && asked.org == model.org =>
        {
            Some(id)
        }
        _other => None,
    }
}
