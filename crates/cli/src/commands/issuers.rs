//! Issuers of tokens: makes their commands, and lists them.

use std::path::Path;

use bailiwick_admin::results::object::IssuerView;
use bailiwick_admin::yaml;
use bailiwick_policy::command::{Command, Field};
use bailiwick_policy::ids::{IssuerId, ObjectId};
use bailiwick_policy::issuer::{
    EmailVerification, Issuer, IssuerOptions, IssuerOptionsEdit, KeySet, KeySource, PublicKey,
    SignIn, TokenSubject,
};
use bailiwick_policy::object::AttachmentValue;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{ApiError, At, AttachmentsRequest};
use serde::Serialize;
use serde_json::json;

use crate::api::CallError;
use crate::args::{IssuerFlags, IssuerVerb, SubjectClaims};
use crate::context::{Context, attachments};
use crate::exit::CliError;
use crate::input::document::read_named_document;
use crate::input::{build, file_error};
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a IssuerVerb) -> Action<'a> {
    match verb {
        IssuerVerb::Set(flags) => Action::command(set(context, flags)),
        IssuerVerb::Remove { id } => Action::command(async {
            let issuer = build::value("issuer", id.trim_start_matches("issuer:"))?;
            Ok(Command::RemoveIssuer { issuer, org: context.org().await? })
        }),
        IssuerVerb::List => Action::query(list(context)),
        IssuerVerb::Show { id } => Action::query(show_one(context, id)),
    }
}

async fn set(context: &Context<'_>, flags: &IssuerFlags) -> Result<Command, CliError> {
    let (issuer, options) = (issuer(flags)?, options(flags)?);
    if issuer.gateway_audiences().next().is_none() && options.sign_in == Field::Clear {
        let message = "without sign-in, the issuer needs --audience; or use `org issuer remove`";
        return Err(CliError::Usage(message.to_owned()));
    }
    Ok(options.into_command(context.org().await?, issuer))
}

fn options(flags: &IssuerFlags) -> Result<IssuerOptionsEdit, CliError> {
    let scopes = flags.sign_in_scopes.iter().flat_map(|scopes| scopes.split_whitespace());
    Ok(IssuerOptionsEdit {
        email_verification: flags.email_verification,
        audience_claim: match flags.audience_claim.as_deref().map(str::trim) {
            None => Field::Keep,
            Some("") => Field::Clear,
            Some(claim) => Field::To(claim.into()),
        },
        sign_in: match flags.sign_in_client.as_deref().map(str::trim) {
            None | Some("") if !flags.sign_in_scopes.is_empty() => {
                return Err(CliError::Usage("--sign-in-scope needs a --sign-in-client".to_owned()));
            }
            None => Field::Keep,
            Some("") => Field::Clear,
            Some(client) => Field::To(SignIn {
                client_id: client.into(),
                scopes: scopes.map(Into::into).collect(),
            }),
        },
    })
}

