/** Runs nodes as processes that recovery can start and stop itself, and runs the real commands as an operator would. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { requestJson, type JsonResponse, type JsonRequestOptions } from "../support/json-request.ts";
import {
  type LocalCluster,
  createCluster,
  type MemberSetup,
  nodeCommand,
  nodeEnvironment,
} from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { tryRun, type CommandResult } from "../support/command.ts";

/** Timeout for nodes on two busy cores. */
const limit = 180_000;

/** The output of `recover --json`. */
export interface Diagnosis {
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
export function findingNames({ findings }: Diagnosis): string[] {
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
    more: Parameters<typeof createCluster>[1] = {},
  ): Promise<RecoveryCluster> {
    const recovery = { restart_cooldown: "1s" };
    const cluster = new RecoveryCluster(await createCluster(count, { recovery, ...more }));
    t.after(async () => {
      await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
      await cluster.#cluster.remove();
    });
    await Promise.all(cluster.ids.map((id) => cluster.launch(id)));
    await cluster.ready();
    return cluster;
  }

  get ids(): string[] {
    return this.#cluster.members.map(({ id }) => id);
  }

  get directory(): string {
    return this.setup(this.ids[0] ?? "").directory;
  }

  setup(id: string): MemberSetup {
    const found = this.#cluster.members.find((member) => member.id === id);
    assert.ok(found !== undefined, `there is no ${id}`);
    return found;
  }

  others(...ids: readonly string[]): string[] {
    return this.ids.filter((id) => !ids.includes(id));
  }

  /** Starts a node, detached from the test. */
  async launch(id: string): Promise<void> {
    const { file, directory } = this.setup(id);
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
    const { file, dataDirectory } = this.setup(id);
    const found: number[] = [];
    for (const name of await readdir("/proc")) {
      if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
      const argv = (await readFile(`/proc/${name}/cmdline`, "utf8").catch(() => "")).split("\0");
      const engine = argv.includes(join(dataDirectory, "etcd.yaml"));
      if (engine || (part === "all" && argv.includes("start") && argv.includes(file))) found.push(Number(name));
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
    await this.waitForExit(id);
  }

  /** Stops the node gracefully, as an operator would. */
  async stop(id: string): Promise<void> {
    await this.signal(id, "SIGTERM");
    await this.waitForExit(id);
  }

  async waitForExit(id: string): Promise<void> {
    await until(`${id} is gone`, limit, async () => ((await this.processes(id)).length === 0 ? true : undefined));
  }

  async ready(ids: readonly string[] = this.ids): Promise<void> {
    await Promise.all(
      ids.map((id) =>
        until(`${id} is ready`, limit, async () => {
          const { status, body } = await this.request(id, "/api/v1/ready", { timeout: 3_000 });
          if (status === 200) return true;
          throw new Error(JSON.stringify((body as { reasons?: unknown }).reasons));
        }),
      ),
    );
  }

  request(id: string, path: string, options: JsonRequestOptions = {}): Promise<JsonResponse> {
    return requestJson(`${this.setup(id).url}${path}`, options);
  }

  /** Writes a key and asserts that it is acknowledged. */
  async write(nodeId: string, key: string, value: string): Promise<void> {
    const { status, body } = await this.request(nodeId, `/api/v1/kv/${key}`, { method: "PUT", body: value });
    assert.ok(status < 300, `PUT ${key}: ${status} ${JSON.stringify(body)}`);
    this.#writes.set(key, value);
  }

  /** Writes keys concurrently and asserts that they are acknowledged. */
  async writeMany(nodeId: string, prefix: string, count: number): Promise<void> {
    const left = Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
    const writer = async (): Promise<void> => {
      for (let key = left.pop(); key !== undefined; key = left.pop()) await this.write(nodeId, key, "1");
    };
    await Promise.all(Array.from({ length: 32 }, writer));
  }

  leader(): Promise<string> {
    return until("a leader is known", limit, async () => {
      for (const id of this.ids) {
        const { status, body } = await this.request(id, "/api/v1/cluster/leader", { timeout: 3_000 });
        const { leader } = body as { leader?: string | null };
        if (status === 200 && leader != null) return leader;
      }
      return undefined;
    });
  }

  /** Asserts that every acknowledged write is readable on each of these nodes. */
  async assertNoDataLoss(ids: readonly string[] = this.ids): Promise<void> {
    for (const id of ids) {
      for (const [key, value] of this.#writes) {
        const { body } = await this.request(id, `/api/v1/kv/${key}`);
        assert.equal((body as { value?: unknown }).value, value, `${key} through ${id}`);
      }
    }
    const { body } = await this.request(ids[0] ?? "", "/api/v1/cluster/integrity");
    assert.notEqual((body as { status: string }).status, "divergent");
  }

  /** Returns the recovery events in the cluster's log, newest first. */
  async events(nodeId: string): Promise<{ condition: string; node: string | null; outcome: string; action: string }[]> {
    const { body } = await this.request(nodeId, "/api/v1/cluster/events?type=recovery&limit=1000");
    return (body as { events: Awaited<ReturnType<RecoveryCluster["events"]>> }).events;
  }

  command(...args: readonly string[]): Promise<CommandResult> {
    return tryRun(nodeCommand, args, { env: nodeEnvironment(), cwd: this.directory, timeout: 150_000 });
  }

  /** Runs `recover` with a node's config. */
  async recover(id: string, ...args: readonly string[]): Promise<Diagnosis & CommandResult> {
    const result = await this.command("recover", "--config", this.setup(id).file, "--json", ...args);
    const [line = ""] = result.stdout.split("\n");
    try {
      return { ...(JSON.parse(line) as Diagnosis), ...result };
    } catch (error) {
      throw new Error(`recover: ${result.code}: ${result.stdout} ${result.stderr}`, { cause: error });
    }
  }
}

/** Inverts bytes of a file, so that any checksum over them fails. */
export async function corruptFile(path: string, offset: number, length: number): Promise<void> {
  const content = await readFile(path);
  for (let at = offset; at < Math.min(offset + length, content.length); at += 1)
    content[at] = ~(content[at] ?? 0) & 0xff;
  await writeFile(path, content);
}
