"""Fixtures that run a test with both clients, and that start mocks and proxies."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any, cast

import pytest
from anyio.from_thread import BlockingPortal, start_blocking_portal

from bailiwick import AsyncClient, Client, Endpoint
from proxy import Proxy
from support import ENDPOINTS, KEY_FILE, Connect, Mock, Serve

pytest_plugins = ["pytester"]


class Awaiting:
    """Awaits each method of an `AsyncClient` in another thread's event loop."""

    def __init__(self, client: AsyncClient, portal: BlockingPortal) -> None:
        self.client = client
        self.portal = portal

    def __getattr__(self, name: str) -> Callable[..., object]:
        method = getattr(self.client, name)
        return lambda *args, **kwargs: self.portal.call(partial(method, *args, **kwargs))


@pytest.fixture(scope="session")
def portal() -> Iterator[BlockingPortal]:
    with start_blocking_portal() as portal:
        yield portal


@pytest.fixture(params=["sync", "async"])
def connect(request: pytest.FixtureRequest, portal: BlockingPortal) -> Iterator[Connect]:
    def create(*targets: Endpoint | Mock, **given: object) -> Client:
        endpoints = [item.endpoint if isinstance(item, Mock) else item for item in targets]
        settings: dict[str, Any] = given if "key" in given else {"key_file": KEY_FILE, **given}
        if request.param == "sync":
            return clients.enter_context(Client(endpoints, **settings))

        manager = portal.wrap_async_context_manager(AsyncClient(endpoints, **settings))
        return cast(Client, Awaiting(clients.enter_context(manager), portal))

    with ExitStack() as clients:
        yield create


@pytest.fixture
def serve() -> Iterator[Serve]:
    with ExitStack() as mocks:
        yield lambda *responses: mocks.enter_context(Mock(responses))


@pytest.fixture
def follower() -> Iterator[Proxy]:
    with Proxy(ENDPOINTS["blocking"]) as proxy:
        yield proxy


@pytest.fixture
def node() -> Iterator[Proxy]:
    with Proxy(ENDPOINTS["node"]) as proxy:
        yield proxy
