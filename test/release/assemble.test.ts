/** Assembles a release from small build outputs, with the Docker CLI and a registry on loopback. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { assembleRelease } from "../../toolchain/release/publish/assets.mjs";
import { run } from "../support/command.ts";
import { startRegistry } from "../support/registry.ts";
import { folderFor, temporaryFolder } from "../support/temporary.ts";

const mediaType = (name: string) => `application/vnd.docker.${name}+json`;
const digestOf = (text: string) => `sha256:${createHash("sha256").update(text).digest("hex")}`;

const resources = new AsyncDisposableStack();
let host: string;

before(async () => {
  const { path } = resources.use(temporaryFolder());
  process.env["DOCKER_CONFIG"] = join(path, "docker");
  host = await startRegistry(resources);
});

after(() => resources.disposeAsync());

/** Pushes an image without layers, and returns its reference by digest. */
async function pushImage(target: string, architecture: string, created: string): Promise<string> {
  const url = `http://${host}/v2/kit/${target}`;
  const config = JSON.stringify({ architecture, os: "linux", created, rootfs: { type: "layers", diff_ids: [] } });
  const { headers } = await fetch(`${url}/blobs/uploads/`, { method: "POST" });
  await fetch(`${headers.get("location")}&digest=${digestOf(config)}`, { method: "PUT", body: config });
  const type = mediaType("distribution.manifest.v2");
  const descriptor = { mediaType: mediaType("container.image.v1"), size: config.length, digest: digestOf(config) };
  const body = JSON.stringify({ schemaVersion: 2, mediaType: type, config: descriptor, layers: [] });
  const options = { method: "PUT", body, headers: { "content-type": type } };
  assert.equal((await fetch(`${url}/manifests/${digestOf(body)}`, options)).status, 201);
  return `${host}/kit/${target}@${digestOf(body)}`;
}

/** Returns a folder with what the publish job downloads. */
async function createDist(t: TestContext, version: string, created = "2026-01-01T00:00:00Z"): Promise<string> {
  const dist = folderFor(t);
  const write = (path: string, text = path) => {
    mkdirSync(dirname(join(dist, path)), { recursive: true });
    writeFileSync(join(dist, path), text);
  };
  for (const path of [
    "package/dist/kit/schema/concerns/default-images.js",
    "sdks/python/pyproject.toml",
    "sdks/go/go.mod",
    "docs/index.html",
  ]) {
    write(path);
  }
  write("package/package.json", JSON.stringify({ name: "quorumkit", version }));
  await run("tar", ["-czf", `quorumkit-${version}.tgz`, "package"], { cwd: dist });
  for (const architecture of ["amd64", "arm64"]) {
    const references: string[] = [];
    for (const target of ["node", "load-balancer"]) {
      write(`images-${architecture}/quorumkit-${target}.cdx.json`);
      references.push(await pushImage(target, architecture, created));
    }
    write(`images-${architecture}/images.txt`, references.join("\n"));
  }
  return dist;
}

function fetchList(target: string, version: string): Promise<Response> {
  const accept = mediaType("distribution.manifest.list.v2");
  return fetch(`http://${host}/v2/kit/${target}/manifests/${version}`, { headers: { accept } });
}

test("pushes one manifest list per image, and writes the assets with their checksums", async (t) => {
  const dist = await createDist(t, "1.0.0");
  const references = await assembleRelease(dist, "1.0.0", `${host}/kit`, "https://git.example/acme/kit");
  for (const [index, target] of ["node", "load-balancer"].entries()) {
    const text = await (await fetchList(target, "1.0.0")).text();
    assert.equal(references[index], `${host}/kit/${target}:1.0.0@${digestOf(text)}`);
    const { manifests } = JSON.parse(text) as { manifests: { platform: { architecture: string } }[] };
    assert.deepEqual(manifests.map(({ platform }) => platform.architecture).sort(), ["amd64", "arm64"]);
  }
  const cwd = join(dist, "release");
  const checked = (await run("sha256sum", ["--check", "SHA256SUMS"], { cwd })).trim().split("\n");
  assert.deepEqual([checked.length, readdirSync(cwd).length], [9, 10]);
  const read = (name: string) => readFileSync(join(cwd, name), "utf8");
  assert.equal(read("images.txt"), `${references.join("\n")}\n`);
  const readPacked = async (path: string): Promise<unknown> =>
    JSON.parse(await run("tar", ["-xOf", "quorumkit-1.0.0.tgz", `package/${path}`], { cwd }));
  assert.deepEqual(await readPacked("dist/kit/schema/concerns/released-images.json"), {
    node: references[0],
    loadBalancer: references[1],
  });
  assert.partialDeepStrictEqual(await readPacked("package.json"), {
    repository: { url: "git+https://git.example/acme/kit.git" },
  });
  assert.equal(read("quorumkit-node-1.0.0-arm64.cdx.json"), "images-arm64/quorumkit-node.cdx.json");
  assert.equal(await run("tar", ["-tf", "quorumkit-sdk-go-1.0.0.tar.gz"], { cwd }), "go/\ngo/go.mod\n");
});

test("a second run succeeds with the same images, and does not move the tag to different ones", async (t) => {
  const dist = await createDist(t, "2.0.0");
  const references = await assembleRelease(dist, "2.0.0", `${host}/kit`);
  assert.deepEqual(await assembleRelease(dist, "2.0.0", `${host}/kit`), references);
  const rebuilt = await createDist(t, "2.0.0", "2026-02-02T00:00:00Z");
  await assert.rejects(assembleRelease(rebuilt, "2.0.0", `${host}/kit`), /already exists with different images/);
  assert.equal(references[0]?.split("@")[1], digestOf(await (await fetchList("node", "2.0.0")).text()));
});

test("a wrong registry, a wrong architecture or a missing input publishes nothing", async (t) => {
  const dist = await createDist(t, "3.0.0");
  await assert.rejects(assembleRelease(dist, "3.0.0", `${host}/other`), /lists no image in \S+\/other\/node/);
  const read = (architecture: string) => readFileSync(join(dist, `images-${architecture}/images.txt`), "utf8");
  const mixed = [read("arm64").split("\n")[0], read("amd64").split("\n")[1]];
  writeFileSync(join(dist, "images-arm64/images.txt"), mixed.join("\n"));
  await assert.rejects(assembleRelease(dist, "3.0.0", `${host}/kit`), /load-balancer@\S+ is not an image for arm64/);
  rmSync(join(dist, "sdks/go"), { recursive: true });
  await assert.rejects(assembleRelease(dist, "3.0.0", `${host}/kit`), /lacks sdks\/go$/);
  assert.equal((await fetchList("node", "3.0.0")).status, 404);
  assert.ok(!existsSync(join(dist, "release")));
});
