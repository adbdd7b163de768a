// The cases that both packages share, against a real node and its follower.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import {
  CannotDecideError,
  type Check,
  type CheckOptions,
  Client,
  type Consistency,
  type Decision,
  DeniedError,
  type Fetch,
} from "bailiwick";
import { Agent, fetch } from "undici";
import { connect, endpoint, keyFile, readCases } from "./fixture.js";

interface Case extends Check {
  name: string;
  endpoints: string[][];
  call: string;
  checks?: Check[];
  repeat?: number;
  actions?: string[];
  enforces?: string[];
  request_id?: string;
  consistency?: Consistency;
  key?: string;
  expect: Record<string, unknown>;
}

const FIELDS =
  "name endpoints call subject action resource context checks repeat actions enforces request_id consistency key expect".split(
    " ",
  );

/** Makes the case's call, and returns what `expect` can name. */
async function observe(client: Client, given: Case): Promise<Record<string, unknown>> {
  const { subject, action, resource, context, enforces, consistency } = given;
  const options: CheckOptions = { context, enforces, consistency, requestId: given.request_id };

  switch (given.call) {
    case "check":
      return summarise(await client.decide(subject, action, resource, options));
    case "require":
      return summarise(await client.require(subject, action, resource, options));
    case "check_many": {
      const decisions = await client.checkMany(repeat(given.checks, given.repeat), options);
      return { permitted: decisions.map(({ permitted }) => permitted) };
    }
    case "allowed_actions":
      return {
        allowed: await client.allowedActions(subject, resource, given.actions ?? [], options),
      };
    case "filter": {
      const { clauses } = await client.filter(subject, action, resource.type, options);
      return { stores: [...new Set(clauses.flatMap(({ stores }) => stores))].sort() };
    }
    default:
      assert.fail(`unknown call ${given.call}`);
  }
}

function summarise({ permitted, reason, detail, obligations, requestId }: Decision) {
  const names = obligations.map(({ name }) => name).sort();
  return { permitted, reason, detail, obligations: names, request_id: requestId };
}

function summariseError(error: unknown): Record<string, unknown> {
  if (error instanceof DeniedError) return { error: "denied", ...summarise(error.decision) };
  if (error instanceof CannotDecideError) return { error: "cannot_decide", detail: error.message };
  throw error;
}

function repeat<T>(items: T[] = [], times = 1): T[] {
  return Array.from({ length: times }, () => items).flat();
}

for (const given of readCases<Case>("cases.json")) {
  for (const names of given.endpoints) {
    test(`${given.name} (${names.join(", ")})`, async (t) => {
      assert.deepEqual(
        Object.keys(given).filter((name) => !FIELDS.includes(name)),
        [],
      );
      const timeoutMs = names.includes("frozen") ? 1000 : 10_000;
      const credential = given.key === undefined ? { keyFile } : { key: given.key };
      const client = connect(names, { ...credential, timeoutMs, deadlineMs: 30_000 });
      t.after(() => client.close());

      const seen = await observe(client, given).catch(summariseError);

      assert.equal(seen.error, given.expect.error, String(seen.detail));
      for (const [name, expected] of Object.entries(given.expect)) {
        if (name === "detail_contains") assert.ok(String(seen.detail).includes(String(expected)));
        else if (Array.isArray(expected))
          assert.deepEqual(seen[name], repeat(expected, given.repeat));
        else assert.equal(seen[name], expected, name);
      }
    });
  }
}

const claim = {
  type: "claim",
  id: "c1",
  properties: { place: "store:dover", created_by: "relief" },
};

test("`check` is a boolean, and a decision describes the policy", async () => {
  const client = connect(["node"]);
  assert.equal(await client.check("manager", "view", claim), true);
  assert.equal(await client.check("cashier", "view", claim), false);

  const { revision, stalenessMs, stale } = await client.decide("manager", "view", claim);
  assert.deepEqual([typeof revision, typeof stalenessMs, stale], ["number", "number", false]);
});

test("an endpoint does not trust the CA of another", async () => {
  const { url, caFile } = endpoint("node");
  const wrong = { url, caFile: endpoint("stopped").caFile };
  const client = new Client([{ url: endpoint("stopped").url, caFile }, wrong, url], { keyFile });

  await assert.rejects(
    client.decide("manager", "view", claim),
    ({ failures }: CannotDecideError) => {
      assert.deepEqual(
        failures.map(({ message }) => /certificate/.test(message)),
        [false, true, true],
      );
      return true;
    },
  );
});

test("a batch of more than a mebibyte is split", async () => {
  const check = {
    subject: "manager",
    action: "view",
    resource: claim,
    context: { note: "é".repeat(4000) },
  };
  const decisions = await connect(["node"]).checkMany(repeat([check], 200), { timeoutMs: 10_000 });
  assert.equal(decisions.filter(({ permitted }) => permitted).length, 200);
});

test("a follower's filter names its place", async () => {
  assert.equal(
    (await connect(["follower"]).filter("cashier", "view", "claim")).limitedTo,
    "store:dover",
  );
});

test("a filter is the same if each page has one store", async (t) => {
  const { url, caFile = "" } = endpoint("node");
  const dispatcher = new Agent({ connect: { ca: readFileSync(caFile) } });
  const fetchSmallPages = t.mock.fn<Fetch>((url, init) => {
    const body = init.body.replace('"page":{', '"page":{"limit":1,');
    return fetch(url, { ...init, body, dispatcher });
  });

  const paged = await new Client([url], { keyFile, fetch: fetchSmallPages }).filter(
    "manager",
    "view",
    "refund",
  );
  const whole = await connect(["node"]).filter("manager", "view", "refund");

  assert.deepEqual(paged.clauses, whole.clauses);
  assert.ok(fetchSmallPages.mock.callCount() > 1);
});
