import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { base, startClockedNode } from "../../../test/artifacts/clocked-node.ts";
import { Client, digestOf, indexType, manifestType, mebibyte, sign } from "../../../test/artifacts/support.ts";

const day = 24;
const garbage_collection = { enabled: false, undelete_window: "7d" };
const undelete = `${base}/app/-/undelete`;

async function get(client: Client, path: string): Promise<Record<string, unknown>> {
  return (await client.expect(200, "GET", base + path)).json;
}

for (const path of ["/-/versions/1", ""]) {
  test(`an image comes back with its platforms, signatures and blobs after DELETE /app${path}`, async (t) => {
    const { client, collect, skipHours, listTags } = await startClockedNode(t, { garbage_collection });
    const foreign = { mediaType: "a/b", digest: digestOf(randomBytes(9)), size: 9, urls: ["https://a.test/layer"] };
    const platform = await client.pushImage("app", undefined);
    const index = await client.pushManifest("app", "v1", { manifests: [platform] }, indexType);
    await client.expect(200, "PUT", `${base}/app/-/tags/stable`, { version: 1 });
    const referrer = await client.pushManifest("app", undefined, {
      subject: platform,
      layers: [foreign],
      annotations: { a: "b" },
    });
    const signature = await sign(client, "app", index);
    const revoked = await client.pushImage("app", undefined, undefined, { subject: index });
    const listReferrers = async () => (await client.expect(200, "GET", `/v2/app/referrers/${platform.digest}`)).json;
    const referrers = await listReferrers();
    await client.expect(202, "DELETE", `/v2/app/manifests/${revoked.digest}`);
    skipHours(1);
    await client.expect(204, "DELETE", `${base}/app${path}`);
    for (const hours of [day, 5 * day]) {
      skipHours(hours);
      await collect();
    }
    await client.expect(404, "GET", `/v2/app/manifests/${platform.digest}`);
    assert.partialDeepStrictEqual((await get(client, "/app/-/deleted"))["deleted"], [
      { tag: null, manifest: index.digest, version: 1, rule: "request" },
      { tag: "v1" },
    ]);
    const { repositories } = await get(client, "?deleted=true");
    assert.equal((repositories as unknown[]).length, path === "" ? 1 : 0);

    const { json } = await client.expect(200, "POST", undelete, { digest: index.digest });
    assert.partialDeepStrictEqual(json, { manifest: index.digest, version: 1, skipped_tags: [] });
    assert.partialDeepStrictEqual((await client.expect(200, "POST", undelete, { tag: "v1" })).json, { version: 1 });
    skipHours(30 * day);
    await collect();
    assert.deepEqual(await listTags("app"), [signature.tag, "stable", "v1"]);
    for (const reference of ["v1", signature.tag]) await client.pull("app", reference);
    await client.expect(200, "GET", `/v2/app/manifests/${referrer.digest}`);
    assert.deepEqual(await listReferrers(), referrers);
    await client.expect(404, "GET", `/v2/app/manifests/${revoked.digest}`);
    assert.deepEqual((await get(client, "/app/-/deleted"))["deleted"], []);
  });
}

test("it moves no tag, takes no other image's version, and restores nothing incomplete or too old", async (t) => {
  const { client, skipHours, listVersions } = await startClockedNode(t, { garbage_collection });
  const layer = randomBytes(10);
  const old = await client.pushImage("app", "prod");
  await client.pushImage("app", "purged", layer);
  await client.pushImage("app", "late");
  await client.expect(204, "DELETE", `${base}/app`);
  await client.expect(202, "DELETE", `/v2/app/blobs/${digestOf(layer)}`);
  const current = await client.pushImage("app", "prod");
  await client.reject(409, "conflict", "POST", undelete, { tag: "prod" });
  await client.reject(410, "content-deleted", "POST", undelete, { tag: "purged" });
  await client.reject(404, "manifest-not-found", "POST", undelete, { tag: "unknown" });
  for (const body of [{}, { tag: "prod", digest: old.digest }, { digest: "1" }])
    await client.expect(400, "POST", undelete, body);
  assert.deepEqual(await listVersions("app"), [1]);
  const { json } = await client.expect(200, "POST", undelete, { digest: old.digest });
  assert.deepEqual(json, { manifest: old.digest, version: 2, tags: [], skipped_tags: ["prod"] });
  assert.deepEqual((await get(client, "/app/-/tags"))["tags"], [{ tag: "prod", version: 1, manifest: current.digest }]);
  skipHours(7 * day + 1);
  await client.reject(404, "manifest-not-found", "POST", undelete, { tag: "late" });
});

test("an expired tag that is undeleted outlasts its rule for the window, and displaces no other tag", async (t) => {
  const retention = { tags: [{ repositories: ["*"], tags: ["*"], keep_last: 1 }] };
  const { client, collect, skipHours, listTags } = await startClockedNode(t, { garbage_collection, retention });
  for (const tag of ["a", "b"]) await client.pushImage("app", tag);
  skipHours(day);
  assert.equal((await collect())["deleted_manifests"], 1);
  await client.expect(200, "POST", undelete, { tag: "a" });
  skipHours(6 * day);
  await collect();
  assert.deepEqual(await listTags("app"), ["a", "b"]);
  skipHours(2 * day);
  await collect();
  assert.deepEqual(await listTags("app"), ["b"]);
});

