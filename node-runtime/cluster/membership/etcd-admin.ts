/** etcd as the cluster's own work needs it, so that tests can stand in, and the member list that it last gave. */
import { ConstantBackoff, handleWhen, retry } from "cockatiel";
import { ApiProblem, type ProblemCode } from "../../http/problem.ts";
import type { EtcdClient } from "../../store/etcd/client.ts";
import { EtcdCallError, status as grpcStatus } from "../../store/etcd/grpc/status.ts";
import type { AlarmMember, AlarmResponse, MemberListResponse } from "../../store/etcd/generated/messages.ts";
import { type Member, type MemberList, membersOf } from "./members.ts";

export type EtcdAdmin = Pick<
  EtcdClient,
  | "memberList"
  | "memberAdd"
  | "memberRemove"
  | "memberPromote"
  | "status"
  | "hashKv"
  | "alarms"
  | "raise"
  | "disarm"
  | "moveLeader"
  | "close"
>;

/** A call of etcd that failed, as the problem that a client is answered with. @param what for example `remove node-3` */
export function etcdProblem(error: unknown, what: string): unknown {
  if (!(error instanceof EtcdCallError)) return error;
  const [code, fix] = meaningOf(error);
  return new ApiProblem(code, `${what}: ${error.details.replace(/^etcdserver: /, "etcd says: ")}${fix}`, {
    cause: error,
    ...(code === "no-quorum" || code === "join-busy" ? { headers: { "retry-after": "1" } } : {}),
  });
}

/**
 * Whether etcd refused a change since members are not connected, or not for long enough: one that has just come up counts
 * after 5 s.
 */
function isUnsettled(error: unknown): boolean {
  return error instanceof EtcdCallError && error.details.includes("unhealthy cluster");
}

/** Whether a learner could not be promoted since it has not caught up yet. */
export function isLagging(error: unknown): boolean {
  return error instanceof EtcdCallError && error.details.includes("in sync with leader");
}

function meaningOf({ code, details }: EtcdCallError): [ProblemCode, string] {
  if (/no leader|request timed out/.test(details))
    return ["no-quorum", "; nothing may have been changed, look at the members"];
  if (details.includes("too many learner"))
    return ["join-busy", "; wait until the node that joins now is promoted, or remove it"];
  if (details.includes("not enough started members")) {
    return ["quorum-would-be-lost", "; bring the other members back first"];
  }
  if (details.includes("unhealthy cluster")) {
    return [
      "peer-unreachable",
      "; it takes such a change only while the members it needs have been connected for 5 s: bring them back, and try again",
    ];
  }
  if (/member not found|removed/.test(details)) return ["not-a-member", ""];
  if (details.includes("not leader")) return ["not-leader", "; leadership has just moved, try again"];
  if (/exist|bad leader transferee|in sync with leader/.test(details)) return ["conflict", ""];
  if (code === grpcStatus.UNAVAILABLE || code === grpcStatus.DEADLINE_EXCEEDED || code === grpcStatus.CANCELLED) {
    return ["peer-unreachable", "; is the member up, and reachable at its client URL?"];
  }
  return ["conflict", ""];
}

/** Whose alarm it is where etcd has found states that differ, and no majority that says which is wrong. */
export const nobodysId = "0";

/**
 * etcd keeps the alarm of a member that is gone, and refuses writes for ever.
 * @param nobodys whether one that names no member goes, too: somebody has said who was wrong
 * @returns the alarms that are up
 */
export async function disarmGone(
  client: Pick<EtcdAdmin, "alarms" | "disarm">,
  members: readonly Pick<Member, "id">[],
  nobodys = false,
): Promise<AlarmResponse["alarms"]> {
  const { alarms } = await client.alarms();
  const isGone = ({ memberID }: AlarmMember): boolean =>
    memberID === nobodysId ? nobodys : !members.some(({ id }) => id === memberID);
  for (const { memberID, alarm } of alarms.filter(isGone)) await client.disarm(memberID, alarm);
  return alarms.filter((alarm) => !isGone(alarm));
}

interface DirectoryOptions {
  client: Pick<EtcdAdmin, "memberList">;
  /** @see membersOf */
  nodeAt: (address: string) => string | undefined;
}

/** The member list as it was last seen. */
export class MemberDirectory {
  readonly #options: DirectoryOptions;
  #current: MemberList | undefined;

  constructor(options: DirectoryOptions) {
    this.#options = options;
  }

  /** Undefined before the first look. */
  get current(): MemberList | undefined {
    return this.#current;
  }

  /** Reads the list that a majority agrees on. @throws EtcdCallError without a quorum */
  async read(): Promise<MemberList> {
    return this.accept(await this.#options.client.memberList(true));
  }

  /** The list as this node's member has it; without a leader, as it was last seen. */
  async latest(): Promise<MemberList> {
    try {
      return this.accept(await this.#options.client.memberList(false));
    } catch (error) {
      if (this.#current !== undefined) return this.#current;
      throw error;
    }
  }

  /** Takes over the list that came with another answer. */
  accept(answer: MemberListResponse): MemberList {
    this.#current = membersOf(answer, this.#options.nodeAt);
    return this.#current;
  }
}

// Patience with etcd's rule that members count only when they have been connected for 5 s.

/** Asks for a change again, for 6 s, that etcd refuses since a member has just come up. */
export const settling = retry(handleWhen(isUnsettled), { maxAttempts: 12, backoff: new ConstantBackoff(500) });
