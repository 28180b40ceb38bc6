/** Gauges that are read from the node on each scrape. */
import { statfs } from "node:fs/promises";
import { getKeyValueLimits } from "@quorumkit/schema/internal/workloads/limits.ts";
import { engineOfNode, nodeMetrics } from "@quorumkit/schema";
import { getRedundancy } from "../api/deps.ts";
import { evaluateReadiness } from "../api/health-evaluation.ts";
import type { ClusterStats } from "../cluster/cluster.ts";
import { computeSingleNodeStats, registerClusterGauges } from "../cluster/stats.ts";
import { type DefinitionOf, type TypedGauge, type LabelOf, type Metrics, oncePerScrape } from "../metrics/metrics.ts";
import { registerMemoryGauges } from "../metrics/memory.ts";
import type { StoreStatus } from "../store/store.ts";
import type { NodeComponents } from "./assemble.ts";

/** Registers the gauges. Process metrics (CPU, memory, event loop, GC) keep their standard names. */
export function registerNodeGauges(node: NodeComponents): void {
  const { deps, metrics, breakers } = node;
  const { identity, config, cluster, certificates, store } = deps;
  const { nodeId, system, version } = identity;
  // Fetched once per scrape for all gauges.
  const status = oncePerScrape(() => store.status());
  metrics.collectProcess();
  metrics.gauge(nodeMetrics.nodeStatus, async (gauge) => {
    const { ready } = await evaluateReadiness({ ...deps, store: { opened: store.opened, status } });
    gauge.set({ node_id: nodeId }, ready ? 1 : 0);
  });
  const stats = (): ClusterStats | undefined =>
    cluster === undefined
      ? computeSingleNodeStats({ leads: node.started.engine !== undefined, term: deps.term() })
      : cluster.current?.stats();
  registerClusterGauges(metrics, { nodeId, stats });
  metrics.gauge(nodeMetrics.missingCopies, (gauge) => {
    const { missingCopies = 0 } = getRedundancy(deps) ?? {};
    if (missingCopies === null) gauge.remove();
    else gauge.set(missingCopies);
  });
  metrics.gauge(nodeMetrics.configGeneration, (gauge) => {
    gauge.set(config.generation);
  });
  metrics.gauge(nodeMetrics.configReloadFailed, (gauge) => {
    gauge.set(config.lastReload?.ok === false ? 1 : 0);
  });
  metrics.gauge(nodeMetrics.buildInfo).set({ version, system, engine: engineOfNode(config.current) }, 1);
  // Names such as topology.kubernetes.io/zone are not valid Prometheus label names, so they become label values.
  const labelled = metrics.gauge(nodeMetrics.nodeLabel);
  for (const [label, value] of Object.entries(config.current.node.labels)) {
    labelled.set({ node_id: nodeId, label, value }, 1);
  }
  metrics.gauge(nodeMetrics.breakerOpen, (gauge) => {
    // Drop the series of removed nodes.
    gauge.reset();
    for (const [target, open] of breakers.states) gauge.set({ target }, open ? 1 : 0);
  });
  metrics.gauge(nodeMetrics.watchLimit, (gauge) => {
    gauge.set(getKeyValueLimits(config.current).maxWatchers);
  });
  registerStoreGauges(metrics, () => status().catch(() => undefined));
  registerDiskGauges(metrics, config.current.storage.dataDir);
  registerMemoryGauges(metrics, () => node.started.engine?.pid());
  metrics.gauge(nodeMetrics.certificateExpiry, (gauge) => {
    for (const { use, notAfter } of certificates.all) gauge.set({ use }, notAfter.getTime() / 1000);
  });
}

function registerStoreGauges(metrics: Metrics, status: () => Promise<StoreStatus | undefined>): void {
  const registerGauge = <Definition extends DefinitionOf<"gauge">>(
    definition: Definition,
    set: (gauge: TypedGauge<LabelOf<Definition>>, status: StoreStatus) => void,
  ): void => {
    metrics.gauge(definition, async (gauge) => {
      const now = await status();
      if (now !== undefined) set(gauge, now);
    });
  };
  registerGauge(nodeMetrics.revision, (gauge, { revision }) => {
    gauge.set(revision);
  });
  registerGauge(nodeMetrics.compactRevision, (gauge, { compactRevision }) => {
    gauge.set(compactRevision);
  });
  registerGauge(nodeMetrics.logEntries, (gauge, { revision, compactRevision }) => {
    gauge.set(revision - Math.max(compactRevision - 1, 0));
  });
  registerGauge(nodeMetrics.keys, (gauge, { keys }) => {
    gauge.set(keys);
  });
  registerGauge(nodeMetrics.storeSize, (gauge, { sizeBytes, walBytes }) => {
    if (sizeBytes !== null) gauge.set({ file: "database" }, sizeBytes);
    if (walBytes !== null) gauge.set({ file: "wal" }, walBytes);
  });
  registerGauge(nodeMetrics.storeUsed, (gauge, { usedShare }) => {
    if (usedShare === undefined) gauge.remove();
    else gauge.set(usedShare);
  });
  registerGauge(nodeMetrics.commitDuration, (gauge, { commitLatency }) => {
    gauge.set({ quantile: "0.5" }, commitLatency.p50Milliseconds / 1000);
    gauge.set({ quantile: "0.99" }, commitLatency.p99Milliseconds / 1000);
    gauge.set({ quantile: "1" }, commitLatency.maximumMilliseconds / 1000);
  });
  metrics.gauge(nodeMetrics.storeHealthy, async (gauge) => {
    gauge.set((await status())?.healthy === true ? 1 : 0);
  });
  let counted = 0;
  metrics.counter(nodeMetrics.commits, async (counter) => {
    const count = (await status())?.commitLatency.count ?? counted;
    counter.inc(count - counted);
    counted = count;
  });
}

function registerDiskGauges(metrics: Metrics, directory: string): void {
  const read = oncePerScrape(() => statfs(directory).catch(() => undefined));
  metrics.gauge(nodeMetrics.diskFree, async (gauge) => {
    const disk = await read();
    if (disk !== undefined) gauge.set(disk.bavail * disk.bsize);
  });
  metrics.gauge(nodeMetrics.diskTotal, async (gauge) => {
    const disk = await read();
    if (disk !== undefined) gauge.set(disk.blocks * disk.bsize);
  });
}
