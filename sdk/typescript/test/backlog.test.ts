// A client's own load and impatience never take it away from a healthy follower.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { type CallOptions, CannotDecideError, Client } from "bailiwick";
import { BLOCKED, endpoint, keyFile, refund } from "./fixture.js";
import { FaultyProxy, until } from "./proxy.js";

const CONNECTIONS = 20;

/** `burst` returns who has answered simultaneous checks, which only the follower denies. */
async function shop(t: TestContext, timeoutMs = 60_000) {
  const follower = await FaultyProxy.start(t, "blocking");
  const client = new Client([follower, endpoint("node")], {
    keyFile,
    timeoutMs,
    deadlineMs: 60_000,
  });
  t.after(() => client.close());

  const check = (options?: CallOptions) =>
    client.check(BLOCKED, "issue", refund(1), options).then(
      (permitted) => (permitted ? "node" : "follower"),
      (error) => error.name,
    );
  const burst = async (length: number, options?: CallOptions) => {
    const answers = await Promise.all(Array.from({ length }, () => check(options)));
    return [...new Set(answers)].join();
  };
  return { follower, client, burst };
}

test("a burst stays with the follower", async (t) => {
  const { follower, burst } = await shop(t, 3000);

  assert.equal(await burst(2000), "follower");
  assert.equal(follower.accepted, CONNECTIONS);
});

test("a burst of filters and batches stays within the follower's quotas", async (t) => {
  const { client } = await shop(t);
  const batch = Array(1000).fill({ subject: BLOCKED, action: "issue", resource: refund(1) });

  const filters = Array.from({ length: 200 }, () => client.filter("cashier", "view", "refund"));
  assert.ok((await Promise.all(filters)).every(({ limitedTo }) => limitedTo === "store:dover"));

  const batches = Array.from({ length: 25 }, () => client.checkMany(batch));
  assert.ok((await Promise.all(batches)).flat().every(({ permitted }) => !permitted));
});

test("dropped idle connections cost no decision", async (t) => {
  const { follower, burst } = await shop(t);

  for (const lastWords of ["", "HTTP/1.1 408 Idle\r\nContent-Length: 0\r\n\r\n"]) {
    assert.equal(await burst(50), "follower");
    follower.dropIdle(lastWords);
    assert.equal(await burst(1), "follower");
  }
});

test("a repeated response answers no other request", async (t) => {
  const { follower, client, burst } = await shop(t);
  follower.faults = ["repeat"];

  assert.equal(await client.check("cashier", "issue", refund(1)), true);
  assert.equal(await burst(1), "follower");
});

test("waiting calls leave a stalled follower at its first timeout", async (t) => {
  const { follower, burst } = await shop(t, 2000);
  follower.stall();

  assert.equal(await burst(100), "node");
  assert.equal(follower.accepted, CONNECTIONS);
  await until(() => follower.links.size === 0);
});

test("a timeout closes a connection that is still in its TLS handshake", async (t) => {
  const node = await FaultyProxy.start(t, "node");
  const client = new Client([node], { keyFile, timeoutMs: 200 });
  node.stall();

  await assert.rejects(client.check(BLOCKED, "issue", refund(1)), CannotDecideError);
  await until(() => node.accepted === 1 && node.links.size === 0);
});

test("a cancellation closes its connection, and blames nobody", async (t) => {
  const { follower, burst } = await shop(t);
  follower.stall();

  for (let round = 0; round < 3; round++) {
    const controller = new AbortController();
    setMaxListeners(100, controller.signal);
    const answers = burst(50, { signal: controller.signal });
    await until(() => follower.links.size >= CONNECTIONS);

    controller.abort();
    assert.equal(await answers, "AbortError");
    await until(() => follower.links.size === 0);
  }

  follower.resume();
  assert.equal(await burst(50), "follower");
});

test("an impatient call diverts no other call", async (t) => {
  const { follower, burst } = await shop(t);

  follower.stall();
  assert.equal(await burst(1, { deadlineMs: 100 }), "CannotDecideError");
  assert.equal(await burst(1, { timeoutMs: 1500 }), "node");

  follower.resume();
  assert.equal(await burst(50), "follower");
});

test("a lasting backlog leaves the follower only when it stalls", async (t) => {
  const { follower, burst } = await shop(t);
  follower.latencyMs = 500;
  const answers: string[] = [];
  const overloadUntil = (isDone: () => boolean) =>
    until(async () => {
      for (let call = 0; call < 6; call++)
        burst(1, { deadlineMs: 3000 }).then((it) => answers.push(it));
      await sleep(40);
      return isDone();
    });

  await overloadUntil(() => answers.length > 600);
  assert.ok(!answers.includes("node"));
  assert.deepEqual(new Set(answers.slice(-300)), new Set(["follower", "CannotDecideError"]));

  follower.stall();
  await overloadUntil(() => answers.includes("node"));
});

test("waiting strict calls delay no local check", async (t) => {
  const { follower, burst } = await shop(t);
  follower.faults = Array(CONNECTIONS).fill("delay");
  const strict = burst(CONNECTIONS, { consistency: "max_staleness=60s" });
  await until(() => follower.faults.length === 0);

  assert.equal(await Promise.race([burst(1), strict.then(() => "strict")]), "follower");
});

test("a blocked event loop is not a timeout", async (t) => {
  const { burst } = await shop(t, 1000);

  const answers = burst(10);
  await nextTurn();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500);
  assert.equal(await answers, "follower");
});

test("closing the client fails the calls that are in progress or waiting", async (t) => {
  const { follower, client, burst } = await shop(t);
  follower.stall();
  const answers = burst(50);
  await until(() => follower.links.size >= CONNECTIONS);

  await client.close();
  assert.equal(await answers, "CannotDecideError");
});
