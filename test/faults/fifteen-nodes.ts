/**
 * Requests must succeed while half of all nodes are down. The fifteen nodes are seven members (the maximum number of voters)
 * and eight gateways. Three members and four gateways are killed at once, then a fourth member, which breaks the quorum;
 * then all are restarted. Responses are counted by node role.
 */
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";
import type { Random } from "../support/random.ts";
import { Cluster } from "./cluster.ts";
import { credentials, type Member } from "./configs.ts";
import { listEntries } from "./clients.ts";

/** The requests sent to each live node. */
export const requestKinds = ["write", "stale read", "linearizable read"] as const;
export type RequestKind = (typeof requestKinds)[number];

/** Response counts, for example `{"200": 40, "503 no-quorum": 3}`. */
export type ResponseCounts = Record<string, number>;

/** The result of one phase. */
export interface Phase {
  name: string;
  alive: { member: number; gateway: number };
  answers: Record<Member["role"], Record<RequestKind, ResponseCounts>>;
}

export interface FifteenNodesResult {
  phases: Phase[];
  /** Writes acknowledged during the whole run, and those missing on any node at the end. */
  acknowledged: number;
  lost: string[];
  /** Seconds until all nodes were ready again. */
  back: number;
  /** Notes on nodes that had to be started more than once. */
  notes: readonly string[];
}

/** Fifteen nodes compete for the cores of one host. */
const relaxedTiming = { election_timeout: "3s", heartbeat_interval: "300ms", request_timeout: "10s" };

/** Requests of each kind per node and phase. */
const rounds = 20;

export async function runFifteenNodes(directory: string, random: Random): Promise<FifteenNodesResult> {
  const cluster = await Cluster.start(directory, { members: 7, gateways: 8, more: { consensus: relaxedTiming } });
  try {
    const run = new Run(cluster);
    const phases = [await run.runPhase("all are there")];
    const half = [...(await chooseMembers(cluster, random, 3)), ...random.shuffle(cluster.gateways).slice(0, 4)];
    await run.kill(half);
    // Wait for a new leader; the other scenarios cover requests during the election. The status cannot be used for this,
    // because it names the dead leader until the election begins.
    await run.waitForWriteResponse("200");
    phases.push(await run.runPhase("half are killed: 3 of 7 members, 4 of 8 gateways"));
    const fourth = cluster.members.find((member) => !run.killed.has(member));
    if (fourth === undefined) throw new Error("no member is left");
    await run.kill([fourth]);
    await run.waitForWriteResponse("503 no-quorum");
    phases.push(await run.runPhase("a fourth member is killed: the quorum is lost"));
    const begin = performance.now();
    await run.launchAll();
    const back = (performance.now() - begin) / 1000;
    phases.push(await run.runPhase("all are back"));
    return {
      phases,
      acknowledged: run.acknowledged.size,
      lost: await run.findLostWrites(),
      back,
      notes: cluster.notes,
    };
  } finally {
    await cluster.remove();
  }
}

/** Includes the leader, which is the worst case. */
async function chooseMembers(cluster: Cluster, random: Random, count: number): Promise<Member[]> {
  const leader = await cluster.leader();
  return [leader, ...random.shuffle(cluster.others(leader))].slice(0, count);
}

