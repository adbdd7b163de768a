//! The RPC server: accepts connections, authenticates them, and passes them to a [`Handler`].
//!
//! Handshakes, connections and the requests on each connection are all limited. Each connection has
//! one task, which runs its handshake, and keeps reading while it serves requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{fmt, io};

use bailiwick_model::version::RULES;
use futures::StreamExt;
use futures::future::{BoxFuture, ready};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tarpc::Response;
use tarpc::server::{BaseChannel, Channel, Serve};
use tokio::io::AsyncWriteExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use tokio_rustls::{TlsAcceptor, TlsStream};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::accept::{self, GaugeGuard, Stats, accept_connections};
use crate::cluster_id::ClusterId;
use crate::compatibility::PeerVersions;
use crate::limits::{HANDSHAKE_TIMEOUT, PREFACE_TIMEOUT};
use crate::net::{BoxIo, Listener};
use crate::preface::{self, Accepted, ClientHello, MAGIC, Refusal, RefusalCode, ServerHello};
use crate::renewal::end;
use crate::tls::ServerTls;
use crate::transport::{MessageMemory, ResponseEncoder, SecureIo, ServerTransport};

/// Limits of one server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum number of admitted connections. A further client is told to try another node.
    pub connections_max: usize,
    /// The maximum number of connections in the TLS handshake or the preface. A further connection
    /// evicts one of them.
    pub handshakes_max: usize,
    /// The limit on requests in flight that is announced to each client. The server allows twice as
    /// many, because a client forgets an abandoned request sooner than the server does.
    pub in_flight_max: usize,
    /// The timeout for the TLS handshake.
    pub handshake_timeout: Duration,
    /// The timeout for the preface, which follows the TLS handshake.
    pub preface_timeout: Duration,
    /// How long a connection may be idle in both directions. Must be longer than a long poll.
    pub idle_max: Duration,
    /// How long requests in flight may continue after shutdown begins.
    pub grace: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections_max: 1_024,
            handshakes_max: 256,
            in_flight_max: 256,
            handshake_timeout: HANDSHAKE_TIMEOUT,
            preface_timeout: PREFACE_TIMEOUT,
            idle_max: Duration::from_secs(600),
            grace: Duration::from_secs(5),
        }
    }
}

/// How a node identifies itself in the preface.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeName {
    /// The node ID.
    pub node: u64,
    /// The cluster's name.
    pub cluster: String,
    /// The program's version.
    pub version: String,
    /// The ID of the node's data directory. Empty on the client listener.
    pub folder: String,
}

/// Admits and serves connections. `I` is the client's identity, from [`ServerTls`].
pub trait Handler<I>: Send + Sync + 'static {
    /// The state that [`Self::admit`] passes to [`Self::serve`], such as a reservation.
    type Admitted: Send;

    /// The services of this server.
    fn services(&self) -> &[&'static str];

    /// The cluster versions to state in the preface. Only the peer listener has them.
    fn versions(&self) -> Option<PeerVersions> {
        None
    }

    /// The identity of the node's cluster, if the node has a state.
    fn cluster_id(&self) -> Option<ClusterId> {
        None
    }

    /// The value of [`Accepted::stale_after_ms`].
    fn stale_after_ms(&self) -> Option<u64> {
        None
    }

    /// Decides whether the client may use the service in `hello`, which exists. This is called once
    /// for each connection, so anything that can change, such as revocation, must also be checked
    /// for each request.
    fn admit(&self, hello: &ClientHello, who: &I) -> Result<Self::Admitted, Refusal>;

    /// Serves the connection until it closes, by calling [`Connection::run`] with its service.
    fn serve(&self, connection: Connection<I>, admitted: Self::Admitted) -> BoxFuture<'static, ()>;
}

fn increment(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}

/// An admitted connection.
pub struct Connection<I> {
    /// The client's preface. Its service is one of the handler's.
    pub hello: ClientHello,
    /// The client's identity.
    pub who: I,
    /// The negotiated protocol version.
    pub protocol: u16,
    /// The remote address, as `HOST:PORT`.
    pub from: String,
    /// The memory budgets for messages. `None` means unlimited.
    pub memory: Option<MessageMemory>,
    /// Called for each request that is read. If it returns true, the task yields before it serves
    /// the request or reads another.
    pub should_yield: Option<Arc<dyn Fn() -> bool + Send + Sync>>,
    /// Cancelling this stops the reading of requests, and starts the grace period for those in
    /// flight. The server's shutdown cancels it too.
    pub stop: CancellationToken,
    io: SecureIo,
    limits: Limits,
}

impl<I> Connection<I> {
    /// When the client's certificate expires, if it presented one, in seconds since the Unix epoch.
    pub fn certificate_ends(&self) -> Option<u64> {
        end(self.io.get_ref().1.peer_certificates()?.first()?)
    }
}

