"""Compares the text that the application reads from a column, whatever its type and collation."""

import enum
import json
import re
import uuid
from collections.abc import Sequence

import sqlalchemy as sa

from .column import Column
from .expressions import Expression, Predicate, sql

# A check treats a longer value as missing.
PROPERTY_BYTES_MAX = 8 * 1024
SAMPLE_UUID = uuid.UUID("01234567-89ab-4def-8123-456789abcdef")


class Text:
    """A column as `exact` text, which is NULL where a check would find no text."""

    def __init__(self, column: Column, *, is_name: bool = False, excludes: bool = False) -> None:
        """The name of a store or a person can be an integer.

        A test that `excludes` values selects all others, so it must know how every value is read.
        """
        self.column = column
        self.is_uuid = _is_uuid(column)
        if self.is_uuid:
            self.exact = _format_uuid(_read_text(column, is_name))
            return

        if not _holds_text(column) and not (is_name and _holds_integers(column)):
            raise column.error(f"needs a column of the type {'str or int' if is_name else 'str'}")
        if column.is_converted and excludes:
            raise column.conversion_error()
        _validate_enum(column, is_name, excludes)
        self.exact = _read_text(column, is_name)

    def is_one_of(self, values: Sequence[str]) -> Predicate:
        return self._match(self.exact, values)

    def is_store_among(self, codes: Sequence[str]) -> Predicate:
        """A check trims its place, so the padding of `char(n)` does not count."""
        return self._match(sql("rtrim({})", self.exact), codes)

    def differs_from(self, value: str) -> Predicate:
        self._refuse_hex_uuids([value])
        return sql("{} != {} and {}", self.exact, value, self.fits_in_check())

    def fits_in_check(self) -> Predicate:
        return sql(f"{{}} <= {PROPERTY_BYTES_MAX}", self.count_bytes())

    def count_bytes(self) -> Expression:
        template = "length(cast({} as blob))" if self.column.is_sqlite else "octet_length({})"
        return sql(template, self.exact)

    def refuse_padding(self, values: Sequence[str]) -> None:
        """Refuses a test whose result depends on whether the application trims `char(n)`."""
        kind = self.column.type
        if self.column.is_sqlite or self.is_uuid or not isinstance(kind, sa.CHAR | sa.NCHAR):
            return
        if any(len(value) < (kind.length or 1) for value in values):
            raise self.column.error(
                "is padded with spaces: if checks send it trimmed, map `cast(column, Text)`"
            )

    def _refuse_hex_uuids(self, values: Sequence[str]) -> None:
        """Refuses a test whose result depends on whether checks send a UUID's hyphens."""
        if not self.is_uuid:
            return

        for value in values:
            if re.fullmatch("[0-9a-f]{32}", value) and str(uuid.UUID(value)) not in values:
                raise self.column.error(
                    "is compared with a UUID without hyphens: if checks send it so, map "
                    "`func.replace(cast(column, Text), '-', '')`"
                )

    def _match(self, text: Expression, values: Sequence[str]) -> Predicate:
        self._refuse_hex_uuids(values)
        matches = self._is_in(text, values)
        if self.is_uuid:
            return matches
        if self.column.is_converted and not all(map(self._is_read_unchanged, values)):
            raise self.column.conversion_error()

        # `coalesce` keeps the planner from counting the same restriction twice.
        return sql("{} and coalesce({}, false)", self._find_candidates(values), matches)

    def _find_candidates(self, values: Sequence[str]) -> Predicate:
        """Compares in the column's own collation, which is looser but can use its index."""
        column = self.column
        if column.is_sqlite:
            is_text = isinstance(column.type, sa.String)
            return self._is_in(column.expression, values) if is_text else sa.true()

        # The cast removes the padding of `char(n)`.
        trimmed = [value.rstrip(" ") for value in values if value.endswith(" ")]
        return self._is_in(sql("cast({} as text)", column.expression), [*values, *trimmed])

    def _is_in(self, text: Expression, values: Sequence[str]) -> Predicate:
        """Binds one parameter, since a filter can have more stores than a query may bind."""
        if self.column.is_sqlite:
            return sql("{} in (select value from json_each({}))", text, json.dumps(values))
        return sql("{} = any({})", text, sa.literal(list(values), sa.ARRAY(sa.Text())))

    def _is_read_unchanged(self, value: str) -> bool:
        """Also tries other spellings, to detect a type that normalises what it reads."""
        if _holds_integers(self.column):
            return not value.isdecimal() or str(_to_sent(self.column.read(int(value)))) == value

        others = {value.upper(), value.lower(), f" {value} "} - {value}
        readings = {text: _to_sent(self.column.read(text)) for text in [value, *others]}
        return [text for text, reading in readings.items() if reading == value] == [value]


def _holds_text(column: Column) -> bool:
    return column.is_untyped or isinstance(column.type, sa.String | sa.Date)


def _holds_integers(column: Column) -> bool:
    kind = column.type
    if isinstance(kind, sa.Numeric) and not isinstance(kind, sa.Float):
        return bool(kind.precision) and not kind.scale
    return isinstance(kind, sa.Integer)


def _is_uuid(column: Column) -> bool:
    """Recognises `Uuid`, and decorators that read text as a UUID."""
    if not column.is_converted:
        return isinstance(column.type, sa.Uuid)

    if isinstance(column.type, sa.Uuid) and str(column.read(SAMPLE_UUID)) == str(SAMPLE_UUID):
        return True
    is_textual = isinstance(column.type, sa.Uuid | sa.String)
    return is_textual and str(column.read(SAMPLE_UUID.hex)) == str(SAMPLE_UUID)


def _validate_enum(column: Column, is_name: bool, excludes: bool) -> None:
    if not isinstance(column.type, sa.Enum):
        return

    for stored in column.type.enums:
        member = column.read(stored)
        sent = _to_sent(member)
        if sent == stored or (is_name and str(sent) == stored):
            continue
        # Members that are only numbered, as by `auto()`, are known by their names.
        if is_name and not excludes and isinstance(sent, int) and not isinstance(member, int):
            continue
        raise column.error(
            "stores the names of an enum's members, but a check sends their values: store the "
            "values, with `values_callable`, or map `cast(column, Text)` if checks send the names"
        )


def _to_sent(value: object) -> object:
    return value.value if isinstance(value, enum.Enum) else value


def _read_text(column: Column, is_name: bool) -> Expression:
    if column.is_sqlite:
        types = "'text', 'integer'" if is_name else "'text'"
        guard = sql(f"typeof({{}}) in ({types})", column.expression)
        template = "case when {} then cast({} as text) end collate binary"
        return sql(template, guard, column.expression)

    guard = sql("{} is not null", column.expression)
    if column.is_untyped:
        types = "'string', 'number'" if is_name else "'string'"
        guard = sql(f"jsonb_typeof(to_jsonb({{}})) in ({types})", column.expression)
    # Unlike a cast, `concat` returns what the driver gets, including the padding of `char(n)`.
    return sql('case when {} then concat({}) end collate "C"', guard, column.expression)


def _format_uuid(text: Expression) -> Expression:
    groups = [(1, 8), (9, 4), (13, 4), (17, 4), (21, 12)]
    template = " || '-' || ".join(f"substr({{0}}, {start}, {size})" for start, size in groups)
    return sql(template, sql("lower(replace({}, '-', ''))", text))
