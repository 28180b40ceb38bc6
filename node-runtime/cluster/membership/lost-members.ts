/**
 * Removes a member whose data is lost, so that its node can rejoin automatically. The requesting node has authenticated with
 * the join token and claims to have no data. That claim alone is not trusted: the member must have been unresponsive for a
 * while, and removal happens at most once a minute. A removed member never votes again under its old Raft id, whatever
 * happens to its data.
 *
 * Other members may be lost or down too. The removal is a log entry, so the quorum that commits it has every acknowledged
 * write, and removing a voter that is down never raises the size of the quorum.
 */
import { ApiProblem } from "../../http/problem.ts";
import { hasAlarm } from "../../store/etcd/alarms.ts";
import type { ClusterEvent } from "../events/event.ts";
import { rejoinsPrefix } from "../keys.ts";
import type { ClusterContext } from "../context.ts";
import { disarmOrphanedAlarms, toApiProblem, unhealthyClusterRetry } from "./etcd-admin.ts";
import { type Member, type MemberList, getMemberName, requireAllowed, formatEtcdId } from "./members.ts";
import { evaluateMembershipChange } from "./quorum.ts";
import { type MemberReport, type MemberStatusPoll, toVoters } from "./member-status-poll.ts";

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

  /** @throws ApiProblem `not-leader`, `node-id-taken`, `quorum-would-be-lost`, `no-quorum`, `conflict`; nothing has then changed */
  async remove(nodeId: string, member: Member): Promise<MemberList> {
    const { isLeader, poller, client, recorder } = this.#context;
    if (!isLeader()) throw new ApiProblem("not-leader", "only the leader can replace a member that has lost its data");
    const poll = await poller.pollFresh();
    const report = poll.reports.find((each) => each.member.id === member.id);
    this.#assertUnresponsive(nodeId, report);
    assertRemovable(member, poll);
    const event = this.#createEvent(nodeId, member);
    const errors = report?.errors ?? [];
    // The member's alarm blocks all writes until it is removed, so nothing can be recorded first.
    if (hasAlarm(errors, "CORRUPT") || hasAlarm(errors, "NOSPACE")) {
      const list = await this.#removeMember(nodeId, member);
      recorder.enqueue({ id: event.id, build: () => Promise.resolve({ event }) });
      await disarmOrphanedAlarms(client, list.members);
      return list;
    }
    const clearCooldown = await this.#recordRejoin(nodeId, event);
    try {
      return await this.#removeMember(nodeId, member);
    } catch (error) {
      await clearCooldown();
      throw error;
    }
  }

  async #removeMember(nodeId: string, member: Member): Promise<MemberList> {
    const { client, directory, logger, changes } = this.#context;
    try {
      const response = await unhealthyClusterRetry.execute(() => client.memberRemove(member.id));
      this.#unresponsivePeriods.delete(nodeId);
      logger.warn(
        { node: nodeId, member_id: formatEtcdId(member.id) },
        "a node restarted without its data: its old member was removed, and it is rejoining",
      );
      return directory.update(response);
    } catch (error) {
      throw toApiProblem(error, `cannot remove the old member of ${nodeId}`);
    } finally {
      changes.emit("membership");
    }
  }

  #assertUnresponsive(nodeId: string, report: MemberReport | undefined): void {
    const { unresponsiveMilliseconds } = this.#context.timing.lost;
    const requestedAt = performance.now();
    if (report?.reachable === true) {
      this.#unresponsivePeriods.delete(nodeId);
      throw createNodeIsUpError(nodeId, "its etcd is responding");
    }
    const known = this.#unresponsivePeriods.get(nodeId);
    // After a long gap between requests, the member is not known to have been unresponsive in between.
    const since =
      known === undefined || requestedAt - known.lastRequestAt > unresponsiveMilliseconds ? requestedAt : known.since;
    this.#unresponsivePeriods.set(nodeId, { since, lastRequestAt: requestedAt });
    // No lease expires under the CORRUPT alarm, so a presence record then proves nothing.
    if (this.#context.presence.values.has(nodeId) && !hasAlarm(report?.errors ?? [], "CORRUPT"))
      throw createNodeIsUpError(nodeId, "it sent a heartbeat in the last few seconds");
    if (requestedAt - since >= unresponsiveMilliseconds) return;
    throw new ApiProblem(
      "node-id-taken",
      `${nodeId} is a member and has been unresponsive for ${Math.floor((requestedAt - since) / 1000)} s: after ` +
        `${unresponsiveMilliseconds / 1000} s its data is considered lost, and the node rejoins`,
      { headers: { "retry-after": "1" } },
    );
  }

  #createEvent(nodeId: string, member: Member): ClusterEvent {
    const { now, nodeId: self } = this.#context;
    const memberId = formatEtcdId(member.id);
    const id = `member-data-lost/${memberId}`;
    const at = new Date(now()).toISOString();
    return { type: "member-data-lost", id, at, written_by: self, node: nodeId, member_id: memberId };
  }

  /**
   * Records the upcoming removal and starts the cooldown. Throws if the node rejoined recently.
   * @returns a function that cancels the cooldown
   */
  async #recordRejoin(nodeId: string, event: ClusterEvent): Promise<() => Promise<void>> {
    const { store, events } = this.#context;
    const { cooldownMilliseconds } = this.#context.timing.lost;
    const key = rejoinsPrefix + nodeId;
    const { id: lease } = await store.grantLease(cooldownMilliseconds);
    const clearCooldown = async (): Promise<void> => {
      // If this fails, the lease expires.
      await store.revokeLease(lease).catch(() => undefined);
    };
    for (;;) {
      const written = await events.append([event], {
        compare: [{ key, target: "createRevision", operator: "=", value: 0 }],
        then: [{ operation: "put", key, value: event.at, lease }],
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

/** Fails unless a healthy quorum commits the removal, and the leader's data is fit to be copied. */
function assertRemovable(member: Member, { reports, leaderId }: MemberStatusPoll): void {
  const unhealthy = reports.filter((report) => !report.healthy && report.member.id !== member.id);
  const names = unhealthy.map((report) => getMemberName(report.member)).join(", ");
  const context = `cannot replace ${getMemberName(member)} now${names === "" ? "" : ` (also unhealthy: ${names})`}`;
  if (unhealthy.some((report) => report.member.id === leaderId)) {
    throw new ApiProblem("conflict", `${context}: the leader is unhealthy, so its data must not be copied`);
  }
  if (member.learner) return;
  requireAllowed(evaluateMembershipChange(toVoters(reports), { kind: "remove", id: member.id }), context);
}
