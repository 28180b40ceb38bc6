/** Compares the state of all members: etcd's HashKV at one revision. */
import type { Logger } from "pino";
import { hasAlarm } from "../store/etcd/alarms.ts";
import { EtcdCallError } from "../store/etcd/grpc/status.ts";
import type { Chronicle, EventLog } from "./events/event-log.ts";
import { type EtcdAdmin, nobodysId } from "./membership/etcd-admin.ts";
import type { MemberClients } from "./membership/member-clients.ts";
import { nameOf } from "./membership/members.ts";
import type { MemberReport, RollCaller } from "./membership/roll-call.ts";

interface IntegrityMember extends MemberHash {
  readonly state: MemberIntegrity;
}

export interface IntegrityReport {
  readonly status: IntegrityVerdict["status"];
  readonly checkedAt: Date;
  /** The revision that was compared; null where no member could be asked. */
  readonly revision: number | null;
  readonly members: readonly IntegrityMember[];
  readonly differing: readonly string[];
  readonly reason: string | null;
}

interface IntegrityCheckerOptions {
  client: Pick<EtcdAdmin, "alarms" | "raise" | "disarm">;
  rollCaller: Pick<RollCaller, "fresh">;
  clients: MemberClients;
  nodeId: string;
  events: Pick<EventLog, "list">;
  chronicle: Pick<Chronicle, "note">;
  logger: Pick<Logger, "error">;
  now: () => number;
}

/** Members compact at slightly different times; then the hashes cover different history and are asked for again. */
const attempts = 4;
/** The same members are not reported again within this time. */
const quietMilliseconds = 3_600_000;

export class IntegrityChecker {
  readonly #options: IntegrityCheckerOptions;
  #last: IntegrityReport | null = null;
  #running: Promise<IntegrityReport> | undefined;

  constructor(options: IntegrityCheckerOptions) {
    this.#options = options;
  }

  /** The latest report; null before the first. */
  get last(): IntegrityReport | null {
    return this.#last;
  }

  /** Compares now. Callers that come meanwhile share the report. */
  check(): Promise<IntegrityReport> {
    this.#running ??= this.#check().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #check(): Promise<IntegrityReport> {
    let report = await this.#compare();
    for (let attempt = 2; attempt <= attempts && needsAnother(report); attempt += 1) report = await this.#compare();
    this.#last = report;
    if (report.status === "divergent") {
      this.#report(report);
      // The next comparison does what this one can't.
      await this.#correctAlarm(report).catch(() => undefined);
    }
    return report;
  }

  /**
   * etcd's leader takes itself for right, and its alarm may name a member that is; or nobody, where too few answered. Where
   * more than half agree the alarm goes to those that differ, so that they can be removed, and no other.
   */
  async #correctAlarm({ members }: IntegrityReport): Promise<void> {
    const { client } = this.#options;
    const right = members.filter(({ state }) => state === "equal").map(({ memberId }) => memberId);
    const wrong = members.filter(({ state, hash }) => state === "different" && hash !== null);
    if (wrong.length === 0 || right.length * 2 <= votersAmong(members)) return;
    const { alarms } = await client.alarms();
    const misplaced = alarms.filter(
      ({ alarm, memberID }) => alarm === "CORRUPT" && (memberID === nobodysId || right.includes(memberID)),
    );
    if (misplaced.length === 0) return;
    for (const { memberId } of wrong) await client.raise(memberId, "CORRUPT");
    for (const { memberID } of misplaced) await client.disarm(memberID, "CORRUPT");
  }

  /** Says so in the log, and once in the events. */
  #report({ differing, revision, checkedAt, reason }: IntegrityReport): void {
    const { logger, chronicle, nodeId } = this.#options;
    logger.error({ nodes: differing, revision }, `the members hold different states: ${reason ?? ""}`);
    const nodes = [...differing].sort();
    const id = `integrity-failure/${revision ?? 0}/${nodes.join(",")}`;
    chronicle.note({
      id,
      build: async () => {
        if (await this.#isKnown(nodes, checkedAt)) return undefined;
        const at = checkedAt.toISOString();
        return { event: { type: "integrity-failure", id, at, written_by: nodeId, revision: revision ?? 0, nodes } };
      },
    });
  }

  async #isKnown(nodes: readonly string[], at: Date): Promise<boolean> {
    const [latest] = await this.#options.events.list({ limit: 1, types: ["integrity-failure"] });
    if (latest?.event.type !== "integrity-failure") return false;
    const same = latest.event.nodes.join(",") === nodes.join(",");
    return same && Math.abs(at.getTime() - Date.parse(latest.event.at)) < quietMilliseconds;
  }

  async #compare(): Promise<IntegrityReport> {
    const { reports } = await this.#options.rollCaller.fresh();
    const revisions = reports
      .filter(({ reachable, member }) => reachable && !member.learner)
      .flatMap(({ revision }) => (revision === null ? [] : [revision]));
    const revision = revisions.length === 0 ? null : Math.min(...revisions);
    const hashes = await Promise.all(reports.map((report) => this.#hashOf(report, revision)));
    const { status, states, differing, reason } = judgeHashes(hashes, reports.length === 1);
    return {
      status,
      checkedAt: new Date(this.#options.now()),
      revision,
      members: hashes.map((hash, index) => ({ ...hash, state: states[index] ?? "unreachable" })),
      differing,
      reason,
    };
  }

  async #hashOf({ member, reachable, complaints, error }: MemberReport, revision: number | null): Promise<MemberHash> {
    const accused = hasAlarm(complaints, "CORRUPT");
    const base = { name: nameOf(member), memberId: member.id, hash: null, compactRevision: null, error, accused };
    if (!member.started) return { ...base, missing: "not-started" };
    // etcd's learners answer no HashKV.
    if (member.learner) return { ...base, missing: "learner" };
    if (!reachable || revision === null) return { ...base, missing: "unreachable" };
    // A hash reads the whole state.
    const timeoutMilliseconds = 30_000;
    try {
      const answer = await this.#options.clients.use(member, (client) =>
        client.hashKv(revision, { timeoutMilliseconds }),
      );
      return { ...base, hash: answer.hash, compactRevision: Number(answer.compact_revision), missing: null };
    } catch (failure) {
      const message = failure instanceof EtcdCallError ? failure.details : String(failure);
      return { ...base, missing: "unreachable", error: message };
    }
  }
}

