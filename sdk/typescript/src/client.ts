import { randomUUID } from "node:crypto";
import type { Fetch } from "./connection.js";
import { type Decision, readDecision, readDecisions } from "./decision.js";
import { type Endpoint, toTarget } from "./endpoint.js";
import { DeniedError, ExchangeError } from "./errors.js";
import { type Call, Failover } from "./failover.js";
import { type Filter, readFilter } from "./filter.js";
import { isStrings, type Properties, stringify } from "./json.js";
import { Key } from "./key.js";
import {
  type Action,
  type Check,
  type Consistency,
  type Resource,
  type Subject,
  toBatches,
  toEvaluation,
} from "./request.js";

/** The longest delay that `setTimeout` supports. */
const DURATION_MAX_MS = 2 ** 31 - 1;
/** Printable ASCII that `fetch` does not trim, and that the decision log does not truncate. */
const HEADER_TEXT = /^(?! )[ -~]{1,256}(?<! )$/;

/** The settings of a client that a call can override. */
interface Defaults {
  /** The default is `local`. */
  readonly consistency?: Consistency | undefined;
  /** How long one request to one endpoint may take, once it has a connection. The default is 3,000. */
  readonly timeoutMs?: number | undefined;
  /** How long a call may take, including failover and waiting. The default is 10,000. */
  readonly deadlineMs?: number | undefined;
}

export type ClientOptions = Defaults & {
  /** Replaces the built-in HTTP client, and so is responsible for CAs and proxies. */
  readonly fetch?: Fetch | undefined;
} & (
    | { readonly key: string; readonly keyFile?: undefined }
    | {
        /** A file with the key. It is read again whenever an endpoint refuses the key. */
        readonly keyFile: string | URL;
        readonly key?: undefined;
      }
  );

export interface CallOptions extends Defaults {
  /** The obligations that the caller enforces. A permit with any other is a denial. */
  readonly enforces?: readonly string[] | undefined;
  /** Identifies the call in the decision log. The default is a random UUID. */
  readonly requestId?: string | undefined;
  /** A W3C Trace Context header. */
  readonly traceparent?: string | undefined;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface CheckOptions extends CallOptions {
  /** What the policy tests as `context.NAME`. */
  readonly context?: Properties | undefined;
}

/**
 * Requests decisions. Share one client, because it keeps connections open and remembers failures.
 *
 * Every call rejects with `CannotDecideError` if no endpoint decides.
 */
export class Client {
  readonly #failover: Failover;
  readonly #consistency: Consistency;
  readonly #timeoutMs: number;
  readonly #deadlineMs: number;

  /** @param endpoints In order of preference: the shop's follower first, then the nodes. */
  constructor(endpoints: readonly Endpoint[], options: ClientOptions) {
    if (!Array.isArray(endpoints) || endpoints.length === 0) {
      throw new TypeError("invalid endpoints: expected an array with at least one URL");
    }
    this.#consistency = headerText("consistency", options.consistency ?? "local");
    this.#timeoutMs = duration("timeoutMs", options.timeoutMs ?? 3000);
    this.#deadlineMs = duration("deadlineMs", options.deadlineMs ?? 10_000);

    const targets = endpoints.map((endpoint) => toTarget(endpoint, options.fetch));
    const key = new Key(options.key, options.keyFile);
    this.#failover = new Failover(targets, key);
  }

  /** Returns the permit, or rejects with `DeniedError`. Call it before acting. */
  async require(
    subject: Subject,
    action: Action,
    resource: Resource,
    options?: CheckOptions,
  ): Promise<Decision> {
    const decision = await this.decide(subject, action, resource, options);
    if (!decision.permitted) throw new DeniedError(decision);
    return decision;
  }

  /** Returns whether the action is permitted without obligations. Use it in conditions. */
  async check(
    subject: Subject,
    action: Action,
    resource: Resource,
    options?: Omit<CheckOptions, "enforces">,
  ): Promise<boolean> {
    const decision = await this.decide(subject, action, resource, { ...options, enforces: [] });
    return decision.permitted;
  }

  /** Another name for {@link check}. */
  can(...args: Parameters<Client["check"]>): Promise<boolean> {
    return this.check(...args);
  }

  /** Returns the permit or the denial, with its reason. */
  async decide(
    subject: Subject,
    action: Action,
    resource: Resource,
    options: CheckOptions = {},
  ): Promise<Decision> {
    const enforces = enforced(options);
    const { context } = options;
    const body = stringify(toEvaluation({ subject, action, resource, context }, enforces));

    return this.#failover.run(this.#begin(options), async (post) =>
      readDecision(await post("evaluation", body), enforces),
    );
  }

