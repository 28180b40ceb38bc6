/** Both APIs on one node: what they promise, and how they reject bad input. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { Client, digestOf, indexType, listFiles, manifestType, mebibyte, SingleNode } from "./support.ts";

const base = "/api/v1/artifacts";
const smallBlocks = { block_size: "64Ki", max_artifact_size: "4Mi" };

test("the artifact API", async (t) => {
  const node = await SingleNode.start(t, { artifacts: smallBlocks });
  const { client } = node;

  await t.test("versions are numbered, tagged, listed in pages and deleted", async () => {
    const contents = [randomBytes(200_000), Buffer.alloc(0), randomBytes(10)];
    for (const [index, bytes] of contents.entries()) {
      const { json } = await client.expect(201, "PUT", `${base}/team/data?filename=r%C3%A9sum%C3%A9%22.bin`, bytes);
      assert.deepEqual([json["version"], (json["file"] as { digest: string }).digest], [index + 1, digestOf(bytes)]);
    }
    await client.expect(200, "PUT", `${base}/team/data/-/tags/stable`, { version: 1 });
    for (const [query, index] of [
      ["", 2],
      ["?tag=stable", 0],
      ["?version=2", 1],
      ["?tag=latest", 2],
    ] as const) {
      const { bytes, headers } = await client.expect(200, "GET", `${base}/team/data${query}`);
      assert.deepEqual(bytes, contents[index]);
      assert.equal(headers.get("content-disposition"), "attachment; filename*=UTF-8''r%C3%A9sum%C3%A9%22.bin");
    }
    await client.pull("team/data", "stable");
    const listed = async (query: string): Promise<unknown> => {
      const { versions, next } = (await client.expect(200, "GET", `${base}/team/data/-/versions${query}`)).json;
      return [
        (versions as { version: number; tags: string[] }[]).map(({ version, tags }) => [version, ...tags].join()),
        next,
      ];
    };
    assert.deepEqual(await listed("?limit=2"), [["3,latest", "2"], 2]);
    assert.deepEqual(await listed("?before=2"), [["1,stable"], null]);
    await client.expect(204, "DELETE", `${base}/team/data/-/versions/1`);
    await client.reject(404, "manifest-not-found", "GET", `${base}/team/data?tag=stable`);
    await client.reject(400, "invalid-request", "DELETE", `${base}/team/data?version=2`);
    await client.expect(204, "DELETE", `${base}/team/data`);
    await client.reject(404, "repository-not-found", "GET", `${base}/team/data`);
  });

  await t.test("repositories are listed by prefix, in pages", async () => {
    for (const name of ["list", "list/a", "list/b", "lisu"]) await client.pushImage(name, "v1");
    const page = async (query: string): Promise<unknown[]> => {
      const { repositories, next } = (await client.expect(200, "GET", `${base}?${query}`)).json;
      return [...(repositories as { name: string }[]).map(({ name }) => name), next];
    };
    assert.deepEqual(await page("prefix=list&limit=2"), ["list", "list/a", "list/a"]);
    assert.deepEqual(await page("prefix=list&after=list/a"), ["list/b", null]);
    assert.deepEqual(await page("prefix=list/&after=a"), ["list/a", "list/b", null]);
    assert.deepEqual(await page("prefix=list&after=z"), [null]);
  });

  await t.test("ranges cross blocks, and follow If-Range", async () => {
    const bytes = randomBytes(300_000);
    const etag = (await client.expect(201, "PUT", `${base}/ranges`, bytes)).headers.get("etag") ?? "";
    const get = (status: number, headers: Record<string, string>) =>
      client.expect(status, "GET", `${base}/ranges`, undefined, headers);
    assert.deepEqual(
      (await get(206, { range: "bytes=65535-196608", "if-range": etag })).bytes,
      bytes.subarray(65_535, 196_609),
    );
    assert.deepEqual((await get(206, { range: "bytes=-10" })).bytes, bytes.subarray(-10));
    assert.deepEqual((await get(200, { range: "bytes=0-9", "if-range": '"other"' })).bytes, bytes);
    await get(304, { "if-none-match": etag });
    const outside = await get(416, { range: "bytes=300000-" });
    assert.deepEqual([outside.code, outside.headers.get("content-range")], ["range-not-satisfiable", "bytes */300000"]);
  });

  await t.test("of concurrent conditional uploads, one wins", async () => {
    for (const condition of [{ "if-none-match": "*" }, { "if-match": '"1"' }]) {
      const put = async () => (await client.send("PUT", `${base}/race`, randomBytes(100), condition)).status;
      const statuses = await Promise.all(Array.from({ length: 20 }, put));
      assert.deepEqual(statuses.sort(), [201, ...Array<number>(19).fill(412)]);
    }
    assert.equal((await client.expect(200, "HEAD", `${base}/race`)).headers.get("x-artifact-version"), "2");
    await client.reject(
      412,
      "precondition-failed",
      "PUT",
      `${base}/race/-/tags/latest`,
      { version: 1 },
      { "if-match": '"1"' },
    );
  });

  await t.test("an interrupted upload keeps its bytes, and a stalled request is preempted", async () => {
    const bytes = randomBytes(mebibyte);
    const path = (await client.expect(201, "POST", `${base}/resumed/-/uploads`)).headers.get("location") ?? "";
    const offset = async () => (await client.expect(200, "GET", path)).json["offset"];
    const received = async () => (await client.metric('transferred_bytes_total{direction="upload"}')) ?? 0;
    const sendPart = async (start: number, part: Buffer) => {
      const before = await received();
      const sent = client.begin("PATCH", path, part, {
        "upload-offset": start,
        "content-length": bytes.length - start,
      });
      await until("the part has arrived", 60_000, async () => (await received()) === before + part.length || undefined);
      return sent;
    };
    (await sendPart(0, bytes.subarray(0, 100_001))).open.destroy();
    await until("the bytes are kept", 60_000, async () => (await offset()) === 100_001 || undefined);
    const stalled = await sendPart(100_001, randomBytes(200_000));
    await client.reject(409, "upload-conflict", "PATCH", path, bytes, { "upload-offset": "0" });
    await client.expect(200, "PATCH", path, bytes.subarray(100_001), { "upload-offset": "100001" });
    stalled.open.end(randomBytes(bytes.length - 300_001));
    assert.equal(await stalled.status, 409);
    await client.expect(201, "PUT", `${path}?digest=${digestOf(bytes)}`);
    assert.deepEqual((await client.expect(200, "GET", `${base}/resumed`)).bytes, bytes);
  });

  await t.test("bad input changes nothing", async () => {
    const directory = join(node.dataDirectory, "artifacts");
    const before = new Set(await listFiles(directory));
    const bytes = randomBytes(200_000);
    const wrong = `sha256:${"0".repeat(64)}`;
    await client.reject(400, "invalid-digest", "PUT", `${base}/bad?digest=${wrong}`, bytes);
    await client.reject(400, "DIGEST_INVALID", "PUT", `${await client.startUpload("bad")}?digest=${wrong}`, bytes);
    await client.reject(400, "DIGEST_INVALID", "POST", "/v2/bad/blobs/uploads/?digest=md5:00", bytes);
    await client.reject(400, "invalid-name", "PUT", `${base}/Bad`, bytes);
    await client.reject(400, "invalid-name", "PUT", `${base}/a%2F..%2Fb`, bytes);
    await client.reject(400, "NAME_INVALID", "POST", "/v2/a//b/blobs/uploads/");
    await client.reject(400, "invalid-request", "PUT", `${base}/bad?filename=../x`, bytes);
    await client.reject(400, "invalid-request", "PUT", `${base}/bad?tag=-x`, bytes);
    await client.reject(400, "invalid-request", "PUT", `${base}/bad?tag=${wrong.replace(":", "-")}.sig`, bytes);
    for (const [status, headers] of [
      [415, { "content-type": "multipart/form-data; boundary=x" }],
      [415, { "content-encoding": "gzip" }],
      [400, { "content-range": "bytes 100-200099/200100" }],
      [400, { "upload-offset": "100" }],
    ] as const) {
      await client.expect(status, "PUT", `${base}/bad`, bytes, headers);
    }
    await client.reject(413, "body-too-large", "POST", `${base}/bad/-/uploads?size=${5 * mebibyte}`);
    await client.reject(413, "SIZE_INVALID", "PATCH", await client.startUpload("bad"), randomBytes(5 * mebibyte));
    const declared = client.begin("PUT", `${base}/bad`, Buffer.of(1), { "content-length": 5 * mebibyte });
    const undeclared = client.begin("PUT", `${base}/bad`, randomBytes(4 * mebibyte + 1), {});
    assert.deepEqual([await declared.status, await undeclared.status], [413, 413], "before the body is complete");
    for (const { open } of [declared, undeclared]) open.destroy();
    const layers = [{ mediaType: "a/b", digest: wrong, size: 1 }];
    const headers = { "content-type": manifestType };
    await client.reject(
      400,
      "MANIFEST_BLOB_UNKNOWN",
      "PUT",
      "/v2/bad/manifests/v1",
      { schemaVersion: 2, layers },
      headers,
    );
    await client.reject(400, "MANIFEST_INVALID", "PUT", "/v2/bad/manifests/v1", bytes, headers);
    await client.reject(413, "SIZE_INVALID", "PUT", "/v2/bad/manifests/v1", randomBytes(4 * mebibyte + 1), headers);
    await client.reject(404, "NAME_UNKNOWN", "GET", "/v2/bad/tags/list");
    await until("nothing is left", 60_000, async () => {
      const isClean = (await listFiles(directory)).every((path) => before.has(path));
      return (isClean && (await client.metric("uploads")) === 0) || undefined;
    });
  });
});

