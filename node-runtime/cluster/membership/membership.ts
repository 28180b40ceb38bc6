/** The membership changes behind the API routes. Any node can serve them. */
import { ApiProblem } from "../../http/problem.ts";
import type { AdmissionRecord } from "../presence/records.ts";
import type { ClusterContext } from "../context.ts";
import { type EtcdAdmin, MemberDirectory, toApiProblem, unhealthyClusterRetry } from "./etcd-admin.ts";
import { type LeadershipTransferResult, transferLeadership } from "./leadership.ts";
import type { NewNode } from "./learners.ts";
import { type Member, type MemberList, findMemberByNodeId, getMemberName, createNotAMemberError } from "./members.ts";
import { type RemovalResult, removeNode } from "./removal.ts";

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
  transferLeadership(to?: string): Promise<LeadershipTransferResult>;
}

export class Membership implements MembershipChanges {
  readonly #context: ClusterContext;

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  /**
   * Returns the member list that a quorum agrees on.
   * @throws ApiProblem `no-quorum`
   */
  members(): Promise<MemberList> {
    return this.#context.directory.read().catch((error: unknown) => {
      throw toApiProblem(error, "cannot read the member list");
    });
  }

  /** Adds a non-voting member, which is promoted once it has caught up. */
  async addLearner(peerUrls: readonly string[]): Promise<{ member: Member; members: MemberList }> {
    const added = await addLearner(this.#context.client, this.#context.directory, peerUrls);
    this.#context.changes.emit("membership");
    return added;
  }

  async addNode(node: NewNode): Promise<AdmissionResult> {
    const members = await this.members();
    if (findMemberByNodeId(members, node.nodeId) !== undefined) {
      throw new ApiProblem("conflict", `${node.nodeId} is already a member; give the new node a different ID`);
    }
    const warnings = await this.#getJoinWarnings(node);
    return { admission: await this.#context.admissions.admit(node), members, warnings };
  }

  async removeNode(nodeId: string, { force }: { force: boolean }): Promise<RemovalResult> {
    const result = await removeNode(this.#context, nodeId, force);
    if (nodeId !== this.#context.nodeId) this.#context.changes.emit("membership");
    return result;
  }

  leave(): Promise<RemovalResult> {
    return this.removeNode(this.#context.nodeId, { force: false });
  }

  async replaceNode(nodeId: string, successor: NewNode): Promise<AdmissionResult> {
    const members = await this.members();
    if (findMemberByNodeId(members, nodeId) === undefined)
      throw createNotAMemberError(nodeId, members.members.map(getMemberName));
    if (successor.role !== "member") {
      throw new ApiProblem(
        "invalid-request",
        "body role: must be member, because the replacement of a member must be a voter",
      );
    }
    if (findMemberByNodeId(members, successor.nodeId) !== undefined) {
      const detail =
        successor.nodeId === nodeId
          ? `a node cannot be replaced under the same ID: POST remove-node for ${nodeId}, then add-node, then start it with an empty data directory`
          : `${successor.nodeId} is already a member; give the new node a different ID`;
      throw new ApiProblem("conflict", detail);
    }
    const { reports } = await this.#context.poller.pollFresh();
    const isHealthy = reports.find(({ member }) => member.nodeId === nodeId)?.healthy === true;
    if (!isHealthy) return this.#replaceDead(nodeId, successor);
    const warnings = await this.#getJoinWarnings(successor);
    return { admission: await this.#context.admissions.admit(successor, nodeId), members, warnings };
  }

  /** etcd accepts no new member while another is down, so the dead member is removed first. */
  async #replaceDead(nodeId: string, successor: NewNode): Promise<AdmissionResult> {
    const { members, warnings } = await this.removeNode(nodeId, { force: false });
    return { admission: await this.#context.admissions.admit(successor), members, warnings };
  }

  async transferLeadership(to?: string): Promise<LeadershipTransferResult> {
    const result = await transferLeadership(this.#context, { kind: "transfer", to });
    this.#context.changes.emit("membership");
    return result;
  }

  async #getJoinWarnings({ role }: NewNode): Promise<string[]> {
    if (role === "gateway") return [];
    const { quorum, reports } = await this.#context.poller.pollFresh();
    const warnings: string[] = [];
    if (!quorum.ok) warnings.push("the cluster has no quorum: the node will join when the quorum is restored");
    const learner = reports.find(({ member }) => member.learner);
    if (learner !== undefined) {
      warnings.push(
        `${getMemberName(learner.member)} is still joining: only one node can join at a time, so the new node will wait`,
      );
    }
    if (quorum.voters % 2 === 1) {
      warnings.push(
        `${quorum.voters + 1} voters tolerate no more failures than ${quorum.voters}: add two members, or replace one`,
      );
    }
    return warnings;
  }
}

/**
 * Adds a non-voting member.
 * @throws ApiProblem `join-busy` while there is another learner, `no-quorum`, `conflict`
 */
export async function addLearner(
  client: Pick<EtcdAdmin, "memberAdd">,
  directory: MemberDirectory,
  peerUrls: readonly string[],
): Promise<{ member: Member; members: MemberList }> {
  const context = `cannot add a member at ${peerUrls.join(", ")}`;
  const response = await unhealthyClusterRetry
    .execute(() => client.memberAdd(peerUrls, true))
    .catch((error: unknown) => {
      throw toApiProblem(error, context);
    });
  const members = directory.update(response);
  const member = members.members.find(({ id }) => id === response.member.ID);
  if (member === undefined) throw new Error(`${context}: the new member is missing from etcd's response`);
  return { member, members };
}
