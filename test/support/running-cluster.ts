/** Runs nodes as local processes with the real command: a single node, or a cluster to start, stop, kill and query. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { stringify } from "yaml";
import { type JsonResponse, requestJson, type JsonRequestOptions } from "./json-request.ts";
import { freePortBlock, freePorts } from "./ports.ts";
import { nodeCommand } from "./runtime.ts";
import { until } from "./until.ts";

export { nodeCommand };

/** A node's config file, data folder and ports. The node can be started from it repeatedly. */
export interface NodeSetup {
  directory: string;
  file: string;
  url: string;
  metricsUrl: string;
  /** The node executable; by default {@link nodeCommand}. */
  command?: string;
  /** Writes the config file with the setup's own options plus these. */
  write: (more?: Readonly<Record<string, unknown>>) => Promise<void>;
  remove: () => Promise<void>;
}

/** The running nodes, with the directory of their setup. */
const runningNodes = new Map<RunningNode, string>();

/** Kills the nodes that a failed test left running, because they would keep the test process from exiting. */
async function removeDirectory(directory: string): Promise<void> {
  for (const [node, own] of runningNodes) if (own === directory) await killNode(node);
  await rm(directory, { recursive: true, force: true });
}

/** Kills a node and its engines at once. */
async function killNode(node: RunningNode): Promise<void> {
  const { pid } = node.process;
  if (pid !== undefined && node.process.exitCode === null && node.process.signalCode === null) {
    const children = (await readFile(`/proc/${pid}/task/${pid}/children`, "utf8").catch(() => "")).split(" ");
    node.process.kill("SIGKILL");
    for (const child of children.filter(Boolean)) {
      try {
        process.kill(Number(child), "SIGKILL");
      } catch {
        // The etcd of a removed member exits on its own.
      }
    }
  }
  await node.ended;
}

/** Creates a node setup with free ports. */
export async function createNodeSetup(more: Readonly<Record<string, unknown>> = {}): Promise<NodeSetup> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-runtime-"));
  const [api = 0, metrics = 0] = await freePorts(2);
  const file = join(directory, "node.yaml");
  const setup: NodeSetup = {
    directory,
    file,
    url: `http://127.0.0.1:${api}`,
    metricsUrl: `http://127.0.0.1:${metrics}`,
    write: async (changes = {}) => {
      const config: Record<string, unknown> = { system: "coordinator", node: { id: "node-1" }, ...more, ...changes };
      const merged = {
        ...config,
        api: { port: api, ...(config["api"] as object | undefined) },
        storage: { data_dir: join(directory, "data"), ...(config["storage"] as object | undefined) },
        monitoring: { metrics_port: metrics, ...(config["monitoring"] as object | undefined) },
      };
      await writeFile(file, stringify(merged));
    },
    remove: () => removeDirectory(directory),
  };
  await setup.write();
  return setup;
}

/** A running node process. */
export interface SpawnedNode {
  process: ChildProcess;
  /** Stdout so far, one record per JSON line. */
  records: Record<string, unknown>[];
  /** Stderr so far. */
  errors: () => string;
  /** Milliseconds from process start until the node reported ready. */
  readyAfter: number;
  /** Resolves with a matching log record, past or future. Rejects if the process exits without one. */
  logged: (message: string) => Promise<Record<string, unknown>>;
  /** Resolves with the exit code, or the name of the signal that killed the process. */
  ended: Promise<number | string>;
}

/** Starts a node and waits until it is ready. Rejects with its stderr if it exits first. */
export async function spawnNode(
  setup: NodeSetup,
  environment: Readonly<Record<string, string>> = {},
): Promise<SpawnedNode> {
  const begin = performance.now();
  const node = launch(setup, environment);
  const early = node.ended.then((code) => {
    throw new Error(`the node ended with ${code} before it was ready: ${node.errors()}`);
  });
  await Promise.race([node.logged("ready"), early]);
  early.catch(() => undefined);
  const response = await fetch(`${setup.url}/api/v1/ready`);
  const text = await response.text();
  if (response.status !== 200) {
    // The caller never gets this process, and it would keep the test from exiting.
    node.process.kill("SIGTERM");
    await node.ended;
    throw new Error(`the node said that it is ready, and answers ${response.status}: ${text}`);
  }
  return { ...node, readyAfter: performance.now() - begin };
}

