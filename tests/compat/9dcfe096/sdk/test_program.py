"""A program that uses every public name of the Python package of 6c001bde. Never edit it."""

import asyncio
import json
import os
from decimal import Decimal
from importlib.metadata import metadata
from pathlib import Path
from typing import Annotated

import pytest
import sqlalchemy as sa
from fastapi import Depends, FastAPI, Request, WebSocket, WebSocketDisconnect
from fastapi.testclient import TestClient
from starlette.testclient import WebSocketDenialResponse

from bailiwick import (
    Action,
    AsyncClient,
    CallOptions,
    CannotDecideError,
    Check,
    Clause,
    Client,
    Condition,
    Decision,
    DeniedError,
    Endpoint,
    Failure,
    Filter,
    FilterError,
    Resource,
    Subject,
)
from bailiwick.fastapi import Guard, add_error_handlers, tracing
from bailiwick.sqlalchemy import Columns, MinorUnits
from bailiwick.testing import DevNode, DevNodeError, dev_node

FIXTURE = json.loads(Path(os.environ["BAILIWICK_SDK_FIXTURE"]).read_bytes())
POLICY = Path(os.environ["BAILIWICK_SDK_CASES"]) / "policy.yaml"
KEY_FILE = Path(FIXTURE["key_file"])
NODE = Endpoint(**FIXTURE["endpoints"]["node"])
STOPPED = Endpoint(**FIXTURE["endpoints"]["stopped"])
FOLLOWER = FIXTURE["endpoints"]["follower"]["url"]


def refund(amount: Decimal) -> Resource:
    return Resource(
        "refund", 7, place="store:dover", amount=amount, currency="GBP", created_by="manager"
    )


SMALL = refund(Decimal("9.50"))
LARGE = refund(Decimal("99"))


def test_distribution() -> None:
    extras = metadata("bailiwick").get_all("Provides-Extra") or []
    assert {"fastapi", "pytest", "sqlalchemy"} <= set(extras)


