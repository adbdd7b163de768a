// Compares the number that the application reads from a column, without rounding the bound.

import { type Column, type SQL, sql } from "drizzle-orm";
import { FilterError } from "../errors.js";
import { all, any, isPostgres } from "./expressions.js";

/** The most decimal places that a policy's numbers have. */
const SCALE_MAX = 18;
const OPERATORS = ["<", "<=", ">", ">=", "=", "!="];
const NUMBER = /^(-?\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i;
export const INTEGER_TYPE = /^((small|big)?(int|serial)[248]?|integer)\b[^[]*$/i;
export const DECIMAL_TYPE = /^(numeric|decimal)\b[^[]*$/i;
export const FLOAT_TYPE = /^(real|double|float[48]?)\b[^[]*$/i;

/** A column that holds minor units. */
export interface ScaledColumn {
  readonly column: Column;
  /** The number of decimal places: 2 if the column has pence, and the policy pounds. */
  readonly scale: number;
}

/** The number `digits` × 10^`exponent`. */
interface Exact {
  readonly digits: bigint;
  readonly exponent: number;
}

/** Returns `undefined` for an unknown operator or an invalid number. */
export function compareNumber(
  left: ScaledColumn,
  operator: string,
  value: string,
): SQL | undefined {
  const { column, scale } = validate(left);
  if (!NUMBER.test(value) || !OPERATORS.includes(operator)) return undefined;
  const bound = parse(value, scale);

  if (isPostgres(column)) {
    const holds = sql`${readNumber(column)} ${sql.raw(operator)} ${numeric(format(bound))}`;
    return all([isFiniteNumber(column), holds]);
  }

  // Any column of SQLite can hold both integers and floats.
  const holds = any([
    sql`typeof(${column}) = 'integer' and ${compareInteger(column, operator, bound)}`,
    sql`typeof(${column}) = 'real' and ${compareFloat(column, operator, bound)}`,
  ]);
  return all([isFiniteNumber(column), holds]);
}

/** Returns `undefined` for an unknown operator. */
export function compareColumns(
  left: ScaledColumn,
  operator: string,
  right: ScaledColumn,
): SQL | undefined {
  if (!OPERATORS.includes(operator)) return undefined;
  const columns = [left, right].map((side) => validate(side).column);

  const first = rescale(left, right);
  const second = rescale(right, left);
  const conditions = [...columns.map(isFiniteNumber), sql`${first} ${sql.raw(operator)} ${second}`];
  if (!columns.some((column) => INTEGER_TYPE.test(column.getSQLType()))) {
    // A check cannot order two numbers that differ only beyond its precision.
    const step = numeric(`1e${Math.max(left.scale, right.scale) - SCALE_MAX}`);
    const areApart = sql`abs(${first} - ${second}) >= ${step}
      and (abs(${first}) < 1e19 or abs(${second}) < 1e19)`;
    conditions.push(any([fitsPrecision(left), fitsPrecision(right), areApart]));
  }
  return all(conditions);
}

/** Whether a number has at most 19 digits before the point, and 18 after it. */
function fitsPrecision({ column, scale }: ScaledColumn): SQL {
  const value = readNumber(column);
  // SQLite's floats have at most 17 significant digits.
  const fits = isPostgres(column)
    ? sql`round(${value}, ${SCALE_MAX - scale}) = ${value}`
    : sql`abs(${value}) >= ${10 ** (scale - 2)} or round(${value}, ${15 - scale}) = ${value}`;
  return sql`abs(${value}) < 1e19 and (${fits})`;
}

function validate(scaled: ScaledColumn): ScaledColumn {
  const { column, scale } = scaled;
  if (!Number.isInteger(scale) || scale < 0 || scale > SCALE_MAX) {
    throw new FilterError(
      `invalid scale ${scale} for \`${column.name}\`: expected decimal places, such as 2 for pence`,
    );
  }

  // SQLite would compare a text column alphabetically.
  const type = column.getSQLType();
  if (![INTEGER_TYPE, DECIMAL_TYPE, FLOAT_TYPE].some((pattern) => pattern.test(type))) {
    throw new FilterError(`the filter tests \`${column.name}\` as a number: map a numeric column`);
  }
  return scaled;
}

/** Excludes NaN, infinity and SQLite's text, which all exceed any bound. */
function isFiniteNumber(column: Column): SQL {
  const finite = sql`coalesce(${column} - ${column} = 0, false)`;
  return isPostgres(column) ? finite : sql`typeof(${column}) in ('integer', 'real') and ${finite}`;
}

/** PostgreSQL's drivers parse a float's text, whereas a comparison would widen a `real`. */
function readNumber(column: Column): SQL {
  const type = column.getSQLType();
  const isFloat =
    FLOAT_TYPE.test(type) || (DECIMAL_TYPE.test(type) && column.dataType === "number");
  return isPostgres(column) && isFloat
    ? sql`${column}::text::float8::text::numeric`
    : sql`${column}`;
}

/** Converts a column to the units in which it compares with `other`. */
function rescale({ column, scale }: ScaledColumn, other: ScaledColumn): SQL {
  if (scale === other.scale) return readNumber(column);

  const product = sql`${readNumber(column)} * ${numeric(powerOfTen(other.scale - scale))}`;
  if (isPostgres(column)) return product;

  // With floats, 7 / 100 is 0.07, but 0.07 * 100 is not 7.
  const quotient = sql`cast(${column} as real) / ${numeric(powerOfTen(scale - other.scale))}`;
  const areIntegers = sql`typeof(${column} + ${other.column}) = 'integer'`;
  return sql`case when ${areIntegers} then ${product} else ${quotient} end`;
}

function compareInteger(column: Column, operator: string, bound: Exact): SQL {
  const whole = (bound.digits * powerOfTen(bound.exponent)) / powerOfTen(-bound.exponent);
  const excess = subtract({ digits: whole, exponent: 0 }, bound);
  return compareNeighbour(column, operator, numeric(whole), excess);
}

/** A check sends the shortest decimal that identifies a float. */
function compareFloat(column: Column, operator: string, bound: Exact): SQL {
  const nearest = Math.max(-Number.MAX_VALUE, Math.min(Number(format(bound)), Number.MAX_VALUE));
  const excess = subtract(parse(String(nearest), 0), bound);
  return compareNeighbour(column, operator, sql`${nearest}`, excess);
}

/** Compares with a bound through an adjacent value that the column can hold. */
function compareNeighbour(column: Column, operator: string, neighbour: SQL, excess: bigint): SQL {
  if (excess === 0n) return sql`${column} ${sql.raw(operator)} ${neighbour}`;
  if (operator === "=") return sql`false`;
  if (operator === "!=") return sql`true`;

  const [below, above] = excess > 0n ? ["<", ">="] : ["<=", ">"];
  return sql`${column} ${sql.raw(operator.startsWith("<") ? below : above)} ${neighbour}`;
}

function parse(text: string, scale: number): Exact {
  const [, whole = "", fraction = "", power = "0"] = NUMBER.exec(text) ?? [];
  return { digits: BigInt(whole + fraction), exponent: Number(power) - fraction.length + scale };
}

function format({ digits, exponent }: Exact): string {
  return `${digits}e${exponent}`;
}

/** Returns the digits of the difference. */
function subtract(left: Exact, right: Exact): bigint {
  const shift = left.exponent - right.exponent;
  return left.digits * powerOfTen(shift) - right.digits * powerOfTen(-shift);
}

/** Binds a number as text, which no driver rounds. */
function numeric(value: bigint | string): SQL {
  return sql`cast(${String(value)} as numeric)`;
}

/** Returns 1 for a negative exponent. */
function powerOfTen(exponent: number): bigint {
  return 10n ** BigInt(Math.max(exponent, 0));
}
