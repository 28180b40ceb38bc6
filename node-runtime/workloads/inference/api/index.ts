/** The APIs that clients of models know, Ollama's and OpenAI's, and the way in for other nodes. */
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

/** What the founder of the workload gives. */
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
  /** Bytes that an uploaded blob may have: storage.max_size. */
  largestBlobBytes: () => number;
  /** A place on one of this node's own backends; undefined where it is full, or there is none of that name. */
  enter: LiveFleet["enter"];
  /** Told how many requests a backend works on, as its node said with an answer. */
  onLoad: (backend: BackendId, load: number) => void;
  /** Before a model is deleted, so that no copy of it comes back. @throws the store's errors */
  forget: (model: string) => Promise<void>;
  /** After a model was pulled, created or copied under this name. @throws the store's errors */
  remember: (model: string) => Promise<void>;
}

/** What the routes work with. */
export interface ApiParts extends InferenceApiParts {
  relay: RelayParts;
}

/** Adds the routes. */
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
