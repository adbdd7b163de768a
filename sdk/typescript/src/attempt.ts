// One request to one endpoint, within its time limits.

import type { Connection, HttpRequest, HttpResponse } from "./connection.js";
import { ExchangeError, TimeoutError } from "./errors.js";

/** How a request fails if the endpoint, or a proxy, has closed the connection while it was idle. */
const CLOSED_CODES: readonly unknown[] = ["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"];
const REQUEST_TIMEOUT = 408;
/** A timeout is counted in this many ticks. A new TLS connection needs about five loop turns. */
const TICKS = 20;

/** Times are those of `performance.now()`. */
export interface Limits {
  readonly timeoutMs: number;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

/** Rejects with an `ExchangeError`, or with the signal's reason. */
export async function attempt(
  connection: Connection,
  request: HttpRequest,
  limits: Limits,
): Promise<HttpResponse> {
  limits.signal?.throwIfAborted();
  if (limits.deadline <= performance.now()) throw new TimeoutError(0);

  const { expired, stop } = watch(limits);
  const send = (): Promise<HttpResponse> => Promise.race([connection.post(request), expired]);
  try {
    const response = await send().catch(ignoreIfClosed);
    if (response && response.status !== REQUEST_TIMEOUT) return response;

    connection.reset();
    return await send();
  } catch (error) {
    connection.reset();
    limits.signal?.throwIfAborted();
    throw error instanceof ExchangeError ? error : new ExchangeError(describe(error));
  } finally {
    stop();
  }
}

/**
 * Rejects `expired` at the first limit. However long the application blocks the event loop, that
 * costs the endpoint only one tick of its timeout.
 */
function watch({ timeoutMs, deadline, signal }: Limits): { expired: Promise<never>; stop(): void } {
  const remainingMs = Math.max(1, Math.ceil(deadline - performance.now()));
  const tickMs = Math.ceil(Math.min(timeoutMs, remainingMs) / TICKS);
  let waitedMs = 0;

  let expire = (): void => {};
  const expired = new Promise<never>((_, reject) => {
    expire = () => reject(new TimeoutError(waitedMs));
  });

  const ticker = setInterval(() => {
    waitedMs += tickMs;
    if (waitedMs >= timeoutMs || performance.now() >= deadline) expire();
  }, tickMs);
  signal?.addEventListener("abort", expire);

  const stop = (): void => {
    clearInterval(ticker);
    signal?.removeEventListener("abort", expire);
  };
  return { expired, stop };
}

/** `fetch` reports every network error as "fetch failed", with the real one as its cause. */
function causeOf(error: unknown): Partial<NodeJS.ErrnoException> {
  return Object(Object(error).cause ?? error);
}

function ignoreIfClosed(error: unknown): undefined {
  if (!CLOSED_CODES.includes(causeOf(error).code)) throw error;
}

function describe(error: unknown): string {
  const { message, code } = causeOf(error);
  return message || code || String(error);
}
