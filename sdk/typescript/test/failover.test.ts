import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { CannotDecideError, Client, DeniedError } from "bailiwick";
import { type Answer, deny, json, mock, permit, resource, silence, status } from "./mock.js";

const key = "bw_secret";
const PERMIT = '{"decision":true,"context":{"reason":"x"}}';
const check = { subject: "kim", action: "issue", resource };

const faults: Record<string, Answer> = {
  "a 500": status(500),
  "a 503": status(503, "no quorum"),
  "a 401": status(401),
  "a 403": status(403),
  "a 429": status(429, PERMIT),
  "a 202": status(202, PERMIT),
  "a reset": (response) => response.destroy(),
  "a truncated body": (response) =>
    response.writeHead(200, { "content-length": 99 }).write(PERMIT, () => response.destroy()),
};

for (const [name, fault] of Object.entries(faults)) {
  test(`${name} is no decision, and the next endpoint is asked`, async (t) => {
    const faulty = await mock(t, fault);
    const spare = await mock(t, deny);

    await assert.rejects(
      new Client([faulty], { key }).decide("kim", "issue", resource),
      CannotDecideError,
    );
    await assert.rejects(
      new Client([faulty, spare], { key }).require("kim", "issue", resource),
      DeniedError,
    );
  });
}

const finalAnswers: Record<string, [Answer, typeof DeniedError | typeof CannotDecideError]> = {
  "a denial": [deny, DeniedError],
  "an undeclared obligation": [
    json({ decision: true, context: { reason: "x", obligations: [{ id: "mask" }] } }),
    DeniedError,
  ],
  "an empty body": [status(200), CannotDecideError],
  HTML: [status(200, "<html>"), CannotDecideError],
  null: [json(null), CannotDecideError],
  "a decision that is text": [status(200, PERMIT.replace("true", '"true"')), CannotDecideError],
  "a decision that is a number": [status(200, PERMIT.replace("true", "1")), CannotDecideError],
  "malformed obligations": [
    json({ decision: true, context: { reason: "x", obligations: 7 } }),
    CannotDecideError,
  ],
  "a 400": [status(400, "invalid body"), CannotDecideError],
};

for (const [name, [answer, error]] of Object.entries(finalAnswers)) {
  test(`no other endpoint is asked after ${name}`, async (t) => {
    const spare = await mock(t, permit);
    const client = new Client([await mock(t, answer), spare], { key });

    await assert.rejects(client.require("kim", "issue", resource), error);
    assert.equal(spare.requests.length, 0);
  });
}

test("a batch with a failed or missing item decides nothing, and is not repeated", async (t) => {
  const failed = { decision: false, context: { error: { status: 400, message: "missing" } } };
  const permitted = JSON.parse(PERMIT);
  for (const evaluations of [[permitted, failed], [permitted], [permitted, {}]]) {
    const spare = await mock(t, permit);
    const client = new Client([await mock(t, json({ evaluations })), spare], { key });

    await assert.rejects(client.checkMany([check, check]), CannotDecideError);
    assert.equal(spare.requests.length, 0);
  }
});

test("a redirect is not followed", async (t) => {
  const target = await mock(t, permit);
  const client = new Client([await mock(t, status(307, "", { location: target.url }))], { key });

  await assert.rejects(client.decide("kim", "issue", resource), CannotDecideError);
  assert.equal(target.requests.length, 0);
});

test("the error has each endpoint's failure and the request ID, but not the key", async (t) => {
  const first = await mock(t, status(503, "no quorum"));
  const second = await mock(t, status(401, `unknown key\n${key}\n`));

  const error = await new Client([first, second], { key })
    .decide("kim", "issue", resource)
    .catch((error) => error);

  assert.deepEqual(error.failures, [
    { url: first.url, status: 503, message: "503 no quorum" },
    { url: second.url, status: 401, message: "401 unknown key [key]" },
  ]);
  for (const { requests } of [first, second]) {
    assert.equal(requests[0]?.headers["x-request-id"], error.requestId);
  }
  assert.ok(!inspect(error).includes(key));
});