impl<I: fmt::Debug> fmt::Debug for Connection<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("service", &self.hello.service)
            .field("who", &self.who)
            .field("from", &self.from)
            .finish_non_exhaustive()
    }
}

impl<I> Connection<I> {
    /// Serves requests on this task until the connection closes, or the grace period after `stop`
    /// ends. A handler is dropped if its deadline passes or its caller cancels it.
    pub async fn run<S>(self, serve: S)
    where
        S: Serve + Clone,
        S::Req: DeserializeOwned + Send + 'static,
        S::Resp: Serialize,
    {
        let Self { hello, from, io, limits, stop, memory, should_yield, .. } = self;
        let encoder =
            ResponseEncoder { memory: memory.clone(), compresses: hello.reads_compressed };
        let transport = ServerTransport::<S::Req>::new(io, stop.clone(), limits.idle_max, memory);

        let request_limit = limits.in_flight_max.saturating_mul(2).max(1);
        // The buffer holds a response for every request in flight, so no handler waits for
        // another's response to be written.
        let config = tarpc::server::Config { pending_response_buffer: request_limit };
        let requests =
            BaseChannel::new(config, transport).max_concurrent_requests(request_limit).requests();

        let readable = requests
            .take_while(|request| {
                if let Err(error) = request {
                    debug!(
                        service = hello.service,
                        from,
                        %error,
                        cause = source_of(error),
                        "connection lost"
                    );
                }
                ready(request.is_ok())
            })
            .filter_map(|request| ready(request.ok()))
            .then(move |request| yield_if(should_yield.as_ref().is_some_and(|ask| ask()), request));

        // The channel enforces the limit by refusing requests. A limit here would stop polling the
        // stream, which would then neither write responses nor notice cancellations.
        let work = readable.for_each_concurrent(None, |request| {
            let request_id = request.get().id;
            let serve = serve.clone();
            let encoder = &encoder;
            request.execute(tarpc::server::serve(async move |context, message| {
                let message = serve.serve(context, message).await;
                encoder.encode(&Response { request_id, message })
            }))
        });

        let grace_expired = async {
            stop.cancelled().await;
            sleep(limits.grace).await;
        };
        tokio::select! {
            () = work => {}
            () = grace_expired => debug!(
                service = hello.service,
                from,
                "connection closed: shutdown grace period expired"
            ),
        }
    }
}

async fn yield_if<T>(should_yield: bool, request: T) -> T {
    if should_yield {
        yield_now().await;
    }
    request
}

fn source_of(error: &dyn std::error::Error) -> String {
    error.source().map(ToString::to_string).unwrap_or_default()
}

/// Serves connections until `stop` is cancelled, then waits until they have closed or their grace
/// period has ended.
pub async fn serve_connections<T, H>(
    listener: Box<dyn Listener>,
    tls: Arc<T>,
    limits: Limits,
    name: NodeName,
    handler: Arc<H>,
    stats: Arc<Stats>,
    stop: CancellationToken,
) where
    T: ServerTls,
    H: Handler<T::Identity>,
{
    let server = Arc::new(Server {
        tls,
        name,
        handler,
        stats,
        connections: Arc::new(Semaphore::new(limits.connections_max.min(Semaphore::MAX_PERMITS))),
        limits,
        stop: stop.clone(),
    });

    let pending_max = server.limits.handshakes_max;
    let stats = server.stats.clone();
    accept_connections(listener, pending_max, stats, stop, |accepted| {
        server.clone().serve(accepted)
    })
    .await;
}

struct Server<T, H> {
    tls: Arc<T>,
    name: NodeName,
    handler: Arc<H>,
    stats: Arc<Stats>,
    connections: Arc<Semaphore>,
    limits: Limits,
    stop: CancellationToken,
}

/// An admitted connection, its handler's state, and its permit under the connection limit.
type Admission<I, A> = (Connection<I>, A, OwnedSemaphorePermit);

