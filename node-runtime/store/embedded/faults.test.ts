import assert from "node:assert/strict";
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { open, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { DatabaseSync } from "node:sqlite";
import { describe, it } from "node:test";
import type { Worker } from "node:worker_threads";
import { put, rejectsWith, startWatch } from "../testing/contract/harness.ts";
import { StoreCorruptError, StoreFormatError, StoreLockedError, type StoreUnavailableError } from "../errors.ts";
import { openEmbeddedStore } from "./embedded-store.ts";
import { createMemoryDirectory } from "./testing/memory-directory.ts";

const writerFile = join(import.meta.dirname, "testing", "writer-process.ts");

type WriterReport = [kind: string, key: string, code: string, outcome: string, readable: boolean];

class Writer {
  readonly reports: WriterReport[] = [];
  readonly child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #waiting: { enough: (reports: readonly WriterReport[]) => boolean; resolve: () => void } | null = null;

  constructor(directory: string) {
    const child = spawn(process.execPath, [writerFile, directory], { stdio: ["ignore", "pipe", "inherit"] });
    this.child = child;
    this.#ended = once(createInterface({ input: child.stdout }).on("line", this.#hear), "close");
  }

  readonly #hear = (line: string): void => {
    this.reports.push(JSON.parse(line) as WriterReport);
    if (this.#waiting?.enough(this.reports) === true) this.#waiting.resolve();
  };

  count(kind: string): number {
    return this.reports.filter(([each]) => each === kind).length;
  }

  async until(enough: (reports: readonly WriterReport[]) => boolean): Promise<void> {
    if (enough(this.reports)) return;
    const heard = new Promise<void>((resolve) => {
      this.#waiting = { enough, resolve };
    });
    const ended = this.#ended.then(() => Promise.reject(new Error("the writer has ended")));
    await Promise.race([heard, ended]);
  }

  async kill(): Promise<void> {
    this.child.kill("SIGKILL");
    await this.#ended;
  }
}

function inDirectory(title: string, body: (directory: string) => Promise<void>): void {
  it(title, { timeout: 300_000 }, async () => {
    const directory = await createMemoryDirectory();
    try {
      await body(directory);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
}

async function withWriter(directory: string, body: (writer: Writer) => Promise<void>): Promise<void> {
  const writer = new Writer(directory);
  try {
    await writer.until(() => writer.count("opened") > 0);
    await body(writer);
  } finally {
    await writer.kill();
  }
}

async function assertAcknowledgedWritesPersist(directory: string, reports: readonly WriterReport[]): Promise<void> {
  const store = await openEmbeddedStore({ directory });
  try {
    const { entries } = await store.range({ prefix: "", keysOnly: true });
    const kept = new Set(entries.map(({ key }) => key));
    for (const [kind, key, , outcome] of reports) {
      if (kind === "acknowledged") assert.ok(kept.has(key), `lost the acknowledged ${key}`);
      if (outcome === "not-applied") assert.ok(!kept.has(key), `kept ${key}, reported as not applied`);
    }
    assert.equal((await store.status()).keys, kept.size);
  } finally {
    await store.close();
  }
}

/**
 * Creates a store with some data and closes it.
 * @returns the path of its file
 */
async function createStore(directory: string): Promise<string> {
  const store = await openEmbeddedStore({ directory });
  for (let index = 0; index < 50; index += 1) {
    await put(store, `k${index}`, "x".repeat(1000));
  }
  await store.close();
  return join(directory, "store.sqlite");
}

describe("embedded store under faults", () => {
  inDirectory("a clean close leaves one complete file and no log", async (directory) => {
    const file = await createStore(directory);
    assert.ok(!existsSync(`${file}-wal`));
  });

  inDirectory("kill -9 under load loses nothing acknowledged, and does not block the next open", async (directory) => {
    const reports: WriterReport[] = [];
    for (let round = 1; round <= 3; round += 1) {
      // Each round rewrites the keys of the earlier rounds and then adds more.
      await withWriter(directory, async (writer) => {
        await writer.until(() => writer.count("acknowledged") >= round * 200);
        await writer.kill();
        reports.push(...writer.reports);
      });
      await assertAcknowledgedWritesPersist(directory, reports);
    }
  });

  inDirectory("writes fail if the disk rejects them, reads continue, and writing recovers", async (directory) => {
    await withWriter(directory, async (writer) => {
      const limit = (bytes: string): void => {
        const { status, error } = spawnSync("prlimit", [
          `--pid=${String(writer.child.pid)}`,
          `--fsize=${bytes}:unlimited`,
        ]);
        assert.equal(status, 0, `prlimit failed (apt-get install util-linux): ${String(error)}`);
      };
      await writer.until(() => writer.count("acknowledged") >= 20);
      limit("1000000");
      await writer.until(() => writer.count("refused") >= 20);
      const refused = writer.reports.filter(([kind]) => kind === "refused");
      assert.ok(refused.every(([, , code, , readable]) => code === "store_unavailable" && readable));
      limit("unlimited");
      const before = writer.count("acknowledged");
      await writer.until(() => writer.count("acknowledged") >= before + 100);
      await writer.kill();
      await assertAcknowledgedWritesPersist(directory, writer.reports);
    });
  });

  inDirectory("rejects a directory that this or another process uses, and names the holder", async (directory) => {
    await withWriter(directory, async (writer) => {
      await assert.rejects(openEmbeddedStore({ directory }), (error: unknown) => {
        assert.ok(error instanceof StoreLockedError);
        assert.equal(error.holderProcessId, writer.child.pid);
        assert.match(error.message, new RegExp(`${directory} is in use by process ${String(writer.child.pid)}`));
        return true;
      });
    });
    const store = await openEmbeddedStore({ directory });
    await assert.rejects(openEmbeddedStore({ directory }), StoreLockedError);
    await assert.rejects(openEmbeddedStore({ directory }), StoreLockedError);
    await put(store, "a", "1");
    await store.close();
    await (await openEmbeddedStore({ directory })).close();
  });

  inDirectory("a write thread that dies leaves its writes unknown, and is replaced", async (directory) => {
    const threads: Worker[] = [];
    const remember = (thread: Worker): void => {
      threads.push(thread);
    };
    process.on("worker", remember);
    const health: boolean[] = [];
    const recovered = Promise.withResolvers<undefined>();
    const store = await openEmbeddedStore({
      directory,
      onHealthChange: (healthy) => {
        health.push(healthy);
        if (healthy) recovered.resolve(undefined);
      },
    });
    try {
      await put(store, "before", "1");
      const watch = await startWatch(store, { prefix: "" });
      const writes = Array.from({ length: 300 }, (_, index) => put(store, `during/${index}`, "1"));
      const settled = Promise.allSettled(writes);
      await writes[0];
      await threads[0]?.terminate();
      const outcomes = await settled;
      assert.ok(outcomes.some(({ status }) => status === "rejected"));
      await rejectsWith("store_unavailable", put(store, "refused", "1"));
      await recovered.promise;
      const { revision } = await put(store, "after", "1");
      for (const [index, outcome] of outcomes.entries()) {
        const kept = (await store.get(`during/${index}`)) !== null;
        if (outcome.status === "fulfilled") assert.ok(kept);
        else if ((outcome.reason as StoreUnavailableError).outcome === "not-applied") assert.ok(!kept);
      }
      const watched = await watch.readThrough(revision);
      assert.equal(watched.length, (await store.range({ prefix: "" })).entries.length - 1);
      await watch.close();
      assert.deepEqual(health, [false, true]);
      assert.equal((await store.status()).lastError?.code, "store_unavailable");
    } finally {
      process.off("worker", remember);
      await store.close();
    }
  });

  inDirectory("rejects corrupted files and leaves them unchanged", async (directory) => {
    const file = await createStore(directory);
    const handle = await open(file, "r+");
    const { size } = await stat(file);
    await handle.write(Buffer.alloc(size - 8192, 0x5a), 0, size - 8192, 8192);
    await handle.close();
    await assert.rejects(openEmbeddedStore({ directory }), StoreCorruptError);
    await writeFile(file, "this is not a database, but text that is long enough to have a header".repeat(100));
    await assert.rejects(openEmbeddedStore({ directory }), StoreCorruptError);
  });

  inDirectory("rejects a log without its database instead of deleting it", async (directory) => {
    const file = join(directory, "store.sqlite");
    await writeFile(`${file}-wal`, "the log of a file that somebody removed");
    await assert.rejects(openEmbeddedStore({ directory }), StoreCorruptError);
    assert.ok((await stat(`${file}-wal`)).size > 0);
  });

  inDirectory("rejects newer formats and foreign databases", async (directory) => {
    const file = await createStore(directory);
    const database = new DatabaseSync(file);
    database.exec("INSERT INTO schema_version VALUES (99, '')");
    await assert.rejects(openEmbeddedStore({ directory }), (error: unknown) => {
      assert.ok(error instanceof StoreFormatError);
      assert.match(error.message, /format 99, written by a newer version; this version supports formats up to 1/);
      return true;
    });
    database.exec("PRAGMA application_id = 1");
    database.close();
    await assert.rejects(openEmbeddedStore({ directory }), /not a quorumkit store/);
  });

  inDirectory("keeps the history at its limit", async (directory) => {
    const store = await openEmbeddedStore({ directory, historyLimit: 100 });
    const { revision } = await put(store, "a", "0");
    const watch = await startWatch(store, { key: "a" });
    const watched = watch.readThrough(revision + 1000);
    for (let value = 1; value <= 1000; value += 1) await put(store, "a", String(value));
    assert.equal((await watched).length, 1000);
    await watch.close();
    const { compactRevision } = await store.status();
    assert.ok(compactRevision > revision + 890 && compactRevision <= revision + 901, `compacted at ${compactRevision}`);
    await store.close();
    const database = new DatabaseSync(join(directory, "store.sqlite"), { readOnly: true });
    const rows = database.prepare("SELECT count(*) AS rows FROM history").get()?.["rows"];
    database.close();
    assert.ok(Number(rows) >= 100 && Number(rows) <= 110, `${String(rows)} revisions are left`);
  });
});
