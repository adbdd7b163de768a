// Translates a list filter into a Drizzle condition for SQLite or PostgreSQL.

import { type Column, type SQL, sql } from "drizzle-orm";
import { FilterError } from "./errors.js";
import type { Clause, Filter, Test } from "./filter.js";
import { all, any, isConverted, isPostgres } from "./sql/expressions.js";
import { compareColumns, compareNumber, type ScaledColumn } from "./sql/numbers.js";
import { isSomeoneElse, isSubject, type Person } from "./sql/people.js";
import { differsFrom, isOneOf, isStoreAmong, readText, refusePadding } from "./sql/text.js";

export type { ScaledColumn };

/** Where a table keeps what single checks send as the resource's properties. */
export interface Mapping {
  /** The store's code, without `store:`. */
  readonly store: Column;
  readonly creator?: Column | undefined;
  readonly assignee?: Column | undefined;
  /** A column for each property that the policy tests, by its name without `resource.`. */
  readonly properties?: Readonly<Record<string, Column | ScaledColumn>> | undefined;
  /**
   * The subject's other names that the columns may hold: its ID or external ID. A filter that
   * excludes the subject's own rows requires this list, which may be empty.
   */
  readonly subjectNames?: readonly string[] | undefined;
  /** The subject's email address, which matches in any case. */
  readonly subjectEmail?: string | undefined;
}

/**
 * Returns the condition for the rows that a filter permits. Every value is a bound parameter.
 *
 * @throws {FilterError} If any clause has an unmapped property, an unknown test or a column of an
 * unsuitable type.
 */
export function toCondition(filter: Filter, mapping: Mapping): SQL {
  const excludesSubject = filter.clauses.some(({ tests }) => tests.some(isNotSubjectTest));
  if (excludesSubject && !mapping.subjectNames) {
    throw new FilterError(
      "the filter excludes the subject's own rows: list the subject's other names that the " +
        "columns can hold in `subjectNames`, or pass an empty list if there are none",
    );
  }

  const { type, id } = filter.subject;
  const { subjectNames = [], subjectEmail: email } = mapping;
  const subject = { type, email, names: [id, ...subjectNames].filter((name) => name.trim()) };
  return any(filter.clauses.map((clause) => translateClause(clause, mapping, subject)));
}

function isNotSubjectTest({ property, operator, operand }: Test): boolean {
  return operator === "!=" && (property === null || operand === "subject");
}

function translateClause(clause: Clause, mapping: Mapping, subject: Person): SQL {
  const conditions = [isStoreAmong(mapping.store, clause.stores)];
  if (clause.ownOnly) conditions.push(isOwn(mapping, subject));

  for (const test of clause.tests) {
    const holds = translateTest(test, mapping, subject);
    // A test of NULL fails, so its negation holds, which `not` would not express.
    conditions.push(test.negated ? sql`(${holds}) is not true` : holds);
  }
  return all(conditions);
}

function isOwn({ creator, assignee }: Mapping, subject: Person): SQL {
  const columns = [creator, assignee].filter((column) => column !== undefined);
  if (columns.length === 0) {
    throw new FilterError("the filter selects the subject's own rows: map `creator` or `assignee`");
  }
  return any(columns.map((column) => isSubject(column, subject)));
}

function translateTest(test: Test, mapping: Mapping, subject: Person): SQL {
  const condition = recogniseTest(test, mapping, subject);
  if (!condition) throw new FilterError(`cannot translate the test ${JSON.stringify(test)} to SQL`);
  return condition;
}

/** Returns `undefined` for any combination of type, operator and operand that it does not know. */
function recogniseTest(test: Test, mapping: Mapping, subject: Person): SQL | undefined {
  const { property, type, operator, values, operand } = test;
  if (property === null) {
    if (!mapping.creator) throw new FilterError("the filter tests the creator: map `creator`");
    if (type !== "text" || operand !== undefined) return undefined;
    return comparePerson(mapping.creator, test, subject);
  }

  const { column } = findColumn(mapping, property);
  if (type === "person" && operand === "subject") return comparePerson(column, test, subject);
  if (type === "number" && operand?.startsWith("resource.")) {
    const right = findNumber(mapping, operand.slice("resource.".length));
    return compareColumns(findNumber(mapping, property), operator, right);
  }
  if (operand !== undefined || values.length === 0) return undefined;
  if (operator !== "in" && values.length > 1) return undefined;
  if (type === "text") return compareText(column, test);

  const comparison = operator === "in" ? "=" : operator;
  const matches = values.map((value) => {
    if (type === "number") return compareNumber(findNumber(mapping, property), comparison, value);
    return type === "boolean" ? compareBoolean(column, comparison, value) : undefined;
  });
  return matches.every((match) => match !== undefined) ? any(matches) : undefined;
}

function compareText(column: Column, { operator, values, negated }: Test): SQL | undefined {
  const text = readText(column, { excludes: negated || operator === "!=" });
  refusePadding(column, values);

  if (operator === "in") return isOneOf(text, values);
  return operator === "!=" ? all(values.map((value) => differsFrom(text, value))) : undefined;
}

function compareBoolean(column: Column, operator: string, value: string): SQL | undefined {
  if (!["=", "!="].includes(operator) || !["true", "false"].includes(value)) return undefined;
  if (column.dataType !== "boolean") {
    throw new FilterError(`the filter tests \`${column.name}\` as a boolean: map a boolean column`);
  }

  // SQLite can store any value, of which Drizzle reads only 1 as true.
  const flag = isPostgres(column) ? column : sql`(${column} = 1)`;
  return sql`${flag} ${sql.raw(operator)} ${sql.param(value === "true", column)}`;
}

function comparePerson(column: Column, test: Test, subject: Person): SQL | undefined {
  // These conditions omit doubtful rows, which a negation would select.
  if (test.negated || test.values.length > 0) return undefined;

  if (test.operator === "in") return isSubject(column, subject);
  return test.operator === "!=" ? isSomeoneElse(column, subject) : undefined;
}

function findColumn({ properties = {} }: Mapping, name: string): ScaledColumn {
  const mapped = Object.hasOwn(properties, name) ? properties[name] : undefined;
  if (!mapped) throw new FilterError(`the filter tests \`${name}\`: map it in \`properties\``);
  return "column" in mapped ? mapped : { column: mapped, scale: 0 };
}

/** A mapping with a scale declares what the stored number means, however Drizzle reads it. */
function findNumber(mapping: Mapping, name: string): ScaledColumn {
  const scaled = findColumn(mapping, name);
  const { column } = scaled;

  const hasScale = mapping.properties?.[name] === scaled;
  if (!hasScale && (isConverted(column) || ["date", "boolean"].includes(column.dataType))) {
    throw new FilterError(
      `\`${column.name}\` is not read as the number that it stores: if checks send that number, ` +
        "map `{ column, scale }`",
    );
  }
  return scaled;
}
