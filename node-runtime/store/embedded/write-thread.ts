/** The thread that owns the write connection, and the messages that go to it and back. */
import { Worker } from "node:worker_threads";
import { workerUrl } from "../../common/worker-url.ts";
import { StoreCorruptError, StoreFormatError, StoreUnavailableError, type WriteOutcome } from "../errors.ts";
import type { LeaseId, TxnRequest, TxnResult } from "../store.ts";

// The messages between the store object (main thread) and the thread that owns the write connection.

/** One thing to be done inside a shared commit. */
export type WriteRequest =
  | { readonly kind: "txn"; readonly request: TxnRequest }
  | { readonly kind: "grant"; readonly ttlMilliseconds: number }
  | { readonly kind: "revoke"; readonly lease: LeaseId }
  | { readonly kind: "compact"; readonly revision: number }
  /** One step of what is left to do for the size of the file. */
  | { readonly kind: "tidy" };

export type WriteAnswer =
  | { readonly kind: "txn"; readonly result: TxnResult }
  | { readonly kind: "grant"; readonly lease: LeaseId }
  | { readonly kind: "revoke"; readonly revision: number }
  | { readonly kind: "compact" }
  | { readonly kind: "tidy" }
  | WriteRefusal;

/** The request broke a rule that only the data can tell; it changed nothing and the others of its batch stand. */
export type WriteRefusal =
  | { readonly kind: "full"; readonly maximumBytes: number }
  | { readonly kind: "lease-not-found"; readonly lease: LeaseId }
  | { readonly kind: "compacted"; readonly revision: number; readonly compactRevision: number }
  | { readonly kind: "in-future"; readonly revision: number; readonly currentRevision: number };

/** What the write thread knows of the store after a commit. */
export interface StoreState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
}

export interface SpaceState {
  /** Bytes of the database without history and empty pages. */
  readonly liveBytes: number;
  /** History is to be deleted, or empty pages are to be given back. */
  readonly untidy: boolean;
  /** False for a file of an earlier release that could not be written anew. */
  readonly canShrink: boolean;
}

export type CommittedState = StoreState & SpaceState;

/** What a commit has changed, for the watches. */
export interface Changes {
  /** Each changed key begins with one of these: up to its first slash, empty where it has none. */
  readonly roots: readonly string[];
  /** Its rows of the history, a line each, which saves reading them there; null where they are long. */
  readonly events: string | null;
}

/** What a full store refuses, by prefixes of keys. All else goes on: it is needed to get out again. */
export interface Additions {
  /** No key is made here. */
  readonly keys: readonly string[];
  /** No value gets longer here. */
  readonly values: readonly string[];
}

export interface OpenedState extends CommittedState {
  readonly leases: readonly { readonly lease: LeaseId; readonly ttlMilliseconds: number }[];
}

export interface WorkerSettings {
  readonly file: string;
  /** Check the whole file for damage if it is not larger than this; beyond it only the small tables. */
  readonly quickCheckLimitBytes: number;
  /** Revisions of history to keep, where they are small enough. */
  readonly historyLimit: number;
  /** The limit of the database, until a batch brings another. */
  readonly maximumBytes: number;
  readonly additions: Additions;
}

/** Requests and answers travel as JSON text: measured to be cheaper than the structured clone of many small objects. */
export type ToWorker =
  | { readonly kind: "batch"; readonly requests: string; readonly maximumBytes: number }
  | { readonly kind: "probe" }
  | { readonly kind: "close" };

export type FromWorker =
  | { readonly kind: "opened"; readonly state: OpenedState }
  | { readonly kind: "refused"; readonly code: string; readonly message: string }
  | {
      readonly kind: "committed";
      readonly answers: string;
      readonly state: CommittedState;
      readonly changes: Changes;
      /** Time of the COMMIT (write and fsync); null when nothing had to be written. */
      readonly commitMilliseconds: number | null;
    }
  | WorkerFailure
  | { readonly kind: "checkpoint-failed"; readonly message: string }
  | { readonly kind: "closed" };

/** A batch or probe failed as a whole. `corrupt`: the files are damaged, trying again is no use. */
export interface WorkerFailure {
  readonly kind: "failed";
  readonly outcome: WriteOutcome;
  readonly message: string;
  readonly corrupt: boolean;
}

const workerFile = workerUrl("./worker", import.meta.url);

interface WriteThreadEvents {
  message(message: FromWorker): void;
  /** The thread ended without being asked to; what was sent to it may or may not have been committed. */
  died(reason: string): void;
}

/** The write thread as the main thread sees it. */
export interface WriteThreadHandle {
  send(message: ToWorker): void;
  /** Lets the thread finish what it was sent, close the file and end. */
  close(): Promise<void>;
}

function refusal(code: string, message: string): Error {
  if (code === "store_corrupt") return new StoreCorruptError(message);
  if (code === "store_format") return new StoreFormatError(message);
  return new StoreUnavailableError(`cannot open the store: ${message}`, "not-applied");
}

/**
 * Starts the write thread; resolves once the file is open.
 * @throws StoreCorruptError, StoreFormatError, StoreUnavailableError
 */
export function startWriteThread(
  settings: WorkerSettings,
  events: WriteThreadEvents,
): Promise<{ thread: WriteThreadHandle; state: OpenedState }> {
  const worker = new Worker(workerFile, {
    workerData: settings,
    name: "store-write",
    // Its garbage is short-lived text of batches; the default of tens of megabytes would only make the process larger.
    resourceLimits: { maxYoungGenerationSizeMb: 4 },
  });
  let opened = false;
  let closing = false;
  const ended = new Promise<void>((resolve) => {
    worker.once("exit", () => {
      resolve();
    });
  });
  const thread: WriteThreadHandle = {
    send: (message) => {
      worker.postMessage(message);
    },
    close: () => {
      closing = true;
      worker.postMessage({ kind: "close" } satisfies ToWorker);
      return ended;
    },
  };
  return new Promise((resolve, reject) => {
    const fail = (reason: string): void => {
      if (!opened) reject(new StoreUnavailableError(`cannot open the store: ${reason}`, "not-applied"));
      else if (!closing) events.died(reason);
    };
    worker.on("message", (message: FromWorker) => {
      if (opened) {
        events.message(message);
      } else if (message.kind === "opened") {
        opened = true;
        resolve({ thread, state: message.state });
      } else if (message.kind === "refused") {
        reject(refusal(message.code, message.message));
      }
    });
    let reason: string | null = null;
    worker.once("error", (error: unknown) => {
      reason = error instanceof Error ? error.message : String(error);
    });
    worker.once("exit", () => {
      fail(reason ?? "the write thread ended");
    });
  });
}
