// The installed package in other module systems, a bundler and a test runner.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import * as imported from "bailiwick";
import { buildSync } from "esbuild";
import { endpoint, keyFile, refund } from "./fixture.js";

const require = createRequire(import.meta.url);

const SETTINGS = `${JSON.stringify([endpoint("node")])}, ${JSON.stringify({ keyFile })}`;
const check = (amount: number) => `"cashier", "issue", ${JSON.stringify(refund(amount))}`;

const PROGRAM = `
import { Client, DeniedError } from "bailiwick";
import { toCondition } from "bailiwick/drizzle";
import { errorHandler } from "bailiwick/express";
import { SQL } from "drizzle-orm";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";

async function main() {
  const client = new Client(${SETTINGS});
  const error = await client.require(${check(99)}).catch((error) => error);

  const { store, soldBy } = sqliteTable("refunds", { id: integer(), store: text(), soldBy: text() });
  const filter = await client.filter("cashier", "view", "refund");
  const condition: SQL = toCondition(filter, { store, properties: { soldBy } });
  console.log([error instanceof DeniedError, condition instanceof SQL, errorHandler().length].join());
}
main();
`;
const OUTPUT = "true,true,4\n";

/** Creates a CommonJS project with one file, where it finds the installed packages. */
function project(t: TestContext, name: string, source: string) {
  const cwd = mkdtempSync(fileURLToPath(new URL("project-", import.meta.url)));
  t.after(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "package.json"), "{}");
  writeFileSync(join(cwd, name), source);

  // Node.js can require an ES module, which would hide a broken CommonJS build.
  const node = (...args: string[]) =>
    execFileSync(process.execPath, ["--no-require-module", ...args], {
      cwd,
      encoding: "utf8",
      stdio: "pipe",
      timeout: 120_000,
    });
  return { cwd, node };
}

// With `commonjs`, TypeScript 5 ignores the package's `exports`, and reads its `typesVersions`.
for (const [compiler, module] of [
  ["typescript5", "commonjs"],
  ["typescript", "commonjs"],
  ["typescript", "node16"],
]) {
  test(`${compiler} compiles a program with the module setting ${module}`, (t) => {
    const { cwd, node } = project(t, "main.ts", PROGRAM);
    const options = { strict: true, skipLibCheck: true, types: ["node"], target: "es2022", module };
    writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions: options }));
    const tsc = join(dirname(require.resolve(`${compiler}/package.json`)), "bin/tsc");

    node(tsc);
    assert.equal(node("main.js"), OUTPUT);
  });
}

for (const format of ["esm", "cjs"] as const) {
  test(`esbuild bundles a program as ${format}`, (t) => {
    const { cwd, node } = project(t, "main.ts", PROGRAM);
    const outfile = join(cwd, format === "esm" ? "bundle.mjs" : "bundle.cjs");

    buildSync({
      entryPoints: [join(cwd, "main.ts")],
      bundle: true,
      minify: true,
      platform: "node",
      format,
      outfile,
    });
    assert.equal(node(outfile), OUTPUT);
  });
}

test("Jest loads the package, and its fake timers stop no check", (t) => {
  const source = `
    const { Client, DeniedError } = require("bailiwick");
    const client = new Client(${SETTINGS});

    test.each(["useRealTimers", "useFakeTimers", "useRealTimers"])("%s", async (timers) => {
      jest[timers]();
      expect(await client.check(${check(1)})).toBe(true);
      await expect(client.require(${check(99)})).rejects.toThrow(DeniedError);
    }, 30_000);
  `;
  const { node } = project(t, "main.test.js", source);

  const report = node(require.resolve("jest/bin/jest"), "--json", "--cacheDirectory", "cache");
  assert.equal(JSON.parse(report).numPassedTests, 3);
});

test("a program can both import and require the package", async () => {
  const required: typeof imported = require("bailiwick");
  const client = new required.Client([endpoint("node")], { keyFile });
  const properties = { ...refund(0).properties, amount: imported.decimal("99.50") };

  const error = await client
    .require("cashier", "issue", { ...refund(0), properties })
    .catch((error) => error);

  class OwnError extends imported.DeniedError {}
  const classes = [imported.DeniedError, imported.CannotDecideError, OwnError];
  assert.deepEqual(
    classes.map((it) => error instanceof it),
    [true, false, false],
  );
  assert.ok(new OwnError(error.decision) instanceof OwnError);
});
