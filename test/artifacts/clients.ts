/** Runs registry clients with their own credential files, and creates content for them. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { gzipSync } from "node:zlib";
import { run } from "../support/command.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureOras } from "../support/toolchain.ts";

export const manifestType = "application/vnd.oci.image.manifest.v1+json";

export interface Client {
  /** Its working directory and home. */
  folder: string;
  /** Rejects with the output if the command fails. */
  run: (...args: string[]) => Promise<string>;
}

/** Creates a client that is not logged in. `options` follow the arguments of each command. */
export function createClient(t: TestContext, command: string, options: readonly string[] = []): Client {
  const folder = folderFor(t);
  const env = { PATH: process.env["PATH"], HOME: folder, REGISTRY_AUTH_FILE: join(folder, "auth.json") };
  return { folder, run: (...args) => run(command, [...args, ...options], { cwd: folder, env }) };
}

export async function createOras(t: TestContext): Promise<Client> {
  return createClient(t, await ensureOras(), ["--plain-http"]);
}

export function digestOf(content: Uint8Array | string): string {
  return `sha256:${createHash("sha256").update(content).digest("hex")}`;
}

/** Writes random bytes to a file in the client's folder, and returns their digest. */
export async function writeRandomFile({ folder }: Client, name: string, size: number): Promise<string> {
  const content = randomBytes(size);
  await writeFile(join(folder, name), content);
  return digestOf(content);
}

export async function assertFileDigest({ folder }: Client, name: string, digest: string): Promise<void> {
  assert.equal(digestOf(await readFile(join(folder, name))), digest, name);
}

/** Writes `layer.tar`, which is larger than one block, and returns it. */
export async function writeLayer(client: Client): Promise<Buffer> {
  await writeRandomFile(client, "data", 5 * 2 ** 20);
  await run("tar", ["--create", "--file", "layer.tar", "data"], { cwd: client.folder });
  return readFile(join(client.folder, "layer.tar"));
}

/** Writes the OCI layout `image` with a two-platform image tagged `v1`, and returns the digest of its index. */
export async function writeImageLayout(client: Client): Promise<string> {
  const layout = join(client.folder, "image");
  await mkdir(join(layout, "blobs", "sha256"), { recursive: true });
  const add = async (type: string, content: object): Promise<{ mediaType: string; digest: string; size: number }> => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const digest = digestOf(bytes);
    await writeFile(join(layout, "blobs", ...digest.split(":")), bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest, size: bytes.length };
  };
  const manifests: object[] = [];
  for (const architecture of ["amd64", "arm64"]) {
    const platform = { os: "linux", architecture };
    const tar = await writeLayer(client);
    const config = await add("config.v1+json", { ...platform, rootfs: { type: "layers", diff_ids: [digestOf(tar)] } });
    const layers = [await add("layer.v1.tar+gzip", gzipSync(tar))];
    const manifest = await add("manifest.v1+json", { schemaVersion: 2, mediaType: manifestType, config, layers });
    manifests.push({ ...manifest, platform });
  }
  const mediaType = "application/vnd.oci.image.index.v1+json";
  const index = await add("index.v1+json", { schemaVersion: 2, mediaType, manifests });
  const tagged = { ...index, annotations: { "org.opencontainers.image.ref.name": "v1" } };
  await writeFile(join(layout, "index.json"), JSON.stringify({ schemaVersion: 2, manifests: [tagged] }));
  await writeFile(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  return index.digest;
}
