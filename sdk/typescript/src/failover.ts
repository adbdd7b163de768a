// Chooses the endpoint for each attempt, and remembers which ones have failed.

import { setTimeout as sleep } from "node:timers/promises";
import { attempt, type Limits } from "./attempt.js";
import type { Connection, HttpResponse } from "./connection.js";
import type { Provenance, Reply } from "./decision.js";
import type { Level, Target } from "./endpoint.js";
import { CannotDecideError, ExchangeError, type Failure, invalidResponse } from "./errors.js";
import { Health } from "./health.js";
import { field, isRecord } from "./json.js";
import type { Key } from "./key.js";

/** The shortest pause after `Retry-After`, so that a value of 0 causes no flood of requests. */
const PAUSE_MIN_MS = 100;
/** The longest pause, so that one wrong header cannot disable an endpoint for good. */
const PAUSE_MAX_MS = 300_000;
/** How much of an error's body a failure quotes. */
const MESSAGE_CHARS_MAX = 300;

const BACKLOG_MESSAGE = "not tried, because the client has too many calls in progress";

/** No other endpoint is asked after an invalid request, or a response that may be a denial. */
const FINAL_STATUSES: readonly unknown[] = [200, 400, 413];

/** What all requests of one call share. */
export interface Call extends Limits {
  readonly requestId: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly level: Level;
  /** How long a request must go unanswered to show that its endpoint has failed. */
  readonly conclusiveMs: number;
}

/** The requests that one endpoint must answer together, such as the pages of a filter. */
export type Exchange<T> = (post: (route: string, body: string) => Promise<Reply>) => Promise<T>;

interface Server extends Target {
  /** When its `Retry-After` passes. */
  pausedUntil: number;
  readonly health: Record<Level, Health>;
}

export class Failover {
  readonly #servers: readonly Server[];
  readonly #key: Key;