test("the registry API", async (t) => {
  const { client } = await SingleNode.start(t, { artifacts: { block_size: "64Ki" } });

  await t.test("deleting a tag keeps the others, and deleting the digest removes all", async () => {
    const layer = randomBytes(100);
    const { digest } = await client.pushImage("tags", "a", layer);
    for (let index = 0; index < 130; index += 1) await client.pushImage("tags", `b${index}`, layer);
    await client.expect(202, "DELETE", "/v2/tags/manifests/a");
    await client.pull("tags", "b0");
    await client.reject(409, "DENIED", "DELETE", `/v2/tags/blobs/${digestOf(layer)}`);
    await client.expect(202, "DELETE", `/v2/tags/manifests/${digest}`);
    for (const reference of ["b0", digest])
      await client.reject(404, "MANIFEST_UNKNOWN", "GET", `/v2/tags/manifests/${reference}`);
    assert.deepEqual((await client.expect(200, "GET", "/v2/tags/tags/list")).json["tags"], []);
  });

  await t.test("of 50 concurrent pushes of a new tag with If-None-Match, one wins", async () => {
    const headers = { "content-type": indexType, "if-none-match": "*" };
    const put = (_: unknown, index: number) =>
      client.send(
        "PUT",
        "/v2/race/manifests/v1",
        { schemaVersion: 2, manifests: [], annotations: { index: `${index}` } },
        headers,
      );
    const replies = await Promise.all(Array.from({ length: 50 }, put));
    assert.deepEqual(replies.map(({ status }) => status).sort(), [201, ...Array<number>(49).fill(412)]);
    const winner = replies.find(({ status }) => status === 201)?.headers.get("docker-content-digest");
    assert.equal(digestOf((await client.expect(200, "GET", "/v2/race/manifests/v1")).bytes), winner);
  });

  await t.test("an interrupted PATCH is rolled back", async () => {
    const first = randomBytes(100_000);
    const second = randomBytes(300_000);
    const path = await client.startUpload("rollback");
    await client.expect(202, "PATCH", path, first);
    const broken = client.begin("PATCH", path, randomBytes(200_000), { "content-length": second.length });
    broken.open.write("", () => broken.open.destroy());
    await broken.status;
    await client.reject(416, "BLOB_UPLOAD_INVALID", "PATCH", path, second, { "content-range": "300000-599999" });
    await client.expect(202, "PATCH", path, second, { "content-range": "100000-399999" });
    const digest = digestOf(Buffer.concat([first, second]));
    await client.expect(201, "PUT", `${path}?digest=${digest}`);
    await client.pullBlob("rollback", digest);
  });

  await t.test("a manifest of 4 MiB and a name that looks like a route work", async () => {
    await client.pushImage("a/blobs/uploads/manifests", "v1", undefined, {
      annotations: { a: "x".repeat(4 * mebibyte - 1_000) },
    });
    await client.pull("a/blobs/uploads/manifests", "v1");
  });
});

