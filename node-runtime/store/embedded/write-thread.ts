/** Starts the thread that owns the write connection and defines its messages. */
import { Worker } from "node:worker_threads";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { workerUrl } from "../../common/worker-url.ts";
import { StoreCorruptError, StoreFormatError, StoreUnavailableError, type WriteOutcome } from "../errors.ts";
import type { LeaseId, TxnRequest, TxnResult } from "../store.ts";
import type { EmbeddedStoreOptions } from "./embedded-store.ts";
import type { Pragmas } from "./schema.ts";

/** One request within a group commit. */
export type WriteRequest =
  | { readonly kind: "txn"; readonly request: TxnRequest }
  | { readonly kind: "grant"; readonly ttlMilliseconds: number }
  | { readonly kind: "revoke"; readonly lease: LeaseId }
  | { readonly kind: "compact"; readonly revision: number }
  /** One step of the pending cleanup that reduces the file size. */
  | { readonly kind: "cleanup" };

export type WriteResponse =
  | { readonly kind: "txn"; readonly result: TxnResult }
  | { readonly kind: "grant"; readonly lease: LeaseId }
  | { readonly kind: "revoke"; readonly revision: number }
  | { readonly kind: "compact" }
  | { readonly kind: "cleanup" }
  | WriteRejection;

/** The request violated a rule that depends on the data. It changed nothing and does not affect the rest of its batch. */
export type WriteRejection =
  | { readonly kind: "full"; readonly maximumBytes: number }
  | { readonly kind: "lease-not-found"; readonly lease: LeaseId }
  | { readonly kind: "compacted"; readonly revision: number; readonly compactRevision: number }
  | { readonly kind: "in-future"; readonly revision: number; readonly currentRevision: number };

/** The store's state after a commit. */
export interface StoreState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
}

export interface SpaceState {
  /** Database size without history and free pages. */
  readonly liveBytes: number;
  /** Whether history must be trimmed or free pages released. */
  readonly needsCleanup: boolean;
  /** False for a file from an earlier release that could not be vacuumed. */
  readonly canShrink: boolean;
}

export type CommittedState = StoreState & SpaceState;

/** The changes of a commit, for the watches. */
export interface CommitChanges {
  /** The prefixes of the changed keys, up to the first slash (empty if a key has none). */
  readonly roots: readonly string[];
  /** The commit's history rows, one per line, which saves a read from the history. Null if they are too long. */
  readonly events: string | null;
}

export interface OpenedState extends CommittedState {
  readonly pragmas: Pragmas;
  readonly leases: readonly { readonly lease: LeaseId; readonly ttlMilliseconds: number }[];
}

/** `maximumBytes` is only the initial size limit. Each batch can change it. */
export type WorkerSettings = Required<
  Pick<EmbeddedStoreOptions, "pragmas" | "quickCheckLimitBytes" | "historyLimit" | "maximumBytes" | "additions">
> & { readonly file: string };

/** Requests and responses are sent as JSON text, which measured cheaper than a structured clone of many small objects. */
export type ToWorker =
  | { readonly kind: "batch"; readonly requests: string; readonly maximumBytes: number }
  | { readonly kind: "probe" }
  | { readonly kind: "close" };

export type FromWorker =
  | { readonly kind: "opened"; readonly state: OpenedState }
  | { readonly kind: "refused"; readonly code: string; readonly message: string }
  | {
      readonly kind: "committed";
      readonly responses: string;
      readonly state: CommittedState;
      readonly changes: CommitChanges;
      /** Duration of the COMMIT (write and fsync); null if nothing had to be written. */
      readonly commitMilliseconds: number | null;
    }
  | WorkerFailure
  | { readonly kind: "checkpoint-failed"; readonly message: string }
  | { readonly kind: "closed" };

/** A whole batch or probe failed. If `corrupt` is set, the files are corrupted and a retry is pointless. */
export interface WorkerFailure {
  readonly kind: "failed";
  readonly outcome: WriteOutcome;
  readonly message: string;
  readonly corrupt: boolean;
}

const workerFile = workerUrl("./worker", import.meta.url);

interface WriteThreadEvents {
  message(message: FromWorker): void;
  /** The thread exited unexpectedly. Requests sent to it may or may not have been committed. */
  died(reason: string): void;
}

export interface WriteThreadHandle {
  send(message: ToWorker): void;
  /** Waits for the thread to finish its pending work, close the file and exit. */
  close(): Promise<void>;
}

function toOpenError(code: string, message: string): Error {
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
    // The thread's garbage is short-lived batch text. The default of tens of megabytes would only waste memory.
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
        reject(toOpenError(message.code, message.message));
      }
    });
    let reason: string | null = null;
    worker.once("error", (error: unknown) => {
      reason = getErrorMessage(error);
    });
    worker.once("exit", () => {
      fail(reason ?? "the write thread exited");
    });
  });
}
