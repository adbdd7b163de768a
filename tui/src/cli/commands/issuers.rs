//! Issuers of tokens: makes their commands, and lists them.

use std::path::Path;

use bailiwick_admin::results::object::IssuerRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::issuer::{Issuer, KeySet, KeySource, PublicKey, TokenSubject};
use bailiwick_policy::query::Item;
use bailiwick_rpc::api::ApiError;
use serde::Serialize;
use serde_json::json;

use crate::api::{Api, CallError};
use crate::cli::action::Action;
use crate::cli::args::{IssuerFlags, IssuerVerb, SubjectClaims};
use crate::cli::build;
use crate::cli::context::Context;
use crate::cli::exit::CliError;
use crate::cli::input::{file_error, read_file};
use crate::cli::render::{Render, Text};
use crate::show;

pub(crate) fn action<'a, A: Api>(context: &'a Context<'_, A>, verb: &'a IssuerVerb) -> Action<'a> {
    match verb {
        IssuerVerb::Set(flags) => Action::command(async {
            Ok(Command::PutIssuer { issuer: issuer(flags)?, org: context.org().await? })
        }),
        IssuerVerb::Remove { id } => Action::command(async {
            let issuer = build::value("issuer", id.trim_start_matches("issuer:"))?;
            Ok(Command::RemoveIssuer { issuer, org: context.org().await? })
        }),
        IssuerVerb::List => Action::query(list(context)),
    }
}

fn issuer(flags: &IssuerFlags) -> Result<Issuer, CliError> {
    Ok(Issuer {
        id: build::value("issuer", &flags.id)?,
        issuer: flags.issuer.as_str().into(),
        audiences: flags.audiences.iter().map(|audience| audience.trim().into()).collect(),
        keys: match flags.keys.split_once("://") {
            Some(_) => KeySource::Url(flags.keys.as_str().into()),
            None => KeySource::Fixed(keys(Path::new(&flags.keys))?),
        },
        algorithms: flags.algorithms.clone(),
        subject: subject(&flags.subject)?,
        leeway_s: u32::try_from(flags.leeway.as_secs()).unwrap_or(u32::MAX),
    })
}

fn subject(claims: &SubjectClaims) -> Result<TokenSubject, CliError> {
    match (&claims.user, &claims.till, &claims.application) {
        (Some(claim), _, _) => Ok(TokenSubject::User(claim.as_str().into())),
        (None, Some((store, till)), _) => {
            Ok(TokenSubject::Till { store: store.as_str().into(), till: till.as_str().into() })
        }
        (None, None, Some(claim)) => Ok(TokenSubject::Application(claim.as_str().into())),
        (None, None, None) => Err(CliError::Usage(
            "specify the kind of subject that the issuer's tokens identify: --user, --till or \
             --application"
                .to_owned(),
        )),
    }
}

/// The public keys in a file. Fails if one of them can't be used, since the caller means all of them.
fn keys(file: &Path) -> Result<Vec<PublicKey>, CliError> {
    let set: KeySet = serde_json::from_slice(&read_file(file)?)
        .map_err(|error| file_error(file, format!("invalid JSON Web Key Set: {error}")))?;
    let (keys, others) = set.read();
    match others.first() {
        Some(error) => Err(file_error(file, error)),
        None => Ok(keys),
    }
}

/// The issuers that an organisation trusts.
#[derive(Serialize)]
struct IssuerList {
    items: Vec<IssuerRecord>,
}

impl Render for IssuerList {
    fn render(&self, text: &mut Text) {
        if self.items.is_empty() {
            return text.note("no trusted issuers: tokens from identity providers are rejected");
        }
        let columns = ["id", "issuer", "audiences", "names", "algorithms", "keys", "leeway_s"];
        text.table(&columns, self.items.iter().map(|item| show::cells(&json!(item), &columns)));
    }
}

/// Lists the issuers of the organisation.
async fn list<A: Api>(context: &Context<'_, A>) -> Result<IssuerList, CliError> {
    let org = context.org().await?;
    let issuers = match context.get(ObjectId::Settings(org.clone())).await {
        Ok((Item::Settings { settings }, _)) => settings.issuers.clone(),
        // An org without settings has no record of them.
        Ok(_) => Vec::new(),
        Err(CliError::Call(CallError::Api(error))) if error.code == ApiError::NOT_FOUND => {
            context.sees_org(&org).await?;
            Vec::new()
        }
        Err(other) => return Err(other),
    };
    Ok(IssuerList { items: issuers.iter().map(IssuerRecord::from).collect() })
}
