"""The choice of endpoints, with mocks that have the faults of real nodes and proxies."""

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from email.utils import formatdate

import anyio
import pytest

from bailiwick import CannotDecideError, Resource, _attempt, _client, _core, _failover, _peer
from support import (
    DENIAL,
    DISCONNECT,
    ENDPOINTS,
    PERMIT,
    SILENCE,
    TRICKLE,
    Connect,
    Response,
    Serve,
    answer,
)

CHECK = ("kim", "issue", Resource("refund", 7))


@dataclass
class Clock:
    """Advances only when a test or a client sleeps."""

    now: float = 1_000.0

    def monotonic(self) -> float:
        return self.now

    def time(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    async def async_sleep(self, seconds: float) -> None:
        self.now += seconds


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    for module in (_attempt, _client, _core, _failover, _peer):
        monkeypatch.setattr(module, "time", clock)
    monkeypatch.setattr(anyio, "sleep", clock.async_sleep)
    return clock


def busy(status: int, retry_after: object) -> Response:
    return Response(status, "busy", {"Retry-After": str(retry_after)})


@pytest.mark.parametrize("status", [202, 307, 401, 403, 404, 429, 500, 503])
def test_a_fault_moves_on(connect: Connect, serve: Serve, status: int) -> None:
    target = serve(PERMIT)
    faulty = serve(Response(status, answer(True), {"Location": target.endpoint.url}))
    node = serve(DENIAL)

    assert not connect(faulty, node).check(*CHECK)
    assert not target.requests
    ids = [request.headers["x-request-id"] for request in faulty.requests + node.requests]
    assert len(ids) == 2 and ids[0] == ids[1]


def test_a_denial_is_final(connect: Connect, serve: Serve) -> None:
    node = serve(PERMIT)
    client = connect(serve(DENIAL), node)
    assert not client.check(*CHECK) and not client.check(*CHECK)
    assert not node.requests


def test_an_invalid_request_is_final(connect: Connect, serve: Serve) -> None:
    with pytest.raises(CannotDecideError, match="400 too long"):
        connect(serve(Response(400, "too long")), serve(PERMIT)).check(*CHECK)


def test_a_closed_connection_is_reopened_once(connect: Connect, serve: Serve) -> None:
    node = serve(PERMIT, DISCONNECT, PERMIT, DISCONNECT)
    client = connect(node)
    assert client.check(*CHECK) and client.check(*CHECK)

    with pytest.raises(CannotDecideError):
        client.check(*CHECK)
    assert len(node.requests) == 5


def test_the_error_has_every_failure(connect: Connect, serve: Serve) -> None:
    node = serve(Response(503, "no\nquorum"))
    with pytest.raises(CannotDecideError, match="503 no quorum") as error:
        connect(ENDPOINTS["stopped"], node).check(*CHECK)

    failures = [(failure.url, failure.status) for failure in error.value.failures]
    assert failures == [(ENDPOINTS["stopped"].url, None), (node.endpoint.url, 503)]
    assert error.value.retry_after is None


@pytest.mark.parametrize("response", [SILENCE, TRICKLE], ids=["silence", "trickle"])
def test_the_deadline_ends_a_call(connect: Connect, serve: Serve, response: Response) -> None:
    with pytest.raises(CannotDecideError, match=r"timed out; .*not tried"):
        connect(serve(response), serve(PERMIT), timeout=600, deadline=2).check(*CHECK)


def test_a_failed_endpoint_is_last_for_a_while(
    connect: Connect, serve: Serve, clock: Clock
) -> None:
    follower = serve(Response(503), DENIAL)
    client = connect(follower, serve(PERMIT))
    assert client.check(*CHECK) and client.check(*CHECK)
    assert len(follower.requests) == 1

    clock.sleep(5)
    assert not client.check(*CHECK) and not client.check(*CHECK)


def test_a_failed_endpoint_is_still_a_last_resort(connect: Connect, serve: Serve) -> None:
    client = connect(serve(Response(503), DENIAL), serve(PERMIT, Response(503)))
    assert client.check(*CHECK)
    assert not client.check(*CHECK)


def test_only_one_call_waits_for_a_failed_endpoint(
    connect: Connect, serve: Serve, clock: Clock
) -> None:
    follower = serve(Response(503), SILENCE)
    client = connect(follower, serve(PERMIT), timeout=60, deadline=60)
    assert client.check(*CHECK)
    clock.sleep(5)

    with ThreadPoolExecutor() as pool:
        probe = pool.submit(client.check, *CHECK)
        while len(follower.requests) < 2 and not probe.done():
            time.sleep(0.001)
        assert client.check(*CHECK)
        assert len(follower.requests) == 2
        follower.closing.set()
        assert probe.result()


@pytest.mark.parametrize("status", [401, 403, 503])
def test_a_refused_level_does_not_bypass_the_followers_blocks(
    connect: Connect, serve: Serve, status: int
) -> None:
    client = connect(serve(Response(status), DENIAL), serve(PERMIT))
    assert client.check(*CHECK, consistency="linearizable")
    assert not client.check(*CHECK)


@pytest.mark.parametrize(
    "response", [busy(429, 2), busy(503, 2), busy(503, formatdate(1_002, usegmt=True))]
)
def test_a_short_retry_after_is_awaited(
    connect: Connect, serve: Serve, clock: Clock, response: Response
) -> None:
    assert connect(serve(response, PERMIT)).check(*CHECK)
    assert clock.now == 1_002


def test_retry_after_is_awaited_only_once(connect: Connect, serve: Serve, clock: Clock) -> None:
    with pytest.raises(CannotDecideError) as error:
        connect(serve(busy(429, 1))).check(*CHECK)
    assert (clock.now, error.value.retry_after) == (1_001, 1)


def test_another_endpoint_is_preferred_to_waiting(
    connect: Connect, serve: Serve, clock: Clock
) -> None:
    assert connect(serve(busy(503, 1)), serve(PERMIT)).check(*CHECK)
    assert clock.now == 1_000


@pytest.mark.parametrize(("header", "seconds"), [(30, 30), ("9" * 400, 300)], ids=["30", "huge"])
def test_a_long_retry_after_holds_for_later_calls(
    connect: Connect, serve: Serve, clock: Clock, header: object, seconds: int
) -> None:
    node = serve(busy(429, header), PERMIT)
    client = connect(node)
    for message in ("429 busy", "not tried: its Retry-After"):
        with pytest.raises(CannotDecideError, match=message) as error:
            client.check(*CHECK)
        assert (error.value.retry_after, len(node.requests)) == (seconds, 1)

    clock.sleep(seconds)
    assert client.check(*CHECK)
