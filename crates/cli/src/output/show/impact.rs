//! Formats an impact with the most relevant rights first, and the incidental ones folded.

use std::sync::LazyLock;

use bailiwick_policy::catalogue;
use bailiwick_policy::entitlements::{Entitlement, What};
use bailiwick_policy::impact::{Impact, PeopleRow, Relevance, Status, counted};
use bailiwick_policy::platform::Platform;
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::PreviewReply;

/// How many rights of a row are named.
#[derive(Clone, Copy)]
pub enum Listed {
    All,
    /// At most this many, without the incidental ones unless there are no others.
    Relevant(usize),
}

/// Describes what changes for stores, then for people, then at places.
pub(crate) fn lines(impact: &Impact) -> Vec<String> {
    if impact.people.is_empty() {
        return impact.lines();
    }

    let describe = |part: Impact| if part.is_none() { Vec::new() } else { part.lines() };
    let mut lines = describe(Impact { rows: impact.rows.clone(), ..Impact::default() });
    for row in &impact.people {
        lines.extend(people_lines(row, Listed::Relevant(usize::MAX)));
    }
    lines.extend(describe(Impact { places: impact.places.clone(), ..Impact::default() }));
    lines
}

/// Says whether the losses of a preview are in use, as `LossUsage::lines` does.
pub fn usage_lines(reply: &PreviewReply, used_max: usize) -> Vec<(String, Option<Status>)> {
    match &reply.usage {
        Some(usage) => usage.lines(used_max),
        None if reply.impact.takes_access() => {
            let text = "any of the losses may be in use: the node is too old to tell, or the \
                        change is too large";
            vec![(text.to_owned(), Some(Status::MayBeInUse))]
        }
        None => Vec::new(),
    }
}

/// A row's heading, and below it the losses and the gains.
pub fn people_lines(row: &PeopleRow, listed: Listed) -> Vec<String> {
    let mut lines = row.lines();
    lines.truncate(1);

    let ending = if row.subjects == 1 { "s" } else { "" };
    for (verb, examples, count) in
        [("lose", &row.lost_examples, row.lost), ("gain", &row.gained_examples, row.gained)]
    {
        let rights = describe_rights(examples, count, listed);
        lines.extend(rights.iter().map(|right| format!("  {verb}{ending} {right}")));
    }
    lines
}

fn describe_rights(examples: &[Entitlement], count: u64, listed: Listed) -> Vec<String> {
    let mut named = Vec::from_iter(examples);
    named.sort_by_key(|right| relevance(right));

    let mut folded = 0;
    if let Listed::Relevant(most) = listed {
        let relevant = named.partition_point(|right| relevance(right) != Relevance::Incidental);
        if relevant > 0 {
            folded = named.split_off(relevant).len() as u64;
        }
        named.truncate(most);
    }

    let rest = count.saturating_sub(named.len() as u64 + folded);
    let mut texts = Vec::from_iter(named.into_iter().map(describe_right));
    if rest > 0 {
        texts.push(format!("{rest} more"));
    }
    if folded > 0 {
        texts.push(format!("{} (reference data and navigation)", counted(folded, "default")));
    }
    texts
}

fn relevance(right: &Entitlement) -> Relevance {
    static BUILT_IN: LazyLock<Platform> = LazyLock::new(catalogue::authored);
    Relevance::of(right, &BUILT_IN)
}

/// An action arrives as text: `action NAME if TESTS (rule ID)`.
fn describe_right(right: &Entitlement) -> String {
    let text = right.to_string();
    let What::Node(action) = &right.what else { return text };
    let Some((_, rest)) = action.split_once(" if ") else { return text };

    let tests = rest.rsplit_once(" (rule ").map_or(rest, |(tests, _)| tests);
    text.replacen(&format!(" if {tests}"), &format!(": {}", Limit::of_conditions(tests)), 1)
}
