"""One client under real servers, with a faulty network before a real follower and a real node."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

from proxy import Proxy
from support import BLOCKED, wait_until

GUNICORN = "gunicorn --preload --no-control-socket --bind fd://{} --workers 3"
SERVERS = {
    "gunicorn": f"{GUNICORN} application:wsgi",
    "gunicorn-threads": f"{GUNICORN} --threads 8 application:wsgi",
    "gunicorn-gevent": f"{GUNICORN} --worker-class gevent application:wsgi",
    "gunicorn-uvicorn": f"{GUNICORN} --worker-class uvicorn.workers.UvicornWorker application:api",
    "uvicorn": "uvicorn --fd {} --no-access-log application:api",
}
FAULTS = ["forward", "drop", "forward", "delay", "forward", "forward", "truncate"] * 3


@pytest.fixture(params=SERVERS)
def browser(request: pytest.FixtureRequest, follower: Proxy, node: Proxy) -> Iterator[httpx.Client]:
    endpoints = json.dumps([vars(follower.endpoint), vars(node.endpoint)])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = subprocess.Popen(
            [sys.executable, "-m", *SERVERS[request.param].format(listener.fileno()).split()],
            cwd=Path(__file__).parent,
            env={**os.environ, "ENDPOINTS": endpoints},
            pass_fds=[listener.fileno()],
        )

    headers = {"Connection": "close"}
    with server, httpx.Client(base_url=url, headers=headers, timeout=60, trust_env=False) as http:
        yield http
        server.terminate()


def count_undecided(browser: httpx.Client) -> int:
    """Sends concurrent requests, and verifies each decision. A denial quotes its own amount."""
    amounts = [amount for small in range(1, 51) for amount in (small, 1_000 + small)]
    with ThreadPoolExecutor(30) as threads:
        answers = list(threads.map(lambda it: browser.get(f"/cashier/{it}").text, amounts))

    for amount, answer in zip(amounts, answers, strict=True):
        if answer != "undecided":
            assert answer == "permit" if amount <= 50 else str(amount) in answer, (amount, answer)
    return answers.count("undecided")


def test_no_answer_is_wrong_and_the_client_recovers(
    browser: httpx.Client, follower: Proxy, node: Proxy
) -> None:
    assert count_undecided(browser) == 0

    follower.drop_idle()
    assert count_undecided(browser) == 0

    follower.faults = iter(FAULTS)
    node.faults = iter(FAULTS)
    assert count_undecided(browser) <= len(FAULTS)

    follower.faults = node.faults = iter(())
    follower.is_stalled = True
    assert count_undecided(browser) == 0

    follower.is_stalled = False
    wait_until(lambda: all("deny" in browser.get(f"/{BLOCKED}/1").text for _ in range(20)))
    node.is_stalled = True
    assert count_undecided(browser) == 0
