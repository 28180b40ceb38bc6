/** One pass through both APIs. test/artifacts/ has the details, on the bundle. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../test/support/until.ts";
import { startTestNode, testConfig } from "../../node/testing/in-process-node.ts";
import { classOfRepository, isAllowedHere } from "./placement.ts";

test("a file survives a restart, can be pulled from the registry, and is collected after its grace periods", async (t) => {
  let skipped = 0;
  const config = {
    system: "maif",
    recovery: { enabled: false },
    artifacts: { block_size: "64Ki", garbage_collection: { enabled: false } },
  };
  const now = (): number => Date.now() + skipped;
  const first = await startTestNode(t, config, { now });
  const bytes = randomBytes(150_000);
  assert.equal((await fetch(`${first.url}/api/v1/artifacts/team/data`, { method: "PUT", body: bytes })).status, 201);
  await first.stop();

  const { url, dataDirectory } = await startTestNode(t, config, { now, dataDirectory: first.dataDirectory });
  const { layers } = (await (await fetch(`${url}/v2/team/data/manifests/latest`)).json()) as {
    layers: { digest: string }[];
  };
  const blob = `${url}/v2/team/data/blobs/sha256:${hash("sha256", bytes)}`;
  assert.ok(blob.endsWith(layers[0]?.digest ?? "none"));
  const range = await fetch(blob, { headers: { range: "bytes=60000-139999" } });
  assert.deepEqual(Buffer.from(await range.arrayBuffer()), bytes.subarray(60_000, 140_000));
  const files = await readdir(join(dataDirectory, "artifacts", "blocks"), { recursive: true });
  assert.ok(files.some((path) => path.endsWith(`-public/${hash("sha256", bytes.subarray(0, 65_536))}`)));

  const collectAfter = async (hours: number): Promise<unknown[]> => {
    skipped += hours * 3_600_000;
    const response = await fetch(`${url}/api/v1/artifacts/-/garbage-collection`, { method: "POST" });
    const report = (await response.json()) as Record<string, number>;
    return [report["unlinked_blobs"], report["released_blobs"]];
  };
  assert.deepEqual(await collectAfter(100), [0, 0]);
  assert.equal((await fetch(`${url}/api/v1/artifacts/team/data`, { method: "DELETE" })).status, 204);
  assert.equal((await fetch(blob, { method: "HEAD" })).status, 200);
  assert.deepEqual(await collectAfter(11), [0, 0], "the file can be undeleted");
  assert.deepEqual(await collectAfter(2), [2, 0], "the HEAD protects the layer");
  assert.deepEqual(await collectAfter(3), [1, 0]);
  assert.equal((await fetch(blob, { method: "HEAD" })).status, 404);
  assert.deepEqual(await collectAfter(13), [0, 3]);
});

test("a repository without its own policy keeps the configured number of versions, up to the configured age", async (t) => {
  let skipped = 0;
  const artifacts = { retention: { keep_versions: 2, max_age: "1d" }, garbage_collection: { enabled: false } };
  const config = { system: "maif", recovery: { enabled: false }, artifacts };
  const { url } = await startTestNode(t, config, { now: () => Date.now() + skipped });
  const file = `${url}/api/v1/artifacts/data`;
  for (const body of ["one", "two", "three"]) await fetch(file, { method: "PUT", body });
  const countVersionsAfter = async (hours: number): Promise<number> => {
    skipped += hours * 3_600_000;
    await fetch(`${url}/api/v1/artifacts/-/garbage-collection`, { method: "POST" });
    return ((await (await fetch(`${file}/-/versions`)).json()) as { versions: unknown[] }).versions.length;
  };
  assert.deepEqual([await countVersionsAfter(26), await countVersionsAfter(2)], [2, 1]);
});

test("a scrub finds a corrupted block after repair.interval, unless repair is disabled", async (t) => {
  let skipped = 0;
  const startCorrupted = async (repair: object) => {
    const artifacts = { repair, failure_detection: { interval: "100ms" } };
    const config = { system: "maif", recovery: { enabled: false }, artifacts };
    const node = await startTestNode(t, config, { now: () => Date.now() + skipped });
    await fetch(`${node.url}/api/v1/artifacts/data`, { method: "PUT", body: "intact" });
    const blocks = join(node.dataDirectory, "artifacts", "blocks");
    const path = (await readdir(blocks, { recursive: true })).find((name) => name.endsWith(hash("sha256", "intact")));
    await writeFile(join(blocks, path ?? assert.fail()), "broken");
    return async () =>
      /^maif_artifact_blocks_missing 1$/m.test(
        await (await fetch(`http://127.0.0.1:${node.metricsPort}/metrics`)).text(),
      );
  };
  const foundWithoutRepair = await startCorrupted({ enabled: false, interval: "1m" });
  const found = await startCorrupted({ interval: "1m" });
  await until("the scrub has found the block", 90_000, async () => {
    // Stays below the default interval.
    skipped = Math.min(skipped + 61_000, 36_000_000);
    return (await found()) || undefined;
  });
  assert.equal(await foundWithoutRepair(), false);
});

test("each class of data is allowed only in the regions that its placement option names", () => {
  const regions = ["office", "east", "west"];
  const placement = {
    on_premises_regions: ["office"],
    specific_regions: ["west"],
    sensitive_repositories: ["hr/*"],
    sensitive_data: "on_premises",
    public_data: "cloud",
    cached_data: "specific_region",
  };
  const configure = (region: string) =>
    testConfig("/unused", {
      system: "maif",
      artifacts: { placement },
      multi_region: { mode: "stretched", region, primary: "east" },
    });
  const listRegions = (kind: Parameters<typeof isAllowedHere>[1]) =>
    regions.filter((region) => isAllowedHere(configure(region), kind));
  assert.deepEqual(listRegions("sensitive"), ["office"]);
  assert.deepEqual(listRegions("public"), ["east", "west"]);
  assert.deepEqual(listRegions("cached"), ["west"]);
  const config = configure("east");
  assert.deepEqual([classOfRepository(config, "hr/pay"), classOfRepository(config, "web")], ["sensitive", "public"]);
});

test("a second upload of a large blob replaces the first copy, in every repository", async (t) => {
  let skipped = 0;
  const config = {
    system: "maif",
    recovery: { enabled: false },
    artifacts: { garbage_collection: { enabled: false } },
  };
  const base = `${(await startTestNode(t, config, { now: () => Date.now() + skipped })).url}/api/v1/artifacts`;
  const body = randomBytes(33 * 1024 * 1024);
  for (const name of ["a", "b"]) assert.equal((await fetch(`${base}/${name}`, { method: "PUT", body })).status, 201);
  skipped = 100 * 3_600_000;
  const report: unknown = await (await fetch(`${base}/-/garbage-collection`, { method: "POST" })).json();
  assert.partialDeepStrictEqual(report, { unlinked_blobs: 0, released_bytes: body.length });
  for (const name of ["a", "b"]) assert.ok(body.equals(await (await fetch(`${base}/${name}`)).bytes()));
});
