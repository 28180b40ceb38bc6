import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { NodeEntry } from "../presence/node-table.ts";
import type { RotatableCredential, CredentialSet } from "./next-step.ts";
import { CredentialRotator, NodeCredentials } from "./credential-rotator.ts";

const log = { info: () => undefined, warn: () => undefined };
const old: CredentialSet = { accepts: ["old"], shows: "old" };
const desired: CredentialSet = { accepts: ["new"], shows: "new" };

/** Credentials that consist only of names. */
class FakeCredential implements RotatableCredential {
  readonly name = "certificates";
  readonly disrupts = true;
  readonly waitsForAbsent = true;
  readonly desired = desired;
  inUse = old;

  async accept(restartEtcd: () => Promise<void>): Promise<void> {
    await restartEtcd();
    this.inUse = { ...this.inUse, accepts: ["old", "new"] };
  }

  show(): Promise<void> {
    this.inUse = { ...this.inUse, shows: "new" };
    return Promise.resolve();
  }

  async drop(restartEtcd: () => Promise<void>): Promise<void> {
    await restartEtcd();
    this.inUse = desired;
  }
}

class FakeNodeCredentials extends NodeCredentials {
  readonly names = new FakeCredential();

  override get all(): readonly RotatableCredential[] {
    return [this.names];
  }
}

/** Creates nodes that see each other. Those in `absent` are members that are down. */
function cluster(t: TestContext, ids: readonly string[], absent: ReadonlySet<string>) {
  const nodes = new Map(ids.map((id) => [id, new FakeNodeCredentials()]));
  const finished = Promise.withResolvers<undefined>();
  const waits = Promise.withResolvers<undefined>();
  let restarting = 0;
  const restarts: string[] = [];
  const entries = (): NodeEntry[] =>
    [...ids, ...absent].map((nodeId) => {
      const keys = nodes.get(nodeId)?.names.inUse;
      const presence = keys === undefined ? null : { keys: { certificates: keys } };
      return { nodeId, member: { started: true }, presence } as unknown as NodeEntry;
    });
  for (const [nodeId, keys] of nodes) {
    const handOver = new CredentialRotator({
      nodeId,
      keys,
      nodes: () => {
        if (keys.waits.get("certificates")?.includes("waiting for gone") === true) waits.resolve(undefined);
        return entries();
      },
      onStep: () => {
        if ([...nodes.values()].every(({ names }) => names.inUse === desired)) finished.resolve(undefined);
        return Promise.resolve();
      },
      acquireRestartPermit: () => {
        if (restarting > 0) return Promise.resolve("waiting until another node is back");
        restarting += 1;
        return Promise.resolve({
          restart: () => {
            assert.equal(restarting, 1);
            restarts.push(nodeId);
            return Promise.resolve();
          },
          end: () => {
            restarting -= 1;
            return Promise.resolve();
          },
        });
      },
      log,
    });
    t.after(() => handOver.close());
  }
  return { nodes, restarts, finished: finished.promise, waits: waits.promise };
}

test("all nodes rotate to the new credentials, each restarting its etcd twice, one at a time", async (t) => {
  const { restarts, finished } = cluster(t, ["a", "b", "c"], new Set());
  await finished;
  assert.deepEqual(restarts.toSorted(), ["a", "a", "b", "b", "c", "c"]);
});

test("keeps the old credentials while a member is down, and reports that member", async (t) => {
  const { nodes, waits } = cluster(t, ["a", "b"], new Set(["gone"]));
  await waits;
  for (const { names } of nodes.values()) assert.equal(names.inUse.shows, "old");
});
