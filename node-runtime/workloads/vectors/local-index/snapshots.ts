/**
 * Saves graphs, so that a restart does not have to build them again. usearch neither syncs nor verifies its files, and may
 * crash on a corrupted one, so the database records each file's SHA-256.
 */
import { createHash, randomUUID } from "node:crypto";
import { open, readdir, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { formatSize } from "../../../common/format-size.ts";
import type { Collection } from "../types.ts";
import type { IndexDatabase } from "./database.ts";
import { Graph, type SavedGraph } from "./graph.ts";
import type { GraphShape } from "./protocol.ts";

interface SnapshotHeader {
  file: string;
  sha256: string;
  shape: GraphShape;
  memoryBytes: number;
}

const extension = ".usearch";

export class Snapshots {
  readonly #database: IndexDatabase;
  readonly #directory: string;

  constructor(database: IndexDatabase, directory: string) {
    this.#database = database;
    this.#directory = directory;
  }

  /**
   * Returns undefined if there is no snapshot.
   * @throws if it is corrupted, or needs more than `freeMemory`
   */
  async load(number: number, collection: Collection, freeMemory: number): Promise<Graph | undefined> {
    const sql = "SELECT watermark, header, state FROM snapshots WHERE collection = ?";
    const row = this.#database.get<[number, string, string]>(sql, number);
    if (row === undefined) return undefined;
    const { file, sha256, shape, memoryBytes } = JSON.parse(row[1]) as SnapshotHeader;
    if (memoryBytes > freeMemory)
      throw new Error(`it needs ${formatSize(memoryBytes)}, more than the memory limit allows`);
    const path = join(this.#directory, file);
    if ((await syncAndHash(path, shape)) !== sha256) throw new Error(`the checksum of ${file} does not match`);
    const graph = new Graph(collection, shape);
    graph.load(path, JSON.parse(row[2]) as SavedGraph);
    graph.watermark = row[0];
    for (const key of this.#database.column<number>("SELECT key FROM removed WHERE collection = ?", number)) {
      graph.remove(key);
    }
    return graph;
  }

  /** The previous snapshot stays valid until the new one is recorded. The caller must hold the index's mutex. */
  async save(number: number, graph: Graph): Promise<void> {
    const { shape, memoryBytes, watermark } = graph;
    const { bavail, bsize } = await statfs(this.#directory);
    // A snapshot is only an optimization, and must not take the space that the store needs.
    if (bavail * bsize < 2 * memoryBytes) throw new Error(`less than ${formatSize(2 * memoryBytes)} of disk is free`);
    const file = randomUUID() + extension;
    try {
      const state = JSON.stringify(graph.save(join(this.#directory, file)));
      const sha256 = await syncAndHash(join(this.#directory, file), shape);
      const header = JSON.stringify({ file, sha256, shape, memoryBytes } satisfies SnapshotHeader);
      await this.#database.transaction(() => {
        this.forget(number);
        this.#database.run("INSERT INTO snapshots VALUES (?, ?, ?, ?)", number, watermark, header, state);
      });
    } finally {
      await this.removeUnusedFiles();
    }
  }

  forget(number: number): void {
    this.#database.run("DELETE FROM snapshots WHERE collection = ?", number);
    this.#database.run("DELETE FROM removed WHERE collection = ?", number);
  }

  async removeUnusedFiles(): Promise<void> {
    const used = new Set(this.#database.column<string>("SELECT header ->> 'file' FROM snapshots"));
    for (const file of await readdir(this.#directory)) {
      if (file.endsWith(extension) && !used.has(file)) await rm(join(this.#directory, file));
    }
  }
}

async function syncAndHash(path: string, shape: GraphShape): Promise<string> {
  await using file = await open(path, "r+");
  await file.sync();
  const digest = createHash("sha256");
  // After a rollback, an earlier release must reject this graph, because it would not rescore its results.
  if (shape.bfloat16) digest.update("bfloat16");
  const buffer = Buffer.allocUnsafe(256 * 1024);
  for (;;) {
    const { bytesRead } = await file.read(buffer);
    if (bytesRead === 0) return digest.digest("hex");
    digest.update(buffer.subarray(0, bytesRead));
  }
}
