// What the client sends, what it refuses to send, and how it reads a filter's pages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CannotDecideError, Client, decimal, type Value } from "bailiwick";
import { json, mock, permit, resource, status } from "./mock.js";

const key = "bw_secret";

test("a request keeps its digits, context and headers", async (t) => {
  const node = await mock(
    t,
    json({ decision: true, context: { reason: "x" } }, { "x-bailiwick-stale": "9" }),
  );
  const properties = { amount: decimal("9.50"), serial: 2n ** 64n, note: '"', absent: undefined };
  const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  const client = new Client([node], { key, consistency: "max_staleness=2s" });

  const { stale } = await client.decide(
    "kim",
    "issue",
    { ...resource, properties },
    {
      context: { device: { trusted: true }, supported_obligations: ["custom"] },
      traceparent,
    },
  );

  const { body, headers } = node.requests[0] ?? assert.fail();
  assert.ok(body.includes('{"amount":9.50,"serial":18446744073709551616,"note":"\\""}'), body);
  assert.deepEqual(JSON.parse(body).context, { device: { trusted: true } });
  assert.equal(headers.traceparent, traceparent);
  assert.equal(headers["x-bailiwick-consistency"], "max_staleness=2s");
  assert.equal(stale, true);
});

test("allowed actions are one batch that is only for display", async (t) => {
  const evaluations = [false, true].map((decision) => ({ decision, context: { reason: "x" } }));
  const node = await mock(t, json({ evaluations }));

  const allowed: ("issue" | "void")[] = await new Client([node], { key }).allowedActions(
    "kim",
    resource,
    ["issue", "void"],
  );

  assert.deepEqual(allowed, ["void"]);
  assert.deepEqual(
    node.requests.map(({ body }) => JSON.parse(body).options.display_only),
    [true],
  );
});

test("invalid arguments are errors before anything is sent", async (t) => {
  const node = await mock(t, permit);
  const client = new Client([node], { key });
  const circular: Record<string, unknown> = {};
  circular.self = circular;

  for (const value of [
    Number.NaN,
    Infinity,
    new Date(),
    new Map(),
    () => 1,
    [undefined],
    circular,
  ]) {
    const context = { value: value as Value };
    await assert.rejects(
      client.decide("kim", "issue", resource, { context }),
      /TypeError: .*context\.value/,
    );
  }
  for (const requestId of ["", " padded", "a\r\nb: c", "a\n", "é", "x".repeat(257)]) {
    await assert.rejects(
      client.decide("kim", "issue", resource, { requestId }),
      /invalid requestId/,
    );
  }
  for (const digits of ["", "NaN", "1,5", "01", '1,"admin":true', "1\n"]) {
    assert.throws(() => decimal(digits), TypeError);
  }
  // @ts-expect-error: the subject is required.
  await assert.rejects(client.decide(undefined, "issue", resource), /invalid subject/);
  // @ts-expect-error: a string would match its substrings.
  await assert.rejects(client.decide("kim", "issue", resource, { enforces: "mask" }), TypeError);
  // @ts-expect-error: a float has already lost its digits.
  assert.throws(() => decimal(9.5), TypeError);
  assert.equal(node.requests.length, 0);
});

test("invalid settings are errors", () => {
  const url = "https://node.example";
  const invalid = [
    "node.example:7420",
    "http://node.example",
    "http://127.0.0.1.example",
    "https://a:b@node.example",
    `${url}?a`,
  ];
  for (const endpoint of invalid) assert.throws(() => new Client([endpoint], { key }), TypeError);

  assert.throws(() => new Client([], { key }), TypeError);
  assert.throws(() => new Client([url], { key, timeoutMs: 0 }), RangeError);
  assert.throws(
    () => new Client([url], { key: "bw_a\nb" }),
    ({ message }: Error) => !message.includes("bw_a"),
  );
  assert.throws(() => new Client([{ url, caFile: "ca.pem" }], { key, fetch }), /caFile/);
  // @ts-expect-error: a key is required.
  assert.throws(() => new Client([url], {}), TypeError);
  // @ts-expect-error: only one key is allowed.
  assert.throws(() => new Client([url], { key, keyFile: "key" }), TypeError);
});

test("the caller's own fetch is used", async (t) => {
  const { url } = await mock(t, permit);
  const spy = t.mock.fn(fetch);

  assert.equal(
    await new Client([`${url}/pdp/`], { key, fetch: spy }).check("kim", "issue", resource),
    true,
  );
  assert.deepEqual(
    spy.mock.calls.map((call) => call.arguments[0]),
    [`${url}/pdp/access/v1/evaluation`],
  );
});

function page(stores: string[], token = "", clause: object = {}, rest: object = {}) {
  const clauses = [{ stores, own_only: false, tests: [], obligations: [], ...clause }];
  return json({ page: { next_token: token }, clauses, ...rest });
}

async function storesOf(client: Client, enforces: string[] = []): Promise<(readonly string[])[]> {
  const { clauses } = await client.filter("kim", "view", "refund", { enforces });
  return clauses.map(({ stores }) => stores);
}

test("a filter combines its pages, and starts again if their revision is gone", async (t) => {
  const node = await mock(t, page(["old"], "t0"), status(410), page(["a"], "t1"), page(["b"]));

  assert.deepEqual(await storesOf(new Client([node], { key })), [["a", "b"]]);
  assert.deepEqual(
    node.requests.map(({ body }) => JSON.parse(body).page.token),
    ["", "t0", "", "t1"],
  );
});

test("a filter never mixes the pages of two endpoints", async (t) => {
  const follower = await mock(t, page(["a"], "t1"), status(503));
  const node = await mock(t, page(["b"]));

  assert.deepEqual(await storesOf(new Client([follower, node], { key })), [["b"]]);
  assert.equal(JSON.parse(node.requests[0]?.body ?? "").page.token, "");
});

test("a filter has only the clauses whose obligations are enforced", async (t) => {
  const client = new Client([await mock(t, page(["a"], "", { obligations: ["mask"] }))], { key });

  assert.deepEqual(await storesOf(client, ["omit_pci"]), []);
  assert.deepEqual(await storesOf(client, ["mask"]), [["a"]]);
});

test("an incomplete, endless or unknown filter is refused", async (t) => {
  const test = { property: "a", type: "text", operator: "in", values: ["b"], negated: false };
  for (const answer of [
    page(["a"], "", {}, { incomplete: true }),
    page(["a"], "again"),
    page(["a"], "", { weekdays_only: true }),
    page(["a"], "", { tests: [{ ...test, ignore_case: true }] }),
    page(["a"], "", { own_only: undefined }),
  ]) {
    const client = new Client([await mock(t, answer)], { key, deadlineMs: 500 });
    await assert.rejects(storesOf(client), CannotDecideError);
  }
});
