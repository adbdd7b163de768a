//! Writes the log to standard error without blocking the threads that log. A write blocks on a pipe
//! that nobody reads, or on a disk that hangs, so a dedicated thread does the writing and lines are
//! dropped while its queue is full.
//!
//! The `tracing-appender` crate does the same, but it prints to standard output if its queue is
//! full when the process exits, and that may be the same blocked pipe.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

/// The capacity of the queue: about one mebibyte, and more lines than a node logs in a burst.
const LINES_MAX: usize = 4_096;
/// How long an exiting process waits for its last lines to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A non-blocking writer that expects one whole line per write. Clones share the queue.
#[derive(Clone)]
pub struct LogWriter {
    queue: SyncSender<Vec<u8>>,
    counts: Arc<Counts>,
    /// Formats the line that reports dropped lines.
    notice: fn(u64) -> String,
}

#[derive(Default)]
struct Counts {
    /// Lines that are in the queue, or being written.
    waiting: Mutex<u64>,
    /// Notified when `waiting` reaches zero.
    written: Condvar,
    /// Lines dropped since the last line that was queued.
    dropped: AtomicU64,
}

impl Counts {
    fn waiting(&self) -> MutexGuard<'_, u64> {
        self.waiting.lock()
    }

    /// Records that a line was written or dropped.
    fn line_done(&self) {
        let mut waiting = self.waiting();
        *waiting -= 1;
        if *waiting == 0 {
            self.written.notify_all();
        }
    }
}

impl LogWriter {
    /// Starts the thread that writes to `output`.
    pub fn start(mut output: impl Write + Send + 'static, notice: fn(u64) -> String) -> Self {
        let (queue, lines) = sync_channel::<Vec<u8>>(LINES_MAX);
        let counts = Arc::new(Counts::default());
        let shared = counts.clone();
        thread::spawn(move || {
            for line in lines {
                // Writes fail once the terminal is closed, which is no reason to exit.
                drop(output.write_all(&line));
                shared.line_done();
            }
        });
        Self { queue, counts, notice }
    }
}

impl Write for LogWriter {
    /// Never blocks on the output and never fails. The next line that is queued reports how many
    /// were dropped before it.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let dropped = self.counts.dropped.swap(0, Ordering::Relaxed);
        let text = match dropped {
            0 => line.to_vec(),
            _ => [(self.notice)(dropped).as_bytes(), line].concat(),
        };
        *self.counts.waiting() += 1;
        if self.queue.try_send(text).is_err() {
            self.counts.line_done();
            self.counts.dropped.fetch_add(dropped + 1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    /// Waits up to `FLUSH_TIMEOUT` for all lines to be written.
    fn flush(&mut self) -> io::Result<()> {
        let mut waiting = self.counts.waiting();
        if self
            .counts
            .written
            .wait_while_for(&mut waiting, |lines| *lines > 0, FLUSH_TIMEOUT)
            .timed_out()
        {
            Err(io::ErrorKind::TimedOut.into())
        } else {
            Ok(())
        }
    }
}

/// The line that reports dropped lines, as text.
pub fn dropped_notice(dropped: u64) -> String {
    format!("log output blocked, lines dropped: {dropped}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, Sender, channel};

    /// Accepts one line, then blocks until the sender of `reads` is dropped.
    struct Output {
        lines: Sender<String>,
        reads: Receiver<()>,
    }

    impl Write for Output {
        fn write(&mut self, line: &[u8]) -> io::Result<usize> {
            self.lines
                .send(String::from_utf8_lossy(line).into_owned())
                .expect("the test receives lines");
            let _dropped = self.reads.recv();
            Ok(line.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn lines_that_nobody_reads_are_dropped_and_counted() {
        let ((lines, written), (reader, reads)) = (channel(), channel());
        let mut log = LogWriter::start(Output { lines, reads }, dropped_notice);
        log.write_all(b"first\n").unwrap();
        assert_eq!(written.recv().unwrap(), "first\n");
        // The writer thread is now blocked.
        for _ in 0..LINES_MAX + 3 {
            log.write_all(b"more\n").unwrap();
        }
        drop(reader);
        assert!(written.iter().take(LINES_MAX).all(|line| line == "more\n"));
        log.write_all(b"last\n").unwrap();
        log.flush().unwrap();
        assert_eq!(
            written.try_iter().collect::<Vec<_>>(),
            ["log output blocked, lines dropped: 3\nlast\n"]
        );
    }
}
