import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import type { NodeConfig } from "@quorumkit/schema";
import { sendError } from "../backup/repository/testing/mock-s3.ts";
import { createMarkers } from "./markers.ts";

/** `buckets` has the keys of each bucket that exists, or `denied`. */
async function setUp(
  t: TestContext,
  buckets: Record<string, string[] | "denied">,
  storage: object = {},
  east = "east",
) {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
    const [, bucket = "", ...key] = pathname.split("/");
    const keys = buckets[bucket];
    const isInOtherRegion = bucket === "eu" && request.headers.authorization?.includes("/eu-west-1/") !== true;
    if (isInOtherRegion) sendError(response, 400, "AuthorizationHeaderMalformed");
    else if (keys === undefined) sendError(response, 404, "NoSuchBucket");
    else if (keys === "denied") sendError(response, 403, "AccessDenied");
    else {
      if (request.method === "PUT") keys.push(key.join("/"));
      const listed = keys.filter((each) => each.startsWith(searchParams.get("prefix") ?? ""));
      response.end(
        `<ListBucketResult>${listed.map((each) => `<Contents><Key>${each}</Key></Contents>`).join("")}</ListBucketResult>`,
      );
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = {
    cluster: { name: "orders" },
    storage: { dataDir: "/data" },
    backup: {
      enabled: true,
      storage: { type: "s3", bucket: "west", endpoint, accessKeyId: "id", secretAccessKey: "key", ...storage },
    },
    multiRegion: {
      region: "west",
      regions: [
        { name: "west", bucket: "west" },
        { name: "east", bucket: east },
        { name: "eu", bucket: "eu", bucketRegion: "eu-west-1" },
      ],
    },
  };
  return createMarkers(() => config as NodeConfig);
}

const marker = (region: string) => `quorumkit-regions/orders/${region}`;

for (const [about, buckets, storage, kind] of [
  ["missing and empty buckets", { east: [] }, {}, "none"],
  ["other clusters' objects", { east: ["orders-2/key", "quorumkit-regions/orders-2/east"] }, {}, "none"],
  ["a marker", { eu: [marker("eu")] }, { prefix: "changed" }, "found"],
  ["backups without a marker", { east: ["orders/key"] }, {}, "found"],
  ["backups under a prefix with extra slashes", { east: ["a/b/key"] }, { prefix: "/a//b/" }, "found"],
  ["a bucket that cannot be listed", { east: "denied" }, {}, "unknown"],
  ["a marker and a bucket that cannot be listed", { east: "denied", eu: [marker("eu")] }, {}, "found"],
  ["backups to a directory", {}, { type: "filesystem" }, "unknown"],
] as [string, Parameters<typeof setUp>[1], object, string][]) {
  test(`the evidence of ${about} is ${kind}`, async (t) => {
    assert.equal((await (await setUp(t, buckets, storage)).findOtherRegions()).kind, kind);
  });
}

test("a region writes its marker once, and its own objects in a shared bucket are no evidence", async (t) => {
  const west = ["orders/key"];
  const markers = await setUp(t, { west }, {}, "west");
  await markers.write();
  await markers.write();
  assert.deepEqual(west, ["orders/key", marker("west")]);
  assert.equal((await markers.findOtherRegions()).kind, "none");
  west.push(marker("east"));
  assert.equal((await markers.findOtherRegions()).kind, "found");
});
