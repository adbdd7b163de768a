//! Durable file operations. A file is replaced atomically: write a temporary file, sync it, rename
//! it, and sync the directory.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use crate::fault::Fault;

/// Writes a file whole: after this returns it survives the loss of power, and before that the old
/// one does.
pub fn write_whole(path: &Path, bytes: &[u8]) -> Result<(), Fault> {
    let temporary = path.with_extension("tmp");
    let fault = |e| Fault::io(path.display().to_string(), &e);
    let mut file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .open(&temporary)
        .map_err(fault)?;
    file.write_all(bytes).map_err(fault)?;
    file.sync_all().map_err(fault)?;
    drop(file);
    publish(&temporary, path)
}

/// Gives a finished and synced file its name, for good.
pub(crate) fn publish(from: &Path, to: &Path) -> Result<(), Fault> {
    fs::rename(from, to).map_err(|e| Fault::io(to.display().to_string(), &e))?;
    match to.parent() {
        Some(directory) => sync_folder(directory),
        None => Ok(()),
    }
}

/// Makes the names in a directory survive the loss of power.
pub fn sync_folder(directory: &Path) -> Result<(), Fault> {
    let fault = |e| Fault::io(directory.display().to_string(), &e);
    File::open(directory).map_err(fault)?.sync_all().map_err(fault)
}

/// Makes a directory that only its owner may read, and its name in the one above. One that is there
/// stays as it is.
pub fn make_folder(directory: &Path) -> Result<(), Fault> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|e| Fault::io(directory.display().to_string(), &e))?;
    sync_folder(directory)?;
    match directory.parent() {
        Some(above) if !above.as_os_str().is_empty() => sync_folder(above),
        Some(_) | None => Ok(()),
    }
}

/// The bytes of a file, or none if there is no such file.
pub fn read_if_there(path: &Path) -> Result<Option<Vec<u8>>, Fault> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(Fault::io(path.display().to_string(), &e)),
    }
}

/// Whether a directory is missing or empty.
#[cfg(feature = "rocksdb")]
pub(crate) fn is_empty(directory: &Path) -> Result<bool, Fault> {
    match fs::read_dir(directory) {
        Ok(mut names) => Ok(names.next().is_none()),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(true),
        Err(e) => Err(Fault::io(directory.display().to_string(), &e)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_folder_is_its_owners_alone_and_one_that_is_there_stays_as_it_is() {
        use std::os::unix::fs::PermissionsExt;
        let above = tempfile::tempdir().unwrap();
        let mode = |directory: &Path| fs::metadata(directory).unwrap().permissions().mode() & 0o777;
        let data = above.path().join("data");
        make_folder(&data.join("state")).unwrap();
        assert_eq!((mode(&data), mode(&data.join("state"))), (0o700, 0o700));
        fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).unwrap();
        make_folder(&data).unwrap();
        assert_eq!(mode(&data), 0o755);
    }

    #[test]
    fn a_file_is_replaced_whole() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("name");
        write_whole(&path, b"one").unwrap();
        write_whole(&path, b"two").unwrap();
        assert_eq!(read_if_there(&path), Ok(Some(b"two".to_vec())));
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1, "no temporary file is left");
    }
}
