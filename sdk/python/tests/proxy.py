"""A TCP proxy before a real server, which stalls and drops connections."""

import select
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from socketserver import BaseRequestHandler, ThreadingTCPServer

import httpx

from bailiwick import Endpoint


class Proxy(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 1_024

    def __init__(self, target: Endpoint) -> None:
        super().__init__(("127.0.0.1", 0), Link)
        self.target = httpx.URL(target.url)
        self.endpoint = replace(target, url=str(self.target.copy_with(port=self.server_address[1])))
        self.links: set[Link] = set()
        self.accepted = 0
        self.latency = 0.0
        # While this is set, responses are held back.
        self.is_stalled = False
        # What happens to the next responses: `drop`, `truncate`, `repeat`, `delay` or `forward`.
        self.faults: Iterator[str] = iter(())
        threading.Thread(target=self.serve_forever, args=[0.005], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def drop_idle(self, last_words: bytes = b"") -> None:
        """Drops the open connections. The client finds out only when it sends a request."""
        for link in list(self.links):
            link.last_words = last_words


class Link(BaseRequestHandler):
    server: Proxy
    last_words: bytes | None = None

    def handle(self) -> None:
        proxy = self.server
        proxy.accepted += 1
        proxy.links.add(self)

        address = (proxy.target.host, proxy.target.port or 0)
        with suppress(OSError), socket.create_connection(address) as upstream:
            while self.relay(upstream):
                pass
        proxy.links.remove(self)

    def relay(self, upstream: socket.socket) -> bool:
        """Returns whether the connection stays open."""
        sources = [self.request] if self.server.is_stalled else [self.request, upstream]
        readable, _, _ = select.select(sources, [], [], 0.02)
        if self.request in readable:
            return self.relay_request(upstream)
        if readable and not self.server.is_stalled:
            return self.relay_response(upstream.recv(65_536))
        return True

    def relay_request(self, upstream: socket.socket) -> bool:
        data = self.request.recv(65_536)
        if self.last_words is not None:
            self.request.sendall(self.last_words)
            return False

        upstream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        upstream.sendall(data)
        return bool(data)

    def relay_response(self, data: bytes) -> bool:
        time.sleep(self.server.latency)
        match next(self.server.faults, "forward"):
            case "drop":
                return False
            case "truncate":
                self.request.sendall(data[:-5])
                return False
            case "repeat":
                data *= 2
            case "delay":
                # The worst time for a late response is just after the client's next request.
                select.select([self.request], [], [])

        self.request.sendall(data)
        return bool(data)
