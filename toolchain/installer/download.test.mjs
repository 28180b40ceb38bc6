import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { findChecksum, downloadRelease } from "./download.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";

const archive = "pulumi-v1.0.0-linux-x64.tar.gz";
const pulumiFiles = { "pulumi/pulumi": "#!/bin/sh\necho v1.0.0\n", "pulumi/pulumi-language-nodejs": "#!/bin/sh\n" };

/**
 * Serves a real archive. `checksums` returns the checksums file for the archive's SHA-256.
 * @param {import("node:test").TestContext} context
 * @param {(sha256: string) => string} checksums
 * @param {Record<string, string>} files
 */
async function serve(context, checksums, files = pulumiFiles) {
  const folder = temporaryFolder(context, files);
  execFileSync("tar", ["-czf", archive, ...Object.keys(files)], { cwd: folder });
  const content = readFileSync(join(folder, archive));
  const bodies = /** @type {Record<string, string | Buffer>} */ ({
    "/checksums.txt": checksums(createHash("sha256").update(content).digest("hex")),
    [`/${archive}`]: content,
  });
  const server = createServer((request, response) => {
    if (request.url === "/moved")
      return void response.writeHead(302, { connection: "close", location: `/${archive}` }).end();
    const body = bodies[request.url ?? ""];
    response
      .writeHead(body === undefined ? 404 : 200, { connection: "close", "content-length": body?.length ?? 0 })
      .end(body);
  });
  context.after(() => server.close());
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  const base = `http://127.0.0.1:${port}`;
  return { archive, url: `${base}/${archive}`, checksumsUrl: `${base}/checksums.txt` };
}

test("unpacks a release with the published checksum, and its programs are executable", async (context) => {
  const release = await serve(context, (sha256) => `${"0".repeat(64)}  other.tar.gz\n${sha256}  ${archive}\n`);
  const folder = temporaryFolder(context);
  /** @type {string[]} */
  const progress = [];
  await downloadRelease(release, folder, (text) => progress.push(text));
  assert.deepEqual(readdirSync(folder).sort(), ["pulumi", "pulumi-language-nodejs"]);
  assert.equal(execFileSync(join(folder, "pulumi"), { encoding: "utf8" }), "v1.0.0\n");
  assert.ok(
    progress.some((text) => text.startsWith("100 %")),
    progress.join(),
  );
});

test("keeps the libraries of a release where its executables expect them", async (context) => {
  const files = { "bin/ollama": "#!/bin/sh\n", "lib/ollama/libggml-base.so": "library" };
  const release = await serve(context, (sha256) => `${sha256}  ./${archive}\n`, files);
  const folder = temporaryFolder(context);
  await downloadRelease(release, folder, () => undefined);
  const executable = realpathSync(join(folder, "ollama"));
  assert.equal(readFileSync(join(executable, "../../lib/ollama/libggml-base.so"), "utf8"), "library");
});

test("saves a bare executable under its name, with execute permission", async (context) => {
  const { url, checksumsUrl } = await serve(context, (sha256) => `${sha256} *${archive}\n`);
  const folder = temporaryFolder(context);
  await downloadRelease({ archive, url, checksumsUrl, program: "tool" }, folder, () => undefined);
  assert.deepEqual(readdirSync(folder), ["tool"]);
  assert.equal(statSync(join(folder, "tool")).mode & 0o777, 0o755);
});

test("rejects a checksum mismatch before unpacking", async (context) => {
  const release = await serve(context, () => `${"0".repeat(64)}  ${archive}\n`);
  const folder = temporaryFolder(context);
  await assert.rejects(
    downloadRelease(release, folder, () => {}),
    /its SHA-256 is [0-9a-f]{64}, but the published checksum is 0{64}/,
  );
  assert.deepEqual(readdirSync(folder), []);
});

test("rejects a missing release or checksum, and reports the URL", async (context) => {
  const unlisted = await serve(context, () => "");
  await assert.rejects(
    downloadRelease(unlisted, temporaryFolder(context), () => {}),
    /checksums\.txt: no SHA-256 checksum for pulumi-v1/,
  );
  const missing = { ...unlisted, checksumsUrl: unlisted.checksumsUrl.replace("checksums", "none") };
  await assert.rejects(
    downloadRelease(missing, temporaryFolder(context), () => {}),
    /none\.txt: the server returned 404 Not Found/,
  );
});

test("checksum files are read by exact file name", () => {
  const sum = "a".repeat(64);
  assert.equal(findChecksum(`${sum}  ${archive}\n`, archive), sum);
  assert.equal(findChecksum(`${sum} *${archive}\r\n`, archive), sum);
  assert.equal(findChecksum(`${sum}  not-${archive}\n`, archive), undefined);
  assert.equal(findChecksum(`123  ${archive}\n`, archive), undefined);
});

test("accepts a checksum file with a single bare checksum", () => {
  const sum = "b".repeat(64);
  assert.equal(findChecksum(sum, "kubelet"), sum);
  assert.equal(findChecksum(`${sum}\n`, "kubelet"), sum);
  assert.equal(findChecksum(`${sum}\n${sum}\n`, "kubelet"), undefined);
});

test("downloads through the proxy of the environment, unless NO_PROXY lists the host", async (context) => {
  const served = await serve(context, (sha256) => `${sha256}  ${archive}\n`);
  const release = { ...served, url: new URL("/moved", served.url).href };
  const origin = new URL(release.url);
  /** @type {(string | undefined)[]} */
  const tunnels = [];
  const proxy = createServer().on("connect", (request, client) => {
    tunnels.push(request.url);
    client.write("HTTP/1.1 200 Connection established\r\n\r\n");
    pipeline(client, connect(Number(origin.port), origin.hostname), client, () => undefined);
  });
  context.after(() => proxy.close());
  await new Promise((resolve) => proxy.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (proxy.address());
  const environment = { PATH: process.env["PATH"], HTTP_PROXY: `http://127.0.0.1:${port}`, NO_PROXY: "" };
  context.mock.property(process, "env", environment);

  const download = downloadRelease(release, temporaryFolder(context), () => undefined);
  // A request of other code must stay direct, even during a download.
  await (await fetch(release.checksumsUrl)).text();
  await download;
  assert.deepEqual(tunnels, [origin.host, origin.host, origin.host], "the checksums, the redirect and the archive");

  environment.NO_PROXY = origin.hostname;
  await downloadRelease(release, temporaryFolder(context), () => undefined);
  assert.equal(tunnels.length, 3);
});
