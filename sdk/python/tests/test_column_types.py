"""On each column type, each test selects what checks of the loaded rows permit, or is refused."""

import enum
import uuid
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import date, datetime
from decimal import Decimal
from itertools import product
from typing import Any

import pytest
import sqlalchemy as sa
from sqlalchemy.dialects import postgresql

from bailiwick import Check, Clause, Client, Condition, FilterError, Resource
from bailiwick.sqlalchemy import Columns, MinorUnits
from support import Json, load_cases
from test_sqlalchemy import DATABASES, client, create_table, database, select

__all__ = ["client", "database"]

(CASE,) = load_cases("columns.json")
KIM, SEVENTY, _ = CASE["subjects"]
WORDS = CASE["words"]
UUIDS = [uuid.UUID(KIM["externalId"]), uuid.UUID(int=2**127 - 1)]
AMOUNTS = [0, 19.98, 19.985, 19.989, 19.99, 19.991, 19.995, 20, 19.990000000000002]

NAME = "store name other"
TEXT = f"{NAME} text except"

Upper = enum.Enum("Upper", {"KIM": "kim", "DOVER": "dover", "OPEN": "open"})
Swapped = enum.Enum("Swapped", {"open": "kim", "kim": "open"})


def decorate(stored: object, read: Callable[[Any], object] | None = None) -> object:
    members = {"impl": stored, "cache_ok": True}
    if read:
        members["process_result_value"] = lambda _, value, __: value and read(value)
    return type("Decorated", (sa.TypeDecorator,), members)()


def defined_as(definition: str) -> object:
    members = {"cache_ok": True, "get_col_spec": lambda _: definition}
    return type("Defined", (sa.types.UserDefinedType,), members)()


# A type, its values, and the groups of actions that it must not refuse. A pair of types is the
# model's and the database's.
Types = dict[str, tuple[object, Sequence[object], str]]
PORTABLE: Types = {
    "text": (sa.Text(), [*WORDS, "é" * 4096, "é" * 4097], TEXT),
    "char": (sa.CHAR(8), WORDS, NAME),
    "full char": (sa.CHAR(4), ["open", "held", "kim"], TEXT),
    "undeclared char": ((sa.Text(), "char(8)"), WORDS, TEXT),
    "uuid": (sa.Uuid(), UUIDS, TEXT),
    "uuid as hex": (sa.Uuid(native_uuid=False), UUIDS, TEXT),
    "uuid as str": (sa.Uuid(as_uuid=False), list(map(str, UUIDS)), TEXT),
    "enum": (sa.Enum("open", "kim", "dover", name="word"), ["open", "kim", "dover"], TEXT),
    "enum values": (
        sa.Enum(Upper, values_callable=lambda it: [m.value for m in it]),
        [*Upper],
        TEXT,
    ),
    "enum names": (sa.Enum(Upper), [*Upper], ""),
    "swapped enum": (sa.Enum(Swapped), [*Swapped], ""),
    "integer": (sa.BigInteger(), [-70, 19, 20, 70, 2**63 - 1], f"{NAME} number"),
    "whole numeric": (sa.Numeric(9, 0), [19, 20, 70], f"{NAME} number"),
    "real": (sa.REAL(), AMOUNTS, "number"),
    "undeclared real": ((sa.Float(), "real"), AMOUNTS, "number"),
    "double": (sa.Double(), [*AMOUNTS, float("inf"), float("-inf"), float("nan")], "number"),
    "float as decimal": (sa.Float(asdecimal=True), AMOUNTS, "number"),
    "numeric": (sa.Numeric(9, 2), [*AMOUNTS, float("nan")], "number"),
    "numeric as float": (sa.Numeric(asdecimal=False), AMOUNTS, "number"),
    "boolean": (sa.Boolean(), [True, False], "boolean"),
    "date": (sa.Date(), [date(2031, 3, 1), date(2031, 3, 2)], TEXT),
    "datetime": (sa.DateTime(), [datetime(2031, 3, 1)], ""),
    "json": (sa.JSON(), ["open", "kim", 20, True], ""),
    "binary": (sa.LargeBinary(), [b"open", b"kim"], ""),
    "variant": (sa.Text().with_variant(sa.Integer(), "sqlite"), ["70", "20"], NAME),
    "decorated text": (decorate(sa.Text), WORDS, TEXT),
    "decorated enum": (decorate(sa.Enum(Upper, native_enum=False)), [*Upper], ""),
    "decorated uuid": (decorate(sa.CHAR(32), uuid.UUID), [it.hex for it in UUIDS], TEXT),
    "read unchanged": (decorate(sa.Text, str), WORDS, "store name text"),
    "read in lower case": (decorate(sa.Text, str.lower), WORDS, ""),
    "read as pounds": (decorate(sa.Integer, lambda pence: pence / 100), [70, 1999], ""),
}
SPECIFIC: dict[str, Types] = {
    "sqlite": {
        "nocase": (sa.Text(collation="nocase"), WORDS, TEXT),
        "undeclared nocase": ((sa.Text(), "text collate nocase"), WORDS, TEXT),
        "undeclared rtrim": ((sa.Text(), "text collate rtrim"), WORDS, TEXT),
        "nul": (sa.Text(), ["x\0:kim", "sam"], TEXT),
        "mixed integer": ((sa.Integer(), "integer"), [*AMOUNTS, "", "n/a"], "number"),
        "mixed boolean": ((sa.Boolean(), "boolean"), [-1, 0, 1, 2, ""], "boolean"),
    },
    "postgres": {
        "icu": (sa.Text(collation="loose"), WORDS, TEXT),
        "undeclared icu": ((sa.Text(), "text collate loose"), WORDS, TEXT),
        "citext": (postgresql.CITEXT(), WORDS, TEXT),
        "undeclared citext": ((sa.Text(), "citext"), WORDS, TEXT),
        "text domain": (postgresql.DOMAIN("label", sa.Text()), WORDS, TEXT),
        "numeric domain": (postgresql.DOMAIN("price", sa.Numeric(9, 2)), AMOUNTS, "number"),
        "inet": (postgresql.INET(), ["192.0.2.1"], ""),
        "array": (sa.ARRAY(sa.Text()), [["open"]], ""),
    },
}


