"""One client in several processes, threads and event loops."""

import asyncio
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import anyio
import pytest

from bailiwick import AsyncClient, Decision
from proxy import Proxy
from support import KEY_FILE, Connect, refund

# A process of its own, because the proxy's threads would make a fork in C unsafe.
FORKING_PROGRAM = """
import ctypes, os, sys
from bailiwick import Client, Endpoint
from support import KEY_FILE, refund

with Client(Endpoint(*sys.argv[1:]), key_file=KEY_FILE) as client:
    assert client.check("cashier", "issue", refund(1))
    if {fork}() != 0:
        assert os.wait()[1] == 0
    assert not client.check("cashier", "issue", refund(99))
"""


@pytest.mark.parametrize("fork", ["os.fork", "ctypes.PyDLL(None).fork"])
def test_a_child_neither_uses_nor_closes_its_parents_connection(
    follower: Proxy, node: Proxy, fork: str
) -> None:
    command = [sys.executable, "-c", FORKING_PROGRAM.format(fork=fork)]
    for arguments in [follower.endpoint.url], [node.endpoint.url, str(node.endpoint.ca)]:
        subprocess.run([*command, *arguments], cwd=Path(__file__).parent, check=True, timeout=60)

    assert (follower.accepted, node.accepted) == (2, 2)


def test_a_repeated_response_answers_no_other_request(connect: Connect, follower: Proxy) -> None:
    client = connect(follower.endpoint)
    follower.faults = iter(["repeat"])

    assert client.check("cashier", "issue", refund(1))
    assert not client.check("cashier", "issue", refund(99))


def test_successive_event_loops_share_one_connection(node: Proxy) -> None:
    client = AsyncClient(node.endpoint, key_file=KEY_FILE)
    for backend in ["asyncio", "asyncio", "trio", "trio", "asyncio"]:
        assert anyio.run(client.check, "cashier", "issue", refund(1), backend=backend)

    asyncio.run(client.aclose())
    assert node.accepted == 1


def test_concurrent_event_loops_get_their_own_answers(follower: Proxy) -> None:
    client = AsyncClient(follower.endpoint, key_file=KEY_FILE, deadline=60)

    async def check_all(amount: int) -> list[Decision]:
        checks = [client.check("cashier", "issue", refund(amount)) for _ in range(30)]
        return await asyncio.wait_for(asyncio.gather(*checks), 60)

    amounts = range(1_001, 1_005)
    with ThreadPoolExecutor() as threads:
        results = threads.map(asyncio.run, map(check_all, amounts))

    for amount, decisions in zip(amounts, results, strict=True):
        assert all(str(amount) in str(decision.detail) for decision in decisions)
    assert follower.accepted <= 20
