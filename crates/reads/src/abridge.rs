//! Shortens the reply about a large change, so that it fits into one message. The digest is
//! computed beforehand, so it still covers everything.

use std::collections::BTreeMap;

use bailiwick_policy::impact::{Impact, PeopleRow, counted};
use bailiwick_rpc::api::{PreviewReply, READS_MAX};

/// Maximum size of the rows in which an impact names users and applications and their rights.
/// Further users and applications are only counted.
// limits.md: requests
const PEOPLE_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Maximum number of warnings that a preview lists. The rest are only counted.
// limits.md: requests
const WARNINGS_LISTED: usize = 1_000;

/// The number of rows without examples whose counts are exact. Further counts are rounded up, which
/// bounds the number of rows.
const EXACT_TOTALS: usize = 1_000;

/// Shortens a preview, and adds a warning about what it leaves out.
pub(crate) fn preview(reply: &mut PreviewReply) {
    // A change with more reads is refused. The extra one ensures that it still is, rather than
    // being submitted with only some of them.
    reply.reads.truncate(READS_MAX + 1);

    let unlisted = reply.warnings.len().saturating_sub(WARNINGS_LISTED);
    if unlisted > 0 {
        reply.warnings.truncate(WARNINGS_LISTED);
        reply.warnings.push(format!("and {}", counted(unlisted as u64, "more warning")));
    }

    if impact(&mut reply.impact) {
        let warning = "the impact is too large to list in full: the users and applications shown \
                       as `others` are only counted, and their gains and losses may be rounded up";
        reply.warnings.push(warning.to_owned());
    }
}

/// Replaces the rows about people that do not fit with rows that have only counts, so that a client
/// adds up the whole impact. Returns whether there were any.
pub(crate) fn impact(impact: &mut Impact) -> bool {
    if count_fitting(&impact.people) == impact.people.len() {
        return false;
    }

    // Losses are the last to lose their details.
    impact.people.sort_by_key(|row| row.lost == 0);
    let fitting = count_fitting(&impact.people);
    let rest = impact.people.split_off(fitting);
    impact.people.extend(totals(rest));
    true
}

/// The number of leading rows that fit into [`PEOPLE_BYTES_MAX`].
fn count_fitting(rows: &[PeopleRow]) -> usize {
    let mut bytes = 0;
    for (position, row) in rows.iter().enumerate() {
        bytes += rmp_serde::to_vec_named(row).map_or(PEOPLE_BYTES_MAX, |encoded| encoded.len());
        if bytes > PEOPLE_BYTES_MAX {
            return position;
        }
    }
    rows.len()
}

/// Combines the rows that have the same numbers of gains and losses, without their examples.
fn totals(rows: Vec<PeopleRow>) -> Vec<PeopleRow> {
    let mut subjects = BTreeMap::new();
    for row in rows {
        let mut counts = [row.lost, row.gained];
        if subjects.len() >= EXACT_TOTALS {
            counts = counts.map(round_up);
        }
        *subjects.entry((row.org, row.later, counts)).or_insert(0_u64) += row.subjects;
    }

    let mut totals = Vec::new();
    for ((org, later, [lost, gained]), subjects) in subjects {
        totals.push(PeopleRow {
            subjects,
            examples: Vec::new(),
            gained,
            lost,
            gained_examples: Vec::new(),
            lost_examples: Vec::new(),
            later,
            org,
        });
    }
    totals
}

fn round_up(count: u64) -> u64 {
    if count == 0 { 0 } else { count.next_power_of_two() }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::entitlements::Entitlement;
    use bailiwick_policy::ids::{ObjectId, Revision};
    use bailiwick_rpc::limits::FRAME_BYTES_MAX;

    use super::*;

    fn row(user: u64, lost: u64, gained: u64) -> PeopleRow {
        PeopleRow {
            subjects: 1,
            examples: vec![format!("user:u{user}").into()],
            gained,
            lost,
            gained_examples: vec![Entitlement::everything(); gained.min(3) as usize],
            lost_examples: vec![Entitlement::everything(); lost.min(3) as usize],
            later: false,
            org: None,
        }
    }

    fn reply(people: Vec<PeopleRow>) -> PreviewReply {
        PreviewReply { impact: Impact { people, ..Impact::default() }, ..PreviewReply::default() }
    }

    /// The numbers of subjects, losses and gains, as a client adds them up.
    fn sums(impact: &Impact) -> [u64; 3] {
        let sum = |each: fn(&PeopleRow) -> u64| -> u64 {
            impact.people.iter().map(|row| row.subjects * each(row)).sum()
        };
        [sum(|_| 1), sum(|row| row.lost), sum(|row| row.gained)]
    }

    #[test]
    fn a_preview_within_the_size_limit_is_not_abridged() {
        let people = vec![row(1, 0, 2), row(2, 1, 0)];
        let mut shown = reply(people.clone());
        preview(&mut shown);
        assert_eq!((shown.impact.people, shown.warnings.len()), (people, 0));
    }

    #[test]
    fn a_preview_about_100_000_users_fits_into_a_message_and_counts_them_all() {
        let mut people = Vec::from_iter((0..100_000).map(|user| row(user, 0, 100 + user % 7)));
        people.push(row(100_000, 1, 0));
        let mut shown = reply(people);
        shown.reads = vec![(ObjectId::Cluster, Revision(0)); 100_000];
        shown.warnings = vec!["a warning".to_owned(); WARNINGS_LISTED + 5];
        let whole = sums(&shown.impact);

        preview(&mut shown);

        assert!(rmp_serde::to_vec_named(&shown).unwrap().len() < FRAME_BYTES_MAX / 2);
        assert_eq!(sums(&shown.impact), whole);
        assert_eq!(shown.impact.people[0], row(100_000, 1, 0), "a loss keeps its details");
        assert!(
            shown.impact.lines().iter().any(|line| line.ends_with("others: 100 gained, 0 lost"))
        );
        assert!(shown.reads.len() > READS_MAX, "the change is still refused with these reads");
        assert_eq!(shown.warnings[WARNINGS_LISTED], "and 5 more warnings");
        assert!(shown.warnings[WARNINGS_LISTED + 1].contains("are only counted"));
    }

    #[test]
    fn abridging_rounds_counts_up() {
        let rows = Vec::from_iter((1..=5_000).map(|user| row(user, 0, user)));
        let people = totals(rows);
        assert!(people.len() < EXACT_TOTALS + 10, "{}", people.len());

        let [subjects, lost, gained] = sums(&Impact { people, ..Impact::default() });
        assert_eq!((subjects, lost), (5_000, 0));
        assert!(gained >= 5_000 * 5_001 / 2, "{gained}");
    }
}
