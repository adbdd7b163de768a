//! The signals that stop a node.

use std::io;

use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::signal::unix::SignalKind;

use super::Host;

/// SIGTERM and SIGINT. They end the process at once until [`Self::listen`] is first called. From
/// then on, a signal is kept until it is received.
#[derive(Default)]
pub(crate) struct StopSignals(Option<[BoxStream<'static, ()>; 2]>);

/// A signal that stops the node.
pub(crate) enum StopSignal {
    Terminate,
    Interrupt,
}

impl StopSignals {
    /// Installs the handlers, unless they are installed.
    pub fn listen(&mut self, host: &dyn Host) -> io::Result<()> {
        if self.0.is_none() {
            self.0 = Some([
                host.signal(SignalKind::terminate())?,
                host.signal(SignalKind::interrupt())?,
            ]);
        }
        Ok(())
    }

    /// Waits for the next signal.
    pub async fn received(&mut self) -> StopSignal {
        let Some([terminate, interrupt]) = &mut self.0 else { return std::future::pending().await };
        tokio::select! {
            _ = terminate.next() => StopSignal::Terminate,
            _ = interrupt.next() => StopSignal::Interrupt,
        }
    }
}
