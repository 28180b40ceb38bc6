/** The APIs that clients of models know, Ollama's and OpenAI's, and the way in for other nodes. */
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { Quotas } from "../../../http/access/quotas.ts";
import type { PeerWays } from "../../workload.ts";
import type { LiveFleet } from "../fleet/fleet.ts";
import type { InferenceMetrics } from "../metrics.ts";
import { BackendClient, Pools } from "../proxy/backend-client.ts";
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
  /** Undefined for a node without a join token. */
  peers: PeerWays | undefined;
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
  client: BackendClient;
  relay: RelayParts;
}

/** The API, and what it holds. */
export interface InferenceApi {
  /** Sends requests to backends, for other parts of the workload. */
  readonly client: BackendClient;
  /** Ends every connection to backends. */
  stop: () => Promise<void>;
}

/** Adds the routes. Connections to backends that are no longer in the fleet are let go of. */
export function registerInferenceApi(app: FastifyInstance, given: InferenceApiParts): InferenceApi {
  const { peers, fleet, settings, scheduler, metrics, quotas, log, onLoad } = given;
  const pools = new Pools(peers?.tls);
  const client = new BackendClient(pools, peers);
  const watch = new Watch();
  const relay = { scheduler, fleet, client, settings, metrics, watch, quotas, log, onLoad };
  const parts: ApiParts = { ...given, client, relay };
  const forget = fleet.onChange(() => {
    pools.retain(new Set(fleet.list().flatMap(({ url, nodeUrl }) => [url, nodeUrl])));
  });
  void app.register(ollamaRoutes(parts));
  void app.register((scope) => openAiRoutes(scope, parts));
  for (const addRoute of [forwardRoute, uploadRoute]) {
    void app.register((scope, _options, done) => {
      addRoute(scope, parts);
      done();
    });
  }
  return {
    client,
    stop: async () => {
      forget();
      watch.stop();
      await pools.close();
    },
  };
}
