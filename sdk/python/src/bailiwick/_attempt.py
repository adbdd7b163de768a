"""One request to one endpoint, and how an event loop waits for it.

An asynchronous call sends its request from a worker thread. No connection then belongs to an event
loop, and a busy loop cannot make an endpoint look slow.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

import anyio
import httpx
from anyio.lowlevel import RunVar

from ._decode import Reply
from ._peer import Peer
from ._pool import CONNECTIONS_MAX, Connection, Pool

# A thread that overruns its timeout by this much is stuck where none applies, as in a DNS lookup.
OVERRUN_SECONDS = 0.25

# httpx does not wrap every TLS error, or the `UnicodeError` of an invalid host name. Anything else,
# such as the time limit of a task queue, is the application's to handle.
NETWORK_ERRORS = (httpx.RequestError, OSError, ValueError)

THREAD_LIMITS = RunVar[WeakKeyDictionary[Pool, anyio.CapacityLimiter]]("bailiwick_thread_limits")


class BacklogError(Exception):
    """A call has spent too much of its time waiting for a connection."""


@dataclass
class Attempt:
    """A request, whose timeout starts when it has a connection."""

    peer: Peer
    level: str
    request: httpx.Request
    deadline: float
    is_preferred: Callable[[], bool]
    """Whether the endpoint is still the best one, after the wait for a connection."""

    outcome: Reply | Exception | None = None
    """`None` if the deadline or a better endpoint has made the request unnecessary."""

    _queued_at: float = field(default_factory=lambda: time.monotonic())
    _sent_at: float | None = None
    _is_cancelled: bool = False
    _connection: Connection | None = None

    def run(self) -> None:
        """Blocks until there is an outcome, the deadline passes, or another endpoint is better."""
        health = self.peer.health[self.level]
        pool = self.peer.pools.current(self.level)
        with pool.borrow(self.deadline - time.monotonic()) as connection:
            health.await_probe(self.deadline)
            if not connection or not self.is_preferred():
                return

            # In a lasting backlog, no attempt would have the time to succeed or to show a failure.
            latest_start = self.deadline - self.peer.conclusive_wait
            if health.is_in_doubt and self._queued_at < latest_start < time.monotonic():
                self.outcome = BacklogError("not tried: the client has too many calls in progress")
                return

            with health.probing(self.peer.timeout):
                self._send(connection)

    async def run_in_thread(self) -> None:
        """Like `run`. A cancellation closes the connection, and is not the endpoint's failure."""
        limiter = thread_limit(self.peer.pools.current(self.level))
        try:
            async with anyio.create_task_group() as tasks:
                tasks.start_soon(self._cancel_when_overdue, tasks.cancel_scope)
                await anyio.to_thread.run_sync(self.run, abandon_on_cancel=True, limiter=limiter)
                tasks.cancel_scope.cancel()
        finally:
            self._is_cancelled = True
            if connection := self._connection:
                connection.abort()

    async def _cancel_when_overdue(self, scope: anyio.CancelScope) -> None:
        while (seconds := self._seconds_left()) > 0:
            await pause(seconds)
        await pause(min(OVERRUN_SECONDS, self.deadline - time.monotonic()))

        self._finish(TimeoutError())
        scope.cancel()

    def _send(self, connection: Connection) -> None:
        # A cancellation either finds this connection, or has set its flag before the test below.
        self._connection = connection
        try:
            timeout = self._seconds_left()
            if timeout > 0 and not self._is_cancelled:
                self._sent_at = time.monotonic()
                self._finish(connection.post(self.request, timeout, lambda: self._is_cancelled))
        except NETWORK_ERRORS as error:
            self._finish(error)
        finally:
            self._connection = None

    def _finish(self, outcome: Reply | Exception) -> None:
        """Records the first outcome, before the next call can take the connection."""
        if self._sent_at is not None and self.outcome is None and not self._is_cancelled:
            self.peer.record(self.level, outcome, self._sent_at)
            self.outcome = outcome

    def _seconds_left(self) -> float:
        now = time.monotonic()
        return min(self.deadline, (self._sent_at or now) + self.peer.timeout) - now


def thread_limit(pool: Pool) -> anyio.CapacityLimiter:
    """Gives this event loop a thread for each connection, apart from the application's threads."""
    limits = THREAD_LIMITS.get(None)
    if limits is None:
        limits = WeakKeyDictionary()
        THREAD_LIMITS.set(limits)

    if pool not in limits:
        limits[pool] = anyio.CapacityLimiter(CONNECTIONS_MAX)
    return limits[pool]


async def pause(seconds: float) -> None:
    """Waits in real time, also in a test that has replaced `anyio.sleep` to skip delays."""
    with anyio.move_on_after(seconds):
        await anyio.Event().wait()
