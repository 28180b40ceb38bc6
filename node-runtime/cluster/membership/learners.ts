/** Adds members as learners and promotes those that have caught up. */
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Store } from "../../store/store.ts";
import { admittedPrefix } from "../keys.ts";
import { admissionRecord, type AdmissionRecord, parseRecord } from "../presence/records.ts";
import {
  type EtcdAdmin,
  toApiProblem,
  isLearnerNotReadyError,
  type MemberDirectory,
  unhealthyClusterRetry,
} from "./etcd-admin.ts";
import { type Member, type MemberList, findMemberByNodeId, getMemberName } from "./members.ts";
import type { MemberRemover } from "./membership.ts";
import { evaluateMembershipChange } from "./quorum.ts";
import { type MemberStatusPoller, toVoters } from "./member-status-poll.ts";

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

interface LearnerPromoterOptions {
  client: Pick<EtcdAdmin, "memberPromote">;
  directory: MemberDirectory;
  poller: MemberStatusPoller;
  admissions: Admissions;
  removal: MemberRemover;
  isEventWriter: () => boolean;
  logger: Pick<Logger, "info" | "warn">;
  onChange: () => void;
  /** Interval between checks. Default 5 s without a learner, 500 ms with one. */
  intervalMilliseconds?: { idle: number; learning: number };
}

/** Runs on every node, but only the coordinator acts. */
export class LearnerPromoter {
  readonly #options: LearnerPromoterOptions;
  readonly #loop: Loop;

  constructor(options: LearnerPromoterOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: () => this.#round(),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1) options.logger.warn({ err: error }, "cannot check the learners for promotion");
      },
    });
  }

  wake(): void {
    this.#loop.wake();
  }

  close(): Promise<void> {
    return this.#loop.close();
  }

  async #round(): Promise<number> {
    const {
      isEventWriter,
      directory,
      intervalMilliseconds: { idle, learning } = { idle: 5_000, learning: 500 },
    } = this.#options;
    if (!isEventWriter()) return idle;
    const { members } = await directory.read();
    const learners = members.filter(({ learner, started }) => learner && started);
    let remaining = 0;
    for (const learner of learners) if (!(await this.#promote(learner))) remaining += 1;
    await this.#finishReplacements();
    return remaining > 0 || members.some(({ learner }) => learner) ? learning : idle;
  }

  /** @returns false if the learner has not caught up, is unreachable, or promoting it now would endanger quorum */
  async #promote(learner: Member): Promise<boolean> {
    const { client, directory, poller, logger, onChange } = this.#options;
    const { reports } = await poller.pollFresh();
    const report = reports.find(({ member }) => member.id === learner.id);
    if (report?.reachable !== true) return false;
    if (!evaluateMembershipChange(toVoters(reports), { kind: "promote", id: learner.id }).allowed) return false;
    try {
      directory.update(await client.memberPromote(learner.id));
    } catch (error) {
      if (isLearnerNotReadyError(error)) return false;
      throw error;
    }
    logger.info({ node: getMemberName(learner) }, "a learner has caught up and was promoted to a voter");
    onChange();
    return true;
  }

  /** Removes each node that is being replaced as soon as its successor is a voter. */
  async #finishReplacements(): Promise<void> {
    const { admissions, directory, removal, logger, onChange } = this.#options;
    for (const record of await admissions.all()) {
      if (record.replaces === null) continue;
      const list = await directory.read();
      const successor = findMemberByNodeId(list, record.node_id);
      if (successor === undefined || successor.learner) continue;
      if (findMemberByNodeId(list, record.replaces) !== undefined) {
        await removal.remove(record.replaces, false);
        logger.info({ node: record.replaces, by: record.node_id }, "a node has been replaced");
        onChange();
      }
      await admissions.markReplacementDone(record);
    }
  }
}
