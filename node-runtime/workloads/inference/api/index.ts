/** The Ollama, OpenAI and Anthropic APIs for clients, and the forwarding routes for other nodes. */
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { Quotas } from "../../../http/access/quotas.ts";
import type { LiveFleet } from "../fleet/fleet.ts";
import type { InferenceMetrics } from "../metrics.ts";
import type { ChangeLocks } from "../models/change-locks.ts";
import type { ModelRecords } from "../models/records.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { RelayDeps } from "../proxy/request.ts";
import { TimeoutSweeper } from "../proxy/timeout-sweeper.ts";
import type { InferenceSettings } from "../settings.ts";
import type { BackendId, Fleet, Scheduler } from "../types.ts";
import { forwardRoute, uploadRoute } from "./forward-route.ts";
import { anthropicRoutes, ollamaRoutes, openAiRoutes } from "./routes.ts";

export interface InferenceApiOptions {
  nodeId: string;
  scheduler: Scheduler;
  fleet: Fleet;
  settings: () => InferenceSettings;
  metrics: InferenceMetrics;
  quotas: Pick<Quotas, "hasLeft" | "spend" | "resetsAt">;
  usage: RelayDeps["usage"];
  client: BackendClient;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** Looks for models that were added directly on a backend. Rate-limited, and never rejects. */
  refreshModels: () => Promise<void>;
  /** Size limit for an uploaded blob: storage.max_size. */
  maxBlobBytes: () => number;
  /** Acquires a slot on a local backend. Returns undefined if the backend is full or unknown. */
  acquireSlot: LiveFleet["acquireSlot"];
  /** Called with a backend's in-flight request count, which its node reports with each response. */
  onLoad: (backend: BackendId, load: number) => void;
  records: Pick<ModelRecords, "find" | "read" | "commit" | "onChange">;
  locks: Pick<ChangeLocks, "acquire">;
  /** Resolves when the state of the local backends has been written to the store. It may stay pending. */
  announce: () => Promise<void>;
}

export interface InferenceApiDeps extends InferenceApiOptions {
  relay: RelayDeps;
}

export function registerInferenceApi(app: FastifyInstance, options: InferenceApiOptions): void {
  const { client, fleet, settings, scheduler, metrics, quotas, usage, log, now, onLoad } = options;
  const watch = new TimeoutSweeper();
  const relay = { scheduler, fleet, client, settings, metrics, watch, quotas, usage, log, now, onLoad };
  const deps: InferenceApiDeps = { ...options, relay };
  app.addHook("onClose", (_app, done) => {
    watch.stop();
    done();
  });
  void app.register(ollamaRoutes(deps));
  void app.register((scope) => openAiRoutes(scope, deps));
  for (const addRoute of [anthropicRoutes, forwardRoute, uploadRoute]) {
    void app.register((scope, _options, done) => {
      addRoute(scope, deps);
      done();
    });
  }
}
