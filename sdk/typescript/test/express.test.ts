import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { type TestContext, test } from "node:test";
import { Client } from "bailiwick";
import { authorize, errorHandler } from "bailiwick/express";
import express5, { type ErrorRequestHandler } from "express";
import { BLOCKED, keyFile, refund } from "./fixture.js";
import { type Answer, deny, listen, mock, permit, resource, status } from "./mock.js";
import { type Fault, FaultyProxy, until } from "./proxy.js";

type Express = typeof express5;

const express4: Express = createRequire(import.meta.url)("express4");
const FAULTS: Fault[] = ["forward", "drop", "forward", "delay", "forward", "forward", "truncate"];

/** Starts an application whose node gives one answer, and returns the response for a path. */
async function get(t: TestContext, express: Express, answer: Answer, path: string) {
  const client = new Client([await mock(t, answer)], { key: "bw_secret" });
  const mayView = authorize<{ id: string }>(client, async ({ params }) => {
    if (params.id === "broken") throw undefined;
    return { subject: "kim", action: "view", resource, requestId: params.id };
  });
  const fallback: ErrorRequestHandler = (_error, _request, response, _next) =>
    response.status(500).json("fallback");

  const app = express();
  app.get("/refunds/:id", mayView, (_, response) => response.json(response.locals.decision.reason));
  app.get("/direct", async (_, response) =>
    response.json(await client.require("kim", "view", resource)),
  );
  app.get("/caught", async (_, response, next) => {
    try {
      response.json(await client.require("kim", "view", resource));
    } catch (error) {
      next(error);
    }
  });
  app.use(errorHandler(), fallback);

  const response = await fetch((await listen(t, app)) + path);
  return [response.status, await response.json(), response.headers.get("retry-after")];
}

/** Starts an application whose route `/USER/AMOUNT` adds a denial's detail to its response. */
async function serveRefunds(t: TestContext, express: Express, client: Client): Promise<string> {
  const mayIssue = authorize<{ user: string; amount: string }>(client, ({ params }) => ({
    subject: params.user,
    action: "issue",
    resource: refund(Number(params.amount)),
    requestId: "same",
  }));
  const addDetail: ErrorRequestHandler = (error, _request, response, next) => {
    response.set("detail", encodeURI(error.decision?.detail));
    next(error);
  };

  const app = express();
  app.get("/:user/:amount", mayIssue, (_, response) => response.end());
  app.use(addDetail, errorHandler());
  return listen(t, app);
}

/** Sends concurrent requests, and verifies each decision. A denial quotes its own amount. */
async function countUndecided(url: string): Promise<number> {
  const amounts = Array.from({ length: 50 }, (_, index) => [index, 1000 + index]).flat();
  const outcomes = amounts.map(async (amount) => {
    const { status, headers } = await fetch(`${url}/cashier/${amount}`, { method: "HEAD" });
    if (status !== 503) assert.equal(status, amount <= 50 ? 200 : 403);
    if (status === 403) assert.ok(headers.get("detail")?.includes(String(amount)));
    return status;
  });
  return (await Promise.all(outcomes)).filter((status) => status === 503).length;
}

test("express5: a route need not catch a denial", async (t) => {
  assert.equal((await get(t, express5, deny, "/direct"))[0], 403);
});

for (const [name, express] of Object.entries({ express4, express5 })) {
  test(`${name}: a permit reaches the route`, async (t) => {
    assert.deepEqual(await get(t, express, permit, "/refunds/7"), [200, "permit_scope", null]);
  });

  test(`${name}: a denial is a 403 without the rule`, async (t) => {
    const body = { error: "denied", reason: "condition_failed", requestId: "7" };
    assert.deepEqual(await get(t, express, deny, "/refunds/7"), [403, body, null]);
    assert.equal((await get(t, express, deny, "/caught"))[0], 403);
  });

  test(`${name}: no decision is a 503 with Retry-After, and without addresses`, async (t) => {
    const body = { error: "cannot_decide", requestId: "7" };
    assert.deepEqual(await get(t, express, status(500), "/refunds/7"), [503, body, "1"]);

    const [, , seconds] = await get(
      t,
      express,
      status(429, "", { "retry-after": "120" }),
      "/refunds/7",
    );
    assert.ok(Number(seconds) > 10);
  });

  test(`${name}: any other failure skips the route, even one that is not an Error`, async (t) => {
    assert.deepEqual(await get(t, express, permit, "/refunds/broken"), [500, "fallback", null]);
  });

  test(`${name}: no answer is wrong on a faulty network, and the client recovers`, async (t) => {
    const follower = await FaultyProxy.start(t, "blocking");
    const node = await FaultyProxy.start(t, "node");
    const url = await serveRefunds(
      t,
      express,
      new Client([follower, node], { keyFile, timeoutMs: 2000 }),
    );
    const appliesBlock = async () =>
      (await fetch(`${url}/${BLOCKED}/1`, { method: "HEAD" })).status === 403;

    follower.latencyMs = 200;
    assert.equal(await countUndecided(url), 0);
    assert.ok(follower.accepted <= 20, `${follower.accepted} connections`);

    follower.latencyMs = 0;
    follower.dropIdle();
    assert.ok(await appliesBlock());

    for (const proxy of [follower, node]) proxy.faults = [...FAULTS, ...FAULTS, ...FAULTS];
    assert.ok((await countUndecided(url)) <= 3 * FAULTS.length);

    for (const proxy of [follower, node]) proxy.faults = [];
    follower.stall();
    assert.equal(await countUndecided(url), 0);

    follower.resume();
    await until(appliesBlock);
    node.stall();
    assert.equal(await countUndecided(url), 0);
  });
}
