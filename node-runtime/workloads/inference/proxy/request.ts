/** An inference request, and the dependencies for relaying it. */
import type { Logger } from "pino";
import type { Quota, Quotas } from "../../../http/access/quotas.ts";
import type { InferenceMetrics, Operation } from "../metrics.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Backend, BackendId, Fleet, Priority, Runner, Scheduler } from "../types.ts";
import type { UsageLedger } from "../usage/ledger.ts";
import type { BackendClient } from "./backend-client.ts";
import type { ApiStyle } from "./style.ts";
import type { TimeoutSweeper } from "./timeout-sweeper.ts";

export interface RelayDeps {
  scheduler: Scheduler;
  fleet: Fleet;
  client: BackendClient;
  settings: () => InferenceSettings;
  metrics: InferenceMetrics;
  watch: TimeoutSweeper;
  quotas: Pick<Quotas, "hasLeft" | "spend" | "resetsAt">;
  usage: Pick<UsageLedger, "record">;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** Called with a backend's in-flight request count, which its node reports with each response. */
  onLoad: (backend: BackendId, load: number) => void;
}

/** A validated inference request. */
export interface ModelRequest extends Runner {
  style: ApiStyle;
  operation: Operation;
  path: string;
  stream: boolean;
  priority: Priority;
  prefix: string | undefined;
  contentType: string;
  /** If the client named an alias: its models in order of preference, starting with `model`. */
  aliasModels: readonly string[] | undefined;
  /**
   * Returns the body to send to a backend.
   * @param aliasModel one of `aliasModels`; the first by default
   */
  bodyFor: (backend: Backend, aliasModel?: string) => Buffer | readonly Buffer[];
  /** Whether the gateway requested `usage` in the stream and the client did not. */
  hidesUsage: boolean;
  /** Whether it only unloads the model. */
  unloads: boolean;
  /** Whether the client requested base64 vectors. */
  base64: boolean;
  /** Size of its text, excluding images. */
  promptBytes: () => number;
  /** The most tokens that it can generate: 0 for embeddings, Infinity without a limit. */
  outputLimit: () => number;
  /** The number of completions that it asks for. */
  choices: number;
  /** When the request was fully received, from `performance.now()`. */
  receivedAt: number;
  /** The quota that its tokens are charged to. */
  quota: Quota | undefined;
  /** Filter for the models that its key may see. */
  mayUse: (model: string) => boolean;
}
