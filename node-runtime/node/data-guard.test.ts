import assert from "node:assert/strict";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { getRestoreKey, type Permit } from "@quorumkit/schema/internal/identity.ts";
import { NodeState } from "../api/node-state.ts";
import { DataGuard } from "./data-guard.ts";

async function setUp(t: TestContext, options: object = {}) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-guard-"));
  t.after(() => rm(directory, { recursive: true }));
  const data = join(directory, "data");
  const { value } = readNodeConfig({
    system: "coordinator",
    node: { id: "orders-1" },
    cluster: { name: "orders" },
    storage: { data_dir: data },
    ...options,
  });
  const config = value ?? assert.fail("the config is invalid");
  const state = new NodeState();
  const configFiles = [join(directory, "other", "node.yaml"), join(directory, "node.yaml")];
  const guard = new DataGuard({ config: { current: config }, configFiles, state, log: { error: () => undefined } });
  const marker = join(data, "identity.json");
  const owner = { id: "owner-01", urn: "", user: "", since: "" };
  return {
    guard,
    state,
    config,
    marker,
    record: (permit?: Permit) =>
      writeFile(join(directory, "deployment.json"), JSON.stringify({ identity: "data-own", owner, permit })),
    store: async (identity?: string) => {
      await mkdir(join(data, "store"), { recursive: true });
      await writeFile(join(data, "store", "store.sqlite"), "data");
      if (identity !== undefined) await writeFile(marker, JSON.stringify({ identity, cluster: "orders" }));
    },
  };
}

test("a node without a record is not guarded", async (t) => {
  const { guard, state } = await setUp(t);
  assert.equal(await guard.check(), undefined);
  await guard.mark();
  assert.equal(state.data, undefined);
});

test("an empty node waits until it has a permit", async (t) => {
  const { guard, state, record } = await setUp(t);
  await record();
  await assert.rejects(guard.waitUntilAllowed(AbortSignal.abort()), { name: "AbortError" });
  assert.deepEqual(state.data, { status: "missing" });
  assert.match(state.reasons.join(), /is missing.*accept_data_loss to data-own/);
  await record({ allows: "any", replaces: [] });
  await guard.waitUntilAllowed(AbortSignal.abort());
  assert.equal(state.data, undefined);
});

test("a permit expires, but not for a member that has been waiting", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.parse("2027-01-01T00:00:00Z") });
  const permit: Permit = { allows: "any", replaces: [], expires: "2027-01-01T01:00:00Z" };
  const waiting = await setUp(t);
  t.mock.timers.tick(2 * 3_600_000);
  const restarted = await setUp(t);
  await Promise.all([waiting.record(permit), restarted.record(permit)]);
  assert.equal(await waiting.guard.check(), undefined);
  assert.match((await restarted.guard.check()) ?? "", /is missing/);
});

test("a permit applies only to the restore that it names", async (t) => {
  const { guard, record, config } = await setUp(t, { restore: { from: "/backups" } });
  await record({ allows: "any", replaces: [] });
  assert.match((await guard.check()) ?? "", /left over/);
  await record({ allows: "restore", restore: getRestoreKey(config), replaces: [] });
  assert.equal(await guard.check(), undefined);
  const outdated = await setUp(t);
  await outdated.record({ allows: "any", restore: getRestoreKey(config), replaces: [] });
  assert.match((await outdated.guard.check()) ?? "", /is missing/);
});

test("unmarked data gets the recorded identity", async (t) => {
  const { guard, state, record, store, marker } = await setUp(t);
  await Promise.all([record(), store()]);
  assert.equal(await guard.check(), undefined);
  await guard.mark();
  assert.deepEqual(state.data, { status: "present", identity: "data-own" });
  assert.match(await readFile(marker, "utf8"), /"identity": "data-own"/);
});

test("other data is used only with a permit for it", async (t) => {
  const { guard, state, record, store } = await setUp(t);
  await Promise.all([record({ allows: "restore", replaces: [] }), store("data-other")]);
  assert.match((await guard.check()) ?? "", /\(data-other instead of data-own\)/);
  assert.deepEqual(state.data, { status: "foreign", identity: "data-other" });
  await record({ allows: "restore", replaces: ["data-other"] });
  assert.equal(await guard.check(), undefined);
});

test("a truncated store counts as missing", async (t) => {
  const { guard, record, store, config } = await setUp(t);
  await Promise.all([record(), store("data-own")]);
  await writeFile(join(config.storage.dataDir, "store", "store.sqlite"), "");
  assert.match((await guard.check()) ?? "", /is missing/);
});

test("a disk that appears while the node waits needs a restart, and a corrupted marker is an error", async (t) => {
  const { guard, record, store, marker } = await setUp(t);
  await record();
  await guard.check();
  await store("data-own");
  await assert.rejects(guard.check(), /were replaced while the node waited; restart the node/);
  await writeFile(marker, "");
  await assert.rejects(guard.check(), /identity\.json is corrupted/);
});
