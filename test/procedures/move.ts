/** Follows docs/move.md, while a client writes to the source. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect as connectSocket, createServer } from "node:net";
import { pipeline } from "node:stream";
import type { TestContext } from "node:test";
import { layer, mapAt, type SystemName } from "@quorumkit/schema";
import { findCommands } from "../support/markdown.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { connect, type Member } from "./cluster.ts";
import { deploy, type Deployment, prepare, setUpWorkload } from "./deployment.ts";
import type { Environment, Stack, Target } from "./stack.ts";

/** In ms. A write should be in flight when the source becomes read-only. */
export const moveWriteInterval = 200;

interface Destination {
  /** Default: the source's. */
  environment?: Environment;
  members: number;
  /** The options in which the copy differs from the source. */
  changes?: Changes;
}

/** Creates the stack `new` in the source's project, and deploys nothing. */
export async function initCopy(
  cleanup: AsyncDisposableStack,
  source: Deployment,
  { environment = source.environment, members, changes = {} }: Destination,
): Promise<Stack> {
  const { project, options, clusterName } = source.stack;
  const workload = await setUpWorkload(cleanup, options["system"] as SystemName, environment.address);
  const storage = await shareBucket(cleanup, mapAt(mapAt(options, "backup"), "storage"), environment.address);
  const own = { name: `${clusterName}-new`, backup: { enabled: true, storage, drill: { enabled: false } } };
  const settings = { project, name: "new", options: layer(workload.options, own, changes), members } as const;
  return cleanup.use(await environment.addStack(settings));
}

/** Returns the storage options with an endpoint on `host`, because each target reaches this host at its own address. */
async function shareBucket(cleanup: AsyncDisposableStack, storage: Changes, host: string): Promise<Changes> {
  if (typeof storage["endpoint"] !== "string") return storage;
  const { hostname, port } = new URL(storage["endpoint"]);
  if (hostname === host) return storage;
  const proxy = createServer((socket) => {
    pipeline(socket, connectSocket(Number(port), hostname), socket, () => undefined);
  });
  await once(proxy.listen(0, host), "listening");
  cleanup.defer(() => void proxy.close());
  return { ...storage, endpoint: `http://${host}:${(proxy.address() as AddressInfo).port}` };
}

/** The procedure. It goes back to the source at the end, so that other procedures can follow. */
export async function move(source: Deployment, destination: Destination = { members: 1 }): Promise<Member> {
  const { stack, fixture, load } = source;
  await using cleanup = new AsyncDisposableStack();
  const copy = await initCopy(cleanup, source, destination);
  await copy.deploy(findCommands("move", "move start"));
  const acknowledged = load.count;
  await stack.shell(findCommands("move", "move verify"));
  await load.verify(copy.members.map(connect));

  await stack.restart();
  await stack.waitUntilHealthy();
  for (const member of stack.members) {
    await stack.waitUntilRejoined(member);
    const { status, body } = await fixture.load.write(connect(member), "late");
    assert.deepEqual([status, (body as { code?: string }).code], [503, "read-only"]);
  }
  await load.verify(stack.members.map(connect));
  assert.equal(load.count, acknowledged, "the source has acknowledged no write since the move began");

  await copy.deploy(findCommands("move", "new-backup-password.txt"));
  await copy.writeMarker();
  await stack.shell(findCommands("move", "move verify"));
  await stack.shell(findCommands("move", "--abandon-copy"));
  await stack.shell("pulumi destroy --stack new --yes\npulumi stack rm new --yes\npulumi stack select prod");
  return await stack.findLeader();
}

export interface MoveCase {
  system: SystemName;
  from: { target: Target; members: number; changes?: Changes };
  to: { target: Target; members: number; changes?: Changes };
}

/** Deploys a cluster, and moves it to a stack that may have another target. */
export async function checkMove(t: TestContext, { system, from, to }: MoveCase): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const environment = await to.target(cleanup);
  const source = await prepare(cleanup, await from.target(cleanup), system, from);
  const { stack, load } = source;
  await stack.withLogs(t, async () => {
    await stack.edit(from.changes ?? {});
    await deploy(source);
    await load.during(t, () => move(source, { ...to, environment }), moveWriteInterval);
    await load.write(1);
    await load.verify(stack.clients);
  });
}
