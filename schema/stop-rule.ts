/** The one rule that decides whether a member may stop. Pure. */
import { describeBacklog, type Redundancy } from "./redundancy.ts";

export interface MemberView {
  readonly id: string;
  readonly voter: boolean;
  /** Nothing can rely on a member that is `unready`, but unlike one that is `down`, it may still vote. */
  readonly state: "ready" | "unready" | "down";
  /** Other members reach it, so it is known to vote even while it is `unready`. */
  readonly reachable?: boolean | undefined;
  /** It is too far behind the leader's log to commit writes promptly. */
  readonly lagging?: boolean | undefined;
  readonly redundancy?: Redundancy | undefined;
}

/**
 * - `planned`: the cluster must keep serving.
 * - `unavoidable`: like `planned`, but one or two voters, which never survive a stop, accept the interruption.
 * - `forced`: always allowed.
 */
export type StopPolicy = "planned" | "unavoidable" | "forced";

export type StopDecision =
  /** `risk` is the reason that the policy `forced` has overridden. */
  | { readonly allowed: true; readonly risk?: string }
  /** `catchingUp`: enough members run, and the stop is allowed once they have their copies. */
  | { readonly allowed: false; readonly reason: string; readonly catchingUp: boolean };

export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Decides whether the members with these IDs may stop at the same time. */
export function decideStop(members: readonly MemberView[], ids: readonly string[], policy: StopPolicy): StopDecision {
  const reject = (reason: string, catchingUp: boolean): StopDecision =>
    policy === "forced" ? { allowed: true, risk: reason } : { allowed: false, reason, catchingUp };
  const stopping = members.filter(({ id, voter, state }) => ids.includes(id) && voter && state !== "down");
  if (stopping.length === 0) return { allowed: true };

  const others = members.filter(({ id }) => !ids.includes(id));
  // An unready member provides no copies, only a vote, and a restart may be what repairs it.
  const serves = stopping.some(({ state }) => state === "ready");
  const unready = others.filter(
    ({ state, reachable, lagging }) => lagging === true || (state !== "ready" && (serves || reachable !== true)),
  );
  const names = unready.map(({ id, state }) => (state === "ready" ? `${id} (lagging)` : id));
  const suffix = unready.length === 0 ? "" : `; not ready: ${names.join(", ")}`;
  const voters = members.filter(({ voter }) => voter).length;
  const votes = others.filter((member) => member.voter && !unready.includes(member)).length;
  const quorum = quorumSize(voters);
  if (votes < (policy === "unavoidable" ? Math.min(quorum, voters - 1) : quorum)) {
    return reject(`${votes} of ${voters} members would be ready, but a quorum needs ${quorum}${suffix}`, false);
  }

  if (!serves || members.every(({ redundancy }) => redundancy === undefined)) return { allowed: true };
  if (unready.length > 0) return reject(`copies of the data are already unavailable${suffix}`, false);
  if (stopping.length > 1) return reject("only one member that holds copies of the data may stop at a time", false);
  const backlogs = others.flatMap(({ id, redundancy }) => describeBacklog(id, redundancy) ?? []);
  return backlogs.length === 0 ? { allowed: true } : reject(backlogs.join("; "), true);
}
