"""What a column stores in one dialect, and how SQLAlchemy reads it."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql import DOMAIN

from .._errors import FilterError
from .expressions import SQLITE, Expression


class Column:
    """A mapped column. Its `type` is the stored one, without variants and decorators."""

    def __init__(self, expression: Expression, label: str, dialect: sa.Dialect) -> None:
        self.expression = expression
        self.label = label
        self.dialect = dialect
        self.is_sqlite = dialect is SQLITE
        labelled: sa.Label[Any] = expression.label(None)
        self.declared_type = labelled.type.dialect_impl(dialect)

        self.type = self.declared_type
        self.is_converted = False
        while isinstance(self.type, sa.TypeDecorator):
            self.is_converted |= _converts_results(type(self.type))
            self.type = self.type.impl_instance.dialect_impl(dialect)
        self.is_converted |= _converts_results(type(self.type))
        while isinstance(self.type, DOMAIN):
            self.type = self.type.data_type.dialect_impl(dialect)

        if self.declared_type.column_expression(labelled) is not None:
            raise self.conversion_error()
        self.is_untyped = isinstance(self.type, sa.types.NullType)

    def read(self, stored: object) -> object:
        """Returns what the application gets for a stored value, or None if the type rejects it."""
        try:
            process = self.declared_type.result_processor(self.dialect, None)
            return process(stored) if process else stored
        except Exception:
            return None

    def error(self, problem: str) -> FilterError:
        return FilterError(f"`{self.label}` {problem}")

    def conversion_error(self) -> FilterError:
        return self.error(
            "has a type that converts the values that it reads: if checks send the stored value, "
            "map `type_coerce(column, STORED_TYPE)` or MinorUnits"
        )


def _converts_results(kind: type) -> bool:
    """Whether a type replaces SQLAlchemy's own processing of results."""
    hooks = [getattr(kind, name, None) for name in ("process_result_value", "result_processor")]
    return any(hook and not hook.__module__.startswith("sqlalchemy.") for hook in hooks)
