//! Keeps the last good key sets on disk, in case an issuer is down when the node starts. The files
//! are recreated if they are lost or damaged.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use bailiwick_policy::issuer::PublicKey;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Set;
use super::fetch::Discovery;

/// The keys, by the URL that served them. The preceding release reads this file too.
const KEYS_FILE: &str = "issuer-keys.json";
/// The discovery documents, by their URL.
const DISCOVERY_FILE: &str = "issuer-discovery.json";

type ByUrl<T> = BTreeMap<Arc<str>, T>;

pub(super) fn read(data_dir: &Path) -> io::Result<ByUrl<Set>> {
    let keys: ByUrl<Arc<[PublicKey]>> = read_file(&data_dir.join(KEYS_FILE))?;
    let mut sets: ByUrl<Set> = keys
        .into_iter()
        .map(|(url, keys)| (url, Set { keys: Some(keys), ..Set::default() }))
        .collect();
    for (url, discovery) in read_file::<Discovery>(&data_dir.join(DISCOVERY_FILE))? {
        let keys = sets.get(&discovery.jwks_uri).and_then(|set| set.keys.clone());
        sets.insert(url, Set { keys, discovery: Some(discovery), ..Set::default() });
    }
    Ok(sets)
}

pub(super) fn write(data_dir: &Path, sets: &ByUrl<Set>) -> io::Result<()> {
    // Two URLs can lead to one key set, and then the later fetch counts.
    let mut by_age = Vec::from_iter(sets);
    by_age.sort_by_key(|(_, set)| set.last_success);
    let (mut keys, mut documents) = (ByUrl::new(), ByUrl::new());
    for (url, set) in by_age {
        let Some(own) = &set.keys else { continue };
        let served_at = set.discovery.as_ref().map_or(url, |discovery| &discovery.jwks_uri);
        keys.insert(served_at.clone(), own);
        documents.extend(set.discovery.as_ref().map(|discovery| (url.clone(), discovery)));
    }
    write_file(&data_dir.join(KEYS_FILE), &keys)?;
    write_file(&data_dir.join(DISCOVERY_FILE), &documents)
}

/// A missing file counts as empty.
fn read_file<T: DeserializeOwned>(file: &Path) -> io::Result<ByUrl<T>> {
    match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(ByUrl::new()),
        text => Ok(serde_json::from_slice(&text?)?),
    }
}

fn write_file(file: &Path, content: &impl Serialize) -> io::Result<()> {
    let temporary = file.with_extension("new");
    fs::write(&temporary, serde_json::to_vec(content)?)?;
    fs::rename(&temporary, file)
}
