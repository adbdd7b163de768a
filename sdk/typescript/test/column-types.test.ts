// On each type of column, each test selects what checks of the loaded rows permit, or is refused.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import { decimal, FilterError, type Value } from "bailiwick";
import { toCondition } from "bailiwick/drizzle";
import * as mysql from "drizzle-orm/mysql-core";
import * as postgres from "drizzle-orm/pg-core";
import * as sqlite from "drizzle-orm/sqlite-core";
import pg from "pg";
import { type Declared, databases, type Row, type Rows } from "./databases.js";
import { connect, keyFile, readCases } from "./fixture.js";

interface User {
  id: string;
  externalId: string;
  email?: string;
}

interface Cases {
  subjects: [User, User, User];
  actions: Record<string, string[]>;
  words: string[];
  names: string[];
}

/** `supported` names the groups of actions that the type must not refuse. */
type Type = [
  build: Declared["build"],
  values: Row[string][],
  supported: string,
  definition?: string,
];

const { subjects, actions, words, names } = readCases<Cases>("columns.json")[0] ?? assert.fail();
const [kim, seventy] = subjects;
const client = connect(["node"], { keyFile, timeoutMs: 30_000, deadlineMs: 60_000 });

const NAME = "store name other";
const TEXT = `${NAME} text except`;
const LONG = ["é".repeat(4096), "é".repeat(4097)];
const AMOUNTS = [0, 19.98, 19.989, 19.99, 19.990000000000002, 20, Infinity, -Infinity, NaN];

function custom(type: string, fromDriver?: (stored: unknown) => unknown) {
  return { dataType: () => type, ...(fromDriver && { fromDriver }) };
}

function portableTypes(core: typeof sqlite | typeof postgres): Record<string, Type> {
  const lower = custom("text", (text) => String(text).toLowerCase());
  const pounds = custom("integer", (pence) => Number(pence) / 100);
  return {
    text: [core.text, [...words, ...LONG], TEXT],
    "undeclared char": [core.text, words, TEXT, "char(8)"],
    integer: [core.integer, [-70, 19, 20, 70], `${NAME} number`],
    real: [core.real, AMOUNTS, "number"],
    numeric: [core.numeric, AMOUNTS, "number"],
    "custom text": [core.customType(custom("text")), words, TEXT],
    "custom integer": [core.customType(custom("integer")), [19, 20, 70], `${NAME} number`],
    "read unchanged": [core.customType(custom("text", String)), words, "store name text"],
    "read in lower case": [core.customType(lower), words, ""],
    "read as pounds": [core.customType(pounds), [70, 1999], ""],
  };
}

const TYPES: Record<string, Record<string, Type>> = {
  SQLite: {
    ...portableTypes(sqlite),
    nocase: [sqlite.text, words, TEXT, "text collate nocase"],
    rtrim: [sqlite.text, words, TEXT, "text collate rtrim"],
    "mixed integer": [sqlite.integer, [...AMOUNTS, "", "n/a"], "number"],
    boolean: [() => sqlite.integer({ mode: "boolean" }), [-1, 0, 1, 2], "boolean"],
    timestamp: [() => sqlite.integer({ mode: "timestamp" }), [19, 20, 70], ""],
    json: [() => sqlite.text({ mode: "json" }), ['"open"', '"kim"', "20"], ""],
    blob: [() => sqlite.blob({ mode: "buffer" }), ["open", "kim"], ""],
  },
  PostgreSQL: {
    ...portableTypes(postgres),
    icu: [postgres.text, words, TEXT, "text collate loose"],
    citext: [postgres.customType(custom("citext")), words, TEXT],
    char: [() => postgres.char({ length: 8 }), words, NAME],
    "full char": [() => postgres.char({ length: 4 }), ["open", "held", "kim"], TEXT],
    uuid: [postgres.uuid, [kim.externalId, "f".repeat(32)], TEXT],
    enum: [postgres.pgEnum("sample", ["open", "kim", "dover"]), ["open", "kim", "dover"], TEXT],
    double: [postgres.doublePrecision, AMOUNTS, "number"],
    "numeric as number": [
      () => postgres.numeric({ mode: "number" }),
      ["19.9899999999999999999"],
      "number",
    ],
    boolean: [postgres.boolean, [true, false], "boolean"],
    date: [postgres.date, ["2031-03-01", "2031-03-02"], TEXT],
    timestamp: [postgres.timestamp, ["2031-03-01"], ""],
    json: [postgres.jsonb, ['"open"', '"kim"', "20"], ""],
    bytea: [postgres.customType(custom("bytea")), ["open"], ""],
    array: [() => postgres.integer().array(), ["{20}"], ""],
  },
};

