/** Polls the status of every member. */
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { parseAlarm, hasAlarm } from "../../store/etcd/alarms.ts";
import type { StatusResponse } from "../../store/etcd/generated/messages.ts";
import type { MemberDirectory } from "./etcd-admin.ts";
import type { MemberClients } from "./member-clients.ts";
import type { Member } from "./members.ts";
import { computeQuorum, type Quorum, type Voter } from "./quorum.ts";

/** One member's status. The values are null if it did not respond. */
export interface MemberReport {
  readonly member: Member;
  readonly reachable: boolean;
  /** It responds, knows a leader and has no CORRUPT alarm. */
  readonly healthy: boolean;
  readonly leaderId: string | null;
  readonly term: number | null;
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  readonly revision: number | null;
  readonly sizeBytes: number | null;
  readonly version: string | null;
  /** etcd's errors for this member: its alarms, which other members also report, and "no leader". */
  readonly errors: readonly string[];
  readonly roundTripMilliseconds: number | null;
  /** Why it did not respond. */
  readonly error: string | null;
  /** Set by `Cluster.pollMembers`. */
  readonly redundancy?: Redundancy | undefined;
}

export interface MemberStatusPoll {
  readonly at: Date;
  readonly clusterId: string;
  /** In the order of the member list. */
  readonly reports: readonly MemberReport[];
  /** Member id of the leader with the highest reported term. */
  readonly leaderId: string | null;
  readonly term: number;
  readonly quorum: Quorum;
}

/** A member that takes longer is unreachable. */
const timeoutMilliseconds = 1_000;

interface MemberStatusPollerOptions {
  directory: MemberDirectory;
  clients: MemberClients;
  now?: () => number;
}

export class MemberStatusPoller {
  readonly #options: MemberStatusPollerOptions;
  #latest: MemberStatusPoll | undefined;
  #running: Promise<MemberStatusPoll> | undefined;
  #next: Promise<MemberStatusPoll> | undefined;

  constructor(options: MemberStatusPollerOptions) {
    this.#options = options;
  }

  /** The latest poll, or undefined before the first. */
  get latest(): MemberStatusPoll | undefined {
    return this.#latest;
  }

  /** Queries all members concurrently. Concurrent callers share the result. */
  poll(): Promise<MemberStatusPoll> {
    this.#running ??= this.#pollAll().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Like `poll`, but never shares a poll that started before the call. Use it for decisions, which need current data. */
  pollFresh(): Promise<MemberStatusPoll> {
    if (this.#running === undefined) return this.poll();
    this.#next ??= this.#running
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        return this.poll();
      });
    return this.#next;
  }

  async #pollAll(): Promise<MemberStatusPoll> {
    const { clusterId, members } = await this.#options.directory.latest();
    const reports = attributeAlarms(await Promise.all(members.map((member) => this.#queryMember(member))));
    const at = new Date((this.#options.now ?? Date.now)());
    this.#latest = { at, clusterId, reports, ...findLeader(reports), quorum: computeQuorum(toVoters(reports)) };
    return this.#latest;
  }

  async #queryMember(member: Member): Promise<MemberReport> {
    const { clients } = this.#options;
    const startedAt = performance.now();
    try {
      const status = await clients.use(member, (client) => client.status({ timeoutMilliseconds }));
      return toMemberReport(member, status, performance.now() - startedAt);
    } catch (error) {
      return createUnreachableReport(member, getErrorMessage(error));
    }
  }
}

/** Every member reports all alarms. Attributes each to the member that it names, which may be unreachable. */
function attributeAlarms(reports: readonly MemberReport[]): MemberReport[] {
  const allErrors = [...new Set(reports.flatMap((report) => report.errors))];
  return reports.map((report) => {
    const errors = [
      ...report.errors.filter((message) => parseAlarm(message) === undefined),
      ...allErrors.filter((message) => parseAlarm(message)?.memberId === report.member.id),
    ];
    return { ...report, errors, healthy: report.healthy && !hasAlarm(errors, "CORRUPT") };
  });
}

/** Returns the voters of a poll, identified by member id. */
export function toVoters(reports: readonly MemberReport[]): readonly Voter[] {
  return reports.filter(({ member }) => !member.learner).map(({ member: { id }, healthy }) => ({ id, healthy }));
}

/** Returns the best successor for a departing leader: the healthy voter with the most up-to-date log. */
export function findBestSuccessor(reports: readonly MemberReport[], leaving: string): MemberReport | undefined {
  return reports
    .filter(({ member, healthy }) => healthy && !member.learner && member.id !== leaving)
    .reduce<MemberReport | undefined>(
      (best, report) => (best === undefined || (report.raftIndex ?? 0) > (best.raftIndex ?? 0) ? report : best),
      undefined,
    );
}

function findLeader(reports: readonly MemberReport[]): Pick<MemberStatusPoll, "leaderId" | "term"> {
  const newest = reports.reduce<MemberReport | undefined>(
    (best, report) =>
      report.leaderId !== null && (best === undefined || (report.term ?? 0) > (best.term ?? 0)) ? report : best,
    undefined,
  );
  const terms = reports.map(({ term }) => term ?? 0);
  return { leaderId: newest?.leaderId ?? null, term: Math.max(0, ...terms) };
}

function toMemberReport(member: Member, status: StatusResponse, roundTripMilliseconds: number): MemberReport {
  const leaderId = status.leader === "0" ? null : status.leader;
  return {
    member,
    reachable: true,
    healthy: leaderId !== null,
    leaderId,
    term: Number(status.raftTerm),
    raftIndex: Number(status.raftIndex),
    appliedIndex: Number(status.raftAppliedIndex),
    revision: Number(status.header.revision),
    sizeBytes: Number(status.dbSize),
    version: status.version,
    errors: status.errors,
    roundTripMilliseconds,
    error: null,
  };
}

function createUnreachableReport(member: Member, error: string): MemberReport {
  return {
    member,
    reachable: false,
    healthy: false,
    leaderId: null,
    term: null,
    raftIndex: null,
    appliedIndex: null,
    revision: null,
    sizeBytes: null,
    version: null,
    errors: [],
    roundTripMilliseconds: null,
    error,
  };
}
