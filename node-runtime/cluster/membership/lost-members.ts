/**
 * Removes a member whose data is lost, so that its node can rejoin automatically. The requesting node has authenticated with
 * the join token and claims to have no data. That claim alone is not trusted: the member must have been unresponsive for a
 * while, every other voter must be healthy, and removal happens at most once a minute. A removed member never votes again
 * under its old Raft id, whatever happens to its data.
 */
import { ApiProblem } from "../../http/problem.ts";
import { rejoinsPrefix } from "../keys.ts";
import type { ClusterContext } from "../context.ts";
import { toApiProblem, unhealthyClusterRetry } from "./etcd-admin.ts";
import { type Member, type MemberList, getMemberName, requireAllowed, formatEtcdId } from "./members.ts";
import { evaluateMembershipChange, type Voter } from "./quorum.ts";
import type { MemberStatusPoll } from "./member-status-poll.ts";

/** Since when a member has been unresponsive at every join request, and the time of the last request. */
interface UnresponsivePeriod {
  since: number;
  lastRequestAt: number;
}

export class LostMembers {
  readonly #context: ClusterContext;
  readonly #unresponsivePeriods = new Map<string, UnresponsivePeriod>();

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  /** @throws ApiProblem `not-leader`, `node-id-taken`, `quorum-would-be-lost`, `no-quorum`; nothing has then changed */
  async remove(nodeId: string, member: Member): Promise<MemberList> {
    const { isLeader, poller, client, directory, logger, changes } = this.#context;
    if (!isLeader()) throw new ApiProblem("not-leader", "only the leader can replace a member that has lost its data");
    const poll = await poller.pollFresh();
    this.#assertUnresponsive(nodeId, member, poll);
    assertOtherVotersHealthy(member, poll);
    const undo = await this.#recordRejoin(nodeId, member);
    try {
      const response = await unhealthyClusterRetry.execute(() => client.memberRemove(member.id));
      this.#unresponsivePeriods.delete(nodeId);
      logger.warn(
        { node: nodeId, member_id: formatEtcdId(member.id) },
        "a node restarted without its data: its old member was removed, and it is rejoining",
      );
      return directory.update(response);
    } catch (error) {
      await undo();
      throw toApiProblem(error, `cannot remove the old member of ${nodeId}`);
    } finally {
      changes.emit("membership");
    }
  }

  #assertUnresponsive(nodeId: string, member: Member, { reports }: MemberStatusPoll): void {
    const { unresponsiveMilliseconds } = this.#context.timing.lost;
    const requestedAt = performance.now();
    if (reports.find((report) => report.member.id === member.id)?.reachable === true) {
      this.#unresponsivePeriods.delete(nodeId);
      throw createNodeIsUpError(nodeId, "its etcd is responding");
    }
    const known = this.#unresponsivePeriods.get(nodeId);
    // After a long gap between requests, the member is not known to have been unresponsive in between.
    const since =
      known === undefined || requestedAt - known.lastRequestAt > unresponsiveMilliseconds ? requestedAt : known.since;
    this.#unresponsivePeriods.set(nodeId, { since, lastRequestAt: requestedAt });
    if (this.#context.presence.values.has(nodeId))
      throw createNodeIsUpError(nodeId, "it sent a heartbeat in the last few seconds");
    if (requestedAt - since >= unresponsiveMilliseconds) return;
    throw new ApiProblem(
      "node-id-taken",
      `${nodeId} is a member and has been unresponsive for ${Math.floor((requestedAt - since) / 1000)} s: after ` +
        `${unresponsiveMilliseconds / 1000} s its data is considered lost, and the node rejoins`,
      { headers: { "retry-after": "1" } },
    );
  }

  /**
   * Records the upcoming removal and starts the cooldown. Throws if the node rejoined recently.
   * @returns a function that cancels the cooldown
   */
  async #recordRejoin(nodeId: string, member: Member): Promise<() => Promise<void>> {
    const { store, events, now, nodeId: self } = this.#context;
    const { cooldownMilliseconds } = this.#context.timing.lost;
    const key = rejoinsPrefix + nodeId;
    const { id: lease } = await store.grantLease(cooldownMilliseconds);
    const clearCooldown = async (): Promise<void> => {
      // If this fails, the lease expires.
      await store.revokeLease(lease).catch(() => undefined);
    };
    const memberId = formatEtcdId(member.id);
    const at = new Date(now()).toISOString();
    const event = { type: "member-data-lost", id: `member-data-lost/${memberId}`, at, written_by: self } as const;
    for (;;) {
      const written = await events.append([{ ...event, node: nodeId, member_id: memberId }], {
        compare: [{ key, target: "createRevision", operator: "=", value: 0 }],
        then: [{ operation: "put", key, value: at, lease }],
      });
      if (written !== undefined) return clearCooldown;
      // The conflict may have been with another event.
      if ((await store.get(key)) === null) continue;
      await clearCooldown();
      throw new ApiProblem(
        "node-id-taken",
        `${nodeId} already rejoined without its data less than ${cooldownMilliseconds / 1000} s ago: check that its storage.data_dir ` +
          "persists across restarts and that no other node has this ID. It can rejoin after that time",
        { headers: { "retry-after": "5" } },
      );
    }
  }
}

function createNodeIsUpError(nodeId: string, evidence: string): ApiProblem {
  const detail = `${nodeId} is running: ${evidence}. Node IDs must be unique; change node.id on one of the two nodes`;
  return new ApiProblem("node-id-taken", detail);
}

/** No other voter may be down: with two replicas missing, the removed one could have held the last copy of a write. */
function assertOtherVotersHealthy(member: Member, { reports }: MemberStatusPoll): void {
  const context = `cannot replace ${getMemberName(member)} now`;
  const voters = reports.filter((report) => !report.member.learner);
  const missing = voters.filter((report) => report.member.id !== member.id && !report.healthy);
  if (missing.length > 0) {
    throw new ApiProblem(
      "quorum-would-be-lost",
      `${context}: other members are also unreachable (${missing.map((report) => getMemberName(report.member)).join(", ")}); bring them back first`,
    );
  }
  if (member.learner) return;
  const voterHealth = voters.map(({ member: { id }, healthy }): Voter => ({ id, healthy }));
  requireAllowed(evaluateMembershipChange(voterHealth, { kind: "remove", id: member.id }), context);
}
