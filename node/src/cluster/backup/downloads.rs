//! The backups that clients are downloading. Each belongs to the credential that started it, so
//! that no other credential can read, confirm or evict it.

use std::time::{Duration, Instant};

use bailiwick_policy::ids::CredentialId;

/// Maximum number of concurrent backup downloads per credential and node. A further one cancels the
/// least recently read.
// limits.md: node
const CREDENTIAL_DOWNLOADS_MAX: usize = 2;
/// Maximum number of concurrent backup downloads per node. Further ones fail with `overloaded`.
///
/// Each holds a file on disk.
// limits.md: node
const OPEN_BACKUPS_MAX: usize = 6;
/// How long an unread download stays open.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

struct Download<T> {
    owner: CredentialId,
    id: String,
    backup: T,
    /// The length of the prefix that has been sent without a gap.
    sent: u64,
    is_confirmed: bool,
    read_at: Instant,
}

/// The node has no room for another download.
#[derive(Debug)]
pub(super) struct Full;

/// The open downloads of backups of type `T`.
pub(super) struct Downloads<T>(Vec<Download<T>>);

impl<T: Clone> Downloads<T> {
    pub fn new() -> Self {
        Self(Vec::new())
    }

    /// Opens a download. Two clients with one credential share the download of the same file.
    pub fn open(&mut self, owner: &CredentialId, id: &str, backup: T) -> Result<(), Full> {
        if let Some(download) = self.find(owner, id) {
            download.is_confirmed = false;
            return Ok(());
        }

        self.make_room(owner)?;
        self.0.push(Download {
            owner: owner.clone(),
            id: id.to_owned(),
            backup,
            sent: 0,
            is_confirmed: false,
            read_at: Instant::now(),
        });
        Ok(())
    }

    /// Returns the backup of an open download.
    pub fn get(&mut self, owner: &CredentialId, id: &str) -> Option<T> {
        self.find(owner, id).map(|download| download.backup.clone())
    }

    /// Records that `length` bytes from `offset` have been sent.
    pub fn record_sent(&mut self, owner: &CredentialId, id: &str, offset: u64, length: u64) {
        if let Some(download) = self.find(owner, id).filter(|download| offset <= download.sent) {
            download.sent = download.sent.max(offset.saturating_add(length));
        }
    }

    /// Accepts a client's confirmation, if all `total` bytes have been sent to it.
    pub fn confirm(&mut self, owner: &CredentialId, id: &str, total: u64) -> bool {
        self.find(owner, id).is_some_and(|download| {
            download.is_confirmed = download.sent >= total;
            download.is_confirmed
        })
    }

    /// Closes the downloads that their clients have finished or abandoned.
    pub fn expire_idle(&mut self) {
        self.0.retain(|download| download.read_at.elapsed() < IDLE_TIMEOUT);
    }

    /// Evicts one download if a limit is reached: a confirmed one if possible, and the least
    /// recently read among equals. Another credential's download is evicted only if it is
    /// confirmed, and only if `owner` is below its own limit.
    fn make_room(&mut self, owner: &CredentialId) -> Result<(), Full> {
        self.0.sort_by_key(|download| (!download.is_confirmed, download.read_at));
        let owned = self.0.iter().filter(|download| download.owner == *owner).count();
        let is_below_own_limit = owned < CREDENTIAL_DOWNLOADS_MAX;
        if is_below_own_limit && self.0.len() < OPEN_BACKUPS_MAX {
            return Ok(());
        }

        let evicted = self.0.iter().position(|download| {
            download.owner == *owner || (download.is_confirmed && is_below_own_limit)
        });
        self.0.remove(evicted.ok_or(Full)?);
        Ok(())
    }

    /// Finds a download, and resets its idle time.
    fn find(&mut self, owner: &CredentialId, id: &str) -> Option<&mut Download<T>> {
        let download = self.0.iter_mut().find(|open| open.owner == *owner && open.id == id)?;
        download.read_at = Instant::now();
        Some(download)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn credential(id: &str) -> CredentialId {
        id.parse().unwrap()
    }

    #[test]
    fn a_credential_cannot_read_confirm_or_evict_anothers_download() {
        let (mut downloads, nightly, other) =
            (Downloads::new(), credential("nightly"), credential("other"));
        downloads.open(&nightly, "a", 1).unwrap();
        downloads.record_sent(&nightly, "a", 0, 10);
        assert_eq!(downloads.get(&other, "a"), None);
        assert!(!downloads.confirm(&other, "a", 10));
        for number in 0..20 {
            downloads.open(&other, &number.to_string(), 2).unwrap();
        }
        assert_eq!(downloads.get(&nightly, "a"), Some(1));
        assert_eq!(downloads.0.len(), 1 + CREDENTIAL_DOWNLOADS_MAX);
    }

    #[test]
    fn a_full_node_evicts_only_a_confirmed_download() {
        let mut downloads = Downloads::new();
        for number in 0..OPEN_BACKUPS_MAX {
            downloads.open(&credential(&format!("c{number}")), "a", ()).unwrap();
        }
        assert!(downloads.open(&credential("late"), "a", ()).is_err());
        assert!(downloads.confirm(&credential("c3"), "a", 0));
        downloads.open(&credential("late"), "a", ()).unwrap();
        assert_eq!(downloads.get(&credential("c3"), "a"), None);
    }

    #[test]
    fn a_confirmation_needs_every_byte_to_have_been_sent() {
        let (mut downloads, owner) = (Downloads::new(), credential("nightly"));
        downloads.open(&owner, "a", ()).unwrap();
        downloads.record_sent(&owner, "a", 0, 4);
        downloads.record_sent(&owner, "a", 8, 2);
        assert!(!downloads.confirm(&owner, "a", 10), "bytes 4 to 7 were skipped");
        downloads.record_sent(&owner, "a", 4, 6);
        assert!(downloads.confirm(&owner, "a", 10));
    }
}