class Run {
  readonly killed = new Set<Member>();
  /** Keys of acknowledged writes, with their values. */
  readonly acknowledged = new Map<string, string>();
  readonly #cluster: Cluster;
  #written = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get #alive(): Member[] {
    return this.#cluster.nodes.filter((node) => !this.killed.has(node));
  }

  async kill(nodes: readonly Member[]): Promise<void> {
    await Promise.all(nodes.map((node) => this.#cluster.kill(node)));
    for (const node of nodes) this.killed.add(node);
  }

  async launchAll(): Promise<void> {
    await this.#cluster.launchSupervised([...this.killed]);
    this.killed.clear();
    await this.#cluster.waitUntilReady(this.#cluster.nodes);
  }

  /** Waits until each live node has given this response to a write. */
  async waitForWriteResponse(response: string): Promise<void> {
    for (const node of this.#alive) {
      const description = `${node.id} answers a write with ${response}`;
      await until(description, 60_000, async () => (await this.#put(node)) === response || undefined);
    }
  }

  /** Sends the requests to all live nodes in parallel, one at a time per node. */
  async runPhase(name: string): Promise<Phase> {
    const empty = (): Record<RequestKind, ResponseCounts> => ({ write: {}, "stale read": {}, "linearizable read": {} });
    const alive = { member: 0, gateway: 0 };
    const responses = { member: empty(), gateway: empty() };
    await Promise.all(
      this.#alive.map(async (node) => {
        alive[node.role] += 1;
        for (let round = 0; round < rounds; round += 1) {
          for (const options of requestKinds) {
            const response = await this.#send(node, options);
            const counts = responses[node.role][options];
            counts[response] = (counts[response] ?? 0) + 1;
          }
        }
      }),
    );
    return { name, alive, answers: responses };
  }

  #send(node: Member, kind: RequestKind): Promise<string> {
    if (kind === "write") return this.#put(node);
    return this.#get(node, kind === "stale read" ? "stale" : "linearizable");
  }

  /** Reads an acknowledged key. Returns `200 wrong` if its value differs from what was written. */
  async #get(node: Member, consistency: string): Promise<string> {
    const known = [...this.acknowledged].at(0);
    if (known === undefined) return "nothing was written yet";
    const [key, value] = known;
    const response = await request(node, `/api/v1/kv/${key}?consistency=${consistency}`);
    return response.said === "200" && response.value !== value ? "200 wrong" : response.said;
  }

  async #put(node: Member): Promise<string> {
    this.#written += 1;
    const key = `fifteen/${this.#written}`;
    const value = `${node.id}.${this.#written}`;
    const { said: summary } = await request(node, `/api/v1/kv/${key}`, { method: "PUT", body: value });
    if (summary === "200") this.acknowledged.set(key, value);
    return summary;
  }

  /** Reads linearizably from each node and returns the acknowledged writes that are missing. */
  async findLostWrites(): Promise<string[]> {
    const lost: string[] = [];
    for (const node of this.#cluster.nodes) {
      const entries = await listEntries(node, "fifteen/");
      for (const [key, value] of this.acknowledged)
        if (entries.get(key)?.value !== value) lost.push(`${key} at ${node.id}`);
    }
    return lost;
  }
}

async function request(
  node: Member,
  path: string,
  options: { method?: string; body?: unknown } = {},
): Promise<{ said: string; value: unknown }> {
  try {
    const { status, body } = await requestJson(`${node.url}${path}`, {
      headers: credentials,
      timeout: 15_000,
      ...options,
    });
    const { code, value } = body as { code?: string; value?: unknown };
    return { said: code === undefined ? String(status) : `${status} ${code}`, value };
  } catch (error) {
    return { said: (error as NodeJS.ErrnoException).code ?? (error as Error).name, value: undefined };
  }
}

/** Returns one line per phase, node role and request kind. */
export function describeFifteenNodes({ phases, acknowledged, lost, back, notes }: FifteenNodesResult): string[] {
  const lines = phases.flatMap(({ name, alive, answers: responses }) => [
    `${name} (${alive.member} members and ${alive.gateway} gateways live)`,
    ...(["member", "gateway"] as const).flatMap((role) =>
      requestKinds.map((kind) => {
        const counts = Object.entries(responses[role][kind]).map(([summary, count]) => `${summary}: ${count}`);
        return `  ${kind} at a ${role}: ${counts.join(", ")}`;
      }),
    ),
  ]);
  return [
    ...lines,
    ...notes,
    `all were ready again after ${back.toFixed(1)} s; ${acknowledged} acknowledged writes, ${lost.length} lost`,
  ];
}
