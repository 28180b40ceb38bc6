/**
 * The files of datasets in a repository. Each file is one object, which later backups share while the file is unchanged.
 * A backup's record names a manifest that lists all of its files. Object names are random, so they reveal no content.
 */
import { createHash, randomBytes } from "node:crypto";
import { lstat, mkdir, open, readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import * as z from "zod";
import { forEachConcurrently } from "../../common/concurrently.ts";
import { ignoreMissing, syncDirectories } from "../../common/files.ts";
import { readBlocks } from "../../object-store/filesystem-store.ts";
import { BackupError } from "../errors.ts";
import type { BackupListing, BackupRecord, DatasetSnapshot, RestorePoint, StoredBlob } from "../types.ts";
import { corruptionError, Meter, readBlob, verifyStored, writeContent } from "./content.ts";
import { toBlocks, toJsonLines, toLines } from "./lines.ts";
import type { DatasetDirectories, RepositoryContext } from "./location.ts";
import { parseRecordId } from "./record.ts";

export const datasetFolder = "datasets";
/** A younger object may belong to a backup that is still being written. */
const graceMilliseconds = 86_400_000;

/** One line of a manifest. */
const manifestEntry = z.object({
  /** `<dataset>/<path in it>`. No segment starts with a dot, so the path cannot leave the dataset. */
  path: z.string().regex(/^[^./][^/]*(\/[^./][^/]*)+$/),
  /** Changes if the file is modified or replaced. */
  version: z.string(),
  bytes: z.int(),
  digest: z.string(),
  name: z.string(),
  sizeBytes: z.int(),
  storedDigest: z.string(),
  /** The size of the keyring when the object was encrypted. Default: 1. */
  keyCount: z.int().optional(),
});
type StoredFile = z.infer<typeof manifestEntry>;
type LocalFile = Pick<StoredFile, "path" | "version" | "bytes">;

interface SnapshotRequest {
  readonly timeline: string;
  /** Reads back the objects that are reused, and replaces those that are missing, corrupted or have a revoked key. */
  readonly verify: boolean;
  readonly now: () => number;
  /** Called for each file that is done. */
  readonly onFile: () => void;
}

export class DatasetWriter {
  readonly #source: RepositoryContext;
  readonly #local: DatasetDirectories;
  readonly #listBackups: () => Promise<BackupListing>;
  /** The latest stored version of each file, including those of failed backups, so that a retry can resume. */
  #files: Map<string, StoredFile> | undefined;
  #manifest: { digest: string; blob: StoredBlob } | undefined;
  #closed = false;

  constructor(source: RepositoryContext, local: DatasetDirectories, listBackups: () => Promise<BackupListing>) {
    this.#source = { ...source, spool: undefined };
    this.#local = local;
    this.#listBackups = listBackups;
  }

  /** Call it after the backup's revision was read: it then finds every file that was written before that revision. */
  async scan(): Promise<LocalFile[]> {
    const { managed } = this.#local;
    if (managed !== undefined) return (await managed.list()).map((file) => ({ ...file, version: "immutable" }));
    const found: LocalFile[] = [];
    for (const name of this.#local.names) await scanDirectory(this.#local.directory, name, found);
    return found;
  }

  /**
   * Stores the files that have changed, and then the manifest.
   * @throws BackupError, errors of the file system
   */
  async store(scanned: readonly LocalFile[], request: SnapshotRequest): Promise<DatasetSnapshot> {
    const known = (this.#files ??= await this.#readNewestManifest());
    // A concurrent backup may add newer files meanwhile, which must stay known.
    const deleted = new Set(known.keys());
    // The order is kept, so that an unchanged manifest can be reused.
    const results = Array.from<StoredFile | undefined>({ length: scanned.length });
    await forEachConcurrently(scanned.entries(), this.#source.objectStore.concurrency, async ([index, file]) => {
      if (this.#closed) throw new Error("the backup was cancelled");
      // The workload may delete a file while it is being backed up.
      const stored = await this.#storeFile(file, known.get(file.path), request).catch(ignoreMissing);
      request.onFile();
      if (stored === undefined) return;
      known.set(file.path, stored);
      deleted.delete(file.path);
      results[index] = manifestEntry.parse(stored);
    });
    for (const path of deleted) known.delete(path);
    const files = results.filter((file) => file !== undefined);
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    return { names: this.#local.names, bytes, manifest: await this.#storeManifest(files, request) };
  }

  /** The objects that the next backup may reuse. */
  get objectsInUse(): string[] {
    return [...(this.#files?.values() ?? []), ...(this.#manifest ? [this.#manifest.blob] : [])].map(({ name }) => name);
  }

  close(): void {
    this.#closed = true;
  }

  /** If the manifest is unreadable, all files are stored again. */
  async #readNewestManifest(): Promise<Map<string, StoredFile>> {
    const newest = (await this.#listBackups()).backups.at(-1);
    const files = await (newest && readManifest(this.#source, newest).catch(ignoreUnreadable));
    return new Map(files?.map((file) => [file.path, file]));
  }

  async #storeFile(
    file: LocalFile,
    previous: StoredFile | undefined,
    request: SnapshotRequest,
  ): Promise<StoredFile | undefined> {
    const path = join(this.#local.directory, file.path);
    // After a restore or a leader change, the same content has a different version.
    const isUnchanged =
      previous?.bytes === file.bytes &&
      (previous.version === file.version || previous.digest === (await digestFile(path)));
    if (isUnchanged && (!request.verify || (await this.#isReusable(previous)))) return { ...previous, ...file };
    const { managed } = this.#local;
    const content =
      managed === undefined ? readBlocks(path) : await managed.read(file).then((bytes) => bytes && [bytes]);
    if (content === undefined) return undefined;
    const meter = new Meter();
    const blob = await this.#upload(meter.pass(content), request);
    return { ...file, digest: meter.digest(), ...blob, keyCount: this.#source.keyring?.length };
  }

  async #storeManifest(files: readonly StoredFile[], request: SnapshotRequest): Promise<StoredBlob> {
    const hash = createHash("sha256");
    for (const line of toJsonLines(files)) hash.update(line);
    const digest = hash.digest("hex");
    if (this.#manifest?.digest === digest && !request.verify) return this.#manifest.blob;
    const blob = await this.#upload(toBlocks(toJsonLines(files)), request);
    this.#manifest = { digest, blob };
    return blob;
  }

  async #upload(blocks: AsyncGenerator<Uint8Array>, { timeline, now }: SnapshotRequest): Promise<StoredBlob> {
    const name = `${datasetFolder}/${datasetFolder}-${timeline}-${Math.round(now())}-${randomBytes(8).toString("hex")}`;
    const stored = await writeContent(this.#source, name, blocks);
    await verifyStored(this.#source, name, stored);
    return { name, ...stored };
  }

  async #isReusable(blob: StoredFile): Promise<boolean> {
    if ((blob.keyCount ?? 1) < (this.#source.keyring?.length ?? 1)) return false;
    return (await verifyStored(this.#source, blob.name, blob).then(() => true, ignoreUnreadable)) ?? false;
  }
}

/**
 * Writes and verifies the files of a restore point.
 * @param locate returns a new directory for each dataset
 * @throws BackupError backup-damaged, restore-mismatch; errors of the file system
 */
export async function restoreDatasets(
  source: RepositoryContext,
  { full, deltas }: RestorePoint,
  locate: (dataset: string) => string,
  signal?: AbortSignal,
): Promise<void> {
  const chain = [full, ...deltas];
  const names = chain.at(-1)?.datasets?.names ?? [];
  const directories = new Set(names.map(locate));
  for (const path of directories) await mkdir(path, { recursive: true });
  const files = new Map<string, { id: string; file: StoredFile }>();
  // The point may lie within the last backup, before the deletion of a file that only the previous manifest lists.
  for (const record of chain.slice(-2)) {
    for (const file of await readManifest(source, record)) files.set(file.path, { id: record.id, file });
  }
  await forEachConcurrently(files.values(), source.objectStore.concurrency, async ({ id, file }) => {
    const [dataset = "", ...segments] = file.path.split("/");
    if (!names.includes(dataset)) return;
    signal?.throwIfAborted();
    const path = join(locate(dataset), ...segments);
    await mkdir(dirname(path), { recursive: true });
    for (let parent = dirname(path); !directories.has(parent); parent = dirname(parent)) directories.add(parent);
    await using target = await open(path, "wx");
    for await (const block of readBlob(source, id, `its file ${file.path}`, file)) await target.writeFile(block);
    await target.sync();
    if ((await digestFile(path)) !== file.digest) {
      throw new BackupError("restore-mismatch", `the restored file ${path} differs from the one in backup ${id}`);
    }
  });
  await syncDirectories([...directories]);
}

/**
 * Removes the objects of these timelines that no backup at the location refers to. Removes nothing while a record is
 * unreadable, because its files are then unknown.
 * @throws BackupError, also if a manifest is unreadable
 */
export async function removeUnusedFiles(
  source: RepositoryContext,
  { backups, problems }: BackupListing,
  options: { timelines: readonly string[]; inUse: () => readonly string[]; now: number },
): Promise<void> {
  if (problems.some(({ id, code }) => code !== "backup-unfinished" && parseRecordId(id) !== undefined)) return;
  const unused = new Set<string>();
  for (const { name } of await source.objectStore.list(datasetFolder)) {
    const [, timeline = "", time] = /-([0-9a-f]{16})-(\d+)-[0-9a-f]{16}$/.exec(name) ?? [];
    if (options.timelines.includes(timeline) && options.now - Number(time) > graceMilliseconds) unused.add(name);
  }
  const manifests = new Map(
    backups.flatMap((record) => (record.datasets ? [[record.datasets.manifest.name, record]] : [])),
  );
  for (const [name, record] of manifests) {
    if (unused.size === 0) return;
    unused.delete(name);
    for (const file of await readManifest(source, record)) unused.delete(file.name);
  }
  for (const name of options.inUse()) unused.delete(name);
  await forEachConcurrently(unused, source.objectStore.concurrency, (name) => source.objectStore.remove(name));
}

/** @throws BackupError */
export async function readManifest(source: RepositoryContext, { id, datasets }: BackupRecord): Promise<StoredFile[]> {
  if (datasets === undefined) return [];
  const files: StoredFile[] = [];
  try {
    for await (const lines of toLines(readBlob(source, id, "its list of files", datasets.manifest))) {
      for (const line of lines) files.push(manifestEntry.parse(JSON.parse(line)));
    }
  } catch (error) {
    throw error instanceof BackupError ? error : corruptionError(id, "its list of files is invalid", error);
  }
  return files;
}

/** Omits temporary names, which start with a dot, and a volume's `lost+found`. A missing directory counts as empty. */
export async function listDatasetEntries(directory: string): Promise<string[]> {
  const names = (await readdir(directory).catch(ignoreMissing)) ?? [];
  return names.filter((name) => !name.startsWith(".") && name !== "lost+found").sort();
}

async function scanDirectory(root: string, directory: string, found: LocalFile[]): Promise<void> {
  for (const name of await listDatasetEntries(join(root, directory))) {
    const path = `${directory}/${name}`;
    const stats = await lstat(join(root, path), { bigint: true }).catch(ignoreMissing);
    if (stats === undefined) continue;
    if (stats.isDirectory()) await scanDirectory(root, path, found);
    else if (stats.isFile()) found.push({ path, version: `${stats.ino}-${stats.ctimeNs}`, bytes: Number(stats.size) });
    else throw new BackupError("backup-config", `${join(root, path)} cannot be backed up: it is not a regular file`);
  }
}

async function digestFile(path: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const block of readBlocks(path)) hash.update(block);
  return hash.digest("hex");
}

export function ignoreUnreadable(error: unknown): undefined {
  if (!(error instanceof BackupError && ["backup-damaged", "backup-archived"].includes(error.code))) throw error;
}
