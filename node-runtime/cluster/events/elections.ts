/** Elections: how one node sees them in its member's views, and how each comes into the event log with its cause. */
import { z } from "zod";
import type { MemberMonitor, MemberView } from "../../store/etcd/monitor.ts";
import type { Store } from "../../store/store.ts";
import { leadershipIntentKey } from "../keys.ts";
import { readRecord } from "../presence/records.ts";
import type { Chronicle, EventLog, PendingEvent } from "./event-log.ts";
import type { ElectionCause } from "./event.ts";

/** What has been seen so far: the latest election. */
interface Leadership {
  /** The latest leader; stays while there is none. */
  readonly leaderId: string | null;
  readonly term: number;
  /** Since when there has been no leader; null while there is one. */
  readonly lostAt: number | null;
}

/** An election that this node has seen the outcome of. */
export interface SeenElection {
  readonly term: number;
  readonly leaderId: string;
  readonly previousId: string | null;
  readonly at: number;
  readonly tookMilliseconds: number | null;
  /** No leader had been seen before by this process: the election may be older than it. */
  readonly first: boolean;
}

export const nothingSeen: Leadership = { leaderId: null, term: 0, lostAt: null };

/** @param now milliseconds since the epoch */
export function observe(
  seen: Leadership,
  view: Pick<MemberView, "leaderId" | "term"> | undefined,
  now: number,
): { seen: Leadership; election?: SeenElection } {
  // A member that doesn't answer says nothing about the leader.
  if (view === undefined) return { seen };
  if (view.leaderId === null) return { seen: { ...seen, lostAt: seen.lostAt ?? now } };
  const after: Leadership = { leaderId: view.leaderId, term: view.term, lostAt: null };
  if (view.term <= seen.term) {
    // etcd shows a new leader a moment before it shows its term: that comes with the next view.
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

/** Who asked for the leadership to move: `cluster/intent/leadership`. */
export interface LeadershipIntent {
  readonly kind: "transfer" | "leader-stopped";
  readonly requestedBy: string;
  /** Term in which it was asked. */
  readonly term: number;
  readonly at: number;
}

/** An intent older than this did not lead to the election. */
const intentLifeMilliseconds = 30_000;

function intentBehind(
  election: Pick<SeenElection, "term" | "at">,
  intent: LeadershipIntent | undefined,
): LeadershipIntent | undefined {
  if (intent === undefined || intent.term >= election.term) return undefined;
  return Math.abs(election.at - intent.at) <= intentLifeMilliseconds ? intent : undefined;
}

/** @param won whether the node that judges is the one that leads now */
export function causeOf(election: SeenElection, intent: LeadershipIntent | undefined, won: boolean): ElectionCause {
  const behind = intentBehind(election, intent);
  if (behind !== undefined) return behind.kind;
  // Whoever comes up and leads at once found no leader there.
  if (election.first) return won ? "start" : "unknown";
  return election.previousId === election.leaderId ? "unknown" : "leader-lost";
}

interface ElectionRecorderOptions {
  monitor: Pick<MemberMonitor, "current" | "look" | "subscribe">;
  store: Pick<Store, "get">;
  chronicle: Pick<Chronicle, "note">;
  events: Pick<EventLog, "list">;
  nodeId: string;
  /** Node id of a member; asks for the member list where it is not known yet. */
  nodeOf: (memberId: string) => Promise<string>;
  /** Whether the local view is that of a member of this node's own; a gateway only looks. */
  ownMember: boolean;
  now: () => number;
}

const intentRecord = z.object({
  kind: z.enum(["transfer", "leader-stopped"]),
  requested_by: z.string(),
  term: z.int(),
  at: z.int(),
});

export function intentText({ kind, requestedBy, term, at }: LeadershipIntent): string {
  return JSON.stringify({ kind, requested_by: requestedBy, term, at } satisfies z.input<typeof intentRecord>);
}

/** Sees to it that each election is in the event log once, with its cause. */
export class ElectionRecorder {
  readonly #options: ElectionRecorderOptions;
  readonly #unsubscribe: () => void;
  #seen = nothingSeen;
  #elections = 0;
  #changes = 0;

  constructor(options: ElectionRecorderOptions) {
    this.#options = options;
    this.#unsubscribe = options.monitor.subscribe((view) => {
      this.#look(view);
    });
    this.#look(options.monitor.current);
  }

  /** Elections that this process has seen. */
  get elections(): number {
    return this.#elections;
  }

  /** Times that another node led than before. */
  get leadershipChanges(): number {
    return this.#changes;
  }

  close(): void {
    this.#unsubscribe();
  }

  #look(view: MemberView | undefined): void {
    const { seen, election } = observe(this.#seen, view, this.#options.now());
    this.#seen = seen;
    if (election === undefined || view === undefined) return;
    this.#elections += 1;
    if (election.previousId !== null && election.previousId !== election.leaderId) this.#changes += 1;
    const won = this.#options.ownMember && view.memberId === view.leaderId;
    // An election from before this process is left to the node that won it.
    if (election.first && !won) return;
    this.#options.chronicle.note(this.#pending(election, won));
  }

  #pending(election: SeenElection, won: boolean): PendingEvent {
    const { store, nodeId, nodeOf, monitor } = this.#options;
    const id = `election/${election.term}`;
    // A leader is shown a moment before its term: the view may have had the leader of a later one. Looked at now, since
    // the event may have to wait for long. The first look can be the one that is under way.
    const confirmation = won ? monitor.look().then(() => monitor.look()) : Promise.resolve(undefined);
    return {
      id,
      build: async () => {
        if (((await confirmation)?.term ?? election.term) !== election.term) return undefined;
        const entry = await store.get(leadershipIntentKey);
        const intent = entry === null ? undefined : readIntent(entry.value);
        const behind = intentBehind(election, intent);
        return {
          event: {
            type: "election",
            id,
            at: new Date(election.at).toISOString(),
            written_by: nodeId,
            term: election.term,
            leader: await nodeOf(election.leaderId),
            previous: election.previousId === null ? await this.#latestLeader() : await nodeOf(election.previousId),
            cause: causeOf(election, intent, won),
            requested_by: behind?.requestedBy ?? null,
            took_ms: election.tookMilliseconds,
          },
          ...(behind === undefined ? {} : { alongside: { then: [{ operation: "delete", key: leadershipIntentKey }] } }),
        };
      },
    };
  }

  /** Who led before this process came up. */
  async #latestLeader(): Promise<string | null> {
    const [latest] = await this.#options.events.list({ limit: 1, types: ["election"] });
    return latest?.event.type === "election" ? latest.event.leader : null;
  }
}

/** Undefined for text that is none. */
export function readIntent(text: string): LeadershipIntent | undefined {
  const found = readRecord(intentRecord, text);
  return found === undefined
    ? undefined
    : { kind: found.kind, requestedBy: found.requested_by, term: found.term, at: found.at };
}
