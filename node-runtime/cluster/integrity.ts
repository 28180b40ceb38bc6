/** Compares the state of all members: etcd's HashKV at one revision. */
import { maxHashedBytes, tooLargeToHash } from "../etcd/database-file.ts";
import { hasAlarm } from "../store/etcd/alarms.ts";
import { GrpcError } from "../grpc/status.ts";
import { noMemberId } from "./membership/etcd-admin.ts";
import { getMemberName } from "./membership/members.ts";
import type { MemberReport } from "./membership/member-status-poll.ts";
import type { ClusterContext } from "./context.ts";

interface IntegrityMember extends MemberHash {
  readonly state: MemberIntegrity;
}

export interface IntegrityReport {
  readonly status: IntegrityVerdict["status"];
  readonly checkedAt: Date;
  /** The compared revision, or null if no member was reachable. */
  readonly revision: number | null;
  readonly members: readonly IntegrityMember[];
  readonly differing: readonly string[];
  readonly reason: string | null;
}

/** Members compact at slightly different times. Their hashes then cover different history, so the check is retried. */
const maxAttempts = 4;
/** The same members are not reported again within this time. */
const reportSuppressionMilliseconds = 3_600_000;

export class IntegrityChecker {
  readonly #context: ClusterContext;
  #last: IntegrityReport | null = null;
  #running: Promise<IntegrityReport> | undefined;

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  /** The latest report; null before the first. */
  get last(): IntegrityReport | null {
    return this.#last;
  }

  /**
   * Runs a check now. Concurrent callers share the report.
   * @param force whether to compare even a large store that shows no sign of corruption
   */
  async check(force = false): Promise<IntegrityReport> {
    if (!force && this.#last?.status !== "divergent") {
      const { reports } = await this.#context.poller.pollFresh();
      if (isLargeAndUnsuspected(reports)) return this.#skip();
    }
    this.#running ??= this.#check().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  #skip(): IntegrityReport {
    const checkedAt = new Date(this.#context.now());
    return { status: "unknown", checkedAt, revision: null, members: [], differing: [], reason: tooLargeToHash };
  }

  async #check(): Promise<IntegrityReport> {
    let report = await this.#compare();
    for (let attempt = 2; attempt <= maxAttempts && needsRetry(report); attempt += 1) report = await this.#compare();
    this.#last = report;
    if (report.status === "divergent") {
      this.#report(report);
      // If this fails, the next check retries it.
      await this.#correctAlarm(report).catch(() => undefined);
    }
    return report;
  }

  /**
   * etcd's leader assumes that its own data is correct, so its alarm may name an intact member, or no member if too few
   * responded. If a majority agrees, this moves the alarm to the diverged members so that only they can be removed.
   */
  async #correctAlarm({ members }: IntegrityReport): Promise<void> {
    const { client } = this.#context;
    const agreeing = members.filter(({ state }) => state === "equal").map(({ memberId }) => memberId);
    const diverged = members.filter(({ state, hash }) => state === "different" && hash !== null);
    if (diverged.length === 0 || agreeing.length * 2 <= countVoters(members)) return;
    const { alarms } = await client.alarms();
    const misplaced = alarms.filter(
      ({ alarm, memberID }) => alarm === "CORRUPT" && (memberID === noMemberId || agreeing.includes(memberID)),
    );
    if (misplaced.length === 0) return;
    for (const { memberId } of diverged) await client.activateAlarm(memberId, "CORRUPT");
    for (const { memberID } of misplaced) await client.disarmAlarm(memberID, "CORRUPT");
  }

  #report({ differing, revision, checkedAt, reason }: IntegrityReport): void {
    const { logger, recorder, nodeId } = this.#context;
    logger.error({ nodes: differing, revision }, `the members have different states: ${reason ?? ""}`);
    const nodes = [...differing].sort();
    const id = `integrity-failure/${revision ?? 0}/${nodes.join(",")}`;
    recorder.enqueue({
      id,
      build: async () => {
        if (await this.#wasRecentlyReported(nodes, checkedAt)) return undefined;
        const at = checkedAt.toISOString();
        return { event: { type: "integrity-failure", id, at, written_by: nodeId, revision: revision ?? 0, nodes } };
      },
    });
  }

  async #wasRecentlyReported(nodes: readonly string[], at: Date): Promise<boolean> {
    const [latest] = await this.#context.events.list({ limit: 1, types: ["integrity-failure"] });
    if (latest?.event.type !== "integrity-failure") return false;
    const same = latest.event.nodes.join(",") === nodes.join(",");
    return same && Math.abs(at.getTime() - Date.parse(latest.event.at)) < reportSuppressionMilliseconds;
  }

  async #compare(): Promise<IntegrityReport> {
    const { reports } = await this.#context.poller.pollFresh();
    const revisions = reports
      .filter(({ reachable, member }) => reachable && !member.learner)
      .flatMap(({ revision }) => (revision === null ? [] : [revision]));
    const revision = revisions.length === 0 ? null : Math.min(...revisions);
    const hashes = await Promise.all(reports.map((report) => this.#fetchHash(report, revision)));
    const { status, states, differing, reason } = evaluateHashes(hashes, reports.length === 1);
    return {
      status,
      checkedAt: new Date(this.#context.now()),
      revision,
      members: hashes.map((hash, index) => ({ ...hash, state: states[index] ?? "unreachable" })),
      differing,
      reason,
    };
  }

  async #fetchHash(
    { member, reachable, errors, error, sizeBytes }: MemberReport,
    revision: number | null,
  ): Promise<MemberHash> {
    const hasCorruptAlarm = hasAlarm(errors, "CORRUPT");
    const base = {
      name: getMemberName(member),
      memberId: member.id,
      hash: null,
      compactRevision: null,
      error,
      hasCorruptAlarm,
    };
    if (!member.started) return { ...base, missing: "not-started" };
    // etcd learners do not serve HashKV.
    if (member.learner) return { ...base, missing: "learner" };
    if (!reachable || revision === null) return { ...base, missing: "unreachable" };
    // A hash reads the whole state.
    const timeoutMilliseconds = 30_000 * Math.max(1, Math.ceil((sizeBytes ?? 0) / maxHashedBytes));
    try {
      const response = await this.#context.clients.use(member, (client) =>
        client.hashKv(revision, { timeoutMilliseconds }),
      );
      return { ...base, hash: response.hash, compactRevision: Number(response.compact_revision), missing: null };
    } catch (failure) {
      const message = failure instanceof GrpcError ? failure.details : String(failure);
      return { ...base, missing: "unreachable", error: message };
    }
  }
}

