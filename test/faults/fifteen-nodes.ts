/**
 * Requests succeed while half of all nodes are dead. Fifteen nodes here are seven members, which is the most that may vote, and
 * eight gateways. First three members and four gateways are killed at once, then a fourth
 * member, so that the quorum is lost; then all come back. What is asked meanwhile is counted by kind of node.
 */
import { askJson } from "../support/ask.ts";
import { until } from "../support/until.ts";
import { Cluster } from "./cluster.ts";
import { credentials, type Member } from "./configs.ts";
import type { Random } from "../support/random.ts";
import { everything } from "./clients.ts";

/** What is asked of each node that lives. */
export const questions = ["write", "stale read", "linearizable read"] as const;
export type Question = (typeof questions)[number];

/** How many questions were answered with what, for example `{"200": 40, "503 no-quorum": 3}`. */
export type Answers = Record<string, number>;

/** What a phase of the run gave. */
export interface Phase {
  name: string;
  alive: { member: number; gateway: number };
  answers: Record<Member["role"], Record<Question, Answers>>;
}

export interface FifteenNodes {
  phases: Phase[];
  /** Writes that were acknowledged in the whole run, and those of them that were not there in the end, on any node. */
  acknowledged: number;
  lost: string[];
  /** Seconds until all were ready again. */
  back: number;
  /** Of nodes that had to be started more than once. */
  notes: readonly string[];
}

/** Fifteen nodes on the cores of one machine wait for each other. */
const patient = { election_timeout: "3s", heartbeat_interval: "300ms", request_timeout: "10s" };

/** How often each question is asked of each node in a phase. */
const rounds = 20;

export async function runFifteenNodes(directory: string, random: Random): Promise<FifteenNodes> {
  const cluster = await Cluster.start(directory, { members: 7, gateways: 8, more: { consensus: patient } });
  try {
    const run = new Run(cluster);
    const phases = [await run.ask("all are there")];
    const half = [...(await chooseMembers(cluster, random, 3)), ...random.shuffle(cluster.gateways).slice(0, 4)];
    await run.kill(half);
    // Not before somebody leads again: what a request meets until then is what the other scenarios measure. The status
    // doesn't tell, since it names the dead leader until the election begins.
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

/** The leader among them: it is what hurts most. */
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

  /** Waits until each node that lives has given this answer to a write. */
  async untilWritesGet(answer: string): Promise<void> {
    for (const node of this.#alive) {
      const what = `${node.id} answers a write with ${answer}`;
      await until(what, 20_000, async () => (await this.#put(node)) === answer || undefined);
    }
  }

  /** Asks every node that lives, all nodes at once, each question after the other. */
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

  /** Reads a key that was acknowledged; `200 wrong` where it isn't as it was written. */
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

  /** Acknowledged writes that a node does not have, read linearizably at each. */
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

/** A line for each phase, kind of node and question. */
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
