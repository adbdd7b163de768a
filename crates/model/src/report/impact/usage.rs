//! Whether what a change takes away is in use. It is no part of an impact, because it changes with
//! every call and a digest must not.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{EndpointId, Tick};
use crate::report::calls::{Coverage, ago};
use crate::report::wording::{among, counted};

/// The losses of a change, with what the nodes have recorded of their use.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LossUsage {
    /// In the order of [`Evidence`], and then the most widely used first.
    pub losses: Vec<Loss>,
    /// What the records cover and what they do not, as clauses.
    pub caveats: Vec<String>,
    /// When the records were read.
    pub now: Tick,
}

/// Some endpoints of one resource and level, a grant, or the rights of some subjects.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Loss {
    /// Its name, such as `OTP Write`.
    pub what: String,
    pub evidence: Evidence,
    /// The last recorded use, to the minute.
    pub last: Option<Tick>,
    /// The start of the period in which a use would have been recorded.
    pub since: Tick,
    /// Number of the losing stores, users or applications that used it. Zero for a grant.
    pub subjects: u64,
    /// Some of them, as `type:id`.
    pub examples: Vec<Arc<str>>,
    /// Whether the subjects are stores.
    pub by_stores: bool,
    /// Number of endpoints. Zero for other rights.
    pub endpoints: u64,
    /// Some of them.
    pub endpoint_examples: Vec<EndpointId>,
}

/// What the records say about a loss, the strongest evidence of use first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Evidence {
    /// It was used by those who lose it.
    Used,
    /// The calls were recorded under a template that is or was edited or split. Records have no
    /// paths, so some of those calls may stay permitted.
    OtherTemplate,
    /// It was used, but is lost only in part: at some tills of a store, at some places, or later.
    PartlyLost,
    /// The subjects were active, but no record says which of their rights they used.
    Active,
    /// No use is recorded, and the records are complete.
    NotUsed,
    /// No use is recorded, but the records have gaps. A newer node's evidence counts as this too.
    #[default]
    #[serde(other)]
    Incomplete,
}

/// The conclusion from some [`Evidence`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    InUse,
    MayBeInUse,
    Unused,
}

impl Evidence {
    /// The evidence if no use is recorded.
    pub fn of_absence(coverage: &Coverage) -> Self {
        if coverage.is_complete() { Self::NotUsed } else { Self::Incomplete }
    }

    pub fn status(self) -> Status {
        match self {
            Self::Used => Status::InUse,
            Self::OtherTemplate | Self::PartlyLost | Self::Active | Self::Incomplete => {
                Status::MayBeInUse
            }
            Self::NotUsed => Status::Unused,
        }
    }
}

impl LossUsage {
    /// Whether a recorded use of the very thing that is taken away may stop working.
    pub fn needs_confirmation(&self) -> bool {
        self.losses.iter().any(|loss| loss.evidence < Evidence::Active)
    }

    /// A line for each of at most `used_max` losses with a recorded use, then the other losses in a
    /// few lines, and last the caveats, which have no status.
    pub fn lines(&self, used_max: usize) -> Vec<(String, Option<Status>)> {
        let (used, others): (Vec<&Loss>, Vec<&Loss>) =
            self.losses.iter().partition(|loss| loss.last.is_some());

        let mut lines = Vec::new();
        for loss in used.iter().take(used_max) {
            lines.push((loss.describe(self.now), Some(loss.evidence.status())));
        }
        if let Some(unlisted @ [first, ..]) = used.get(used_max..) {
            let text = format!("also, or possibly, in use: {}", names(unlisted, &[]));
            lines.push((text, Some(first.evidence.status())));
        }

        let (mut unused, unknown): (Vec<&Loss>, Vec<&Loss>) =
            others.into_iter().partition(|loss| loss.evidence == Evidence::NotUsed);
        if !unknown.is_empty() {
            let text = format!("no use recorded, but may be in use: {}", names(&unknown, &used));
            lines.push((text, Some(Status::MayBeInUse)));
        }

        // What is too new for the longest period is named apart, with the period of the newest.
        unused.sort_by_key(|loss| loss.since);
        let longest = unused.first().map(|loss| self.period(loss));
        let older = unused.partition_point(|loss| Some(self.period(loss)) == longest);
        for alike in <[_; 2]>::from(unused.split_at(older)) {
            let Some(newest) = alike.last() else { continue };
            let text = format!("unused for {}: {}", self.period(newest), names(alike, &used));
            lines.push((text, Some(Status::Unused)));
        }

        lines.extend((!self.caveats.is_empty()).then(|| (self.caveats.join("; "), None)));
        lines
    }

