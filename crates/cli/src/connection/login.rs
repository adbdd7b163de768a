//! Signing in. A one-time code is exchanged for a credential of its user, and a profile for it is
//! created on this machine. The new token is made here and kept in a file that only its owner can
//! read; the cluster gets its hash (UM-23).

use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use bailiwick_client::profile::Profiles;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, OrgCode};
use bailiwick_rpc::call::WhoAmIRequest;
use bailiwick_rpc::token::Token;
use serde::Serialize;
use toml::Value;
use toml_edit::DocumentMut;

use crate::args::Login;
use crate::commands::credential;
use crate::connection::settings::DEFAULT_PROFILE;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::input::build;
use crate::output::new_file;
use crate::output::render::{Render, Text};
use crate::write::{WriteResult, secret};

/// Where the new profile is saved, and its cluster.
#[derive(Clone)]
pub(crate) struct Place {
    /// The configuration file.
    pub config: PathBuf,
    /// The profile's name.
    pub profile: String,
    /// Where callers reach the nodes.
    pub nodes: Vec<String>,
    /// The certificate of the cluster's authority.
    pub ca: PathBuf,
    /// The org that the profile starts with: that of the user who signs in.
    pub org: Option<OrgCode>,
}

/// The name of the new profile. `--profile` can name it only if `--nodes` is given too; otherwise
/// that is an existing profile.
pub fn profile(args: &Login, common: &crate::args::Common) -> String {
    let of_common = || common.profile.clone().filter(|_| !common.nodes.is_empty());
    args.save_as.clone().or_else(of_common).unwrap_or_else(|| DEFAULT_PROFILE.to_owned())
}

/// The outcome of signing in.
#[derive(Serialize)]
pub(crate) struct LoginResult {
    #[serde(flatten)]
    write: WriteResult,
    credential: CredentialId,
    /// `None` if the credential was not created.
    profile: Option<String>,
    #[serde(flatten)]
    files: Option<ProfileFiles>,
}

#[derive(Serialize)]
struct ProfileFiles {
    config: PathBuf,
    token_file: PathBuf,
}

/// Exchanges the code for a credential, and saves it.
pub(crate) async fn login(
    context: &Context<'_>,
    args: &Login,
    place: &Place,
) -> Result<LoginResult, CliError> {
    context.writable()?;
    free(place)?;
    let who = context.api.call(WhoAmIRequest::new()).await?;
    let place = &Place { org: who.org.clone(), ..place.clone() };
    let token = Token::generate();
    let id = secret::id(args.id.as_deref(), &place.profile, "login", &token)?;
    let mut command = Command::RedeemInvitation {
        // The label of the invitation is the name of its user. Keep it for the credential, so that
        // the audit finds the person by name also once they were removed.
        label: build::value("--label", &args.label.clone().unwrap_or(who.label))?,
        secret: secret::hash(&token),
        id: id.clone(),
    };
    if let Some(lasts) = args.lasts {
        command = command.with_expiry(credential::expiry_after(context, lasts).await?);
    }
    let token_file = place.config.with_file_name(format!("{}.token", place.profile));
    directory(&place.config)?;
    let request_id = secret::request_id(context).await?;
    check_no_token(&token_file)?;
    // First the profile: if this ends before the answer is here, the token may be the only way in.
    let added = add(place)?;
    let outcome = secret::submit(context, &command, request_id, &[(&token_file, &token)]).await;
    let is_kept = outcome.as_ref().is_ok_and(secret::may_be_valid);
    if !is_kept {
        take_out(&place.config, &added)?;
    }
    Ok(LoginResult {
        write: WriteResult::new(outcome?, request_id),
        credential: id,
        profile: is_kept.then(|| place.profile.clone()),
        files: is_kept.then(|| ProfileFiles { config: place.config.clone(), token_file }),
    })
}

impl Render for LoginResult {
    fn render(&self, text: &mut Text) {
        let advice =
            "run `whoami` with the new profile to check whether the credential was created";
        secret::render_outcome(&self.write, advice, text);
        if let (Some(profile), Some(files)) = (&self.profile, &self.files) {
            let config = files.config.display();
            text.note(format!(
                "saved credential {} as profile `{profile}` in {config}",
                self.credential
            ));
            text.note(format!("run `bailiwick --profile {profile} whoami` to check your identity"));
        }
    }

    fn exit(&self) -> Exit {
        self.write.exit()
    }
}

