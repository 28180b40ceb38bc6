/** The membership changes behind the API routes. Any node can serve them. */
import { ApiProblem } from "../../http/problem.ts";
import type { PresenceKeeper } from "../presence/keeper.ts";
import type { AdmissionRecord } from "../presence/records.ts";
import { disarmGone, type EtcdAdmin, etcdProblem, type MemberDirectory, nobodysId, settling } from "./etcd-admin.ts";
import type { Leadership, LeadershipMove } from "./leadership.ts";
import { addLearner, type Admissions, type NewNode } from "./learners.ts";
import type { MemberClients } from "./member-clients.ts";
import { type Member, type MemberList, memberOfNode, nameOf, notAMember, requireAllowed } from "./members.ts";
import { judgeChange } from "./quorum.ts";
import type { MemberReport, RollCaller } from "./roll-call.ts";

interface RemovalOptions {
  nodeId: string;
  client: Pick<EtcdAdmin, "memberRemove" | "alarms" | "disarm">;
  clients: MemberClients;
  directory: MemberDirectory;
  rollCaller: RollCaller;
  leadership: Leadership;
  admissions: Admissions;
  presence: Pick<PresenceKeeper, "withdraw" | "start">;
}

interface RemovalResult {
  /** Null for a node that was admitted but is not a member. */
  readonly removed: Member | null;
  readonly members: MemberList;
  readonly warnings: readonly string[];
}

/** Removes members from the cluster, for remove-node and leave. */
export class Removal {
  readonly #options: RemovalOptions;

  constructor(options: RemovalOptions) {
    this.#options = options;
  }

  /**
   * Removes a node. A leader transfers leadership first. With `force`, only etcd's own safety check applies. The last member
   * is never removed.
   * @throws ApiProblem `not-a-member`, `quorum-would-be-lost`, `no-quorum`
   */
  async remove(nodeId: string, force: boolean): Promise<RemovalResult> {
    const { client, directory, admissions } = this.#options;
    const list = await directory.read().catch((error: unknown) => {
      throw etcdProblem(error, `${nodeId} can't be removed`);
    });
    const member = memberOfNode(list, nodeId);
    if (member === undefined) {
      if (await admissions.withdraw(nodeId)) return { removed: null, members: list, warnings: [] };
      throw notAMember(nodeId, list.members.map(nameOf));
    }
    const warnings = await this.#clearTheWay(member, force);
    const { alarms } = await client.alarms();
    const differs = alarms.some(
      ({ alarm, memberID }) => alarm === "CORRUPT" && (memberID === member.id || memberID === nobodysId),
    );
    if (differs) return { ...(await this.#takeDiffering(member)), warnings };
    // Withdraw first, because the removed member's node loses its store.
    await admissions.withdraw(nodeId);
    return { removed: member, members: await this.#take(member), warnings };
  }

  /** Nothing can be written until the CORRUPT alarm is disarmed, and the alarm recurs while the member exists. */
  async #takeDiffering(member: Member): Promise<Pick<RemovalResult, "removed" | "members">> {
    const { client, admissions, nodeId } = this.#options;
    if (member.nodeId === nodeId) {
      throw new ApiProblem(
        "conflict",
        `${nodeId} can't leave by itself while its data differs: ask another node to remove it`,
      );
    }
    const members = await this.#take(member);
    await disarmGone(client, members.members, true);
    await admissions.withdraw(nameOf(member));
    return { removed: member, members };
  }

  /**
   * Checks that a voter can be removed safely, and transfers leadership away from it.
   * @returns warnings
   */
  async #clearTheWay(member: Member, force: boolean): Promise<readonly string[]> {
    if (member.learner) return [];
    const { rollCaller, leadership } = this.#options;
    const { reports, leaderId } = await rollCaller.fresh();
    const voters = reports
      .filter((report) => !report.member.learner)
      .map((report) => ({ id: nameOf(report.member), healthy: report.healthy }));
    const change = { kind: "remove", id: nameOf(member) } as const;
    const warnings = requireAllowed(judgeChange(voters, change, force), `${nameOf(member)} can't be removed`);
    if (leaderId === member.id) await leadership.move({ kind: "transfer" });
    return warnings;
  }

  async #take(member: Member): Promise<MemberList> {
    const { client, clients, directory, nodeId, presence, rollCaller } = this.#options;
    try {
      if (member.nodeId !== nodeId) {
        return directory.accept(await settling.execute(() => client.memberRemove(member.id)));
      }
      // A removed member stops immediately, so it may not respond, and its store is unusable afterwards.
      const other = otherVoter((await rollCaller.fresh()).reports, member);
      await presence.withdraw();
      return directory.accept(
        await settling.execute(() => clients.use(other, (remote) => remote.memberRemove(member.id))),
      );
    } catch (error) {
      if (member.nodeId === nodeId) presence.start();
      throw etcdProblem(error, `${nameOf(member)} can't be removed`);
    }
  }
}

function otherVoter(reports: readonly MemberReport[], member: Member): Member {
  const others = reports.filter((report) => report.healthy && !report.member.learner && report.member.id !== member.id);
  const other = others.find((report) => report.leaderId === report.member.id) ?? others[0];
  if (other !== undefined) return other.member;
  throw new ApiProblem("quorum-would-be-lost", `no healthy voter but ${nameOf(member)} is there to decide its removal`);
}

