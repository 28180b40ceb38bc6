/** Bootstraps, joins or resumes a member's cluster, and starts its etcd. */
import { join } from "node:path";
import { canMigrateStore } from "@quorumkit/schema/internal/workloads.ts";
import { getLastMembershipTime } from "../../cluster/formation/records.ts";
import { formCluster, markRemoved } from "../../cluster/formation/form-cluster.ts";
import type { PeerClient } from "../../cluster/peer-auth/peer-client.ts";
import type { CleanupStack } from "../../common/phases.ts";
import { locateEtcd } from "../../etcd/binary.ts";
import { EtcdError } from "../../etcd/errors.ts";
import { requireStartable, startManagedEtcd } from "../../etcd/managed-etcd.ts";
import { type EtcdPlan, type EtcdStart, planEtcd } from "../../etcd/plan.ts";
import type { ManagedEtcd } from "../../etcd/supervisor.ts";
import type { MemberMonitor, MemberView } from "../../store/etcd/monitor.ts";
import type { NodeComponents } from "../assemble.ts";
import { restoreAtStart } from "./restore-at-start.ts";
import { countGrowth } from "../../common/progress.ts";

type OnWaiting = (reasons: readonly string[]) => void;

/**
 * Forms the cluster and starts etcd. Resolves once etcd serves clients. A member that was removed while stopped only finds
 * out now. Its membership counts until its last write: an admission after that lets it rejoin immediately, but the admission
 * that it was already running with does not.
 */
export async function startMember(
  node: NodeComponents,
  peers: PeerClient | undefined,
  cleanup: CleanupStack,
  onWaiting: OnWaiting,
): Promise<ManagedEtcd> {
  const { deps, formation, stop } = node;
  // Report a missing binary immediately, not after the other members have arrived.
  await locateEtcd(deps.config.current.consensus.binary);
  // Loaded lazily, because other members do not need SQLite.
  if (canMigrateStore(deps.config.current))
    await (await import("./migrate-store.ts")).migrateStore(node, peers, onWaiting);
  for (;;) {
    const { storage } = deps.config.current;
    const until = await getLastMembershipTime(storage);
    const etcd = await startOnce(node, peers, onWaiting);
    try {
      if (!etcd.state.serving) onWaiting(["etcd is waiting for a majority of the members"]);
      // A new member first receives a snapshot of all data.
      await countGrowth(
        "snapshot bytes received",
        join(storage.dataDir, "etcd", "member", "snap", "tmp"),
        etcd.whenServing(stop),
      );
    } catch (error) {
      await etcd.stop();
      if (!(error instanceof EtcdError && error.code === "etcd-member-removed")) throw error;
      deps.log.error({ reason: error.message }, "the node was removed from its cluster while it was stopped");
      await markRemoved(storage.dataDir, formation, until ?? deps.now());
      continue;
    }
    cleanup.add(() => etcd.stop());
    watchRemoval(node, etcd);
    return etcd;
  }
}

async function startOnce(
  node: NodeComponents,
  peers: PeerClient | undefined,
  onWaiting: OnWaiting,
): Promise<ManagedEtcd> {
  const { deps, formation, stop } = node;
  const { log, config, now } = deps;
  const healing = node.healing.track("etcd");
  const start = await formCluster({
    config: () => config.current,
    peers,
    formation,
    version: deps.identity.version,
    signal: stop,
    onWaiting,
    checkBootstrap: () => node.dataGuard.check(),
    restore: (option) => restoreAtStart(node, option),
    beforeJoin: () => requireStartable(buildPlan(node, { initialCluster: [], state: "existing" }), log),
    now,
  });
  // A member that was missing its data has been admitted by now, and receives a copy.
  if (deps.state.data?.status === "missing") deps.state.data = undefined;
  const etcd = await startManagedEtcd({ plan: buildPlan(node, start), log, signal: stop });
  etcd.subscribe(({ phase, serving, reason, routine = false }) => {
    if (serving) deps.state.engineFailed(undefined);
    if (phase === "backing-off" && !routine) healing.recordFailure();
    if (phase === "starting") healing.recordStart();
    if (serving) healing.recordServing();
    if (phase !== "backing-off") return;
    if (!routine) log.error({ code: reason?.code, reason: reason?.message, restarts: etcd.restarts }, "etcd exited");
    if (reason !== undefined) deps.state.engineFailed(`${reason.code}: ${reason.message}`);
  });
  return etcd;
}

/** Returns the plan with the certificates that are currently in use. */
function buildPlan({ deps: { config, keys } }: NodeComponents, start: EtcdStart): EtcdPlan {
  const plan = planEtcd(config.current, start);
  return plan.tls === undefined ? plan : { ...plan, tls: { ...plan.tls, ...keys.certificates?.files } };
}

/** Reports and records the removal once etcd finds that it is no longer a member. */
function watchRemoval({ deps: { log, config, now, state }, formation }: NodeComponents, etcd: ManagedEtcd): void {
  const check = (): void => {
    const { phase, reason } = etcd.state;
    if (phase !== "removed") return;
    log.error({ reason: reason?.message }, "the node is no longer a member of the cluster");
    state.leave(reason?.message ?? "the node was removed from its cluster");
    markRemoved(config.current.storage.dataDir, formation, now()).catch((error: unknown) => {
      log.error({ err: error }, "cannot record that the node was removed");
    });
  };
  check();
  etcd.subscribe(check);
}

/** Resolves once the member is a voter and knows a leader. Rejects with the signal's reason. */
export function waitUntilVoting(
  monitor: MemberMonitor,
  signal: AbortSignal,
  onWaiting: (reasons: readonly string[]) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      unsubscribe();
      signal.removeEventListener("abort", abort);
    };
    const abort = (): void => {
      end();
      reject(signal.reason as Error);
    };
    const check = (view: MemberView | undefined): void => {
      const reason = getWaitReason(view, monitor.tlsFailure);
      onWaiting(reason === undefined ? [] : [reason]);
      if (reason !== undefined) return;
      end();
      resolve();
    };
    const unsubscribe = monitor.subscribe(check);
    signal.addEventListener("abort", abort, { once: true });
    if (signal.aborted) abort();
    else monitor.poll().then(check, reject);
  });
}

function getWaitReason(view: MemberView | undefined, tlsFailure: string | undefined): string | undefined {
  if (view === undefined) return `etcd is not responding yet${tlsFailure === undefined ? "" : ` (${tlsFailure})`}`;
  if (view.leaderId === null) return "etcd knows of no leader: a majority of the members is not available yet";
  if (view.learner) return "the node is a learner and will be promoted to a voter when it has caught up";
  return undefined;
}
