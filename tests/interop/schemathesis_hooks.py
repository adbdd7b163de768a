"""Gives schemathesis real objects to work on, and records which operations succeeded.

Random IDs would only ever get 404. The table of the authorization test has a valid request for
every operation, so these hooks send that request as an example, and mix its IDs and fields into the
generated ones. An operation never works on an organisation that another has changed, so no request
can lock the later ones out.
"""

import itertools
import os
import random
import re
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote

import requests
import schemathesis
import yaml
from schemathesis import Case, HookContext, Response
from schemathesis.core.parameters import ParameterLocation

HERE = Path(__file__).parent
TABLE = HERE.parents[1] / "node/src/api/rest/tests/authorization/operations.yaml"
ROWS = yaml.safe_load(TABLE.read_text())
POLICY = yaml.safe_load((HERE / "organisation.yaml").read_text())
# The operations that the owner `ann` may not call, with a caller who may.
CALLERS = {
    "createOrganisation": "operator",
    "suspendOrganisation": "operator",
    "resumeOrganisation": "operator",
    "withdrawProposal": "ci",
    "redeemInvitation": "invitation",
}
# Almost any generated value of these is refused before the rest of the request is looked at.
OPAQUE = [
    "expect",
    "cursor",
    "proposal_duration_s",
    "schedule_at",
    "schedule_time_zone",
    "Idempotency-Key",
    "If-Match",
    "If-None-Match",
    "X-Bailiwick-Consistency",
]

session = requests.Session()
chance = random.Random(os.environ["SEED"])
numbers = itertools.count(1)
responses = Path("responses.tsv").open("w", buffering=1)  # noqa: SIM115


class Organisation:
    """A new organisation with the objects that the table's requests name."""

    def __init__(self) -> None:
        self.code = f"org-{next(numbers)}"
        self.keys = {"operator": Path("operator.key").read_text().strip()}
        self.changed_by: str | None = None
        body = {"org": self.code, "name": "Test", "owner": "ann", "owner_name": "Ann"}
        self.post("operator", "/v1/orgs", body)
        self.post("operator", "policy/apply", POLICY)
        for user in ["ann", "ci", "stan"]:
            body = {"id": f"{self.code}.{user}", "kind": "user", "user": user}
            self.keys[user] = self.post("operator", "credentials", body)["secret"]
        self.post("ann", "credentials", {"id": f"{self.code}.gateway", "kind": "enforcement-point"})
        self.keys["invitation"] = self.post("ann", "users/tess/invitations", {})["secret"]

        self.post("ann", "users/gone/suspend", None)
        loan = {"users": ["lent"], "places": ["store:s3"]}
        self.post("ann", "user-groups/temps/add-placed-members", loan)
        self.create_directories()
        self.create_reviews()

        allocation = {"stores": ["s2"], "group": "Admin", "duration_s": 3600}
        self.post("ann", "break-glass?reason=test", allocation)
        self.proposal = self.post("ci", "stores/s3/suspend?propose=true", None)["proposal"]
        self.schedule = self.post("ann", "stores/s3/suspend?schedule_at=1d", None)["schedule"]
        self.revision = self.post("ann", "stores/s4/suspend", None)["revision"]

    def create_directories(self) -> None:
        for directory in ["okta", "idle"]:
            self.post("ann", "directories", {"id": directory, "name": directory, "places": ["org"]})
        self.post("ann", "directories/okta/link", {"users": [{"id": "lina", "user_name": "lina"}]})

    def create_reviews(self) -> None:
        """Only a closed review can be deleted, and only an open one takes decisions."""
        self.post("ann", "reviews", {"id": "q3", "place": "store:s3"})
        self.post("ann", "reviews/q3/close", None)
        self.post("ann", "reviews", {"id": "q4", "place": "zone:north"})

    def post(self, caller: str, path: str, body: object) -> dict[str, Any]:
        path = path if path.startswith("/") else f"/v1/orgs/{self.code}/{path}"
        headers = {"Authorization": f"Bearer {self.keys[caller]}"}
        url, ca_file = os.environ["API_URL"] + path, os.environ["API_CA"]
        response = session.post(url, json=body, headers=headers, verify=ca_file, timeout=60)
        if not response.ok:
            raise RuntimeError(f"cannot set up {path}: {response.text}")
        return dict(response.json())


@dataclass
class Request:
    path: dict[str, Any]
    query: dict[str, Any]
    body: Any


def valid_request(case: Case, org: Organisation) -> Request:
    """The table's request for the operation, adapted to an organisation."""
    row = ROWS[operation_id(case)]
    url = row["url"] if row["url"].startswith("/") else f"/v1/orgs/acme/{row['url']}"
    url = url.replace("/orgs/acme", f"/orgs/{org.code}")
    url = url.replace("/credentials/", f"/credentials/{org.code}.")
    url = url.replace("$request", org.proposal).replace("$revision", str(org.revision))
    url = url.replace("$schedule", str(org.schedule))
    url = re.sub(r"time=[^&]*", f"time={datetime.now(timezone.utc):%FT%T}Z", url)
    path, _, query = url.partition("?")
    pairs = zip(case.operation.path.split("/"), path.split("/"), strict=True)
    texts = {name.strip("{}"): text for name, text in pairs if name.startswith("{")}
    schemas = {it.name: it.definition["schema"] for it in case.operation.path_parameters}
    parameters = {
        name: text if schemas[name].get("type") == "string" else typed(text)
        for name, text in texts.items()
    }
    body = row.get("body")
    if isinstance(body, dict) and re.search("Credential|Key|Invitation", operation_id(case)):
        # The IDs of credentials are unique in the cluster.
        body = {name: value for name, value in body.items() if name != "id"}
    return Request(parameters, {name: typed(text) for name, text in parse_qsl(query)}, body)


