// Creates, changes, reads and deletes objects with openapi-fetch and the types of
// openapi-typescript.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import createClient from "openapi-fetch";
import type { paths } from "./bailiwick.js";

const baseUrl = process.env.API_URL;
const key = readFileSync("owner.key", "utf8").trim();
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${key}` } });

const { data: store } = await client.POST("/v1/orgs/{org}/stores", {
  params: { path: { org: "harbour" } },
  body: { code: "quay-1", name: "Quay", zone: "north" },
});
assert(store && "code" in store);
assert.deepEqual([store.id, store.zone, store.active], ["quay-1", "north", true]);

const STORE = "/v1/orgs/{org}/stores/{code}";
const path = { org: "harbour", code: "quay-1" };
const body = { name: "Old Quay" };
const preview = await client.PATCH(STORE, { params: { path, query: { dry_run: true } }, body });
assert(preview.data && "dry_run" in preview.data);
assert.equal(preview.data.changes_total, 1);
const proposed = await client.PATCH(STORE, { params: { path, query: { propose: true } }, body });
assert(proposed.data && "proposal" in proposed.data);

const etag = (await client.GET(STORE, { params: { path } })).response.headers.get("ETag");
assert(etag);
const conditional = { params: { path, header: { "If-Match": etag } }, body };
const patched = await client.PATCH(STORE, conditional);
assert(patched.data && "code" in patched.data);
assert.deepEqual([patched.data.name, patched.data.zone], ["Old Quay", "north"]);
assert.equal((await client.PATCH(STORE, conditional)).error?.code, "precondition_failed");

await client.PUT(STORE, { params: { path }, body: { name: "Pier" } });
const read = await client.GET(STORE, { params: { path } });
assert.deepEqual([read.data?.name, read.data?.zone], ["Pier", null]);

const page = await client.GET("/v1/orgs/{org}/stores", {
  params: { path: { org: "harbour" }, query: { search: "quay-1" } },
});
assert.deepEqual(page.data?.items, [read.data]);

const { data: user } = await client.POST("/v1/orgs/{org}/users", {
  params: { path: { org: "harbour" } },
  body: {
    name: "Relief cashier",
    places: ["store:quay-1"],
    sets: [{ set: "shop-floor", places: ["store:quay-1"] }],
  },
});
assert(user && "sets" in user);
assert.equal(user.sets[0]?.set, "shop-floor");
const params = { path: { org: "harbour", id: user.id } };
assert.equal((await client.DELETE("/v1/orgs/{org}/users/{id}", { params })).response.status, 204);

// @ts-expect-error: the generated types know that a name is a string.
const invalid = await client.PATCH(STORE, { params: { path }, body: { name: 7 } });
assert.equal(invalid.error?.field, "name");

assert.equal((await client.DELETE(STORE, { params: { path } })).response.status, 204);
assert.equal((await client.GET(STORE, { params: { path } })).error?.code, "not_found");