def to_property(value: object) -> object:
    match value:
        case enum.Enum():
            return value.value
        case float() | Decimal():
            return value if Decimal(value).is_finite() else None
        case str() | int() | list() | None:
            return value
    return str(value)


def compare(
    database: sa.Connection,
    client: Client,
    table: sa.Table,
    user: Json,
    action: str,
    scale: int = 0,
) -> None:
    """Compares a filter with checks. The column `w` is in minor units if it has a `scale`."""
    store = table.c.v if action == "store" else table.c.store
    properties: Json = dict(table.c.items())
    if scale:
        properties["w"] = MinorUnits(table.c.w, scale)
    where = Columns(store=store, creator=table.c.v, properties=properties).where(
        client.filter(user["id"], action, "sample"),
        names=[user["externalId"]],
        email=user.get("email"),
    )
    selected = select(database, table, where)

    rows = database.execute(table.select().order_by(table.c.id)).mappings().all()
    checks = []
    for row in rows:
        v = to_property(row["v"])
        w = Decimal(row["w"]).scaleb(-scale) if scale else to_property(row.get("w"))
        place = f"store:{to_property(row[store])}"[:100]
        # A node rejects a request whose creator is too long, or is not a string.
        is_name = isinstance(v, str | int | Decimal) and len(str(v).encode()) <= 8192
        creator = str(v) if is_name else None
        resource = Resource("sample", 1, place=place, created_by=creator, v=v, w=w)
        checks.append(Check(user["id"], action, resource))

    permitted = [index for index, decision in enumerate(client.check_many(checks)) if decision]
    differing = [rows[index] for index in set(selected) ^ set(permitted)]
    assert selected == permitted, (action, differing)


def store_values(database: sa.Connection, kind: object, values: Sequence[object]) -> sa.Table:
    rows = [{"store": "dover", "v": value} for value in [*values, None]]
    if not isinstance(kind, tuple):
        return create_table(database, rows, v=kind)

    table = create_table(database, rows, v=defined_as(kind[1]))
    return sa.Table(table.name, table.metadata, sa.Column("v", kind[0]), extend_existing=True)


