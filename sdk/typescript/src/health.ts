// What a client remembers about an endpoint's failures.

import { type ExchangeError, TimeoutError } from "./errors.js";

/** How long a failed endpoint is tried last, so that it does not cost every call a timeout. */
const AVOID_MS = 5000;
/** A timeout is counted in ticks, which can fall slightly short. */
const TIMER_TOLERANCE = 0.9;

/** `conclusiveMs` is how long a call's request must go unanswered to show a failure. */
export class Health {
  /** Whether the last request reached its call's deadline too soon to show a failure. */
  isInDoubt = false;
  #failedUntil = 0;
  /** A timeout says nothing to a call that would have waited longer than this. */
  #silentMs = 0;

  hasFailed(conclusiveMs: number): boolean {
    return performance.now() < this.#failedUntil && conclusiveMs <= this.#silentMs;
  }

  recordFailure(error: ExchangeError, conclusiveMs: number): void {
    const isTimeout = error instanceof TimeoutError;
    this.isInDoubt = isTimeout && error.waitedMs < TIMER_TOLERANCE * conclusiveMs;

    const silentMs = isTimeout ? conclusiveMs : Infinity;
    if (this.isInDoubt || this.hasFailed(silentMs)) return;

    this.#failedUntil = performance.now() + AVOID_MS;
    this.#silentMs = silentMs;
  }
}
