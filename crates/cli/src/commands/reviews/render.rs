//! The text form of access reviews.

use bailiwick_admin::results::reviews::{
    ReviewList, ReviewProgress, ReviewRecord, ReviewReport, ReviewRight, ReviewShare,
};
use bailiwick_policy::impact::counted;

use super::{ReviewExport, ReviewView};
use crate::args::Breakdown;
use crate::output::render::{Block, Render, Text};

const RIGHT_COLUMNS: [&str; 8] =
    ["user", "right", "places", "until", "last use", "decision", "by", "note"];

impl Render for ReviewList {
    fn render(&self, text: &mut Text) {
        if self.reviews.is_empty() {
            return text.note("no reviews: open one with `bailiwick review create`");
        }
        let row = |review: &ReviewRecord| {
            let fields = &review.fields;
            let mut row = vec![fields.id.clone(), fields.place.clone(), fields.status.to_owned()];
            row.extend(figures(review.progress));
            row.push(fields.due.map(|due| due.to_string()).unwrap_or_default());
            row
        };
        let header = ["id", "place", "status", "users", "confirmed", "revoked", "undecided", "due"];
        text.table(&header, self.reviews.iter().map(row));
    }
}

impl Render for ReviewView {
    fn render(&self, text: &mut Text) {
        let report = &self.report;
        text.lines(report.review.iter().flat_map(heading));
        match self.by {
            Some(Breakdown::Manager) => render_shares("manager", &report.managers, text),
            Some(Breakdown::Place) => render_shares("place", &report.places, text),
            None => render_rights(report, text),
        }
        if report.visible_only {
            text.note("you see only the users whom you manage");
        }
    }
}

impl Render for ReviewExport {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Printed { csv, report } => {
                text.blocks.push(Block::Raw(csv.clone()));
                caveats(report).into_iter().for_each(|caveat| text.note(caveat));
            }
            Self::Saved { file, rights, report } => {
                let rights = counted(*rights as u64, "right");
                let mut parts = vec![format!("wrote {rights} to {}", file.display())];
                parts.extend(caveats(report).into_iter().map(str::to_owned));
                text.note(parts.join("; "));
            }
        }
    }
}

/// What the last uses in a report are based on.
pub(super) fn usage_note(report: &ReviewReport) -> Option<String> {
    let since = report.usage_since?;
    Some(if report.has_usage_gaps {
        "usage data is incomplete, so no right counts as unused: see `bailiwick audit usage`"
            .to_owned()
    } else {
        format!("usage has been observed since {since}: earlier uses are unknown")
    })
}

fn heading(review: &ReviewRecord) -> Vec<String> {
    let (fields, progress) = (&review.fields, review.progress);
    let mut lines = vec![
        format!("review    {}", fields.name),
        format!("place     {}", fields.place),
        format!("opened    {} by {}", review.opened_at, review.opened_by),
    ];
    lines.extend(fields.due.map(|due| format!("due       {due}")));
    let closing = review.closed_at.zip(review.closed_by.as_ref());
    lines.extend(closing.map(|(at, by)| format!("closed    {at} by {by}")));
    lines.push(format!(
        "progress  {} of {}: {} confirmed, {} revoked, {} undecided",
        counted(progress.rights, "right"),
        counted(progress.users, "user"),
        progress.confirmed,
        progress.revoked,
        progress.undecided
    ));
    lines
}

fn figures(progress: ReviewProgress) -> [String; 4] {
    [progress.users, progress.confirmed, progress.revoked, progress.undecided]
        .map(|n| n.to_string())
}

fn render_shares(title: &str, shares: &[ReviewShare], text: &mut Text) {
    if shares.is_empty() {
        return text.note(
            "no results: only an open review is broken down, and by manager only for owners",
        );
    }
    let row = |share: &ReviewShare| {
        Vec::from_iter([share.id.clone()].into_iter().chain(figures(share.progress)))
    };
    text.table(&[title, "users", "confirmed", "revoked", "undecided"], shares.iter().map(row));
}

/// Adds the table, without the columns that are empty in every row.
fn render_rights(report: &ReviewReport, text: &mut Text) {
    let rows: Vec<[String; 8]> = report.rights.iter().map(cells).collect();
    if rows.is_empty() {
        text.note("no results");
    } else {
        let is_used =
            |at: &usize| rows.iter().any(|row| row.get(*at).is_some_and(|cell| !cell.is_empty()));
        let used: Vec<usize> = (0..RIGHT_COLUMNS.len()).filter(is_used).collect();
        let header: Vec<&str> =
            used.iter().filter_map(|at| RIGHT_COLUMNS.get(*at).copied()).collect();
        let select =
            |row: &[String; 8]| used.iter().filter_map(|at| row.get(*at).cloned()).collect();
        text.table(&header, rows.iter().map(select));
    }
    if report.more {
        text.note("more rows are available: raise or omit --limit");
    }
    if let Some(note) = usage_note(report) {
        text.note(note);
    }
}

fn cells(right: &ReviewRight) -> [String; 8] {
    let notes = [right.note.as_deref(), right.comment.as_deref(), Some(&*right.details)];
    let notes: Vec<&str> = notes.into_iter().flatten().filter(|note| !note.is_empty()).collect();
    [
        right.user.clone(),
        right.right.clone(),
        right.describe_places(),
        right.until.map(|until| until.to_string()).unwrap_or_default(),
        right.describe_last_use(),
        right.decision.to_owned(),
        right.decided_by.as_deref().unwrap_or_default().to_owned(),
        notes.join("; "),
    ]
}

fn caveats(report: &ReviewReport) -> Vec<&'static str> {
    let is_closed = report.review.as_ref().is_some_and(|review| review.closed_at.is_some());
    let all = [
        (!is_closed, "the review is not closed, so the report is not final"),
        (report.visible_only, "it has only the users whom you manage"),
    ];
    all.into_iter().filter_map(|(applies, caveat)| applies.then_some(caveat)).collect()
}
