// A fixed number of connections to one endpoint, and the calls that wait for them.

import type { Connection } from "./connection.js";

/** Twenty batches of the largest size fit into a key's memory quota. */
const CONNECTIONS_MAX = 20;

export class Pool {
  readonly #all: readonly Connection[];
  /** The most recently used connection is last. */
  readonly #idle: Connection[];
  /** In order of arrival. */
  readonly #waiting = new Set<(connection: Connection) => void>();

  constructor(create: () => Connection) {
    this.#all = Array.from({ length: CONNECTIONS_MAX }, create);
    this.#idle = [...this.#all];
  }

  /** Returns no connection if the deadline or the signal ends the wait. */
  async take(deadline: number, signal: AbortSignal | undefined): Promise<Connection | undefined> {
    if (signal?.aborted) return undefined;
    if (this.#idle.length > 0) return this.#idle.pop();

    return new Promise((resolve) => {
      const finish = (connection?: Connection): void => {
        this.#waiting.delete(finish);
        clearTimeout(timer);
        signal?.removeEventListener("abort", giveUp);
        resolve(connection);
      };
      const giveUp = (): void => finish();

      const timer = setTimeout(giveUp, Math.max(0, Math.ceil(deadline - performance.now())));
      signal?.addEventListener("abort", giveUp);
      this.#waiting.add(finish);
    });
  }

  release(connection: Connection): void {
    const [next] = this.#waiting;
    if (next) next(connection);
    else this.#idle.push(connection);
  }

  close(): void {
    for (const connection of this.#all) connection.close();
  }
}
