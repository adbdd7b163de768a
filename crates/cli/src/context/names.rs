//! Resolves the people and places that commands and forms name. The node knows what a name means,
//! and this module says what happens if it means nothing, or several things.

use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::{OrgCode, UserId, lower_store_case};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::place::{Place, PlaceLevel};
use bailiwick_policy::report::names::{NameKind, describe_ambiguity};
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::call::NamesRequest;

use super::Context;
use crate::api::{Api, CallError};
use crate::args::PlaceName;
use crate::exit::CliError;

/// Where names are looked up.
pub struct Resolver<'a> {
    pub api: &'a dyn Api,
    /// By default, the caller's own.
    pub org: Option<OrgCode>,
    pub at: At,
}

impl Context<'_> {
    pub fn names(&self) -> Resolver<'_> {
        Resolver { api: self.api, org: self.org.clone(), at: self.at() }
    }
}

impl Resolver<'_> {
    pub async fn user(&self, text: &str) -> Result<UserId, CliError> {
        let mut found = self.users([text]).await?;
        found.pop().ok_or_else(|| unknown_user(text))
    }

    /// A name that means nobody is taken as an ID if it can be one. That may be a removed user's, or
    /// a hidden one's in a request, and the cluster reports any other.
    pub async fn users(
        &self,
        texts: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<Vec<UserId>, CliError> {
        let texts = Vec::from_iter(texts.into_iter().map(|text| text.as_ref().trim().to_owned()));
        let as_id = |text: &str| text.trim_start_matches("user:").parse::<UserId>().ok();

        let meanings = match self.meanings(NameKind::User, &texts).await {
            // An ID needs no lookup, so a refused one must not hold up a revocation.
            Err(error) if error.code() != ApiError::UNAVAILABLE => {
                return texts
                    .iter()
                    .map(|text| as_id(text))
                    .collect::<Option<_>>()
                    .ok_or(error.into());
            }
            meanings => meanings?,
        };

        let mut users = Vec::new();
        for (text, meanings) in texts.iter().zip(meanings) {
            let id = only_one(text, meanings)?;
            users.push(as_id(id.as_ref().unwrap_or(text)).ok_or_else(|| unknown_user(text))?);
        }
        Ok(users)
    }

    /// The subject of a question, as `KIND:ID`. An unknown one that has a kind is left for the
    /// decision to deny.
    pub async fn subject(&self, text: &str) -> Result<String, CliError> {
        let typed = Subject::parse(text).ok();
        if matches!(typed, Some(Subject::Store(_) | Subject::Till(_))) {
            return Ok(lower_store_case(text.to_owned()));
        }

        match self.meaning(NameKind::Subject, text).await? {
            Some(subject) => Ok(subject),
            None if typed.is_some() => Ok(text.to_owned()),
            None if text.contains('/') => Ok(lower_store_case(format!("till:{text}"))),
            None => Err(CliError::Usage(format!(
                "no user, application or store `{}` that you can see: search with `bailiwick user \
                 list TEXT`, or add the kind, as in `user:ID`",
                abbreviate(text)
            ))),
        }
    }

    /// An object as `KIND:ID`. A user may have any of their names, and a place or a subject needs no
    /// kind. Anything else stays as it is.
    pub async fn object(&self, text: &str) -> Result<String, CliError> {
        if text.starts_with("user:") {
            return Ok(format!("user:{}", self.user(text).await?));
        }
        if let Ok(PlaceName::Typed(place)) = text.parse()
            && place != Place::Org
        {
            return Ok(place.to_string());
        }
        if text.contains(':') {
            return Ok(text.to_owned());
        }

        let mut meanings = self.meanings_of(NameKind::Subject, text).await?;
        let places = self.meanings_of(NameKind::Place, text).await?;
        meanings.retain(|subject| !places.contains(subject));
        Ok(only_one(text, [meanings, places].concat())?.unwrap_or_else(|| text.to_owned()))
    }

    pub async fn place(&self, name: &PlaceName) -> Result<Place, CliError> {
        let levels = [PlaceLevel::Store, PlaceLevel::Zone, PlaceLevel::Concept];
        self.place_among(name, &levels).await
    }

    /// Like [`Self::place`], where a bare code can mean only a place of some levels.
    pub async fn place_among(
        &self,
        name: &PlaceName,
        levels: &[PlaceLevel],
    ) -> Result<Place, CliError> {
        let code = match name {
            PlaceName::Typed(place) => return Ok(place.clone()),
            PlaceName::Code(code) => code,
        };

        let mut meanings = self.meanings_of(NameKind::Place, code).await?;
        meanings.retain(|id| id.parse::<Place>().is_ok_and(|it| levels.contains(&it.level())));
        let place = only_one(code, meanings)?.and_then(|id| id.parse().ok());
        place.ok_or_else(|| unknown_place(code, levels))
    }

    pub async fn places(&self, names: &[PlaceName]) -> Result<Vec<Place>, CliError> {
        let mut places = Vec::new();
        for name in names {
            places.push(self.place(name).await?);
        }
        Ok(places)
    }

    pub async fn optional_place(
        &self,
        name: Option<&PlaceName>,
    ) -> Result<Option<Place>, CliError> {
        match name {
            Some(name) => self.place(name).await.map(Some),
            None => Ok(None),
        }
    }

    /// The place of a question, which may be a till. An unknown one is left for the decision.
    pub async fn asked_place(&self, text: Option<&str>) -> Result<Option<String>, CliError> {
        let Some(text) = text else { return Ok(None) };
        let place = match text.parse() {
            Ok(PlaceName::Typed(place)) => Some(place.to_string()),
            Ok(PlaceName::Code(code)) => self.meaning(NameKind::Place, &code).await?,
            Err(_) if text.contains('/') && !text.contains(':') => Some(format!("till:{text}")),
            Err(_) => None,
        };
        Ok(Some(place.unwrap_or_else(|| text.to_owned())))
    }

    /// The one thing that a name means, if any.
    pub async fn meaning(&self, kind: NameKind, text: &str) -> Result<Option<String>, CliError> {
        only_one(text, self.meanings_of(kind, text).await?)
    }

    /// Everything that a name can mean, each as `KIND:ID`.
    pub async fn meanings_of(&self, kind: NameKind, text: &str) -> Result<Vec<String>, CallError> {
        Ok(self.meanings(kind, &[text.to_owned()]).await?.concat())
    }

    async fn meanings(
        &self,
        kind: NameKind,
        texts: &[String],
    ) -> Result<Vec<Vec<String>>, CallError> {
        let mut all = Vec::new();
        for names in texts.chunks(PAGE_ROWS_MAX) {
            let request =
                NamesRequest::new(self.org.clone(), kind, names.to_vec(), self.at.clone());
            all.extend(match self.api.call(request).await {
                // The command itself reports a wrong credential or organisation.
                Err(error) if is_unseen(&error) || error.code() == ApiError::BAD_REQUEST => {
                    vec![Vec::new(); names.len()]
                }
                meanings => meanings?,
            });
        }
        Ok(all)
    }
}

/// Whether a read failed because its object is missing or hidden.
pub(crate) fn is_unseen(error: &CallError) -> bool {
    [ApiError::NOT_FOUND, ApiError::FORBIDDEN].contains(&error.code())
}

fn only_one(text: &str, mut meanings: Vec<String>) -> Result<Option<String>, CliError> {
    if meanings.len() > 1 {
        return Err(CliError::Usage(describe_ambiguity(text, &meanings)));
    }
    Ok(meanings.pop())
}

fn unknown_user(text: &str) -> CliError {
    CliError::Usage(format!(
        "no user `{}` that you can see: give an ID, an external ID, an email address or a full \
         name, or search with `bailiwick user list TEXT`",
        abbreviate(text)
    ))
}

fn unknown_place(code: &str, levels: &[PlaceLevel]) -> CliError {
    let kinds = Vec::from_iter(levels.iter().map(ToString::to_string));
    CliError::Usage(format!(
        "no {} `{code}` that you can see: check the code, or add the kind, as in `{}:{code}`",
        kinds.join(" or "),
        kinds.first().map_or("store", String::as_str),
    ))
}
