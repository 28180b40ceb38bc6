/** An inference request, and the dependencies for relaying it. */
import type { Quota } from "../../../http/access/quotas.ts";
import type { InferenceMetrics, Operation } from "../metrics.ts";
import type { Backend, BackendId, InferenceContext, Priority, Runner, Scheduler } from "../types.ts";
import type { UsageLedger } from "../usage/ledger.ts";
import type { ApiStyle } from "./style.ts";
import type { TimeoutSweeper } from "./timeout-sweeper.ts";

export interface RelayDeps extends Pick<InferenceContext, "fleet" | "client" | "settings" | "quotas" | "log" | "now"> {
  scheduler: Scheduler;
  metrics: InferenceMetrics;
  sweeper: TimeoutSweeper;
  usage: Pick<UsageLedger, "record">;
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
  /** Releases the memory of the body, once no backend can still be reading it. */
  recycleBody: () => void;
  /** Whether the gateway requests `usage` in the stream of a backend and the client did not. */
  hidesUsage: (backend: Backend) => boolean;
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
