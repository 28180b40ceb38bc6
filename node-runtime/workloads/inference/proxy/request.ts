/** A request for a model, and what it is relayed with. */
import type { Logger } from "pino";
import type { Quota, Quotas } from "../../../http/access/quotas.ts";
import type { InferenceMetrics, Operation } from "../metrics.ts";
import type { InferenceSettings } from "../settings.ts";
import type { BackendId, Fleet, Priority, Runner, Scheduler } from "../types.ts";
import type { BackendClient } from "./backend-client.ts";
import type { ApiStyle } from "./style.ts";
import type { Watch } from "./watch.ts";

export interface RelayParts {
  scheduler: Scheduler;
  fleet: Fleet;
  client: BackendClient;
  settings: () => InferenceSettings;
  metrics: InferenceMetrics;
  watch: Watch;
  quotas: Pick<Quotas, "hasLeft" | "spend" | "resetsAt">;
  log: Logger;
  /** Told how many requests a backend works on, as its node said with an answer. */
  onLoad: (backend: BackendId, load: number) => void;
}

/** A request for a model that has been found to be good. */
export interface ModelRequest extends Runner {
  style: ApiStyle;
  operation: Operation;
  path: string;
  stream: boolean;
  priority: Priority;
  prefix: string | undefined;
  body: Buffer | readonly Buffer[];
  /** Whether the gateway asks for `usage` in a stream, and the client didn't. */
  hidesUsage: boolean;
  /** Whether it only asks to take the model out of memory. */
  unloads: boolean;
  /** Whether vectors are wanted in base64. */
  base64: boolean;
  /** Of its text, without pictures. */
  textBytes: () => number;
  /** When the whole request was there, by `performance.now()`. */
  receivedAt: number;
  /** What its tokens count against. */
  quota: Quota | undefined;
  /** Which models its key may know of. */
  mayUse: (model: string) => boolean;
}
