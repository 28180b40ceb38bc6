/** An encrypted repository that backs up the dataset `blobs` of a fake workload. */
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import type { TestContext } from "node:test";
import { folderFor } from "../../../../test/support/temporary.ts";
import { FilesystemObjectStore } from "../../../object-store/filesystem-store.ts";
import type { BackupRecord, BackupWriter } from "../../types.ts";
import { createCipher, generateKey } from "../cipher.ts";
import { backupStoreOwner } from "../location.ts";
import { BackupRepository } from "../repository.ts";
import { createDelta, createImage, testWriter } from "./fixtures.ts";

export async function writeFiles(directory: string, files: Record<string, string>): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), content);
  }
}

/** Returns all files under a directory, keyed by relative path. */
export async function readFiles(directory: string): Promise<Record<string, string>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const read = async (path: string): Promise<[string, string]> => [
    relative(directory, path),
    await readFile(path, "latin1"),
  ];
  return Object.fromEntries(await Promise.all(paths.map(read)));
}

export class DatasetFixture {
  /** The data directory that is backed up. */
  readonly data: string;
  readonly location: string;
  repository: BackupRepository;
  writer: BackupWriter = testWriter;
  readonly #cipher = createCipher(generateKey());
  #revision = 10;

  constructor(t: TestContext) {
    this.data = folderFor(t);
    this.location = folderFor(t);
    this.repository = this.open();
  }

  /** Opens the same location, as a restarted node does. */
  open(names: readonly string[] = ["blobs"]): BackupRepository {
    const objectStore = new FilesystemObjectStore(backupStoreOwner, this.location);
    return new BackupRepository({ objectStore, cipher: this.#cipher }, Date.now, { directory: this.data, names });
  }

  backUpFully(): Promise<BackupRecord> {
    this.#revision += 1;
    return this.repository.writeFull(createImage(new Map([["kv/a", "1"]]), this.#revision, new Date()), this.writer);
  }

  /** Covers two revisions. */
  backUpIncrementally(): Promise<BackupRecord> {
    const delta = createDelta(this.#revision + 1, new Date(Date.now() - 2_000), [[["kv/a", "2"]], [["kv/a", "3"]]]);
    this.#revision += 2;
    return this.repository.writeDelta(delta, this.writer);
  }

  /** Returns the paths of the stored file objects, excluding the manifests of these backups. */
  async objects(...backups: readonly BackupRecord[]): Promise<string[]> {
    const names = (await readdir(join(this.location, "datasets"))).map((name) => `datasets/${name}`);
    const manifests = backups.map(({ datasets }) => datasets?.manifest.name);
    return names.filter((name) => !manifests.includes(name)).map((name) => join(this.location, name));
  }
}
