// A program that uses every export of the TypeScript package of 6c001bde. Never edit it.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type * as types from "bailiwick";
import { CannotDecideError, Client, DeniedError, decimal, FilterError } from "bailiwick";
import { type Mapping, type ScaledColumn, toCondition } from "bailiwick/drizzle";
import { authorize, errorHandler } from "bailiwick/express";
import { drizzle } from "drizzle-orm/sql-js";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import express from "express";
import initSqlJs from "sql.js";

const fixture = JSON.parse(readFileSync(process.env.BAILIWICK_SDK_FIXTURE ?? "", "utf8"));
const { endpoints, key_file: keyFile } = fixture;
const node: types.Endpoint = { url: endpoints.node.url, caFile: endpoints.node.ca };
const follower: types.Endpoint = new URL(endpoints.follower.url);
const stopped: types.Endpoint = String(endpoints.stopped.url);

const consistency: types.Consistency = "local";
const limits = { consistency, timeoutMs: 30_000, deadlineMs: 60_000 };
const settings: types.ClientOptions = { keyFile, ...limits };
const subject: types.Subject = { type: "user", id: "cashier" };
const action: types.Action = { name: "issue", properties: {} };

function refund(amount: types.Value): types.Resource {
  const properties: types.Properties = {
    place: "store:dover",
    amount,
    currency: "GBP",
    created_by: "manager",
  };
  return { type: "refund", id: "7", properties };
}

test("6c001bde: checks", async () => {
  const client = new Client([follower, node], settings);
  const amount: types.Decimal = decimal("9.50");
  const call: types.CallOptions = {
    ...limits,
    enforces: ["own_only"],
    requestId: "r1",
    traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    signal: new AbortController().signal,
  };
  const options: types.CheckOptions = { ...call, context: { mfa: true } };

  const permit = await client.require(subject, action, refund(amount), options);
  const { revision, stalenessMs, stale }: types.Provenance = permit;
  const obligations: types.Obligation[] = [];
  const expected: types.Decision = {
    permitted: true,
    reason: "permit_scope",
    detail: undefined,
    obligations,
    requestId: "r1",
    revision,
    stalenessMs,
    stale,
  };
  assert.deepEqual(permit, { ...permit, ...expected });

  assert.equal((await client.decide("cashier", "issue", refund(99n))).permitted, false);
  const checks: types.Check[] = [{ subject, action, resource: refund(9), context: {} }];
  assert.equal((await client.checkMany(checks, call))[0]?.permitted, true);
  assert.deepEqual(await client.allowedActions(subject, refund(9), ["issue", "export"]), ["issue"]);
  await client.close();
});

test("6c001bde: the caller's fetch", async () => {
  const own: types.Fetch = (url, init) => fetch(url, init);
  const client = new Client([follower], { key: readFileSync(keyFile, "utf8"), fetch: own });
  assert.equal(await client.can(subject, action, refund(9)), true);
});

test("6c001bde: errors", async () => {
  const errorOf = (...targets: types.Endpoint[]): Promise<unknown> =>
    new Client(targets, settings)
      .require(subject, action, refund(99), { requestId: "r1" })
      .catch((error) => error);

  const denied = await errorOf(stopped, node);
  assert.ok(denied instanceof DeniedError);
  assert.equal(new DeniedError(denied.decision).decision.reason, "condition_failed");

  const failed = await errorOf(stopped);
  assert.ok(failed instanceof CannotDecideError && !(denied instanceof CannotDecideError));
  const failures: types.Failure[] = failed.failures.map(({ url, status, message }) => ({
    url,
    status,
    message,
  }));
  assert.equal(failures[0]?.url, stopped);
  assert.equal(
    new CannotDecideError(failures, failed.requestId, failed.retryAfterMs).requestId,
    "r1",
  );
});

test("6c001bde: Drizzle", async () => {
  const filter: types.Filter = await new Client([follower], settings).filter(
    subject,
    "void",
    "refund",
  );
  assert.deepEqual([filter.subject, filter.limitedTo], [subject, "store:dover"]);

  const refunds = sqliteTable("refunds", { store: text(), seller: text(), pence: integer() });
  const amount: ScaledColumn = { column: refunds.pence, scale: 2 };
  const mapping: Mapping = {
    store: refunds.store,
    creator: refunds.seller,
    assignee: undefined,
    properties: { amount },
    subjectNames: [],
    subjectEmail: "cashier@shop.example",
  };
  const db = drizzle(new (await initSqlJs()).Database());
  db.run("create table refunds (store text, seller text, pence integer)");
  db.run("insert into refunds values ('dover', 'cashier', 950), ('dover', 'cashier', 9900)");
  const rows = db
    .select({ pence: refunds.pence })
    .from(refunds)
    .where(toCondition(filter, mapping));
  assert.deepEqual(rows.all(), [{ pence: 950 }]);

  const unmapped: types.Test = {
    property: "note",
    type: "text",
    operator: "in",
    values: ["damaged"],
    operand: undefined,
    negated: false,
  };
  const clause: types.Clause = {
    stores: ["dover"],
    ownOnly: false,
    tests: [unmapped],
    obligations: [],
  };
  assert.throws(() => toCondition({ ...filter, clauses: [clause] }, mapping), FilterError);
});

test("6c001bde: Express", async (t) => {
  const mayIssue = authorize<{ amount: string }>(new Client([node], settings), ({ params }) => ({
    subject,
    action,
    resource: refund(decimal(params.amount)),
  }));
  const server = express()
    .get("/:amount", mayIssue, (_, response) => response.json(response.locals.decision.permitted))
    .use(errorHandler())
    .listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await (await fetch(`${url}/9.50`)).json(), true);
  assert.equal((await fetch(`${url}/99`)).status, 403);
});

test("6c001bde: CommonJS", async () => {
  const require = createRequire(import.meta.url);
  const required: typeof types = require("bailiwick");
  const denied = await new required.Client([node], settings)
    .require(subject, action, refund(99))
    .catch((error) => error);
  assert.ok(denied instanceof required.DeniedError);
  assert.ok(denied instanceof DeniedError);

  assert.equal(typeof require("bailiwick/drizzle").toCondition, "function");
  assert.equal(typeof require("bailiwick/express").authorize, "function");
  assert.equal(require("bailiwick/package.json").name, "bailiwick");
});
