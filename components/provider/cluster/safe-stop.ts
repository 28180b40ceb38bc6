/** Applies the stop rule to what the provider knows of the members, and waits for members that are catching up. */
import { catchUpStallMilliseconds, measureCatchUp } from "@quorumkit/schema/internal/redundancy.ts";
import type { MemberView, StopDecision, StopPolicy } from "@quorumkit/schema/internal/stop-rule.ts";
import type { Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isView, type MemberStatus } from "./formation.ts";

export interface WaitOptions extends Pick<Context, "log" | "signal"> {
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  timeoutMs: number;
  /** Other members have already been restarted. */
  isInProgress?: boolean;
}

export const forceHint =
  "If this update is what repairs the members, run it with QUORUMKIT_FORCE_RESTART=true, which can interrupt the service.";

/** Forcing is not an option of the spec, because it must not outlast the one update that needs it. */
export function getRestartPolicy(voters: number): StopPolicy {
  if (process.env["QUORUMKIT_FORCE_RESTART"] === "true") return "forced";
  return voters === 1 ? "unavoidable" : "planned";
}

/** Lists the probed nodes, then the members that only they know. A node's own response is newer than another node's view. */
export function toMemberViews(statuses: readonly MemberStatus[]): MemberView[] {
  const listed = statuses.flatMap(({ view }) => (isView(view) ? view.members : []));
  const ids = new Set([...statuses.map(({ node }) => node.id), ...listed.map(({ id }) => id)]);
  return [...ids].map((id) => {
    const status = statuses.find(({ node }) => node.id === id);
    const seen = listed.filter((member) => member.id === id);
    const ready = status === undefined ? !seen.some(({ unreachable }) => unreachable) : isReady(status);
    const own = status?.response?.redundancy;
    return {
      id,
      voter: listed.length === 0 || seen.some(({ voter }) => voter),
      state: ready ? "ready" : "unready",
      reachable: seen.some(({ unreachable }) => unreachable !== true),
      lagging: seen.some(({ lagging }) => lagging),
      // The readiness probe omits the reason.
      redundancy: own === undefined ? seen[0]?.redundancy : { ...own, reason: seen[0]?.redundancy?.reason },
    };
  });
}

const reportMilliseconds = 10_000;

/** Returns a function that logs what the update waits for, at intervals. */
export function createWaitLogger(log: Context["log"]): (reason: string) => Promise<void> {
  let loggedAt = Date.now() - reportMilliseconds / 2;
  return async (reason) => {
    if (Date.now() - loggedAt < reportMilliseconds) return;
    loggedAt = Date.now();
    await log("info", `waiting: ${reason}`);
  };
}

/**
 * Polls until the restart is allowed. Members get `timeoutMs` to be ready, and then any time to catch up while they progress.
 * @throws if the restart is still not allowed
 */
export async function requireSafeRestart<Check extends { decision: StopDecision; members: readonly MemberView[] }>(
  ids: readonly string[],
  check: () => Promise<Check>,
  { timeoutMs, isInProgress = false, log, signal }: WaitOptions,
): Promise<Check> {
  let { seen } = await poll(check, ({ decision }) => decision.allowed || decision.catchingUp, timeoutMs, signal);
  if (!seen.decision.allowed && seen.decision.catchingUp) {
    const logWait = createWaitLogger(log);
    const checkAndLog = async (): Promise<Check> => {
      const result = await check();
      if (!result.decision.allowed) await logWait(result.decision.reason);
      return result;
    };
    const progressOf = ({ members }: Check): Record<string, number> => measureCatchUp(members);
    ({ seen } = await poll(
      checkAndLog,
      ({ decision }) => decision.allowed,
      catchUpStallMilliseconds,
      signal,
      progressOf,
    ));
  }
  const { decision } = seen;
  if (decision.allowed) {
    if (decision.risk !== undefined) await log("warning", describeForcedRestart(decision.risk));
    return seen;
  }
  const fix = decision.catchingUp
    ? `there was no progress for ${catchUpStallMilliseconds / 1_000} s, so check GET /api/v1/cluster/health and the members' logs.`
    : "revert the changed options and run pulumi up to start the members that are down, then apply the change again.";
  const outcome = isInProgress ? "The rolling update stops here" : "Nothing was changed";
  throw new Error(`cannot restart ${ids.join(", ")}: ${decision.reason}. ${outcome}. Fix: ${fix} ${forceHint}`);
}

export function describeForcedRestart(risk: string): string {
  return `QUORUMKIT_FORCE_RESTART overrides this check: ${risk}`;
}
