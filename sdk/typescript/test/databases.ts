// Temporary tables in SQLite and, if scripts/test-sdk has started it, in PostgreSQL.

import type { TestContext } from "node:test";
import {
  type Column,
  type ColumnBuilderBase,
  getTableColumns,
  type SQL,
  sql,
  type Table,
} from "drizzle-orm";
import { drizzle as onPostgres } from "drizzle-orm/node-postgres";
import * as pgCore from "drizzle-orm/pg-core";
import { drizzle as onSqlite } from "drizzle-orm/sql-js";
import * as sqliteCore from "drizzle-orm/sqlite-core";
import pg from "pg";
import initSqlJs from "sql.js";

export type Kind = "text" | "integer" | "numeric" | "boolean" | Declared;

/** A column of one dialect, with its definition in the database if Drizzle does not declare it. */
export interface Declared {
  build(): ColumnBuilderBase;
  definition?: string | undefined;
}

export type Row = Record<string, string | number | bigint | boolean | null>;

export interface Rows {
  column(name: string): Column;
  /** Returns the rows as an application reads them. */
  read(): Promise<Record<string, unknown>[]>;
  /** Returns the indexes of the rows that meet a condition. */
  select(condition: SQL): Promise<number[]>;
}

type Store = (t: TestContext, kinds: Record<string, Kind>, rows: Row[]) => Promise<Rows>;

const storeInSqlite: Store = async (t, kinds, rows) => {
  const { integer, numeric, text, sqliteTable } = sqliteCore;
  const builders = {
    text: () => text(),
    integer: () => integer(),
    numeric: () => numeric(),
    boolean: () => integer({ mode: "boolean" }),
  };
  const table = sqliteTable("instances", {
    ...buildColumns<sqliteCore.SQLiteColumnBuilderBase>(kinds, builders),
    id: integer().notNull(),
  });

  const client = new (await initSqlJs()).Database();
  t.after(() => client.close());
  const db = onSqlite(client);
  for (const statement of fill(table, kinds, rows)) db.run(statement);

  return describe(table, async (condition) =>
    db.select().from(table).where(condition).orderBy(table.id).all(),
  );
};

const storeInPostgres: Store = async (t, kinds, rows) => {
  const { bigint, boolean, integer, numeric, text, pgTable } = pgCore;
  const builders = {
    text: () => text(),
    boolean: () => boolean(),
    numeric: () => numeric(),
    integer: () => bigint({ mode: "bigint" }),
  };
  const table = pgTable("instances", {
    ...buildColumns<pgCore.PgColumnBuilderBase>(kinds, builders),
    id: integer().notNull(),
  });

  const client = new pg.Client(process.env.BAILIWICK_SDK_POSTGRES);
  await client.connect();
  t.after(() => client.end());
  const db = onPostgres(client);
  for (const statement of fill(table, kinds, rows)) await db.execute(statement);

  return describe(table, async (condition) =>
    db.select().from(table).where(condition).orderBy(table.id),
  );
};

export const databases: [string, Store][] = [["SQLite", storeInSqlite]];
if (process.env.BAILIWICK_SDK_POSTGRES) databases.push(["PostgreSQL", storeInPostgres]);

function buildColumns<T>(kinds: Record<string, Kind>, builders: Record<Kind & string, () => T>) {
  const build = (kind: Kind) => (typeof kind === "string" ? builders[kind]() : (kind.build() as T));
  return Object.fromEntries(Object.entries(kinds).map(([name, kind]) => [name, build(kind)]));
}

function define(column: Column, kind: Kind | undefined): SQL {
  const definition = typeof kind === "object" ? kind.definition : undefined;
  return sql`${sql.identifier(column.name)} ${sql.raw(definition ?? column.getSQLType())}`;
}

/** Returns the statements that create a table and insert its rows, without conversion. */
function fill(table: Table, kinds: Record<string, Kind>, rows: Row[]): SQL[] {
  const columns = Object.values(getTableColumns(table));
  const definitions = columns.map((it) => define(it, kinds[it.name]));
  const tuples = rows.map(
    (row, id) =>
      sql`${columns.map((it) => sql.param(it.name === "id" ? id : (row[it.name] ?? null)))}`,
  );
  return [
    sql`create temporary table ${table} ${definitions}`,
    sql`insert into ${table} values ${sql.join(tuples, sql`, `)}`,
  ];
}

function describe(table: Table, query: (condition: SQL) => Promise<{ id: number }[]>): Rows {
  return {
    column: (name) => getTableColumns(table)[name] as Column,
    read: () => query(sql`true`),
    select: async (condition) => (await query(condition)).map(({ id }) => id),
  };
}
