/**
 * Requests must succeed while half of all nodes are down. The fifteen nodes are seven members (the maximum number of voters)
 * and eight gateways. Three members and four gateways are killed at once, then a fourth member, which breaks the quorum;
 * then all are restarted. Responses are counted by node role.
 */
import { askJson } from "../support/ask.ts";
import { until } from "../support/until.ts";
import { Cluster } from "./cluster.ts";
import { credentials, type Member } from "./configs.ts";
import type { Random } from "../support/random.ts";
import { everything } from "./clients.ts";

/** The requests sent to each live node. */
export const questions = ["write", "stale read", "linearizable read"] as const;
export type Question = (typeof questions)[number];

/** Response counts, for example `{"200": 40, "503 no-quorum": 3}`. */
export type Answers = Record<string, number>;

/** The result of one phase. */
export interface Phase {
  name: string;
  alive: { member: number; gateway: number };
  answers: Record<Member["role"], Record<Question, Answers>>;
}

export interface FifteenNodes {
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
const patient = { election_timeout: "3s", heartbeat_interval: "300ms", request_timeout: "10s" };

/** Requests of each kind per node and phase. */
const rounds = 20;

export async function runFifteenNodes(directory: string, random: Random): Promise<FifteenNodes> {
  const cluster = await Cluster.start(directory, { members: 7, gateways: 8, more: { consensus: patient } });
  try {
    const run = new Run(cluster);
    const phases = [await run.ask("all are there")];
    const half = [...(await chooseMembers(cluster, random, 3)), ...random.shuffle(cluster.gateways).slice(0, 4)];
    await run.kill(half);
    // Wait for a new leader; the other scenarios cover requests during the election. The status cannot be used for this,
    // because it names the dead leader until the election begins.
    await run.untilWritesGet("200");
    phases.push(await run.ask("half are killed: 3 of 7 members, 4 of 8 gateways"));
    const fourth = cluster.members.find((member) => !run.killed.has(member));
    if (fourth === undefined) throw new Error("no member is left");
    await run.kill([fourth]);
    await run.untilWritesGet("503 no-quorum");
    phases.push(await run.ask("a fourth member is killed: the quorum is lost"));
    const begin = performance.now();
    await run.launchAll();
    const back = (performance.now() - begin) / 1000;
    phases.push(await run.ask("all are back"));
    return { phases, acknowledged: run.acknowledged.size, lost: await run.lost(), back, notes: cluster.notes };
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
    await this.#cluster.ready(this.#cluster.nodes);
  }

  /** Waits until each live node has given this response to a write. */
  async untilWritesGet(answer: string): Promise<void> {
    for (const node of this.#alive) {
      const what = `${node.id} answers a write with ${answer}`;
      await until(what, 20_000, async () => (await this.#put(node)) === answer || undefined);
    }
  }

  /** Sends the requests to all live nodes in parallel, one at a time per node. */
  async ask(name: string): Promise<Phase> {
    const empty = (): Record<Question, Answers> => ({ write: {}, "stale read": {}, "linearizable read": {} });
    const alive = { member: 0, gateway: 0 };
    const answers = { member: empty(), gateway: empty() };
    await Promise.all(
      this.#alive.map(async (node) => {
        alive[node.role] += 1;
        for (let round = 0; round < rounds; round += 1) {
          for (const question of questions) {
            const answer = await this.#question(node, question);
            const counts = answers[node.role][question];
            counts[answer] = (counts[answer] ?? 0) + 1;
          }
        }
      }),
    );
    return { name, alive, answers };
  }

  #question(node: Member, question: Question): Promise<string> {
    if (question === "write") return this.#put(node);
    return this.#get(node, question === "stale read" ? "stale" : "linearizable");
  }

  /** Reads an acknowledged key. Returns `200 wrong` if its value differs from what was written. */
  async #get(node: Member, consistency: string): Promise<string> {
    const known = [...this.acknowledged].at(0);
    if (known === undefined) return "nothing was written yet";
    const [key, value] = known;
    const answer = await ask(node, `/api/v1/kv/${key}?consistency=${consistency}`);
    return answer.said === "200" && answer.value !== value ? "200 wrong" : answer.said;
  }

  async #put(node: Member): Promise<string> {
    this.#written += 1;
    const [key, value] = [`fifteen/${this.#written}`, `${node.id}.${this.#written}`];
    const { said } = await ask(node, `/api/v1/kv/${key}`, { method: "PUT", body: value });
    if (said === "200") this.acknowledged.set(key, value);
    return said;
  }

  /** Reads linearizably from each node and returns the acknowledged writes that are missing. */
  async lost(): Promise<string[]> {
    const lost: string[] = [];
    for (const node of this.#cluster.nodes) {
      const there = await everything(node, "fifteen/");
      for (const [key, value] of this.acknowledged)
        if (there.get(key)?.value !== value) lost.push(`${key} at ${node.id}`);
    }
    return lost;
  }
}

async function ask(
  node: Member,
  path: string,
  question: { method?: string; body?: unknown } = {},
): Promise<{ said: string; value: unknown }> {
  try {
    const { status, body } = await askJson(`${node.url}${path}`, {
      headers: credentials,
      timeout: 15_000,
      ...question,
    });
    const { code, value } = body as { code?: string; value?: unknown };
    return { said: code === undefined ? String(status) : `${status} ${code}`, value };
  } catch (error) {
    return { said: (error as NodeJS.ErrnoException).code ?? (error as Error).name, value: undefined };
  }
}

/** Returns one line per phase, node role and request kind. */
export function describeFifteenNodes({ phases, acknowledged, lost, back, notes }: FifteenNodes): string[] {
  const lines = phases.flatMap(({ name, alive, answers }) => [
    `${name} (${alive.member} members and ${alive.gateway} gateways live)`,
    ...(["member", "gateway"] as const).flatMap((role) =>
      questions.map((question) => {
        const counts = Object.entries(answers[role][question]).map(([said, count]) => `${said}: ${count}`);
        return `  ${question} at a ${role}: ${counts.join(", ")}`;
      }),
    ),
  ]);
  return [
    ...lines,
    ...notes,
    `all were ready again after ${back.toFixed(1)} s; ${acknowledged} acknowledged writes, ${lost.length} lost`,
  ];
}
