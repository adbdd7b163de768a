// Compares a check through the package with a bare request, and checks in a burst with checks in
// turn. The two sides of each comparison alternate, so that both meet the same load.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { json } from "node:stream/consumers";
import { type Client, decimal } from "bailiwick";
import { BLOCKED, connect, endpoint, keyFile } from "./fixture.js";

const WARM_UP_ROUNDS = 1000;
const ROUNDS = 3000;
const BURST = 1000;
const BURST_ROUNDS = 7;

const properties = { place: "store:dover", currency: "GBP", created_by: "auditor" };

function throughPackage(client: Client, subject: string): () => Promise<boolean> {
  return async () => {
    const resource = {
      type: "refund",
      id: "r1",
      properties: { ...properties, amount: decimal("9.50") },
    };
    return (await client.decide(subject, "issue", resource)).permitted;
  };
}

function bare(name: string): () => Promise<boolean> {
  const { url, caFile } = endpoint(name);
  const protocol = caFile ? https : http;
  const agent = new protocol.Agent({
    keepAlive: true,
    ...(caFile && { ca: readFileSync(caFile) }),
  });
  const key = readFileSync(keyFile, "utf8").trim();
  const headers = { authorization: `Bearer ${key}`, "content-type": "application/json" };

  return async () => {
    const body = JSON.stringify({
      subject: { type: "user", id: "cashier" },
      action: { name: "issue" },
      resource: { type: "refund", id: "r1", properties: { ...properties, amount: 9.5 } },
    });
    const response = await new Promise<http.IncomingMessage>((resolve) => {
      const options = { method: "POST", headers, agent };
      protocol.request(`${url}/access/v1/evaluation`, options, resolve).end(body);
    });
    return ((await json(response)) as { decision: boolean }).decision;
  };
}

function median(samples: number[]): number {
  return Math.round(samples.toSorted((a, b) => a - b)[samples.length >> 1] ?? Number.NaN);
}

async function compareWithBare(name: string): Promise<void> {
  const packaged = { check: throughPackage(connect([name]), "cashier"), samples: [] as number[] };
  const baseline = { check: bare(name), samples: [] as number[] };

  for (let round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
    for (const { check, samples } of round % 2 ? [packaged, baseline] : [baseline, packaged]) {
      const start = performance.now();
      assert.ok(await check());
      if (round >= WARM_UP_ROUNDS) samples.push((performance.now() - start) * 1000);
    }
  }

  const packageUs = median(packaged.samples);
  const bareUs = median(baseline.samples);
  const ratio = (packageUs / bareUs).toFixed(2);
  console.log(`typescript, ${name}: package ${packageUs} µs, bare ${bareUs} µs, ratio ${ratio}`);
}

/** Returns the CPU time for each check. Only the follower denies the user whom it has blocked. */
async function cpuMicroseconds(checkAll: () => Promise<boolean[]>): Promise<number> {
  const start = process.cpuUsage();
  const permits = await checkAll();
  const { user, system } = process.cpuUsage(start);

  assert.equal(permits.filter(Boolean).length, 0, "some checks bypassed the follower");
  return (user + system) / BURST;
}

async function compareBurst(): Promise<void> {
  const check = throughPackage(connect(["blocking", "node"]), BLOCKED);
  const atOnce = () => Promise.all(Array.from({ length: BURST }, check));
  const inTurn = async () => {
    const permits = [];
    while (permits.length < BURST) permits.push(await check());
    return permits;
  };

  const burst = [];
  const turn = [];
  for (let round = 0; round < BURST_ROUNDS; round++) {
    burst.push(await cpuMicroseconds(atOnce));
    turn.push(await cpuMicroseconds(inTurn));
  }

  const ratio = (median(burst) / median(turn)).toFixed(2);
  console.log(
    `typescript, ${BURST} at once, all answered by the follower: ` +
      `${median(burst)} µs of CPU each, ${median(turn)} µs in turn, ratio ${ratio}`,
  );
}

await compareWithBare("node");
await compareWithBare("follower");
await compareBurst();