/** With a CORRUPT alarm, writes have stopped anyway, and the hashes show which member to replace. */
function isLargeAndUnsuspected(reports: readonly MemberReport[]): boolean {
  const isLarge = reports.some(({ sizeBytes }) => (sizeBytes ?? 0) > maxHashedBytes);
  return isLarge && !reports.some(({ errors }) => hasAlarm(errors, "CORRUPT"));
}

/** Returns true if a compaction interfered with the comparison. */
function needsRetry({ members }: IntegrityReport): boolean {
  return members.some(({ state, error }) => state === "incomparable" || error?.includes("compacted") === true);
}

/** One member's response. `hash` is null if the member could not be queried. */
export interface MemberHash {
  /** The node id, or the member's fallback name. */
  readonly name: string;
  readonly memberId: string;
  readonly hash: number | null;
  readonly compactRevision: number | null;
  /** Why there is no hash. */
  readonly missing: "unreachable" | "learner" | "not-started" | null;
  readonly error: string | null;
  /** etcd raised a CORRUPT alarm for it. This counts until the member is removed or other members are found to differ. */
  readonly hasCorruptAlarm?: boolean;
}

/**
 * `equal` and `different` are relative to the majority. `incomparable`: the member compacted to a different revision, so its
 * hash covers different history. The other values mean that it could not be queried.
 */
type MemberIntegrity = "equal" | "different" | "incomparable" | "unreachable" | "learner" | "not-started";

interface IntegrityVerdict {
  /** `unknown`: fewer than two members could be compared. */
  readonly status: "consistent" | "divergent" | "unknown";
  readonly states: readonly MemberIntegrity[];
  /** Names of the diverged members. If no majority agrees, all compared members. */
  readonly differing: readonly string[];
  readonly reason: string | null;
}

/**
 * Determines from their hashes at one revision whether the members hold the same state.
 * @param singleMember true for a single-member cluster, which has nothing to compare and cannot diverge
 */
export function evaluateHashes(hashes: readonly MemberHash[], singleMember = hashes.length === 1): IntegrityVerdict {
  const responded = hashes.filter(({ hash }) => hash !== null);
  const groups = groupBy(responded, ({ compactRevision }) => String(compactRevision));
  const comparable = findLargestGroup(groups) ?? [];
  const majority = findMajority(comparable, countVoters(hashes));
  const othersDiffer = majority !== undefined && majority.length < comparable.length;
  const states = hashes.map((member): MemberIntegrity => {
    if (member.hasCorruptAlarm === true && !(othersDiffer && majority.includes(member))) return "different";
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
  if (comparable.length < 2 && !singleMember) {
    return { status: "unknown", states, differing, reason: "fewer than two members could be compared" };
  }
  const notCompared = hashes.filter((_member, index) => states[index] !== "equal");
  const reason = notCompared.length === 0 ? null : `not compared: ${notCompared.map(({ name }) => name).join(", ")}`;
  return { status: "consistent", states, differing, reason };
}

function countVoters(members: readonly MemberHash[]): number {
  return members.filter(({ missing }) => missing !== "learner" && missing !== "not-started").length;
}

/** Returns all members if they agree, otherwise those whose hash a majority of voters shares, otherwise undefined. */
function findMajority(members: readonly MemberHash[], voters: number): readonly MemberHash[] | undefined {
  const best = findLargestGroup(groupBy(members, ({ hash }) => String(hash)));
  if (best === undefined) return undefined;
  return best.length === members.length || best.length * 2 > voters ? best : undefined;
}

function groupBy(members: readonly MemberHash[], key: (member: MemberHash) => string): MemberHash[][] {
  return [...Map.groupBy(members, key).values()];
}

function findLargestGroup(groups: readonly MemberHash[][]): MemberHash[] | undefined {
  return groups.reduce<MemberHash[] | undefined>(
    (best, group) => (best === undefined || group.length > best.length ? group : best),
    undefined,
  );
}