/// Fails if the profile exists: profiles are never overwritten.
pub(crate) fn free(place: &Place) -> Result<(), CliError> {
    let bare = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if place.profile.is_empty() || !place.profile.chars().all(bare) {
        return Err(CliError::Usage(format!(
            "--as: invalid profile name `{}`: use only letters, digits, `-` and `_`",
            place.profile
        )));
    }
    let profiles = Profiles::read(&place.config, &|_| None)
        .map_err(|error| CliError::Local(error.to_string()))?;
    if profiles.profile.contains_key(&place.profile) {
        let told = format!(
            "profile `{}` already exists in {}: choose another name with --as, or remove it with \
             `bailiwick --profile {} logout`",
            place.profile,
            place.config.display(),
            place.profile
        );
        return Err(CliError::Local(told));
    }
    Ok(())
}

/// Fails if a token file exists, which must not be overwritten.
pub(crate) fn check_no_token(token_file: &Path) -> Result<(), CliError> {
    if new_file::exists(token_file)? {
        let told = format!(
            "{} already exists and may contain a valid token: use it with --token-file, or \
             choose another profile name with --as",
            token_file.display()
        );
        return Err(CliError::Local(told));
    }
    Ok(())
}

pub(crate) fn directory(config: &Path) -> Result<(), CliError> {
    let Some(directory) = config.parent() else { return Ok(()) };
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
    made.map_err(|error| CliError::Local(format!("{}: {error}", directory.display())))
}

/// Keeps other logins from changing the file until the returned one is closed.
fn lock(config: &Path) -> Result<File, CliError> {
    let path = config.with_extension("lock");
    let opened =
        OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(&path);
    let file = opened.map_err(|error| CliError::Local(format!("{}: {error}", path.display())))?;
    // Some file systems have no locks.
    let _locked = file.lock();
    Ok(file)
}

/// Writes the file again with one more profile, and returns what was added. Everything else stays,
/// and only its owner can read it.
pub(crate) fn add(place: &Place) -> Result<String, CliError> {
    let _lock = lock(&place.config)?;
    // Another login may have taken the name meanwhile.
    free(place)?;
    let failed =
        |error: std::io::Error| CliError::Local(format!("{}: {error}", place.config.display()));
    let before = match bailiwick_text::read(&place.config) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
        Err(error) => return Err(failed(error)),
    };
    let after = with_profile(&before, place);
    replace(&place.config, &after)?;
    Ok(after.strip_prefix(&before).unwrap_or_default().to_owned())
}

/// Removes a profile as `login` saved it, with its token. Returns false if the profile is different,
/// so that no file is deleted that the user has configured.
pub(crate) fn remove(config: &Path, profile: &str) -> Result<bool, CliError> {
    let failed =
        |error: &dyn std::fmt::Display| CliError::Local(format!("{}: {error}", config.display()));
    let _lock = lock(config)?;
    let text = bailiwick_text::read(config).map_err(|error| failed(&error))?;
    let mut document: DocumentMut = text.parse().map_err(|error| failed(&error))?;

    let token_file = format!("{profile}.token");
    let profiles = document.get_mut("profile").and_then(|all| all.as_table_like_mut());
    let removed = profiles.and_then(|all| all.remove(profile));
    if removed.as_ref().and_then(|it| it.get("token_file")?.as_str()) != Some(&token_file) {
        return Ok(false);
    }

    // A profile without its token can be removed again, but a token without a profile blocks `login`.
    match fs::remove_file(config.with_file_name(token_file)) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(failed(&error)),
        _gone => {}
    }
    replace(config, &document.to_string())?;
    Ok(true)
}

/// Takes out what was added. Others may have changed the file since.
fn take_out(config: &Path, added: &str) -> Result<(), CliError> {
    let _lock = lock(config)?;
    let now = fs::read_to_string(config)
        .map_err(|error| CliError::Local(format!("{}: {error}", config.display())))?;
    replace(config, &now.replacen(added, "", 1))
}

/// Replaces a file atomically with one that only its owner can read.
pub(crate) fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    // A link goes on pointing to the file.
    let path = &fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let failed = |error: std::io::Error| CliError::Local(format!("{}: {error}", path.display()));
    let beside =
        path.with_extension(format!("{}.new", path.extension().unwrap_or_default().display()));
    let mut file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&beside)
        .map_err(failed)?;
    file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(failed)?;
    fs::rename(&beside, path).map_err(failed)
}

