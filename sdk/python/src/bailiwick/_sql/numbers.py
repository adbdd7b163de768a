"""Compares the number that the application reads from a column, without rounding the bound."""

import decimal
import math
import sys
from collections.abc import Callable
from decimal import Decimal

import sqlalchemy as sa

from .._errors import FilterError
from .column import Column
from .expressions import SQLITE, Expression, Predicate, sql

# {1} is the least stored value that reaches the bound, and {2} is the least that exceeds it.
COMPARISONS = {
    "<": "{0} < {1}",
    "<=": "{0} < {2}",
    ">": "{0} >= {2}",
    ">=": "{0} >= {1}",
    "=": "{0} >= {1} and {0} < {2}",
    "!=": "{0} < {1} or {0} >= {2}",
}
EXACT = decimal.Context(decimal.MAX_PREC, Emin=decimal.MIN_EMIN, Emax=decimal.MAX_EMAX)
BEYOND_BIGINT = Decimal(2**64)


class Number:
    """A column that holds a number, which in minor units is multiplied by 10 ** `scale`."""

    def __init__(self, column: Column, scale: int | None) -> None:
        kind = column.type
        if not column.is_untyped and not isinstance(kind, sa.Integer | sa.Numeric | sa.Float):
            raise column.error("needs a numeric column")
        if column.is_converted and scale is None:
            raise column.conversion_error()

        self.column = column
        self.scale = scale or 0
        self.is_float = isinstance(kind, sa.Float) or not getattr(kind, "asdecimal", True)
        self.places = _count_places(column) if column.is_sqlite or self.is_float else None

    def compare(self, operator: str, text: str) -> Predicate:
        bound = self._parse(text)

        if self.column.is_sqlite and self.places is None:
            # Any column of SQLite can hold both integers and floats.
            holds = sql(
                "(typeof({0}) = 'integer' and {1}) or (typeof({0}) = 'real' and {2})",
                self.column.expression,
                self._compare_integer(operator, bound),
                self._compare_float(operator, bound),
            )
        elif self.column.is_sqlite or self.is_float:
            holds = self._compare_float(operator, bound)
        elif isinstance(self.column.type, sa.Integer):
            holds = self._compare_integer(operator, bound)
        else:
            holds = sql(f"{{}} {operator} cast({{}} as numeric)", self._read_decimal(), str(bound))
        return self._is_finite() & holds

    def compare_with(self, operator: str, other: "Number") -> Predicate:
        if operator.startswith(">"):
            return other.compare_with(operator.replace(">", "<"), self)

        left = self._rescale(self._round("+"), other)
        right = other._rescale(other._round("-"), self)
        holds = sql(f"{{}} {operator} {{}}", left, right)

        # Two values that are rounded alike keep their order, even if both are ties.
        is_alike = (self.places, self.scale) == (other.places, other.scale)
        if operator == "<=" and self.places is not None and is_alike:
            holds |= sql("{} <= {}", self._read_decimal(), other._read_decimal())

        if not any(isinstance(side.column.type, sa.Integer) for side in (self, other)):
            # A check cannot order two numbers that differ only beyond its precision.
            step = f"1e{max(self.scale, other.scale) - 18}"
            are_apart = sql(f"abs({{}} - {{}}) >= {step}", left, right)
            are_apart &= sql("abs({}) < 1e19 or abs({}) < 1e19", left, right)
            holds &= self._fits_precision() | other._fits_precision() | are_apart
        return self._is_finite() & other._is_finite() & holds

    def _parse(self, text: str) -> Decimal:
        try:
            if (value := EXACT.create_decimal(text)).is_finite():
                return EXACT.scaleb(value, self.scale)
        except decimal.DecimalException:
            pass
        raise FilterError(f"the filter has the invalid number {text!r}")

    def _is_finite(self) -> Predicate:
        """Excludes NaN, infinity and SQLite's text, which all exceed any bound."""
        guard = "typeof({0}) in ('integer', 'real') and " if self.column.is_sqlite else ""
        return sql(f"coalesce({guard}{{0}} - {{0}} = 0, false)", self.column.expression)

    def _fits_precision(self) -> Predicate:
        """Whether the number has at most 19 digits before the point, and 18 after it."""
        fits = f"round({{0}}, {18 - self.scale}) = {{0}}"
        if self.column.is_sqlite:
            # A float has at most 17 significant digits.
            fits = f"abs({{0}}) >= 1e{self.scale - 2} or round({{0}}, {15 - self.scale}) = {{0}}"
        return sql(f"abs({{0}}) < 1e19 and ({fits})", self._round("+"))

    def _compare_integer(self, operator: str, bound: Decimal) -> Predicate:
        bound = max(-BEYOND_BIGINT, min(bound, BEYOND_BIGINT))
        limits = map(_bind_integer, [math.ceil(bound), math.floor(bound) + 1])
        return sql(COMPARISONS[operator], self.column.expression, *limits)

    def _compare_float(self, operator: str, bound: Decimal) -> Predicate:
        form = "" if self.places is None else f".{self.places}f"
        reaching = _find_least_float(bound, lambda value: Decimal(format(value, form)) >= bound)
        exceeding = _find_least_float(bound, lambda value: Decimal(format(value, form)) > bound)
        return sql(COMPARISONS[operator], self._read_float(), reaching, exceeding)

    def _read_float(self) -> Expression:
        if self.column.is_sqlite:
            return self.column.expression
        return sql("cast(cast({} as {wire_float}) as float8)", self.column.expression)

    def _read_decimal(self) -> Expression:
        if self.column.is_sqlite or not (self.is_float or self.column.is_untyped):
            return self.column.expression
        value = self._read_float() if self.is_float else self.column.expression
        return sql("cast(cast({} as text) as numeric)", value)

    def _round(self, direction: str) -> Expression:
        """SQL and Python round ties differently, so a tie goes in the direction that fails."""
        if self.places is None:
            return self._read_decimal()
        template = f"round({{}} {direction} 1e-{self.places + 3}, {self.places})"
        return sql(template, self._read_decimal())

    def _rescale(self, value: Expression, other: "Number") -> Expression:
        """Converts a value of this column to the units in which it compares with `other`."""
        if self.scale == other.scale:
            return value

        multiplier = 10 ** max(other.scale - self.scale, 0)
        product = sql(f"{{}} * cast({multiplier} as numeric)", value)
        if not self.column.is_sqlite:
            return product

        # With floats, 7 / 100 is 0.07, but 0.07 * 100 is not 7.
        quotient = sql(f"{{}} / 1e{max(self.scale - other.scale, 0)}", value)
        template = "case when typeof({} + {}) = 'integer' then {} else {} end"
        return sql(template, self.column.expression, other.column.expression, product, quotient)


def _count_places(column: Column) -> int | None:
    """Returns the decimal places to which SQLAlchemy rounds a float that it reads as a Decimal."""
    if not getattr(column.type, "asdecimal", False):
        return None
    process = column.type.result_processor(SQLITE, None)
    return len(f"{process(0.0):f}".partition(".")[2]) if process else None


def _bind_integer(value: int) -> Expression:
    if -(2**63) <= value < 2**63:
        return sa.literal(value, sa.BigInteger())
    return sa.literal(math.copysign(BEYOND_BIGINT, value))


def _find_least_float(near: Decimal, holds: Callable[[float], bool]) -> float:
    """Bisects for the float from which a test holds. Rounding moves it by less than 1."""
    nearest = float(near)
    if abs(nearest) >= sys.float_info.max:
        return math.copysign(math.inf, nearest)

    low = math.nextafter(nearest, -math.inf)
    high = math.nextafter(nearest, math.inf)
    if holds(low) or not holds(high):
        low -= 1
        high += 1

    while low < (middle := low + (high - low) / 2) < high:
        if holds(middle):
            high = middle
        else:
            low = middle
    return high
