/** The thread that owns the write connection, so that a slow fsync delays commits but never the API's event loop. */
import type { DatabaseSync } from "node:sqlite";
import { parentPort, workerData, type MessagePort } from "node:worker_threads";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { isCorruption } from "../../common/sqlite-errors.ts";
import { StoreError } from "../errors.ts";
import { BatchFailure, Executor } from "./executor.ts";
import type { FromWorker, ToWorker, WorkerFailure, WorkerSettings, WriteRequest } from "./write-thread.ts";
import { truncateWal, enableIncrementalVacuum, openForWriting } from "./schema.ts";
import { SpaceManager } from "./space.ts";

/** Number of uncheckpointed WAL pages that triggers a checkpoint: 16 MiB of 4 KiB pages. */
const checkpointPages = 4000;
const [sqliteMajor = 0, sqliteMinor = 0] = (process.versions["sqlite"] ?? "").split(".").map(Number);
/** SQLite before 3.51 (bundled with Node.js up to 24.13) treats NOOP as a real checkpoint. */
const supportsNoopCheckpoint = sqliteMajor > 3 || sqliteMinor >= 51;

function toWorkerFailure(error: unknown): WorkerFailure {
  const cause = error instanceof BatchFailure ? error.cause : error;
  const outcome = error instanceof BatchFailure ? error.outcome : "unknown";
  const message = getErrorMessage(cause);
  return { kind: "failed", outcome, message, corrupt: isCorruption(cause) };
}

class WriteThread {
  readonly #port: MessagePort;
  readonly #database: DatabaseSync;
  readonly #space: SpaceManager;
  readonly #executor: Executor;
  /** Set by a failure; nothing is written until a probe has succeeded. */
  #broken: WorkerFailure | null = null;

  constructor(port: MessagePort, database: DatabaseSync, settings: WorkerSettings) {
    this.#port = port;
    this.#database = database;
    // Fall back to SQLite's automatic checkpoint, which delays the commit that exceeds the threshold.
    if (!supportsNoopCheckpoint) database.exec(`PRAGMA wal_autocheckpoint = ${checkpointPages}`);
    this.#space = new SpaceManager(database, settings.historyLimit, settings.maximumBytes);
    this.#executor = new Executor(database, this.#space, settings.additions);
    if (!this.#executor.state.canShrink) this.#vacuum(settings.file);
    port.on("message", (message: ToWorker) => {
      this.#handle(message);
    });
    this.#send({ kind: "opened", state: this.#executor.opened });
  }

  /** Trims the history first, so that it is not copied. If the vacuum fails, the file still works and the next start retries. */
  #vacuum(file: string): void {
    try {
      while (this.#executor.state.needsCleanup) this.#executor.run([]);
      enableIncrementalVacuum(this.#database, file, this.#space.usedBytes);
    } catch {
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
    }
    this.#space.load();
  }

  #send(message: FromWorker): void {
    this.#port.postMessage(message);
  }

  #handle(message: ToWorker): void {
    switch (message.kind) {
      case "batch":
        this.#space.maximumBytes = message.maximumBytes;
        this.#commit(message.requests);
        return;
      case "probe":
        this.#probe();
        return;
      case "close":
        this.#database.close();
        this.#send({ kind: "closed" });
        this.#port.close();
    }
  }

  #commit(requests: string): void {
    if (this.#broken !== null) {
      this.#send({ ...this.#broken, outcome: "not-applied" });
      return;
    }
    const wasShrinking = this.#space.shrinking;
    try {
      const { responses, commitMilliseconds, changes } = this.#executor.run(JSON.parse(requests) as WriteRequest[]);
      const state = this.#executor.state;
      this.#send({ kind: "committed", responses: JSON.stringify(responses), state, commitMilliseconds, changes });
    } catch (error) {
      this.#broken = toWorkerFailure(error);
      this.#send(this.#broken);
      return;
    }
    this.#checkpoint(wasShrinking && !this.#space.shrinking);
  }

  #probe(): void {
    try {
      this.#executor.probe();
      this.#broken = null;
      this.#send({ kind: "opened", state: this.#executor.opened });
    } catch (error) {
      this.#broken = toWorkerFailure(error);
      this.#send(this.#broken);
    }
  }

  /** Checkpoints the WAL after the response has been sent. A failure loses nothing, because the data is still in the WAL. */
  #checkpoint(shrunk: boolean): void {
    try {
      if (shrunk) truncateWal(this.#database);
      if (!supportsNoopCheckpoint) return;
      const log = this.#database.prepare("PRAGMA wal_checkpoint(NOOP)").get();
      if (Number(log?.["log"]) - Number(log?.["checkpointed"]) < checkpointPages) return;
      this.#database.exec("PRAGMA wal_checkpoint(PASSIVE)");
    } catch (error) {
      this.#send({ kind: "checkpoint-failed", message: getErrorMessage(error) });
    }
  }
}

function start(port: MessagePort, settings: WorkerSettings): void {
  try {
    new WriteThread(port, openForWriting(settings.file, settings.quickCheckLimitBytes, settings.pragmas), settings);
  } catch (error) {
    const code = error instanceof StoreError ? error.code : isCorruption(error) ? "store_corrupt" : "store_unavailable";
    const message = getErrorMessage(error);
    port.postMessage({ kind: "refused", code, message } satisfies FromWorker);
    port.close();
  }
}

if (parentPort !== null) start(parentPort, workerData as WorkerSettings);
