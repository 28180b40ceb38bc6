/** The `inference` workload of system ollamamax, which routes each model request to the best backend. */
import { p2pRuns, parseSize, inferenceMetrics } from "@quorumkit/schema";
import { localBackend } from "@quorumkit/schema/internal/workloads.ts";
import type { FastifyInstance } from "fastify";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { registerInferenceApi } from "./api/index.ts";
import { describeCrash } from "./fleet/crash-report.ts";
import { ModelDiscovery } from "./fleet/discovery.ts";
import { jsonFetcher } from "./fleet/health-checks.ts";
import { GpuHistory } from "./fleet/gpu.ts";
import { ClusterFleet } from "./fleet/fleet.ts";
import { checkInference, describeInference } from "./health.ts";
import { InferenceMetrics } from "./metrics.ts";
import { createModelManager } from "./models/index.ts";
import { ModelRecords } from "./models/records.ts";
import { pingBackend } from "./proxy/attempt.ts";
import { BackendClient } from "./proxy/backend-client.ts";
import { RequestStats } from "./stats.ts";
import { inferenceRoutes } from "./routes.ts";
import { RequestScheduler } from "./scheduling/scheduler.ts";
import { inferenceSettings, getNodeUrl } from "./settings.ts";
import { UsageLedger } from "./usage/ledger.ts";
import { usageRoute } from "./usage/route.ts";

export function createInferenceWorkload(node: WorkloadContext): Workload {
  const { nodeId, config, metrics, log, peers, now, engine: modelServer } = node;
  const dataDirectory = config().storage.dataDir;
  const settings = liveSettings(config, inferenceSettings);
  const client = new BackendClient(peers, (url) => settings().backendKeys.get(url), config().network);
  const gpuHistory = new GpuHistory(dataDirectory, log);
  const records = new ModelRecords(node);
  const fleet = new ClusterFleet({
    ...node,
    gpuHistory,
    settings,
    records,
    nodeUrl: () => getNodeUrl(config()),
    describeCrash: (name) => (name === localBackend ? describeCrash(modelServer?.lastCrash) : undefined),
    fetchJson: jsonFetcher(client),
    probeThroughNode: (backend, signal) => pingBackend(client, backend, signal),
  });
  fleet.onChange(() => {
    client.retain(fleet.list());
  });
  const context = { ...node, settings, client, records, fleet };
  const discovery = new ModelDiscovery(context);
  const scheduler = new RequestScheduler(context);
  const stats = new RequestStats(now);
  const requests = new InferenceMetrics(metrics, () => settings().genAiMetrics, stats);
  const p2pEnabled = (): boolean => peers !== undefined && p2pRuns(config());
  const models = createModelManager({ ...context, dataDirectory, p2pEnabled });
  const usage = new UsageLedger(context);
  const components = { ...context, scheduler, stats, models, usage };
  const restarts = metrics.counter(inferenceMetrics.modelServerRestarts);
  restarts.inc(0);
  modelServer?.subscribe(({ phase }, previous) => {
    if (phase === "starting" && previous.phase === "backing-off") restarts.inc();
    if (phase === "running") void fleet.refresh(localBackend);
  });
  let unsubscribe: (() => void) | undefined;
  return {
    name: "inference",
    start: async () => {
      await gpuHistory.load();
      records.start();
      await fleet.start();
      models.start();
      usage.start();
      unsubscribe = context.onConfig(models.wake);
    },
    stop: async () => {
      unsubscribe?.();
      scheduler.stop();
      await models.stop();
      await Promise.all([fleet.stop(), usage.stop()]);
      await gpuHistory.flush();
      await client.close();
    },
    routes: (app: FastifyInstance) => {
      inferenceRoutes(app, components);
      models.routes(app);
      discovery.routes(app);
      usageRoute(app, components);
      registerInferenceApi(app, {
        ...components,
        metrics: requests,
        refreshModels: discovery.refresh,
        maxBlobBytes: () => parseSize(config().storage.maxSize),
        acquireSlot: (name, runner) => fleet.acquireSlot(name, runner),
        onLoad: (backend, load) => fleet.find(backend)?.reportLoad(load),
        locks: models.locks,
        announce: () => fleet.announce(),
      });
    },
    // Cloud features need a sign-in, which the gateway does not support.
    emulation: { banner: "Ollama is running", status: { cloud: { disabled: true, source: "config" } } },
    engines: [
      {
        name: "model_server",
        supervisor: modelServer,
        isUnresponsive: () => fleet.find(`${nodeId}/${localBackend}`)?.healthy === false,
      },
    ],
    health: () => Promise.resolve(checkInference(components)),
    activity: () => Promise.resolve(describeInference(components)),
  };
}