before(async () => {
  if (!process.env.BAILIWICK_SDK_POSTGRES) return;

  const pool = new pg.Pool({ connectionString: process.env.BAILIWICK_SDK_POSTGRES });
  await pool.query(`
    create extension if not exists citext;
    create collation if not exists loose
      (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
    drop type if exists sample;
    create type sample as enum ('open', 'kim', 'dover')`);
  await pool.end();
});

function toProperty(value: unknown, isDecimal: boolean): Value {
  if (typeof value === "object") return null;
  if (typeof value !== "number" && !isDecimal) return value as Value;
  return Number.isFinite(Number(value)) ? decimal(String(value)) : null;
}

/** Compares a filter with checks. The column `w` is in minor units if it has a `scale`. */
async function compare(rows: Rows, user: User, action: string, scale = 0): Promise<void> {
  const store = action === "store" ? "v" : "store";
  const column = rows.column("v");
  const condition = toCondition(await client.filter(user.id, action, "sample"), {
    store: rows.column(store),
    creator: column,
    properties: { v: column, ...(rows.column("w") && { w: { column: rows.column("w"), scale } }) },
    subjectNames: [user.externalId],
    subjectEmail: user.email,
  });
  const selected = await rows.select(condition);

  // Drizzle reads `numeric` as a string, which an application marks as a number where it is one.
  const isDecimal = column.getSQLType() === "numeric" && /^(number|pair)/.test(action);
  const loaded = await rows.read();
  const checks = loaded.map((row) => {
    const v = toProperty(row.v, isDecimal);
    const w = toProperty(scale ? `${row.w}e-${scale}` : row.w, true);
    // A node rejects a request whose creator is too long, or is not a string.
    const isName = typeof v === "string" ? Buffer.byteLength(v) <= 8192 : Number.isInteger(row.v);
    const created_by = isName ? String(v) : null;
    const properties = { place: `store:${row[store]}`.slice(0, 100), created_by, v, w };
    return { subject: user.id, action, resource: { type: "sample", id: "1", properties } };
  });

  const decisions = await client.checkMany(checks);
  const differing = loaded.filter((_, id) => selected.includes(id) !== decisions[id]?.permitted);
  assert.deepEqual(differing, [], `${user.id} ${action}: ${JSON.stringify(differing)}`);
}

function toRows(values: Row[string][]): Row[] {
  return [...values, null].map((v) => ({ store: "dover", v }));
}

for (const [database, store] of databases) {
  for (const [label, type] of Object.entries(TYPES[database] ?? {})) {
    test(`${label} on ${database}`, async (t) => {
      const [build, values, supported, definition] = type;
      const rows = await store(t, { store: "text", v: { build, definition } }, toRows(values));

      for (const [group, members] of Object.entries(actions)) {
        for (const action of members) {
          await compare(rows, values.includes(70) ? seventy : kim, action).catch((error) => {
            if (!(error instanceof FilterError) || supported.includes(group)) throw error;
          });
        }
      }
    });
  }

  test(`near matches in any script on ${database}`, async (t) => {
    const rows = await store(t, { store: "text", v: "text" }, toRows(names));
    for (const user of subjects) {
      await compare(rows, user, "name-creator");
      await compare(rows, user, "other-creator");
    }
  });

  test(`a float compares with a decimal and with minor units on ${database}`, async (t) => {
    const real = { build: database === "SQLite" ? sqlite.real : postgres.real };
    const amounts = [0, 0.004, 0.07, 0.3, 0.1 + 0.2, 19.99, NaN];

    for (const [kind, scale, others] of [
      ["numeric", 0, [...amounts, 2e-20, 2e21]],
      ["integer", 2, [0, 7, 30, 1999]],
    ] as const) {
      const pairs = [...amounts, 1e-20, 1e21].flatMap((v) =>
        others.map((w) => ({ store: "dover", v, w })),
      );
      const rows = await store(t, { store: "text", v: real, w: kind }, pairs);
      await compare(rows, kim, "pair-up-to", scale);
      await compare(rows, kim, "pair-above", scale);
    }
  });
}

test("another dialect is refused", async () => {
  const { store } = mysql.mysqlTable("samples", { store: mysql.text() });
  const filter = await client.filter("kim", "store", "sample");
  assert.throws(() => toCondition(filter, { store }), FilterError);
});
