/** The `inference` workload of system ollamamax, which routes each model request to the best backend. */
import { p2pRuns, parseSize } from "@quorumkit/schema";
import { localBackend } from "@quorumkit/schema/internal/workloads.ts";
import type { FastifyInstance } from "fastify";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { registerInferenceApi } from "./api/index.ts";
import { ModelDiscovery } from "./fleet/discovery.ts";
import { jsonFetcher } from "./fleet/health-checks.ts";
import { GpuHistory } from "./fleet/gpu.ts";
import { ClusterFleet } from "./fleet/fleet.ts";
import { checkInference, describeInference, type InferenceHealthDeps } from "./health.ts";
import { InferenceMetrics, registerServerMetrics } from "./metrics.ts";
import { createModelManager } from "./models/index.ts";
import { ModelRecords } from "./models/records.ts";
import { pingBackend } from "./proxy/attempt.ts";
import { BackendClient } from "./proxy/backend-client.ts";
import { RequestStats, trackRequests } from "./stats.ts";
import { inferenceRoutes } from "./routes.ts";
import { RequestScheduler } from "./scheduling/scheduler.ts";
import { inferenceSettings, getNodeUrl } from "./settings.ts";
import { UsageLedger } from "./usage/ledger.ts";
import { usageRoute } from "./usage/route.ts";

export function createInferenceWorkload(context: WorkloadContext): Workload {
  const { nodeId, config, store, metrics, log, peers, quotas, now, p2p, engine: modelServer } = context;
  const dataDirectory = config().storage.dataDir;
  const settings = liveSettings(config, inferenceSettings);
  const client = new BackendClient(peers, (url) => settings().backendKeys.get(url), config().network);
  const gpuHistory = new GpuHistory(dataDirectory, log);
  const records = new ModelRecords({ store, log, now });
  const fleet = new ClusterFleet({
    gpuHistory,
    nodeId,
    settings,
    store,
    records,
    metrics,
    log,
    now,
    nodeUrl: () => getNodeUrl(config()),
    fetchJson: jsonFetcher(client),
    probeThroughNode: (backend, signal) => pingBackend(client, backend, signal),
  });
  fleet.onChange(() => {
    client.retain(fleet.list());
  });
  const discovery = new ModelDiscovery({ fleet, client });
  const scheduler = new RequestScheduler({ fleet, settings, metrics, now });
  const requests = new InferenceMetrics(metrics, () => settings().genAiMetrics);
  const figures = new RequestStats(now);
  trackRequests(figures, requests);
  const models = createModelManager({
    nodeId,
    dataDirectory,
    settings,
    fleet,
    store,
    records,
    client,
    p2p,
    metrics,
    log,
    now,
    p2pEnabled: () => peers !== undefined && p2pRuns(config()),
  });
  const usage = new UsageLedger({ nodeId, store, quotas, log, now });
  const restarted = registerServerMetrics(metrics);
  modelServer?.subscribe(({ phase }, previous) => {
    if (phase === "starting" && previous.phase === "backing-off") restarted();
    if (phase === "running") void fleet.refresh(localBackend);
  });
  let unsubscribe: (() => void) | undefined;
  const health: InferenceHealthDeps = {
    nodeId,
    fleet,
    scheduler,
    queueLimit: () => settings().queue.maxLength,
    stats: () => figures.read(),
    modelServer: () => modelServer?.state,
  };
  return {
    name: "inference",
    start: async () => {
      await gpuHistory.load();
      records.start();
      await fleet.start();
      models.start();
      usage.start();
      unsubscribe = context.onConfig(() => {
        models.wake();
      });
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
      inferenceRoutes(app, {
        fleet,
        scheduler,
        figures,
        aliases: () => settings().aliases,
        wantedCopies: (model) => models.wanted().get(model) ?? 0,
        findObstacle: models.findObstacle,
      });
      models.routes(app);
      discovery.routes(app);
      usageRoute(app, { usage, quotas, apiKeys: context.apiKeys, now });
      registerInferenceApi(app, {
        nodeId,
        scheduler,
        fleet,
        settings,
        metrics: requests,
        quotas,
        usage,
        client,
        log,
        now,
        refreshModels: discovery.refresh,
        maxBlobBytes: () => parseSize(config().storage.maxSize),
        acquireSlot: (name, runner) => fleet.acquireSlot(name, runner),
        onLoad: (backend, load) => fleet.find(backend)?.reportLoad(load),
        records,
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
    health: () => Promise.resolve(checkInference(health)),
    activity: () => Promise.resolve(describeInference(health)),
  };
}
