/** The first region serves alone, the others join, and the first is recreated: real nodes in network namespaces, and real S3. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { regionChecks } from "@quorumkit/schema";
import type { RegionStatus } from "../../node-runtime/regions/schemas.ts";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";
import { type S3Server, startS3Server } from "../support/versitygw.ts";
import { headers, type RegionName, StandbyRegions } from "./standby-regions.ts";

const directory = mkdtempSync(join(tmpdir(), "quorumkit-first-region-"));
const leaseSeconds = 8;
const stopLoad = new AbortController();
const acknowledged: string[] = [];
const failures: string[] = [];
let load: Promise<unknown>;
let regions: StandbyRegions;
let buckets: S3Server;

const put = (url: string, key: string) =>
  requestJson(`${url}/api/v1/kv/${key}`, { method: "PUT", headers, body: key, timeout: 30_000 });

async function writeContinuously(url: string, writer: number): Promise<void> {
  for (let number = 0; !stopLoad.signal.aborted; number += 1) {
    const key = `load/${writer}-${number}`;
    const { status, body } = await put(url, key).catch((error: unknown) => ({ status: 0, body: String(error) }));
    if (status === 200) acknowledged.push(key);
    else failures.push(`${key}: ${status} ${JSON.stringify(body)}`);
    await delay(50);
  }
}

const waitForStatus = (name: RegionName, predicate: (status: RegionStatus) => boolean) =>
  until(`${name}: ${predicate.toString()}`, 360_000, async () => {
    const status = await regions.status(name);
    if (predicate(status)) return status;
    throw new Error(JSON.stringify(status));
  });

async function readMetric(name: RegionName, metric: string): Promise<string | undefined> {
  const text = await (await fetch(regions.metricsUrl(name))).text();
  return new RegExp(`^coordinator_${metric} (.*)$`, "m").exec(text)?.[1];
}

async function countKeys(name: RegionName): Promise<number> {
  let count = 0;
  for (let cursor: string | null = ""; cursor !== null;) {
    const query = `prefix=load/&limit=1000&consistency=stale${cursor === "" ? "" : `&cursor=${cursor}`}`;
    const { body } = await requestJson(`${regions.url(name)}/api/v1/kv?${query}`, { headers });
    const page = body as { entries: unknown[]; next_cursor: string | null };
    count += page.entries.length;
    cursor = page.next_cursor;
  }
  return count;
}

/** For two leases, every member of east must reject writes, while the other primary accepts them. */
async function assertOnlyPrimary(primary: RegionName): Promise<void> {
  for (let round = 0; round < 4 * leaseSeconds; round += 1) {
    for (const url of regions.urls("east")) assert.equal((await put(url, "split")).status, 503);
    assert.equal((await requestJson(regions.url("east") + regionChecks.primary)).status, 503);
    assert.equal((await put(regions.url(primary), "after-failover")).status, 200);
    await delay(500);
  }
}

async function launchEast(): Promise<void> {
  await regions.launch("east");
  for (const url of regions.urls("east"))
    await until(
      `${url} is ready`,
      360_000,
      async () => (await requestJson(`${url}/api/v1/ready`)).status === 200 || undefined,
    );
}

before(async () => {
  regions = await StandbyRegions.create(directory);
  buckets = await startS3Server({ host: regions.testAddress });
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  await regions.writeConfigs({ lease: `${leaseSeconds}s` }, storage);
  // The bucket of eu is created only with that region.
  for (const name of ["east", "west"]) await buckets.createBucket(`backups-${name}`);
});

after(async () => {
  stopLoad.abort();
  await load;
  await buckets.stop();
  await regions.remove();
  rmSync(directory, { recursive: true, force: true });
});

