/** Runs nodes as processes that recovery can start and stop itself, and runs the real commands as an operator would. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { askJson, type Answer, type Question } from "../support/ask.ts";
import {
  type LocalCluster,
  makeCluster,
  type MemberPlace,
  nodeCommand,
  nodeEnvironment,
} from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { attempt, type Ended } from "../support/command.ts";

/** Timeout for nodes on two busy cores. */
const limit = 60_000;

/** The output of `recover --json`. */
export interface Look {
  healthy: boolean;
  findings: {
    condition: string;
    node: string | null;
    confidence: number;
    evidence: string[];
    action: string | null;
    reason: string;
    guide: string[];
    done: { ok: boolean; detail: string } | null;
  }[];
}

/** Formats the findings, such as `slow-follower node-3` or `quorum-lost cluster`. */
export function names({ findings }: Look): string[] {
  return findings.map(({ condition, node }) => `${condition} ${node ?? "cluster"}`);
}

export class RecoveryCluster {
  readonly #cluster: LocalCluster;
  /** Acknowledged writes and their values. */
  readonly #writes = new Map<string, string>();

  private constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  /** Bootstraps a cluster. All processes of its nodes stop after the test, including those that recovery started. */
  static async start(
    t: Pick<TestContext, "after">,
    count: number,
    more: Parameters<typeof makeCluster>[1] = {},
  ): Promise<RecoveryCluster> {
    const recovery = { restart_cooldown: "1s" };
    const made = new RecoveryCluster(await makeCluster(count, { recovery, ...more }));
    t.after(async () => {
      await Promise.all(made.ids.map((id) => made.kill(id)));
      await made.#cluster.remove();
    });
    await Promise.all(made.ids.map((id) => made.launch(id)));
    await made.ready();
    return made;
  }

  get ids(): string[] {
    return this.#cluster.members.map(({ id }) => id);
  }

  get directory(): string {
    return this.place(this.ids[0] ?? "").directory;
  }

  place(id: string): MemberPlace {
    const place = this.#cluster.members.find((member) => member.id === id);
    assert.ok(place !== undefined, `there is no ${id}`);
    return place;
  }

  others(...ids: readonly string[]): string[] {
    return this.ids.filter((id) => !ids.includes(id));
  }

  /** Starts a node, detached from the test. */
  async launch(id: string): Promise<void> {
    const { file, directory } = this.place(id);
    const log = await open(join(directory, `${id}.log`), "a");
    try {
      spawn(nodeCommand, ["start", "--config", file], {
        cwd: directory,
        env: nodeEnvironment(),
        detached: true,
        stdio: ["ignore", log.fd, log.fd],
      }).unref();
    } finally {
      await log.close();
    }
  }

  /** Finds a node's processes, the node itself and its etcd, regardless of what started them. */
  async processes(id: string, part: "all" | "engine" = "all"): Promise<number[]> {
    const { file, dataDirectory } = this.place(id);
    const found: number[] = [];
    for (const name of await readdir("/proc")) {
      if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
      const words = (await readFile(`/proc/${name}/cmdline`, "utf8").catch(() => "")).split("\0");
      const engine = words.includes(join(dataDirectory, "etcd.yaml"));
      if (engine || (part === "all" && words.includes("start") && words.includes(file))) found.push(Number(name));
    }
    return found;
  }

  async signal(id: string, name: NodeJS.Signals, part: "all" | "engine" = "all"): Promise<void> {
    for (const pid of await this.processes(id, part)) {
      try {
        process.kill(pid, name);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
      }
    }
  }

  /** Simulates the loss of the node's host. */
  async kill(id: string): Promise<void> {
    await this.signal(id, "SIGKILL");
    await this.gone(id);
  }

  /** Stops the node gracefully, as an operator would. */
  async stop(id: string): Promise<void> {
    await this.signal(id, "SIGTERM");
    await this.gone(id);
  }

  async gone(id: string): Promise<void> {
    await until(`${id} is gone`, limit, async () => ((await this.processes(id)).length === 0 ? true : undefined));
  }

  async ready(ids: readonly string[] = this.ids): Promise<void> {
    await Promise.all(
      ids.map((id) =>
        until(`${id} is ready`, limit, async () => {
          const { status, body } = await this.ask(id, "/api/v1/ready", { timeout: 3_000 });
          if (status === 200) return true;
          throw new Error(JSON.stringify((body as { reasons?: unknown }).reasons));
        }),
      ),
    );
  }

  ask(id: string, path: string, question: Question = {}): Promise<Answer> {
    return askJson(`${this.place(id).url}${path}`, question);
  }

  /** Writes a key and asserts that it is acknowledged. */
  async write(through: string, key: string, value: string): Promise<void> {
    const { status, body } = await this.ask(through, `/api/v1/kv/${key}`, { method: "PUT", body: value });
    assert.ok(status < 300, `PUT ${key}: ${status} ${JSON.stringify(body)}`);
    this.#writes.set(key, value);
  }

  /** Writes keys concurrently and asserts that they are acknowledged. */
  async writeMany(through: string, prefix: string, count: number): Promise<void> {
    const left = Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
    const writer = async (): Promise<void> => {
      for (let key = left.pop(); key !== undefined; key = left.pop()) await this.write(through, key, "1");
    };
    await Promise.all(Array.from({ length: 32 }, writer));
  }

  leader(): Promise<string> {
    return until("a leader is known", limit, async () => {
      for (const id of this.ids) {
        const { status, body } = await this.ask(id, "/api/v1/cluster/leader", { timeout: 3_000 });
        const { leader } = body as { leader?: string | null };
        if (status === 200 && leader != null) return leader;
      }
      return undefined;
    });
  }

  /** Asserts that every acknowledged write is readable on each of these nodes. */
  async whole(ids: readonly string[] = this.ids): Promise<void> {
    for (const id of ids) {
      for (const [key, value] of this.#writes) {
        const { body } = await this.ask(id, `/api/v1/kv/${key}`);
        assert.equal((body as { value?: unknown }).value, value, `${key} through ${id}`);
      }
    }
    const { body } = await this.ask(ids[0] ?? "", "/api/v1/cluster/integrity");
    assert.notEqual((body as { status: string }).status, "divergent");
  }

  /** Returns the recovery events in the cluster's log, newest first. */
  async events(
    through: string,
  ): Promise<{ condition: string; node: string | null; outcome: string; action: string }[]> {
    const { body } = await this.ask(through, "/api/v1/cluster/events?type=recovery&limit=1000");
    return (body as { events: Awaited<ReturnType<RecoveryCluster["events"]>> }).events;
  }

  command(...args: readonly string[]): Promise<Ended> {
    return attempt(nodeCommand, args, { env: nodeEnvironment(), cwd: this.directory, timeout: 150_000 });
  }

  /** Runs `recover` with a node's config. */
  async recover(id: string, ...args: readonly string[]): Promise<Look & Ended> {
    const said = await this.command("recover", "--config", this.place(id).file, "--json", ...args);
    const [line = ""] = said.stdout.split("\n");
    try {
      return { ...(JSON.parse(line) as Look), ...said };
    } catch (error) {
      throw new Error(`recover: ${said.code}: ${said.stdout} ${said.stderr}`, { cause: error });
    }
  }
}

/** Inverts bytes of a file, so that any checksum over them fails. */
export async function damage(path: string, offset: number, length: number): Promise<void> {
  const content = await readFile(path);
  for (let at = offset; at < Math.min(offset + length, content.length); at += 1)
    content[at] = ~(content[at] ?? 0) & 0xff;
  await writeFile(path, content);
}