def test_client() -> None:
    options = CallOptions(
        context={"mfa": True},
        enforces=["own_only"],
        consistency="local",
        request_id="r1",
        traceparent="00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    )
    client = Client(
        endpoints=[FOLLOWER, NODE], key_file=KEY_FILE, timeout=30, deadline=60, consistency="local"
    )

    permit = client.require(Subject(type="user", id="cashier"), Action("issue"), SMALL, **options)
    assert permit == Decision(
        permitted=True,
        reason="permit_scope",
        detail=None,
        obligations={},
        request_id="r1",
        revision=permit.revision,
        staleness=permit.staleness,
        stale=permit.stale,
    )
    assert not client.check(subject="cashier", action="issue", resource=LARGE)

    checks = [Check("cashier", "issue", SMALL), Check("cashier", "issue", LARGE, context={})]
    assert list(map(bool, client.check_many(checks=checks))) == [True, False]
    assert client.allowed_actions("cashier", SMALL, actions=["issue", "export"]) == ["issue"]
    client.close()


def test_async_client() -> None:
    async def main() -> None:
        async with AsyncClient(NODE, key=KEY_FILE.read_text()) as client:
            assert await client.require("cashier", "issue", SMALL)
            assert not await client.check("cashier", "issue", LARGE)
            assert (await client.check_many([Check("cashier", "issue", SMALL)]))[0]
            assert await client.allowed_actions("cashier", SMALL, ["issue"]) == ["issue"]
            assert (await client.filter("cashier", "view", "refund")).limited_to is None
        await client.aclose()

    asyncio.run(main())


def test_errors() -> None:
    with Client([STOPPED, NODE], key_file=KEY_FILE) as client, pytest.raises(DeniedError) as denied:
        client.require("cashier", "issue", LARGE)
    assert DeniedError(denied.value.decision).decision.reason == "condition_failed"

    with Client(STOPPED, key_file=KEY_FILE) as client, pytest.raises(CannotDecideError) as failed:
        client.check("cashier", "issue", SMALL, request_id="r1")
    error = failed.value
    assert error.failures == (Failure(STOPPED.url, error.failures[0].message, status=None),)
    assert CannotDecideError(error.failures, error.request_id, error.retry_after).request_id == "r1"


def test_filter() -> None:
    with Client(FOLLOWER, key_file=KEY_FILE) as client:
        sold: Filter = client.filter("cashier", "view", resource_type="refund")
        voidable = client.filter("cashier", "void", "refund")

    is_seller = Condition(
        property="soldBy", type="person", operator="in", values=(), operand="subject", negated=False
    )
    clause = Clause(stores=("dover",), own_only=False, tests=(is_seller,), obligations=frozenset())
    assert (sold.subject.id, sold.clauses, sold.limited_to) == ("cashier", (clause,), "store:dover")

    refunds = sa.Table(
        "refunds",
        sa.MetaData(),
        sa.Column("store", sa.String),
        sa.Column("seller", sa.String),
        sa.Column("pence", sa.Integer),
    )
    columns = Columns(
        store=refunds.c.store,
        creator=refunds.c.seller,
        assignee=None,
        properties={"amount": MinorUnits(column=refunds.c.pence, scale=2)},
    )
    rows = [("dover", "cashier", 950), ("dover", "cashier", 9900), ("dover", "manager", 100)]
    with sa.create_engine("sqlite://").begin() as database:
        refunds.create(database)
        database.execute(refunds.insert().values(rows))
        condition = columns.where(permitted=voidable, names=[], email="cashier@shop.example")
        assert database.scalars(sa.select(refunds.c.pence).where(condition)).all() == [950]

    with pytest.raises(FilterError):
        columns.where(sold)


def test_fastapi() -> None:
    app = FastAPI()
    add_error_handlers(app=app)
    guard = Guard(client=Client(NODE, key_file=KEY_FILE), subject=lambda: "cashier")
    may_issue = guard("issue", refund, context=lambda: {}, enforces=[], consistency="local")

    @app.get("/{amount}")
    def issue(request: Request, permit: Annotated[Decision, Depends(may_issue)]) -> bool:
        return permit.request_id == tracing(request=request)["request_id"]

    with TestClient(app, headers={"X-Request-ID": "r1"}) as browser:
        assert browser.get("/9.50").json() is True
        denial = browser.get("/99")
    assert denial.status_code == 403
    assert {"detail", "reason", "request_id"} <= denial.json().keys()


def test_websocket() -> None:
    app = FastAPI()
    add_error_handlers(app)
    client = AsyncClient(NODE, key_file=KEY_FILE)
    may_issue = Guard(client, subject=lambda: "cashier")("issue", refund)

    @app.websocket("/{amount}", dependencies=[Depends(may_issue)])
    async def issue(socket: WebSocket) -> None:
        await socket.accept()
        await client.require("cashier", "issue", LARGE, **tracing(socket))

    with TestClient(app) as browser:
        with (
            browser.websocket_connect("/9.50") as socket,
            pytest.raises(WebSocketDisconnect) as closed,
        ):
            socket.receive_text()
        with pytest.raises(WebSocketDenialResponse) as refused, browser.websocket_connect("/99"):
            pass
    assert (closed.value.code, refused.value.status_code) == (1008, 403)


@pytest.mark.bailiwick(policy=POLICY, time="2027-03-22T10:00:00Z", program="bailiwick-node")
def test_dev_node(bailiwick_node: DevNode) -> None:
    with bailiwick_node.client() as client:
        assert client.check("cashier", "issue", SMALL)
    assert isinstance(bailiwick_node.async_client(), AsyncClient)
    assert bailiwick_node.endpoint.ca
    assert bailiwick_node.key_file.is_relative_to(bailiwick_node.state)

    with pytest.raises(DevNodeError), dev_node(policy=POLICY, time=None, program="missing"):
        pass
