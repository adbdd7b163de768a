//! While changes follow each other closely, a follower learns of a commit from the next message with entries.
//!
//! Raft tells each commit at once, in a message without entries if it has none to send. That takes both nodes' time, and the next entries
//! wait for its answer. A change that comes alone is still told at once.

use std::time::Duration;

use futures::{Stream, StreamExt};
use tokio::time::{Instant, timeout};

/// How long a commit waits for a message with entries. Timers add up to a millisecond.
const WAIT_MAX: Duration = Duration::from_millis(1);

/// A follower's `messages`, without those that tell nothing but a commit and are soon followed by one with entries. Each message must
/// tell all that an earlier one without entries does.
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
            _any if !has_entries(&message) => Pace::CommitTold(Instant::now()),
            Pace::CommitTold(at) if at.elapsed() <= WAIT_MAX => Pace::Fast,
            Pace::CommitTold(_) => Pace::Slow,
            unchanged => unchanged,
        };
        Some((message, (messages, pace)))
    })
}

/// How soon entries have followed the latest commit.
#[derive(Clone, Copy)]
enum Pace {
    /// Soon enough to carry it.
    Fast,
    /// Too late for that.
    Slow,
    /// None have yet. It was told at this time.
    CommitTold(Instant),
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep_until;

    use super::*;

    /// Passes on messages, each named by a letter and made at a millisecond. Capitals have entries. Returns them with the time they were sent.
    async fn sent(made: &[(char, u64)]) -> Vec<(char, u128)> {
        let began = Instant::now();
        let messages = futures::stream::iter(made).then(|&(name, at)| async move {
            sleep_until(began + Duration::from_millis(at)).await;
            name
        });
        piggyback(messages.boxed(), |name| name.is_uppercase())
            .map(|name| (name, began.elapsed().as_millis()))
            .collect()
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn the_commit_of_a_change_that_comes_alone_is_told_at_once() {
        assert_eq!(
            sent(&[('A', 0), ('a', 1), ('B', 9), ('b', 10), ('C', 20)]).await,
            [('A', 0), ('a', 1), ('B', 9), ('b', 10), ('C', 20)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn close_changes_carry_each_others_commits_and_the_last_is_told_soon() {
        let made = [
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
            sent(&made).await,
            [('A', 0), ('a', 1), ('B', 2), ('C', 3), ('c', 5), ('D', 20), ('d', 21), ('E', 30)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_that_waits_is_told_when_the_messages_end() {
        assert_eq!(sent(&[('a', 0), ('B', 0), ('b', 1)]).await, [('a', 0), ('B', 0), ('b', 1)]);
    }
}