fn issuer(flags: &IssuerFlags) -> Result<Issuer, CliError> {
    let id: IssuerId = build::value("issuer", &flags.id)?;
    Ok(Issuer {
        audiences: match flags.audiences.as_slice() {
            [] => vec![Issuer::sign_in_only_audience(&id)],
            audiences => audiences.iter().map(|audience| audience.trim().into()).collect(),
        },
        id,
        issuer: flags.issuer.as_str().into(),
        keys: match flags.keys.as_deref() {
            None if flags.issuer.starts_with("https://") => KeySource::discovery(&flags.issuer),
            None => {
                let message = "--issuer is not an HTTPS URL, so its keys cannot be discovered: \
                               specify --keys";
                return Err(CliError::Usage(message.to_owned()));
            }
            Some(url) if url.contains("://") => KeySource::Url(url.into()),
            Some(file) => KeySource::Fixed(keys(Path::new(file))?),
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

/// The public signing keys in a file. Fails if one of them can't be used, since the caller means
/// all of them.
fn keys(file: &Path) -> Result<Vec<PublicKey>, CliError> {
    let set: KeySet = yaml::load_json(&read_named_document(file)?, "a JSON Web Key Set")
        .map_err(|error| file_error(file, error))?;
    let (keys, others) = set.without_encryption_keys().read();
    match others.first() {
        Some(error) => Err(file_error(file, error)),
        None => Ok(keys),
    }
}

/// The issuers that an organisation trusts.
#[derive(Serialize)]
struct IssuerList {
    items: Vec<IssuerView>,
}

impl Render for IssuerList {
    fn render(&self, text: &mut Text) {
        if self.items.is_empty() {
            return text.note("no trusted issuers: tokens from identity providers are rejected");
        }
        let columns = [
            "id",
            "issuer",
            "audiences",
            "names",
            "algorithms",
            "keys",
            "leeway_s",
            "email_verification",
            "sign_in_client",
        ];
        text.sorted_table(
            &columns,
            self.items.iter().map(|item| show::cells(&json!(item), &columns)),
        );
        self.items.iter().for_each(|item| note_assumption(item, text));
    }
}

impl Render for IssuerView {
    fn render(&self, text: &mut Text) {
        let names = [
            "id",
            "issuer",
            "audiences",
            "audience_claim",
            "names",
            "algorithms",
            "keys",
            "leeway_s",
            "email_verification",
            "sign_in_client",
            "sign_in_scopes",
        ];
        let fields = names.iter().zip(show::cells(&json!(self), &names));
        let set = fields.filter(|(_, value)| !value.is_empty());
        text.lines(set.map(|(name, value)| format!("{name:<18}  {value}")));
        note_assumption(self, text);
    }
}

fn note_assumption(view: &IssuerView, text: &mut Text) {
    if view.email_verification == Some(EmailVerification::Assumed) {
        text.note(format!(
            "issuer `{}` accepts email addresses that are not marked as verified: see \
             --email-verification in `org issuer set --help`",
            view.issuer.id
        ));
    }
}

async fn show_one(context: &Context<'_>, id: &str) -> Result<IssuerView, CliError> {
    let id: IssuerId = build::value("issuer", id.trim_start_matches("issuer:"))?;
    let found = list(context).await?.items.into_iter().find(|view| view.issuer.id == id.as_str());
    found.ok_or_else(|| {
        let message = format!("issuer `{id}` not found: see `bailiwick org issuer list`");
        CallError::new(ApiError::NOT_FOUND, message).into()
    })
}

/// Lists the issuers of the organisation.
async fn list(context: &Context<'_>) -> Result<IssuerList, CliError> {
    let org = context.org().await?;
    let target = ObjectId::Settings(org.clone());
    let (settings, revision) = match context.get(target.clone()).await {
        Ok((Item::Settings { settings }, revision)) => (settings, revision),
        // An org without settings has no record of them.
        Ok(_) => return Ok(IssuerList { items: Vec::new() }),
        Err(CliError::Call(CallError::Api(error))) if error.code == ApiError::NOT_FOUND => {
            context.sees_org(&org).await?;
            return Ok(IssuerList { items: Vec::new() });
        }
        Err(other) => return Err(other),
    };
    let (org, targets, at) = (Some(org), vec![target], At::AtExactly(revision));
    let request = AttachmentsRequest { org, targets, at, ..AttachmentsRequest::default() };
    let attached = attachments::read_all(context.api, request).await?;
    let all = attached.iter().find_map(|attachment| match &attachment.value {
        AttachmentValue::IssuerOptions(all) => Some(all),
        _other => None,
    });
    let view = |issuer: &Issuer| {
        let options = all.and_then(|all| all.get(&issuer.id)).unwrap_or(IssuerOptions::NONE);
        IssuerView::new(issuer, options)
    };
    Ok(IssuerList { items: settings.issuers.iter().map(view).collect() })
}