/// The text of the file with one more profile at its end.
fn with_profile(before: &str, place: &Place) -> String {
    let ca = fs::canonicalize(&place.ca).unwrap_or_else(|_| place.ca.clone());
    let text = |text: &str| Value::String(text.to_owned());
    let mut fields = vec![
        ("nodes", Value::Array(place.nodes.iter().map(|node| text(node)).collect())),
        ("ca", text(&ca.display().to_string())),
        ("token_file", text(&format!("{}.token", place.profile))),
    ];
    fields.extend(place.org.as_ref().map(|org| ("org", text(org.as_str()))));
    let lines: Vec<String> =
        fields.iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
    let gap = if before.is_empty() || before.ends_with("\n\n") {
        ""
    } else if before.ends_with('\n') {
        "\n"
    } else {
        "\n\n"
    };
    format!("{before}{gap}[profile.{}]\n{}", place.profile, lines.concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn place(directory: &Path) -> Place {
        Place {
            config: directory.join("config.toml"),
            profile: "north".to_owned(),
            nodes: vec!["n1:7410".to_owned(), "n2:7410".to_owned()],
            ca: directory.join("ca \"x\".pem"),
            org: Some("acme".parse().expect("a code")),
        }
    }

    #[test]
    fn a_profile_is_added_to_a_file_that_only_its_owner_reads_and_the_rest_stays() {
        let directory = tempfile::tempdir().expect("a folder");
        let place = place(directory.path());
        let before = "# mine\n[profile.south]\nnodes = [\"s1:7410\"]\nca = \"ca.pem\"\n[console.keys]\ndump = \"ctrl-d\"";
        fs::write(&place.config, before).expect("written");
        fs::set_permissions(&place.config, fs::Permissions::from_mode(0o644)).expect("set");
        add(&place).expect("added");
        let text = fs::read_to_string(&place.config).expect("there");
        assert!(text.starts_with(before), "{text}");
        let mode = fs::metadata(&place.config).expect("there").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let profiles = Profiles::read(&place.config, &|_| None).expect("readable");
        let north = profiles.get("north").expect("there");
        assert_eq!(
            (north.nodes.len(), north.org.as_deref(), north.ca == place.ca),
            (2, Some("acme"), true)
        );
        assert_eq!(north.token_file, Some(directory.path().join("north.token")));
        assert!(
            profiles.get("south").is_ok()
                && profiles.console.keys.len() == 1
                && free(&place).is_err()
        );
    }

    #[test]
    fn logins_at_the_same_time_each_keep_their_profile() {
        let directory = tempfile::tempdir().expect("a folder");
        let of = |n: u32| Place { profile: format!("p{n}"), ..place(directory.path()) };
        std::thread::scope(|scope| {
            let added: Vec<_> = (0..16).map(|n| scope.spawn(move || add(&of(n)))).collect();
            assert!(added.into_iter().all(|login| login.join().expect("it ends").is_ok()));
        });
        let profiles = Profiles::read(&of(0).config, &|_| None).expect("readable").profile;
        assert!(profiles.len() == 16 && add(&of(0)).is_err(), "{profiles:?}");
    }

    #[test]
    fn an_inaccessible_token_file_is_not_taken_for_a_missing_one() {
        let home = tempfile::tempdir().expect("a directory");
        let token_file = home.path().join("north.token");
        check_no_token(&token_file).expect("no token");

        std::os::unix::fs::symlink("north.token", &token_file).expect("a link to itself");
        check_no_token(&token_file).expect_err("unknown");
    }

    #[test]
    fn a_file_that_is_linked_stays_so() {
        let directory = tempfile::tempdir().expect("a folder");
        let (place, file) = (place(directory.path()), directory.path().join("dotfile"));
        fs::write(&file, "").expect("written");
        std::os::unix::fs::symlink(&file, &place.config).expect("linked");
        add(&place).expect("added");
        assert!(
            place.config.is_symlink()
                && fs::read_to_string(&file).is_ok_and(|text| text.contains("[profile.north]"))
        );
    }

    #[test]
    fn a_profile_has_a_name_that_the_file_can_hold() {
        let directory = tempfile::tempdir().expect("a folder");
        for wrong in ["", "a b", "a.b", "é"] {
            assert!(
                free(&Place { profile: wrong.to_owned(), ..place(directory.path()) }).is_err(),
                "{wrong}"
            );
        }
        assert!(free(&place(directory.path())).is_ok());
    }
}
