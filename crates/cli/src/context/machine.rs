//! The time zone of the machine that runs the program.

use std::path::Path;

/// The name of this machine's time zone, if it has one. Unit tests are always in UTC.
pub fn machine_zone() -> Option<String> {
    if cfg!(test) {
        return Some("UTC".to_owned());
    }
    zone_of(std::env::var("TZ").ok().as_deref(), Path::new("/etc"))
}

/// Finds the time zone as the C library does: in `TZ`, or else in `localtime` in the directory
/// `etc`. Without either, a machine is in UTC.
fn zone_of(variable: Option<&str>, etc: &Path) -> Option<String> {
    let name_in = |path: &str| path.rsplit_once("zoneinfo/").map(|(_, name)| name.to_owned());
    let localtime = match variable.map(|value| value.strip_prefix(':').unwrap_or(value)) {
        Some("" | "UTC0") => return Some("UTC".to_owned()),
        Some(path) if path.starts_with('/') => Path::new(path).to_owned(),
        Some(name) => return Some(name.to_owned()),
        None => etc.join("localtime"),
    };
    match std::fs::read_link(&localtime) {
        Ok(target) => name_in(target.to_str()?),
        Err(_) if variable.is_some() => name_in(localtime.to_str()?),
        // A copy of a zone's file does not contain its name.
        Err(_) if localtime.exists() => None,
        Err(_) => Some("UTC".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machine_zone_comes_from_tz_or_localtime_and_is_never_guessed() {
        let etc = tempfile::tempdir().unwrap();
        let zone = |variable: Option<&str>| zone_of(variable, etc.path());
        assert_eq!(zone(None).as_deref(), Some("UTC"));
        let localtime = etc.path().join("localtime");
        std::os::unix::fs::symlink("../usr/share/zoneinfo/Europe/Paris", &localtime).unwrap();
        assert_eq!(zone(None).as_deref(), Some("Europe/Paris"));
        for variable in ["Asia/Tokyo", ":Asia/Tokyo", "/nowhere/zoneinfo/Asia/Tokyo"] {
            assert_eq!(zone(Some(variable)).as_deref(), Some("Asia/Tokyo"), "{variable}");
        }
        std::fs::remove_file(&localtime).unwrap();
        std::fs::write(&localtime, "TZif").unwrap();
        assert_eq!(zone(None), None);
    }
}
