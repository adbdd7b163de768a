"""The applications that test_servers.py serves. `GET /USER/AMOUNT` responds with the decision."""

import asyncio
import json
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from fastapi import FastAPI
from fastapi.responses import PlainTextResponse

from bailiwick import AsyncClient, CannotDecideError, Client, Decision, Endpoint
from support import KEY_FILE, refund

endpoints = [Endpoint(**fields) for fields in json.loads(os.environ["ENDPOINTS"])]
client = Client(endpoints, key_file=KEY_FILE, timeout=2)
async_client = AsyncClient(endpoints, key_file=KEY_FILE, timeout=2)
api = FastAPI()


def describe(decision: Decision) -> str:
    return "permit" if decision else f"deny: {decision.detail}"


def wsgi(environ: dict[str, str], start_response: Callable[..., object]) -> list[bytes]:
    _, user, amount = environ["PATH_INFO"].split("/")
    try:
        text = describe(client.check(user, "issue", refund(int(amount)), request_id="same"))
    except CannotDecideError:
        text = "undecided"
    start_response("200 OK", [])
    return [text.encode()]


@api.get("/{user}/{amount}", response_class=PlainTextResponse)
async def asgi(user: str, amount: int) -> str:
    try:
        return describe(await async_client.check(user, "issue", refund(amount), request_id="same"))
    except CannotDecideError:
        return "undecided"


def check_at_start() -> None:
    """Leaves connections that belong to the server's parent process, and to a closed loop."""
    client.require("cashier", "issue", refund(1))
    asyncio.run(async_client.require("cashier", "issue", refund(1)))


# uvicorn may import this module inside its own event loop.
with ThreadPoolExecutor() as thread:
    thread.submit(check_at_start).result()
