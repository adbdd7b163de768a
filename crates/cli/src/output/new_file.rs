//! Files that subcommands and the console write. They hold policy, personal data or secrets, so only
//! their owner can read them. One that may replace another gets its name when it is complete: a
//! command that fails leaves what was there.

use std::fs::{self, File, OpenOptions, Permissions, TryLockError};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use crate::exit::CliError;

const OWNER_ONLY: u32 = 0o600;

/// A file on its way.
pub(crate) struct NewFile {
    path: PathBuf,
    /// Its name until it is complete; none where an old file can't be replaced, and is written to.
    part: Option<PathBuf>,
    to: BufWriter<File>,
}

impl NewFile {
    /// Begins a file that will take the place of any other one at the path.
    pub(crate) fn create(path: &Path) -> Result<Self, CliError> {
        // A link goes on pointing to the file.
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let old = match OpenOptions::new().write(true).open(&path) {
            Ok(old) => Some(old),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(failed(&path, &error)),
        };
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let part = PathBuf::from(part);
        match (old, begin(&part)) {
            (_, Err(error)) if error.kind() == ErrorKind::ResourceBusy => {
                Err(failed(&path, &error))
            }
            (None, made) => Ok(Self {
                to: BufWriter::new(made.map_err(|error| failed(&path, &error))?),
                path,
                part: Some(part),
            }),
            (Some(old), Ok(made)) if is_replaceable(&old, &made) => {
                Ok(Self { path, part: Some(part), to: BufWriter::new(made) })
            }
            (Some(old), made) => {
                drop(made.map(|_| fs::remove_file(&part)));
                if old.metadata().is_ok_and(|old| old.is_file()) {
                    lock(&old).and_then(|()| reset(&old)).map_err(|error| failed(&path, &error))?;
                }
                Ok(Self { path, part: None, to: BufWriter::new(old) })
            }
        }
    }

    /// Adds bytes.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<(), CliError> {
        self.to.write_all(bytes).map_err(|error| failed(&self.path, &error))
    }

    /// The file as a writer, whose errors do not name it.
    pub(crate) fn writer(&mut self) -> &mut impl Write {
        &mut self.to
    }

    /// Gives the file its name.
    pub(crate) fn finish(mut self) -> Result<(), CliError> {
        let mut done = self.to.flush();
        if let (Ok(()), Some(part)) = (&done, &self.part) {
            let directory = self
                .path
                .parent()
                .filter(|directory| !directory.as_os_str().is_empty())
                .unwrap_or(Path::new("."));
            done = self
                .to
                .get_ref()
                .sync_all()
                .and_then(|()| fs::rename(part, &self.path))
                .and_then(|()| File::open(directory)?.sync_all());
        }
        if done.is_ok() {
            // From now on the name may be that of another command's file.
            self.part = None;
        }
        done.map_err(|error| failed(&self.path, &error))
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if let Some(part) = &self.part {
            drop(fs::remove_file(part));
        }
    }
}

/// Writes a file that does not exist yet, and leaves none behind on failure.
pub(crate) fn private(path: &Path, content: &(impl AsRef<[u8]> + ?Sized)) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(OWNER_ONLY).open(path)?;
    let written = file.write_all(content.as_ref()).and_then(|()| file.sync_all());
    written.inspect_err(|_| drop(fs::remove_file(path)))
}

/// Like `private`, under the first number after `stem` that no other file has. Returns the name.
pub fn numbered(stem: &str, text: &str) -> Result<String, CliError> {
    let mut number = 1;
    loop {
        let name = format!("{stem}-{number}.txt");
        match private(Path::new(&name), text) {
            Ok(()) => return Ok(name),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(failed(Path::new(&name), &error)),
        }
    }
}

/// The file that a result goes to; none for standard output, which is also called `-`.
pub(crate) fn named(path: Option<&Path>) -> Option<&Path> {
    path.filter(|path| path.as_os_str() != "-")
}

/// Whether a file exists. Unlike [`Path::exists`], this fails if that cannot be determined.
pub(crate) fn exists(path: &Path) -> Result<bool, CliError> {
    path.try_exists().map_err(|error| failed(path, &error))
}

