/** A member's additional tasks in a cluster that is stretched across regions. */
import { parseDuration } from "@quorumkit/schema";
import { DisruptionBudget } from "../../cluster/disruption-budget.ts";
import type { EtcdCluster } from "../../cluster/etcd-cluster.ts";
import { getMemberName } from "../../cluster/membership/members.ts";
import { StoreRerouter } from "../../cluster/stretched/detour.ts";
import { LeaderRegionAffinity } from "../../cluster/stretched/leader-home.ts";
import { quiesceWritesOnTransfer } from "../../cluster/stretched/lull.ts";
import { Loop } from "../../common/loop.ts";
import type { CleanupStack } from "../../common/phases.ts";
import type { EtcdClient } from "../../store/etcd/client.ts";
import type { EtcdStore } from "../../store/etcd/etcd-store.ts";
import type { MemberMonitor } from "../../store/etcd/monitor.ts";
import type { NodeParts } from "../assemble.ts";

/** An etcd client and the monitor of the member that it connects to. */
export interface Way {
  readonly client: EtcdClient;
  readonly monitor: MemberMonitor;
}

interface StretchedParts {
  readonly cluster: EtcdCluster;
  readonly store: EtcdStore;
  /** Always connects to the node's own member. */
  readonly own: Way;
  /** The store's connection, which may be rerouted to another member. */
  readonly stores: Way;
}

const lookMilliseconds = 1_000;

const elapsed = (): number => performance.now();

/** A gateway has no member to bypass and is never the leader, so it only takes part in write quiescing. */
export function startStretched(node: NodeParts, parts: StretchedParts, closers: CleanupStack): void {
  const { log } = node.deps;
  const lulls = quiesceWritesOnTransfer({
    store: parts.store,
    term: () => parts.stores.monitor.current?.term,
    onError: (error) => {
      log.debug({ err: error }, "moves of the leadership can't be watched now");
    },
  });
  closers.add(() => lulls.close());
  if (parts.stores === parts.own) return;
  const repeat = (look: () => Promise<void>, failure: string): void => {
    const loop = new Loop({
      round: () => look().then(() => lookMilliseconds),
      onError: (error, row) => {
        if (row === 1) log.warn({ err: error }, failure);
      },
    });
    closers.add(() => loop.close());
  };
  repeat(detourOf(node, parts), "no way to the leader can be looked for now");
  repeat(homecomingOf(node, parts), "the leadership can't be handed to its region now");
}

function detourOf({ deps: { log } }: NodeParts, { cluster, own, stores }: StretchedParts): () => Promise<void> {
  const detour = new StoreRerouter({
    getLocalView: () => own.monitor.current,
    pollMembers: () => cluster.pollMembers(),
    routeTo: (member) => {
      stores.client.redirect(member?.clientUrls ?? [own.client.endpoint]);
      if (member === undefined) log.info("requests go to this node's own member again");
      else
        log.warn(
          { through: getMemberName(member) },
          "this node's member has no leader: requests go through one that has",
        );
    },
    elapsed,
  });
  return () => detour.check();
}

function homecomingOf({ deps }: NodeParts, { cluster, store }: StretchedParts): () => Promise<void> {
  const { config, identity, log, now } = deps;
  const budget = new DisruptionBudget({ nodeId: identity.nodeId, now });
  const home = new LeaderRegionAffinity({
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
    const leader = await home.reconcile();
    if (leader !== undefined) log.info({ leader }, "the leadership is back in the region of multi_region.primary");
  };
}
