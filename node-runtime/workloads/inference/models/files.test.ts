/** Tests model files during transfers, on a real disk. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdir, readdir, readFile, readlink, rm, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { cleanUpTransfers, writeTransferMarker } from "./copy-by-blocks.ts";
import { blobFile, parseLayers, manifestDigest, manifestFile, installBlob, installManifest } from "./files.ts";
import { BlockOffers } from "./offers.ts";

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** Creates a manifest with two blobs, and the blobs as blocks. */
async function prepare(t: TestContext) {
  const directory = await temporaryDirectory(t);
  const blocksDirectory = join(directory, "blocks");
  const modelsDirectory = join(directory, "models");
  await mkdir(blocksDirectory);
  const texts = ["config", "weights"];
  for (const text of texts) await writeFile(join(blocksDirectory, sha256(text)), text);
  const [config, weights] = texts.map((text) => ({ digest: `sha256:${sha256(text)}`, size: text.length }));
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, config, layers: [weights] }));
  const file = {
    model: "tiny:latest",
    bytes,
    modifiedAt: new Date("2026-01-02T03:04:05Z"),
    layers: parseLayers(bytes),
  };
  return { blocksDirectory, modelsDirectory, file };
}

test("installs a model with its original modification time", async (t) => {
  const { blocksDirectory, modelsDirectory, file } = await prepare(t);
  for (const { digest } of file.layers) await installBlob(modelsDirectory, digest, join(blocksDirectory, digest));
  await installManifest(modelsDirectory, file);
  const path = manifestFile(modelsDirectory, "tiny:latest");
  assert.deepEqual([await readFile(path), (await stat(path)).mtime], [file.bytes, file.modifiedAt]);
  assert.equal(await readFile(blobFile(modelsDirectory, sha256("weights")), "utf8"), "weights");
  assert.deepEqual(await readdir(blocksDirectory), []);
  assert.deepEqual((await readdir(modelsDirectory)).sort(), ["blobs", "manifests"]);
});

test("installs a model that other users can read, whatever the umask", async (t) => {
  const previous = process.umask(0o077);
  t.after(() => process.umask(previous));
  const { blocksDirectory, modelsDirectory, file } = await prepare(t);
  for (const { digest } of file.layers) await installBlob(modelsDirectory, digest, join(blocksDirectory, digest));
  await installManifest(modelsDirectory, file);
  for (const name of await readdir(modelsDirectory, { recursive: true })) {
    const entry = await stat(join(modelsDirectory, name));
    assert.equal(entry.mode & 0o777, entry.isDirectory() ? 0o755 : 0o644, name);
  }
});

test("writes no manifest if a blob is missing", async (t) => {
  const { blocksDirectory, modelsDirectory, file } = await prepare(t);
  await installBlob(modelsDirectory, sha256("config"), join(blocksDirectory, sha256("config")));
  await assert.rejects(installManifest(modelsDirectory, file), new RegExp(sha256("weights")));
  await assert.rejects(stat(manifestFile(modelsDirectory, "tiny:latest")), { code: "ENOENT" });
});

test("offers blobs as symlinks, which are pruned when the blobs are removed", async (t) => {
  const { blocksDirectory, modelsDirectory, file } = await prepare(t);
  for (const { digest } of file.layers) await installBlob(modelsDirectory, digest, join(blocksDirectory, digest));
  await installManifest(modelsDirectory, file);
  const own = [{ id: "node-1/local", name: "local", url: "http://127.0.0.1:1", modelsDirectory }];
  const offers = new BlockOffers({ localBackends: () => own, blocksDirectory });
  const digest = manifestDigest(file.bytes);
  assert.deepEqual(await offers.offer("tiny", digest), {
    model: "tiny:latest",
    digest,
    modified_at: "2026-01-02T03:04:05.000Z",
    manifest: file.bytes.toString("utf8"),
  });
  const weights = sha256("weights");
  assert.equal(await readlink(join(blocksDirectory, weights)), blobFile(modelsDirectory, weights));
  assert.equal(await offers.offer("tiny", "e".repeat(64)), undefined);
  assert.equal(await offers.offer("other"), undefined);
  await rm(blobFile(modelsDirectory, weights));
  await offers.prune();
  assert.deepEqual(await readdir(blocksDirectory), [sha256("config")]);
});

test("removes the leftovers of a transfer once the model is no longer wanted", async (t) => {
  const { blocksDirectory } = await prepare(t);
  const config = sha256("config");
  const weights = sha256("weights");
  const linked = "f".repeat(64);
  await writeFile(join(blocksDirectory, `${linked}.partial`), "half");
  await symlink("/somewhere", join(blocksDirectory, linked));
  await writeTransferMarker(blocksDirectory, "1".repeat(64), [weights, linked]);
  assert.equal(await cleanUpTransfers(blocksDirectory, () => true), 0);
  assert.equal(await cleanUpTransfers(blocksDirectory, () => false), 1);
  assert.deepEqual((await readdir(blocksDirectory)).sort(), [config, linked].sort());
  assert.equal(await cleanUpTransfers(join(blocksDirectory, "nowhere"), () => false), 0);
});

const config = "c".repeat(64);
const weights = "d".repeat(64);

test("derives the manifest path from the model name", () => {
  const paths = {
    tiny: "/m/manifests/registry.ollama.ai/library/tiny/latest",
    "owner/model:1b": "/m/manifests/registry.ollama.ai/owner/model/1b",
    "hf.co/owner/Model-GGUF:Q4_K_M": "/m/manifests/hf.co/owner/Model-GGUF/Q4_K_M",
  };
  for (const [name, path] of Object.entries(paths)) assert.equal(manifestFile("/m", name), path);
});

test("rejects names that would escape the directory", () => {
  for (const name of ["../../etc/passwd", "..", "a/../b", "_../a/b", "a..b/../c", "/etc/passwd", "a:..", ""]) {
    assert.throws(() => manifestFile("/m", name), { name: "ManifestError" }, name);
  }
});

test("lists each blob of a manifest once", () => {
  const text = (digest: string, size: number) => ({ digest: `sha256:${digest}`, size, mediaType: "x" });
  const manifest = { config: text(config, 1), layers: [text(weights, 2), text(weights, 2)] };
  assert.deepEqual(parseLayers(Buffer.from(JSON.stringify(manifest))), [
    { digest: config, sizeBytes: 1 },
    { digest: weights, sizeBytes: 2 },
  ]);
});

test("reports what is wrong with an invalid manifest", () => {
  assert.throws(() => parseLayers(Buffer.from("no")), /not valid JSON/);
  const wrong = { config: { digest: "sha256:../../x", size: 1 }, layers: [] };
  assert.throws(() => parseLayers(Buffer.from(JSON.stringify(wrong))), /config\.digest/);
});