test("a failed endpoint is tried last, and later preferred again", async (t) => {
  const follower = await mock(t, status(500), deny);
  const client = new Client([follower, await mock(t, permit)], { key });

  assert.equal(await client.check("kim", "issue", resource), true);
  assert.equal(await client.check("kim", "issue", resource), true);

  const later = performance.now() + 6000;
  t.mock.method(performance, "now", () => later);
  assert.equal(await client.check("kim", "issue", resource), false);
});

test("the only endpoint is tried again straight after a failure", async (t) => {
  const client = new Client([await mock(t, status(500), permit)], { key });

  await assert.rejects(client.check("kim", "issue", resource), CannotDecideError);
  assert.equal(await client.check("kim", "issue", resource), true);
});

test("a follower that refuses one check still gets the next, and so applies its blocks", async (t) => {
  for (const refusal of [status(403), status(503)]) {
    const client = new Client([await mock(t, refusal, deny), await mock(t, permit)], { key });

    assert.equal(
      await client.check("sam", "issue", resource, { consistency: "linearizable" }),
      true,
    );
    assert.equal(await client.check("kim", "issue", resource), false);
  }
});

test("a connection that the endpoint closes is reopened", async (t) => {
  const client = new Client([await mock(t, permit, (response) => response.destroy(), permit)], {
    key,
  });

  assert.equal(await client.check("kim", "issue", resource), true);
  assert.equal(await client.check("kim", "issue", resource), true);
});

test("a call waits for a Retry-After within its deadline", async (t) => {
  const busy = await mock(t, status(429, "", { "retry-after": "0" }), permit);
  assert.equal(await new Client([busy], { key }).check("kim", "issue", resource), true);
});

test("an endpoint is not contacted before its Retry-After", async (t) => {
  for (const value of ["120", new Date(Date.now() + 120_000).toUTCString()]) {
    const busy = await mock(t, status(503, "", { "retry-after": value }), permit);
    const client = new Client([busy], { key });

    for (const _ of ["first", "second"]) {
      const error = await client.decide("kim", "issue", resource).catch((error) => error);
      assert.ok(error.retryAfterMs > 10_000 && error.retryAfterMs <= 120_000, error.message);
    }
    assert.equal(busy.requests.length, 1);
  }
});

test("the deadline ends a call whose response or body never arrives", async (t) => {
  for (const answer of [
    silence,
    (response) => response.writeHead(200).write("{"),
  ] satisfies Answer[]) {
    const client = new Client([await mock(t, answer)], {
      key,
      timeoutMs: 3_600_000,
      deadlineMs: 200,
    });
    await assert.rejects(client.decide("kim", "issue", resource), CannotDecideError);
  }
});

test("a signal cancels a call before, during and between attempts", async (t) => {
  const reason = new Error("the user has left");
  const controller = new AbortController();
  const follower = await mock(
    t,
    () => controller.abort(reason),
    deny,
    status(429, "", { "retry-after": "60" }),
  );
  const client = new Client([follower], { key, deadlineMs: 3_600_000 });

  for (const _ of ["during", "before"]) {
    await assert.rejects(
      client.decide("kim", "issue", resource, { signal: controller.signal }),
      reason,
    );
  }
  assert.equal(follower.requests.length, 1);
  assert.equal(await client.check("kim", "issue", resource), false);

  const signal = AbortSignal.timeout(200);
  await assert.rejects(client.decide("kim", "issue", resource, { signal }), {
    name: "TimeoutError",
  });
});

test("a rotated key is read after a 401", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "bailiwick-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, "old\n");
  const node = await mock(t, (response, request) =>
    (request.headers.authorization === "Bearer new" ? permit : status(401))(response, request),
  );
  const client = new Client([node], { keyFile });

  rmSync(keyFile);
  await assert.rejects(client.check("kim", "issue", resource), CannotDecideError);

  writeFileSync(keyFile, "new\n");
  assert.equal(await client.check("kim", "issue", resource), true);
});
