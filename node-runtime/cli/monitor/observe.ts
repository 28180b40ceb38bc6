/** Collects the monitor's data from the nodes: the recovery facts, plus load, checksums and events. */
import { latestResponse } from "@quorumkit/schema/internal/node-api/backups.ts";
import { checksumResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { loadResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import type { NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { diagnose, type Diagnosis } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { respondingNodes, type ClusterFacts } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import type { NodeApiClient } from "../../cluster/node-api-client.ts";
import { fetchParsed, gatherCluster } from "../../fault-tolerance/reconciler/state/gather.ts";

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

type BackupLine = z.output<typeof backupTimes>;

export interface Observation extends Pick<Diagnosis, "findings" | "pending"> {
  readonly facts: ClusterFacts;
  /** By URL. */
  readonly loads: ReadonlyMap<string, NodeLoad>;
  /** Newest first. */
  readonly events: readonly EventLine[];
  /** Null if no node reports backups. */
  readonly backups: BackupLine | null;
}

/** Computing a checksum reads the whole state, as does comparing all members. */
const checksumIntervalMilliseconds = 15_000;
const eventsShown = 50;

/** Accepts the event types of any release. */
const eventsResponse = z.object({ events: z.array(z.looseObject({ at: z.string(), type: z.string() })) });
const backupTimes = latestResponse.pick({ last_success: true, covered_until: true, last_verified: true });
const backupsResponse = z.object({ latest: backupTimes });

export class Observer {
  readonly #client: NodeApiClient;
  readonly #config: NodeConfig | undefined;
  readonly #files: readonly string[];
  readonly #checksums = new Map<string, NodeLoad["checksum"]>();
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** The last known events, because a cluster without a quorum returns none. */
  #events: readonly EventLine[] = [];
  #backups: BackupLine | null = null;
  #diagnosis: Diagnosis | undefined;

  constructor(client: NodeApiClient, config: NodeConfig | undefined, files: readonly string[]) {
    this.#client = client;
    this.#config = config;
    this.#files = files;
  }

  /** Never throws. */
  async poll(): Promise<Observation> {
    const due = performance.now() - this.#checkedAt > checksumIntervalMilliseconds;
    const facts = await gatherCluster(this.#client, this.#config, this.#files);
    const up = respondingNodes(facts);
    const loads = await Promise.all(
      up.map(async ({ url }) => {
        const [load, checksum] = await Promise.all([
          this.#query(url, "/api/v1/load", loadResponse),
          due ? this.#query(url, "/api/health/state_checksum", checksumResponse) : undefined,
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
    const source = up.find(({ role }) => role === "leader") ?? up.find(({ leader }) => leader !== null);
    const [events, backups] = await Promise.all([
      this.#query(source?.url, `/api/v1/cluster/events?limit=${eventsShown}`, eventsResponse),
      due ? this.#query(source?.url, "/api/v1/backups", backupsResponse) : undefined,
    ]);
    if (events !== undefined) this.#events = events.events.map(toEventLine);
    if (backups !== undefined) this.#backups = backups.latest;
    this.#diagnosis = diagnose(facts, this.#diagnosis);
    return { ...this.#diagnosis, facts, loads: new Map(loads), events: this.#events, backups: this.#backups };
  }

  async #query<Body>(url: string | undefined, path: string, schema: z.ZodType<Body>): Promise<Body | undefined> {
    const target = this.#client.targets.find((each) => each.url === url);
    return target === undefined ? undefined : fetchParsed(this.#client, target, { path }, schema);
  }
}

const omittedKeys = new Set(["id", "at", "type", "written_by", "sequence", "member_id", "evidence"]);

function toEventLine(event: Readonly<Record<string, unknown>> & { at: string; type: string }): EventLine {
  const text = Object.entries(event)
    .filter(([key, value]) => !omittedKeys.has(key) && value !== null && typeof value !== "object")
    .map(([key, value]) => `${key} ${String(value)}`)
    .join(", ");
  return { at: event.at, type: event.type, text };
}
