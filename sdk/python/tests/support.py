"""The servers and shared cases that `scripts/test-sdk` provides, and a mock of a faulty node."""

import json
import os
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Protocol

from bailiwick import Client, Endpoint, Resource

CASES = Path(os.environ["BAILIWICK_SDK_CASES"])
FIXTURE = json.loads(Path(os.environ["BAILIWICK_SDK_FIXTURE"]).read_bytes())
ENDPOINTS = {name: Endpoint(**fields) for name, fields in FIXTURE["endpoints"].items()}
KEY_FILE = Path(FIXTURE["key_file"])
# The user whom only the endpoint `blocking` denies.
BLOCKED = "manager"

Json = dict[str, Any]


def refund(amount: int) -> Resource:
    """A refund that `cashier` and `manager` may issue if its amount is at most 50."""
    return Resource(
        "refund", 7, place="store:dover", currency="GBP", created_by="auditor", amount=amount
    )


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, "the condition was not met in time"
        time.sleep(0.01)


def load_cases(name: str) -> list[Json]:
    def decode(value: Json) -> Json | Decimal:
        return Decimal(value["$decimal"]) if "$decimal" in value else value

    return list(json.loads((CASES / name).read_bytes(), object_hook=decode))


class Connect(Protocol):
    """Creates a `Client`, or an `AsyncClient` that behaves as one."""

    def __call__(self, *endpoints: "Endpoint | Mock", **settings: object) -> Client: ...


@dataclass(frozen=True)
class Response:
    status: int = 200
    body: Json | str = ""
    headers: Mapping[str, str] = field(default_factory=dict)


def answer(permitted: object, **context: object) -> Json:
    return {"decision": permitted, "context": {"reason": "mock", **context}}


PERMIT = Response(body=answer(True))
DENIAL = Response(body=answer(False))
DISCONNECT = Response(status=0)
SILENCE = Response(status=1)
TRICKLE = Response(body=" " * 100_000)


@dataclass(frozen=True)
class Received:
    headers: Mapping[str, str]
    body: bytes

    @property
    def json(self) -> Json:
        return dict(json.loads(self.body))


class Mock(ThreadingHTTPServer):
    """Gives its responses in order, and then repeats the last."""

    request_queue_size = 64

    def __init__(self, responses: Iterable[Response]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.responses = list(responses)
        self.requests: list[Received] = []
        self.closing = threading.Event()
        self.endpoint = Endpoint(f"http://127.0.0.1:{self.server_port}")
        threading.Thread(target=self.serve_forever, args=[0.005], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.closing.set()
        self.shutdown()
        self.server_close()


class Serve(Protocol):
    def __call__(self, *responses: Response) -> Mock: ...


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Mock

    def do_POST(self) -> None:
        mock = self.server
        response = mock.responses[min(len(mock.requests), len(mock.responses) - 1)]
        headers = {name.lower(): value for name, value in self.headers.items()}
        mock.requests.append(Received(headers, self.rfile.read(int(headers["content-length"]))))

        if response is SILENCE:
            mock.closing.wait()
        if response is SILENCE or response is DISCONNECT:
            self.close_connection = True
        else:
            with suppress(ConnectionError):
                self.respond(response)

    def respond(self, response: Response) -> None:
        text = response.body if isinstance(response.body, str) else json.dumps(response.body)
        headers = {"X-Bailiwick-Revision": "7", "X-Bailiwick-Staleness-Ms": "250"}
        self.send_response(response.status)
        for name, value in {**headers, "Content-Length": len(text), **response.headers}.items():
            self.send_header(name, str(value))
        self.end_headers()

        if response is TRICKLE:
            while not self.server.closing.wait(0.01):
                self.wfile.write(b" ")
        else:
            self.wfile.write(text.encode())

    def log_message(self, format: str, *args: object) -> None:
        pass
