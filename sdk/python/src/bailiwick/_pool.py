"""The connections to one endpoint.

A response belongs to its request because a connection serves one process, carries one request at a
time, and is used again only after a complete response.

The connections use httpx's transport without its client, and so know no proxies, redirects or
cookies.
"""

import os
import queue
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from typing import Any
from weakref import WeakSet

import httpcore
import httpx

from ._config import Endpoint, tls_context
from ._decode import Reply

# For each pool. Twenty batches of the largest size fit into a key's memory quota.
CONNECTIONS_MAX = 20

# How a request fails if the endpoint, or a proxy, has closed the connection while it was idle.
DISCONNECTED = (httpx.ReadError, httpx.WriteError, httpx.RemoteProtocolError)
REQUEST_TIMEOUT = 408

SOCKET_OPENED = ("connection.connect_tcp.complete", "connection.start_tls.complete")


class Pools:
    """An endpoint's pools for each process.

    Calls at a stricter level than `local` can wait for the cluster, so they have their own pool.
    """

    def __init__(self, endpoint: Endpoint) -> None:
        self._endpoint = endpoint
        self._tls = tls_context(endpoint)
        # Servers that fork in C, such as uWSGI, may run no fork handlers, so the PID decides.
        self._pools: dict[tuple[int, bool], Pool] = {}
        ALL_POOLS.add(self)

    def current(self, level: str) -> "Pool":
        key = (os.getpid(), level == "local")
        if pool := self._pools.get(key):
            return pool

        # A gevent worker replaces this class after the application has been preloaded.
        if not isinstance(self._tls, ssl.SSLContext):
            self._tls = tls_context(self._endpoint)
        return self._pools.setdefault(key, Pool(self._tls))

    def close(self) -> None:
        own = [pool for (pid, _), pool in self._pools.copy().items() if pid == os.getpid()]
        for pool in own:
            for connection in pool.connections:
                connection.close()

    def drop_inherited(self) -> None:
        for pool in self._pools.values():
            for connection in pool.connections:
                connection.close_descriptor()
        self._pools.clear()


class Pool:
    """A fixed number of connections, each of which opens when it is first needed."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self.connections = [Connection(tls) for _ in range(CONNECTIONS_MAX)]
        # Without this lock, a thread that returns a connection overtakes those that wait for one.
        self._next_in_line = threading.Lock()
        self._idle: queue.LifoQueue[Connection] = queue.LifoQueue()
        for connection in self.connections:
            self._idle.put(connection)

    @contextmanager
    def borrow(self, seconds: float) -> Iterator["Connection | None"]:
        """Provides a connection, or `None` if all stay busy for that long."""
        connection = self._take(min(seconds, threading.TIMEOUT_MAX))
        try:
            yield connection
        finally:
            if connection:
                self._idle.put(connection)

    def _take(self, seconds: float) -> "Connection | None":
        expiry = time.monotonic() + seconds
        if seconds <= 0 or not self._next_in_line.acquire(timeout=seconds):
            return None

        try:
            return self._idle.get(timeout=max(expiry - time.monotonic(), 0))
        except queue.Empty:
            return None
        finally:
            self._next_in_line.release()


class Connection:
    """One connection, which reopens as needed."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._transport = httpx.HTTPTransport(verify=tls)
        self._socket: socket.socket | None = None
        self._has_received = False

    def post(
        self, request: httpx.Request, timeout: float, is_cancelled: Callable[[], bool]
    ) -> Reply:
        """Sends a request, and repeats it once on a new connection if this one has been closed."""

        def trace(event: str, details: Mapping[str, Any]) -> None:
            if event in SOCKET_OPENED:
                self._watch(details["return_value"])
                if is_cancelled():
                    self.abort()

        expiry = time.monotonic() + timeout
        request.extensions["trace"] = trace
        with suppress(*DISCONNECTED):
            reply = self._exchange(request, timeout)
            if reply.status != REQUEST_TIMEOUT:
                return reply
            self.close()

        remaining = expiry - time.monotonic()
        if remaining <= 0 or is_cancelled():
            raise TimeoutError
        return self._exchange(request, remaining)

    def abort(self) -> None:
        """Fails the request that another thread has in progress."""
        if opened := self._socket:
            with suppress(OSError):
                # `SSLSocket.shutdown` disables TLS first, so that thread could send plain text.
                socket.socket.shutdown(opened, socket.SHUT_RDWR)

    def close(self) -> None:
        # An interrupted transport may be inconsistent, so it is never used again.
        with self._transport:
            self._socket = None
            self._transport = httpx.HTTPTransport(verify=self._tls)

    def close_descriptor(self) -> None:
        """Closes a child process's copy of the socket. It takes no lock, and sends nothing."""
        if self._socket:
            with suppress(OSError):
                self._socket.close()

    def _watch(self, stream: httpcore.NetworkStream) -> None:
        self._socket = stream.get_extra_info("socket")
        read = stream.read

        def read_and_note(max_bytes: int, timeout: float | None = None) -> bytes:
            self._has_received = True
            return read(max_bytes, timeout)

        stream.read = read_and_note  # type: ignore[method-assign]

    def _exchange(self, request: httpx.Request, timeout: float) -> Reply:
        request.extensions["timeout"] = httpx.Timeout(timeout).as_dict()
        self._has_received = False
        try:
            with closing(self._transport.handle_request(request)) as response:
                # httpcore keeps whatever followed the last response, and takes it for the next.
                if self._socket and not self._has_received:
                    raise httpx.RemoteProtocolError("the response preceded its request")
                return Reply(response.status_code, response.headers, read_body(response, timeout))
        except BaseException:
            self.close()
            raise


def read_body(response: httpx.Response, timeout: float) -> bytes:
    """httpx limits each wait on the socket, which would not stop a body that trickles in."""
    expiry = time.monotonic() + timeout
    body = bytearray()
    for chunk in response.iter_bytes():
        if body and time.monotonic() > expiry:
            raise TimeoutError
        body += chunk
    return bytes(body)


def drop_inherited_connections() -> None:
    for pools in ALL_POOLS:
        pools.drop_inherited()


ALL_POOLS = WeakSet[Pools]()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=drop_inherited_connections)
