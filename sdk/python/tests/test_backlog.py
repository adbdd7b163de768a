"""A client's own load and impatience never take it away from a healthy follower."""

import asyncio
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest

from bailiwick import AsyncClient, CannotDecideError, Client, Decision, Endpoint, _peer
from proxy import Proxy
from support import (
    BLOCKED,
    ENDPOINTS,
    KEY_FILE,
    PERMIT,
    SILENCE,
    Connect,
    Serve,
    refund,
    wait_until,
)

# The follower denies this check, and the node permits it.
CHECK = (BLOCKED, "issue", refund(1))
CONNECTIONS = 20


def burst(client: Client, count: int) -> list[Decision]:
    with ThreadPoolExecutor(count) as threads:
        return list(threads.map(lambda _: client.check(*CHECK), range(count)))


def stalled_burst(client: Client, follower: Proxy, count: int) -> list[Decision]:
    """Sends a burst, to which the follower responds once all connections are in use."""
    follower.is_stalled = True
    with ThreadPoolExecutor() as thread:
        decisions = thread.submit(burst, client, count)
        wait_until(lambda: len(follower.links) >= CONNECTIONS)
        follower.is_stalled = False
    return decisions.result()


def test_a_burst_stays_with_the_follower(follower: Proxy) -> None:
    client = AsyncClient([follower.endpoint, ENDPOINTS["node"]], key_file=KEY_FILE, deadline=60)

    async def check_all() -> list[Decision]:
        return await asyncio.gather(*[client.check(*CHECK) for _ in range(1_000)])

    assert not any(asyncio.run(check_all()))
    assert follower.accepted <= CONNECTIONS


def test_a_burst_returns_to_a_follower_that_has_recovered(
    connect: Connect, follower: Proxy, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_peer, "COOLDOWN_SECONDS", 0)
    monkeypatch.setattr(_peer, "PROBE_SECONDS", 30)
    client = connect(follower.endpoint, ENDPOINTS["node"])
    follower.faults = iter(["drop", "drop"])

    assert client.check(*CHECK)
    assert not any(burst(client, 50))


@pytest.mark.parametrize("last_words", [b"", b"HTTP/1.1 408 Idle\r\nContent-Length: 0\r\n\r\n"])
def test_dropped_idle_connections_cost_no_decision(
    connect: Connect, follower: Proxy, last_words: bytes
) -> None:
    client = connect(follower.endpoint, ENDPOINTS["node"], timeout=60, deadline=60)
    assert not any(stalled_burst(client, follower, 50))
    assert follower.accepted == CONNECTIONS

    follower.drop_idle(last_words)
    assert not client.check(*CHECK)
    assert not any(burst(client, 50))


def test_waiting_calls_leave_a_stalled_follower_at_its_first_timeout(
    connect: Connect, follower: Proxy
) -> None:
    client = connect(follower.endpoint, ENDPOINTS["node"], timeout=2, deadline=60)
    follower.is_stalled = True

    assert all(burst(client, 100))
    assert follower.accepted <= CONNECTIONS
    wait_until(lambda: not follower.links)


def test_a_cancellation_closes_its_connection_and_blames_nobody(follower: Proxy) -> None:
    endpoints = [follower.endpoint, ENDPOINTS["node"]]
    client = AsyncClient(endpoints, key_file=KEY_FILE, timeout=600, deadline=600)

    async def cancel_a_burst() -> None:
        checks = asyncio.gather(*[client.check(*CHECK) for _ in range(50)], return_exceptions=True)
        await asyncio.to_thread(wait_until, lambda: len(follower.links) == CONNECTIONS)
        checks.cancel()
        await asyncio.to_thread(wait_until, lambda: not follower.links)

    async def scenario() -> Decision:
        follower.is_stalled = True
        for _ in range(3):
            await cancel_a_burst()
        follower.is_stalled = False
        return await client.check(*CHECK)

    assert not asyncio.run(scenario())


def test_a_lasting_backlog_leaves_the_follower_only_when_it_stalls(follower: Proxy) -> None:
    client = AsyncClient([follower.endpoint, ENDPOINTS["node"]], key_file=KEY_FILE, deadline=3)
    follower.latency = 0.5
    answered_by: list[str] = []

    async def check() -> None:
        try:
            answered_by.append("node" if await client.check(*CHECK) else "follower")
        except CannotDecideError:
            answered_by.append("nobody")

    async def overload_until(is_done: Callable[[], bool]) -> list[asyncio.Task[None]]:
        tasks = []
        while not is_done():
            tasks += [asyncio.create_task(check()) for _ in range(6)]
            await asyncio.sleep(0.05)
        return tasks

    async def scenario() -> None:
        tasks = await overload_until(lambda: len(answered_by) > 600)
        assert set(answered_by) == set(answered_by[-300:]) == {"follower", "nobody"}

        follower.is_stalled = True
        tasks += await overload_until(lambda: "node" in answered_by)

    asyncio.run(asyncio.wait_for(scenario(), 60))


def test_waiting_strict_calls_delay_no_local_check(connect: Connect, serve: Serve) -> None:
    node = serve(*[SILENCE] * CONNECTIONS, PERMIT)
    client = connect(node, timeout=30, deadline=30)

    with ThreadPoolExecutor(CONNECTIONS) as threads:
        strict = [
            threads.submit(client.check, *CHECK, consistency="linearizable")
            for _ in range(CONNECTIONS)
        ]
        wait_until(lambda: len(node.requests) == CONNECTIONS)

        assert client.check(*CHECK)
        assert not any(call.done() for call in strict)
        node.closing.set()


def test_a_blocked_event_loop_is_not_a_timeout(follower: Proxy) -> None:
    client = AsyncClient([follower.endpoint, ENDPOINTS["node"]], key_file=KEY_FILE, timeout=1)

    async def scenario() -> list[Decision]:
        # Each check has advanced by a different number of steps when the loop stops.
        checks = []
        for _ in range(10):
            checks.append(asyncio.create_task(client.check(*CHECK)))
            await asyncio.sleep(0)
        time.sleep(1.5)
        return await asyncio.gather(*checks)

    assert not any(asyncio.run(scenario()))


def test_a_stuck_dns_lookup_is_a_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    finished = threading.Event()
    resolve = socket.getaddrinfo

    def resolve_slowly(host: str, port: int, *options: int) -> object:
        if host == "stuck.invalid":
            finished.wait(60)
            raise socket.gaierror
        return resolve(host, port, *options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_slowly)
    endpoints = [Endpoint("https://stuck.invalid"), ENDPOINTS["node"]]
    assert asyncio.run(AsyncClient(endpoints, key_file=KEY_FILE, timeout=1).check(*CHECK))
    finished.set()


def test_a_lack_of_threads_is_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    async def refuse(*_: object, **__: object) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(anyio.to_thread, "run_sync", refuse)
    with pytest.raises(CannotDecideError, match="new thread"):
        asyncio.run(AsyncClient(ENDPOINTS["node"], key_file=KEY_FILE).check(*CHECK))
