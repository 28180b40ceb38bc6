import assert from "node:assert/strict";
import { test } from "node:test";
import { base, startClockedNode } from "../../../../test/artifacts/clocked-node.ts";
import { indexType } from "../../../../test/artifacts/support.ts";

const day = 24;

interface Image {
  manifest: string;
  state: string;
  rule: string;
  pushed_at: string;
  last_pulled_at: string | null;
  expires_at: string | null;
}

test("the list, the dry run, the log and the deleted images give the same time and reason", async (t) => {
  const { client, node, collect, skipHours } = await startClockedNode(t, { retention: { max_age: "7d" } });
  const list = async (query = "") => (await client.expect(200, "GET", `${base}/app/-/images${query}`)).json;
  const old = await client.pushImage("app", "prod");
  skipHours(30 * day);
  const platform = await client.pushImage("app", undefined);
  const nested = await client.pushManifest("app", undefined, { manifests: [platform] }, indexType);
  await client.pushManifest("app", "prod", { manifests: [nested] }, indexType);
  await client.pull("app", platform.digest);
  await collect();
  const [current, untagged] = (await list())["images"] as [Image, Image];
  assert.partialDeepStrictEqual(current, { state: "tagged", expires_at: null, tags: [{ tag: "prod", rule: "none" }] });
  assert.ok((current.last_pulled_at ?? "") >= current.pushed_at, "a pull of a nested platform counts");
  assert.partialDeepStrictEqual(untagged, { manifest: old.digest, rule: "max_age", last_pulled_at: null });
  assert.equal(
    Math.round((Date.parse(untagged.expires_at ?? "") - Date.parse(current.pushed_at)) / 3_600_000),
    7 * day,
  );
  assert.deepEqual((await list("?state=untagged"))["images"], [untagged]);
  assert.deepEqual(await list(`?after=${String((await list("?limit=1"))["next"])}`), {
    images: [untagged],
    next: null,
  });

  const expired = { rule: "max_age", reason: "max_age keeps it for 7d after its last push, tag or pull" };
  assert.deepEqual((await collect("?dry_run=true", { at: untagged.expires_at }))["repositories"], []);
  assert.deepEqual((await collect("?dry_run=true", { at: "7d" }))["repositories"], [
    { name: "app", tags: [], manifests: [{ digest: old.digest, version: 1, ...expired }], blobs: [] },
  ]);
  skipHours(7 * day);
  await collect();
  assert.partialDeepStrictEqual(node.records, [{ repository: "app", digest: old.digest, ...expired }]);
  const { deleted } = (await client.expect(200, "GET", `${base}/app/-/deleted`)).json;
  assert.partialDeepStrictEqual(deleted, [{ manifest: old.digest, ...expired }]);
});

test("a dry run tries a whole policy, and reports what matches nothing", async (t) => {
  const { client, collect } = await startClockedNode(t, {
    retention: { max_age: "1d" },
    immutable_tags: [{ repositories: ["app", "ap"], tags: ["v*"] }],
  });
  for (const tag of ["release-1", "latest", "latest", undefined]) await client.pushImage("app", tag);
  const count = async (body: object) => (await collect("?dry_run=true", { at: "2d", ...body }))["deleted_manifests"];
  const policies = [{}, { max_age: "3d" }, { max_age: null }, { max_age: "3d", keep_versions: 1 }];
  assert.deepEqual(await Promise.all(policies.map(count)), [2, 0, 0, 1]);
  await client.expect(200, "PUT", `${base}/app/-/retention`, {});
  const tags = [{ repositories: ["*"], tags: ["*"], except: ["release-.*"], keep_last: 1 }];
  assert.deepEqual((await collect("?dry_run=true", { tags, max_age: "1h" }))["warnings"], [
    "app has its own retention policy, which overrides max_age and keep_versions",
    'retention.tags[0].except: "release-.*" matches no tag; it is not a regular expression, so its dot matches only a dot',
    'immutable_tags[0].repositories: "ap" matches no repository',
    'immutable_tags[0].tags: "v*" matches no tag',
  ]);
  const path = `${base}/-/garbage-collection`;
  await client.reject(404, "repository-not-found", "POST", `${path}?dry_run=true&repository=ap`);
  for (const at of ["2020-01-01T00:00:00Z", "soon"]) await client.expect(400, "POST", `${path}?dry_run=true`, { at });
  for (const body of [{ at: "1d" }, { max_age: "1s" }]) await client.expect(400, "POST", path, body);
});