test("the first region accepts writes alone, and reports that there is no regional failover", async () => {
  await launchEast();
  await waitForStatus("east", ({ writable, alone }) => writable && alone);
  for (const url of regions.urls("east"))
    await until(`${url} accepts writes`, 60_000, async () => (await put(url, "first")).status === 200 || undefined);
  assert.equal((await requestJson(regions.url("east") + regionChecks.primary)).status, 200);
  assert.equal(await readMetric("east", "region_primary_alone"), "1");
  const { code, out, err } = await regions.command("east", "status");
  assert.equal(code, 1);
  assert.match(out, /^automatic failover: not armed$/m);
  assert.match(err, /there is no regional failover until all three regions are deployed/);
  load = Promise.all(regions.urls("east").map(writeContinuously));
});

test("the second region replicates, and cannot be promoted even if the primary is unreachable", async () => {
  await regions.launch("west");
  await waitForStatus("west", ({ lag_seconds: lag, reason }) => lag !== null && lag < 2 && reason === null);
  const { status, body } = await put(regions.url("west"), "no");
  assert.deepEqual([status, (body as { primary: string }).primary], [421, "east"]);
  assert.match((await regions.command("east", "switch", "--to", "west")).err, /there is no regional failover yet/);
  await regions.partition("east");
  await waitForStatus("west", ({ primary }) => primary === null);
  assert.match((await regions.command("west", "fail-over", "--force")).err, /waiting for the witnesses to respond/);
  assert.equal((await put(regions.url("west"), "no")).status, 503);
  await regions.healNetwork();
});

test("the third region arms the failover, and no write has failed", async (t) => {
  await buckets.createBucket("backups-eu");
  await regions.launch("eu");
  await waitForStatus("east", ({ failover_armed: armed }) => armed);
  // The leases from solo mode expire in this time.
  await delay(2 * leaseSeconds * 1000);
  stopLoad.abort();
  await load;
  assert.deepEqual(failures, []);
  assert.ok(acknowledged.length > 100);
  t.diagnostic(`${acknowledged.length} writes`);
  assert.equal(await regions.waitUntilSettled(), "east");
  assert.equal(await readMetric("east", "region_primary_alone"), "0");
  const { code, out, err } = await regions.command("east", "status");
  assert.equal(code, 0, err);
  assert.match(out, /^automatic failover: on$/m);
});

test("a standby is promoted with every write when the first region is lost", async () => {
  for (const name of ["west", "eu"] as const)
    await until(
      `${name} has all writes`,
      90_000,
      async () => (await countKeys(name)) === acknowledged.length || undefined,
    );
  await regions.erase("east");
  assert.equal(await countKeys(await regions.waitUntilSettled(["west", "eu"])), acknowledged.length);
});

test("recreated from nothing while the others are unreachable, the first region does not become a second primary", async () => {
  const primary = await regions.waitUntilSettled(["west", "eu"]);
  rmSync(buckets.bucketFolder("backups-east"), { recursive: true });
  await buckets.createBucket("backups-east");
  await regions.partition("east");
  await launchEast();
  await waitForStatus("east", ({ reason }) =>
    /another region has been deployed.*quorumkit-regions\/orders\//.test(reason ?? ""),
  );
  await assertOnlyPrimary(primary);
  const { code, err } = await regions.command("east", "bootstrap");
  assert.equal(code, 1);
  assert.match(err, /another region has been deployed/);
});

test("nor does it if the buckets are unreachable too", async () => {
  const primary = await regions.waitUntilSettled(["west", "eu"]);
  await regions.erase("east");
  await buckets.stop();
  await launchEast();
  await waitForStatus("east", ({ reason }) => /cannot rule out .* is unreachable/.test(reason ?? ""));
  await assertOnlyPrimary(primary);
});

test("once it reaches the others, it becomes a standby with all data", async () => {
  await regions.healNetwork();
  assert.notEqual(await regions.waitUntilSettled(), "east");
  // A standby serves stale reads from its next poll on.
  assert.equal(await until("east serves stale reads", 60_000, () => countKeys("east")), acknowledged.length);
});
