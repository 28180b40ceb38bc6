/** The Ollama and OpenAI APIs for clients, and the forwarding routes for other nodes. */
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { Quotas } from "../../../http/access/quotas.ts";
import type { LiveFleet } from "../fleet/fleet.ts";
import type { InferenceMetrics } from "../metrics.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { RelayParts } from "../proxy/request.ts";
import { Watch } from "../proxy/watch.ts";
import type { InferenceSettings } from "../settings.ts";
import type { BackendId, Fleet, Scheduler } from "../types.ts";
import { forwardRoute, uploadRoute } from "./forward-route.ts";
import { ollamaRoutes, openAiRoutes } from "./routes.ts";

export interface InferenceApiParts {
  nodeId: string;
  scheduler: Scheduler;
  fleet: Fleet;
  settings: () => InferenceSettings;
  metrics: InferenceMetrics;
  quotas: Pick<Quotas, "hasLeft" | "spend" | "resetsAt">;
  client: BackendClient;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** Size limit for an uploaded blob: storage.max_size. */
  largestBlobBytes: () => number;
  /** Acquires a slot on a local backend. Returns undefined if the backend is full or unknown. */
  enter: LiveFleet["enter"];
  /** Called with a backend's in-flight request count, which its node reports with each response. */
  onLoad: (backend: BackendId, load: number) => void;
  /** Called before a model is deleted, so that no copy of it returns. @throws store errors */
  forget: (model: string) => Promise<void>;
  /** Called after a model was pulled, created or copied under this name. @throws store errors */
  remember: (model: string) => Promise<void>;
}

export interface ApiParts extends InferenceApiParts {
  relay: RelayParts;
}

export function registerInferenceApi(app: FastifyInstance, given: InferenceApiParts): void {
  const { client, fleet, settings, scheduler, metrics, quotas, log, onLoad } = given;
  const watch = new Watch();
  const relay = { scheduler, fleet, client, settings, metrics, watch, quotas, log, onLoad };
  const parts: ApiParts = { ...given, relay };
  app.addHook("onClose", (_app, done) => {
    watch.stop();
    done();
  });
  void app.register(ollamaRoutes(parts));
  void app.register((scope) => openAiRoutes(scope, parts));
  for (const addRoute of [forwardRoute, uploadRoute]) {
    void app.register((scope, _options, done) => {
      addRoute(scope, parts);
      done();
    });
  }
}