    fn period(&self, loss: &Loss) -> String {
        Coverage { since: loss.since, gaps: Vec::new() }.period(self.now)
    }
}

/// Names some losses. One that has the name of a `used` loss is the rest of that.
fn names(losses: &[&Loss], used: &[&Loss]) -> String {
    let name = |loss: &&Loss| {
        let is_rest = used.iter().any(|other| other.what == loss.what);
        format!("{}{}", if is_rest { "the rest of " } else { "" }, loss.what)
    };
    among(&Vec::from_iter(losses.iter().map(name)), losses.len() as u64)
}

impl Loss {
    /// `OTP Write: called 2 min ago, by 212 of these stores (POST /v2/otp)`.
    fn describe(&self, now: Tick) -> String {
        let what = &self.what;
        let verb = if self.endpoints > 0 { "called" } else { "used" };
        let when = ago(self.last.unwrap_or(self.since), now);
        let who = among(&self.examples, self.subjects);

        let mut usage = match self.subjects {
            0 => format!("{verb} {when}"),
            count @ 2.. if self.by_stores => format!("{verb} {when}, by {count} of these stores"),
            _named => format!("{verb} {when}, by {who}"),
        };
        match (self.endpoints, self.endpoint_examples.as_slice()) {
            (0, _) => {}
            (1, [only]) => usage += &format!(" ({only})"),
            (count, _) => usage += &format!(" ({})", counted(count, "endpoint")),
        }

        match self.evidence {
            Evidence::Used => format!("{what}: {usage}"),
            Evidence::OtherTemplate => {
                format!("{what} may be in use: {usage}, under a template that is edited or split")
            }
            Evidence::PartlyLost => {
                format!("{what} may be in use: {usage}, but lost partly or later")
            }
            Evidence::Active => format!("{what} may be in use: {who} last active {when}"),
            Evidence::NotUsed | Evidence::Incomplete => format!("{what} may be in use: {usage}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit_retention::DAY_MS;

    const NOW: Tick = Tick(100 * DAY_MS);

    fn unused(what: &str, days: u64) -> Loss {
        let since = Tick(NOW.0 - days * DAY_MS);
        Loss { what: what.to_owned(), evidence: Evidence::NotUsed, since, ..Loss::default() }
    }

    fn called(what: &str, subjects: u64) -> Loss {
        Loss {
            evidence: Evidence::Used,
            last: Some(Tick(NOW.0 - 130_000)),
            subjects,
            examples: vec!["store:deal".into()],
            by_stores: true,
            endpoints: 1,
            endpoint_examples: vec!["POST /otp".parse().unwrap()],
            ..unused(what, 30)
        }
    }

    #[test]
    fn losses_in_use_are_listed_and_the_others_are_folded_by_their_period() {
        let losses = vec![
            called("OTP Write", 212),
            called("Card Write", 1),
            called("Coupon Write", 1),
            unused("Gift Read", 3),
            unused("OTP Write", 30),
            unused("Store Read", 30),
        ];
        let usage = LossUsage { losses, caveats: vec!["one".into(), "two".into()], now: NOW };

        assert_eq!(
            Vec::from_iter(usage.lines(2).into_iter().map(|(line, _)| line)),
            [
                "OTP Write: called 2 min ago, by 212 of these stores (POST /otp)",
                "Card Write: called 2 min ago, by store:deal (POST /otp)",
                "also, or possibly, in use: Coupon Write",
                "unused for the last 30 days: the rest of OTP Write, Store Read",
                "unused for the last 3 days: Gift Read",
                "one; two",
            ]
        );
    }

    #[test]
    fn the_evidence_of_a_newer_node_is_not_taken_for_unused() {
        let loss: Loss = serde_json::from_str(r#"{"evidence": "new"}"#).unwrap();
        assert_eq!(loss.evidence.status(), Status::MayBeInUse);
    }
}
