"""What a client remembers about an endpoint."""

import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from email.utils import mktime_tz, parsedate_tz

import httpx

from ._config import Endpoint
from ._decode import Reply
from ._pool import Pools

# For this long after a failure, an endpoint is tried last.
COOLDOWN_SECONDS = 5.0
# How long other calls wait for the one that probes an endpoint after its cooldown.
PROBE_SECONDS = 1.0
PROBE_POLL_SECONDS = 0.01
# A misconfigured proxy must not be able to disable an endpoint for hours.
RETRY_AFTER_SECONDS_MAX = 300.0
# Timers can expire slightly early.
TIMER_TOLERANCE = 0.9

# Every endpoint would refuse the same request.
INVALID_REQUEST = {400, 413, 415, 422}
# A healthy endpoint can respond with these statuses.
HEALTHY = {200, 401, 403, 410} | INVALID_REQUEST
TIMEOUTS = (TimeoutError, httpx.TimeoutException)


@dataclass
class Health:
    """An endpoint's recent failures at one consistency level."""

    failed_until: float = 0.0
    """The end of the cooldown, or 0 once the endpoint has answered again."""
    probed_until: float = 0.0
    """Until then, calls wait for the result of a probe."""
    is_in_doubt: bool = False
    """Whether the last attempt reached its call's deadline too soon to show a failure."""

    def has_failed(self) -> bool:
        return self.probed_until <= time.monotonic() < self.failed_until

    def await_probe(self, deadline: float) -> None:
        """Waits briefly, so that a burst does not bypass an endpoint that has long recovered."""
        while time.monotonic() < min(self.probed_until, deadline):
            time.sleep(PROBE_POLL_SECONDS)

    @contextmanager
    def probing(self, timeout: float) -> Iterator[None]:
        """Makes the first attempt after a cooldown the only one that risks a whole timeout."""
        now = time.monotonic()
        is_probe = 0 < self.failed_until <= now
        if is_probe:
            self.probed_until = now + PROBE_SECONDS
            self.failed_until = now + timeout

        try:
            yield
        finally:
            # A probe that is cancelled leaves the question to the next attempt.
            if is_probe and self.probed_until:
                self.failed_until = now
                self.probed_until = 0.0


class Peer:
    """An endpoint, its connections and its health, which all calls of a client share."""

    def __init__(self, endpoint: Endpoint, timeout: float, deadline: float) -> None:
        self.endpoint = endpoint
        self.urls = {
            route: httpx.URL(f"{endpoint.url.rstrip('/')}/access/v1/{route}")
            for route in ("evaluation", "evaluations", "filter")
        }
        self.pools = Pools(endpoint)
        self.timeout = min(timeout, deadline)
        # How long an attempt must go unanswered to show that the endpoint has failed.
        self.conclusive_wait = min(timeout, deadline / 2)
        # The end of its `Retry-After`.
        self.busy_until = 0.0
        # A follower that refuses a linearizable check must still get the local ones, because only
        # it knows its shop's blocks.
        self.health = defaultdict[str, Health](Health)

    def record(self, level: str, outcome: Reply | Exception, sent_at: float) -> None:
        now = time.monotonic()
        health = self.health[level]

        was_cut_short = now - sent_at < TIMER_TOLERANCE * self.conclusive_wait
        if isinstance(outcome, TIMEOUTS) and was_cut_short:
            health.is_in_doubt = True
            return

        is_healthy = isinstance(outcome, Reply) and outcome.status in HEALTHY
        if isinstance(outcome, Reply) and (pause := read_retry_after(outcome)) is not None:
            self.busy_until = max(self.busy_until, now + pause)
            is_healthy = True

        health.is_in_doubt = False
        health.failed_until = 0.0 if is_healthy else now + COOLDOWN_SECONDS
        health.probed_until = 0.0


def read_retry_after(reply: Reply) -> float | None:
    """Reads a number of seconds, or an HTTP date."""
    if reply.status not in (429, 503):
        return None

    value = reply.headers.get("Retry-After", "")
    try:
        date = parsedate_tz(value)
        seconds = mktime_tz(date) - time.time() if date else int(value)
    except (ValueError, OverflowError):
        return None
    return min(max(seconds, 0), RETRY_AFTER_SECONDS_MAX)