@pytest.mark.parametrize(
    ("database", "kind", "values", "supported"),
    [
        pytest.param(name, *case, id=f"{name}-{label}")
        for name in DATABASES
        for label, case in (PORTABLE | SPECIFIC[name]).items()
    ],
    indirect=["database"],
)
def test_type(
    database: sa.Connection, client: Client, kind: object, values: list[object], supported: str
) -> None:
    if database.dialect.name == "postgresql":
        database.exec_driver_sql(
            "create extension if not exists citext; create collation if not exists loose "
            "(provider = icu, locale = 'und-u-ks-level1', deterministic = false)"
        )
    table = store_values(database, kind, values)

    for group, actions in CASE["actions"].items():
        for action in actions:
            try:
                compare(database, client, table, SEVENTY if 70 in values else KIM, action)
            except FilterError:
                if group in supported.split():
                    raise


@pytest.mark.parametrize("user", CASE["subjects"], ids=lambda user: user["id"])
def test_near_matches(database: sa.Connection, client: Client, user: Json) -> None:
    table = store_values(database, sa.Text(), CASE["names"])
    for action in ("name-creator", "other-creator"):
        compare(database, client, table, user, action)


@pytest.mark.parametrize(
    ("left", "right", "scale"),
    [
        (sa.REAL(), sa.Double(), 0),
        (sa.Numeric(30, 2), sa.Numeric(30, 2), 0),
        (sa.Double(), sa.Numeric(30, 2), 0),
        (sa.Double(), sa.Integer(), 2),
        (sa.Numeric(30, 2), sa.Integer(), 2),
    ],
    ids=str,
)
def test_two_columns(
    database: sa.Connection, client: Client, left: object, right: object, scale: int
) -> None:
    amounts = [0, 0.004, 0.07, 0.3, 0.1 + 0.2, 19.989, 19.99, float("nan")]
    pairs = product([*amounts, 1e-20, 1e21], [0, 7, 30, 1999] if scale else [*amounts, 2e-20, 2e21])
    rows = [{"store": "dover", "v": v, "w": w} for v, w in pairs]
    table = create_table(database, rows, v=left, w=right)
    for action in CASE["actions"]["pair"]:
        compare(database, client, table, KIM, action, scale)


def where_v(
    client: Client, column: sa.ColumnElement[Any], test: Condition
) -> sa.ColumnElement[bool]:
    clause = Clause(stores=("dover",), tests=(test,))
    permitted = replace(client.filter("kim", "store", "sample"), clauses=(clause,))
    return Columns(store=sa.column("store"), properties={"v": column}).where(permitted)


@pytest.mark.parametrize("database", ["sqlite"], indirect=True)
def test_untyped_text_is_no_boolean(database: sa.Connection, client: Client) -> None:
    table = store_values(database, defined_as("boolean"), [1, 0, "false", "no"])
    test = Condition(property="v", type="boolean", operator="in", values=("true",))
    assert select(database, table, where_v(client, sa.column("v"), test)) == [0]


@pytest.mark.parametrize(("operator", "row"), [("in", 0), ("!=", 1)])
def test_a_uuid_without_hyphens_needs_its_own_mapping(
    database: sa.Connection, client: Client, operator: str, row: int
) -> None:
    table = store_values(database, sa.Uuid(), UUIDS)
    test = Condition(property="v", type="text", operator=operator, values=(UUIDS[0].hex,))
    with pytest.raises(FilterError, match="hyphens"):
        where_v(client, table.c.v, test)

    digits = sa.func.replace(sa.cast(table.c.v, sa.Text), "-", "")
    assert select(database, table, where_v(client, digits, test)) == [row]


def test_the_index_of_the_store_is_used(database: sa.Connection, client: Client) -> None:
    table = store_values(database, sa.String(20), WORDS)
    sa.Index("by_store", table.c.v).create(database)
    where = Columns(store=table.c.v).where(client.filter("kim", "store", "sample"))
    query = table.select().where(where).compile(database, compile_kwargs={"literal_binds": True})

    explain = "explain query plan"
    if database.dialect.name == "postgresql":
        database.exec_driver_sql("set enable_seqscan = off")
        explain = "explain"
    assert "by_store" in str(database.exec_driver_sql(f"{explain} {query}").all())


@pytest.mark.parametrize("dialect", ["mysql", "mssql", "oracle"])
def test_other_dialects_are_refused(client: Client, dialect: str) -> None:
    where = Columns(store=sa.column("shop", sa.Text)).where(client.filter("kim", "store", "sample"))
    assert "shop" in str(where)
    with pytest.raises(FilterError, match=dialect):
        where.compile(dialect=sa.make_url(f"{dialect}://").get_dialect()())
