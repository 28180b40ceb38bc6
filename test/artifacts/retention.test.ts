/** What expires, what never does, and what garbage collection says about it. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { Random, testSeed } from "../support/random.ts";
import { base, startClockedNode } from "./clocked-node.ts";
import { type Descriptor, digestOf, indexType, manifestType, sign } from "./support.ts";

const everywhere = { repositories: ["*"] };
const day = 24;

test("tags expire by pattern, count, age and last pull, and take their versions with them", async (t) => {
  const tags = [
    { repositories: ["ci/*"], tags: ["pr-*"], except: ["pr-keep"], keep_last: 2 },
    { repositories: ["ci/*"], tags: ["*-nightly"], keep_pushed_within: "7d", keep_pulled_within: "3d" },
  ];
  const { client, skipHours, collect, listTags, listVersions } = await startClockedNode(t, { retention: { tags } });
  const all = ["pr-9", "pr-keep", "pr-10", "pr-1", "main", "a-nightly", "b-nightly", "c-nightly"];
  for (const name of ["ci/app", "other"]) for (const tag of all) await client.pushImage(name, tag);
  await client.expect(200, "PUT", `${base}/ci/app/-/tags/stable`, { version: 6 });
  skipHours(6 * day);
  await client.pull("ci/app", "b-nightly");
  assert.partialDeepStrictEqual(await collect(), { expired_tags: 1, deleted_manifests: 1, unlinked_blobs: 0 });
  skipHours(2 * day);
  await collect();
  assert.deepEqual(await listTags("ci/app"), ["b-nightly", "main", "pr-1", "pr-10", "pr-keep", "stable"]);
  assert.deepEqual(await listVersions("ci/app"), [7, 6, 5, 4, 3, 2]);
  // A download of the file is a pull too.
  await client.expect(200, "GET", `${base}/ci/app?tag=b-nightly`);
  skipHours(2 * day);
  assert.equal((await collect())["expired_tags"], 0);
  skipHours(2 * day);
  assert.equal((await collect())["expired_tags"], 1);
  assert.deepEqual(await listTags("other"), all.toSorted());
});

test("an immutable tag cannot be moved, deleted or expired, but can be pushed again and signed", async (t) => {
  const { client, skipHours, collect, listTags } = await startClockedNode(t, {
    immutable_tags: [{ ...everywhere, tags: ["*"], except: ["latest", "*-rc"] }],
    retention: { keep_versions: 1, tags: [{ ...everywhere, tags: ["*"], keep_pushed_within: "1d" }] },
  });
  const layer = randomBytes(100);
  const image = await client.pushImage("app", "v1", layer);
  await client.pushImage("app", "v1", layer);
  for (const tag of ["v2-rc", "v2-rc"]) await client.pushImage("app", tag);
  const { tag } = await sign(client, "app", image, (await sign(client, "app", image)).layers);
  const other = { schemaVersion: 2, layers: [] };
  await client.reject(409, "DENIED", "PUT", "/v2/app/manifests/v1", other, { "content-type": manifestType });
  for (const reference of ["v1", image.digest])
    await client.reject(409, "DENIED", "DELETE", `/v2/app/manifests/${reference}`);
  for (const path of ["", "/-/tags/v1", "/-/versions/1"])
    await client.reject(409, "immutable-tag", "DELETE", `${base}/app${path}`);
  await client.reject(409, "immutable-tag", "PUT", `${base}/app/-/tags/v1`, { version: 2 });
  await client.reject(409, "immutable-tag", "PUT", `${base}/app?tag=v1`, layer);
  const file = (await client.expect(201, "PUT", `${base}/file?tag=v1`, layer)).json;
  skipHours(10 * day);
  assert.deepEqual((await client.expect(201, "PUT", `${base}/file?tag=v1`, layer)).json, file);
  await collect();
  assert.deepEqual(await listTags("app"), [tag, "v1"]);
  for (const reference of ["v1", tag]) await client.pull("app", reference);
});

test("signatures are not versions, and go with their subject", async (t) => {
  const { client, skipHours, collect, listTags, listVersions } = await startClockedNode(t, {
    retention: { keep_versions: 2 },
  });
  const signatures = [];
  for (const text of ["one", "two", "three"]) {
    const { json } = await client.expect(201, "PUT", `${base}/model`, Buffer.from(text));
    signatures.push(await sign(client, "model", { digest: String(json["manifest"]) }));
  }
  const elsewhere = await sign(client, "model", { digest: digestOf(Buffer.from("in another repository")) });
  assert.equal((await client.expect(200, "GET", `${base}/model`)).bytes.toString(), "three");
  assert.deepEqual(await listVersions("model"), [3, 2, 1]);
  skipHours(day);
  await collect();
  const [, second, third] = signatures.map(({ tag }) => tag);
  assert.deepEqual(await listTags("model"), ["latest", ...[second, third, elsewhere.tag].sort()]);
  await client.expect(204, "DELETE", `${base}/model/-/versions/3`);
  skipHours(day);
  await collect();
  assert.deepEqual(await listTags("model"), [second, elsewhere.tag].sort());

  // cosign 3 creates this tag in a registry without the referrers API, and a copy brings it along.
  const subject = await client.pushImage("copied", "v1");
  const fallbackTag = subject.digest.replace(":", "-");
  const bundle = await client.pushImage("copied", undefined, undefined, { subject });
  await client.pushManifest("copied", fallbackTag, { manifests: [bundle] }, indexType);
  const hashTag = `sha256-${"c".repeat(64)}`;
  await client.pushManifest("copied", hashTag, { manifests: [await client.pushImage("copied", undefined)] }, indexType);
  assert.deepEqual(await listVersions("copied"), [2, 1]);
  await client.expect(204, "DELETE", `${base}/copied/-/versions/1`);

  const [a = "", b = ""] = ["a", "b"].map((digit) => `sha256-${digit.repeat(64)}.sbom`);
  for (const tag of [a, b]) await client.pushImage("sboms", tag, Buffer.from("the same for both"));
  await client.pushImage("sboms", a);
  skipHours(day);
  await collect();
  assert.deepEqual(await listTags("sboms"), [a, b]);
  assert.deepEqual(await listTags("copied"), [hashTag]);
});

for (const keep_versions of [undefined, 3]) {
  test(`a dry run lists exactly what goes, with keep_versions ${keep_versions}`, async (t) => {
    const rule = { ...everywhere, tags: ["pr-*"], keep_last: 3 };
    const { client, skipHours, collect, listTags } = await startClockedNode(t, {
      retention: { keep_versions, tags: [rule] },
    });
    const random = new Random(testSeed);
    const manifests: Descriptor[] = [];
    const blobs: string[] = [];
    const pushImage = async (tag?: string, more = {}) => {
      const layer = randomBytes(10);
      blobs.push(digestOf(layer));
      return manifests[manifests.push(await client.pushImage("app", tag, layer, more)) - 1] ?? assert.fail();
    };
    // More changes than one lock allows.
    for (let index = 0; index < 70; index += 1) {
      const tag = random.below(5) === 0 ? "main" : `pr-${random.below(100)}`;
      const shared = random.below(4) === 0 ? manifests.slice(-1) : [];
      const children = random.below(2) === 0 ? [await pushImage(), ...shared] : undefined;
      const subject = children
        ? await client.pushManifest("app", tag, { manifests: children }, indexType)
        : await pushImage(tag);
      if (children) manifests.push(subject);
      if (random.below(3) === 0) await pushImage(undefined, { subject });
      if (random.below(3) > 0) continue;
      const { mediaType, digest, size, layers } = await sign(client, "app", subject);
      manifests.unshift({ mediaType, digest, size });
      blobs.push(...layers.map((layer) => layer.digest));
    }
    skipHours(day);
    const before = (await listTags("app")) as string[];
    const { repositories, ...counts } = await collect("?dry_run=true");
    assert.deepEqual(await listTags("app"), before);
    assert.deepEqual(await collect(), { ...counts, dry_run: false, waiting_blobs: counts["unlinked_blobs"] });
    const [plan = assert.fail()] = repositories as Record<
      "tags" | "manifests" | "blobs",
      { tag: string; digest: string }[]
    >[];
    assert.ok(plan.manifests.length > 50);
    assert.deepEqual(
      await listTags("app"),
      before.filter((tag) => !plan.tags.some((each) => each.tag === tag)),
    );
    assert.deepEqual((await collect("?dry_run=true"))["repositories"], []);
    // The blobs stay for the undelete window.
    const [later = assert.fail()] = (await collect("?dry_run=true", { at: "1d" }))["repositories"] as (typeof plan)[];
    skipHours(day);
    await collect();
    for (const digest of blobs) {
      await client.expect(
        [...plan.blobs, ...later.blobs].some((each) => each.digest === digest) ? 404 : 200,
        "GET",
        `/v2/app/blobs/${digest}`,
      );
    }
    for (const { digest } of manifests) {
      if (plan.manifests.some((each) => each.digest === digest))
        await client.expect(404, "GET", `/v2/app/manifests/${digest}`);
      else await client.pull("app", digest);
    }
  });
}

test("a dry run tries rules that are not in the spec, and a real run does not", async (t) => {
  const { client, collect, listTags } = await startClockedNode(t);
  const { digest } = await client.pushImage("app", "a");
  for (const [name, tag] of [
    ["app", "b"],
    ["other", "a"],
    ["other", "b"],
  ] as const)
    await client.pushImage(name, tag);
  const body = { tags: [{ ...everywhere, tags: ["*"], keep_last: 1 }] };
  const reason = { rule: "tags", reason: "retention.tags[0] keeps only the last 1" };
  assert.deepEqual((await collect("?dry_run=true&repository=app", body))["repositories"], [
    { name: "app", tags: [{ tag: "a", manifest: digest, ...reason }], manifests: [], blobs: [] },
  ]);
  const path = `${base}/-/garbage-collection`;
  for (const query of ["", "?dryrun=true", "?dry_run=yes", "?dry_run"])
    await client.expect(400, "POST", path + query, body);
  await client.expect(400, "POST", path, { dry_run: true });
  await client.expect(400, "POST", `${path}?dry_run=true`, { tags: [{ ...everywhere, tags: ["*"] }] });
  assert.deepEqual(await listTags("app"), ["a", "b"]);
});

for (const [what, path] of [
  ["version", "/-/versions/1"],
  ["repository", ""],
]) {
  test(`a client that was given a manifest can fetch its blobs for the grace period after the ${what} is deleted`, async (t) => {
    const { client, skipHours, collect } = await startClockedNode(t);
    const layer = randomBytes(100);
    await client.pushImage("app", "v1", layer);
    skipHours(100 * day);
    await client.expect(200, "GET", "/v2/app/manifests/v1");
    await client.expect(204, "DELETE", `${base}/app${path}`);
    skipHours(11.9);
    await collect();
    await client.pullBlob("app", digestOf(layer));
    skipHours(4);
    assert.equal((await collect())["unlinked_blobs"], 3);
    skipHours(13);
    const report = await collect();
    assert.deepEqual([report["released_blobs"], report["failed_blobs"]], [3, 0]);
    assert.equal(report["freed_bytes"], report["released_bytes"]);
  });
}