test("credentials are limited to their repositories", async (t) => {
  const key = (name: string, permissions: string[], repositories: string[]) => ({
    name,
    key: `${name}-0123456789abcdef`,
    permissions,
    repositories,
  });
  const both = ["data:read", "data:write"];
  const node = await SingleNode.start(t, {
    security: {
      auth: { enabled: true },
      rbac: { enabled: true },
      api_keys: [
        key("all", both, []),
        key("b", both, ["b", "b/*"]),
        key("reader", ["data:read"], []),
        key("writer", ["data:write"], []),
      ],
    },
    artifacts: { public_repositories: ["library/*"] },
  });
  const login = (name: string) =>
    new Client(node.setup, { authorization: `Basic ${btoa(`anyone:${name}-0123456789abcdef`)}` });
  const all = login("all");
  const limited = login("b");
  const anonymous = node.client;
  const secret = randomBytes(100);
  const digest = digestOf(secret);
  for (const name of ["a", "library/x", "bb"]) await all.pushImage(name, "v1", name === "a" ? secret : undefined);

  const challenge = await anonymous.reject(401, "UNAUTHORIZED", "GET", "/v2/");
  assert.match(challenge.headers.get("www-authenticate") ?? "", /^Bearer realm=/);
  await anonymous.pull("library/x", "v1");
  await anonymous.reject(401, "UNAUTHORIZED", "POST", "/v2/library/x/blobs/uploads/");
  await anonymous.reject(401, "UNAUTHORIZED", "GET", await all.startUpload("library/x"));
  for (const path of ["/v2/a/manifests/v1", "/v2/_catalog", base, `${base}/a`])
    await anonymous.expect(401, "GET", path);
  await anonymous.expect(400, "GET", "/v2/library/..%2Fa/manifests/v1");
  await login("unknown").reject(401, "UNAUTHORIZED", "GET", "/v2/library/x/manifests/v1");
  await all.reject(401, "unauthorized", "GET", "/api/v1/kv/x");
  await login("reader").reject(403, "DENIED", "DELETE", "/v2/a/manifests/v1");

  await limited.pushImage("b/x", "v1");
  await limited.pull("library/x", "v1");
  await limited.reject(403, "DENIED", "GET", "/v2/bb/manifests/v1");
  await limited.reject(403, "forbidden", "PUT", `${base}/library/x`, secret);
  await limited.reject(403, "forbidden", "POST", `${base}/a/-/signed-urls`);
  assert.deepEqual((await limited.expect(200, "GET", "/v2/_catalog")).json["repositories"], ["b/x", "library/x"]);
  // Knowing a digest grants nothing.
  for (const client of [limited, login("writer")])
    await client.expect(202, "POST", `/v2/b/blobs/uploads/?mount=${digest}&from=a`);
  await all.expect(202, "POST", `/v2/b/blobs/uploads/?mount=${digest}&from=Not/Valid`);
  await limited.reject(404, "BLOB_UNKNOWN", "GET", `/v2/b/blobs/${digest}`);
  await all.expect(201, "POST", `/v2/b/blobs/uploads/?mount=${digest}&from=a`);
  await limited.pullBlob("b", digest);
  const block = `${base}/-/blocks/${"0".repeat(32)}-public/${digest.slice(7)}?size=100`;
  await new Client(node.setup, { "x-api-key": "all-0123456789abcdef" }).expect(403, "GET", block);

  const sign = async (ttl: string) =>
    String((await login("reader").expect(201, "POST", `${base}/a/-/signed-urls`, { ttl })).json["url"]);
  const url = await sign("1h");
  const brief = await sign("1s");
  assert.deepEqual((await anonymous.expect(200, "GET", url)).bytes, secret);
  for (const forged of [url.replace("/a/", "/b/"), url.replace("expires=1", "expires=2")])
    await anonymous.expect(403, "GET", forged);
  await until(
    "the URL has expired",
    60_000,
    async () => (await anonymous.send("GET", brief)).status === 403 || undefined,
  );
  await all.expect(204, "DELETE", `${base}/a/-/versions/1`);
  await anonymous.expect(404, "GET", url);
});
