//! The signals that stop a node.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// SIGTERM and SIGINT. They end the process at once until [`Self::listen`] is first called. From
/// then on, a signal is kept until it is received.
#[derive(Default)]
pub(super) struct StopSignals(Option<(Signal, Signal)>);

/// A signal that stops the node.
pub(super) enum StopSignal {
    Terminate,
    Interrupt,
}

impl StopSignals {
    /// Installs the handlers, unless they are installed.
    pub fn listen(&mut self) -> io::Result<()> {
        if self.0.is_none() {
            self.0 = Some((signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?));
        }
        Ok(())
    }

    /// Waits for the next signal.
    pub async fn received(&mut self) -> StopSignal {
        let Some((terminate, interrupt)) = &mut self.0 else { return std::future::pending().await };
        tokio::select! {
            _ = terminate.recv() => StopSignal::Terminate,
            _ = interrupt.recv() => StopSignal::Interrupt,
        }
    }
}
