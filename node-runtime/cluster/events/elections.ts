/** Detects elections in the local member's status and records each in the event log with its cause. */
import * as z from "zod";
import type { MemberView } from "../../store/etcd/monitor.ts";
import { leadershipIntentKey } from "../keys.ts";
import { parseRecord } from "../presence/records.ts";
import type { ClusterContext } from "../context.ts";
import type { PendingEvent } from "./event-log.ts";
import type { ElectionCause } from "./event.ts";

/** The outcome of the latest observed election. */
interface LeaderState {
  /** The last known leader. It is retained while there is no leader. */
  readonly leaderId: string | null;
  readonly term: number;
  /** When the leader was lost, or null while there is one. */
  readonly lostAt: number | null;
}

export interface ObservedElection {
  readonly term: number;
  readonly leaderId: string;
  readonly previousId: string | null;
  readonly at: number;
  readonly tookMilliseconds: number | null;
  /** True if this is the first leader that this process has seen, so the election may predate the process. */
  readonly first: boolean;
}

export const initialLeaderState: LeaderState = { leaderId: null, term: 0, lostAt: null };

/** @param now milliseconds since the epoch */
export function observeLeader(
  seen: LeaderState,
  view: Pick<MemberView, "leaderId" | "term"> | undefined,
  now: number,
): { seen: LeaderState; election?: ObservedElection } {
  // An unresponsive member provides no information about the leader.
  if (view === undefined) return { seen };
  if (view.leaderId === null) return { seen: { ...seen, lostAt: seen.lostAt ?? now } };
  const after: LeaderState = { leaderId: view.leaderId, term: view.term, lostAt: null };
  if (view.term <= seen.term) {
    // etcd reports a new leader slightly before its term. The term arrives with the next view.
    return { seen: view.leaderId === seen.leaderId ? { ...seen, lostAt: null } : seen };
  }
  return {
    seen: after,
    election: {
      term: view.term,
      leaderId: view.leaderId,
      previousId: seen.leaderId,
      at: now,
      tookMilliseconds: seen.lostAt === null ? null : Math.max(0, Math.round(now - seen.lostAt)),
      first: seen.leaderId === null,
    },
  };
}

/** A request to transfer leadership, stored at `cluster/intent/leadership`. */
export interface LeadershipIntent {
  readonly kind: "transfer" | "leader-stopped";
  readonly requestedBy: string;
  /** The term in which the transfer was requested. */
  readonly term: number;
  readonly at: number;
}

/** An older intent is not considered the cause of an election. */
const intentTtlMilliseconds = 30_000;

function findMatchingIntent(
  election: Pick<ObservedElection, "term" | "at">,
  intent: LeadershipIntent | undefined,
): LeadershipIntent | undefined {
  if (intent === undefined || intent.term >= election.term) return undefined;
  return Math.abs(election.at - intent.at) <= intentTtlMilliseconds ? intent : undefined;
}

/** @param won whether the evaluating node is the new leader */
export function determineElectionCause(
  election: ObservedElection,
  intent: LeadershipIntent | undefined,
  won: boolean,
): ElectionCause {
  const matchingIntent = findMatchingIntent(election, intent);
  if (matchingIntent !== undefined) return matchingIntent.kind;
  // A node that becomes leader right after starting found no existing leader.
  if (election.first) return won ? "start" : "unknown";
  return election.previousId === election.leaderId ? "unknown" : "leader-lost";
}

const intentRecord = z.object({
  kind: z.enum(["transfer", "leader-stopped"]),
  requested_by: z.string(),
  term: z.int(),
  at: z.int(),
});

export function serializeIntent({ kind, requestedBy, term, at }: LeadershipIntent): string {
  return JSON.stringify({ kind, requested_by: requestedBy, term, at } satisfies z.input<typeof intentRecord>);
}

/** Records each election in the event log exactly once, with its cause. */
export class ElectionRecorder {
  readonly #context: ClusterContext;
  readonly #unsubscribe: () => void;
  #leaderState = initialLeaderState;
  #elections = 0;
  #changes = 0;

  constructor(context: ClusterContext) {
    this.#context = context;
    this.#unsubscribe = context.monitor.subscribe((view) => {
      this.#handleView(view);
    });
    this.#handleView(context.monitor.current);
  }

  /** Elections that this process has seen. */
  get elections(): number {
    return this.#elections;
  }

  /** Number of times that a different node became leader. */
  get leadershipChanges(): number {
    return this.#changes;
  }

  close(): void {
    this.#unsubscribe();
  }

  #handleView(view: MemberView | undefined): void {
    const { seen, election } = observeLeader(this.#leaderState, view, this.#context.now());
    this.#leaderState = seen;
    if (election === undefined || view === undefined) return;
    this.#elections += 1;
    if (election.previousId !== null && election.previousId !== election.leaderId) this.#changes += 1;
    const won = this.#context.kind === "member" && view.memberId === view.leaderId;
    // An election that may predate this process is recorded by its winner.
    if (election.first && !won) return;
    if (this.#context.kind !== "gateway") this.#context.recorder.enqueue(this.#createPendingEvent(election, won));
  }

  #createPendingEvent(election: ObservedElection, won: boolean): PendingEvent {
    const { store, nodeId, directory, monitor } = this.#context;
    const id = `election/${election.term}`;
    // etcd reports a leader slightly before its term, so the view may have contained a later term's leader. Confirm now,
    // because the event may be queued for a long time. Refresh twice, because the first may already be in flight.
    const confirmation = won ? monitor.poll().then(() => monitor.poll()) : Promise.resolve(undefined);
    return {
      id,
      build: async () => {
        if (((await confirmation)?.term ?? election.term) !== election.term) return undefined;
        const entry = await store.get(leadershipIntentKey);
        const intent = entry === null ? undefined : parseIntent(entry.value);
        const matchingIntent = findMatchingIntent(election, intent);
        return {
          event: {
            type: "election",
            id,
            at: new Date(election.at).toISOString(),
            written_by: nodeId,
            term: election.term,
            leader: await directory.fetchNodeId(election.leaderId),
            previous:
              election.previousId === null
                ? await this.#latestLeader()
                : await directory.fetchNodeId(election.previousId),
            cause: determineElectionCause(election, intent, won),
            requested_by: matchingIntent?.requestedBy ?? null,
            took_ms: election.tookMilliseconds,
          },
          ...(matchingIntent === undefined
            ? {}
            : { extraTxn: { then: [{ operation: "delete", key: leadershipIntentKey }] } }),
        };
      },
    };
  }

  /** Returns the leader from before this process started. */
  async #latestLeader(): Promise<string | null> {
    const [latest] = await this.#context.events.list({ limit: 1, types: ["election"] });
    return latest?.event.type === "election" ? latest.event.leader : null;
  }
}

/** Returns undefined if the string is not a valid intent. */
export function parseIntent(text: string): LeadershipIntent | undefined {
  const found = parseRecord(intentRecord, text);
  return found === undefined
    ? undefined
    : { kind: found.kind, requestedBy: found.requested_by, term: found.term, at: found.at };
}
