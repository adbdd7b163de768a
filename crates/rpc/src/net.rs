//! The network abstraction. Production uses TCP, and tests substitute a network that drops, delays
//! and partitions.

use std::time::Duration;
use std::{fmt, io};

use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::time::sleep;

/// A connection's stream, before TLS.
pub trait Io: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> Io for T {}

/// The stream of any network.
pub type BoxIo = Box<dyn Io>;

/// Opens connections and listeners.
pub trait Net: fmt::Debug + Send + Sync + 'static {
    /// Opens a connection to `addr` (`HOST:PORT`). The caller applies the timeout.
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>>;

    /// Listens on `addr`; port 0 picks a free one.
    fn bind<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>>;
}

/// A source of incoming connections.
pub trait Listener: Send + 'static {
    /// The bound address, with the actual port.
    fn local_addr(&self) -> io::Result<String>;

    /// Returns the next connection and its remote address. The future is safe to cancel.
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxIo, String)>>;
}

/// How long sent data may stay unacknowledged before the connection fails. By default TCP retries
/// for about 15 minutes, and its backoff delays recovery for as long as a partition lasted.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(5);

/// How long a connection is idle before the first keep-alive probe. The remote end may have closed
/// it during a partition, and a caller would otherwise wait in vain for its response.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(2);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);

/// TCP without Nagle's algorithm, because each request is one write that awaits a response.
#[derive(Clone, Copy, Default, Debug)]
pub struct Tcp;

/// Like [`Tcp`], without keep-alive probes. The protocol above it must time out idle connections.
#[derive(Clone, Copy, Debug)]
pub struct QuietTcp;

struct QuietListener(TcpListener);

/// How long an attempt runs before the next address is tried in parallel, as in RFC 8305.
const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Connects to `HOST:PORT`. If the host has several addresses, the first to respond is used,
/// because an IPv6 address may be unreachable.
pub async fn dial(addr: &str) -> io::Result<TcpStream> {
    let mut addresses = lookup_host(addr).await?;
    let mut next = addresses.next();
    let mut attempts = FuturesUnordered::new();
    let mut last_error = io::Error::new(
        io::ErrorKind::NotFound,
        format!("`{addr}` does not resolve to an IP address"),
    );

    loop {
        attempts.extend(next.take().map(TcpStream::connect));
        tokio::select! {
            result = attempts.next() => match result {
                Some(Ok(stream)) => return Ok(stream),
                Some(Err(error)) => last_error = error,
                None => return Err(last_error),
            },
            () = sleep(CONNECTION_ATTEMPT_DELAY) => {}
        }
        next = addresses.next();
    }
}

fn set_up(stream: &TcpStream) -> io::Result<()> {
    let keepalive =
        socket2::TcpKeepalive::new().with_time(KEEPALIVE_IDLE).with_interval(KEEPALIVE_INTERVAL);
    socket2::SockRef::from(stream).set_tcp_keepalive(&keepalive)?;
    set_up_quiet(stream)
}

fn set_up_quiet(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(stream).set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX))?;
    Ok(())
}

impl Net for Tcp {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(async move {
            let stream = dial(addr).await?;
            set_up(&stream)?;
            Ok(Box::new(stream) as BoxIo)
        })
    }

    fn bind<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move { Ok(Box::new(TcpListener::bind(addr).await?) as Box<dyn Listener>) })
    }
}

impl Listener for TcpListener {
    fn local_addr(&self) -> io::Result<String> {
        TcpListener::local_addr(self).map(|addr| addr.to_string())
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxIo, String)>> {
        Box::pin(async move {
            let (stream, from) = TcpListener::accept(self).await?;
            set_up(&stream)?;
            Ok((Box::new(stream) as BoxIo, from.to_string()))
        })
    }
}

impl Net for QuietTcp {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(async move {
            let stream = dial(addr).await?;
            set_up_quiet(&stream)?;
            Ok(Box::new(stream) as BoxIo)
        })
    }

    fn bind<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            let listener = QuietListener(TcpListener::bind(addr).await?);
            Ok(Box::new(listener) as Box<dyn Listener>)
        })
    }
}

impl Listener for QuietListener {
    fn local_addr(&self) -> io::Result<String> {
        Listener::local_addr(&self.0)
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxIo, String)>> {
        Box::pin(async move {
            let (stream, from) = TcpListener::accept(&self.0).await?;
            set_up_quiet(&stream)?;
            Ok((Box::new(stream) as BoxIo, from.to_string()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_address_where_nobody_listens_is_passed_over() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        // `localhost` may have an IPv6 address too.
        assert_eq!(
            dial(&format!("localhost:{port}")).await.unwrap().peer_addr().unwrap().port(),
            port
        );
        drop(listener);
        assert_eq!(
            dial(&format!("127.0.0.1:{port}")).await.unwrap_err().kind(),
            io::ErrorKind::ConnectionRefused
        );
    }
}
