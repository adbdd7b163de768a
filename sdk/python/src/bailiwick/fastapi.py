"""A FastAPI dependency that requires a permit, and the responses to the client's errors."""

import logging
import math
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Annotated

from fastapi import Depends, FastAPI, WebSocket, status
from fastapi.concurrency import run_in_threadpool
from fastapi.requests import HTTPConnection
from fastapi.responses import JSONResponse
from fastapi.websockets import WebSocketState

from ._client import AsyncClient, Client
from ._config import is_header_text
from ._errors import CannotDecideError, DeniedError
from ._model import Action, CallOptions, Decision, Resource, Subject

__all__ = ["Guard", "add_error_handlers", "tracing"]

_logger = logging.getLogger("bailiwick")

_Dependency = Callable[..., object]


@dataclass(frozen=True)
class Guard:
    """Creates dependencies that raise `DeniedError` unless the subject may do an action.

    `subject` is the application's dependency that returns the signed-in user's name or a `Subject`.
    """

    client: Client | AsyncClient
    subject: _Dependency

    def __call__(
        self,
        action: Action | str,
        resource: Resource | _Dependency,
        *,
        context: _Dependency | None = None,
        enforces: Collection[str] = (),
        consistency: str | None = None,
    ) -> Callable[..., Awaitable[Decision]]:
        """Returns a dependency, whose value is the permit.

        `resource` is a `Resource` or a dependency that returns one, and `context` is a dependency
        that returns a mapping.
        """
        get_resource = _constant(resource) if isinstance(resource, Resource) else resource

        async def require(
            request: HTTPConnection,
            subject: Annotated[Subject | str, Depends(self.subject)],
            instance: Annotated[Resource, Depends(get_resource)],
            facts: Annotated[Mapping[str, object] | None, Depends(context or _constant(None))],
        ) -> Decision:
            options = tracing(request)
            options.update({"context": facts, "enforces": enforces, "consistency": consistency})
            if isinstance(self.client, AsyncClient):
                return await self.client.require(subject, action, instance, **options)
            return await run_in_threadpool(
                self.client.require, subject, action, instance, **options
            )

        return require


def tracing(request: HTTPConnection) -> CallOptions:
    """Returns a request's ID and trace context, for `client.check(..., **tracing(request))`."""

    def header(name: str) -> str | None:
        value = request.headers.get(name, "")
        return value if is_header_text(value) else None

    return {"request_id": header("X-Request-ID"), "traceparent": header("traceparent")}


def add_error_handlers(app: FastAPI) -> None:
    """Responds to `DeniedError` with 403, and to `CannotDecideError` with 503.

    A WebSocket that is already open is closed instead, with the code 1008 or 1013.
    """
    app.exception_handler(DeniedError)(_forbidden)
    app.exception_handler(CannotDecideError)(_unavailable)


async def _forbidden(request: HTTPConnection, error: DeniedError) -> JSONResponse | None:
    # The denial's detail quotes the policy and the resource, which the user may not be able to see.
    decision = error.decision
    body = {"detail": "Forbidden", "reason": decision.reason, "request_id": decision.request_id}
    return await _refuse(request, JSONResponse(body, 403), status.WS_1008_POLICY_VIOLATION)


async def _unavailable(request: HTTPConnection, error: CannotDecideError) -> JSONResponse | None:
    _logger.error("%s", error)
    body = {"detail": "Authorization is unavailable", "request_id": error.request_id}
    response = JSONResponse(body, 503, {"Retry-After": str(math.ceil(error.retry_after or 1))})
    return await _refuse(request, response, status.WS_1013_TRY_AGAIN_LATER)


async def _refuse(
    request: HTTPConnection, response: JSONResponse, close_code: int
) -> JSONResponse | None:
    if not isinstance(request, WebSocket):
        return response

    can_respond = "websocket.http.response" in request.scope.get("extensions", {})
    if request.application_state is WebSocketState.CONNECTING and can_respond:
        await request.send_denial_response(response)
    elif request.application_state is not WebSocketState.DISCONNECTED:
        await request.close(close_code)
    return None


def _constant(value: object) -> _Dependency:
    async def dependency() -> object:
        return value

    return dependency
