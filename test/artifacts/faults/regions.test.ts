/** A standby region: blobs arrive before their names, and only where the placement allows. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createRegions } from "../../regions/loopback-regions.ts";
import { until } from "../../support/until.ts";
import { type Client, fastCollection, findBlock, listFiles, startBucket } from "../support.ts";

async function listTags(client: Client, name: string): Promise<string[]> {
  const reply = await client.send("GET", `/v2/${name}/tags/list`);
  return reply.status === 200 ? (reply.json["tags"] as string[]) : [];
}

test("the link is cut at 20 points while 30 images are copied: the standby can serve every tag that it lists", async (t) => {
  const { east, west, link, untilWritable } = await createRegions(t, fastCollection({ block_size: "64Ki" }, "3s"));
  await east.client.pushImage("images", "seeded");
  await west.start();
  await until("the standby has its first copy", 90_000, async () => (await listTags(west.client, "images"))[0]);
  await west.client.reject(421, "DENIED", "POST", "/v2/images/blobs/uploads/");
  let cutsDuringCopy = 0;
  for (let point = 1, pushed = 0; point <= 20; point += 1) {
    // Less than one image, so the link breaks between its blocks.
    link.budget = 50_000 + Math.random() * 300_000;
    while (pushed < 1.5 * point) await east.client.pushImage("images", `v${pushed++}`, randomBytes(400_000));
    await until("the link breaks", 90_000, () => Promise.resolve(link.budget <= 0 || undefined));
    const tags = await listTags(west.client, "images");
    for (const tag of tags) await west.client.pull("images", tag);
    if (tags.length <= pushed) cutsDuringCopy += 1;
    link.budget = Infinity;
    await until(
      "the standby catches up",
      180_000,
      async () => (await listTags(west.client, "images")).length > pushed || undefined,
    );
  }
  assert.equal(cutsDuringCopy, 20);

  const layer = randomBytes(10_000);
  await east.client.pushImage("deleted", "v1", layer);
  await until("the blob has arrived", 60_000, () => findBlock(west.dataDirectory, layer));
  await east.client.expect(204, "DELETE", "/api/v1/artifacts/deleted");
  await until(
    "the standby has deleted it too",
    90_000,
    async () => !(await findBlock(west.dataDirectory, layer)) || undefined,
  );

  await east.stop("SIGKILL");
  await untilWritable(west);
  for (const tag of await listTags(west.client, "images")) await west.client.pull("images", tag);
  await west.client.pushImage("images", "after", randomBytes(400_000));
  await east.start();
  await until("the old primary serves the new push", 180_000, async () =>
    east.client.pull("images", "after").then(() => true),
  );
});

test("regions that share a bucket store each block once", async (t) => {
  const bucket = await startBucket(t);
  const { east, west, untilWritable } = await createRegions(t, { artifacts: { storage: bucket.storage } });
  await west.start();
  await east.client.pushImage("shared", "v1", randomBytes(100_000));
  await until("the standby serves it", 90_000, () => west.client.pull("shared", "v1").then(() => true));
  await east.stop("SIGKILL");
  await untilWritable(west);
  await west.client.pushImage("shared", "v2", randomBytes(100_000));
  await west.client.pull("shared", "v1");
  assert.equal((await listFiles(bucket.directory)).length, 5, "one config, two layers and two manifests");
});

test("content stays in the regions that its placement names, also after a failover", async (t) => {
  const placement = {
    compliance_repositories: ["eu/*"],
    compliance_data: "specific_region",
    specific_regions: ["east"],
  };
  const { east, west, untilWritable } = await createRegions(t, { artifacts: { placement } });
  await west.start();
  const layer = randomBytes(100_000);
  await east.client.pushImage("eu/records", "v1", layer);
  const { digest } = await east.client.pushBlob("eu/records", layer);
  await east.client.expect(202, "POST", `/v2/open/blobs/uploads/?mount=${digest}&from=eu/records`);
  await east.client.pushImage("open", "v1");
  await until("the standby has caught up", 90_000, () => west.client.pull("open", "v1").then(() => true));
  await west.client.reject(403, "placement-denied", "GET", "/api/v1/artifacts/eu/records");

  await east.stop("SIGKILL");
  await untilWritable(west);
  await west.client.reject(403, "DENIED", "GET", `/v2/eu/records/blobs/${digest}`);
  await west.client.reject(403, "placement-denied", "PUT", "/api/v1/artifacts/eu/more", layer);
  assert.deepEqual(
    (await listFiles(join(west.dataDirectory, "artifacts"))).filter((path) => !path.includes("-public/")),
    [],
  );
  await east.start();
  await until("its own region still serves it", 180_000, () => east.client.pull("eu/records", "v1").then(() => true));

  // A region that is allowed later fetches what it has skipped.
  const config = await readFile(west.setup.file, "utf8");
  await writeFile(west.setup.file, config.replace("- east", "- east\n      - west"));
  west.running?.process.kill("SIGHUP");
  await until("the new region serves it", 90_000, () => west.client.pull("eu/records", "v1").then(() => true));
});
