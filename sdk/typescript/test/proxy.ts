// A TCP proxy before a real server, which stalls and drops connections.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { endpoint } from "./fixture.js";

export type Fault = "forward" | "drop" | "truncate" | "repeat" | "delay";

export class FaultyProxy {
  url = "";
  caFile: string | undefined;
  accepted = 0;
  latencyMs = 0;
  /** The upstream socket of each open connection. */
  readonly links = new Map<Socket, Socket>();
  /** What happens to the next responses. */
  faults: Fault[] = [];
  #isStalled = false;

  static async start(t: TestContext, name: string): Promise<FaultyProxy> {
    const proxy = new FaultyProxy();
    const { url, caFile } = endpoint(name);
    const { protocol, hostname, port } = new URL(url);

    const server = createServer((client) => proxy.#link(client, connect(Number(port), hostname)));
    t.after(() => {
      server.close();
      for (const client of proxy.links.keys()) client.destroy();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");

    proxy.url = `${protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
    proxy.caFile = caFile;
    return proxy;
  }

  /** Holds back all responses. */
  stall(): void {
    this.#isStalled = true;
    for (const upstream of this.links.values()) upstream.pause();
  }

  resume(): void {
    this.#isStalled = false;
    for (const upstream of this.links.values()) upstream.resume();
  }

  /** Drops the open connections. The client finds out only when it sends a request. */
  dropIdle(lastWords = ""): void {
    for (const client of this.links.keys()) {
      client.removeAllListeners("data").once("data", () => client.end(lastWords));
    }
  }

  #link(client: Socket, upstream: Socket): void {
    this.accepted++;
    this.links.set(client, upstream);

    const close = () => {
      this.links.delete(client);
      client.destroy();
      upstream.destroy();
    };
    for (const socket of [client, upstream])
      socket.setNoDelay().on("error", close).on("close", close);

    client.on("data", (data) => upstream.write(data));
    upstream.on("data", (data: Buffer) => this.#respond(client, data));
    if (this.#isStalled) upstream.pause();
  }

  #respond(client: Socket, data: Buffer): void {
    const fault = this.faults.shift();
    if (fault === "drop") client.destroy();
    else if (fault === "truncate") client.end(data.subarray(0, -5));
    else if (fault === "repeat") client.write(Buffer.concat([data, data]));
    // The worst time for a late response is just after the client's next request.
    else if (fault === "delay") client.once("data", () => client.write(data));
    else if (this.latencyMs > 0) setTimeout(() => client.write(data), this.latencyMs);
    else client.write(data);
  }
}

export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, "the condition was not met in time");
    await sleep(10);
  }
}
