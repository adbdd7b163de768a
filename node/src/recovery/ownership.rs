//! Keeps root from creating files in another user's data directory, which the node could then not
//! write.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::process::{Uid, geteuid};

use super::path_error;
use crate::error::BoxError;

/// The suggested fix for an error that is caused by running as the wrong user.
pub const RUN_AS_OWNER: &str = "run this command as the user that the node runs as";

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
