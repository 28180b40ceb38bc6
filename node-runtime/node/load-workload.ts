/** Creates the workload of the node's system, and the views of the store that it works with. */
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { getWorkload, hasReplicatedData } from "@quorumkit/schema/internal/workloads.ts";
import type { AppDeps, WorkloadSlot } from "../api/deps.ts";
import { isRestored } from "../backup/identity.ts";
import { DeletionPause } from "../cluster/deletion-pause.ts";
import { readPeerTls } from "../cluster/peer-auth/peer-tls.ts";
import { ReadOnlyMode, rejectWritesIfReadOnly } from "../cluster/read-only-mode.ts";
import { StoreUnavailableError } from "../store/errors.ts";
import { importKey, type Offload, offloadedStore } from "../store/offloaded-store.ts";
import type { Store } from "../store/store.ts";
import { restrictWrites } from "../store/restricted-store.ts";
import type { WorkloadContext } from "../workloads/workload.ts";
import { workloadModules } from "../workloads/registry.ts";
import { EngineSupervisor } from "../process/engine-supervisor.ts";
import type { Regions } from "../regions/index.ts";
import { describeNodes, getJoinedCluster } from "./cluster-nodes.ts";
import type { NodeCore } from "./core.ts";

export interface LoadedWorkload {
  slot: WorkloadSlot;
  /** The view of the store that resolves offloaded values. Undefined if the store cannot have any. */
  offloaded: { store: Store; prefix: string } | undefined;
  regions: Regions | undefined;
  readOnly: ReadOnlyMode;
  deletionPause: DeletionPause;
  clientStore: Store;
}

/** @param services must not be called before the node has been assembled */
export async function loadWorkload(core: NodeCore, services: () => AppDeps): Promise<LoadedWorkload> {
  const config = core.config.current;
  const create = await workloadModules.find(({ system }) => system === config.system)?.load(config);
  if (create === undefined) throw new Error(`System ${config.system} has no module in workloads/registry.ts.`);
  const offloaded = openOffloaded(config, core.store, () => services().slot.workload.offload);
  const values = offloaded?.store ?? core.store;
  const standby = config.multiRegion?.mode === "standby" ? await import("../regions/index.ts") : undefined;
  const regions = await standby?.createRegions({
    ...core,
    store: values,
    beforeReplication: (batch) => services().slot.workload.beforeReplication?.(batch),
  });
  const primaryStore = regions?.store ?? values;
  const readOnly = new ReadOnlyMode({ ...core, primaryStore });
  const now = (): number => core.now() - core.clockOffset();
  const deletionPause = new DeletionPause({ store: core.store, primaryStore, now });
  const context = createContext(core, { values, regions, readOnly, deletionPause }, services);
  const declared = getWorkload(config.system).engine;
  const engine =
    declared?.settings(config).managed === true
      ? new EngineSupervisor({ engine: declared, config: context.config, log: core.log, environment: process.env })
      : undefined;
  const slot = { engine, workload: create({ ...context, engine }) };
  return { slot, offloaded, regions, readOnly, deletionPause, clientStore: rejectWritesIfReadOnly(primaryStore) };
}

interface ContextSources extends Pick<LoadedWorkload, "regions" | "readOnly" | "deletionPause"> {
  values: Store;
}

function createContext(
  core: NodeCore,
  { values, regions, readOnly, deletionPause }: ContextSources,
  services: () => AppDeps,
): Omit<WorkloadContext, "engine"> {
  const { config, store, cluster, guard, state, signer, now, clockOffset } = core;
  const { data } = getWorkload(config.current.system);
  const fenced = hasReplicatedData(data) ? regions : undefined;
  const prefixes = data.keyspaces.map(({ prefix }) => prefix);
  const isPassive = (): boolean =>
    readOnly.isEnabled || (fenced !== undefined && fenced.region.roleTracker.primaryRevision() === undefined);
  return {
    nodeId: core.nodeId,
    metrics: core.metrics,
    log: core.log,
    quotas: core.quotas,
    term: core.term,
    config: () => config.current,
    store: restrictWrites(rejectWritesIfReadOnly(fenced?.store ?? values), prefixes),
    apiKeys: () => config.credentials.apiKeys.map((key) => ({ name: key.name, quotas: key.quotas })),
    localStore: {
      range: (range) => values.range(range),
      watch: (watch) => values.watch(watch),
      revisionShift: () => fenced?.region.roleTracker.shift() ?? 0,
    },
    rawStore: restrictWrites(store, [...prefixes, importKey]),
    cluster: {
      isLeader: core.isLeader,
      members: () => cluster?.current?.nodes().flatMap((each) => (each.member === null ? [] : [each.nodeId])) ?? [],
      nodes: () => describeNodes(config.current, getJoinedCluster(services())?.nodes() ?? []),
    },
    leaderId: () => getJoinedCluster(services())?.raftStatus().leader ?? null,
    otherRegions: (signal) => regions?.downloads(signal) ?? [],
    restorePoints: () => services().backups.restorePoints(),
    isRestored: () => isRestored(store),
    deletionPause,
    permits: (request, permission) => guard.permits(request, "data", permission),
    startup: { signal: core.stop, report: state.starting.bind(state) },
    now: () => now() - clockOffset(),
    isPassive,
    outOfStep: () => clockOffset() !== 0 || isPassive(),
    onConfig: (listener) => config.subscribe(listener),
    peers: signer && {
      authorize: async (request) => `Bearer ${(await signer.signRequest(request)).signature}`,
      signForwarding: (request) => signer.signForwarding(request),
      tls: () => readPeerTls(config.current),
    },
    p2p: () => services().p2p,
  };
}

/** Applies even if the workload's engine is disabled, so that a reference is never mistaken for a value. */
function openOffloaded(
  config: NodeConfig,
  store: Store,
  engine: () => Offload | undefined,
): LoadedWorkload["offloaded"] {
  const prefix = getWorkload(config.system).data.offload?.prefix;
  if (prefix === undefined || engineOfNode(config) !== "etcd") return undefined;
  const disabled = `the values under ${prefix} are in the workload's engine, which this node's config disables`;
  const offload: Offload = {
    read: (values) => engine()?.read(values) ?? Promise.reject(new StoreUnavailableError(disabled, "not-applied")),
    admit: () => engine()?.admit() ?? Promise.resolve(),
  };
  return { prefix, store: offloadedStore(store, prefix, offload) };
}
