// Filters that the shared policy does not produce.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Clause, type Filter, FilterError, type Test } from "bailiwick";
import { type Mapping, toCondition } from "bailiwick/drizzle";
import { integer, SQLiteSyncDialect, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { databases } from "./databases.js";

function filterOf(clauses: Partial<Clause>[], subject = { type: "user", id: "kim" }): Filter {
  return {
    subject,
    clauses: clauses.map((it) => ({
      stores: ["dover"],
      ownOnly: false,
      tests: [],
      obligations: [],
      ...it,
    })),
    limitedTo: undefined,
    requestId: "1",
    revision: 1,
    stalenessMs: 0,
    stale: false,
  };
}

function testing(test: Partial<Test>): Partial<Clause> {
  const defaults = { property: "value", type: "number", operator: "in", values: ["1"] };
  return { tests: [{ ...defaults, operand: undefined, negated: false, ...test }] };
}

for (const [database, store] of databases) {
  test(`no clauses, no stores and 100,000 stores on ${database}`, async (t) => {
    const rows = await store(t, { store: "text" }, [{ store: "s99999" }, { store: "dover" }]);
    const select = (clauses: Partial<Clause>[]) =>
      rows.select(toCondition(filterOf(clauses), { store: rows.column("store") }));

    assert.deepEqual(await select([]), []);
    assert.deepEqual(await select([{ stores: [] }]), []);
    assert.deepEqual(
      await select([{ stores: Array.from({ length: 100_000 }, (_, n) => `s${n}`) }]),
      [0],
    );
  });

  test(`bounds are exact on ${database}`, async (t) => {
    const values = [-1n, 0n, 5000n, 2n ** 53n + 1n, null];
    const rows = await store(
      t,
      { store: "text", value: "integer" },
      values.map((value) => ({ store: "dover", value })),
    );
    const mapping = {
      store: rows.column("store"),
      properties: { value: { column: rows.column("value"), scale: 2 } },
    };

    for (const [operator, bound, expected] of [
      ["<", "50.000000000000000001", [0, 1, 2]],
      ["<=", "49.999999999999999999", [0, 1]],
      [">=", "50.000000000000000001", [3]],
      [">", "-0.005", [1, 2, 3]],
      ["<", "-0.005", [0]],
      ["in", "50.000000000000000001", []],
      ["!=", "50.000000000000000001", [0, 1, 2, 3]],
      [">", "90071992547409.92", [3]],
      ["<", "1e30", [0, 1, 2, 3]],
    ] as const) {
      const condition = toCondition(filterOf([testing({ operator, values: [bound] })]), mapping);
      assert.deepEqual(await rows.select(condition), expected, `${operator} ${bound}`);
    }
  });

  test(`a column with fractions on ${database}`, async (t) => {
    const rows = await store(
      t,
      { store: "text", value: "numeric" },
      ["9.50", "9.51", "10"].map((value) => ({ store: "dover", value })),
    );
    const mapping = { store: rows.column("store"), properties: { value: rows.column("value") } };

    const filter = filterOf([testing({ operator: "<=", values: ["9.5"] })]);
    assert.deepEqual(await rows.select(toCondition(filter, mapping)), [0]);
  });

  test(`numbers, UUIDs and applications as names on ${database}`, async (t) => {
    const uuid = "0af76519-16cd-43dd-8448-eb211c80319c";
    const names = [
      "70",
      "0070",
      "70.00",
      "7",
      "700",
      `{${uuid.toUpperCase()}}`,
      "ZOË",
      "zoe",
      "application:70",
    ];
    const rows = await store(
      t,
      { store: "text", name: "text", number: "integer" },
      names.map((name, index) => ({ store: "dover", name, number: 70 + index })),
    );
    const select = (column: string, type: string, clause: Partial<Clause>) => {
      const mapping = {
        store: rows.column("store"),
        creator: rows.column(column),
        subjectNames: [uuid, "Zoë"],
      };
      return rows.select(toCondition(filterOf([clause], { type, id: "70" }), mapping));
    };

    const bySomeoneElse = testing({ property: null, type: "text", operator: "!=", values: [] });
    assert.deepEqual(await select("name", "user", bySomeoneElse), [3, 4]);
    assert.deepEqual(await select("name", "user", { ownOnly: true }), [0]);
    assert.deepEqual(await select("number", "user", { ownOnly: true }), [0]);
    assert.deepEqual(await select("name", "application", { ownOnly: true }), [8]);
  });
}

const table = sqliteTable("refunds", { store: text(), pence: integer(), note: text() });
const mapping: Mapping = {
  store: table.store,
  properties: { value: table.pence, note: table.note },
};

test("what cannot be translated is an error, whatever the other clauses say", () => {
  for (const clause of [
    { ownOnly: true },
    { ...testing({ property: "unmapped" }), stores: [] },
    testing({ property: "constructor" }),
    testing({ property: null, type: "text", values: [] }),
    testing({ property: "note" }),
    testing({ property: "note", type: "boolean", values: ["true"] }),
    testing({ property: "note", type: "address", values: ["192.0.2.0/24"] }),
    testing({ property: "note", type: "text", operator: "<" }),
    testing({ type: "text", operator: "!=", values: ["staff"] }),
    testing({ property: "note", type: "person", operator: "!=", values: [], operand: "subject" }),
    testing({ operator: "= 1 or 1 =" }),
    testing({ operator: "<", values: ["1", "2"] }),
    testing({ values: [] }),
    testing({ values: ["one"] }),
    testing({ operator: "<", values: [], operand: "resource.unmapped" }),
    testing({ operator: "<", values: [], operand: "context.limit" }),
  ]) {
    assert.throws(
      () => toCondition(filterOf([{}, clause]), mapping),
      FilterError,
      JSON.stringify(clause),
    );
  }

  const properties = { value: { column: table.pence, scale: 100 } };
  assert.throws(
    () => toCondition(filterOf([testing({})]), { ...mapping, properties }),
    /invalid scale/,
  );
});

test("no value is part of the SQL text", () => {
  const clauses = [
    {
      ...testing({ property: "note", type: "text", values: ["marker'"] }),
      stores: ["marker"],
      ownOnly: true,
    },
    testing({ property: "note", type: "person", operator: "!=", values: [], operand: "subject" }),
    testing({ values: ["4242"] }),
  ];
  const filter = filterOf(clauses, { type: "user", id: "marker" });

  const query = new SQLiteSyncDialect().sqlToQuery(
    toCondition(filter, { ...mapping, creator: table.note, subjectNames: [] }),
  );

  assert.doesNotMatch(query.sql, /marker|4242/);
  assert.ok(query.params.includes(`["marker'"]`) && query.params.includes("4242"));
});
