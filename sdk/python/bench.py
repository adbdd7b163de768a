"""Compares a check with a bare httpx request, and a burst with checks in turn.

Run `scripts/bench sdk`.
"""

import asyncio
import json
import os
import ssl
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from statistics import median

import httpx

from bailiwick import AsyncClient, Client, Decision, Endpoint, Resource

WARM_UP = 100
ROUNDS = 1_000
BURST = 1_000
BURST_ROUNDS = 5
# The user whom only the endpoint `blocking` denies.
BLOCKED = "manager"

FIXTURE = json.loads(Path(os.environ["BAILIWICK_SDK_FIXTURE"]).read_bytes())
KEY = Path(FIXTURE["key_file"]).read_text().strip()
PROPERTIES = {"place": "store:dover", "currency": "GBP", "created_by": "auditor"}
BODY = {
    "subject": {"type": "user", "id": "cashier"},
    "action": {"name": "issue"},
    "resource": {"type": "refund", "id": "7", "properties": {**PROPERTIES, "amount": 9.5}},
}

Request = Callable[[], Awaitable[bool]]
Checks = Callable[[], list[Decision]]


def refund() -> Resource:
    return Resource("refund", 7, amount=Decimal("9.50"), **PROPERTIES)


async def compare(label: str, package: Request, bare: Request) -> None:
    """Alternates the two requests and their order, so that both meet the same load."""
    samples: dict[Request, list[float]] = {package: [], bare: []}
    for index in range(WARM_UP + ROUNDS):
        for request in (package, bare) if index % 2 else (bare, package):
            start = time.perf_counter()
            if not await request():
                raise SystemExit(f"{label}: the check was denied")
            samples[request].append(time.perf_counter() - start)

    ours, theirs = (median(samples[request][WARM_UP:]) * 1e6 for request in (package, bare))
    print(
        f"python {label}: package {ours:.0f} µs, httpx {theirs:.0f} µs, ratio {ours / theirs:.2f}"
    )


async def measure(name: str) -> None:
    endpoint = Endpoint(**FIXTURE["endpoints"][name])
    url = httpx.URL(f"{endpoint.url}/access/v1/evaluation")
    tls = ssl.create_default_context(cafile=endpoint.ca)
    headers = {"Authorization": f"Bearer {KEY}"}

    with (
        Client(endpoint, key=KEY) as client,
        httpx.Client(verify=tls, headers=headers, trust_env=False) as http,
    ):

        async def package() -> bool:
            return client.check("cashier", "issue", refund()).permitted

        async def bare() -> bool:
            return http.post(url, json=BODY).json()["decision"] is True

        await compare(f"Client, {name}", package, bare)

    async with (
        AsyncClient(endpoint, key=KEY) as async_client,
        httpx.AsyncClient(verify=tls, headers=headers, trust_env=False) as async_http,
    ):

        async def async_package() -> bool:
            return (await async_client.check("cashier", "issue", refund())).permitted

        async def async_bare() -> bool:
            return (await async_http.post(url, json=BODY)).json()["decision"] is True

        await compare(f"AsyncClient, {name}", async_package, async_bare)


def compare_cpu_time(label: str, at_once: Checks, in_turn: Checks) -> None:
    samples: dict[Checks, list[float]] = {at_once: [], in_turn: []}
    for checks in [at_once, in_turn] * BURST_ROUNDS:
        start = time.process_time()
        if any(checks()):
            raise SystemExit(f"{label}: some checks bypassed the follower")
        samples[checks].append((time.process_time() - start) / BURST * 1e6)

    burst, turn = map(median, samples.values())
    print(
        f"python {label}, {BURST} at once, all answered by the follower: "
        f"{burst:.0f} µs of CPU each, {turn:.0f} µs in turn, ratio {burst / turn:.2f}"
    )


def measure_burst_of_threads(client: Client) -> None:
    barrier = threading.Barrier(BURST)

    def check_with_the_others(_: int) -> Decision:
        barrier.wait()
        return client.check(BLOCKED, "issue", refund())

    with ThreadPoolExecutor(BURST) as threads:
        compare_cpu_time(
            "Client",
            lambda: list(threads.map(check_with_the_others, range(BURST))),
            lambda: [client.check(BLOCKED, "issue", refund()) for _ in range(BURST)],
        )


def measure_burst_of_tasks(client: AsyncClient) -> None:
    async def at_once() -> list[Decision]:
        checks = [client.check(BLOCKED, "issue", refund()) for _ in range(BURST)]
        return await asyncio.gather(*checks)

    async def in_turn() -> list[Decision]:
        return [await client.check(BLOCKED, "issue", refund()) for _ in range(BURST)]

    compare_cpu_time("AsyncClient", lambda: asyncio.run(at_once()), lambda: asyncio.run(in_turn()))


if __name__ == "__main__":
    for name in ("node", "follower"):
        asyncio.run(measure(name))

    shop = [Endpoint(**FIXTURE["endpoints"][name]) for name in ("blocking", "node")]
    measure_burst_of_threads(Client(shop, key=KEY))
    measure_burst_of_tasks(AsyncClient(shop, key=KEY))
