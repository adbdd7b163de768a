// Chooses the endpoint for each attempt, and remembers which ones have failed.

import { setTimeout as sleep } from "node:timers/promises";
import { attempt, type Limits } from "./attempt.js";
import type { Connection, HttpResponse } from "./connection.js";
import type { Provenance, Reply } from "./decision.js";
import type { Target } from "./endpoint.js";
import {
  CannotDecideError,
  ExchangeError,
  type Failure,
  invalidResponse,
  TimeoutError,
} from "./errors.js";
import { field, isRecord } from "./json.js";
import type { Key } from "./key.js";

/** How long a failed endpoint is tried last, so that it does not cost every call a timeout. */
const AVOID_MS = 5000;
/** An endpoint has failed once it is silent for this part of the timeout. The rest is the call's. */
const SILENCE_FRACTION = 0.9;
/** The shortest pause after `Retry-After`, so that a value of 0 causes no flood of requests. */
const PAUSE_MIN_MS = 100;
/** The longest pause, so that one wrong header cannot disable an endpoint for good. */
const PAUSE_MAX_MS = 300_000;
/** How much of an error's body a failure quotes. */
const MESSAGE_CHARS_MAX = 300;

/** No other endpoint is asked after an invalid request, or a response that may be a denial. */
const FINAL_STATUSES: readonly unknown[] = [200, 400, 413];

/** What all requests of one call share. */
export interface Call extends Limits {
  readonly requestId: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Whether the call needs a more current policy than the endpoint's own copy. */
  readonly isStrict: boolean;
}

/** The requests that one endpoint must answer together, such as the pages of a filter. */
export type Exchange<T> = (post: (route: string, body: string) => Promise<Reply>) => Promise<T>;

interface Server extends Target {
  /** The start of the first request that has timed out since the last response. */
  silentSince: number;
  /** When its `Retry-After` passes. */
  pausedUntil: number;
  /** When it regains its place in the order, for each kind of call. */
  readonly avoidedUntil: { local: number; strict: number };
}

export class Failover {
  readonly #servers: readonly Server[];
  readonly #key: Key;
  readonly #timeoutMs: number;

  constructor(targets: readonly Target[], key: Key, timeoutMs: number) {
    this.#servers = targets.map((target) => ({
      ...target,
      silentSince: Infinity,
      pausedUntil: 0,
      avoidedUntil: { local: 0, strict: 0 },
    }));
    this.#key = key;
    this.#timeoutMs = timeoutMs;
  }

  /** Runs an exchange with one endpoint after another, until one completes it. */
  async run<T>(call: Call, exchange: Exchange<T>): Promise<T> {
    const candidates = new Set(this.#servers);
    const failures = new Map<Server, Failure>();

    while (true) {
      const server = await choose([...candidates], call);
      if (!server) break;

      // The client's own backlog is no reason to skip a follower, so a call waits for its turn.
      const connection = await server.pool.take(call.deadline, call.signal);
      if (!connection) continue;

      try {
        // The server may have failed, or a better one recovered, during the wait.
        if (server !== preferred([...candidates], call)) continue;
        return await exchange((route, body) => this.#post(server, connection, call, route, body));
      } catch (error) {
        if (!(error instanceof ExchangeError)) throw error;
        const { status, message } = error;
        failures.set(server, { url: server.url, status, message });
        if (FINAL_STATUSES.includes(status)) break;

        if (this.#isFaulty(server, error)) avoid(server, call);
        if (!isPaused(server)) candidates.delete(server);
      } finally {
        server.pool.release(connection);
      }
    }
    throw this.#cannotDecide(call, failures);
  }

  close(): void {
    for (const { pool } of this.#servers) pool.close();
  }

  /** Whether a failure is the server's, and not that of one refused or impatient call. */
  #isFaulty(server: Server, error: ExchangeError): boolean {
    if (error instanceof TimeoutError) {
      if (error.waitedMs === 0) return false;

      const now = performance.now();
      server.silentSince = Math.min(server.silentSince, now - error.waitedMs);
      return now - server.silentSince >= SILENCE_FRACTION * this.#timeoutMs;
    }

    const { status } = error;
    const isRefusal = status !== undefined && status >= 400 && status < 500;
    return !isRefusal && !isPaused(server);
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
    server.silentSince = Infinity;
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
function preferred(servers: readonly Server[], { isStrict }: Call): Server | undefined {
  const now = performance.now();
  const ready = servers.filter(({ pausedUntil }) => pausedUntil <= now);
  return (
    ready.find(({ avoidedUntil }) => avoidedUntil[isStrict ? "strict" : "local"] <= now) ?? ready[0]
  );
}

/**
 * Moves a faulty server to the end of the order. Only a follower knows its shop's local blocks, so
 * a failure at a stricter consistency level must not divert the local checks.
 */
function avoid(server: Server, call: Call): void {
  const until = performance.now() + AVOID_MS;
  server.avoidedUntil.strict = until;
  if (!call.isStrict) server.avoidedUntil.local = until;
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
