import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import type { BackupStorage } from "../../backup/repository/location.ts";
import { MockS3, sendError } from "../../backup/repository/testing/mock-s3.ts";

test("the session token comes from the same source as the access key", async (t) => {
  const s3 = await MockS3.start(t);
  const tokenSent = async (storage: Partial<BackupStorage>, environment: Record<string, string>): Promise<unknown> => {
    const original = process.env;
    process.env = { AWS_EC2_METADATA_DISABLED: "true", ...environment };
    try {
      await (await s3.objectStore(storage)).prepare(false);
    } finally {
      process.env = original;
    }
    return s3.requests.at(-1)?.headers["x-amz-security-token"];
  };
  const keys = { AWS_ACCESS_KEY_ID: "env-key", AWS_SECRET_ACCESS_KEY: "env-secret" };
  const temporary = { ...keys, AWS_SESSION_TOKEN: "env-token" };
  assert.equal(await tokenSent({ sessionToken: "file-token" }, {}), "file-token");
  assert.equal(await tokenSent({ accessKeyId: "env-key", sessionToken: "file-token" }, temporary), "env-token");
  assert.equal(await tokenSent({ accessKeyId: "env-key", sessionToken: "file-token" }, keys), undefined);
  assert.equal(await tokenSent({}, { AWS_SESSION_TOKEN: "env-token" }), undefined);
  assert.equal(await tokenSent({ accessKeyId: undefined, secretAccessKey: undefined }, temporary), "env-token");
});

test("a reader follows a region redirect once, and a writer does not follow it", async (t) => {
  const s3 = await MockS3.start(t);
  s3.store("full/x.data", Buffer.from("x"));
  let redirects = 0;
  s3.intercept = ({ headers }, response) => {
    if (headers.authorization?.includes("/us-east-2/") === true) return;
    redirects += 1;
    sendError(response.setHeader("x-amz-bucket-region", "us-east-2"), 301, "PermanentRedirect");
  };
  const reader = await s3.objectStore({ region: "us-west-2" }, { create: false });
  assert.equal(await reader.prepare(false), true);
  assert.equal((await reader.list("full")).length, 1);
  assert.equal(redirects, 1);
  await assert.rejects(s3.repository({ region: "us-west-2" }), {
    code: "backup-config",
    message: /a different region: .* regions\.list\[\]\.machines\.region overrides/,
  });
});

test("a listing may omit KeyCount and start with an empty page", async (t) => {
  const s3 = await MockS3.start(t);
  s3.intercept = ({ query }, response) => {
    if (query.has("continuation-token")) return;
    const more = "<IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken>";
    response.end(`<ListBucketResult>${more}</ListBucketResult>`);
  };
  const location = await s3.objectStore();
  assert.equal(await location.prepare(false), false);
  s3.store("full/x.data", Buffer.from("x"));
  assert.equal(await location.prepare(false), true);
  assert.equal((await location.list("full")).length, 1);
});

test("deleting a missing object succeeds, but deleting from a missing bucket fails", async (t) => {
  const s3 = await MockS3.start(t);
  let code = "NoSuchKey";
  s3.intercept = (_request, response) => {
    sendError(response, 404, code);
  };
  const location = await s3.objectStore();
  await location.remove("full/x.json");
  code = "NoSuchBucket";
  await assert.rejects(location.remove("full/x.json"), { code: "backup-config" });
});

test("large uploads reuse one connection", async (t) => {
  const s3 = await MockS3.start(t);
  const sockets = new Set<unknown>();
  s3.intercept = (_request, response) => sockets.add(response.socket);
  const location = await s3.objectStore();
  for (const name of ["a", "b", "c"])
    await location.put(`full/${name}`, Readable.from([Buffer.alloc(2 * 1024 * 1024)]));
  assert.equal(s3.objects.size, 3);
  assert.equal(sockets.size, 1);
});

test("a request does not wait for the connections of slow ones", { timeout: 10_000 }, async (t) => {
  const s3 = await MockS3.start(t);
  const count = 60;
  const { promise: allArrived, resolve } = Promise.withResolvers<undefined>();
  s3.intercept = () => {
    if (s3.requests.length === count) resolve(undefined);
    return allArrived;
  };
  const location = await s3.objectStore();
  await Promise.all(Array.from({ length: count }, (_, index) => location.remove(`full/${index}`)));
  assert.equal(s3.requests.length, count);
});
