// The real servers and the shared cases that scripts/test-sdk provides.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client, type ClientOptions, decimal, type Resource } from "bailiwick";

interface Fixture {
  key_file: string;
  endpoints: Record<string, { url: string; ca?: string }>;
}

function variable(name: string): string {
  return process.env[name] ?? assert.fail(`${name} is not set: run scripts/test-sdk typescript`);
}

const fixture: Fixture = JSON.parse(readFileSync(variable("BAILIWICK_SDK_FIXTURE"), "utf8"));

/** The user whom only the endpoint `blocking` denies. */
export const BLOCKED = "manager";

export const keyFile = fixture.key_file;

export function endpoint(name: string): { url: string; caFile: string | undefined } {
  const { url, ca } = fixture.endpoints[name] ?? assert.fail(`unknown endpoint ${name}`);
  return { url, caFile: ca };
}

export function connect(names: string[], options: ClientOptions = { keyFile }): Client {
  return new Client(names.map(endpoint), options);
}

/** A refund that `cashier` and `manager` may issue if its amount is at most 50. */
export function refund(amount: number): Resource {
  const properties = { place: "store:dover", currency: "GBP", created_by: "auditor", amount };
  return { type: "refund", id: "r1", properties };
}

export function readCases<T>(file: string): T[] {
  const text = readFileSync(join(variable("BAILIWICK_SDK_CASES"), file), "utf8");
  return JSON.parse(text, (_, value) => (value?.$decimal ? decimal(value.$decimal) : value));
}
