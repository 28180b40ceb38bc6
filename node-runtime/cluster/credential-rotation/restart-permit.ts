/** Permission to restart the local etcd: one member at a time across the cluster, and only if the others form a quorum. */
import { decideStop } from "@quorumkit/schema/internal/stop-rule.ts";
import { ConstantBackoff, handleAll, retry } from "cockatiel";
import type { Logger } from "pino";
import type { Store } from "../../store/store.ts";
import type { DisruptionBudget, DisruptionHold } from "../disruption-budget.ts";
import type { EtcdMaintenance } from "../etcd-maintenance.ts";
import type { MemberStatusPoll } from "../membership/member-status-poll.ts";
import { toMemberViews } from "../membership/member-views.ts";
import { isStopping, type NodeEntry } from "../presence/node-table.ts";

export interface RestartPermit {
  /** Transfers leadership first. Resolves when etcd responds again. */
  restart: (reason: string, signal: AbortSignal) => Promise<void>;
  /** Lets the next node proceed. Never throws. */
  end: () => Promise<void>;
}

interface RestartPermitOptions {
  nodeId: string;
  store: Store;
  budget: DisruptionBudget;
  pollMembers: () => Promise<MemberStatusPoll>;
  nodes: () => readonly NodeEntry[];
  stepDown: () => Promise<void>;
  maintenance: Pick<EtcdMaintenance, "restartPlanned">;
  log: Pick<Logger, "warn">;
}

/** The hold expires after this time if its holder disappears. */
const holdMilliseconds = 60_000;

/** The cooldown lets load balancers route to this node again before the next one becomes unready. By default they need 1 s. */
const cooldownMilliseconds = 3_000;

/** @returns the permit, or the reason to wait */
export async function acquireRestartPermit(options: RestartPermitOptions): Promise<RestartPermit | string> {
  const { nodeId, store, budget, pollMembers, nodes, stepDown, maintenance, log } = options;
  const blocker = findRestartBlocker(await pollMembers(), nodes(), nodeId);
  if (blocker !== undefined) return blocker;
  const acquired = await budget.acquire(store, { target: "etcd", holdMilliseconds, cooldownMilliseconds });
  if (!acquired.granted) return `waiting until ${acquired.holder?.node ?? "another node"} is back`;
  const { hold } = acquired;
  const release = (): Promise<void> => releaseHold(hold, log);
  try {
    // A member may have failed since the first check. From here on, no other node can start a disruption.
    const lateBlocker = findRestartBlocker(await pollMembers(), nodes(), nodeId);
    if (lateBlocker !== undefined) {
      await release();
      return lateBlocker;
    }
  } catch (error) {
    await release();
    throw error;
  }
  return {
    restart: async (reason, signal) => {
      await stepDown();
      await maintenance.restartPlanned(reason, signal);
    },
    end: release,
  };
}

/** Retries because the store recovers shortly after etcd. Otherwise other nodes would wait needlessly. */
async function releaseHold(hold: DisruptionHold, log: RestartPermitOptions["log"]): Promise<void> {
  const policy = retry(handleAll, { maxAttempts: 20, backoff: new ConstantBackoff(250) });
  await policy
    .execute(() => hold.release())
    .catch((error: unknown) => {
      log.warn({ err: error }, "cannot release the disruption budget; it will expire automatically");
    });
}

function findRestartBlocker(poll: MemberStatusPoll, nodes: readonly NodeEntry[], nodeId: string): string | undefined {
  // Its etcd is still healthy, but it may already have decided that the quorum can do without it.
  const stopping = nodes.find((node) => node.member?.learner === false && isStopping(node));
  if (stopping !== undefined) return `waiting for ${stopping.nodeId}, which is about to stop`;
  const decision = decideStop(toMemberViews(poll.reports), [nodeId], "unavoidable");
  return decision.allowed ? undefined : `without ${nodeId}, ${decision.reason}`;
}
