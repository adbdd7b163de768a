// What the conditions for all types of column have in common.

import { type Column, is, type SQL, sql } from "drizzle-orm";
import { PgColumn } from "drizzle-orm/pg-core";
import { SQLiteColumn } from "drizzle-orm/sqlite-core";
import { FilterError } from "../errors.js";

/** Unlike Drizzle's `or`, this is false for no conditions, rather than no restriction. */
export function any(conditions: SQL[]): SQL {
  return conditions.length === 0 ? sql`false` : sql`(${sql.join(conditions, sql` or `)})`;
}

export function all(conditions: SQL[]): SQL {
  return sql`(${sql.join(conditions, sql` and `)})`;
}

export function isPostgres(column: Column): boolean {
  if (is(column, PgColumn)) return true;
  if (is(column, SQLiteColumn)) return false;
  throw new FilterError("invalid mapping: expected the columns of a SQLite or PostgreSQL table");
}

/** Whether the column is a `customType` with `fromDriver`, which SQL cannot imitate. */
export function isConverted(column: Column): boolean {
  return column.dataType === "custom" && !("mapFrom" in column && column.mapFrom === undefined);
}
