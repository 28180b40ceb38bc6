import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { chmod, mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { promisify } from "node:util";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { clusterPlacement, placementFile } from "./cluster-placement.ts";

let base: string;
let handler: Handler;

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), "quorumkit-place-"));
  handler = clusterPlacement();
});

afterEach(() => rm(base, { recursive: true }));

function context(name: string): Context {
  return { urn: `urn:${name}`, log: () => Promise.resolve(), signal: new AbortController().signal };
}

/** Returns the inputs that a component would pass. */
function inputs(component: string, stack = "dev", more: Properties = {}): Properties {
  const named = `shop/${stack}`;
  return { cluster: "orders", directory: join(base, stack, component), stack: named, origin: named, ...more };
}

/** Calls the handler as the engine does: check, then create if there is no state. */
async function settle(component: string, news: Properties, olds?: Properties): Promise<Properties> {
  assert.deepEqual(await handler.check?.(context(component), olds, news), []);
  const settled = { ...news, ...(await handler.completeInputs?.(context(component), olds, news)) };
  if (olds === undefined) await handler.create(context(component), settled);
  else await handler.update(context(component), "id", olds, settled);
  return settled;
}

async function writeNodeConfig(...folders: string[]): Promise<void> {
  await mkdir(join(base, ...folders), { recursive: true });
  await writeFile(join(base, ...folders, "node.yaml"), "node: { id: orders-1 }\n");
}

test("keeps the directory if the component, stack or account is renamed", async () => {
  const first = await settle("orders", inputs("orders"));
  assert.equal(first["directory"], join(base, "dev", "orders"));
  const renamed = await settle("orders-db", inputs("orders-db", "prod", { directory: "/elsewhere/x" }), first);
  assert.deepEqual(renamed, { ...first, stack: "shop/prod" });
});

test("rejects a cluster rename up front, and allows reverting a partially applied one", async () => {
  const first = await settle("orders", inputs("orders"));
  const other = inputs("orders", "dev", { cluster: "shop" });
  const half = await settle("orders", other, first);
  await writeNodeConfig("dev", "orders", "orders-1");
  assert.match(
    (await handler.check?.(context("orders"), first, other))?.[0]?.reason ?? "",
    /cluster\.name cannot change/,
  );
  assert.equal((await settle("orders", inputs("orders"), half))["cluster"], "orders");
});

test("a new component finds its cluster's directory, even after a stack rename", async () => {
  const first = await settle("orders", inputs("orders"));
  await settle("orders", inputs("orders", "prod"), first);
  handler = clusterPlacement();
  const wrapped = await settle("wrapped", inputs("wrapped", "prod"));
  assert.deepEqual([wrapped["directory"], wrapped["origin"]], [join(base, "dev", "orders"), "shop/dev"]);
});

test("other stacks, other clusters and a second component each get their own directory", async () => {
  await settle("orders", inputs("orders"));
  assert.equal((await settle("twin", inputs("twin")))["directory"], join(base, "dev", "twin"));
  assert.equal((await settle("orders", inputs("orders", "test")))["directory"], join(base, "test", "orders"));
  const bills = inputs("bills", "dev", { cluster: "bills" });
  assert.equal((await settle("bills", bills))["directory"], join(base, "dev", "bills"));
});

test("a component does not reuse a directory of the same name that another cluster or stack owns", async () => {
  const first = await settle("orders", inputs("orders"));
  await settle("orders-db", inputs("orders-db", "prod"), first);
  handler = clusterPlacement();
  const bills = await settle("orders", inputs("orders", "dev", { cluster: "bills" }));
  assert.equal(bills["directory"], join(base, "dev", "orders-2"));
  const fresh = await settle("fresh", inputs("orders"));
  assert.equal(fresh["directory"], join(base, "dev", "orders-3"));
  // Its containers and volumes would otherwise collide with those that the first one kept.
  assert.deepEqual([first["origin"], bills["origin"], fresh["origin"]], ["shop/dev", "shop/dev", "shop/dev-2"]);
});

test("follows a symlink to a directory that was moved to another disk", async () => {
  const first = await settle("orders", inputs("orders"));
  await rename(String(first["directory"]), join(base, "disk"));
  await symlink(join(base, "disk"), String(first["directory"]));
  handler = clusterPlacement();
  assert.equal((await settle("renamed", inputs("renamed")))["directory"], first["directory"]);
});

for (const folders of [[], ["config"], ["orders-1"], ["orders-1", "etc-quorumkit"]]) {
  test(`finds a legacy directory without a record by its node in ./${folders.join("/")}`, async () => {
    await writeNodeConfig("dev", "old-name", ...folders);
    await writeNodeConfig("test", "orders", ...folders);
    assert.equal((await settle("new-name", inputs("new-name")))["directory"], join(base, "dev", "old-name"));
  });
}

test("fails and lists both if two directories match", async () => {
  await writeNodeConfig("dev", "a");
  await writeNodeConfig("dev", "b");
  const requested = handler.completeInputs?.(context("c"), undefined, inputs("c"));
  await assert.rejects(
    requested ?? Promise.resolve(),
    /cluster orders has files in \S+ and in \S+, and it is unclear which/,
  );
});

test("deletes the directory with its cluster unless it contains data", async () => {
  const placement = await settle("orders", inputs("orders"));
  const directory = String(placement["directory"]);
  await writeFile(join(directory, "data"), "");
  await handler.delete(context("orders"), "id", placement);
  assert.match(await readFile(join(directory, placementFile), "utf8"), /"cluster":"orders"/);
  await rm(join(directory, "data"));
  await handler.delete(context("orders"), "id", placement);
  assert.ok(!existsSync(directory));
});

test("rejects up front a directory that this account cannot create", async () => {
  const first = await settle("orders", inputs("orders"));
  await rm(join(base, "dev"), { recursive: true });
  await chmod(base, 0o555);
  // Root can write anywhere and cannot switch users temporarily, so this runs in a child process.
  const program = `
    import { clusterPlacement } from ${JSON.stringify(new URL("cluster-placement.ts", import.meta.url))};
    if (process.getuid() === 0) process.setuid(65534);
    const first = ${JSON.stringify(first)};
    console.log(JSON.stringify(await clusterPlacement().check({}, first, first)));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program]);
  assert.match(stdout, /dev\/orders, which this user cannot write to/);
});

test("does not choose an empty directory if an unreadable record may be the cluster's", async () => {
  await mkdir(join(base, "dev", "old"), { recursive: true });
  await writeFile(join(base, "dev", "old", placementFile), "{");
  await assert.rejects(settle("new", inputs("new")), /place\.json cannot be read/);
});
