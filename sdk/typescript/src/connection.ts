// One HTTP connection. A response belongs to its request because a connection carries one request
// at a time, and is used again only after a complete response.

import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";
import type { SecureContext } from "node:tls";

/** Shorter than the idle timeouts of common proxies and NAT gateways. */
const IDLE_MS = 4000;

/** The part of `fetch` that the client uses. It must honour `signal` and `redirect`. */
export type Fetch = (
  url: string,
  init: {
    method: "POST";
    headers: Record<string, string>;
    body: string;
    redirect: "manual";
    signal: AbortSignal;
  },
) => Promise<Pick<Response, "status" | "text"> & { headers: Pick<Headers, "get"> }>;

export interface HttpRequest {
  readonly url: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Pick<Headers, "get">;
  readonly text: string;
}

export interface Connection {
  post(request: HttpRequest): Promise<HttpResponse>;
  /** Abandons the request in progress. The next request opens a new connection. */
  reset(): void;
  close(): void;
}

/** Unlike the global `fetch`, this connection has its own CA, and knows no proxies. */
export class DirectConnection implements Connection {
  readonly #protocol: typeof http | typeof https;
  readonly #options: https.AgentOptions;
  #agent: http.Agent;
  #idle: { socket: Socket; bytesRead: number } | undefined;
  #isClosed = false;

  constructor(url: string, secureContext: SecureContext | undefined) {
    this.#protocol = url.startsWith("https:") ? https : http;
    this.#options = { keepAlive: true, timeout: IDLE_MS, ...(secureContext && { secureContext }) };
    this.#agent = new this.#protocol.Agent(this.#options);
  }

  async post({ url, headers, body }: HttpRequest): Promise<HttpResponse> {
    if (this.#isClosed) throw new Error("the client is closed");

    // Whatever has arrived since the last response is not the answer to this request.
    if (this.#idle && this.#idle.socket.bytesRead !== this.#idle.bytesRead) this.reset();

    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const options = {
        method: "POST",
        headers: { ...headers, "user-agent": "bailiwick" },
        agent: this.#agent,
      };
      this.#protocol.request(url, options, resolve).on("error", reject).end(body);
    });
    const { socket } = response;

    let text = "";
    for await (const chunk of response.setEncoding("utf8")) text += chunk;
    this.#idle = { socket, bytesRead: socket.bytesRead };

    const get = (name: string): string | null => response.headers[name]?.toString() ?? null;
    return { status: response.statusCode ?? 0, headers: { get }, text };
  }

  reset(): void {
    this.#agent.destroy();
    this.#agent = new this.#protocol.Agent(this.#options);
    this.#idle = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }
}

/** Sends requests with the caller's own `fetch`. */
export class FetchConnection implements Connection {
  readonly #fetch: Fetch;
  #request: AbortController | undefined;

  constructor(fetch: Fetch) {
    this.#fetch = fetch;
  }

  async post({ url, headers, body }: HttpRequest): Promise<HttpResponse> {
    this.#request = new AbortController();
    const { signal } = this.#request;

    // Some implementations refuse to be called as a method.
    const fetch = this.#fetch;
    const response = await fetch(url, {
      method: "POST",
      headers,
      body,
      redirect: "manual",
      signal,
    });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }

  reset(): void {
    this.#request?.abort();
  }

  close(): void {
    // The connections are the caller's.
  }
}
