/** Polls the status of every member. */
import { alarmIn, hasAlarm } from "../../store/etcd/alarms.ts";
import type { StatusResponse } from "../../store/etcd/generated/messages.ts";
import type { MemberDirectory } from "./etcd-admin.ts";
import type { MemberClients } from "./member-clients.ts";
import type { Member } from "./members.ts";
import { quorumOf, type Quorum, type Voter } from "./quorum.ts";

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
  readonly complaints: readonly string[];
  readonly roundTripMilliseconds: number | null;
  /** Why it did not respond. */
  readonly error: string | null;
}

export interface RollCall {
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

interface RollCallerOptions {
  directory: MemberDirectory;
  clients: MemberClients;
  now?: () => number;
}

export class RollCaller {
  readonly #options: RollCallerOptions;
  #latest: RollCall | undefined;
  #running: Promise<RollCall> | undefined;
  #next: Promise<RollCall> | undefined;

  constructor(options: RollCallerOptions) {
    this.#options = options;
  }

  /** The latest poll, or undefined before the first. */
  get latest(): RollCall | undefined {
    return this.#latest;
  }

  /** Queries all members concurrently. Concurrent callers share the result. */
  take(): Promise<RollCall> {
    this.#running ??= this.#take().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Like `poll`, but never shares a poll that started before the call. Use it for decisions, which need current data. */
  fresh(): Promise<RollCall> {
    if (this.#running === undefined) return this.take();
    this.#next ??= this.#running
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        return this.take();
      });
    return this.#next;
  }

  async #take(): Promise<RollCall> {
    const { clusterId, members } = await this.#options.directory.latest();
    const reports = eachWithItsOwn(await Promise.all(members.map((member) => this.#ask(member))));
    const at = new Date((this.#options.now ?? Date.now)());
    this.#latest = { at, clusterId, reports, ...leaderOf(reports), quorum: quorumOf(votersIn(reports)) };
    return this.#latest;
  }

  async #ask(member: Member): Promise<MemberReport> {
    const { clients } = this.#options;
    const begin = performance.now();
    try {
      const status = await clients.use(member, (client) => client.status({ timeoutMilliseconds }));
      return reportOf(member, status, performance.now() - begin);
    } catch (error) {
      return silent(member, error instanceof Error ? error.message : String(error));
    }
  }
}

/** Every member reports all alarms. Attributes each to the member that it names, which may be unreachable. */
function eachWithItsOwn(reports: readonly MemberReport[]): MemberReport[] {
  const told = [...new Set(reports.flatMap((report) => report.complaints))];
  return reports.map((report) => {
    const complaints = [
      ...report.complaints.filter((complaint) => alarmIn(complaint) === undefined),
      ...told.filter((complaint) => alarmIn(complaint)?.memberId === report.member.id),
    ];
    return { ...report, complaints, healthy: report.healthy && !hasAlarm(complaints, "CORRUPT") };
  });
}

/** Returns the voters of a poll, identified by member id. */
export function votersIn(reports: readonly MemberReport[]): readonly Voter[] {
  return reports.filter(({ member }) => !member.learner).map(({ member: { id }, healthy }) => ({ id, healthy }));
}

/** Returns the best successor for a departing leader: the healthy voter with the most up-to-date log. */
export function bestSuccessor(reports: readonly MemberReport[], leaving: string): MemberReport | undefined {
  return reports
    .filter(({ member, healthy }) => healthy && !member.learner && member.id !== leaving)
    .reduce<MemberReport | undefined>(
      (best, report) => (best === undefined || (report.raftIndex ?? 0) > (best.raftIndex ?? 0) ? report : best),
      undefined,
    );
}

function leaderOf(reports: readonly MemberReport[]): Pick<RollCall, "leaderId" | "term"> {
  const newest = reports.reduce<MemberReport | undefined>(
    (best, report) =>
      report.leaderId !== null && (best === undefined || (report.term ?? 0) > (best.term ?? 0)) ? report : best,
    undefined,
  );
  const terms = reports.map(({ term }) => term ?? 0);
  return { leaderId: newest?.leaderId ?? null, term: Math.max(0, ...terms) };
}

function reportOf(member: Member, status: StatusResponse, roundTripMilliseconds: number): MemberReport {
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
    complaints: status.errors,
    roundTripMilliseconds,
    error: null,
  };
}

function silent(member: Member, error: string): MemberReport {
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
    complaints: [],
    roundTripMilliseconds: null,
    error,
  };
}
