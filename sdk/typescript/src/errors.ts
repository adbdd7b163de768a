import { brand } from "./brand.js";
import type { Decision } from "./decision.js";

/** The policy does not permit the action. Respond with 403. */
export class DeniedError extends Error {
  override readonly name = "DeniedError";

  constructor(readonly decision: Decision) {
    const { reason, detail } = decision;
    super(detail === undefined ? `denied: ${reason}` : `denied: ${reason}: ${detail}`);
  }
}

/** Why an endpoint gave no decision. */
export interface Failure {
  readonly url: string;
  /** The HTTP status, if the endpoint responded. */
  readonly status: number | undefined;
  readonly message: string;
}

/**
 * No endpoint decided, which is neither a permit nor a denial. Refuse the action, and respond with
 * 503. The message names the endpoints, so keep it from end users.
 */
export class CannotDecideError extends Error {
  override readonly name = "CannotDecideError";

  constructor(
    readonly failures: readonly Failure[],
    readonly requestId: string,
    /** The time until the first endpoint that sent `Retry-After` accepts requests again. */
    readonly retryAfterMs?: number | undefined,
  ) {
    super(`cannot decide: ${failures.map(({ url, message }) => `${url}: ${message}`).join("; ")}`);
  }
}

/** A filter cannot be translated to SQL, for example because a property has no column. */
export class FilterError extends Error {
  override readonly name = "FilterError";
}

brand(DeniedError, "DeniedError");
brand(CannotDecideError, "CannotDecideError");
brand(FilterError, "FilterError");

/** An exchange with one endpoint has failed. Callers see it only as a {@link Failure}. */
export class ExchangeError extends Error {
  constructor(
    message: string,
    readonly status?: number,
  ) {
    super(message);
  }
}

/** An endpoint has not responded. `waitedMs` omits the time for which the event loop was blocked. */
export class TimeoutError extends ExchangeError {
  constructor(readonly waitedMs: number) {
    super(waitedMs > 0 ? `no response in ${waitedMs} ms` : "the deadline has passed");
  }
}

/** The error for a successful response that cannot be used. */
export function invalidResponse(problem: string): ExchangeError {
  return new ExchangeError(`invalid response: ${problem}`, 200);
}
