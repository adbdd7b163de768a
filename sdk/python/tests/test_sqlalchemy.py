"""Compares the rows that a filter selects with single checks, on each database."""

import enum
import os
import random
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import product
from typing import Any

import pytest
import sqlalchemy as sa

from bailiwick import Check, Clause, Client, Condition, Filter, FilterError, Resource, Subject
from bailiwick.sqlalchemy import Columns, MinorUnits
from support import ENDPOINTS, KEY_FILE, Json, load_cases

ROWS = 300
DATABASES = {"sqlite": "sqlite://"}
if url := os.environ.get("BAILIWICK_SDK_POSTGRES"):
    DATABASES["postgres"] = url.replace("postgresql://", "postgresql+psycopg://", 1)

TYPES: dict[type, Any] = {str: sa.Text, bool: sa.Boolean, int: sa.Integer}


@pytest.fixture(params=DATABASES)
def database(request: pytest.FixtureRequest) -> Iterator[sa.Connection]:
    engine = sa.create_engine(DATABASES[request.param])
    with engine.connect() as connection:
        yield connection
    engine.dispose()


@pytest.fixture(scope="module")
def client() -> Iterator[Client]:
    with Client(ENDPOINTS["node"], key_file=KEY_FILE, timeout=30, deadline=60) as client:
        yield client


def create_table(database: sa.Connection, rows: Sequence[Json], **types: object) -> sa.Table:
    """Stores rows under their positions. A column has the type of its values, unless given one."""
    kinds: Json = {
        name: TYPES.get(type(value))
        for row in rows
        for name, value in row.items()
        if value is not None
    }
    kinds |= types
    columns = [sa.Column(name, kind) for name, kind in kinds.items()]
    table = sa.Table(
        "items", sa.MetaData(), sa.Column("id", sa.Integer), *columns, prefixes=["TEMPORARY"]
    )
    table.create(database)
    database.execute(table.insert(), [{"id": index, **row} for index, row in enumerate(rows)])
    return table


def select(database: sa.Connection, table: sa.Table, where: sa.ColumnElement[bool]) -> list[int]:
    return list(database.scalars(sa.select(table.c.id).where(where).order_by(table.c.id)))


def permitted(client: Client, user: str, action: str, kind: str, rows: list[Json]) -> list[int]:
    resources = [Resource(kind, 1, place=f"store:{row['store']}", **row) for row in rows]
    decisions = client.check_many(Check(user, action, resource) for resource in resources)
    return [index for index, decision in enumerate(decisions) if decision]


def filter_of(*clauses: Clause, subject: str = "kim") -> Filter:
    return Filter(
        subject=Subject("user", subject),
        clauses=clauses,
        limited_to=None,
        request_id="test",
        revision=1,
        staleness=0,
        stale=False,
    )


def at_dover(*tests: Condition) -> Clause:
    return Clause(stores=("dover",), tests=tests)


def number(operator: str, *values: str, operand: str | None = None) -> Condition:
    return Condition(property="a", type="number", operator=operator, values=values, operand=operand)


def in_minor_units(row: Json, scales: Mapping[str, int]) -> Json:
    return {
        name: int(value.scaleb(scales[name])) if isinstance(value, Decimal) else value
        for name, value in row.items()
    }


@pytest.mark.parametrize("storage", ["minor units", "numeric"])
@pytest.mark.parametrize("case", load_cases("filters.json"), ids=lambda case: case["type"])
def test_random_rows(database: sa.Connection, client: Client, case: Json, storage: str) -> None:
    values: dict[str, list[object]] = case["values"]
    draw = random.Random(f"{case['type']} {storage}").choice
    rows = [{name: draw(choices) for name, choices in values.items()} for _ in range(ROWS)]

    # The two sides of `amount <= paid` get different scales.
    numbers = [name for name in values if any(isinstance(it, Decimal) for it in values[name])]
    scales = {name: 2 + index % 2 for index, name in enumerate(numbers)}
    if storage == "numeric":
        table = create_table(database, rows, **dict.fromkeys(numbers, sa.Numeric(12, 2)))
        scaled = {}
    else:
        table = create_table(database, [in_minor_units(row, scales) for row in rows])
        scaled = {name: MinorUnits(table.c[name], scale) for name, scale in scales.items()}
    columns = Columns(
        store=table.c.store,
        creator=table.c.created_by,
        assignee=table.c.assigned_to,
        properties={**dict(table.c.items()), **scaled},
    )

    for action in case["actions"]:
        counts = []
        for user in case["subjects"]:
            expected = permitted(client, user, action, case["type"], rows)
            where = columns.where(client.filter(user, action, case["type"]), names=[])
            assert select(database, table, where) == expected, (user, action)
            counts.append(len(expected))
        assert any(0 < count < ROWS for count in counts), action


