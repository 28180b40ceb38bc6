import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cp, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import {
  createNodeSetup,
  type MemberSetup,
  nodeCommand,
  RunningCluster,
  spawnNode,
} from "../support/running-cluster.ts";

const run = promisify(execFile);
const initialMembers = ["node-1", "node-2", "node-3"];

/** Runs an invalid action and checks that the running cluster is unchanged afterwards. */
async function assertClusterUnaffected(nodes: RunningCluster, action: () => Promise<void>): Promise<void> {
  const before = await nodes.snapshot(initialMembers);
  assert.deepEqual(before.ready, [true, true, true]);
  await action();
  assert.deepEqual(await nodes.snapshot(initialMembers), before);
}

/** Prepares an additional node that has one address of the cluster. */
async function prepareNewNode(nodes: RunningCluster, changes: Readonly<Record<string, Record<string, unknown>>> = {}) {
  const location = await nodes.cluster.addSetup();
  const { cluster = {}, ...more } = changes;
  await location.write({ cluster: { peers: [], join_address: nodes.setup("node-1").url, ...cluster }, ...more });
  return location;
}

/** Admits a node with add-node. */
async function admit(nodes: RunningCluster, { id, ports }: MemberSetup): Promise<void> {
  const body = { node_id: id, address: `127.0.0.1:${ports.peer}` };
  await nodes.expectOk("node-1", "/api/v1/cluster/add-node", { method: "POST", body });
}

/** Starts a node that cannot join: it stays up, is not ready, and its readiness has the error code and the remedy. */
async function assertStaysUnready(
  nodes: RunningCluster,
  { id }: MemberSetup,
  pattern: RegExp,
  environment = {},
): Promise<void> {
  nodes.launch(id, environment);
  const { status, reasons } = await nodes.readiness(id, (readiness) => pattern.test(readiness.reasons.join("\n")));
  assert.equal(status, 503, reasons.join("\n"));
  await nodes.kill(id);
}

/** Starts a node that exits immediately and reports the reason. */
async function assertExits(
  nodes: RunningCluster,
  { id }: MemberSetup,
  pattern: RegExp,
  environment = {},
): Promise<void> {
  nodes.launch(id, environment);
  const { code, errors } = await nodes.ended(id);
  assert.match(errors, pattern);
  assert.equal(code, 1);
}

async function tokenFile({ cluster: { members } }: RunningCluster): Promise<string> {
  const file = join(members[0]?.directory ?? "", "other-token");
  await writeFile(file, "another-join-token-of-another-cluster", { mode: 0o600 });
  return file;
}

async function occupyPort(t: TestContext): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return address.port;
}

test("validate-config and start reject a config with two members", async (t) => {
  const nodes = await RunningCluster.create(t, 2);
  const { file } = nodes.setup("node-1");
  await assert.rejects(run(nodeCommand, ["validate-config", "--config", file, "--json"]), (error) => {
    const { code, stdout = "" } = error as { code?: number; stdout?: string };
    assert.equal(code, 78);
    const { problems } = JSON.parse(stdout) as { problems: { rule: string; path: string; want: string }[] };
    assert.deepEqual(
      problems.map(({ rule, path }) => ({ rule, path })),
      [{ rule: "known-members-odd", path: "cluster.peers" }],
    );
    assert.match(problems[0]?.want ?? "", /1, 3, 5 or 7 members, including this node/);
    return true;
  });
  nodes.launch("node-1");
  const { code, errors } = await nodes.ended("node-1");
  assert.match(errors, /^quorumkit-node: error: .*cluster\.peers: 2 members tolerate no more.*want 1, 3, 5 or 7/);
  assert.equal(code, 78);
});

