//! The names of time zones, and those that people mistake for a region.

use jiff::tz::TimeZoneDatabase;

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

/// The zone that an abbreviation, or a name such as `Pacific Standard Time`, probably means.
pub fn intended_zone(name: &str) -> Option<&'static str> {
    let name = name.trim().trim_end_matches(" Time").trim_end_matches(" Standard");
    let is_named = |names: &[&str]| names.iter().any(|it| it.eq_ignore_ascii_case(name));
    REGIONS.into_iter().find(|(names, _)| is_named(names)).map(|(_, zone)| zone)
}

/// Says what is wrong with a valid name that has a fixed offset, but reads like a region.
pub fn fixed_offset_advice(name: &str) -> Option<String> {
    let remedy = match (intended_zone(name), hours_ahead(name)) {
        (Some(zone), _) => format!("use the zone of the nearest city, probably `{zone}`"),
        (None, Some(hours)) => {
            format!("it is UTC{hours:+}, with the sign reversed; use the zone of the nearest city")
        }
        (None, None) => return None,
    };

    is_time_zone(name).then(|| {
        format!(
            "time zone `{name}` has no daylight saving time, so local times may be an hour off \
             all summer: {remedy}"
        )
    })
}

/// How far a zone such as `Etc/GMT-2` is ahead of UTC.
fn hours_ahead(name: &str) -> Option<i8> {
    let offset: i8 = name.to_ascii_lowercase().strip_prefix("etc/gmt")?.parse().ok()?;
    offset.checked_neg().filter(|hours| *hours != 0)
}
