"""Turns a list filter into a parameterised SQL condition.

Usage: list_filter.py DATABASE USER <filter.json
"""

import json
import sqlite3
import sys
from decimal import Decimal
from typing import Any

# Only these fragments reach the query. An unknown property, operator or operand raises an error.
COLUMNS = {"amount": "pence", "currency": "currency", "soldBy": "sold_by", None: "sold_by"}
OPERANDS = {"resource.paid": "paid_pence"}
OPERATORS = {"<": "<", "<=": "<=", ">": ">", ">=": ">=", "!=": "<>", "in": "IN"}


def where(clauses: list[dict[str, Any]], user: str) -> tuple[str, list[str]]:
    """Returns the condition and its parameters. `user` is the subject's name in `sold_by`."""
    parameters: list[str] = []

    def compare(column: str, operator: str, values: list[str]) -> str:
        parameters.extend(values)
        return f"{column} {OPERATORS[operator]} ({', '.join('?' * len(values))})"

    def translate(test: dict[str, Any]) -> str:
        column = COLUMNS[test["property"]]
        operand = test.get("operand")
        if test["property"] is None or operand == "subject":
            return compare(column, test["operator"], [user])
        if operand:
            return f"{column} {OPERATORS[test['operator']]} {OPERANDS[operand]}"

        values = test["values"]
        if test["type"] == "number":
            values = [str(Decimal(value) * 100) for value in values]
        return compare(column, test["operator"], values)

    alternatives = []
    for clause in clauses:
        if not clause["stores"]:
            continue
        terms = [compare("store", "in", clause["stores"])]
        if clause["own_only"]:
            terms.append(compare("sold_by", "in", [user]))
        for test in clause["tests"]:
            term = translate(test)
            terms.append(f"({term}) IS NOT TRUE" if test["negated"] else term)
        alternatives.append(f"({' AND '.join(terms)})")
    return " OR ".join(alternatives) or "FALSE", parameters


def main() -> None:
    database, user = sys.argv[1:]
    reply = json.load(sys.stdin)
    if reply["page"]["next_token"]:
        sys.exit("the filter has more pages: pass the clauses of all pages to `where`")
    if reply.get("incomplete"):
        sys.exit("the filter is incomplete: request it with `options.supports_operands`")
    condition, parameters = where(reply["clauses"], user)
    query = f"SELECT id FROM refunds WHERE {condition} ORDER BY id"
    print(query)
    print([row[0] for row in sqlite3.connect(database).execute(query, parameters)])


if __name__ == "__main__":
    main()