impl<T, H> Server<T, H>
where
    T: ServerTls,
    H: Handler<T::Identity>,
{
    /// Runs a connection from its handshake until it closes.
    async fn serve(self: Arc<Self>, accept::Accepted { io, from, pending }: accept::Accepted) {
        let result = tokio::select! {
            result = self.handshake(io, from.clone()) => result,
            () = self.stop.cancelled() => Err(io::Error::other("the node is shutting down")),
        };
        drop(pending);

        let (connection, admitted, permit) = match result {
            Ok(Some(admission)) => admission,
            Ok(None) => return,
            Err(error) => {
                increment(&self.stats.failed_total);
                debug!(from, %error, "connection handshake failed");
                return;
            }
        };

        increment(&self.stats.accepted_total);
        let _open = GaugeGuard::new(&self.stats.connections);
        debug!(
            service = connection.hello.service,
            client = connection.hello.client_name(),
            from,
            who = ?connection.who,
            "connection accepted"
        );
        self.handler.serve(connection, admitted).await;

        drop(permit);
    }

    /// Runs the TLS handshake and the preface. Returns `None` if the client was refused.
    async fn handshake(
        &self,
        io: BoxIo,
        from: String,
    ) -> io::Result<Option<Admission<T::Identity, H::Admitted>>> {
        let timed_out = |what: &str| io::Error::new(io::ErrorKind::TimedOut, what.to_owned());

        let handshake = TlsAcceptor::from(self.tls.server_config()).accept(io);
        let handshake = self.stats.auth_log.observe_handshake(&from, handshake);
        let handshaken = timeout(self.limits.handshake_timeout, handshake)
            .await
            .map_err(|_| timed_out("TLS handshake timed out"))?;
        let io = TlsStream::from(handshaken?);

        timeout(self.limits.preface_timeout, self.preface(io, from))
            .await
            .map_err(|_| timed_out("protocol handshake timed out"))?
    }

    async fn preface(
        &self,
        mut io: SecureIo,
        from: String,
    ) -> io::Result<Option<Admission<T::Identity, H::Admitted>>> {
        let hello = match preface::receive::<ClientHello>(&mut io).await {
            Ok(hello) => hello,
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                let refusal = Refusal::new(RefusalCode::PREFACE, error.to_string());
                self.refuse(&mut io, &from, refusal).await?;
                return Ok(None);
            }
            Err(error) => return Err(error),
        };

        let admission = self.admit(&io, &hello).inspect_err(|refusal| {
            let chain = io.get_ref().1.peer_certificates();
            self.stats.auth_log.record_refusal(&from, chain, &hello, refusal);
        });
        let (protocol, who, admitted, permit) = match admission {
            Ok(admission) => admission,
            Err(refusal) => {
                self.refuse(&mut io, &from, refusal).await?;
                return Ok(None);
            }
        };

        preface::send(&mut io, &ServerHello::Accepted(self.accepted(protocol))).await?;
        let connection = Connection {
            hello,
            who,
            protocol,
            from,
            memory: None,
            should_yield: None,
            stop: self.stop.child_token(),
            io,
            limits: self.limits.clone(),
        };
        Ok(Some((connection, admitted, permit)))
    }

    /// Sends a refusal to the client, and closes the connection.
    async fn refuse(&self, io: &mut SecureIo, from: &str, refusal: Refusal) -> io::Result<()> {
        increment(&self.stats.refused_total);
        // Anyone can cause a refusal, so those that need attention are logged at a limited rate: by
        // the authentication log, or for an incompatible peer by the handler.
        debug!(from, code = %refusal.code, reason = refusal.message, "connection refused");

        let refusal = Refusal { cluster_id: self.handler.cluster_id(), ..refusal };
        preface::send(io, &ServerHello::Refused(refusal)).await?;
        io.shutdown().await
    }

    /// Authenticates and authorizes a client. The permit is taken last, so that a refused client
    /// never holds one.
    fn admit(
        &self,
        io: &SecureIo,
        hello: &ClientHello,
    ) -> Result<(u16, T::Identity, H::Admitted, OwnedSemaphorePermit), Refusal> {
        let protocol = hello.agree()?;
        let who = self.tls.identify(io.get_ref().1.peer_certificates(), hello)?;
        hello.ensure_same_origin(self.handler.cluster_id())?;

        let services = self.handler.services();
        if !services.contains(&hello.service.as_str()) {
            return Err(Refusal::unknown_service(&hello.service, services));
        }
        let admitted = self.handler.admit(hello, &who)?;

        let permit = self.connections.clone().try_acquire_owned().map_err(|_| {
            let message = format!(
                "the node has reached its limit of {} connections: try another node",
                self.limits.connections_max
            );
            Refusal::new(RefusalCode::BUSY, message)
        })?;
        Ok((protocol, who, admitted, permit))
    }

    fn accepted(&self, protocol: u16) -> Accepted {
        Accepted {
            magic: MAGIC.to_owned(),
            protocol,
            node: self.name.node,
            stale_after_ms: self.handler.stale_after_ms(),
            cluster: self.name.cluster.clone(),
            version: self.name.version.clone(),
            in_flight_max: u32::try_from(self.limits.in_flight_max).unwrap_or(u32::MAX),
            rules: RULES,
            folder: self.name.folder.clone(),
            versions: self.handler.versions(),
            cluster_id: self.handler.cluster_id(),
        }
    }
}
