"""The calls that `Client` and `AsyncClient` share, as generators of the steps that they take."""

import secrets
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from . import _decode, _encode
from ._config import Key, header_text
from ._decode import FilterPage
from ._errors import CannotDecideError, DeniedError
from ._failover import Call, Steps
from ._model import Action, CallOptions, Check, Clause, Decision, Filter, Resource, Subject
from ._peer import Peer

if TYPE_CHECKING:
    from typing_extensions import Unpack

FILTER_RESTARTS_MAX = 2


@dataclass(frozen=True)
class Core:
    """The settings and the endpoints of a client."""

    peers: Sequence[Peer]
    key: Key
    deadline: float
    consistency: str

    def check(
        self,
        subject: Subject | str,
        action: Action | str,
        resource: Resource,
        **options: "Unpack[CallOptions]",
    ) -> Steps[Decision]:
        """Decides whether the subject may do the action. A denial is falsy."""
        call = self.start(options)
        body = _encode.evaluation(Check(subject, action, resource), call.context, call.enforces)
        read = partial(_decode.decision, request_id=call.request_id, enforces=call.enforces)
        return (yield from call.post("evaluation", body, read))

    def require(
        self,
        subject: Subject | str,
        action: Action | str,
        resource: Resource,
        **options: "Unpack[CallOptions]",
    ) -> Steps[Decision]:
        """Returns a permit, or raises `DeniedError`."""
        decision = yield from self.check(subject, action, resource, **options)
        if not decision:
            raise DeniedError(decision)
        return decision

    def check_many(
        self, checks: Iterable[Check], **options: "Unpack[CallOptions]"
    ) -> Steps[list[Decision]]:
        """Decides any number of checks, and returns their decisions in the same order."""
        return (yield from evaluate_all(self.start(options), checks, display_only=False))

    def allowed_actions(
        self,
        subject: Subject | str,
        resource: Resource,
        actions: Iterable[str],
        **options: "Unpack[CallOptions]",
    ) -> Steps[list[str]]:
        """Returns those of the actions that the subject may do, to decide which buttons to show.

        These checks stay out of the decision log. Call `require` before doing an action.
        """
        names = list_of_names("actions", actions)
        checks = [Check(subject, name, resource) for name in names]
        decisions = yield from evaluate_all(self.start(options), checks, display_only=True)
        return [name for name, decision in zip(names, decisions, strict=True) if decision]

    def filter(
        self,
        subject: Subject | str,
        action: Action | str,
        resource_type: str,
        **options: "Unpack[CallOptions]",
    ) -> Steps[Filter]:
        """Describes the instances on which the subject may do the action, for a database query."""
        subject = _encode.as_subject(subject)
        pages = yield from fetch_pages(self.start(options), subject, action, resource_type)
        return Filter(
            subject=subject,
            clauses=merge_clauses(pages),
            limited_to=pages[0].limited_to,
            **vars(pages[0].answer),
        )

    def start(self, options: CallOptions) -> Call:
        if unknown := options.keys() - CallOptions.__optional_keys__:
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")

        request_id = header_text("request_id", options.get("request_id") or secrets.token_hex(16))
        consistency = header_text("consistency", options.get("consistency") or self.consistency)
        headers = {
            "Content-Type": "application/json",
            "X-Request-ID": request_id,
            "X-Bailiwick-Consistency": consistency,
        }
        if traceparent := options.get("traceparent"):
            headers["traceparent"] = header_text("traceparent", traceparent)

        return Call(
            peers=self.peers,
            key=self.key,
            headers=headers,
            level=consistency.partition("=")[0],
            request_id=request_id,
            context=options.get("context") or {},
            enforces=frozenset(list_of_names("enforces", options.get("enforces", ()))),
            deadline=time.monotonic() + self.deadline,
        )


def list_of_names(parameter: str, names: Iterable[str]) -> list[str]:
    """Refuses a single string, which would count as a list of its letters."""
    if isinstance(names, str):
        raise TypeError(f"`{parameter}` must be a list: pass [{names!r}]")
    return list(names)


def evaluate_all(call: Call, checks: Iterable[Check], display_only: bool) -> Steps[list[Decision]]:
    evaluations = [
        _encode.evaluation(check, call.context, call.enforces, f"checks[{index}]")
        for index, check in enumerate(checks)
    ]

    decisions: list[Decision] = []
    for chunk in _encode.chunks(evaluations):
        decisions += yield from evaluate(call, chunk, display_only)
    return decisions


def evaluate(call: Call, chunk: Sequence[bytes], display_only: bool) -> Steps[list[Decision]]:
    read = partial(
        _decode.decisions, request_id=call.request_id, enforces=call.enforces, count=len(chunk)
    )
    try:
        return (yield from call.post("evaluations", _encode.batch(chunk, display_only), read))
    except CannotDecideError as error:
        # A node also refuses a batch whose obligations list too many places, which only it knows.
        may_be_too_large = call.enforces and len(chunk) > 1 and error.failures[-1].status == 400
        if not may_be_too_large:
            raise

    middle = len(chunk) // 2
    first = yield from evaluate(call, chunk[:middle], display_only)
    second = yield from evaluate(call, chunk[middle:], display_only)
    return first + second


def fetch_pages(
    call: Call, subject: Subject, action: Action | str, resource_type: str
) -> Steps[list[FilterPage]]:
    """Fetches all pages from one endpoint, because a follower's cover only its own place."""
    encode = partial(
        _encode.filter_page, subject, action, resource_type, call.context, call.enforces
    )
    read = partial(_decode.filter_page, request_id=call.request_id, enforces=call.enforces)

    pages: list[FilterPage] = []
    restarts = 0
    while not pages or pages[-1].next_token:
        token, peer = (pages[-1].next_token, call.answered_by) if pages else ("", None)
        try:
            pages.append((yield from call.post("filter", encode(token), read, only=peer)))
        except CannotDecideError:
            # After the first page, the endpoint can fail, or lose the revision of that page.
            if not pages or restarts == FILTER_RESTARTS_MAX:
                raise
            pages.clear()
            restarts += 1
    return pages


def merge_clauses(pages: Iterable[FilterPage]) -> tuple[Clause, ...]:
    """Joins the clauses that differ only in their stores."""
    stores: dict[Clause, set[str]] = {}
    for page in pages:
        for clause in page.clauses:
            stores.setdefault(replace(clause, stores=()), set()).update(clause.stores)
    return tuple(replace(clause, stores=tuple(sorted(codes))) for clause, codes in stores.items())