  constructor(targets: readonly Target[], key: Key) {
    this.#servers = targets.map((target) => ({
      ...target,
      pausedUntil: 0,
      health: { local: new Health(), strict: new Health() },
    }));
    this.#key = key;
  }

  /** Runs an exchange with one endpoint after another, until one completes it. */
  async run<T>(call: Call, exchange: Exchange<T>): Promise<T> {
    const candidates = new Set(this.#servers);
    const failures = new Map<Server, Failure>();

    while (true) {
      const server = await choose([...candidates], call);
      if (!server) break;

      // The client's own backlog is no reason to skip a follower, so a call waits for its turn.
      const pool = server.pools[call.level];
      const queuedAt = performance.now();
      const connection = await pool.take(call.deadline, call.signal);
      if (!connection) continue;

      try {
        // The server may have failed, or a better one recovered, during the wait.
        if (server !== preferred([...candidates], call)) continue;
        if (hasWaitedTooLong(server, call, queuedAt)) {
          failures.set(server, { url: server.url, status: undefined, message: BACKLOG_MESSAGE });
          break;
        }

        return await exchange((route, body) => this.#post(server, connection, call, route, body));
      } catch (error) {
        if (!(error instanceof ExchangeError)) throw error;
        const { status, message } = error;
        failures.set(server, { url: server.url, status, message });
        if (FINAL_STATUSES.includes(status)) break;

        recordFailure(server, call, error);
        if (!isPaused(server)) candidates.delete(server);
      } finally {
        pool.release(connection);
      }
    }
    throw this.#cannotDecide(call, failures);
  }

  close(): void {
    for (const { pools } of this.#servers) {
      pools.local.close();
      pools.strict.close();
    }
  }

  async #post(
    server: Server,
    connection: Connection,
    call: Call,
    route: string,
    body: string,
  ): Promise<Reply> {
    const url = `${server.url}/access/v1/${route}`;
    const send = (): Promise<HttpResponse> => {
      const headers = { ...call.headers, authorization: `Bearer ${this.#key.value}` };
      return attempt(connection, { url, headers, body }, call);
    };

    const key = this.#key.value;
    let response = await send();
    server.health[call.level].isInDoubt = false;
    if (response.status === 401 && this.#key.replace(key)) response = await send();

    const { status, text } = response;
    if (status === 200) {
      return { body: parseBody(text), provenance: readProvenance(response, call) };
    }

    const pauseMs = readRetryAfter(response);
    if (pauseMs !== undefined) server.pausedUntil = performance.now() + pauseMs;

    // A proxy's error page may repeat the request's headers.
    const redacted = text.replaceAll(this.#key.value, "[key]").slice(0, MESSAGE_CHARS_MAX);
    throw new ExchangeError(`${status} ${redacted}`.replace(/\s+/g, " ").trim(), status);
  }

  #cannotDecide(call: Call, failures: ReadonlyMap<Server, Failure>): CannotDecideError {
    const untried = (server: Server): Failure => ({
      url: server.url,
      status: undefined,
      message: isPaused(server) ? "not tried, because of its Retry-After" : "not tried",
    });
    const all = this.#servers.map((server) => failures.get(server) ?? untried(server));

    const resumesAt = firstResumption(this.#servers.filter(isPaused));
    const retryAfterMs =
      resumesAt === Infinity ? undefined : Math.ceil(resumesAt - performance.now());
    return new CannotDecideError(all, call.requestId, retryAfterMs);
  }
}

/** Returns the best server. If all are paused, it waits for one, provided that the deadline allows. */
async function choose(servers: readonly Server[], call: Call): Promise<Server | undefined> {
  const { signal, deadline } = call;
  while (true) {
    signal?.throwIfAborted();
    const now = performance.now();
    const resumesAt = Math.max(now, firstResumption(servers));
    if (resumesAt >= deadline) return undefined;

    const server = preferred(servers, call);
    if (server) return server;

    await sleep(resumesAt - now, undefined, { signal }).catch(() => signal?.throwIfAborted());
  }
}

/** Returns the first healthy server that is not paused, or else the first faulty one. */
function preferred(servers: readonly Server[], { level, conclusiveMs }: Call): Server | undefined {
  const ready = servers.filter((server) => !isPaused(server));
  return ready.find(({ health }) => !health[level].hasFailed(conclusiveMs)) ?? ready[0];
}

/** In a lasting backlog, no request would have the time to succeed or to show a failure. */
function hasWaitedTooLong(server: Server, call: Call, queuedAt: number): boolean {
  const latestStart = call.deadline - call.conclusiveMs;
  return (
    server.health[call.level].isInDoubt && queuedAt < latestStart && latestStart < performance.now()
  );
}

/**
 * Only a follower knows its shop's local blocks, so a refusal that concerns one request or its
 * consistency level must not divert the other checks.
 */
function recordFailure(server: Server, call: Call, error: ExchangeError): void {
  const { status } = error;
  const isRefusal = status !== undefined && status >= 400 && status < 500;
  if (isRefusal || isPaused(server)) return;

  server.health.strict.recordFailure(error, call.conclusiveMs);
  if (call.level === "local") server.health.local.recordFailure(error, call.conclusiveMs);
}

function isPaused(server: Server): boolean {
  return server.pausedUntil > performance.now();
}

function firstResumption(servers: readonly Server[]): number {
  return Math.min(...servers.map(({ pausedUntil }) => pausedUntil));
}

/** Returns the pause in milliseconds. The header has either seconds or a date. */
function readRetryAfter({ status, headers }: HttpResponse): number | undefined {
  if (status !== 429 && status !== 503) return undefined;

  const value = headers.get("retry-after") ?? "";
  const pauseMs = /^\d+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - Date.now();
  if (Number.isNaN(pauseMs)) return undefined;
  return Math.min(Math.max(pauseMs, PAUSE_MIN_MS), PAUSE_MAX_MS);
}

function parseBody(text: string): Record<string, unknown> {
  try {
    return field("body", JSON.parse(text), isRecord);
  } catch {
    throw invalidResponse("expected a JSON object");
  }
}

function readProvenance({ headers }: HttpResponse, { requestId }: Call): Provenance {
  const integer = (name: string) => {
    const value = headers.get(name) ?? "";
    return /^\d+$/.test(value) ? Number(value) : undefined;
  };
  return {
    requestId,
    revision: integer("x-bailiwick-revision"),
    stalenessMs: integer("x-bailiwick-staleness-ms"),
    stale: headers.get("x-bailiwick-stale") !== null,
  };
}
