// Compares the text that the application reads from a column, whatever its type and collation.

import { type Column, type SQL, sql } from "drizzle-orm";
import { FilterError } from "../errors.js";
import { all, isConverted, isPostgres } from "./expressions.js";
import { DECIMAL_TYPE, FLOAT_TYPE, INTEGER_TYPE } from "./numbers.js";

/** A check treats a longer value as missing. */
const PROPERTY_BYTES_MAX = 8 * 1024;
/** The types of a `customType` that drivers read as neither text nor a number. */
const OTHER_TYPE =
  /^(jsonb?|bytea|blob|bool(ean)?|date|timestamp(tz)?|interval|point|circle)\b|\]$/i;
const PADDED_TYPE = /^(?:char|character|bpchar)\s*\((\d+)\)/i;

export interface Text {
  readonly column: Column;
  /** NULL where a check would find no text. */
  readonly exact: SQL;
}

interface Use {
  /** The name of a store or a person can be an integer. */
  readonly isName?: boolean;
  /** A test that excludes values selects all others, so it must know how every value is read. */
  readonly excludes?: boolean;
}

export function readText(column: Column, { isName = false, excludes = false }: Use): Text {
  const onPostgres = isPostgres(column);
  if (!holdsText(column) && !(isName && holdsIntegers(column))) {
    throw new FilterError(`the filter tests \`${column.name}\` as text: map a text column`);
  }
  if (excludes && isConverted(column)) throw conversionError(column);

  if (onPostgres) {
    // Unlike a cast, `concat` returns what the driver gets, including the padding of `char(n)`.
    const exact = sql`(case when ${column} is not null then concat(${column}) end collate "C")`;
    return { column, exact };
  }

  // Drizzle reads every value of `numeric` as a string.
  if (column.columnType === "SQLiteNumeric") {
    return { column, exact: sql`(cast(${column} as text) collate binary)` };
  }

  const guard = isName ? sql`typeof(${column}) != 'real'` : sql`typeof(${column}) = 'text'`;
  const exact = sql`(case when ${guard} then cast(${column} as text) end collate binary)`;
  return { column, exact };
}

export function isOneOf({ column, exact }: Text, values: readonly string[]): SQL {
  if (isConverted(column) && !values.every((value) => isReadUnchanged(column, value))) {
    throw conversionError(column);
  }

  // `coalesce` keeps the planner from counting the same restriction twice.
  const matches = sql`coalesce(${isIn(column, exact, values)}, false)`;
  return all([findCandidates(column, values), matches]);
}

/** A check trims its place, so the padding of `char(n)` does not count. */
export function isStoreAmong(column: Column, codes: readonly string[]): SQL {
  const { exact } = readText(column, { isName: true });
  return isOneOf({ column, exact: sql`rtrim(${exact})` }, codes);
}

export function differsFrom(text: Text, value: string): SQL {
  return sql`${text.exact} != ${value} and ${fitsInCheck(text)}`;
}

export function fitsInCheck(text: Text): SQL {
  return sql`(${countBytes(text)} <= ${PROPERTY_BYTES_MAX})`;
}

export function countBytes({ column, exact }: Text): SQL {
  return isPostgres(column) ? sql`octet_length(${exact})` : sql`length(cast(${exact} as blob))`;
}

/** Refuses a test whose result depends on whether the application trims `char(n)`. */
export function refusePadding(column: Column, values: readonly string[]): void {
  const [, width = 0] = PADDED_TYPE.exec(column.getSQLType()) ?? [];
  if (isPostgres(column) && values.some((value) => [...value].length < Number(width))) {
    throw new FilterError(`\`${column.name}\` is padded with spaces: use \`varchar\` or \`text\``);
  }
}

function holdsText(column: Column): boolean {
  const type = column.getSQLType();
  if (DECIMAL_TYPE.test(type) && !isPostgres(column)) return false;
  if (column.dataType !== "custom") return column.dataType === "string";
  return ![INTEGER_TYPE, FLOAT_TYPE, OTHER_TYPE].some((pattern) => pattern.test(type));
}

function holdsIntegers(column: Column): boolean {
  const type = column.getSQLType();
  if (DECIMAL_TYPE.test(type) && (!isPostgres(column) || /\(\d+(, *0)?\)/.test(type))) return true;
  if (column.dataType === "bigint") return true;
  return ["number", "custom"].includes(column.dataType) && INTEGER_TYPE.test(type);
}

/** Compares in the column's own collation, which is looser but can use its index. */
function findCandidates(column: Column, values: readonly string[]): SQL {
  if (!/^(text|(var|bp)?char)/i.test(column.getSQLType())) return sql`true`;
  if (!isPostgres(column)) return isIn(column, sql`${column}`, values);

  // The cast removes the padding of `char(n)`.
  const trimmed = values.map((value) => value.replace(/ +$/, ""));
  return isIn(column, sql`cast(${column} as text)`, [...new Set([...values, ...trimmed])]);
}

/** Binds the list as one parameter, because databases limit the number of parameters. */
function isIn(column: Column, text: SQL, values: readonly string[]): SQL {
  return isPostgres(column)
    ? sql`${text} = any(cast(${sql.param(values)} as text[]))`
    : sql`${text} in (select value from json_each(${JSON.stringify(values)}))`;
}

/** Also tries other spellings, to detect a type that normalises what it reads. */
function isReadUnchanged(column: Column, value: string): boolean {
  if (!holdsText(column)) {
    return !/^-?\d+$/.test(value) || String(tryReading(column, Number(value))) === value;
  }

  const spellings = [value, value.toUpperCase(), value.toLowerCase(), ` ${value} `];
  return spellings.every((stored) => (tryReading(column, stored) === value) === (stored === value));
}

function tryReading(column: Column, stored: string | number): unknown {
  try {
    return column.mapFromDriverValue(stored);
  } catch {
    return undefined;
  }
}

function conversionError({ name }: Column): FilterError {
  return new FilterError(
    `\`${name}\` converts the values that it reads: if checks send the stored value, map a ` +
      "declaration of the column without `fromDriver`",
  );
}
