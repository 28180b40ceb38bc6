/** Admits new nodes, and promotes the learners that have caught up. */
import { logFirstFailure, Loop } from "../../common/loop.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Store } from "../../store/store.ts";
import { admittedPrefix } from "../keys.ts";
import { admissionRecord, type AdmissionRecord, parseRecord } from "../presence/records.ts";
import type { ClusterContext } from "../context.ts";
import { isLearnerNotReadyError } from "./etcd-admin.ts";
import { type Member, findMemberByNodeId, getMemberName } from "./members.ts";
import { evaluateMembershipChange } from "./quorum.ts";
import { toVoters } from "./member-status-poll.ts";
import { removeNode } from "./removal.ts";

export interface NewNode {
  readonly nodeId: string;
  /** The `host:port` at which its peers will reach it. */
  readonly address: string;
  readonly role: "member" | "gateway";
}

/** Nodes that may join although no config lists them (add-node). */
export class Admissions {
  readonly #store: Pick<Store, "get" | "txn" | "range">;
  readonly #now: () => number;

  constructor(store: Pick<Store, "get" | "txn" | "range">, now: () => number) {
    this.#store = store;
    this.#now = now;
  }

  /** Returns a node's admission, or null if it has none. */
  async find(nodeId: string): Promise<AdmissionRecord | null> {
    const entry = await this.#store.get(admittedPrefix + nodeId);
    return entry === null ? null : (parseRecord(admissionRecord, entry.value) ?? null);
  }

  async all(): Promise<AdmissionRecord[]> {
    const { entries } = await this.#store.range({ prefix: admittedPrefix });
    return entries.flatMap(({ value }) => parseRecord(admissionRecord, value) ?? []);
  }

  /**
   * Admits a node. Idempotent for the same parameters.
   * @throws ApiProblem `conflict` if it was admitted with different parameters
   */
  async admit({ nodeId, address, role }: NewNode, replaces: string | null = null): Promise<AdmissionRecord> {
    const key = admittedPrefix + nodeId;
    const record = { node_id: nodeId, address, role, admitted_at: new Date(this.#now()).toISOString(), replaces };
    const { succeeded } = await this.#store.txn({
      compare: [{ key, target: "createRevision", operator: "=", value: 0 }],
      then: [{ operation: "put", key, value: JSON.stringify(record) }],
    });
    if (succeeded) return record;
    const known = await this.find(nodeId);
    if (known?.address === address && known.role === role && known.replaces === replaces) return known;
    const as = known === null ? "with different settings" : `as ${known.role} at ${known.address}`;
    throw new ApiProblem(
      "conflict",
      `${nodeId} has already been added ${as}; to undo that, POST remove-node with its node_id`,
    );
  }

  /** Marks the replacement as done. The record remains, with `replaces` cleared. */
  async markReplacementDone(record: AdmissionRecord): Promise<void> {
    const key = admittedPrefix + record.node_id;
    await this.#store.txn({
      compare: [{ key, target: "value", operator: "=", value: JSON.stringify(record) }],
      then: [{ operation: "put", key, value: JSON.stringify({ ...record, replaces: null }) }],
    });
  }

  /** @returns whether the admission existed */
  async withdraw(nodeId: string): Promise<boolean> {
    const { results } = await this.#store.txn({ then: [{ operation: "delete", key: admittedPrefix + nodeId }] });
    const [first] = results;
    return first?.operation === "delete" && first.deleted > 0;
  }
}

/** Runs on every node, but only the leader acts. */
export function startLearnerPromoter(context: ClusterContext): Loop {
  const firstSeen = new Map<string, number>();
  return new Loop({
    round: () => promoteLearners(context, firstSeen),
    onError: logFirstFailure(context.logger, "cannot check the learners for promotion"),
  });
}

async function promoteLearners(context: ClusterContext, firstSeen: Map<string, number>): Promise<number> {
  const { idle, learning } = context.timing.promotion;
  if (!context.isLeader()) return idle;
  const { members } = await context.directory.read();
  for (const member of members) if (member.learner && member.started) await promote(context, member);
  await removeAbandonedLearners(context, members, firstSeen);
  await finishReplacements(context);
  return members.some(({ learner }) => learner) ? learning : idle;
}

/** Does nothing if the learner has not caught up, is unreachable, or promoting it now would endanger quorum. */
async function promote(context: ClusterContext, learner: Member): Promise<void> {
  const { client, directory, poller, logger, changes } = context;
  const { reports } = await poller.pollFresh();
  const report = reports.find(({ member }) => member.id === learner.id);
  if (report?.reachable !== true) return;
  if (!evaluateMembershipChange(toVoters(reports), { kind: "promote", id: learner.id }).allowed) return;
  try {
    directory.update(await client.memberPromote(learner.id));
  } catch (error) {
    if (isLearnerNotReadyError(error)) return;
    throw error;
  }
  logger.info({ node: getMemberName(learner) }, "a learner has caught up and was promoted to a voter");
  changes.emit("membership");
}

/**
 * A learner that never started, and that neither the config nor an admission names, is left from a scale-up that was reverted.
 * It has no data, it blocks every join, and remove-node cannot name it.
 * @param firstSeen by member id. The delay covers a leader that has yet to receive the config with the new node.
 */
async function removeAbandonedLearners(
  { client, directory, logger, changes, now, timing }: ClusterContext,
  members: readonly Member[],
  firstSeen: Map<string, number>,
): Promise<void> {
  const abandoned = members.filter(({ learner, started, nodeId }) => learner && !started && nodeId === null);
  for (const id of firstSeen.keys()) if (!abandoned.some((member) => member.id === id)) firstSeen.delete(id);
  for (const { id, peerUrls } of abandoned) {
    const since = firstSeen.get(id) ?? now();
    firstSeen.set(id, since);
    if (now() - since < timing.abandonedLearnerMilliseconds) continue;
    directory.update(await client.memberRemove(id));
    logger.info({ peerUrls }, "removed a learner that never started, and that the config no longer lists");
    changes.emit("membership");
  }
}

/** Removes each node that is being replaced as soon as its successor is a voter. */
async function finishReplacements(context: ClusterContext): Promise<void> {
  const { admissions, directory, logger, changes } = context;
  for (const record of await admissions.all()) {
    if (record.replaces === null) continue;
    const list = await directory.read();
    const successor = findMemberByNodeId(list, record.node_id);
    if (successor === undefined || successor.learner) continue;
    if (findMemberByNodeId(list, record.replaces) !== undefined) {
      await removeNode(context, record.replaces, false);
      logger.info({ node: record.replaces, by: record.node_id }, "a node has been replaced");
      changes.emit("membership");
    }
    await admissions.markReplacementDone(record);
  }
}
