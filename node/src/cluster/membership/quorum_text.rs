//! Formats voter counts and quorums for operators. No I/O.

use super::plan::{MembershipState, majority};
use crate::cluster::{Alarm, AlarmKind};

/// `1 voter`, `3 voters`.
pub(super) fn voters(count: usize) -> String {
    if count == 1 { "1 voter".to_owned() } else { format!("{count} voters") }
}

fn failures(count: usize) -> String {
    match count {
        0 => "no failures".to_owned(),
        1 => "1 failure".to_owned(),
        more => format!("{more} failures"),
    }
}

/// How many voters may fail.
fn tolerated(count: usize) -> usize {
    count.saturating_sub(majority(count))
}

/// `3 voters, quorum 2`.
pub(super) fn quorum(count: usize) -> String {
    format!("{}, quorum {}", voters(count), majority(count))
}

/// Describes how a change in the number of voters affects the quorum.
pub(super) fn effect(before: usize, after: usize) -> Vec<String> {
    let old = tolerated(before);
    let new = tolerated(after);
    let tolerates = if old == new {
        format!("tolerates {} (unchanged)", failures(new))
    } else {
        format!("tolerates {} (previously {})", failures(new), failures(old))
    };

    let mut lines = vec![format!("{} → {}; {tolerates}", quorum(before), quorum(after))];
    if after.is_multiple_of(2) {
        lines.push(format!(
            "an even number of voters adds no fault tolerance: {after} voters tolerate {}, the \
             same as {}",
            failures(new),
            after - 1
        ));
    }
    lines
}

/// Describes the quorum of `count` voters, of which some are unreachable. Returns an empty text if
/// there are no voters yet.
pub fn quorum_line(count: usize, unreachable: usize) -> String {
    let mut summary = quorum(count);
    if unreachable > 0 {
        summary += &format!(", {unreachable} unreachable");
    }

    match (count, unreachable, tolerated(count).checked_sub(unreachable)) {
        (0, ..) => String::new(),
        (_, 0, _) => format!("{summary}; tolerates {}", failures(tolerated(count))),
        (_, _, Some(remaining)) => format!("{summary}; tolerates {} now", failures(remaining)),
        (_, _, None) => format!("{summary}: writes are unavailable until quorum is restored"),
    }
}

/// The leader's alarm for unreachable voters.
pub fn quorum_alarm(state: &MembershipState) -> Option<Alarm> {
    let unreachable = state.unreachable_names(&state.voters);
    if unreachable.is_empty() {
        return None;
    }

    let count = state.voters.len();
    let reachable = count - unreachable.len();
    let names = unreachable.join(", ");
    let summary = format!("{} of {} unreachable ({names})", unreachable.len(), voters(count));

    Some(match reachable.checked_sub(majority(count)) {
        None => AlarmKind::QuorumLost.alarm(format!(
            "quorum lost: {summary}; writes are unavailable until quorum is restored"
        )),
        Some(0) => AlarmKind::QuorumAtRisk
            .alarm(format!("quorum at risk: {summary}; one more failure will stop writes")),
        Some(_) => AlarmKind::VoterUnreachable.alarm(summary),
    })
}
