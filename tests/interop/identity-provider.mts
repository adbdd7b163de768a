// An OpenID Connect provider for test_sso.py. It runs in the directory that has its TLS files, and
// reads accounts.json for each request, so that a test can change an account at any time.
//
// It has no login page: the `x-account` header names the account, and `x-consent: no` declines.

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import Provider from "oidc-provider";

interface Account {
  email: string;
  verified: boolean;
  enabled: boolean;
  refreshes_id_token: boolean;
  lifetime_s: number;
}

const DAY_S = 86_400;

function findAccount(id: string | undefined): Account | undefined {
  const accounts: Record<string, Account> = JSON.parse(readFileSync("accounts.json", "utf8"));
  return accounts[id ?? ""];
}

function createProvider(issuer: string): Provider {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const keys = [{ ...publicKey.export({ format: "jwk" }), kid: "k1" }];
  writeFileSync("jwks.json", JSON.stringify({ keys }));
  return new Provider(issuer, {
    jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), kid: "k1" }] },
    cookies: { keys: [randomUUID()] },
    clientDefaults: {
      application_type: "native",
      redirect_uris: ["http://127.0.0.1/callback"],
      grant_types: [
        "authorization_code",
        "refresh_token",
        "urn:ietf:params:oauth:grant-type:device_code",
      ],
    },
    clients: [
      { client_id: "bailiwick-cli", token_endpoint_auth_method: "none" },
      { client_id: "online", token_endpoint_auth_method: "none", scope: "openid email profile" },
      { client_id: "no-email", token_endpoint_auth_method: "none", scope: "openid profile" },
      {
        client_id: "with-secret",
        client_secret: "s3cret+/&",
        token_endpoint_auth_method: "client_secret_post",
      },
    ],
    claims: { email: ["email", "email_verified"], profile: ["name"] },
    conformIdTokenClaims: false,
    features: {
      devInteractions: { enabled: false },
      deviceFlow: { enabled: true },
      revocation: { enabled: true },
    },
    pkce: { required: () => true },
    rotateRefreshToken: true,
    ttl: {
      IdToken: (context) => findAccount(context.oidc.account?.accountId)?.lifetime_s ?? DAY_S,
      AccessToken: DAY_S,
      DeviceCode: DAY_S,
      Grant: DAY_S,
      Interaction: DAY_S,
      RefreshToken: DAY_S,
      Session: DAY_S,
    },
    findAccount: (_context, id) => {
      const account = findAccount(id);
      if (!account?.enabled) {
        return undefined;
      }
      const claims = { sub: id, email: account.email, email_verified: account.verified };
      return { accountId: id, claims: () => claims };
    },
  });
}

async function interact(request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.headers["x-consent"] === "no") {
    return provider.interactionFinished(request, response, { error: "access_denied" });
  }
  const { params } = await provider.interactionDetails(request, response);
  const accountId = String(request.headers["x-account"]);
  const grant = new provider.Grant({ accountId, clientId: String(params.client_id) });
  grant.addOIDCScope(String(params.scope));
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  return provider.interactionFinished(request, response, result);
}

const server = createServer({ key: readFileSync("idp.key"), cert: readFileSync("idp.pem") });
await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
const provider = createProvider(issuer);
// Like Keycloak, require PKCE for device codes. Like Okta, issue an ID token for a refresh only if the
// request has the scope `openid`. Like LemonLDAP::NG, support `offline_access` without listing it.
provider.use(async (context, next) => {
  await next();
  const sent = context.oidc?.body ?? {};
  const isDeviceToken = String(sent.grant_type).endsWith("device_code");
  const account = findAccount(context.oidc?.account?.accountId);
  const hasIdToken = String(sent.scope).includes("openid") && account?.refreshes_id_token;
  if (
    (context.oidc?.route === "device_authorization" && sent.code_challenge_method !== "S256") ||
    (isDeviceToken && !sent.code_verifier)
  ) {
    context.status = 400;
    context.body = { error: "invalid_request", error_description: "PKCE is required" };
  } else if (sent.grant_type === "refresh_token" && !hasIdToken) {
    context.body = { ...(context.body as object), id_token: undefined };
  } else if (context.oidc?.route === "discovery") {
    const scopes_supported = ["openid", "email", "profile"];
    context.body = { ...(context.body as object), scopes_supported };
  }
});
const serve = provider.callback();
server.on("request", (request, response) =>
  request.url?.startsWith("/interaction/") ? interact(request, response) : serve(request, response),
);
console.log(`ready ${issuer}`);
