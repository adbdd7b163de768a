// What callers ask, and its form in AuthZEN.

import { isRecord, isString, type Properties, stringify } from "./json.js";

/** The most evaluations that a node accepts in one request. */
const BATCH_ITEMS_MAX = 1000;
/** A node accepts 1 MiB, which must also hold the batch's options. */
const BATCH_BYTES_MAX = 1024 * 1024 - 1024;

/** Who acts. A string names a user by ID, external ID or email address. */
export type Subject = string | { readonly type: string; readonly id: string };

export type Action =
  string | { readonly name: string; readonly properties?: Properties | undefined };

export interface Resource {
  readonly type: string;
  readonly id: string;
  /** `place`, `created_by`, `assigned_to`, and whatever the policy tests. */
  readonly properties?: Properties | undefined;
}

export interface Check {
  readonly subject: Subject;
  readonly action: Action;
  readonly resource: Resource;
  readonly context?: Properties | undefined;
}

/** How current the policy behind an answer must be. */
export type Consistency =
  "local" | "linearizable" | `max_staleness=${string}` | `at_least=${string}`;

/** Returns a check as an AuthZEN evaluation. */
export function toEvaluation(check: Check, enforces: readonly string[]) {
  const { subject, action, resource, context = {} } = check;
  if (!isRecord(context)) throw new TypeError("invalid context: expected a plain object");

  return {
    subject: isString(subject)
      ? { type: "user", id: subject }
      : { type: text("subject.type", subject?.type), id: text("subject.id", subject?.id) },
    action: isString(action)
      ? { name: action }
      : { name: text("action.name", action?.name), properties: action.properties },
    resource: {
      type: text("resource.type", resource?.type),
      id: text("resource.id", resource?.id),
      properties: resource.properties,
    },
    context: { ...context, supported_obligations: enforces.length > 0 ? ["custom"] : undefined },
  };
}

/** Guards against untyped callers, whose missing user would otherwise look like an outage. */
function text(name: string, value: unknown): string {
  if (!isString(value))
    throw new TypeError(`invalid ${name}: expected a string, got ${typeof value}`);
  return value;
}

/** Serialises checks, and groups them into batches that a node accepts. */
export function toBatches(checks: readonly Check[], enforces: readonly string[]): string[][] {
  const batches: string[][] = [];
  let batch: string[] = [];
  let batchBytes = 0;

  for (const [index, check] of checks.entries()) {
    const item = stringify(toEvaluation(check, enforces), `checks[${index}]`);
    const bytes = Buffer.byteLength(item) + ",".length;
    const isFull = batch.length === BATCH_ITEMS_MAX || batchBytes + bytes > BATCH_BYTES_MAX;
    if (index === 0 || isFull) {
      batch = [];
      batchBytes = 0;
      batches.push(batch);
    }
    batch.push(item);
    batchBytes += bytes;
  }
  return batches;
}
