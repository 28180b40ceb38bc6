/** Sets up the tracing of a node. */
import { engineOfNode } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { StartPhase } from "../common/phases.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { Store } from "../store/store.ts";
import type { ExportOptions } from "./exporter.ts";
import { traceRequests } from "./requests.ts";
import { tracedStore } from "./store.ts";
import { Tracer } from "./tracer.ts";

export interface NodeTracing {
  traceRequests: (app: FastifyInstance) => void;
  traceStore: (store: Store) => Store;
  /** Exports the remaining spans when the node stops. */
  phase: StartPhase;
}

export function createNodeTracing(
  live: LiveConfig,
  log: Logger,
  version: string,
  count: ExportOptions["count"],
): NodeTracing {
  const config = live.current;
  const { tracing } = config.monitoring;
  const tracer = new Tracer({
    service: { name: config.cluster.name, instance: config.node.id, version },
    collector: tracing,
    log,
    count,
  });
  tracer.setSampleRate(tracing.sampleRate);
  live.subscribe((changed) => {
    tracer.setSampleRate(changed.monitoring.tracing.sampleRate);
  });
  return {
    traceRequests: (app) => {
      traceRequests(app, tracer, tracing.trustClientContext ?? true);
    },
    traceStore: (store) => tracedStore(store, engineOfNode(config) === "etcd" ? "etcd" : "sqlite"),
    phase: {
      name: "tracing",
      startLimitMilliseconds: 1_000,
      stopLimitMilliseconds: 5_000,
      start: () => Promise.resolve(),
      stop: () => tracer.close(),
    },
  };
}
