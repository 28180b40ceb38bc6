/** The Ollama, OpenAI and Anthropic APIs for clients, and the forwarding routes for other nodes. */
import type { FastifyInstance } from "fastify";
import type { ClusterFleet } from "../fleet/fleet.ts";
import type { ChangeLocks } from "../models/change-locks.ts";
import type { ModelRecords } from "../models/records.ts";
import type { RelayDeps } from "../proxy/request.ts";
import { TimeoutSweeper } from "../proxy/timeout-sweeper.ts";
import { forwardRoute, uploadRoute } from "./forward-route.ts";
import { anthropicRoutes, ollamaRoutes, openAiRoutes } from "./routes.ts";

export interface InferenceApiDeps extends RelayDeps {
  nodeId: string;
  /** Looks for models that were added directly on a backend. Rate-limited, and never rejects. */
  refreshModels: () => Promise<void>;
  /** Size limit for an uploaded blob: storage.max_size. */
  maxBlobBytes: () => number;
  /** Acquires a slot on a local backend. Returns undefined if the backend is full or unknown. */
  acquireSlot: ClusterFleet["acquireSlot"];
  records: Pick<ModelRecords, "find" | "read" | "commit" | "onChange">;
  locks: Pick<ChangeLocks, "acquire">;
  /** Resolves when the state of the local backends has been written to the store. It may stay pending. */
  announce: () => Promise<void>;
}

export function registerInferenceApi(app: FastifyInstance, options: Omit<InferenceApiDeps, "sweeper">): void {
  const sweeper = new TimeoutSweeper();
  const deps: InferenceApiDeps = { ...options, sweeper };
  app.addHook("onClose", (_app, done) => {
    sweeper.stop();
    done();
  });
  void app.register((scope) => ollamaRoutes(scope, deps));
  void app.register((scope) => openAiRoutes(scope, deps));
  for (const addRoute of [anthropicRoutes, forwardRoute, uploadRoute]) {
    void app.register((scope, _options, done) => {
      addRoute(scope, deps);
      done();
    });
  }
}
