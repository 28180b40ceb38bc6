/** Collects the monitor's data from the nodes: the recovery facts, plus load, checksums and events. */
import type { NodeConfig } from "@quorumkit/schema";
import { z } from "zod";
import type { Finding } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { answering, type ClusterFacts } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import type { NodeAsker } from "../../cluster/ask.ts";
import { askFor, lookAtCluster } from "../../fault-tolerance/reconciler/state/gather.ts";
import type { Symptom } from "../../fault-tolerance/reconciler/diagnosis/conditions.ts";

/** A field is null if the node does not report it. */
interface NodeLoad {
  readonly requestsPerSecond: number | null;
  readonly errorShare: number | null;
  readonly latencyMilliseconds: number | null;
  readonly checksum: { readonly checksum: string; readonly revision: number } | null;
}

interface EventLine {
  readonly at: string;
  readonly type: string;
  readonly text: string;
}

interface BackupLine {
  readonly lastSuccess: string | null;
  readonly coveredUntil: string | null;
  readonly lastVerified: string | null;
}

interface Seen {
  readonly facts: ClusterFacts;
  /** By URL. */
  readonly loads: ReadonlyMap<string, NodeLoad>;
  /** Newest first. */
  readonly events: readonly EventLine[];
  /** Null if no node reports backups. */
  readonly backups: BackupLine | null;
}

export interface Observation extends Seen {
  readonly findings: readonly Finding[];
  readonly pending: readonly Symptom[];
}

/** Computing a checksum reads the whole state, as does comparing all members. */
const checksumMilliseconds = 15_000;
const eventsShown = 50;

const figures = z.array(z.number().nullable());
const loadAnswer = z.object({
  requests_per_second: figures,
  error_share: figures,
  latency_p95_ms: figures,
});
const checksumAnswer = z.object({ checksum: z.string(), revision: z.number() });
const eventsAnswer = z.object({ events: z.array(z.looseObject({ at: z.string(), type: z.string() })) });
const time = z
  .string()
  .nullish()
  .transform((value) => value ?? null);
const backupsAnswer = z.object({
  latest: z.object({ last_success: time, covered_until: time, last_verified: time }).partial().nullish(),
});

export class Observer {
  readonly #asker: NodeAsker;
  readonly #config: NodeConfig | undefined;
  readonly #files: readonly string[];
  readonly #checksums = new Map<string, NodeLoad["checksum"]>();
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** The last known events, because a cluster without a quorum returns none. */
  #events: readonly EventLine[] = [];
  #backups: BackupLine | null = null;

  constructor(asker: NodeAsker, config: NodeConfig | undefined, files: readonly string[]) {
    this.#asker = asker;
    this.#config = config;
    this.#files = files;
  }

  /** Never throws. */
  async look(): Promise<Seen> {
    const due = performance.now() - this.#checkedAt > checksumMilliseconds;
    const config = this.#config === undefined ? {} : { config: this.#config, files: this.#files };
    const facts = await lookAtCluster({ asker: this.#asker, ...config });
    const up = answering(facts);
    const loads = await Promise.all(
      up.map(async ({ url }) => {
        const [load, checksum] = await Promise.all([
          this.#ask(url, "/api/v1/load", loadAnswer),
          due ? this.#ask(url, "/api/health/state_checksum", checksumAnswer) : undefined,
        ]);
        if (due) this.#checksums.set(url, checksum ?? null);
        const entry: NodeLoad = {
          requestsPerSecond: load?.requests_per_second.at(-1) ?? null,
          errorShare: load?.error_share.at(-1) ?? null,
          latencyMilliseconds: load?.latency_p95_ms.at(-1) ?? null,
          checksum: this.#checksums.get(url) ?? null,
        };
        return [url, entry] as const;
      }),
    );
    if (due && up.length > 0) this.#checkedAt = performance.now();
    const teller = up.find(({ role }) => role === "leader") ?? up.find(({ leader }) => leader !== null);
    const [events, backups] = await Promise.all([
      teller === undefined
        ? undefined
        : this.#ask(teller.url, `/api/v1/cluster/events?limit=${eventsShown}`, eventsAnswer),
      teller === undefined || !due ? undefined : this.#ask(teller.url, "/api/v1/backups", backupsAnswer),
    ]);
    if (events !== undefined) this.#events = events.events.map(lineOf);
    if (backups?.latest != null) {
      const { last_success: success, covered_until: covered, last_verified: verified } = backups.latest;
      this.#backups = { lastSuccess: success ?? null, coveredUntil: covered ?? null, lastVerified: verified ?? null };
    }
    return { facts, loads: new Map(loads), events: this.#events, backups: this.#backups };
  }

  async #ask<Answer>(url: string, path: string, schema: z.ZodType<Answer>): Promise<Answer | undefined> {
    const target = this.#asker.targets.find((each) => each.url === url);
    return target === undefined ? undefined : askFor(this.#asker, target, { path }, schema);
  }
}

const described = new Set(["id", "at", "type", "written_by", "sequence", "member_id", "evidence"]);

function lineOf(event: Readonly<Record<string, unknown>> & { at: string; type: string }): EventLine {
  const text = Object.entries(event)
    .filter(([key, value]) => !described.has(key) && value !== null && typeof value !== "object")
    .map(([key, value]) => `${key} ${String(value)}`)
    .join(", ");
  return { at: event.at, type: event.type, text };
}