interface AdmissionResult {
  readonly admission: AdmissionRecord;
  readonly members: MemberList;
  readonly warnings: readonly string[];
}

/** Membership operations. Each rejects with an ApiProblem, in which case nothing has changed. */
export interface MembershipChanges {
  /** Admits a node, which then joins automatically. */
  addNode(node: NewNode): Promise<AdmissionResult>;
  removeNode(nodeId: string, options: { force: boolean }): Promise<RemovalResult>;
  /** Removes this node. */
  leave(): Promise<RemovalResult>;
  /** Admits `successor`. `nodeId` is removed once the successor is a voter, or immediately if it is unhealthy. */
  replaceNode(nodeId: string, successor: NewNode): Promise<AdmissionResult>;
  /** @param to node id. Default: the healthy voter with the most up-to-date log. */
  transferLeadership(to?: string): Promise<LeadershipMove>;
}

interface MembershipOptions {
  nodeId: string;
  client: Pick<EtcdAdmin, "memberAdd">;
  directory: MemberDirectory;
  rollCaller: RollCaller;
  leadership: Leadership;
  removal: Removal;
  admissions: Admissions;
  /** Called after each change. */
  onChange: () => void;
}

export class Membership implements MembershipChanges {
  readonly #options: MembershipOptions;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /**
   * Returns the member list that a quorum agrees on.
   * @throws ApiProblem `no-quorum`
   */
  members(): Promise<MemberList> {
    return this.#options.directory.read().catch((error: unknown) => {
      throw etcdProblem(error, "the members can't be read");
    });
  }

  /** Adds a non-voting member, which is promoted once it has caught up. */
  async addLearner(peerUrls: readonly string[]): Promise<{ member: Member; members: MemberList }> {
    const added = await addLearner(this.#options.client, this.#options.directory, peerUrls);
    this.#options.onChange();
    return added;
  }

  async addNode(node: NewNode): Promise<AdmissionResult> {
    const members = await this.members();
    if (memberOfNode(members, node.nodeId) !== undefined) {
      throw new ApiProblem("conflict", `${node.nodeId} is a member already; give the new node another id`);
    }
    const warnings = await this.#warningsOf(node);
    return { admission: await this.#options.admissions.admit(node), members, warnings };
  }

  async removeNode(nodeId: string, { force }: { force: boolean }): Promise<RemovalResult> {
    const result = await this.#options.removal.remove(nodeId, force);
    if (nodeId !== this.#options.nodeId) this.#options.onChange();
    return result;
  }

  leave(): Promise<RemovalResult> {
    return this.removeNode(this.#options.nodeId, { force: false });
  }

  async replaceNode(nodeId: string, successor: NewNode): Promise<AdmissionResult> {
    const members = await this.members();
    if (memberOfNode(members, nodeId) === undefined) throw notAMember(nodeId, members.members.map(nameOf));
    if (successor.role !== "member") {
      throw new ApiProblem("invalid-request", "body role: must be member, since the successor of a member votes");
    }
    if (memberOfNode(members, successor.nodeId) !== undefined) {
      const detail =
        successor.nodeId === nodeId
          ? `a node can't replace itself under the same id: POST remove-node ${nodeId}, then add-node, then start it with an empty data directory`
          : `${successor.nodeId} is a member already; give the new node another id`;
      throw new ApiProblem("conflict", detail);
    }
    const { reports } = await this.#options.rollCaller.fresh();
    const sound = reports.find(({ member }) => member.nodeId === nodeId)?.healthy === true;
    if (!sound) return this.#replaceDead(nodeId, successor);
    const warnings = await this.#warningsOf(successor);
    return { admission: await this.#options.admissions.admit(successor, nodeId), members, warnings };
  }

  /** etcd accepts no new member while another is down, so the dead member is removed first. */
  async #replaceDead(nodeId: string, successor: NewNode): Promise<AdmissionResult> {
    const { members, warnings } = await this.removeNode(nodeId, { force: false });
    return { admission: await this.#options.admissions.admit(successor), members, warnings };
  }

  async transferLeadership(to?: string): Promise<LeadershipMove> {
    const move = await this.#options.leadership.move({ kind: "transfer", ...(to === undefined ? {} : { to }) });
    this.#options.onChange();
    return move;
  }

  async #warningsOf({ role }: NewNode): Promise<string[]> {
    if (role === "gateway") return [];
    const { quorum, reports } = await this.#options.rollCaller.fresh();
    const warnings: string[] = [];
    if (!quorum.ok) warnings.push("the members have no quorum now: the node joins when they have one");
    const learner = reports.find(({ member }) => member.learner);
    if (learner !== undefined) {
      warnings.push(`${nameOf(learner.member)} is still joining: one node joins at a time, this one waits its turn`);
    }
    if (quorum.voters % 2 === 1) {
      warnings.push(
        `${quorum.voters + 1} voters survive no more failures than ${quorum.voters} do: add two, or replace one`,
      );
    }
    return warnings;
  }
}
