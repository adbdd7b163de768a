//! Durable file operations. A file is replaced atomically: write a temporary file, sync it, rename
//! it, and sync the directory.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use crate::fault::Fault;

/// Replaces a file atomically with one that only its owner can read. The new content is durable when
/// this returns.
pub fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), Fault> {
    let temporary = path.with_extension("tmp");
    let fault = |e| Fault::io(path.display().to_string(), &e);

    // A crash here leaves the old file intact, and a temporary file that the next call overwrites.
    let mut file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&temporary)
        .map_err(fault)?;
    file.write_all(bytes).map_err(fault)?;
    file.sync_all().map_err(fault)?;
    drop(file);

    publish(&temporary, path)
}

/// Renames a synced file durably. After a crash or an error, `to` has its old or its new content.
pub(crate) fn publish(from: &Path, to: &Path) -> Result<(), Fault> {
    fs::rename(from, to).map_err(|e| Fault::io(to.display().to_string(), &e))?;
    match to.parent() {
        Some(directory) => sync_directory(directory),
        None => Ok(()),
    }
}

/// Deletes a file durably. A file that does not exist is not an error.
pub(crate) fn remove_and_sync(directory: &Path, name: &str) -> Result<(), Fault> {
    let file = directory.join(name);
    match fs::remove_file(&file) {
        Ok(()) => sync_directory(directory),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(e) => Err(Fault::io(file.display().to_string(), &e)),
    }
}

/// Syncs a directory, so that the files created, renamed or deleted in it survive a power loss.
pub fn sync_directory(directory: &Path) -> Result<(), Fault> {
    let fault = |e| Fault::io(directory.display().to_string(), &e);
    File::open(directory).map_err(fault)?.sync_all().map_err(fault)
}

/// Creates a directory that only its owner can access, and syncs it and its parent. An existing
/// directory keeps its permissions.
pub fn create_directory(directory: &Path) -> Result<(), Fault> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|e| Fault::io(directory.display().to_string(), &e))?;

    sync_directory(directory)?;
    match directory.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_directory(parent),
        Some(_) | None => Ok(()),
    }
}

/// Reads a file. Returns `None` if it does not exist.
pub fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, Fault> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(Fault::io(path.display().to_string(), &e)),
    }
}

/// Whether a path exists. Unlike [`Path::exists`], this fails if it cannot tell.
pub fn exists(path: &Path) -> Result<bool, Fault> {
    path.try_exists().map_err(|e| Fault::io(path.display().to_string(), &e))
}

/// The entries of a directory. One that does not exist has none.
pub(crate) fn list(directory: &Path) -> Result<Vec<PathBuf>, Fault> {
    let fault = |e| Fault::io(directory.display().to_string(), &e);
    match fs::read_dir(directory) {
        Ok(entries) => entries.map(|entry| Ok(entry.map_err(fault)?.path())).collect(),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(e) => Err(fault(e)),
    }
}

/// The lowest number from 1 on whose path does not exist, and that path.
pub(crate) fn unused_path(path_of: impl Fn(u64) -> PathBuf) -> Result<(u64, PathBuf), Fault> {
    let mut number = 1;
    while exists(&path_of(number))? {
        number += 1;
    }
    Ok((number, path_of(number)))
}

/// Deletes a directory and its contents. One that does not exist is not an error.
pub(crate) fn remove_directory(directory: &Path) -> Result<(), Fault> {
    if !exists(directory)? {
        return Ok(());
    }
    fs::remove_dir_all(directory).map_err(|e| Fault::io(directory.display().to_string(), &e))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_directory_is_its_owners_alone_and_one_that_is_there_stays_as_it_is() {
        use std::os::unix::fs::PermissionsExt;
        let parent = tempfile::tempdir().unwrap();
        let mode = |directory: &Path| fs::metadata(directory).unwrap().permissions().mode() & 0o777;
        let data = parent.path().join("data");
        create_directory(&data.join("state")).unwrap();
        assert_eq!((mode(&data), mode(&data.join("state"))), (0o700, 0o700));
        fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).unwrap();
        create_directory(&data).unwrap();
        assert_eq!(mode(&data), 0o755);
    }

    #[test]
    fn a_file_is_replaced_whole() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("name");
        write_atomically(&path, b"one").unwrap();
        write_atomically(&path, b"two").unwrap();
        assert_eq!(read_if_exists(&path), Ok(Some(b"two".to_vec())));
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1, "no temporary file is left");
    }
}
