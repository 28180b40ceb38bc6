import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { findChecksum, downloadRelease } from "./download.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";
import { etcdRelease, pulumiRelease } from "./releases.mjs";
import { ollamaTool } from "./workloads/inference/engine.mjs";
import {
  composeRelease,
  corednsRelease,
  kubeconformRelease,
  kubeRouterRelease,
  kubernetesReleases,
} from "../testing/releases.mjs";
import { kubernetesTool } from "../testing/tools.mjs";

const archive = "pulumi-v1.0.0-linux-x64.tar.gz";
const pulumiFiles = { "pulumi/pulumi": "#!/bin/sh\necho v1.0.0\n", "pulumi/pulumi-language-nodejs": "#!/bin/sh\n" };

/**
 * Serves a real archive. `checksums` returns the checksums file for the archive's SHA-256.
 * @param {import("node:test").TestContext} context @param {(sha256: string) => string} checksums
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

test("release URLs point to the official downloads", () => {
  assert.deepEqual(pulumiRelease("3.259.0", "linux", "x64"), {
    archive: "pulumi-v3.259.0-linux-x64.tar.gz",
    url: "https://get.pulumi.com/releases/sdk/pulumi-v3.259.0-linux-x64.tar.gz",
    checksumsUrl: "https://get.pulumi.com/releases/sdk/pulumi-3.259.0-checksums.txt",
  });
  assert.match(pulumiRelease("3.259.0", "win32", "arm64")?.archive ?? "", /windows-arm64\.zip$/);
  assert.equal(pulumiRelease("3.259.0", "linux", "ia32"), undefined);
  assert.deepEqual(etcdRelease("3.6.5", "linux", "x64"), {
    archive: "etcd-v3.6.5-linux-amd64.tar.gz",
    url: "https://github.com/etcd-io/etcd/releases/download/v3.6.5/etcd-v3.6.5-linux-amd64.tar.gz",
    checksumsUrl: "https://github.com/etcd-io/etcd/releases/download/v3.6.5/SHA256SUMS",
  });
  assert.match(etcdRelease("3.6.5", "darwin", "arm64")?.archive ?? "", /darwin-arm64\.zip$/);
  assert.equal(etcdRelease("3.6.5", "win32", "arm64"), undefined);
});

test("a Docker Compose release is one executable with its own checksum file", () => {
  const url = "https://github.com/docker/compose/releases/download/v2.40.0/docker-compose-linux-x86_64";
  assert.deepEqual(composeRelease("2.40.0", "linux", "x64"), {
    archive: "docker-compose-linux-x86_64",
    url,
    checksumsUrl: `${url}.sha256`,
    program: "docker-compose",
  });
  assert.equal(composeRelease("2.40.0", "freebsd", "x64"), undefined);
});

test("each Kubernetes executable is downloaded separately, and only for Linux", () => {
  const releases = kubernetesReleases(kubernetesTool, "linux", "arm64") ?? [];
  const kubelet = "https://dl.k8s.io/release/v1.33.3/bin/linux/arm64/kubelet";
  assert.equal(releases.length, 6);
  assert.deepEqual(
    releases.find(({ program }) => program === "kubelet"),
    { archive: "kubelet", url: kubelet, checksumsUrl: `${kubelet}.sha256`, program: "kubelet" },
  );
  assert.equal(
    kubeRouterRelease("2.1.0", "linux", "x64")?.url,
    "https://github.com/cloudnativelabs/kube-router/releases/download/v2.1.0/kube-router_2.1.0_linux_amd64.tar.gz",
  );
  assert.equal(
    corednsRelease("1.12.4", "linux", "x64")?.checksumsUrl,
    "https://github.com/coredns/coredns/releases/download/v1.12.4/coredns_1.12.4_linux_amd64.tgz.sha256",
  );
  assert.equal(
    kubeconformRelease("0.7.0", "linux", "x64")?.checksumsUrl,
    "https://github.com/yannh/kubeconform/releases/download/v0.7.0/CHECKSUMS",
  );
  assert.equal(kubernetesReleases(kubernetesTool, "darwin", "arm64"), undefined);
  assert.equal(corednsRelease("1.12.4", "linux", "ia32"), undefined);
});

test("resolves Ollama's release and checksum URLs by platform", () => {
  assert.deepEqual(ollamaTool.release("0.24.0", "linux", "arm64"), {
    archive: "ollama-linux-arm64.tar.zst",
    url: "https://github.com/ollama/ollama/releases/download/v0.24.0/ollama-linux-arm64.tar.zst",
    checksumsUrl: "https://github.com/ollama/ollama/releases/download/v0.24.0/sha256sum.txt",
  });
  assert.equal(ollamaTool.release("0.24.0", "darwin", "x64")?.archive, "ollama-darwin.tgz");
  assert.equal(ollamaTool.release("0.24.0", "win32", "x64"), undefined);
});
