"""Compares a column that names a person with the subject.

As in a check, a near match of one of the subject's names is neither the subject nor someone else.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass

import sqlalchemy as sa

from .._model import Subject
from .column import Column
from .expressions import Predicate, sql
from .folding import fold, fold_column
from .text import Text

PADDING = "[\t-\r ]*"
# What a near match can contain besides the letters of a name.
EXTRA_LETTERS = " 0.-{}Iil"
STROKES = {"i": "[iI]", "l": "[lI]", "I": "[ilI]"}


@dataclass(frozen=True)
class Person:
    """The subject, as the columns can record it."""

    subject: Subject
    other_names: Sequence[str]
    email: str | None

    def compare(self, column: Column, comparison: str) -> Predicate:
        return self.is_in(column) if comparison == "in" else self.is_not_in(column)

    def is_in(self, column: Column) -> Predicate:
        text = Text(column, is_name=True)
        names = [name for name in (self.subject.id, *self.other_names) if name.strip()]

        # Only users and applications own instances, and an application's name needs its prefix.
        if self.subject.type == "application":
            return text.is_one_of([f"application:{name}" for name in names])
        if self.subject.type not in ("user", "identity"):
            return sa.false()

        is_named = text.is_one_of([*names, *[f"user:{name}" for name in names]])
        return is_named | _is_address(text, self.email) if self.email else is_named

    def is_not_in(self, column: Column) -> Predicate:
        text = Text(column, is_name=True, excludes=True)
        names = [fold(name) for name in (self.subject.id, *self.other_names, self.email) if name]
        folded = fold_column(text, "".join(names) + EXTRA_LETTERS)

        # The pattern means the same in Python, which runs it for SQLite, and in PostgreSQL.
        spellings = "|".join(map(_spell, names))
        pattern = rf"^{PADDING}$|(^|[:\\]){PADDING}({spellings}){PADDING}$"
        return sql("case when {} then {} end", text.fits_in_check(), ~folded.regexp_match(pattern))


def _is_address(text: Text, email: str) -> Predicate:
    """An address ignores the case of ASCII letters, but its prefix does not."""
    address = email.encode().lower().decode()
    template = "lower({0}) = {1} or (lower({0}) = {2} and substr({0}, 1, 5) = 'user:')"
    return sql(template, text.exact, address, f"user:{address}")


def _spell(name: str) -> str:
    """Returns a pattern for a folded name, without a prefix such as `user:` or `SHOP\\`."""
    bare = re.split(r"[:\\]", name)[-1].strip()

    if number := re.fullmatch(r"0*([0-9]*)(\.0*)?", bare):
        return rf"0*{number[1]}(\.0*)?"

    digits = re.sub(r"[-{}]", "", bare)
    if re.fullmatch(r"[0-9a-f]{32}", digits):
        return "[-{}]*".join(["", *digits, ""])

    return "".join(STROKES.get(letter, re.escape(letter)) for letter in bare)