@pytest.mark.parametrize("action", ["issue", "void"], ids=["!= subject", "= subject"])
def test_spellings_of_the_subject(database: sa.Connection, client: Client, action: str) -> None:
    spellings = [
        *["cashier", "Cashier", "cashiers", "a cashier", "cash ier", "José", "", " ", "\t\n"],
        *["user:cashier", "USER:cashier", "user: cashier", "SHOP\\cashier", "cashier:x", "user:"],
        *["application:cashier", "cashier\n", "\xa0cashier", "cashi\xe9r", "CASHI\xc9R"],
        *["cashie\u0301r", "cash\u200bier", "\uff43ashier", "cashier@shop.example"],
        *["Cashier@SHOP.example", "user:CASHIER@shop.example", "USER:cashier@shop.example"],
        *[" cashier@shop.example", "cashier@shopxexample", "cashier@other.example"],
    ]
    rows = [
        {"store": "dover", "created_by": name, "amount": 5, "currency": "GBP"} for name in spellings
    ]
    table = create_table(database, rows)
    columns = Columns(
        store=table.c.store, creator=table.c.created_by, properties=dict(table.c.items())
    )

    email = "cashier@shop.example"
    where = columns.where(client.filter(email, action, "refund"), names=["cashier"], email=email)
    expected = [spellings[index] for index in permitted(client, email, action, "refund", rows)]
    assert expected
    assert [spellings[index] for index in select(database, table, where)] == expected


@pytest.mark.parametrize(
    ("subject", "near", "other"),
    [
        ("0420", ["420", "00420.00", "user:420."], ["42", "4200", "420.5", 421]),
        ("strauß", ["STRAUSS", "Strauß"], ["straus"]),
        ("o'élise", ["O\u2019ÉLISE", "o'elise"], ["elise"]),
        ("a.b[c]^-", ["A.B[C]^-"], ["axb[c]^-"]),
        ("ab" * 16, ["{ABABABAB-ABAB-ABAB-ABAB-ABABABABABAB}"], ["ab" * 15 + "cd"]),
    ],
)
def test_near_matches_of_other_names(
    database: sa.Connection, subject: str, near: list[str], other: list[object]
) -> None:
    table = create_table(database, [{"store": "dover", "by": str(it)} for it in [*other, *near]])
    test = Condition(property=None, type="text", operator="!=")
    columns = Columns(store=table.c.store, creator=table.c.by)
    where = columns.where(filter_of(at_dover(test), subject=subject), names=[])
    assert select(database, table, where) == list(range(len(other)))


def test_stores_and_people_can_be_integers(database: sa.Connection) -> None:
    table = create_table(database, [{"store": store, "by": 7} for store in (1, 2)])
    columns = Columns(store=table.c.store, creator=table.c.by)
    where = columns.where(filter_of(Clause(stores=("2", "x"), own_only=True), subject="7"))
    assert select(database, table, where) == [1]


