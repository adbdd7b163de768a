//! Piggybacks commit notifications on the next append while changes arrive in quick succession.
//!
//! Raft announces each commit immediately, in an empty append if it has no entries to send. That
//! costs both nodes time, and the next entries must wait for the reply. The commit of an isolated
//! change is still sent immediately.

use std::time::Duration;

use futures::{Stream, StreamExt};
use tokio::time::{Instant, timeout};

/// How long a commit waits for a message with entries. Timers add up to a millisecond.
const WAIT_MAX: Duration = Duration::from_millis(1);

/// Filters the messages to a follower, dropping each commit-only message that is soon followed by
/// one with entries. Every message must carry all the information of any earlier empty one.
pub fn piggyback<M: Send>(
    messages: impl Stream<Item = M> + Send + Unpin,
    has_entries: fn(&M) -> bool,
) -> impl Stream<Item = M> + Send {
    futures::stream::unfold((messages.fuse(), Pace::Slow), move |(mut messages, pace)| async move {
        let mut message = messages.next().await?;
        if let (false, Pace::Fast) = (has_entries(&message), pace) {
            message = timeout(WAIT_MAX, messages.next()).await.ok().flatten().unwrap_or(message);
        }
        let pace = match pace {
            _any if !has_entries(&message) => Pace::CommitSent(Instant::now()),
            Pace::CommitSent(at) if at.elapsed() <= WAIT_MAX => Pace::Fast,
            Pace::CommitSent(_) => Pace::Slow,
            unchanged => unchanged,
        };
        Some((message, (messages, pace)))
    })
}

/// How soon entries followed the latest commit.
#[derive(Clone, Copy)]
enum Pace {
    /// Soon enough to have carried the commit.
    Fast,
    /// Too late to have carried the commit.
    Slow,
    /// No entries have followed the commit, which was sent at this time.
    CommitSent(Instant),
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep_until;

    use super::*;

    /// Filters messages, each given as a letter and the millisecond of its creation. Upper-case
    /// letters have entries. Returns the remaining messages with the times they were sent.
    async fn send_all(created: &[(char, u64)]) -> Vec<(char, u128)> {
        let started = Instant::now();
        let messages = futures::stream::iter(created).then(|&(name, at)| async move {
            sleep_until(started + Duration::from_millis(at)).await;
            name
        });
        piggyback(messages.boxed(), |name| name.is_uppercase())
            .map(|name| (name, started.elapsed().as_millis()))
            .collect()
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn the_commit_of_an_isolated_change_is_sent_immediately() {
        assert_eq!(
            send_all(&[('A', 0), ('a', 1), ('B', 9), ('b', 10), ('C', 20)]).await,
            [('A', 0), ('a', 1), ('B', 9), ('b', 10), ('C', 20)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn rapid_changes_piggyback_commits_and_the_last_is_sent_soon() {
        let created = [
            ('A', 0),
            ('a', 1),
            ('B', 2),
            ('b', 3),
            ('C', 3),
            ('c', 4),
            ('D', 20),
            ('d', 21),
            ('E', 30),
        ];
        assert_eq!(
            send_all(&created).await,
            [('A', 0), ('a', 1), ('B', 2), ('C', 3), ('c', 5), ('D', 20), ('d', 21), ('E', 30)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_delayed_commit_is_sent_when_the_stream_ends() {
        assert_eq!(send_all(&[('a', 0), ('B', 0), ('b', 1)]).await, [('a', 0), ('B', 0), ('b', 1)]);
    }
}
