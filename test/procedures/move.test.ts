/** Moves between a single node and a local cluster, and the mistakes that an operator can make on the way. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { findCommands } from "../support/markdown.ts";
import { sample } from "../support/matrix.ts";
import { connect } from "./cluster.ts";
import { deploy, prepare } from "./deployment.ts";
import { checkMove, initCopy, type MoveCase } from "./move.ts";
import { apiKeyEntry } from "./stack.ts";
import { startLocalCluster } from "./targets/local-cluster.ts";
import { startSingleNode } from "./targets/single-node.ts";

const singleNode = { target: startSingleNode, members: 1 };
const cluster = { target: startLocalCluster, members: 3 };
const withoutWeaviate = { ...cluster, changes: { vectors: { weaviate: { enabled: false } } } };

const cases: (MoveCase & { name: string })[] = [
  ...systemNames.flatMap((system) => [
    { name: "from a single node to a cluster", system, from: singleNode, to: cluster },
    { name: "from a cluster to a single node", system, from: cluster, to: singleNode },
  ]),
  { name: "from etcd to Weaviate", system: "grape", from: withoutWeaviate, to: cluster },
  { name: "from Weaviate to etcd", system: "grape", from: cluster, to: withoutWeaviate },
];

for (const each of sample(cases, 2)) test(`${each.system} moves ${each.name}`, (t) => checkMove(t, each));

test("each mistake is refused, and the advice leads to a complete copy", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const source = await prepare(cleanup, await startSingleNode(), "coordinator", { members: 1 });
  const { stack, load } = source;
  const run = (part: string) => stack.shell(findCommands("move", part));
  const refuses = (commands: string, reason: RegExp) => assert.rejects(stack.shell(commands), reason);
  const start = "npx quorumkit move start --stack prod";
  const verify = findCommands("move", "move verify");
  const storage = { path: join(stack.project.directory, "backups") };
  const security = { api_keys: [{ name: "billing", permissions: ["*"] }, apiKeyEntry] };

  await stack.withLogs(t, async () => {
    await stack.up({ backup: { enabled: false }, security });
    await refuses(start, /nothing was changed.*backup\.enabled is false/);
    await stack.edit({ backup: { enabled: true, storage } });
    await deploy(source);

    const changes = { name: stack.clusterName, backup: { storage }, security };
    const copy = await initCopy(cleanup, source, { members: 1, changes });
    await run("api_keys[0].key");
    await refuses(verify, /new has no deployed cluster/);
    await copy.edit({ restore: { from: join(storage.path, stack.clusterName) } });
    await stack.waitForBackup();
    await stack.shell(
      "pulumi config set --stack new --path quorumkit:cluster.restore.password --secret < backup-password.txt",
    );
    await copy.up();
    await load.write(1);
    await refuses(verify, /prod still accepts writes/);
    await stack.shell(start);
    await refuses(verify, /new does not have the data of prod/);
    await refuses("npx quorumkit move verify --stack new --copy prod", /the copy prod is read-only/);
    await run("move cancel");
    await load.write(1);

    await stack.shell(findCommands("move", "keep_data false").replaceAll("local_cluster", "single_node"));
    await copy.edit({ backup: { storage: { prefix: undefined } } });
    await stack.shell(start);
    await run("move start");
    await refuses(verify, /has the data, but cannot take backups/);
    await copy.up({ backup: { storage: { prefix: "second" } } });
    await run("move verify");
    await load.verify(copy.members.map(connect));
    await refuses(findCommands("move", "move cancel"), /prod has moved to new/);

    for (const output of ["adminToken", "apiKeys"]) {
      const read = (name: string) =>
        stack.project.run("pulumi", "stack", "output", "-s", name, "--show-secrets", output);
      const secret = (await read("prod")).trim().replace(/^\{"billing":"(.*)"\}$/, "$1");
      const headers = { authorization: `Bearer ${secret}` };
      assert.equal((await connect(copy.first)("/api/v1/kv", { headers })).status, 200, output);
    }
  });
});
