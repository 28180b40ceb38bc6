/** The subset of the etcd client that cluster management needs, so that tests can fake it, and the cached member list. */
import { ConstantBackoff, handleWhen, retry } from "cockatiel";
import { ApiProblem, type ProblemCode } from "../../http/problem.ts";
import type { EtcdClient } from "../../store/etcd/client.ts";
import { GrpcError, status as grpcStatus } from "../../grpc/status.ts";
import type { AlarmMember, AlarmResponse, MemberListResponse } from "../../store/etcd/generated/messages.ts";
import { formatEtcdId, type Member, type MemberList, toMemberList } from "./members.ts";

export type EtcdAdmin = Pick<
  EtcdClient,
  | "memberList"
  | "memberAdd"
  | "memberRemove"
  | "memberPromote"
  | "status"
  | "hashKv"
  | "alarms"
  | "activateAlarm"
  | "disarmAlarm"
  | "moveLeader"
  | "close"
>;

/**
 * Converts a failed etcd call to the API problem that is returned to the client.
 * @param context for example `remove node-3`
 */
export function toApiProblem(error: unknown, context: string): unknown {
  if (!(error instanceof GrpcError)) return error;
  const [code, fix] = classifyEtcdError(error);
  return new ApiProblem(code, `${context}: ${error.details.replace(/^etcdserver: /, "etcd: ")}${fix}`, {
    cause: error,
    ...(code === "no-quorum" || code === "join-busy" ? { headers: { "retry-after": "1" } } : {}),
  });
}

/** Returns true if etcd rejected a change because members are not connected. A restarted member counts only after 5 s. */
function isUnhealthyClusterError(error: unknown): boolean {
  return error instanceof GrpcError && error.details.includes("unhealthy cluster");
}

/** Returns true if a learner could not be promoted because it has not caught up. */
export function isLearnerNotReadyError(error: unknown): boolean {
  return error instanceof GrpcError && error.details.includes("in sync with leader");
}

function classifyEtcdError({ code, details }: GrpcError): [ProblemCode, string] {
  if (/no leader|request timed out/.test(details))
    return ["no-quorum", "; the change may or may not have been applied, so check the member list"];
  if (details.includes("too many learner"))
    return ["join-busy", "; wait until the joining node is promoted, or remove it"];
  if (details.includes("not enough started members")) {
    return ["quorum-would-be-lost", "; bring the other members back first"];
  }
  if (details.includes("unhealthy cluster")) {
    return [
      "peer-unreachable",
      "; etcd accepts this change only after the required members have been connected for 5 s: bring them back, then retry",
    ];
  }
  if (/member not found|removed/.test(details)) return ["not-a-member", ""];
  if (details.includes("not leader")) return ["not-leader", "; the leader has just changed, so retry"];
  if (/exist|bad leader transferee|in sync with leader/.test(details)) return ["conflict", ""];
  if (code === grpcStatus.UNAVAILABLE || code === grpcStatus.DEADLINE_EXCEEDED || code === grpcStatus.CANCELLED) {
    return ["peer-unreachable", "; check that the member is running and reachable at its client URL"];
  }
  return ["conflict", ""];
}

/** The member id of an alarm for which etcd found diverged states but no majority to single out a member. */
export const noMemberId = "0";

/**
 * Disarms the alarms of removed members, which etcd would keep while rejecting writes indefinitely.
 * @param includeUnattributed whether to also disarm an alarm that names no member, because the corrupted member has been identified
 * @returns the remaining alarms
 */
export async function disarmOrphanedAlarms(
  client: Pick<EtcdAdmin, "alarms" | "disarmAlarm">,
  members: readonly Pick<Member, "id">[],
  includeUnattributed = false,
): Promise<AlarmResponse["alarms"]> {
  const { alarms } = await client.alarms();
  const isOrphaned = ({ memberID }: AlarmMember): boolean =>
    memberID === noMemberId ? includeUnattributed : !members.some(({ id }) => id === memberID);
  for (const { memberID, alarm } of alarms.filter(isOrphaned)) await client.disarmAlarm(memberID, alarm);
  return alarms.filter((alarm) => !isOrphaned(alarm));
}

interface MemberDirectoryOptions {
  client: Pick<EtcdAdmin, "memberList">;
  /** @see toMemberList */
  nodeAt: (address: string) => string | undefined;
}

/** Caches the last known member list. */
export class MemberDirectory {
  readonly #options: MemberDirectoryOptions;
  #current: MemberList | undefined;

  constructor(options: MemberDirectoryOptions) {
    this.#options = options;
  }

  /** Undefined before the first read. */
  get current(): MemberList | undefined {
    return this.#current;
  }

  /**
   * Reads the list that a quorum agrees on.
   * @throws GrpcError without a quorum
   */
  async read(): Promise<MemberList> {
    return this.update(await this.#options.client.memberList(true));
  }

  /** Returns the local member's list, or the cached one if there is no leader. */
  async latest(): Promise<MemberList> {
    try {
      return this.update(await this.#options.client.memberList(false));
    } catch (error) {
      if (this.#current !== undefined) return this.#current;
      throw error;
    }
  }

  getNodeId(memberId: string): string {
    return this.#current?.members.find(({ id }) => id === memberId)?.nodeId ?? `member-${formatEtcdId(memberId)}`;
  }

  /** Like `getNodeId`, but fetches the list if the member is unknown. */
  async fetchNodeId(memberId: string): Promise<string> {
    if (this.#current?.members.some(({ id }) => id === memberId) !== true) await this.latest();
    return this.getNodeId(memberId);
  }

  update(response: MemberListResponse): MemberList {
    this.#current = toMemberList(response, this.#options.nodeAt);
    return this.#current;
  }
}

/** Retries a change for 6 s if etcd rejects it because a member has been connected for less than 5 s. */
export const unhealthyClusterRetry = retry(handleWhen(isUnhealthyClusterError), {
  maxAttempts: 12,
  backoff: new ConstantBackoff(500),
});
