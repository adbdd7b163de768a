//! The names of time zones, and those that people mistake for a region.

use jiff::tz::TimeZoneDatabase;

use crate::name::abbreviate;

/// Abbreviations that people write for a region, with the zone of most of that region. The database
/// has a few of them, but as offsets that ignore daylight saving time.
const REGIONS: [(&[&str], &str); 8] = [
    (&["EST", "EDT", "ET", "Eastern"], "America/New_York"),
    (&["CST", "CDT", "CT", "Central"], "America/Chicago"),
    (&["MST", "MDT", "MT", "Mountain"], "America/Denver"),
    (&["PST", "PDT", "PT", "Pacific"], "America/Los_Angeles"),
    (&["AKST", "AKDT", "Alaska", "Alaskan"], "America/Anchorage"),
    (&["GMT", "GMT0", "GMT+0", "GMT-0", "Greenwich", "BST"], "Europe/London"),
    (&["CEST"], "Europe/Berlin"),
    (&["AEST", "AEDT"], "Australia/Sydney"),
];

/// The bundled database makes every node of a build read a zone in the same way.
pub fn is_time_zone(name: &str) -> bool {
    TimeZoneDatabase::bundled().get(name).is_ok()
}

/// Fails unless a store may get this time zone.
pub fn check_time_zone(name: &str) -> Result<(), String> {
    if is_time_zone(name) {
        return fixed_offset_advice(name).map_or(Ok(()), Err);
    }

    let remedy = match intended_zone(name) {
        Some(zone) => format!("use the zone of the nearest city, probably `{zone}`"),
        None => "use the IANA name of the nearest city, such as `Europe/London`, or a fixed \
                 offset, such as `Etc/GMT+5` for five hours behind UTC"
            .to_owned(),
    };
    Err(format!("unknown time zone `{}`: {remedy}", abbreviate(name)))
}

/// Says what is wrong with a valid name that has a fixed offset, but reads like a region.
pub fn fixed_offset_advice(name: &str) -> Option<String> {
    let (zone, fixed) = intended_zone(name).zip(fixed_offset(name))?;
    Some(format!(
        "time zone `{name}` has no daylight saving time, so local times would be an hour off all \
         summer: use the zone of the nearest city, probably `{zone}`, or `{fixed}` for a fixed \
         offset"
    ))
}

/// The name under which a stored time zone is exported: `Etc/GMT+5` for `EST`.
pub fn explicit_time_zone(name: &str) -> &str {
    fixed_offset(name).unwrap_or(name)
}

fn fixed_offset(name: &str) -> Option<&'static str> {
    match intended_zone(name).filter(|_| is_time_zone(name))? {
        "America/New_York" => Some("Etc/GMT+5"),
        "America/Denver" => Some("Etc/GMT+7"),
        "Europe/London" => Some("Etc/GMT"),
        _other => None,
    }
}

/// The zone that an abbreviation, or a name such as `Pacific Standard Time`, probably means.
fn intended_zone(name: &str) -> Option<&'static str> {
    let name = name.trim().trim_end_matches(" Time").trim_end_matches(" Standard");
    let is_named = |names: &[&str]| names.iter().any(|it| it.eq_ignore_ascii_case(name));
    REGIONS.into_iter().find(|(names, _)| is_named(names)).map(|(_, zone)| zone)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::condition::Date;
    use crate::ids::Tick;

    #[test]
    fn every_abbreviation_is_refused_and_a_valid_one_has_an_equivalent_that_is_accepted() {
        let january = Tick(1_800_000_000_000);
        let july = Tick(1_815_000_000_000);
        for (names, zone) in REGIONS {
            for name in names {
                assert!(check_time_zone(name).is_err_and(|it| it.contains(zone)), "{name}");

                let explicit = explicit_time_zone(name);
                assert_eq!(check_time_zone(explicit).is_ok(), is_time_zone(name), "{name}");
                for time in [january, july] {
                    assert_eq!(Date::with_minute(time, explicit), Date::with_minute(time, name));
                }
            }
        }
    }
}
