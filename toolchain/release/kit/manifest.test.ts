import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { version } from "@quorumkit/schema/internal/version.ts";
import { publishedManifest } from "./manifest.ts";
import { libraries, root } from "./paths.ts";

type Ranges = Readonly<Record<string, string>>;

interface Manifest {
  version: string;
  workspaces: string[];
  dependencies: Ranges;
  peerDependencies?: Ranges;
}

function read(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8")) as Manifest;
}

const manifest = publishedManifest() as unknown as Manifest;

test("the package depends on what its libraries import, at the tested versions", () => {
  const declared: Ranges = { ...manifest.dependencies, ...manifest.peerDependencies };
  for (const name of Object.keys(libraries)) {
    const { dependencies, peerDependencies } = read(name);
    const ranges: Ranges = { ...dependencies, ...peerDependencies };
    for (const [module, range] of Object.entries(declared)) {
      if (module in ranges) assert.equal(range, ranges[module], `${name}: ${module}`);
    }
  }
});

test("the former package names are optional dependencies", () => {
  const { dependencies, optionalDependencies } = publishedManifest() as Record<string, Ranges>;
  assert.deepEqual(
    Object.keys(dependencies ?? {}).filter((name) => name.startsWith("@quorumkit/")),
    [],
  );
  assert.deepEqual(Object.keys(optionalDependencies ?? {}), [
    "@quorumkit/alerts",
    "@quorumkit/components",
    "@quorumkit/dashboards",
    "@quorumkit/node-runtime",
    "@quorumkit/policy",
    "@quorumkit/schema",
  ]);
});

test("all workspaces have the package's version", () => {
  assert.equal(version, manifest.version);
  for (const folder of read(".").workspaces) assert.equal(read(folder).version, version, folder);
});

test("repository-only fields are not published", () => {
  const fields = Object.keys(manifest);
  assert.deepEqual(
    fields.filter((field) => ["scripts", "workspaces", "devDependencies", "private"].includes(field)),
    [],
  );
});

test("the package contains every file that the README links to", () => {
  const files = publishedManifest()["files"] as string[];
  const links = [...readFileSync(join(root, "README.md"), "utf8").matchAll(/\]\((?!https?:|#)([^)#/]+)/g)];
  assert.ok(links.length > 0);
  assert.deepEqual(
    links.map(([, top = ""]) => top).filter((top) => !files.includes(top)),
    [],
  );
});

test("npm pack fails, and prints the command that builds the package", () => {
  const { status, stderr } = spawnSync("npm", ["pack", "--dry-run"], { cwd: root, encoding: "utf8" });
  assert.equal(status, 1);
  assert.match(stderr, /Run `npm run build`/);
});

test("the package requires the Node.js version that nodes need", () => {
  assert.deepEqual(publishedManifest()["engines"], { node: ">=24" });
});
