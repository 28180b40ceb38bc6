/** Helpers that back up real nodes and restore them with the real CLI. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { BackupRepository } from "../../node-runtime/backup/repository/repository.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { createImage, testTimeline } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { embeddedSource } from "../../node-runtime/backup/writer/embedded-source.ts";
import { etcdSource } from "../../node-runtime/backup/writer/etcd-source.ts";
import type { BackupWriter, BackupRecord, StateImage } from "../../node-runtime/backup/types.ts";
import { main } from "../../node-runtime/cli/main.ts";
import { EtcdClient } from "../../node-runtime/store/etcd/client.ts";
import { type MemberSetup, nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { folderFor, temporaryFolder } from "../support/temporary.ts";
import { tryRun } from "../support/command.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";

export const password = "correct horse battery staple";

export interface CliResult {
  code: number;
  out: string;
  errors: string;
}

/** Runs the CLI in this process, with the same exit code and output as a separate process. */
export async function run(...words: readonly string[]): Promise<CliResult> {
  const out: string[] = [];
  const errors: string[] = [];
  const code = await main(words, {
    json: words.includes("--json"),
    out: (text) => out.push(text),
    err: (text) => errors.push(text),
    style: (_format, text) => text,
  });
  return { code, out: out.join("\n"), errors: errors.join("\n") };
}

/** Runs the CLI in a separate process. */
export async function runProcess(...words: readonly string[]): Promise<CliResult> {
  const { code, stdout, stderr } = await tryRun(nodeCommand, words, { env: nodeEnvironment() });
  return { code, out: stdout, errors: stderr };
}

/** A backup folder, its password file and the config section that references them. */
export interface BackupFolder {
  path: string;
  passwordFile: string;
  config: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  open(secret?: string): Promise<BackupRepository>;
}

export async function createBackupFolder(t: Pick<TestContext, "after">, cluster = "test"): Promise<BackupFolder> {
  const directory = folderFor(t);
  const path = join(directory, "backups");
  const passwordFile = join(directory, "password");
  await writeFile(passwordFile, `${password}\n`, { mode: 0o600 });
  return {
    path,
    passwordFile,
    config: { backup: { storage: { path, password_file: passwordFile } } },
    open: (secret = password) =>
      openRepository({
        storage: { type: "filesystem", path, encryption: true },
        defaults: { path, prefix: cluster },
        password: secret,
        create: true,
      }),
  };
}

export function createWriter(cluster = "test", system = "coordinator"): BackupWriter {
  return { ...testTimeline, cluster, system, nodeId: "node-1", version: "0.0.0-test", now: Date.now };
}

/** Backs up a running member of a multi-member cluster. */
export async function backUpMember(folder: BackupFolder, { engineUrl }: MemberSetup): Promise<BackupRecord> {
  const client = new EtcdClient({ endpoints: [engineUrl], timeoutMilliseconds: 5_000 });
  try {
    return await writeImage(folder, await etcdSource({ client, store: noStore, now: Date.now }).image());
  } finally {
    client.close();
  }
}

/** Backs up a running single node. */
export async function backUpSingleNode(folder: BackupFolder, dataDirectory: string): Promise<BackupRecord> {
  const file = join(dataDirectory, "store", "store.sqlite");
  return writeImage(folder, await embeddedSource({ file, store: noStore, now: Date.now }).image());
}

/** Backs up a synthetic state. */
export async function backUpMap(
  folder: BackupFolder,
  state: ReadonlyMap<string, string>,
  { revision = 100, at = new Date(), writer = createWriter() } = {},
): Promise<BackupRecord> {
  return writeImage(folder, createImage(state, revision, at), writer);
}

async function writeImage(folder: BackupFolder, image: StateImage, writer = createWriter()): Promise<BackupRecord> {
  const repository = await folder.open();
  try {
    return await repository.writeFull(image, writer);
  } finally {
    await image.close();
    await repository.close();
  }
}

const notWatched = (): never => {
  throw new Error("nothing is watched here");
};
const noStore = { watch: notWatched, revisions: notWatched };

/** Mounts a tmpfs until the test ends. `size` is in mount(8) notation. Requires root. */
export async function mountSmallDisk(t: Pick<TestContext, "after">, size: string): Promise<string> {
  const folder = temporaryFolder();
  await mountDisk(folder.path, size);
  t.after(async () => {
    await unmountDisk(folder.path);
    folder[Symbol.dispose]();
  });
  return folder.path;
}

/** Returns a digest of every file in a directory, except lock files, which even a read touches. */
export async function fingerprint(directory: string): Promise<Record<string, string>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  const files: Record<string, string> = {};
  for (const entry of entries) {
    if (!entry.isFile() || ["lock.sqlite", "holder.json"].includes(entry.name)) continue;
    const path = join(entry.parentPath, entry.name);
    files[path] = createHash("sha256")
      .update(await readFile(path))
      .digest("hex");
  }
  return files;
}

/** Runs `restore-data` and asserts that it succeeds. */
export async function expectRestore(...words: readonly string[]): Promise<Record<string, unknown>> {
  const { code, out, errors } = await run("restore-data", ...words, "--json");
  assert.equal(code, 0, errors);
  return JSON.parse(out) as Record<string, unknown>;
}
