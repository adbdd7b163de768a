"""SQL templates, and conditions that depend on the dialect that compiles them."""

from collections.abc import Callable
from typing import Any

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql.base import PGDialect
from sqlalchemy.dialects.sqlite.base import SQLiteDialect
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

from .._errors import FilterError

Expression = sa.SQLColumnExpression[Any]
Predicate = sa.ColumnElement[bool]

SQLITE: sa.Dialect = SQLiteDialect()
POSTGRES: sa.Dialect = PGDialect()  # type: ignore[no-untyped-call]


def sql(template: str, *arguments: object) -> sa.ColumnElement[Any]:
    """Fills a format string with expressions, and binds any other argument as a parameter.

    `{wire_float}` is the type through which the driver reads PostgreSQL's `real`.
    """
    return _Template(sa.literal_column(template), *arguments)


def per_dialect(build: Callable[[sa.Dialect], Predicate]) -> Predicate:
    """Builds a condition for both dialects. An error for only one is raised when it compiles."""
    variants: list[Predicate] = []
    for dialect in (SQLITE, POSTGRES):
        try:
            variants.append(build(dialect))
        except FilterError as error:
            if variants and isinstance(variants[0], _Refusal):
                raise
            variants.append(_Refusal(sa.literal_column(str(error))))
    return _PerDialect(*variants)


# These keep their state in their arguments, of which SQLAlchemy makes the statement's cache key.
class _Template(FunctionElement[Any]):
    inherit_cache = True


class _Refusal(FunctionElement[bool]):
    inherit_cache = True


class _PerDialect(FunctionElement[bool]):
    inherit_cache = True


@compiles(_Template)
def _compile_template(element: _Template, compiler: SQLCompiler, **options: object) -> str:
    template, *arguments = element.clauses
    # Compiling an argument that the template omits would leave a parameter without a placeholder.
    compiled = [
        f"({compiler.process(argument, **options)})"
        if "{}" in template.name or f"{{{index}}}" in template.name
        else None
        for index, argument in enumerate(arguments)
    ]

    is_binary = getattr(compiler.dialect, "driver", None) == "asyncpg"
    return f"({template.name})".format(*compiled, wire_float="float8" if is_binary else "text")


@compiles(_Refusal)
def _compile_refusal(element: _Refusal, compiler: SQLCompiler, **options: object) -> str:
    (message,) = element.clauses
    raise FilterError(message.name)


@compiles(_PerDialect)
def _compile_per_dialect(element: _PerDialect, compiler: SQLCompiler, **options: object) -> str:
    sqlite, postgres = element.clauses
    # `str(statement)` uses the default dialect.
    variants = {"sqlite": sqlite, "postgresql": postgres, "default": postgres}

    name = compiler.dialect.name
    if name not in variants:
        raise FilterError(f"list filters need SQLite or PostgreSQL: use `check_many` with {name}")
    return f"({compiler.process(variants[name], **options)})"
