// Validates an endpoint, and chooses its kind of connection.

import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { type Connection, DirectConnection, type Fetch, FetchConnection } from "./connection.js";
import { Pool } from "./pool.js";

const LOOPBACK_HOST = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** The URL of a node or a follower. With `caFile`, it trusts that CA instead of the public ones. */
export type Endpoint =
  string | URL | { readonly url: string | URL; readonly caFile?: string | URL | undefined };

/** A strict call needs a more current policy than the endpoint's own copy, and may wait for it. */
export type Level = "local" | "strict";

export interface Target {
  readonly url: string;
  readonly pools: Record<Level, Pool>;
}

export function toTarget(endpoint: Endpoint, fetch: Fetch | undefined): Target {
  const given = typeof endpoint === "object" && "url" in endpoint ? endpoint : { url: endpoint };
  const url = parseUrl(String(given.url));

  const { caFile } = given;
  if (caFile !== undefined && !url.startsWith("https:")) {
    throw new TypeError(`${url} has a \`caFile\`, but no TLS: use https`);
  }
  if (caFile !== undefined && fetch) {
    throw new TypeError("`caFile` has no effect on your own `fetch`: give the CA to that instead");
  }

  const tls = caFile ? createSecureContext({ ca: readFileSync(caFile) }) : undefined;
  const create = (): Connection =>
    fetch ? new FetchConnection(fetch) : new DirectConnection(url, tls);
  return { url, pools: { local: new Pool(create), strict: new Pool(create) } };
}

function parseUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.username || url?.password) {
    throw new TypeError(
      `the endpoint ${url.host} has a credential in its URL: pass \`key\` instead`,
    );
  }
  if (!url || !["http:", "https:"].includes(url.protocol) || url.search || url.hash) {
    throw new TypeError(`invalid endpoint \`${text}\`: expected a URL such as https://host:7420`);
  }
  if (url.protocol === "http:" && !LOOPBACK_HOST.test(url.hostname)) {
    throw new TypeError(
      `${text} would receive the key unencrypted: use https, or a loopback address`,
    );
  }
  return url.origin + url.pathname.replace(/\/$/, "");
}
