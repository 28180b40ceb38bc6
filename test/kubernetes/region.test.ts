/** Standby mode on real Kubernetes with the production stack files: one region alone, then the others, then a failover. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { regionChecks } from "@quorumkit/schema";
import { runRegionDoctor } from "../support/doctor.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { until } from "../support/until.ts";
import { type S3Server, startS3Server } from "../support/versitygw.ts";
import type { KubernetesStack } from "./kubernetes-stack.ts";
import { type DnsServer, startDnsServer } from "./dns.ts";
import {
  createRegionClient,
  getOutput,
  listWrites,
  openRegion,
  type RegionName,
  secret,
  startWrites,
  waitUntilArmed,
} from "./regions.ts";

const resources = new AsyncDisposableStack();
let kubernetes: KubernetesClient;
let buckets: S3Server;
let names: DnsServer;
let west: KubernetesStack;
let east: KubernetesStack;
let written: string[];

/** All regions share two CPUs, so the other regions are as small as possible. */
async function open(name: RegionName): Promise<KubernetesStack> {
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  await buckets.createBucket(`coordinator-backups-${name}`);
  // The S3 server accepts only requests that are signed for us-east-1.
  const regions = {
    "us-west": { machines: { region: "us-east-1" } },
    "us-east": { members: 1 },
    "eu-west": { role: "witness" },
  };
  const stack = await openRegion(kubernetes, name, regions, { backup: { enabled: true, storage } });
  resources.defer(() => stack.remove());
  return stack;
}

before(async () => {
  kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  names = await startDnsServer(kubernetes);
  resources.defer(names.stop);
  west = await open("us-west");
  east = await open("us-east");
});

after(() => resources.disposeAsync());

test("a region starts before any other exists, and reports the peers that its witness waits for", async () => {
  const output = await west.up();
  const endpoints = ["us-east", "eu-west"].map(
    (region) => `coordinator-witness-${region}-1.${region}.internal.example.com (TCP 8443, 2380)`,
  );
  assert.ok(output.includes(`coordinator-witness-us-west-1 is waiting for ${endpoints.join(" and ")}`), output);
  assert.match(output, /us-west accepts writes, but there is no regional failover yet/);
  assert.ok(!output.includes(secret));
  assert.ok(!(await west.kubectl("get", "configmaps,statefulsets", "--output", "yaml")).includes(secret));
  const pods = (await west.kubectl("get", "pods", "--selector", "quorumkit.io/node", "--output", "name")).trim();
  assert.deepEqual(
    pods.split("\n"),
    ["1", "2", "3", "witness-us-west-1"].map((name) => `pod/coordinator-${name}`),
  );
});

test("it accepts a write alone, and the next preview is empty and says that there is no regional failover", async () => {
  const client = await createRegionClient(west);
  assert.equal((await client(regionChecks.primary, { open: true })).status, 200);
  assert.ok((await getOutput(west, "tryIt")).includes(regionChecks.readable));
  assert.equal((await client("/api/v1/kv/order", { value: "kept in both" })).status, 200);
  assert.match(
    (await west.stack.preview({ expectNoChanges: true })).stdout,
    /us-west accepts writes, but there is no regional failover yet/,
  );
});

test("doctor finds that it works, and warns that it has no failover", async (t) => {
  const { code, problems, findings, text } = await runRegionDoctor(west, west);
  t.diagnostic(findings.map(({ state, name, found }) => `${state} ${name}: ${found}`).join("\n"));
  assert.equal(code, 0, text);
  assert.ok(
    problems.some((problem) => /^warning .*failover/i.test(problem)),
    text,
  );
});

test("the other two regions join under load, and no write fails", async (t) => {
  const client = await createRegionClient(west);
  const stopWrites = startWrites(client);
  t.after(stopWrites);
  await names.publish();
  assert.match(await east.up(), /us-west accepts writes, but there is no regional failover yet/);
  await (await open("eu-west")).up();
  await waitUntilArmed(client, names);
  // The leases from solo mode expire in this time.
  await delay(20_000);
  const { keys, failures } = await stopWrites();
  assert.deepEqual(failures, []);
  assert.ok(keys.length > 50);
  t.diagnostic(`${keys.length} writes`);
  written = keys;
  assert.doesNotMatch((await west.stack.preview()).stdout, /no regional failover yet/);
});

test("the standby replicates the write, rejects its own writes, and works with the primary's CA and token", async () => {
  const client = await createRegionClient(east, west);
  await until("us-east has the write", 360_000, async () => {
    return (await client("/api/v1/kv/order?consistency=stale")).text.includes("kept in both") || undefined;
  });
  const refused = await client("/api/v1/kv/order", { value: "no" });
  assert.equal(refused.status, 421);
  assert.match(refused.text, /not-primary/);
  assert.equal((await client(regionChecks.primary, { open: true })).status, 503);
  assert.equal((await client(regionChecks.readable, { open: true })).status, 200);
});

test("doctor verifies the standby, with a write at the primary", async (t) => {
  const { code, findings, text } = await runRegionDoctor(east, west, east);
  t.diagnostic(findings.map(({ state, name, found }) => `${state} ${name}: ${found}`).join("\n"));
  assert.equal(code, 0, text);
  assert.match(text, /wrote a key at the primary us-west and read it back at us-east/);
});

test("when the first region is lost, the standby is promoted with every write", async () => {
  await west.kubectl("scale", "statefulsets", "--all", "--replicas", "0");
  const client = await createRegionClient(east);
  await until("us-east accepts writes", 540_000, async () => {
    return (await client("/api/v1/kv/order", { value: "after the failover" })).status === 200 || undefined;
  });
  assert.deepEqual((await listWrites(client)).toSorted(), written.toSorted());
});