/// Opens an unfinished file for this command alone, and empties it.
fn begin(part: &Path) -> io::Result<File> {
    let file =
        OpenOptions::new().write(true).create(true).truncate(false).mode(OWNER_ONLY).open(part)?;
    lock(&file)?;
    if fs::metadata(part).ok().map(|there| there.ino()) != Some(file.metadata()?.ino()) {
        // Another command has finished or removed this file since it was opened.
        return begin(part);
    }
    reset(&file)?;
    Ok(file)
}

/// Empties a file, and makes it private.
fn reset(file: &File) -> io::Result<()> {
    // Some file systems have no modes, and another user's file is theirs to share.
    drop(file.set_permissions(Permissions::from_mode(OWNER_ONLY)));
    file.set_len(0)
}

/// Fails if another command is writing the file.
fn lock(file: &File) -> io::Result<()> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            Err(io::Error::new(ErrorKind::ResourceBusy, "another command is writing this file"))
        }
        // Some file systems have no locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(()),
    }
}

/// Gives a new file the owner of the old one. False if that can't be done, or if the old one is no
/// plain file, or is mounted by itself: such a file has to be written to.
fn is_replaceable(old: &File, new: &File) -> bool {
    let (Ok(old), Ok(made)) = (old.metadata(), new.metadata()) else { return false };
    let is_owned = (old.uid(), old.gid()) == (made.uid(), made.gid())
        || fchown(new, Some(old.uid()), Some(old.gid())).is_ok();
    old.is_file() && old.dev() == made.dev() && is_owned
}

fn failed(path: &Path, error: &io::Error) -> CliError {
    CliError::Local(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_by_a_private_one_when_that_is_complete() {
        let directory = tempfile::tempdir().expect("a folder");
        let (path, link) = (directory.path().join("audit.jsonl"), directory.path().join("link"));
        fs::write(&path, "old").expect("written");
        fs::set_permissions(&path, Permissions::from_mode(0o644)).expect("set");
        std::os::unix::fs::symlink(&path, &link).expect("linked");
        let read = || fs::read_to_string(&path).expect("there");
        let mut given_up = NewFile::create(&link).expect("begun");
        given_up.write(b"half").expect("written");
        drop(given_up);
        assert_eq!(read(), "old");
        let mut whole = NewFile::create(&link).expect("begun");
        whole.write(b"new").expect("written");
        whole.finish().expect("finished");
        assert_eq!(
            (read(), fs::metadata(&path).expect("there").permissions().mode() & 0o777),
            ("new".to_owned(), 0o600)
        );
        assert!(link.is_symlink());
        assert_eq!(
            fs::read_dir(directory.path()).expect("a folder").count(),
            2,
            "nothing is left over"
        );
        NewFile::create(Path::new("/dev/null")).expect("begun").finish().expect("finished");
    }

    #[test]
    fn a_numbered_file_takes_no_other_ones_place_and_is_its_owners() {
        let directory = tempfile::tempdir().expect("a folder");
        let stem = directory.path().join("screen").display().to_string();
        fs::write(format!("{stem}-1.txt"), "another").expect("written");
        let names = ["one", "two"].map(|text| numbered(&stem, text).expect("written"));
        assert_eq!(names, [2, 3].map(|number| format!("{stem}-{number}.txt")));
        let read = |number: u32| fs::read_to_string(format!("{stem}-{number}.txt")).expect("there");
        assert_eq!([1, 2, 3].map(read), ["another", "one", "two"]);
        assert_eq!(fs::metadata(&names[0]).expect("there").permissions().mode() & 0o777, 0o600);
        assert!(numbered("/nowhere/screen", "").is_err());
    }

    #[test]
    fn two_commands_never_write_one_file() {
        let directory = tempfile::tempdir().expect("a folder");
        let path = directory.path().join("audit.jsonl");
        let mut first = NewFile::create(&path).expect("begun");
        first.write(b"first").expect("written");
        assert!(
            NewFile::create(&path)
                .is_err_and(|error| error.to_string().contains("another command"))
        );
        first.finish().expect("finished");
        assert_eq!(fs::read_to_string(&path).expect("there"), "first");
        NewFile::create(&path).expect("begun").finish().expect("finished");
    }
}
