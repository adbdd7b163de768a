// Writes JSON whose numbers keep their digits, and reads JSON without trusting its shape.

import { brand } from "./brand.js";
import { invalidResponse } from "./errors.js";

/** The deepest nesting that a node accepts. The limit also catches circular references. */
const DEPTH_MAX = 32;
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;

export type Value =
  string | number | bigint | boolean | Decimal | null | readonly Value[] | Properties;

/** Named values. Those that are `undefined` are not sent. */
export interface Properties {
  readonly [name: string]: Value | undefined;
}

/** A number that is sent with exactly its digits. Create one with {@link decimal}. */
export class Decimal {
  readonly #digits: string;

  constructor(digits: string) {
    if (typeof digits !== "string" || !JSON_NUMBER.test(digits)) {
      throw new TypeError(`invalid decimal \`${digits}\`: expected a string such as "9.50"`);
    }
    this.#digits = digits;
  }

  toString(): string {
    return this.#digits;
  }
}

brand(Decimal, "Decimal");

/** Marks a string as an exact number. A plain `"9.50"` is text, and fails every numeric test. */
export function decimal(digits: string): Decimal {
  return new Decimal(digits);
}

/** Like `JSON.stringify`, but throws for a value that it would drop or change. */
export function stringify(value: unknown, path = "request", depth = 0): string {
  if (typeof value === "bigint" || value instanceof Decimal) return value.toString();
  if (isScalar(value)) return JSON.stringify(value);
  if (depth === DEPTH_MAX) {
    throw new TypeError(`cannot send ${path}: it is circular, or over ${DEPTH_MAX} levels deep`);
  }

  if (Array.isArray(value)) {
    return `[${Array.from(value, (item, index) => stringify(item, `${path}[${index}]`, depth + 1))}]`;
  }
  if (isRecord(value)) {
    const members = Object.entries(value)
      .filter(([, item]) => item !== undefined)
      .map(
        ([name, item]) =>
          `${JSON.stringify(name)}:${stringify(item, `${path}.${name}`, depth + 1)}`,
      );
    return `{${members}}`;
  }
  throw new TypeError(
    `cannot send ${path}: expected a string, a finite number, a bigint, a decimal(), a boolean, ` +
      "null, an array or a plain object",
  );
}

function isScalar(value: unknown): boolean {
  return value === null || isString(value) || isBoolean(value) || Number.isFinite(value);
}

/** Returns a field of a response, or throws if it has another type. */
export function field<T>(name: string, value: unknown, is: (value: unknown) => value is T): T {
  if (!is(value)) throw invalidResponse(`\`${name}\` is missing, or has another type`);
  return value;
}

export function isString(value: unknown): value is string {
  return typeof value === "string";
}

export function isBoolean(value: unknown): value is boolean {
  return typeof value === "boolean";
}

/** Recognises plain objects, also those of another realm, such as a test runner's sandbox. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

export function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every(isString);
}

export function isRecords(value: unknown): value is Record<string, unknown>[] {
  return Array.isArray(value) && value.every(isRecord);
}
