/** The headers that registry clients depend on, and uploads that outlast every timeout. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { clockToleranceSeconds } from "../../node-runtime/http/access/tokens/token.ts";
import { assertFileDigest, type Client, createClient, digestOf, manifestType, writeRandomFile } from "./clients.ts";
import { topologies } from "./registries.ts";

const secret = "a-secret-of-the-tests-with-more-than-32-bytes";
const security = { auth: { enabled: true, providers: [{ type: "jwt", secret, roles_claim: "roles" }] } };

/** Returns a JWT that nodes accept for this long. */
function createToken(seconds: number): string {
  const claims = { sub: "ci", roles: ["admin"], exp: Math.ceil(Date.now() / 1000) + seconds - clockToleranceSeconds };
  const signed = [{ alg: "HS256" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${signed}.${createHmac("sha256", secret).update(signed).digest("base64url")}`;
}

interface Reply {
  status: number;
  header: (name: string) => string | undefined;
}

/** Sends a request, and writes the response body to the file `body`. */
async function send(curl: Client, ...args: string[]): Promise<Reply> {
  const output = await curl.run("--output", "body", "--write-out", "[%{http_code},%{header_json}]", ...args);
  const [status, headers] = JSON.parse(output) as [number, Record<string, string[]>];
  return { status, header: (name) => headers[name]?.join() };
}

/** Uploads a file as a blob in one PUT. */
async function pushBlob(curl: Client, host: string, file: string, digest: string, ...args: string[]): Promise<Reply> {
  const started = await send(curl, "--request", "POST", `http://${host}/v2/app/blobs/uploads/`);
  const location = started.header("location") ?? "";
  // A proxy would make a scheme, host or port wrong.
  assert.match(location, /^\/v2\/app\/blobs\/uploads\//);
  const url = new URL(location, `http://${host}`);
  url.searchParams.set("digest", digest);
  return send(curl, "--upload-file", file, ...args, url.href);
}

for (const { name, start } of topologies) {
  test(name, async (t) => {
    const host = await start(
      t,
      { security, api: { request_timeout: "5s" } },
      { timeouts: { send: "5s", read: "5s", inference: "5s" } },
    );
    const createCurl = (tokenSeconds = 600): Client =>
      createClient(t, "curl", ["--silent", "--show-error", "--oauth2-bearer", createToken(tokenSeconds)]);

    await t.test("type, length and digest are as pushed, and nothing is compressed", async () => {
      const curl = createCurl();
      const blob = JSON.stringify({ compressible: "a".repeat(100_000) });
      const config = { mediaType: "application/json", digest: digestOf(blob), size: blob.length };
      // Reformatting would change the whitespace, and a length in characters would be too short.
      const fields = { schemaVersion: 2, mediaType: manifestType, config, layers: [] };
      const manifest = JSON.stringify({ ...fields, annotations: { note: "é".repeat(10_000) } }, null, 3);
      await writeFile(join(curl.folder, "blob"), blob);
      await writeFile(join(curl.folder, "manifest"), manifest);
      const blobPath = `/v2/app/blobs/${config.digest}`;
      const manifestPath = `/v2/app/manifests/${digestOf(manifest)}`;
      const pushed = await pushBlob(curl, host, "blob", config.digest);
      assert.deepEqual([pushed.status, pushed.header("location")], [201, blobPath]);
      const put = ["--upload-file", "manifest", "--header", `Content-Type: ${manifestType}`];
      const tagged = await send(curl, ...put, `http://${host}/v2/app/manifests/v1`);
      assert.deepEqual([tagged.status, tagged.header("location")], [201, manifestPath]);

      for (const [path, type, content] of [
        [blobPath, "application/octet-stream", blob],
        [manifestPath, manifestType, manifest],
        ["/v2/app/manifests/v1", manifestType, manifest],
      ] as const) {
        for (const method of ["--head", "--get"]) {
          const { status, header } = await send(curl, method, "-H", "Accept-Encoding: gzip", `http://${host}${path}`);
          assert.deepEqual(
            [status, ...["content-type", "content-length", "docker-content-digest", "content-encoding"].map(header)],
            [200, type, String(Buffer.byteLength(content)), digestOf(content), undefined],
            `${method} ${path}`,
          );
        }
        await assertFileDigest(curl, "body", digestOf(content));
      }
    });

    await t.test("an upload may outlast api.request_timeout and its token, in both APIs", async () => {
      const registry = createCurl(10);
      const files = createCurl(10);
      // 15 seconds at this rate.
      const size = 15 * 400 * 1024;
      const slowly = ["--limit-rate", "400K"];
      const blobDigest = await writeRandomFile(registry, "large", size);
      const fileDigest = await writeRandomFile(files, "large", size);
      const fileUrl = `http://${host}/api/v1/artifacts/slow`;
      const [blob, file] = await Promise.all([
        pushBlob(registry, host, "large", blobDigest, ...slowly),
        send(files, "--upload-file", "large", ...slowly, fileUrl),
      ]);
      assert.deepEqual([blob.status, file.status], [201, 201]);
      assert.equal((await send(files, fileUrl)).status, 401);
      const reader = createCurl();
      await send(reader, `http://${host}/v2/app/blobs/${blobDigest}`);
      await assertFileDigest(reader, "body", blobDigest);
      await send(reader, fileUrl);
      await assertFileDigest(reader, "body", fileDigest);
    });
  });
}