test("the undelete window and the expiry times wait for the deletion pause", async (t) => {
  const { client, skipHours } = await startClockedNode(t, { garbage_collection, retention: { max_age: "1h" } });
  for (const name of ["app", "other"]) await client.pushImage(name, "v1");
  await client.pushImage("other", undefined);
  await client.expect(204, "DELETE", `${base}/app`);
  skipHours(30 * day);
  const { paused_until: end } = (await client.expect(200, "POST", "/api/v1/cluster/deletion-pause/extend")).json;
  assert.partialDeepStrictEqual(await get(client, "/other/-/images?state=untagged"), { images: [{ expires_at: end }] });
  assert.partialDeepStrictEqual(await get(client, "/app/-/deleted"), { deleted: [{ restorable_until: end }] });
  assert.equal(((await get(client, "?deleted=true"))["repositories"] as unknown[]).length, 1);
  await client.expect(200, "POST", undelete, { tag: "v1" });
  await client.pull("app", "v1");
});

test("deleted content leaves the quota at once, and must fit into it to come back", async (t) => {
  const quotas = [{ repositories: ["app"], max_size: "3Mi" }];
  const { client, collect, skipHours } = await startClockedNode(t, { quotas, retention: { max_age: "1d" } });
  const getUsedMebibytes = async () => {
    const [quota] = (await get(client, "/app/-/quotas"))["quotas"] as { used_bytes: number }[];
    return Math.round((quota?.used_bytes ?? NaN) / mebibyte);
  };
  const layer = randomBytes(2 * mebibyte);
  const platform = await client.pushImage("app", undefined, layer);
  const index = await client.pushManifest("app", "v1", { manifests: [platform] }, indexType);
  await client.expect(202, "DELETE", `/v2/app/manifests/${index.digest}`);
  assert.equal(await getUsedMebibytes(), 0);
  await client.pushImage("app", "v2", randomBytes(2 * mebibyte));
  await client.reject(403, "storage-quota-exceeded", "POST", undelete, { tag: "v1" });
  // A client skips the upload of a blob that the repository still has.
  await assert.rejects(client.pushImage("app", "v3", layer), /quota/);
  await assert.rejects(client.pushManifest("app", "v1", { manifests: [platform] }, indexType), /quota/);
  await client.expect(204, "DELETE", `${base}/app`);
  assert.equal(await getUsedMebibytes(), 0);
  await client.expect(200, "POST", undelete, { tag: "v1" });
  assert.equal(await getUsedMebibytes(), 2);
  await client.expect(204, "DELETE", `${base}/app/-/tags/v1`);
  skipHours(2 * day);
  assert.partialDeepStrictEqual(await collect(), { deleted_manifests: 2 });
  assert.equal(await getUsedMebibytes(), 0);
});

test("it needs the permissions to push and to delete in the repository", async (t) => {
  const api_keys = [
    { name: "push", permissions: ["artifacts:pull", "artifacts:push"] },
    { name: "delete", permissions: ["artifacts:delete"] },
    { name: "elsewhere", permissions: ["data:read", "data:write"], repositories: ["other"] },
    { name: "owner", permissions: ["data:read", "data:write"] },
  ].map((each) => ({ ...each, key: `a-key-of-enough-length-${each.name}` }));
  const { address } = await startClockedNode(t, {}, { security: { auth: { enabled: true }, api_keys } });
  const clients = api_keys.map(({ key }) => new Client(address, { authorization: `Bearer ${key}` }));
  const owner = clients.pop() ?? assert.fail();
  await owner.pushImage("app", "v1");
  await owner.expect(204, "DELETE", `${base}/app`);
  for (const client of clients) await client.expect(403, "POST", undelete, { tag: "v1" });
  await owner.expect(200, "POST", undelete, { tag: "v1" });
});

test("an image with more tags than one transaction takes can lose them all, and get them back", async (t) => {
  const { client, listTags } = await startClockedNode(t);
  const tags = Array.from({ length: 100 }, (_, index) => `t${index}`);
  for (const tag of tags) await client.pushManifest("app", tag, { layers: [], annotations: { tag } });
  const bytes = Buffer.from('{"schemaVersion":2,"layers":[]}');
  const path = `/v2/app/manifests/${digestOf(bytes)}`;
  await client.expect(201, "PUT", `${path}?tag=${tags.join("&tag=")}`, bytes, { "content-type": manifestType });
  for (const deleted of [path, `${base}/app`]) {
    assert.ok((await client.send("DELETE", deleted)).status < 300);
    await client.expect(200, "POST", undelete, { digest: digestOf(bytes) });
    assert.deepEqual(await listTags("app"), tags.toSorted());
  }
});
