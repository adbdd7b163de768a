"""The FastAPI dependency and error handlers, with both clients."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Annotated

import pytest
from fastapi import Depends, FastAPI, Header, WebSocket, WebSocketDisconnect
from fastapi.testclient import TestClient
from starlette.testclient import WebSocketDenialResponse

from bailiwick import AsyncClient, Client, Decision, Endpoint, Resource
from bailiwick.fastapi import Guard, add_error_handlers, tracing
from support import DENIAL, ENDPOINTS, KEY_FILE, PERMIT, Response, Serve

Kind = type[Client] | type[AsyncClient]

pytestmark = pytest.mark.parametrize("kind", [Client, AsyncClient])


def current_user(user: Annotated[str, Header()]) -> str:
    return user


def refund(store: str) -> Resource:
    return Resource("refund", 7, place=f"store:{store}")


def cashier(cashier: str) -> dict[str, str]:
    return {"cashier": cashier}


@contextmanager
def browse(kind: Kind, endpoint: Endpoint) -> Iterator[TestClient]:
    client = kind(endpoint, key_file=KEY_FILE)
    app = FastAPI()
    add_error_handlers(app)
    guard = Guard(client, subject=current_user)

    @app.post("/{store}/override")
    def override(
        permit: Annotated[Decision, Depends(guard("override", refund, context=cashier))],
    ) -> str:
        return permit.reason

    claims = guard("view", Resource("claim", 0), enforces=["own_only"], consistency="linearizable")

    @app.get("/claims")
    def list_claims(permit: Annotated[Decision, Depends(claims)]) -> str:
        return permit.request_id

    @app.websocket("/live", dependencies=[Depends(claims)])
    async def live(socket: WebSocket) -> None:
        await socket.accept()
        await socket.send_text("open")
        async with AsyncClient(endpoint, key_file=KEY_FILE) as own:
            await own.require("manager", "view", refund("dover"), **tracing(socket))

    with TestClient(app, headers={"user": "manager"}) as browser:
        yield browser
        assert browser.portal
        browser.portal.call(client.close if isinstance(client, Client) else client.aclose)


def test_a_permit_reaches_the_route_and_a_denial_is_403(kind: Kind) -> None:
    with browse(kind, ENDPOINTS["node"]) as browser:
        assert browser.post("/dover/override?cashier=cashier").json() == "permit_scope"
        denied = browser.post("/dover/override?cashier=manager", headers={"X-Request-ID": "r1"})

    assert denied.status_code == 403
    assert denied.json() == {
        "detail": "Forbidden",
        "reason": "condition_failed",
        "request_id": "r1",
    }


def test_no_decision_is_503_and_only_the_log_names_the_node(
    kind: Kind, serve: Serve, caplog: pytest.LogCaptureFixture
) -> None:
    node = serve(Response(429, "quota", {"Retry-After": "60"}))
    with browse(kind, node.endpoint) as browser:
        response = browser.get("/claims")

    assert response.status_code == 503
    assert 1 < int(response.headers["Retry-After"]) <= 60
    assert "127.0.0.1" not in response.text
    assert node.endpoint.url in caplog.text and response.json()["request_id"] in caplog.text


def test_options_and_valid_tracing_headers_are_passed_on(kind: Kind, serve: Serve) -> None:
    node = serve(PERMIT)
    with browse(kind, node.endpoint) as browser:
        headers = {"X-Request-ID": "x" * 300, "traceparent": "00-1-2-01"}
        request_id = browser.get("/claims", headers=headers).json()

    (request,) = node.requests
    assert request.headers["x-request-id"] == request_id != headers["X-Request-ID"]
    assert request.headers["traceparent"] == "00-1-2-01"
    assert request.headers["x-bailiwick-consistency"] == "linearizable"
    assert request.json["context"] == {"supported_obligations": ["custom"]}


@pytest.mark.parametrize(
    ("refusal", "status", "code"), [(DENIAL, 403, 1008), (Response(500), 503, 1013)]
)
def test_a_websocket_is_refused_or_closed(
    kind: Kind, serve: Serve, refusal: Response, status: int, code: int
) -> None:
    with browse(kind, serve(PERMIT, refusal).endpoint) as browser:
        with browser.websocket_connect("/live") as socket:
            assert socket.receive_text() == "open"
            with pytest.raises(WebSocketDisconnect) as closed:
                socket.receive_text()

        with pytest.raises(WebSocketDenialResponse) as refused, browser.websocket_connect("/live"):
            pass

    assert (closed.value.code, refused.value.status_code) == (code, status)
