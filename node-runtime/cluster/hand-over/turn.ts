/** Permission to restart the local etcd: one member at a time across the cluster, and only if the others form a quorum. */
import { ConstantBackoff, handleAll, retry } from "cockatiel";
import type { Logger } from "pino";
import { type DisruptionBudget, type DisruptionHold, quorumPermits } from "../disruption-budget.ts";
import type { EngineCare } from "../engine-care.ts";
import type { Store } from "../../store/store.ts";
import type { RollCall } from "../membership/roll-call.ts";

export interface Turn {
  /** Transfers leadership first. Resolves when etcd responds again. */
  restart: (reason: string, signal: AbortSignal) => Promise<void>;
  /** Lets the next node proceed. Never throws. */
  end: () => Promise<void>;
}

interface TurnOptions {
  nodeId: string;
  store: Store;
  budget: DisruptionBudget;
  rollCall: () => Promise<RollCall>;
  handOver: () => Promise<void>;
  care: Pick<EngineCare, "renew">;
  log: Pick<Logger, "warn">;
}

/** The hold expires after this time if its holder disappears. */
const holdMilliseconds = 60_000;

/** @returns the permit, or the reason to wait */
export async function takeTurn(options: TurnOptions): Promise<Turn | string> {
  const { nodeId, store, budget, rollCall, handOver, care, log } = options;
  const refusal = refusalOf(await rollCall(), nodeId);
  if (refusal !== undefined) return refusal;
  const acquired = await budget.acquire(store, { target: "etcd", holdMilliseconds, restMilliseconds: 0 });
  if (!acquired.granted) return `waits until ${acquired.holder?.node ?? "another node"} is back`;
  const { hold } = acquired;
  const end = (): Promise<void> => giveBack(hold, log);
  try {
    // A member may have failed since the first check. From here on, no other node can start a disruption.
    const late = refusalOf(await rollCall(), nodeId);
    if (late !== undefined) {
      await end();
      return late;
    }
  } catch (error) {
    await end();
    throw error;
  }
  return {
    restart: async (reason, signal) => {
      await handOver();
      await care.renew(reason, signal);
    },
    end,
  };
}

/** Retries because the store recovers shortly after etcd. Otherwise other nodes would wait needlessly. */
async function giveBack(hold: DisruptionHold, log: TurnOptions["log"]): Promise<void> {
  const policy = retry(handleAll, { maxAttempts: 20, backoff: new ConstantBackoff(250) });
  await policy
    .execute(() => hold.release())
    .catch((error: unknown) => {
      log.warn({ err: error }, "the disruption budget can't be given back; it comes free by itself");
    });
}

/** With one or two voters any restart loses quorum. They still need new credentials, so restart while all are healthy. */
function refusalOf(call: RollCall, nodeId: string): string | undefined {
  const { voters, healthy } = call.quorum;
  if (voters <= 2) return healthy === voters ? undefined : `waits until all ${voters} voters are healthy`;
  const permit = quorumPermits(call, nodeId);
  return permit.permitted ? undefined : permit.reason;
}