def typed(text: str) -> object:
    return int(text) if text.isdigit() else {"true": True}.get(text, text)


def operation_id(case: Case) -> str:
    return str(case.operation.definition.raw["operationId"])


def phase(case: Case) -> str:
    return case.meta.phase.name.value if case.meta else "examples"


def is_valid(case: Case, location: ParameterLocation) -> bool:
    """Whether schemathesis made this part of the request conform to its schema."""
    part = case.meta.components.get(location) if case.meta else None
    return part is None or part.mode.is_positive


current: Organisation | None = None


def organisation_for(case: Case) -> Organisation:
    global current
    if current is None or current.changed_by not in (None, f"{phase(case)} {operation_id(case)}"):
        current = Organisation()
    return current


@schemathesis.hook
def before_add_examples(context: HookContext, examples: list[Case]) -> None:
    """Adds the valid request, and before a change also its dry run, proposal and schedule."""
    assert context.operation is not None
    is_change = any(parameter.name == "dry_run" for parameter in context.operation.query)
    # The last example is sent first.
    stages: list[dict[str, Any]] = [{"schedule_at": "1d"}, {"propose": True}, {"dry_run": True}]
    options: list[dict[str, Any]] = [{}, *stages] if is_change else [{}]
    examples[:] = [context.operation.Case(query=query) for query in options]


@schemathesis.hook
def before_call(_: HookContext, case: Case, kwargs: dict[str, Any]) -> None:
    org = organisation_for(case)
    valid = valid_request(case, org)
    if phase(case) == "examples":
        case.path_parameters, case.query = valid.path, {**valid.query, **case.query}
        if valid.body is not None:
            case.body = valid.body
            case.media_type = "text/csv" if isinstance(valid.body, str) else "application/json"
    else:
        mix(case, valid)
    if operation_id(case) == "streamEvents" and is_valid(case, ParameterLocation.QUERY):
        case.query = valid.query  # Any other stream might never end.
    key = org.keys[CALLERS.get(operation_id(case), "ann")]
    kwargs["auth"] = lambda request: authorize(request, key)


def authorize(request: requests.PreparedRequest, key: str) -> requests.PreparedRequest:
    request.headers["Authorization"] = f"Bearer {key}"
    return request


def mix(case: Case, valid: Request) -> None:
    """Replaces some valid but random values with real ones. Invalid values are kept."""
    if is_valid(case, ParameterLocation.PATH):
        record_decoded_path(case)
        real = {name: it for name, it in valid.path.items() if name == "org" or often()}
        case.path_parameters = {**case.path_parameters, **real}
    if is_valid(case, ParameterLocation.QUERY) and often():
        case.query = {**case.query, **valid.query}
    if is_valid(case, ParameterLocation.BODY) and valid.body is not None and often():
        if isinstance(case.body, dict) and isinstance(valid.body, dict):
            generated = {name: it for name, it in case.body.items() if name not in valid.path}
            case.body = {**generated, **{name: it for name, it in valid.body.items() if often()}}
        elif isinstance(case.body, str) and isinstance(valid.body, str):
            case.body = valid.body + case.body
    # The coverage phase varies one parameter at a time, and names it.
    varied = getattr(case.meta.phase.data, "parameter", None) if case.meta else None
    if phase(case) == "coverage" or often():
        for name in set(OPAQUE) - {varied}:
            case.headers.pop(name, None)
            if phase(case) == "coverage" or is_valid(case, ParameterLocation.QUERY):
                case.query.pop(name, None)


def record_decoded_path(case: Case) -> None:
    """Schemathesis validates a changed path again, and `store%3As3` matches no place's pattern."""
    decoded = {
        name: unquote(value) if isinstance(value, str) else value
        for name, value in case.path_parameters.items()
    }
    if case.meta:
        case.meta.raw_containers.setdefault(ParameterLocation.PATH, decoded)


def often() -> bool:
    return chance.random() < 0.8


def reports_change(response: Response) -> bool:
    """A change that is sent in batches, such as closing a review, has no single request ID."""
    if "x-bailiwick-request-id" in response.headers:
        return True

    is_json = response.headers.get("content-type") == ["application/json"]
    body = response.json() if is_json and response.content else None
    return isinstance(body, dict) and body.get("changed") is True


@schemathesis.hook
def after_call(_: HookContext, case: Case, response: Response) -> None:
    print(phase(case), operation_id(case), response.status_code, sep="\t", file=responses)
    if current is not None and reports_change(response):
        # An invitation works only once, so even the same operation then needs a new one.
        is_spent = operation_id(case) == "redeemInvitation" and response.status_code == 201
        current.changed_by = "redemption" if is_spent else f"{phase(case)} {operation_id(case)}"
