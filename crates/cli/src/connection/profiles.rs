//! The saved profiles, as `profile list` and the console show them.

use bailiwick_client::home::{Lookup, config_file};
use bailiwick_client::profile::{PROFILE_FILE, Profile, Profiles};
use serde::Serialize;

use crate::api::SavedProfile;
use crate::connection::sso::Store;
use crate::exit::CliError;
use crate::output::render::{Render, Text};

/// The result of `profile list`.
#[derive(Serialize)]
pub(crate) struct ProfileList {
    pub profiles: Vec<SavedProfile>,
}

/// Reads the configuration file, but none of the credentials that it names.
pub(crate) fn list(lookup: Lookup<'_>) -> Result<ProfileList, CliError> {
    let saved = config_file(lookup, PROFILE_FILE)
        .map(|path| Profiles::read(&path, lookup))
        .transpose()
        .map_err(|error| CliError::Local(error.to_string()))?;

    let profiles = saved.unwrap_or_default().profile.into_iter().map(describe).collect();
    Ok(ProfileList { profiles })
}

fn describe((name, profile): (String, Profile)) -> SavedProfile {
    let authentication = match (&profile.certificate, &profile.token_file) {
        (Some(_), _) => "certificate",
        (None, Some(file)) if Store::find(file).is_some() => "sso",
        (None, Some(_)) => "token",
        (None, None) => "none",
    };

    let Profile { environment, org, nodes, read_only, .. } = profile;
    SavedProfile { name, environment, org, nodes, authentication, read_only }
}

impl Render for ProfileList {
    fn render(&self, text: &mut Text) {
        if self.profiles.is_empty() {
            return text.note("no profiles are saved: `bailiwick login` saves one");
        }

        let header = ["name", "environment", "org", "authentication", "mode", "nodes"];
        text.table(&header, self.profiles.iter().map(cells));
    }
}

fn cells(profile: &SavedProfile) -> Vec<String> {
    vec![
        profile.name.clone(),
        profile.environment.clone().unwrap_or_default(),
        profile.org.clone().unwrap_or_default(),
        profile.authentication.to_owned(),
        if profile.read_only { "read-only" } else { "read-write" }.to_owned(),
        profile.nodes.join(","),
    ]
}
