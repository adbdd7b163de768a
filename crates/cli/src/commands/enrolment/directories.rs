//! The output of an enrolment: a directory for each shop, and one for the CA of their listeners.

use std::error::Error;
use std::fmt::Display;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use bailiwick_policy::ids::CredentialId;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::identity::hosts_of;
use bailiwick_rpc::tls::read_certificates;
use bailiwick_rpc::token::Token;
use rustls::pki_types::ServerName;

use crate::commands::follower_keys::KEY_FILE;
use crate::exit::CliError;
use crate::input::token::read_token;
use crate::output::new_file;

pub(super) const CERTIFICATE_FILE: &str = "server.pem";
pub(super) const CERTIFICATE_KEY_FILE: &str = "server.key";
const GATEWAY_KEY_FILE: &str = "gateway.token";
/// No shop has either name, because its ID contains a hyphen.
const CA_DIRECTORY: &str = "ca";
const UNFINISHED_DIRECTORY: &str = ".enrolling";

/// The names and contents of files.
pub(super) type Files = Vec<(&'static str, String)>;

pub(super) struct Keys {
    pub follower: Token,
    pub gateway: Token,
}

pub(super) struct Directories {
    pub root: PathBuf,
    ca: Authority,
    is_ca_new: bool,
    /// The files that every shop gets.
    shared: Files,
    /// The directories to write, with their own files.
    new: Vec<(PathBuf, Files)>,
}

impl Directories {
    /// Loads or generates the CA, and writes nothing.
    pub fn open(root: &Path, mut shared: Files) -> Result<Self, CliError> {
        let path = root.join(CA_DIRECTORY);
        let is_ca_new = !new_file::exists(&path)?;
        let ca = if is_ca_new { Authority::create_for_followers() } else { Authority::load(&path) };
        let ca = ca.map_err(|error| CliError::Local(format!("the shops' CA: {error}")))?;

        shared.push(("server-ca.pem", ca.certificate_pem().to_owned()));
        Ok(Self { root: root.to_owned(), ca, is_ca_new, shared, new: Vec::new() })
    }

    /// Returns the keys of a shop: those that an earlier run has written, or else new ones.
    pub fn add(&mut self, id: &CredentialId, hosts: &[String]) -> Result<Keys, CliError> {
        let path = self.root.join(id.as_str());
        if new_file::exists(&path)? {
            return self.resume(&path, hosts);
        }

        let issued = self.ca.issue_follower(hosts).map_err(|error| failure(&path, error))?;
        let keys = Keys { follower: Token::generate(), gateway: Token::generate() };
        let files = vec![
            (KEY_FILE, format!("{}\n", keys.follower.reveal())),
            (GATEWAY_KEY_FILE, format!("{}\n", keys.gateway.reveal())),
            (CERTIFICATE_FILE, issued.certificate_pem),
            (CERTIFICATE_KEY_FILE, issued.key_pem),
        ];

        self.new.push((path, files));
        Ok(keys)
    }

    /// Writes the new directories durably.
    pub fn write(&self) -> Result<(), CliError> {
        self.write_locked().map_err(|error| failure(&self.root, error))
    }

    /// Refuses a directory that differs from the requested one, such as another cluster's.
    fn resume(&self, path: &Path, hosts: &[String]) -> Result<Keys, CliError> {
        let mut has_shared_files = true;
        for (name, text) in &self.shared {
            has_shared_files &= has_text(&path.join(name), text)?;
        }
        if !has_shared_files || !has_hosts(&path.join(CERTIFICATE_FILE), hosts) {
            return Err(failure(
                path,
                "this directory was written with other options or for another cluster: repeat \
                 those options, or move it away",
            ));
        }

        Ok(Keys {
            follower: read_token(&path.join(KEY_FILE))?,
            gateway: read_token(&path.join(GATEWAY_KEY_FILE))?,
        })
    }

    fn write_locked(&self) -> Result<(), Box<dyn Error>> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.root)?;
        let root = File::open(&self.root)?;
        // Other errors mean that the file system has no locks.
        if matches!(root.try_lock(), Err(TryLockError::WouldBlock)) {
            return Err("another command is writing this directory".into());
        }

        if self.is_ca_new {
            let unfinished = self.begin()?;
            self.ca.write(&unfinished)?;
            finish(&unfinished, &self.root.join(CA_DIRECTORY))?;
        }

        for (path, files) in &self.new {
            let unfinished = self.begin()?;
            for (name, text) in self.shared.iter().chain(files) {
                new_file::private(&unfinished.join(name), text)?;
            }
            finish(&unfinished, path)?;
        }
        Ok(root.sync_all()?)
    }

    /// Creates an empty directory. Keys that an interrupted run left there were never registered.
    fn begin(&self) -> std::io::Result<PathBuf> {
        let path = self.root.join(UNFINISHED_DIRECTORY);
        if path.try_exists()? {
            fs::remove_dir_all(&path)?;
        }

        DirBuilder::new().mode(0o700).create(&path)?;
        Ok(path)
    }
}

pub(super) fn failure(path: &Path, cause: impl Display) -> CliError {
    CliError::Local(format!("{}: {cause}", path.display()))
}

/// Gives a directory its name. Fails if another run has written that directory in the meantime.
fn finish(unfinished: &Path, path: &Path) -> std::io::Result<()> {
    File::open(unfinished)?.sync_all()?;
    fs::rename(unfinished, path)
}

fn has_text(file: &Path, text: &str) -> Result<bool, CliError> {
    if !new_file::exists(file)? {
        return Ok(false);
    }
    Ok(fs::read(file).map_err(|error| failure(file, error))? == text.as_bytes())
}

/// Compares parsed names, because an IPv6 address has several spellings.
fn has_hosts(certificate: &Path, hosts: &[String]) -> bool {
    let chain = read_certificates(certificate).unwrap_or_default();
    let found = chain.first().map(|own| hosts_of(own)).unwrap_or_default();

    let parse = |host: &String| ServerName::try_from(host.clone()).ok();
    found.iter().map(parse).eq(hosts.iter().map(parse))
}