/** Whether a compaction came in between. */
function needsAnother({ members }: IntegrityReport): boolean {
  return members.some(({ state, error }) => state === "incomparable" || error?.includes("compacted") === true);
}

/** What one member answered; `hash` is null where it could not be asked. */
export interface MemberHash {
  /** Node id, or what else the member is called. */
  readonly name: string;
  readonly memberId: string;
  readonly hash: number | null;
  readonly compactRevision: number | null;
  /** Why there is no hash. */
  readonly missing: "unreachable" | "learner" | "not-started" | null;
  readonly error: string | null;
  /** etcd itself has found its data to differ; that holds until the member is removed, or others are seen to differ. */
  readonly accused?: boolean;
}

/**
 * `equal` to the majority, `different` from it, `incomparable`: it has compacted to another revision, so its hash covers
 * other history; the others could not be asked.
 */
type MemberIntegrity = "equal" | "different" | "incomparable" | "unreachable" | "learner" | "not-started";

interface IntegrityVerdict {
  /** `unknown`: fewer than two members could be compared. */
  readonly status: "consistent" | "divergent" | "unknown";
  readonly states: readonly MemberIntegrity[];
  /** Names of the members that differ. Without a majority that agrees, all that were compared. */
  readonly differing: readonly string[];
  readonly reason: string | null;
}

/**
 * Whether members hold the same state, from their hashes at one revision.
 * @param alone whether there is one member only: then there is nothing to compare, and nothing that can differ
 */
export function judgeHashes(hashes: readonly MemberHash[], alone = hashes.length === 1): IntegrityVerdict {
  const asked = hashes.filter(({ hash }) => hash !== null);
  const groups = groupBy(asked, ({ compactRevision }) => String(compactRevision));
  const comparable = largest(groups) ?? [];
  const majority = majorityIn(comparable, votersAmong(hashes));
  const othersDiffer = majority !== undefined && majority.length < comparable.length;
  const states = hashes.map((member): MemberIntegrity => {
    if (member.accused === true && !(othersDiffer && majority.includes(member))) return "different";
    if (member.missing !== null) return member.missing;
    if (!comparable.includes(member)) return "incomparable";
    return majority?.includes(member) === true ? "equal" : "different";
  });
  const differing = hashes.filter((_member, index) => states[index] === "different").map(({ name }) => name);
  if (differing.length > 0) {
    const reason =
      majority === undefined
        ? `${differing.join(", ")} differ from each other and no majority agrees`
        : `${differing.join(", ")} ${differing.length === 1 ? "differs" : "differ"} from the majority`;
    return { status: "divergent", states, differing, reason };
  }
  if (comparable.length < 2 && !alone) {
    return { status: "unknown", states, differing, reason: "fewer than two members could be compared" };
  }
  const left = hashes.filter((_member, index) => states[index] !== "equal");
  const reason = left.length === 0 ? null : `not compared: ${left.map(({ name }) => name).join(", ")}`;
  return { status: "consistent", states, differing, reason };
}

function votersAmong(members: readonly MemberHash[]): number {
  return members.filter(({ missing }) => missing !== "learner" && missing !== "not-started").length;
}

/** All, where they agree, else those of the hash that more than half of the voters share; undefined where there is none. */
function majorityIn(members: readonly MemberHash[], voters: number): readonly MemberHash[] | undefined {
  const best = largest(groupBy(members, ({ hash }) => String(hash)));
  if (best === undefined) return undefined;
  return best.length === members.length || best.length * 2 > voters ? best : undefined;
}

function groupBy(members: readonly MemberHash[], key: (member: MemberHash) => string): MemberHash[][] {
  return [...Map.groupBy(members, key).values()];
}

function largest(groups: readonly MemberHash[][]): MemberHash[] | undefined {
  return groups.reduce<MemberHash[] | undefined>(
    (best, group) => (best === undefined || group.length > best.length ? group : best),
    undefined,
  );
}