test("a misconfigured node reports an error code and a remedy, and leaves the cluster unchanged", async (t) => {
  const nodes = await RunningCluster.start(t, 3);
  await nodes.put("node-2", "probe", "as it was");

  await t.test("a join with the wrong join token", () =>
    assertClusterUnaffected(nodes, async () => {
      const other = await prepareNewNode(nodes, { cluster: { join_token_file: await tokenFile(nodes) } });
      await assertStaysUnready(nodes, other, /cannot join through http:\S+: join-token-wrong: .*join_token/);
    }),
  );
  await t.test("a join by an unknown node", () =>
    assertClusterUnaffected(nodes, async () => {
      await assertStaysUnready(
        nodes,
        await prepareNewNode(nodes),
        /unknown-node: node-\d is not a member that node-1 knows of; add it with/,
      );
    }),
  );
  await t.test("a join with a clock that is hours off", () =>
    assertClusterUnaffected(nodes, async () => {
      const late = await prepareNewNode(nodes);
      await admit(nodes, late);
      const preload = join(late.directory, "clock.mjs");
      await writeFile(preload, "const now = Date.now; Date.now = () => now() - 3 * 3_600_000;\n");
      const pattern =
        /clock-skew: the clock of node-\d is 3 h (?:ahead of|behind) that of node-\d; .*synchronize both clocks with NTP/;
      await assertStaysUnready(nodes, late, pattern, { NODE_OPTIONS: `--import=${preload}` });
    }),
  );
  await t.test("data from a cluster with a different name", () =>
    assertClusterUnaffected(nodes, async () => {
      const { dataDirectory } = nodes.setup("node-3");
      const stray = await prepareNewNode(nodes, { cluster: { name: "elsewhere" }, node: { id: "node-3" } });
      await cp(dataDirectory, stray.dataDirectory, { recursive: true, filter: (path) => !path.endsWith(".sock") });
      await assertExits(
        nodes,
        stray,
        /start failed in phase cluster: foreign-data: .*contains the data of.*cluster.*test/,
      );
    }),
  );
  await t.test("data from the other engine", (t) =>
    assertClusterUnaffected(nodes, async () => {
      const single = await prepareNewNode(nodes);
      const { id, dataDirectory } = single;
      const alone = await createNodeSetup({
        node: { id },
        cluster: { name: "test" },
        storage: { data_dir: dataDirectory },
      });
      t.after(alone.remove);
      const node = await spawnNode(alone);
      node.process.kill("SIGTERM");
      assert.equal(await node.ended, 0);
      await assertExits(
        nodes,
        single,
        /phase cluster: foreign-data: .*embedded store.*Set consensus\.engine to embedded/,
      );
    }),
  );
  await t.test("a wrong etcd version, and a missing etcd", () =>
    assertClusterUnaffected(nodes, async () => {
      const location = await prepareNewNode(nodes);
      const old = join(location.directory, "etcd-3.5.9");
      await writeFile(old, "#!/bin/sh\necho 'etcd Version: 3.5.9'\n", { mode: 0o755 });
      await assertExits(nodes, location, /phase cluster: etcd-wrong-version: .*etcd 3\.5\.9, not 3\.6/, {
        QUORUMKIT_ETCD: old,
      });
      const missing = join(location.directory, "nothing");
      await assertExits(nodes, location, /phase cluster: etcd-missing: QUORUMKIT_ETCD: .*nothing/, {
        QUORUMKIT_ETCD: missing,
      });
    }),
  );
  await t.test("ports in use: etcd client, etcd peer and API", (t) =>
    assertClusterUnaffected(nodes, async () => {
      const port = await occupyPort(t);
      const location = await prepareNewNode(nodes);
      await admit(nodes, location);
      for (const option of ["client_port", "peer_port"]) {
        await location.write({
          cluster: { peers: [], join_address: nodes.setup("node-1").url },
          consensus: {
            engine: "etcd",
            client_port: location.ports.client,
            peer_port: location.ports.peer,
            [option]: port,
          },
        });
        const pattern = `phase cluster: etcd-port-in-use: consensus\\.${option}: port ${port} is already in use.*Stop the process`;
        await assertExits(nodes, location, new RegExp(pattern));
      }
      const api = await prepareNewNode(nodes, { api: { port } });
      await assertExits(
        nodes,
        api,
        new RegExp(`phase api: port-in-use: API on 127\\.0\\.0\\.1:${port}: .*a different port`),
      );
    }),
  );
});
