/** Waits until the steps of a rollout are safe. */
import { catchUpStallMilliseconds, measureCatchUp } from "@quorumkit/schema/internal/redundancy.ts";
import type { Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { explainUnready, waitsForData } from "../node/ready.ts";
import { followMembers, isReady, type MemberStatus } from "./formation.ts";
import { describeRefusal, describeRisk, findUnsafeStep, isStop, type Rollout } from "./rollout.ts";

export interface WaitOptions extends Pick<Context, "log" | "signal"> {
  /** How long to wait for members that make no progress, in milliseconds. */
  timeoutMs: number;
}

/** How long an election can take with the default timeouts. */
export const electionMs = 10_000;

export const forceHint =
  "If this update is what repairs the members, run it with QUORUMKIT_FORCE_RESTART=true, which can interrupt the service.";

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
 * Polls until the selected steps are allowed, and returns the rollout with only those. Members get `timeoutMs` to be ready,
 * and then any time to catch up while they progress.
 * @throws if a step is still not allowed
 */
export async function requireSafeSteps(
  observe: () => Promise<Rollout>,
  select: (steps: Rollout["steps"]) => Rollout["steps"],
  { timeoutMs, log, signal }: WaitOptions,
): Promise<Rollout> {
  const logWait = createWaitLogger(log);
  const isSettled = ({ steps, statuses }: Rollout) => select(steps).length === 0 || !mayBeElecting(statuses);
  const check = async () => {
    // During an election no member is ready, which must not be mistaken for a cluster that has nothing to lose.
    const { seen } = await poll(observe, isSettled, Math.min(timeoutMs, electionMs), signal);
    const steps = select(seen.steps);
    const unsafe = findUnsafeStep(steps);
    const refusal = unsafe?.decision.allowed === false ? unsafe.decision : undefined;
    if (refusal !== undefined) await logWait(refusal.reason);
    return { rollout: { ...seen, steps }, unsafe, refusal };
  };
  type Check = Awaited<ReturnType<typeof check>>;
  const measure = followMembers(() => undefined);
  const wait = async (isDone: (seen: Check) => boolean, limit: number): Promise<Check> => {
    const progressOf = ({ rollout }: Check) => ({ ...measure(rollout.statuses), ...measureCatchUp(rollout.members) });
    return (await poll(check, isDone, limit, signal, progressOf)).seen;
  };
  const first = await wait(({ refusal }) => refusal?.catchingUp !== false, timeoutMs);
  const { rollout, unsafe, refusal } = first.refusal?.catchingUp
    ? await wait((seen) => seen.refusal === undefined, catchUpStallMilliseconds)
    : first;
  if (unsafe === undefined) return rollout;
  if (refusal === undefined) {
    await log("warning", describeRisk(unsafe));
    return rollout;
  }
  const fix = refusal.catchingUp
    ? `there was no progress for ${catchUpStallMilliseconds / 1_000} s, so check GET /api/v1/cluster/health and the members' logs.`
    : "bring back or replace the members that are not ready, and run pulumi up again. quorumkit recover says how, also if the quorum is lost.";
  const causes = rollout.statuses.flatMap(({ node, response }) => {
    if (response === undefined) return `${node.id} does not respond`;
    const cause = explainUnready(response, node.id, node.address);
    return cause === undefined ? [] : `${node.id}: ${cause}`;
  });
  throw new Error(
    [describeRefusal(unsafe), ...causes, `Fix: ${fix}${isStop(unsafe) ? ` ${forceHint}` : ""}`].join("\n"),
  );
}

function mayBeElecting(statuses: readonly MemberStatus[]): boolean {
  return (
    !statuses.some(isReady) &&
    statuses.some(({ response }) => response !== undefined && !response.waitingForMembers && !waitsForData(response))
  );
}

/** Logs why members are stopped without a check. */
export async function warnIfNoneReady({ statuses, steps }: Rollout, { log }: Pick<Context, "log">): Promise<void> {
  if (statuses.length < 2 || statuses.some(isReady) || !steps.some(isStop)) return;
  await log("warning", "no member is ready, so the update restarts them without waiting for a leader");
}
