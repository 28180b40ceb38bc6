/** A member's additional work in a cluster that is stretched across regions. */
import { parseDuration } from "@quorumkit/schema";
import { DisruptionBudget } from "../../cluster/disruption-budget.ts";
import type { EtcdCluster } from "../../cluster/etcd-cluster.ts";
import { getMemberName } from "../../cluster/membership/members.ts";
import { StoreRerouter } from "../../cluster/stretched/store-rerouter.ts";
import { LeaderRegionAffinity } from "../../cluster/stretched/leader-region-affinity.ts";
import { quiesceWritesOnTransfer } from "../../cluster/stretched/quiesce-writes.ts";
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { CleanupStack } from "../../common/phases.ts";
import type { EtcdClient } from "../../store/etcd/client.ts";
import type { EtcdStore } from "../../store/etcd/etcd-store.ts";
import type { MemberMonitor } from "../../store/etcd/monitor.ts";
import type { NodeComponents } from "../assemble.ts";

/** An etcd client and the monitor of the member that it connects to. */
export interface EtcdConnection {
  readonly client: EtcdClient;
  readonly monitor: MemberMonitor;
}

interface StretchedDeps {
  readonly cluster: EtcdCluster;
  readonly store: EtcdStore;
  /** Always connects to the node's own member. */
  readonly own: EtcdConnection;
  /** The store's connection, which may be rerouted to another member. */
  readonly stores: EtcdConnection;
}

const checkIntervalMilliseconds = 1_000;

const elapsed = (): number => performance.now();

/** A gateway has no member to bypass and is never the leader, so it only takes part in write quiescing. */
export function startStretched(node: NodeComponents, parts: StretchedDeps, cleanup: CleanupStack): void {
  const { log } = node.deps;
  const quiescer = quiesceWritesOnTransfer({
    store: parts.store,
    term: () => parts.stores.monitor.current?.term,
    onError: (error) => {
      log.debug({ err: error }, "cannot watch for leadership transfers");
    },
  });
  cleanup.add(() => quiescer.close());
  if (parts.stores === parts.own) return;
  const repeat = (check: () => Promise<void>, failure: string): void => {
    const loop = new Loop({
      round: () => check().then(() => checkIntervalMilliseconds),
      onError: logFirstFailure(log, failure),
    });
    cleanup.add(() => loop.close());
  };
  repeat(createRerouteCheck(node, parts), "cannot check for a route to the leader");
  repeat(createAffinityCheck(node, parts), "cannot transfer leadership to the primary region");
}

function createRerouteCheck(
  { deps: { log } }: NodeComponents,
  { cluster, own, stores }: StretchedDeps,
): () => Promise<void> {
  const rerouter = new StoreRerouter({
    getLocalView: () => own.monitor.current,
    pollMembers: () => cluster.pollMembers(),
    routeTo: (member) => {
      stores.client.redirect(member?.clientUrls ?? [own.client.endpoint]);
      if (member === undefined) log.info("routing requests to the local member again");
      else
        log.warn(
          { through: getMemberName(member) },
          "the local member has no leader: routing requests through a member that has one",
        );
    },
    elapsed,
  });
  return () => rerouter.check();
}

function createAffinityCheck({ deps }: NodeComponents, { cluster, store }: StretchedDeps): () => Promise<void> {
  const { config, identity, log, now } = deps;
  const budget = new DisruptionBudget({ nodeId: identity.nodeId, now });
  const affinity = new LeaderRegionAffinity({
    nodeId: identity.nodeId,
    settings: () => ({
      region: config.current.multiRegion?.primary ?? "",
      recoveryMilliseconds: parseDuration(config.current.faultTolerance.recoveryTimeout),
    }),
    nodes: () => cluster.nodes(),
    pollMembers: () => cluster.pollMembers(),
    disruption: () => budget.holder(store),
    transfer: (to) => cluster.membership.transferLeadership(to),
    elapsed,
  });
  return async () => {
    const leader = await affinity.reconcile();
    if (leader !== undefined) log.info({ leader }, "leadership is back in the region of multi_region.primary");
  };
}
