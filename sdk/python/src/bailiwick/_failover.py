"""Chooses endpoints and retries.

Nothing here touches the network. A call is a generator that yields each `Attempt` and `Sleep` to a
client, which performs it. If the client itself fails, it sends back the error.
"""

import time
from collections import Counter
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

import httpx

from ._attempt import Attempt, BacklogError
from ._config import Endpoint, Key
from ._decode import Reply
from ._errors import CannotDecideError, Failure
from ._peer import INVALID_REQUEST, TIMEOUTS, Peer, read_retry_after

T = TypeVar("T")

ATTEMPTS_PER_ENDPOINT = 2
MESSAGE_BYTES_MAX = 500


@dataclass(frozen=True)
class Sleep:
    seconds: float


Steps = Generator[Attempt | Sleep, Exception | None, T]


@dataclass
class Call:
    """The requests of one call, which share their options and their deadline."""

    peers: Sequence[Peer]
    key: Key
    headers: Mapping[str, str]
    level: str
    request_id: str
    context: Mapping[str, object]
    enforces: frozenset[str]
    deadline: float
    answered_by: Peer | None = None

    def post(
        self, route: str, body: bytes, read: Callable[[Reply], T], only: Peer | None = None
    ) -> Steps[T]:
        """Reads the first successful response, whether it permits or denies."""
        candidates = [only] if only else list(self.peers)
        attempts = Counter[Peer]()
        failures: list[Failure] = []

        while peer := (yield from self.choose(candidates)):
            key = self.key.value
            request = self.prepare(peer, route, body, key)
            is_preferred = partial(self.is_preferred, peer, tuple(candidates))
            attempt = Attempt(peer, self.level, request, self.deadline, is_preferred)

            # The client's own failure, such as a lack of threads, is no reason to skip a follower.
            if own_error := (yield attempt):
                failures.append(Failure(peer.endpoint.url, f"not tried: {own_error!r}"))
                raise CannotDecideError(failures, self.request_id) from own_error

            outcome = attempt.outcome
            if outcome is None:
                continue
            attempts[peer] += 1

            if isinstance(outcome, Reply) and outcome.status == 200:
                self.answered_by = peer
                try:
                    return read(outcome)
                except (ValueError, RecursionError) as error:
                    # The response may have been a denial, so no other endpoint is asked.
                    failures.append(Failure(peer.endpoint.url, f"invalid response: {error}", 200))
                    raise CannotDecideError(failures, self.request_id) from error

            failure = describe(peer.endpoint, outcome, key)
            failures.append(failure)
            if failure.status in INVALID_REQUEST or isinstance(outcome, BacklogError):
                raise CannotDecideError(failures, self.request_id)
            if not self.may_retry(outcome, key) or attempts[peer] == ATTEMPTS_PER_ENDPOINT:
                candidates.remove(peer)

        failures += [self.not_tried(peer) for peer in candidates if not attempts[peer]]
        raise CannotDecideError(failures, self.request_id, self.retry_after())

    def choose(self, candidates: Sequence[Peer]) -> Steps[Peer | None]:
        """Returns the best endpoint, after its `Retry-After`, provided that the deadline allows."""
        while candidates:
            peer = min(candidates, key=self.rank)
            now = time.monotonic()
            if max(peer.busy_until, now) >= self.deadline:
                break
            if peer.busy_until <= now:
                return peer
            yield Sleep(peer.busy_until - now)
        return None

    def rank(self, peer: Peer) -> tuple[float, bool]:
        """Orders endpoints by when they may be contacted, and then by their health."""
        is_busy = peer.busy_until > time.monotonic()
        return peer.busy_until if is_busy else 0, peer.health[self.level].has_failed()

    def is_preferred(self, peer: Peer, candidates: Sequence[Peer]) -> bool:
        return peer is min(candidates, key=self.rank) and peer.busy_until <= time.monotonic()

    def prepare(self, peer: Peer, route: str, body: bytes, key: str) -> httpx.Request:
        headers = {**self.headers, "Authorization": f"Bearer {key}"}
        return httpx.Request("POST", peer.urls[route], headers=headers, content=body)

    def may_retry(self, outcome: Reply | Exception, key: str) -> bool:
        """Whether the same endpoint may answer with a rotated key, or after its `Retry-After`."""
        match outcome:
            case Reply(status=401):
                self.key.reload()
                return self.key.value != key
            case Reply():
                return read_retry_after(outcome) is not None
        return False

    def not_tried(self, peer: Peer) -> Failure:
        cause = "its Retry-After exceeds" if peer.busy_until >= self.deadline else "no time before"
        return Failure(peer.endpoint.url, f"not tried: {cause} the deadline")

    def retry_after(self) -> float | None:
        now = time.monotonic()
        waits = [peer.busy_until - now for peer in self.peers if peer.busy_until > now]
        return min(waits, default=None)


def describe(endpoint: Endpoint, outcome: Reply | Exception, key: str) -> Failure:
    """Describes a failure in one line. It omits the key, which a proxy's error page may repeat."""
    if isinstance(outcome, Reply):
        body = outcome.body.replace(key.encode(), b"[key]")[:MESSAGE_BYTES_MAX]
        text = " ".join(body.decode(errors="replace").split())
        return Failure(endpoint.url, text, outcome.status)

    if isinstance(outcome, TIMEOUTS):
        return Failure(endpoint.url, "timed out")
    return Failure(endpoint.url, str(outcome) or type(outcome).__name__)
