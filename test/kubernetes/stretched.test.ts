/** Stretched mode on real Kubernetes: five voters (2-2-1) that reach each other only through their load balancers. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { until } from "../support/until.ts";
import type { KubernetesStack } from "./kubernetes-stack.ts";
import { type DnsServer, startDnsServer } from "./dns.ts";
import { createRegionClient, openRegion, getOutput, type RegionName } from "./regions.ts";

const resources = new AsyncDisposableStack();
let kubernetes: KubernetesClient;
let names: DnsServer;
let west: KubernetesStack;
let east: KubernetesStack;
let eu: KubernetesStack;

async function open(name: RegionName): Promise<KubernetesStack> {
  const stack = await openRegion(kubernetes, name, {}, { members: 5, regions: { mode: "stretched" } });
  resources.defer(() => stack.remove());
  return stack;
}

before(async () => {
  kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  names = await startDnsServer(kubernetes);
  resources.defer(names.stop);
  west = await open("us-west");
  east = await open("us-east");
  eu = await open("eu-west");
});

after(() => resources.disposeAsync());

/** A change that replaces the pods. */
const memoryLimit = (memory: string) => ({ resources: { limits: { memory } } });

/** Waits until the members in us-west report this many members as unreachable. */
async function waitForUnreachable(count: number): Promise<void> {
  const client = await createRegionClient(west);
  await until(`all but ${count} of five members are reached`, 720_000, async () => {
    const { status, text } = await client("/api/v1/cluster/members");
    if (status !== 200) return undefined;
    const { members } = JSON.parse(text) as { members: { status: string }[] };
    const having = (wanted: string) => members.filter(({ status: is }) => is === wanted).length;
    return (having("unreachable") === count && having("ready") === 5 - count) || undefined;
  });
}

test("each region starts independently, and then they form one cluster", async () => {
  const [output] = await Promise.all([west.up(), east.up(), eu.up()]);
  assert.match(
    output,
    /coordinator-us-west-1 is waiting for .*coordinator-eu-west-1\.eu-west\.internal\.example\.com \(TCP \d+, 2380\)/,
  );
  await names.publish();
  await waitForUnreachable(0);
  const write = await createRegionClient(west);
  const read = await createRegionClient(eu, west);
  assert.equal((await write("/api/v1/kv/order", { value: "everywhere" })).status, 200);
  await until("eu-west has the write", 180_000, async () => {
    return (await read("/api/v1/kv/order")).text.includes("everywhere") || undefined;
  });
});

test("a region does a rolling update of its members, and reads the cluster ID", async () => {
  const output = await west.up(memoryLimit("900Mi"));
  assert.match(output, /replacing pod coordinator-us-west-1/);
  assert.match(output, /replacing pod coordinator-us-west-2/);
  assert.match(await getOutput(west, "clusterId"), /^[0-9a-f]+$/);
});

test("while a region is down, a rollout that would lose the quorum is rejected, and writes continue", async () => {
  await east.kubectl("scale", "statefulset", "coordinator-us-east", "--replicas", "0");
  await waitForUnreachable(2);
  const output = await west.failingUp(memoryLimit("800Mi"));
  assert.match(output, /cannot restart coordinator-us-west-1: 2 of 5 members would be ready, but a quorum needs 3/);
  assert.equal((await (await createRegionClient(west))("/api/v1/kv/later", { value: "still" })).status, 200);
});
