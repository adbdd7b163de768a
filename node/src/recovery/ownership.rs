//! Checks that this process and the data directory have the same user. Root must not create files
//! that the node cannot write, and a file that the node cannot read must not pass for damage.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::User;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::{Uid, geteuid};

use super::path_error;
use crate::error::{BoxError, NeedsOperator};

/// The suggested fix for an error that is caused by running as the wrong user.
const RUN_AS_OWNER: &str = "run this command as the user that the node runs as";

/// The parts of a data directory without which a node cannot start.
const REQUIRED_PARTS: [&str; 5] = ["identity", "folders", "raft", "state", "snapshots"];

/// Fails if this process lacks the permissions for a data directory, as after a copy by root.
pub fn ensure_accessible(data: &Path) -> Result<(), BoxError> {
    let parts = || REQUIRED_PARTS.iter().find_map(|part| find_inaccessible(&data.join(part)));
    let denied = if is_denied(data) { Some(data.to_owned()) } else { parts() };
    let Some(denied) = denied else { return Ok(()) };

    // The culprit may be a directory on the way, which hides everything below it.
    let visible = denied.ancestors().find_map(|path| Some((path, std::fs::metadata(path).ok()?)));
    let (path, owner) = visible.map_or((data, 0), |(path, found)| (path, found.uid()));
    let user = user_name(geteuid().as_raw());
    Err(NeedsOperator(format!(
        "`{}`: permission denied: it belongs to user {}, and this process runs as user {user}. No \
         data is lost: {RUN_AS_OWNER}. If that is {user}, give it the data directory with `chown \
         -R {user} {}`, and check the permissions",
        path.display(),
        user_name(owner),
        data.display()
    ))
    .into())
}

/// The first file or directory in a tree that this process cannot use.
fn find_inaccessible(path: &Path) -> Option<PathBuf> {
    if is_denied(path) {
        return Some(path.to_owned());
    }
    std::fs::read_dir(path).ok()?.flatten().find_map(|entry| find_inaccessible(&entry.path()))
}

fn is_denied(path: &Path) -> bool {
    let search = if path.is_dir() { Access::EXEC_OK } else { Access::empty() };
    access(path, Access::READ_OK | Access::WRITE_OK | search) == Err(Errno::ACCESS)
}

fn user_name(uid: u32) -> String {
    User::from_uid(uid.into()).ok().flatten().map_or_else(|| uid.to_string(), |user| user.name)
}

/// Fails if this process is root and `path`, or else its nearest existing parent, is not root's.
pub fn ensure_same_owner(path: &Path) -> Result<(), BoxError> {
    check(path, geteuid(), |path| Some(std::fs::metadata(path).ok()?.uid()))
}

fn check(path: &Path, user: Uid, owner_of: impl Fn(&Path) -> Option<u32>) -> Result<(), BoxError> {
    let existing = path.ancestors().find_map(|path| {
        // The last ancestor of a relative path is empty, and stands for the current directory.
        let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
        Some((path, owner_of(path)?))
    });
    match existing {
        Some((path, owner)) if owner != 0 && user.is_root() => Err(path_error(
            path,
            format!(
                "owned by user {owner}, but new files would be owned by root: {RUN_AS_OWNER}; if \
                 that is root, make root the owner of the directory"
            ),
        )),
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_root_is_refused_and_only_below_another_users_directory() {
        let owner_of = |path: &Path| match path.to_str() {
            Some("/srv/node" | ".") => Some(12_345),
            Some("/srv") => Some(0),
            _ => None,
        };
        let run_as = |user, path: &str| check(Path::new(path), Uid::from_raw(user), owner_of);
        for path in ["/srv/node", "/srv/node/new/data", "data"] {
            let message = run_as(0, path).unwrap_err().to_string();
            assert!(message.contains("user 12345") && message.contains(RUN_AS_OWNER), "{message}");
            assert!(run_as(12_345, path).is_ok());
        }
        assert!(run_as(0, "/srv/other").is_ok());
    }
}
