"""The two clients, which only perform the steps that the core yields."""

import math
import time
from collections.abc import Callable, Coroutine, Iterable
from functools import wraps
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar

import anyio

from ._attempt import Attempt
from ._config import Endpoint, Key, StrPath, header_text
from ._core import Core
from ._failover import Sleep, Steps
from ._peer import Peer

if TYPE_CHECKING:
    from typing_extensions import Self

P = ParamSpec("P")
T = TypeVar("T")


class BaseClient:
    def __init__(
        self,
        endpoints: Endpoint | str | Iterable[Endpoint | str],
        *,
        key: str | None = None,
        key_file: StrPath | None = None,
        timeout: float = 3.0,
        deadline: float = 10.0,
        consistency: str = "local",
    ) -> None:
        """Validates the settings. The client connects at its first call.

        Args:
            endpoints: In order of preference: the shop's follower first, and then the nodes.
            key: The key of an enforcement point.
            key_file: A file that has the key. It is read again if an endpoint refuses the key.
            timeout: The seconds that one attempt can take, once it has a connection.
            deadline: The seconds that a call can take, with all its attempts, batches and pages.
            consistency: The default consistency level, such as `max_staleness=2s`.
        """
        if not (0 < timeout < math.inf and 0 < deadline < math.inf):
            raise ValueError("`timeout` and `deadline` must be positive numbers of seconds")

        given = [endpoints] if isinstance(endpoints, Endpoint | str) else endpoints
        parsed = [Endpoint(item) if isinstance(item, str) else item for item in given]
        if not parsed:
            raise ValueError("at least one endpoint is required")

        peers = [Peer(endpoint, timeout, deadline) for endpoint in parsed]
        consistency = header_text("consistency", consistency)
        self._core = Core(peers, Key(key, key_file), deadline, consistency)

    def _close(self) -> None:
        for peer in self._core.peers:
            peer.pools.close()


def blocking(
    call: Callable[Concatenate[Core, P], Steps[T]],
) -> Callable[Concatenate["Client", P], T]:
    """Turns a call of the core into a method of `Client`."""

    @wraps(call)
    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> T:
        steps = call(self._core, *args, **kwargs)
        error: Exception | None = None
        while True:
            try:
                step = steps.send(error)
            except StopIteration as stop:
                result: T = stop.value
                return result
            error = self._perform(step)

    return method


def awaitable(
    call: Callable[Concatenate[Core, P], Steps[T]],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    """Turns a call of the core into a method of `AsyncClient`."""

    @wraps(call)
    async def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        steps = call(self._core, *args, **kwargs)
        error: Exception | None = None
        while True:
            try:
                step = steps.send(error)
            except StopIteration as stop:
                result: T = stop.value
                return result
            error = await self._perform(step)

    return method


class Client(BaseClient):
    """Requests decisions. Create one, and share it between threads and forked processes.

    Every call raises `CannotDecideError` if no endpoint decides.
    """

    check = blocking(Core.check)
    require = blocking(Core.require)
    check_many = blocking(Core.check_many)
    allowed_actions = blocking(Core.allowed_actions)
    filter = blocking(Core.filter)

    def close(self) -> None:
        """Closes the connections."""
        self._close()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _perform(self, step: Attempt | Sleep) -> Exception | None:
        if isinstance(step, Sleep):
            time.sleep(step.seconds)
            return None

        try:
            step.run()
        except (OSError, ValueError) as error:
            return error
        return None


class AsyncClient(BaseClient):
    """Like `Client`, with methods to await. Any number of event loops can share it."""

    check = awaitable(Core.check)
    require = awaitable(Core.require)
    check_many = awaitable(Core.check_many)
    allowed_actions = awaitable(Core.allowed_actions)
    filter = awaitable(Core.filter)

    async def aclose(self) -> None:
        """Closes the connections."""
        self._close()

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def _perform(self, step: Attempt | Sleep) -> Exception | None:
        if isinstance(step, Sleep):
            await anyio.sleep(step.seconds)
            return None

        try:
            await step.run_in_thread()
        except Exception as error:
            return error
        return None