def test_bounds_between_and_beyond_the_integers(database: sa.Connection) -> None:
    pence = [-1, 0, 1, 5000, 5001, None]
    table = create_table(database, [{"store": "dover", "a": value} for value in pence])
    columns = Columns(store=table.c.store, properties={"a": MinorUnits(table.c.a)})
    bounds = ["0", "-0.005", "50", "50.000000000000000000000000000001", "3e9", "1e40", "-1e999999"]
    outcomes = {"<": {-1}, "<=": {-1, 0}, ">": {1}, ">=": {0, 1}, "in": {0}, "!=": {-1, 1}}

    for operator, bound, negated in product(outcomes, bounds, [False, True]):
        holds = [
            value is not None
            and int((Decimal(value) / 100).compare(Decimal(bound))) in outcomes[operator]
            for value in pence
        ]
        test = replace(number(operator, bound), negated=negated)
        selected = select(database, table, columns.where(filter_of(at_dover(test))))
        assert selected == [index for index, it in enumerate(holds) if it != negated], test


def test_a_decimal_column_compares_with_minor_units(database: sa.Connection) -> None:
    rows = [{"store": "dover", "a": Decimal("0.07"), "b": pence} for pence in (6, 7)]
    table = create_table(database, rows, a=sa.Numeric(8, 2))
    columns = Columns(store=table.c.store, properties={"a": table.c.a, "b": MinorUnits(table.c.b)})
    where = columns.where(filter_of(at_dover(number("<=", operand="resource.b"))))
    assert select(database, table, where) == [1]


def test_many_stores_are_bound_as_few_parameters(database: sa.Connection) -> None:
    table = create_table(database, [{"store": store} for store in ("3-19999", "x", "o'hare")])
    clauses = [Clause(stores=tuple(f"{n}-{code}" for code in range(20_000))) for n in range(4)]
    where = Columns(store=table.c.store).where(filter_of(*clauses, Clause(stores=("o'hare",))))
    assert select(database, table, where) == [0, 2]
    assert "hare" not in str(where.compile(database))


@pytest.mark.parametrize(
    ("clause", "message"),
    [
        (Clause(stores=(), own_only=True), "map `creator`"),
        (at_dover(Condition(property=None, type="text", operator="!=")), "map `creator`"),
        (at_dover(replace(number("<", "1"), property="b")), "tests `resource.b`"),
        (at_dover(number("<", operand="resource.b")), "tests `resource.b`"),
        (at_dover(number("<", operand="context.a")), "cannot express"),
        (at_dover(number("<", "1", operand="resource.a")), "cannot express"),
        (at_dover(number("like", "1")), "cannot express"),
        (at_dover(number("<", "NaN")), "invalid number"),
        (at_dover(replace(number("in", "192.0.2.0/24"), type="address")), "cannot express"),
        (at_dover(replace(number("in", "1"), type="text")), "needs a column of the type str"),
        (at_dover(replace(number("<", "1"), property="text")), "needs a numeric column"),
    ],
)
def test_what_cannot_be_expressed_is_an_error(clause: Clause, message: str) -> None:
    text = sa.column("text", sa.Text)
    columns = Columns(store=text, properties={"a": sa.column("a", sa.Integer), "text": text})
    with pytest.raises(FilterError, match=message):
        columns.where(filter_of(at_dover(), clause), names=[])


def test_excluding_the_subject_requires_its_other_names() -> None:
    columns = Columns(store=sa.column("store", sa.Text), creator=sa.column("by", sa.Text))
    test = Condition(property=None, type="text", operator="!=")
    with pytest.raises(FilterError, match="`names`"):
        columns.where(filter_of(at_dover(test)))


class State(enum.Enum):
    OPEN = "open"
    ARCHIVED = "archived"


def test_an_enum_column_must_store_the_values(database: sa.Connection) -> None:
    rows = [{"store": "dover", "state": state} for state in State]
    by_value = sa.Enum(State, values_callable=lambda _: ["open", "archived"], native_enum=False)
    table = create_table(database, rows, state=by_value)
    test = Condition(property="state", type="text", operator="!=", values=("archived",))

    columns = Columns(store=table.c.store, properties={"state": table.c.state})
    assert select(database, table, columns.where(filter_of(at_dover(test)))) == [0]

    by_name = replace(columns, properties={"state": sa.column("state", sa.Enum(State))})
    with pytest.raises(FilterError, match="values_callable"):
        by_name.where(filter_of(at_dover(test)))
