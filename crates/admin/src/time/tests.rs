use bailiwick_policy::moment as released;
use jiff::tz::TimeZone;
use proptest::prelude::*;

use super::*;

/// Saturday, 26 December 2026, 11:00 UTC.
const NOW: Tick = Tick(1_798_282_800_000);

#[test]
fn a_period_includes_its_last_day_or_month() {
    let period = |text| parse_period(text, NOW, None).map(|it| [it.start, it.end].map(moment));
    for (text, start, end) in [
        ("March", "2026-03-01T00", "2026-04-01T00"),
        ("dec 2025", "2025-12-01T00", "2026-01-01T00"),
        ("2026-02..2026-03", "2026-02-01T00", "2026-04-01T00"),
        ("1 March..31 March", "2026-03-01T00", "2026-04-01T00"),
        ("November..February", "2025-11-01T00", "2026-03-01T00"),
        ("20 December..5 January", "2025-12-20T00", "2026-01-06T00"),
        ("2026-03-03", "2026-03-03T00", "2026-03-04T00"),
        ("monday..yesterday", "2026-12-21T00", "2026-12-26T00"),
        ("March Asia/Tokyo", "2026-02-28T15", "2026-03-31T15"),
        ("2h..", "2026-12-26T09", "2026-12-26T11"),
        ("2h..now", "2026-12-26T09", "2026-12-26T11"),
    ] {
        assert_eq!(period(text), Ok([start, end].map(|it| format!("{it}:00:00Z"))), "{text}");
    }
    for text in ["", "..", "2h", "2026-13", "2026-04..2026-03", "2027-01..2027-02", "soon"] {
        assert!(period(text).is_err_and(|error| error.starts_with("invalid period")), "{text}");
    }
}

#[test]
fn a_day_is_found_in_the_given_direction() {
    for (text, future, past) in [
        ("today", "2026-12-26", "2026-12-26"),
        ("Tomorrow", "2026-12-27", "2026-12-27"),
        ("monday", "2026-12-28", "2026-12-21"),
        ("sat", "2027-01-02", "2026-12-19"),
        ("next monday", "2026-12-28", "2026-12-28"),
        ("last Mon", "2026-12-21", "2026-12-21"),
        ("26 March", "2027-03-26", "2026-03-26"),
        ("dec 26th", "2026-12-26", "2026-12-26"),
        ("29 feb", "2028-02-29", "2024-02-29"),
        ("the 31st", "2026-12-31", "2026-10-31"),
        ("March 1, 2030", "2030-03-01", "2030-03-01"),
    ] {
        let found = [parse_ahead(text), parse_past(text)];
        let found = found.map(|spec| moment(spec.unwrap().in_utc(NOW).unwrap()));
        assert_eq!(found, [future, past].map(|date| format!("{date}T00:00:00Z")), "{text}");
    }
    for text in ["", "mo", "next", "30 February", "0 May", "1 May 27", "2h ago", "local"] {
        assert!(parse_ahead(text).is_err(), "{text}");
    }
}

#[test]
fn a_last_day_ends_at_midnight_in_its_time_zone() {
    let store = TimeZone::get("America/Los_Angeles").unwrap();
    for (text, end) in [
        ("2027-06-30 local", "2027-07-01T07:00:00Z"),
        ("2027-06-30[Europe/London]", "2027-06-30T23:00:00Z"),
        ("2027-06-30 UTC", "2027-07-01T00:00:00Z"),
        ("2027-06-30 18:00 local", "2027-07-01T01:00:00Z"),
        ("today local", "2026-12-27T08:00:00Z"),
        ("in 2 hours", "2026-12-26T13:00:00Z"),
        // The clocks skip this midnight.
        ("2027-09-04 America/Santiago", "2027-09-05T04:00:00Z"),
    ] {
        let resolved = parse_until(text).and_then(|spec| spec.resolve(NOW, &store));
        assert_eq!(resolved.map(moment).as_deref(), Ok(end), "{text}");
    }
    assert!(parse_until("friday local").unwrap().in_utc(NOW).is_err());
}

fn stores(zones: &[&str]) -> StoreZones {
    let zones = zones.iter().map(|zone| (*zone).to_owned()).collect();
    (&bailiwick_rpc::api::TimeZonesReply { zones, is_hidden: false }).into()
}

#[test]
fn a_day_needs_a_time_zone_only_where_the_stores_disagree_about_the_future() {
    let end = |zones: &[&str], text| stores(zones).instant(&parse_until(text)?, NOW).map(moment);
    let apart = ["America/Los_Angeles", "Pacific/Auckland"];

    for (zones, text, expected) in [
        (&[][..], "2027-06-30", "2027-07-01T00:00:00Z"),
        (&["Europe/Berlin", "Europe/Paris"][..], "2027-06-30", "2027-06-30T22:00:00Z"),
        (&apart[..], "2020-06-30", "2020-07-01T00:00:00Z"),
        (&apart[..], "9999-12-31", "9999-12-31T23:59:59Z"),
    ] {
        assert_eq!(end(zones, text).as_deref(), Ok(expected), "{text}");
    }
    let refusal = end(&apart, "2027-06-30").unwrap_err();
    assert!(refusal.contains("`2027-06-30 America/Los_Angeles` or `2027-06-30 UTC`"), "{refusal}");
}

proptest! {
    #[test]
    fn released_spellings_keep_their_instants(
        text in "[0-9]{1,3} ?(s|m|h|d|w|mo|y|days)|(19[7-9]|2[01][0-9]|999)[0-9]-(0[1-9]|1[0-2])-[0-3][0-9]([Tt ][0-2][0-9]:[0-5][0-9](:[0-6]0(\\.[0-9]{1,5})?)?(Z|z|[-+][0-2][0-9]:[03]0)?)?"
    ) {
        let pairs = [
            (parse_ahead(&text), released::parse_ahead(&text)),
            (parse_until(&text), released::parse_until(&text)),
            (parse_past(&text), released::parse_past(&text)),
            (parse_past_until(&text), released::parse_past_until(&text)),
        ];
        for (spec, expected) in pairs {
            let Ok(expected) = expected else { continue };
            let spec = spec.unwrap();
            prop_assert_eq!(spec.in_utc(NOW), Ok(expected.from(NOW)));
            prop_assert_eq!(spec.plain(), Some(expected));
        }
    }

    #[test]
    fn any_text_is_parsed_or_refused(text in "[-+0-9:TZ .\\[\\]/é]{0,30}( local)?") {
        if let Err(error) = parse_until(&text) {
            prop_assert!(error.contains(": "));
        }
    }
}
