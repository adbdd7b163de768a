"""List filters as SQLAlchemy expressions, for SQLite and PostgreSQL."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

import sqlalchemy as sa

from ._core import list_of_names
from ._errors import FilterError
from ._model import Clause, Condition, Filter
from ._sql.column import Column
from ._sql.expressions import Expression, Predicate, per_dialect, sql
from ._sql.numbers import Number
from ._sql.people import Person
from ._sql.text import Text

__all__ = ["Columns", "MinorUnits"]

_ORDERINGS = ("<", "<=", ">", ">=")


@dataclass(frozen=True)
class MinorUnits:
    """An integer column that holds a number with `scale` decimal places, such as pence."""

    column: Expression
    scale: int = 2

    def __post_init__(self) -> None:
        if not 0 <= self.scale <= 18:
            raise ValueError("`scale` is the number of decimal places, such as 2 for pence")


@dataclass(frozen=True, kw_only=True)
class Columns:
    """The columns that hold what a check would send about an instance.

    `store` has the store's code, without `store:`.
    """

    store: Expression
    creator: Expression | None = None
    assignee: Expression | None = None
    properties: Mapping[str, Expression | MinorUnits] = field(default_factory=dict)

    def where(
        self, permitted: Filter, *, names: Collection[str] | None = None, email: str | None = None
    ) -> sa.ColumnElement[bool]:
        """Returns a condition for the rows that single checks would permit.

        The filter knows the subject only by the name in its request. If the columns can record the
        subject by its ID, external ID or address too, pass those as `names` and `email`. A filter
        that excludes the subject's own instances requires `names`, which may be empty.

        Raises:
            FilterError: Any clause has an unknown test, or reads a property that has no column
                of a suitable type. An error that depends on the database, such as an unsupported
                dialect, is raised when the statement is compiled.
        """
        tests = [test for clause in permitted.clauses for test in clause.tests]
        if names is None and any(map(_excludes_subject, tests)):
            raise FilterError(
                "the filter excludes the subject's own instances: pass the subject's other names "
                "that the columns can hold as `names`, or `names=[]` if there are none"
            )

        person = Person(permitted.subject, list_of_names("names", names or []), email)
        if not permitted.clauses:
            return sa.false()
        return per_dialect(lambda dialect: _Translator(self, person, dialect).translate(permitted))


@dataclass(frozen=True)
class _Translator:
    """Translates a filter for one dialect."""

    columns: Columns
    person: Person
    dialect: sa.Dialect

    def translate(self, permitted: Filter) -> Predicate:
        return sa.or_(*map(self.translate_clause, permitted.clauses))

    def translate_clause(self, clause: Clause) -> Predicate:
        store = Text(Column(self.columns.store, "store", self.dialect), is_name=True)
        terms = [store.is_store_among(clause.stores)]
        if clause.own_only:
            terms.append(self.is_own())

        for test in clause.tests:
            holds = self.translate_test(test)
            # Unlike NOT, this also selects the rows where the test fails because of a NULL.
            terms.append(sql("{} is not true", holds) if test.negated else holds)
        return sa.and_(*terms)

    def is_own(self) -> Predicate:
        owners = {"creator": self.columns.creator, "assignee": self.columns.assignee}
        matches = [
            self.person.is_in(Column(owner, label, self.dialect))
            for label, owner in owners.items()
            if owner is not None
        ]
        if not matches:
            raise FilterError("the filter selects the subject's own instances: map `creator`")
        return sa.or_(*matches)

    def translate_test(self, test: Condition) -> Predicate:
        match test:
            case Condition(values=(), negated=True):
                # Tests of people and of two columns omit doubtful rows, which this would select.
                raise _unsupported(test)

            case Condition(property=None, type="text" | "person", operator="in" | "!=", values=()):
                if self.columns.creator is None:
                    raise FilterError("the filter tests the creator: map `creator`")
                if test.operand is None:
                    creator = Column(self.columns.creator, "creator", self.dialect)
                    return self.person.compare(creator, test.operator)

            case Condition(property=str(name), type="person", operand="subject", values=()):
                if test.operator in ("in", "!="):
                    return self.person.compare(self.find_column(name), test.operator)

            case Condition(property=str(name), type="number", operand=str(other), values=()):
                if test.operator in _ORDERINGS and other.startswith("resource."):
                    right = self.find_number(other.removeprefix("resource."))
                    return self.find_number(name).compare_with(test.operator, right)

            case Condition(property=str(name), operand=None, operator="in", values=[_, *_]):
                return self.compare_constants(name, "=", test)

            case Condition(property=str(name), operand=None, operator="!=", values=[_]):
                return self.compare_constants(name, "!=", test)

            case Condition(property=str(name), operand=None, type="number", values=[bound]):
                if test.operator in _ORDERINGS:
                    return self.find_number(name).compare(test.operator, bound)

        raise _unsupported(test)

    def compare_constants(self, name: str, operator: str, test: Condition) -> Predicate:
        values = test.values
        if test.type == "text":
            text = Text(self.find_column(name), excludes=test.negated or operator == "!=")
            text.refuse_padding(values)
            return text.is_one_of(values) if operator == "=" else text.differs_from(values[0])

        if test.type == "boolean" and set(values) <= {"true", "false"}:
            flag = _read_boolean(self.find_column(name))
            return sa.or_(*[sql(f"{{}} {operator} {value}", flag) for value in values])

        if test.type == "number":
            number = self.find_number(name)
            return sa.or_(*[number.compare(operator, value) for value in values])
        raise _unsupported(test)

    def find_column(self, name: str) -> Column:
        mapped = self.columns.properties.get(name)
        if mapped is None:
            raise FilterError(f"the filter tests `resource.{name}`: map it in `properties`")
        if isinstance(mapped, MinorUnits):
            raise FilterError(f"`resource.{name}` is not a number: map it without MinorUnits")
        return Column(mapped, f"resource.{name}", self.dialect)

    def find_number(self, name: str) -> Number:
        mapped = self.columns.properties.get(name)
        if isinstance(mapped, MinorUnits):
            return Number(Column(mapped.column, f"resource.{name}", self.dialect), mapped.scale)
        return Number(self.find_column(name), None)


def _read_boolean(column: Column) -> Expression:
    if not column.is_untyped and not isinstance(column.type, sa.Boolean):
        raise column.error("needs a column of the type bool")
    if column.is_converted and any(column.read(flag) is not flag for flag in (True, False, None)):
        raise column.conversion_error()

    if not column.is_sqlite:
        return column.expression

    # SQLite can store any value, to which only `Boolean` applies `bool`.
    template = "case when {0} in (0, 1) then {0} end" if column.is_untyped else "{0} not in (0, '')"
    return sql(template, column.expression)


def _excludes_subject(test: Condition) -> bool:
    return test.operator == "!=" and (test.property is None or test.operand == "subject")


def _unsupported(test: Condition) -> FilterError:
    return FilterError(f"cannot express {test} in SQL: use `check_many` for this action")