/** Starts a node without waiting for readiness. */
export function launch(
  setup: NodeSetup,
  environment: Readonly<Record<string, string>> = {},
): Omit<SpawnedNode, "readyAfter"> {
  const child = spawn(setup.command ?? nodeCommand, ["start", "--config", setup.file], {
    cwd: setup.directory,
    env: { ...nodeEnvironment(), ...environment },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const records: Record<string, unknown>[] = [];
  const waiting = new Set<() => void>();
  let errors = "";
  createInterface(child.stdout).on("line", (line) => {
    records.push(JSON.parse(line) as Record<string, unknown>);
    for (const check of waiting) check();
  });
  child.stderr.on("data", (chunk: Buffer) => {
    errors += chunk.toString();
  });
  const ended = once(child, "close").then(([code, signal]: unknown[]) =>
    typeof code === "number" ? code : String(signal),
  );
  const node: Omit<SpawnedNode, "readyAfter"> = {
    process: child,
    records,
    errors: () => errors,
    ended,
    logged: (message) =>
      new Promise((resolve, reject) => {
        const check = (): void => {
          const found = records.find(({ msg }) => msg === message);
          if (found === undefined) return;
          waiting.delete(check);
          resolve(found);
        };
        waiting.add(check);
        check();
        void ended.then(() => {
          reject(new Error(`the node ended without logging ${JSON.stringify(message)}: ${errors}`));
        });
      }),
  };
  runningNodes.set(node, setup.directory);
  child.once("exit", () => runningNodes.delete(node));
  return node;
}

export interface MemberSetup extends NodeSetup {
  id: string;
  dataDirectory: string;
  ports: Readonly<Ports>;
  /** Client URL of its etcd. */
  engineUrl: string;
}

/** The setups of a cluster that has not been started. */
export interface LocalCluster {
  members: MemberSetup[];
  joinToken: string;
  /** Adds a setup for a joining node. The others must learn of it through their config or add-node. */
  addSetup: () => Promise<MemberSetup>;
  remove: () => Promise<void>;
}

interface Ports {
  api: number;
  metrics: number;
  p2p: number;
  client: number;
  peer: number;
  weaviate: number;
}

/** Creates setups for `count` members. `more` is merged into each node's config, section by section. */
export async function createCluster(
  count: number,
  more: Readonly<Record<string, Readonly<Record<string, unknown>> | string>> = {},
): Promise<LocalCluster> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-cluster-"));
  const joinToken = randomBytes(24).toString("hex");
  const tokenFile = join(directory, "join-token");
  await writeFile(tokenFile, joinToken, { mode: 0o600 });
  const ports: Ports[] = [];
  const members: MemberSetup[] = [];
  const peer = (position: number) => {
    const { api, p2p, client, peer: peerPort } = ports[position] as Ports;
    const id = `node-${position + 1}`;
    return { id, host: "127.0.0.1", port: api, peer_port: peerPort, client_port: client, p2p_port: p2p };
  };
  const createNodeSetup = (position: number): MemberSetup => {
    const own = ports[position] as Ports;
    const home = join(directory, `node-${position + 1}`);
    const file = join(directory, `node-${position + 1}.yaml`);
    const setup: MemberSetup = {
      id: `node-${position + 1}`,
      dataDirectory: home,
      ports: own,
      directory,
      file,
      url: `http://127.0.0.1:${own.api}`,
      metricsUrl: `http://127.0.0.1:${own.metrics}`,
      engineUrl: `http://127.0.0.1:${own.client}`,
      write: async (changes = {}) => {
        const config: Record<string, Record<string, unknown>> = {
          node: { id: setup.id },
          cluster: {
            name: "test",
            join_token_file: tokenFile,
            peers: ports.flatMap((_, other) => (other === position ? [] : [peer(other)])),
          },
          api: { port: own.api },
          monitoring: { metrics_port: own.metrics },
          p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${own.p2p}` },
          consensus: {
            engine: "etcd",
            client_port: own.client,
            peer_port: own.peer,
            heartbeat_interval: "100ms",
            election_timeout: "1s",
          },
          storage: { data_dir: home },
        };
        for (const [section, values] of [...Object.entries(more), ...Object.entries(changes)]) {
          if (section !== "system") config[section] = { ...config[section], ...(values as object) };
        }
        const system = changes["system"] ?? more["system"] ?? "coordinator";
        if (system === "grape") {
          const { weaviate, ...vectors } = config["vectors"] ?? {};
          config["vectors"] = { ...vectors, weaviate: { port: own.weaviate, ...(weaviate as object | undefined) } };
        }
        await writeFile(file, stringify({ system, ...config }));
      },
      remove: () => rm(home, { recursive: true, force: true }),
    };
    return setup;
  };
  const addPorts = async () => {
    const [api = 0, metrics = 0, p2p = 0, client = 0, peerPort = 0] = await freePorts(5);
    ports.push({ api, metrics, p2p, client, peer: peerPort, weaviate: await freePortBlock(4, 0, 1) });
  };
  for (let position = 0; position < count; position += 1) await addPorts();
  for (let position = 0; position < count; position += 1) members.push(createNodeSetup(position));
  for (const member of members) await member.write();
  return {
    members,
    joinToken,
    addSetup: async () => {
      await addPorts();
      const setup = createNodeSetup(ports.length - 1);
      members.push(setup);
      return setup;
    },
    remove: () => removeDirectory(directory),
  };
}

/** Starts all members at once, since they bootstrap the cluster together, and waits until all are ready. */
export function startMembers(members: readonly NodeSetup[]): Promise<SpawnedNode[]> {
  return Promise.all(members.map((member) => spawnNode(member)));
}

/** Returns the minimal environment for a node or its CLI, including the paths of the engines. */
export function nodeEnvironment(): Record<string, string> {
  const names = ["PATH", "HOME", "QUORUMKIT_ETCD", "QUORUMKIT_WEAVIATE"];
  return Object.fromEntries(
    names.flatMap((name) => (process.env[name] === undefined ? [] : [[name, process.env[name]]])),
  );
}

type RunningNode = ReturnType<typeof launch>;

/** How long nodes may take to reach a state, in ms. Allows for two busy cores. */
const timeout = 180_000;

/** A node's readiness response. */
interface Readiness {
  status: number;
  ready: boolean;
  reasons: string[];
  waiting_for_members: boolean;
}

/** A problem document (RFC 9457). */
interface Problem {
  status: number;
  code: string;
  detail: string;
  outcome?: string;
}

/** The state that must not change if an unrelated action fails. */
interface Snapshot {
  members: { id: string; name: string | null; voter: boolean }[];
  probe: { value: unknown; revision: unknown };
  ready: boolean[];
}

export class RunningCluster {
  readonly cluster: LocalCluster;
  readonly #nodes = new Map<string, RunningNode>();
  readonly #cleanups: (() => Promise<void>)[] = [];

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster;
  }

  /** Creates the setups without starting any node. Nodes started later are killed after the test. */
  static async create(
    t: Pick<TestContext, "after">,
    count: number,
    more?: Parameters<typeof createCluster>[1],
  ): Promise<RunningCluster> {
    const running = new RunningCluster(await createCluster(count, more));
    t.after(async () => {
      await Promise.all([...running.#nodes.keys()].map((id) => running.kill(id)));
      for (const work of running.#cleanups) await work();
      await running.cluster.remove();
    });
    return running;
  }

  /** Creates, starts and bootstraps a cluster. */
  static async start(...options: Parameters<typeof RunningCluster.create>): Promise<RunningCluster> {
    const running = await RunningCluster.create(...options);
    for (const { id } of running.cluster.members) running.launch(id);
    await running.ready();
    return running;
  }

  /** Registers work to run after all nodes have stopped and before their files are removed. */
  atEnd(work: () => Promise<void>): void {
    this.#cleanups.push(work);
  }

  setup(id: string): MemberSetup {
    const setup = this.cluster.members.find((member) => member.id === id);
    assert.ok(setup !== undefined, `there is no ${id}`);
    return setup;
  }

  /** Returns the ids of all members except these. */
  others(...ids: readonly string[]): string[] {
    return this.cluster.members.map(({ id }) => id).filter((id) => !ids.includes(id));
  }

  /** Starts a node's process without waiting. */
  launch(id: string, environment: Readonly<Record<string, string>> = {}): RunningNode {
    assert.ok(!this.#nodes.has(id), `${id} runs already`);
    const node = launch(this.setup(id), environment);
    this.#nodes.set(id, node);
    return node;
  }

  /** Waits until the given nodes (default: all) are ready. */
  async ready(ids: readonly string[] = this.others()): Promise<void> {
    await Promise.all(ids.map((id) => this.readiness(id, ({ status }) => status === 200)));
  }

  /** Waits until a node's readiness satisfies `wanted`. */
  async readiness(id: string, wanted: (readiness: Readiness) => boolean = () => true): Promise<Readiness> {
    const node = this.#node(id);
    let last: Readiness | undefined;
    let exit: Error | undefined;
    void node.ended.then((code) => (exit = new Error(`it ended with ${code}`)));
    try {
      // The exit is a result, because `until` would continue to poll after an error.
      const result = await until(id, timeout, async () => {
        if (exit !== undefined) return exit;
        const { status, body } = await this.request(id, "/api/v1/ready");
        last = { ...(body as Omit<Readiness, "status">), status };
        return wanted(last) ? last : undefined;
      });
      if (result instanceof Error) throw result;
      return result;
    } catch (error) {
      throw new Error(`${id}: readiness is ${JSON.stringify(last)}; ${node.errors()}`, { cause: error });
    }
  }

  /**
   * Stops a node gracefully.
   * @returns its exit code
   */
  async stop(id: string): Promise<number | string> {
    const node = this.#node(id);
    node.process.kill("SIGTERM");
    const code = await node.ended;
    this.#nodes.delete(id);
    return code;
  }

  /** Simulates a host failure by killing the node and its etcd at once. */
  async kill(id: string): Promise<void> {
    await killNode(this.#node(id));
    this.#nodes.delete(id);
  }

  process(id: string): ChildProcess {
    return this.#node(id).process;
  }

  /** Returns what a node has logged since its last start. */
  records(id: string): Record<string, unknown>[] {
    return this.#node(id).records;
  }

  /** Waits for a process to exit without being stopped. */
  async ended(id: string): Promise<{ code: number | string; errors: string }> {
    const node = this.#node(id);
    const code = await node.ended;
    this.#nodes.delete(id);
    return { code, errors: node.errors() };
  }

  /** Sends a request and returns the response regardless of its status. */
  request(id: string, path: string, options: JsonRequestOptions = {}): Promise<JsonResponse> {
    return requestJson(`${this.setup(id).url}${path}`, options);
  }

  /** Sends a request that must succeed. */
  async expectOk(id: string, path: string, options: JsonRequestOptions = {}): Promise<Record<string, unknown>> {
    const { status, body } = await this.request(id, path, options);
    assert.ok(status < 300, `${options.method ?? "GET"} ${id} ${path}: ${status} ${JSON.stringify(body)}`);
    return body as Record<string, unknown>;
  }

  /** Sends a request that must be rejected. */
  async expectError(id: string, path: string, options: JsonRequestOptions = {}): Promise<Problem> {
    const { status, body } = await this.request(id, path, options);
    assert.ok(status >= 400, `${options.method ?? "GET"} ${id} ${path}: ${status} ${JSON.stringify(body)}`);
    return body as Problem;
  }

  put(id: string, key: string, value: unknown): Promise<Record<string, unknown>> {
    return this.expectOk(id, `/api/v1/kv/${key}`, { method: "PUT", body: value });
  }

  /** Waits until these nodes agree on a leader and returns it. */
  leader(ids: readonly string[] = this.others()): Promise<string> {
    return until("all agree on a leader", timeout, async () => {
      const seen = await Promise.all(ids.map((id) => this.expectOk(id, "/api/v1/cluster/leader")));
      const leaders = new Set(seen.map(({ leader }) => leader));
      const [leader] = leaders;
      return leaders.size === 1 && typeof leader === "string" ? leader : undefined;
    });
  }

  /** Waits until one node reports exactly these members, all as voters. */
  async waitForVoters(through: string, wanted: readonly string[]): Promise<void> {
    await until(`the voters are ${wanted.join(", ")}`, timeout, async () => {
      const members = await this.#members(through);
      const names = members.filter(({ voter }) => voter).map(({ name }) => name);
      return members.length === wanted.length && names.join() === wanted.join() ? true : undefined;
    });
  }

  /** Captures the cluster's state as seen by the first member of `ids`. */
  async snapshot(ids: readonly string[]): Promise<Snapshot> {
    const [first = ""] = ids;
    const [members, probe, ready] = await Promise.all([
      this.#members(first),
      this.expectOk(first, "/api/v1/kv/probe"),
      Promise.all(ids.map(async (id) => (await this.request(id, "/api/v1/ready")).status === 200)),
    ]);
    return { members, probe: { value: probe["value"], revision: probe["mod_revision"] }, ready };
  }

  async #members(through: string): Promise<Snapshot["members"]> {
    const { members } = (await this.expectOk(through, "/api/v1/cluster/members")) as {
      members: { member_id: string; node_id: string | null; voter: boolean }[];
    };
    return members
      .map(({ member_id: id, node_id: name, voter }) => ({ id, name, voter }))
      .sort((a, b) => String(a.name).localeCompare(String(b.name)));
  }

  #node(id: string): Omit<SpawnedNode, "readyAfter"> {
    const node = this.#nodes.get(id);
    assert.ok(node !== undefined, `${id} does not run`);
    return node;
  }
}
