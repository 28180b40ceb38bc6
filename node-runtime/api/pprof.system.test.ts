/** `/debug/pprof/…`, read with Go's own pprof. */
import assert from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { run } from "../../test/support/command.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../../test/support/running-cluster.ts";
import { call } from "../node/testing/in-process-node.ts";

const token = "the-admin-token-of-this-test";
const headers = { authorization: `Bearer ${token}` };

test("go tool pprof reads the profiles, and only the admin token gets a heap snapshot", async (t) => {
  const operator = { key: "sk-operator-0123456789abcdef", name: "Operator", permissions: ["admin"] };
  const setup = await createNodeSetup();
  const { url, directory } = setup;
  const temporary = join(directory, "temporary");
  await setup.write({ security: { admin_token: token, api_keys: [operator] }, storage: { temp_dir: temporary } });
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
    await setup.remove();
  });
  for (const path of ["", "profile", "heap", "goroutine"])
    assert.equal((await call(url, `/debug/pprof/${path}`)).status, 401);
  assert.match(JSON.stringify((await call(url, "/debug/pprof/", { headers })).body), /profile.*heap.*heapsnapshot/);
  const goroutine = await call(url, "/debug/pprof/goroutine", { headers });
  assert.equal(goroutine.status, 404);
  assert.match(String(goroutine.body["detail"]), /has no goroutines/);

  for (const [kind, type] of [
    ["profile", "cpu"],
    ["heap", "inuse_space"],
  ]) {
    const state = { isDone: false };
    const recording = fetch(`${url}/debug/pprof/${kind}?seconds=2`, { headers }).finally(() => (state.isDone = true));
    while (!state.isDone)
      await call(url, "/api/v1/tasks", { method: "POST", headers, body: { type: "a", payload: 1 } });
    const file = join(directory, `${kind}.prof`);
    await writeFile(file, await (await recording).bytes());
    const top = await run("go", ["tool", "pprof", "-top", "-nodecount=12", file]);
    t.diagnostic(top);
    assert.ok(top.includes(`Type: ${type}`), top);
    assert.match(top, /^ +[\d.]+(?:ms|s|kB|MB) +[\d.]+% .* \w+$/m);
  }

  const snapshot = (authorization: string) =>
    fetch(`${url}/debug/pprof/heapsnapshot`, { method: "POST", headers: { authorization } });
  assert.equal((await snapshot("")).status, 401);
  assert.match(await (await snapshot(`Bearer ${operator.key}`)).text(), /requires security.admin_token/);
  const heap = (await (await snapshot(headers.authorization)).json()) as { snapshot: { node_count: number } };
  assert.ok(heap.snapshot.node_count > 0);
  const record = await node.logged("took a heap snapshot");
  t.diagnostic(JSON.stringify(record));
  assert.equal(dirname(dirname(String(record["path"]))), temporary);
  assert.deepEqual(await readdir(temporary), []);
  assert.equal((await call(url, "/api/v1/kv/after", { method: "PUT", headers, body: 1 })).status, 200);
});

test("the leader takes a heap snapshot only if forced, and stays the leader", async (t) => {
  const running = await RunningCluster.start(t, 3, { security: { admin_token: token } });
  const leader = await running.leader();
  const snapshot = (query: string) =>
    fetch(`${running.setup(leader).url}/debug/pprof/heapsnapshot${query}`, { method: "POST", headers });
  assert.match(await (await snapshot("")).text(), /this node is the leader/);
  assert.match(await (await snapshot("?force=true")).text(), /^\{"snapshot":/);
  assert.equal(await running.leader(), leader);
});
