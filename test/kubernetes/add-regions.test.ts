/** A running single-region cluster gets standby regions under load, by the steps in docs/regions.md. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runRegionDoctor } from "../support/doctor.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { until } from "../support/until.ts";
import { startS3Server } from "../support/versitygw.ts";
import { startDnsServer } from "./dns.ts";
import {
  createClient,
  getOutput,
  listWrites,
  openRegion,
  type RegionName,
  startWrites,
  waitUntilArmed,
} from "./regions.ts";

const token = "the-admin-token-that-the-clients-already-have";

test("a running cluster becomes the primary of three regions, and no write fails", async (t) => {
  await using resources = new AsyncDisposableStack();
  const kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  const buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  const names = await startDnsServer(kubernetes);
  resources.defer(names.stop);
  const open = async (name: RegionName) => {
    const { accessKeyId, secretAccessKey } = buckets.owner;
    const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
    await buckets.createBucket(`coordinator-backups-${name}`);
    // The S3 server accepts only requests that are signed for us-east-1.
    const regions = {
      "us-west": { machines: { region: "us-east-1" } },
      "us-east": { members: 1 },
      "eu-west": { role: "witness" },
    };
    const changes = { backup: { enabled: true, storage }, security: { admin_token: token } };
    const stack = await openRegion(kubernetes, name, regions, changes);
    resources.defer(() => stack.remove());
    return stack;
  };

  const west = await open("us-west");
  const { regions, ...single } = west.cluster({
    backup: { storage: { bucket: "coordinator-backups-us-west", region: "us-east-1" } },
  });
  assert.ok(regions);
  await west.project.write(west.place.stack, { cluster: single });
  await west.stack.up();
  const east = await open("us-east");
  assert.match(await east.up(), /us-east rejects all reads and writes, because it knows of no primary region/);

  const ca = `${await getOutput(west, "caCertificate")}\n${await getOutput(east, "caCertificate")}`;
  const client = await createClient(west, { servername: "localhost", ca, token });
  await west.write();
  await assert.rejects(west.stack.preview(), /the loadBalancerClass of Service coordinator-public cannot change/);
  const keepLoadBalancer = { public: { patch: [{ op: "remove", path: "/spec/loadBalancerClass" }] } };
  const before = await client("/api/v1/kv/before", { value: "no regions" });
  const listBackups = async () =>
    JSON.parse((await client("/api/v1/backups?kind=full")).text) as {
      backups: { id: string }[];
      problems: unknown[];
      failure: string | null;
    };
  const earlier = await until("the cluster has a backup", 360_000, async () => (await listBackups()).backups[0]);
  const stopWrites = startWrites(client);
  resources.defer(async () => {
    await stopWrites();
  });
  await west.write({}, keepLoadBalancer);
  assert.match(
    (await west.stack.up({ color: "never" })).stdout,
    /us-west accepts writes, but there is no regional failover yet/,
  );
  await (await open("eu-west")).up();
  await waitUntilArmed(client, names);
  const { keys, failures } = await stopWrites();
  t.diagnostic(`${keys.length} writes`);
  assert.deepEqual(failures, []);

  const revisionOf = ({ text }: { text: string }) => (JSON.parse(text) as { mod_revision: number }).mod_revision;
  assert.equal(revisionOf(await client("/api/v1/kv/before")), revisionOf(before));
  const standby = await createClient(east, { servername: "localhost", ca, token });
  await until(
    "us-east has every write",
    180_000,
    async () => (await listWrites(standby)).length === keys.length || undefined,
  );
  const { backups, problems, failure } = await listBackups();
  assert.deepEqual([problems, failure], [[], null]);
  assert.ok(backups.some(({ id }) => id === earlier.id));
  const doctor = await runRegionDoctor(west, west, east);
  assert.equal(doctor.code, 0, doctor.text);
});