  /**
   * Returns a decision for each check, in order. A long list takes several requests, which may be
   * decided at different revisions.
   */
  async checkMany(checks: readonly Check[], options: CallOptions = {}): Promise<Decision[]> {
    return this.#evaluate(checks, options, { include_reasons: true });
  }

  /**
   * Returns those of the actions that are permitted, to decide which buttons to show. The answers
   * are not logged, so call {@link require} before acting.
   */
  async allowedActions<const A extends Action>(
    subject: Subject,
    resource: Resource,
    actions: readonly A[],
    options: CheckOptions = {},
  ): Promise<A[]> {
    const { context } = options;
    const checks = actions.map((action) => ({ subject, action, resource, context }));

    const decisions = await this.#evaluate(checks, options, {
      include_reasons: true,
      display_only: true,
    });
    return actions.filter((_, index) => decisions[index]?.permitted);
  }

  /** Describes the instances of a type on which the subject may act. Keep it no longer than a decision. */
  async filter(
    subject: Subject,
    action: Action,
    type: string,
    options: CheckOptions = {},
  ): Promise<Filter> {
    const enforces = enforced(options);
    const { context } = options;
    const evaluation = toEvaluation(
      { subject, action, resource: { type, id: "" }, context },
      enforces,
    );
    const request = { ...evaluation, options: { supports_operands: true } };

    const filter = await this.#failover.run(this.#begin(options), (post) => {
      const requestPage = (token: string) =>
        post("filter", stringify({ ...request, page: { token } }));
      const read = () => readFilter(requestPage, enforces);
      return read().catch((error) => (isOutdatedPage(error) ? read() : Promise.reject(error)));
    });
    return { subject: evaluation.subject, ...filter };
  }

  /** Closes the connections, and fails any calls in progress. A process can exit without this. */
  async close(): Promise<void> {
    this.#failover.close();
  }

  async #evaluate(
    checks: readonly Check[],
    options: CallOptions,
    batchOptions: Properties,
  ): Promise<Decision[]> {
    const enforces = enforced(options);
    const batches = toBatches(checks, enforces);
    const call = this.#begin(options);

    const decisions: Decision[] = [];
    for (const batch of batches) {
      const body = `{"options":${stringify(batchOptions)},"evaluations":[${batch}]}`;
      const decided = await this.#failover.run(call, async (post) =>
        readDecisions(await post("evaluations", body), batch.length, enforces),
      );
      decisions.push(...decided);
    }
    return decisions;
  }

  #begin(options: CallOptions): Call {
    const { consistency = this.#consistency, requestId = randomUUID(), traceparent } = options;
    const headers = {
      "content-type": "application/json",
      "x-bailiwick-consistency": headerText("consistency", consistency),
      "x-request-id": headerText("requestId", requestId),
      ...(traceparent !== undefined && { traceparent: headerText("traceparent", traceparent) }),
    };

    const timeoutMs = duration("timeoutMs", options.timeoutMs ?? this.#timeoutMs);
    const deadlineMs = duration("deadlineMs", options.deadlineMs ?? this.#deadlineMs);
    return {
      requestId,
      headers,
      level: consistency === "local" ? "local" : "strict",
      timeoutMs,
      conclusiveMs: Math.min(timeoutMs, deadlineMs / 2),
      deadline: performance.now() + deadlineMs,
      signal: options.signal,
    };
  }
}

/** Whether the endpoint no longer has the revision of a filter's first page. */
function isOutdatedPage(error: unknown): boolean {
  return error instanceof ExchangeError && error.status === 410;
}

function enforced({ enforces = [] }: CallOptions): readonly string[] {
  if (!isStrings(enforces)) throw new TypeError("invalid enforces: expected an array of names");
  return enforces;
}

function headerText<T extends string>(name: string, value: T): T {
  if (!HEADER_TEXT.test(value)) {
    throw new TypeError(`invalid ${name}: expected 1 to 256 printable ASCII characters, trimmed`);
  }
  return value;
}

function duration(name: string, ms: number): number {
  if (!(Number.isFinite(ms) && ms > 0 && ms <= DURATION_MAX_MS)) {
    throw new RangeError(`invalid ${name} ${ms}: expected a number from 1 to ${DURATION_MAX_MS}`);
  }
  return ms;
}
