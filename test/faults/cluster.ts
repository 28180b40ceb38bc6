/** A cluster of real node processes, each on its own host in a network that can be partitioned. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdir, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stringify } from "yaml";
import { nodeCommand } from "../support/runtime.ts";
import { ensureEtcd } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { requestJson } from "../support/json-request.ts";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { buildNodeConfig, credentials, joinToken, layoutNodes, type Member, type Sections } from "./configs.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { MemoryGroup } from "./memory-group.ts";
import { Network, listHostPids } from "./network.ts";

/** How long a cluster may take to become ready after a start or a fault, in ms. */
const readyTimeout = 360_000;

/** How many times the supervisor starts a node. */
const maximumStarts = 4;

/** The response of `/api/status`. */
interface Status {
  term: number;
  current_leader: string | null;
}

export interface ClusterOptions {
  members: number;
  /** Default: none. */
  gateways?: number;
  /** Gives each member its own fillable disk of this size, in mount(8) notation. */
  disk?: string;
  /** Puts each member into its own cgroup, so that its memory can be limited. */
  memoryGroups?: boolean;
  /** Merged into each node's config. */
  more?: Sections;
  /** Merged on top of `more` for the node at this zero-based index. */
  nodeOverrides?: (index: number) => Sections;
  /** Runs after the hosts are created and before any node starts. */
  prepare?: (cluster: Cluster) => Promise<void>;
  /** The node executable. Default: the runtime under test. */
  entry?: string;
}

export class Cluster {
  readonly members: readonly Member[];
  readonly gateways: readonly Member[];
  readonly directory: string;
  /** Observations during faults, for the run's summary. */
  readonly notes: string[] = [];
  readonly #options: ClusterOptions;
  readonly #network: Network;
  readonly #etcd: string;

  private constructor(directory: string, options: ClusterOptions, network: Network, etcd: string) {
    this.directory = directory;
    this.#options = options;
    this.#network = network;
    this.#etcd = etcd;
    const nodes = layoutNodes(directory, network.hosts, options.members);
    this.members = nodes.filter(({ role }) => role === "member");
    this.gateways = nodes.filter(({ role }) => role === "gateway");
  }

  /** Creates a cluster in a folder and waits until it is ready. */
  static async start(directory: string, options: ClusterOptions): Promise<Cluster> {
    const etcd = await ensureEtcd();
    const network = await Network.create(options.members + (options.gateways ?? 0));
    const cluster = new Cluster(directory, options, network, etcd);
    try {
      await cluster.#prepareNodes();
      await options.prepare?.(cluster);
      await Promise.all(cluster.members.map((member) => cluster.launch(member)));
      await cluster.waitUntilReady();
      for (const gateway of cluster.gateways) await cluster.launchSupervised([gateway]);
      return cluster;
    } catch (error) {
      await cluster.remove();
      throw error;
    }
  }

  /** Members, then gateways. */
  get nodes(): readonly Member[] {
    return [...this.members, ...this.gateways];
  }

  async #prepareNodes(): Promise<void> {
    const { disk, memoryGroups = false, more = {}, nodeOverrides } = this.#options;
    const ca = await createTestCa();
    const tokenFile = join(this.directory, "join-token");
    await writeFile(tokenFile, joinToken, { mode: 0o600 });
    for (const [index, node] of this.nodes.entries()) {
      const folder = join(this.directory, node.id);
      const files = await writeCertificate(ca, folder, node.id, node.host.address);
      await mkdir(node.dataDirectory, { recursive: true });
      if (disk !== undefined) await mountDisk(node.dataDirectory, disk);
      if (memoryGroups) node.group = await MemoryGroup.create(node.id);
      const config = buildNodeConfig(node, this.nodes, files, tokenFile, more, nodeOverrides?.(index) ?? {});
      await writeFile(node.configFile, stringify(config));
    }
  }

  /** Spawns a member's process without waiting for readiness. */
  async launch(member: Member): Promise<ChildProcess> {
    const log = await open(member.logFile, "a");
    const errors = await open(`${member.logFile}.errors`, "a");
    try {
      const command = this.commandOn(member, "start", "--config", member.configFile);
      const enter = member.group === undefined ? ":" : `echo $$ > ${member.group.processesFile}`;
      const child = spawn("sh", ["-c", `${enter} && exec "$@"`, "sh", ...command], {
        cwd: join(member.dataDirectory, ".."),
        env: this.environment,
        stdio: ["ignore", log.fd, errors.fd],
      });
      await once(child, "spawn");
      child.unref();
      return child;
    } finally {
      await log.close();
      await errors.close();
    }
  }

  /**
   * Starts nodes like a service supervisor and waits until they are ready. A node whose start fails because the others took
   * too long is restarted, and the restart is noted.
   */
  async launchSupervised(nodes: readonly Member[]): Promise<void> {
    await Promise.all(
      nodes.map(async (node) => {
        for (let start = 1; ; start += 1) {
          if (await this.#waitForReadyOrExit(node, await this.launch(node))) return;
          const errors = await readFile(`${node.logFile}.errors`, "utf8");
          const lastError = errors.trim().split("\n").at(-1) ?? "";
          if (start === maximumStarts) throw new Error(`${node.id} ended ${start} times: ${lastError}`);
          this.notes.push(`${node.id} was started again: ${lastError}`);
        }
      }),
    );
  }

  /** @returns true if the node is ready, false if its process has exited */
  async #waitForReadyOrExit(node: Member, child: ChildProcess): Promise<boolean> {
    const { ready } = await until(`${node.id} is ready, or has ended`, readyTimeout, async () => {
      if (child.exitCode !== null || child.signalCode !== null) return { ready: false };
      const { status } = await requestJson(`${node.url}/api/v1/ready`, { headers: credentials });
      return status === 200 ? { ready: true } : undefined;
    });
    return ready;
  }

  /** Returns the command line that runs the node executable on a member's host. */
  commandOn(member: Member, ...args: readonly string[]): string[] {
    const { entry = nodeCommand } = this.#options;
    return ["ip", "netns", "exec", member.host.namespace, process.execPath, entry, ...args];
  }

  get environment(): Record<string, string> {
    return { PATH: process.env["PATH"] ?? "", HOME: process.env["HOME"] ?? "", QUORUMKIT_ETCD: this.#etcd };
  }

  /** Waits until the given members (default: all) are ready. */
  async waitUntilReady(members: readonly Member[] = this.members): Promise<void> {
    await Promise.all(members.map((member) => this.#waitForMember(member)));
  }

  async #waitForMember(member: Member): Promise<void> {
    let last = "it does not answer";
    try {
      await until(`${member.id} is ready`, readyTimeout, async () => {
        const { status, body } = await requestJson(`${member.url}/api/v1/ready`, { headers: credentials });
        last = JSON.stringify((body as { reasons?: unknown }).reasons);
        return status === 200 || undefined;
      });
    } catch (error) {
      const errors = await readFile(`${member.logFile}.errors`, "utf8").catch(() => "");
      throw new Error(`${member.id} was not ready within ${readyTimeout / 1000} s: ${last}\n${errors.slice(-2000)}`, {
        cause: error,
      });
    }
  }

  /** Returns the leader of the latest term that the reachable members report. */
  leader(): Promise<Member> {
    return until("somebody leads", readyTimeout, async () => {
      const responses = await Promise.allSettled(
        this.members.map((member) => requestJson(`${member.url}/api/status`, { headers: credentials, timeout: 1_000 })),
      );
      const views = responses
        .flatMap((response) => (response.status === "fulfilled" ? [response.value.body as Status] : []))
        .filter(({ current_leader: leader }) => typeof leader === "string")
        .sort((a, b) => b.term - a.term);
      return this.members.find(({ id }) => id === views[0]?.current_leader);
    });
  }

  async followers(): Promise<Member[]> {
    const leader = await this.leader();
    return this.others(leader);
  }

  others(member: Member): Member[] {
    return this.members.filter(({ id }) => id !== member.id);
  }

  /** Sends a signal to a member's node, its etcd, or both. */
  async signal(member: Member, signal: NodeJS.Signals, part: ProcessSelector = "all"): Promise<void> {
    for (const pid of await this.processes(member, part)) sendSignal(pid, signal);
  }

  /** Returns the pids of a member's processes. */
  async processes(member: Member, part: ProcessSelector = "all"): Promise<number[]> {
    const found: number[] = [];
    for (const pid of await listHostPids(member.host)) {
      const name = (await readFile(`/proc/${pid}/comm`, "utf8").catch(() => "")).trim();
      if (part === "all" || (name === "etcd") === (part === "engine")) found.push(pid);
    }
    return found;
  }

  /** Kills everything on a member's host. */
  async kill(member: Member): Promise<void> {
    await until(`${member.id} is gone`, 60_000, async () => {
      await this.signal(member, "SIGKILL");
      return (await listHostPids(member.host)).length === 0 || undefined;
    });
  }

  /** Stops a member gracefully and waits until it has exited. */
  async stop(member: Member): Promise<void> {
    await this.signal(member, "SIGTERM", "node");
    await until(`${member.id} has stopped`, readyTimeout, async () =>
      (await listHostPids(member.host)).length === 0 ? true : undefined,
    );
  }

  /** Removes a member through another member, and rejoins it with an empty disk. */
  async replace(member: Member): Promise<void> {
    await this.#removeNode(member);
    await this.kill(member);
    await this.wipeData(member);
    await this.launch(member);
  }

  /** Deletes all data of a stopped member. */
  async wipeData({ dataDirectory }: Member): Promise<void> {
    for (const name of await readdir(dataDirectory)) {
      await rm(join(dataDirectory, name), { recursive: true, force: true });
    }
  }

  /** Retries, because the cluster rejects changes until all members have been connected for 5 s. */
  async #removeNode(member: Member): Promise<void> {
    const body = { node_id: member.id };
    await until(`remove-node takes ${member.id}`, readyTimeout, async () => {
      const leader = await this.leader();
      const through = leader === member ? this.others(member)[0] : leader;
      const url = `${through?.url ?? ""}/api/v1/cluster/remove-node`;
      const response = await requestJson(url, { method: "POST", headers: credentials, body });
      if (response.status < 300) return true;
      throw new Error(`${through?.id ?? ""}: ${response.status} ${JSON.stringify(response.body)}`);
    });
  }

  /** Partitions the two sides from each other, in both directions. */
  async partition(side: readonly Member[], other: readonly Member[]): Promise<void> {
    await this.dropTraffic(side, other);
    await this.dropTraffic(other, side);
  }

  /** Drops all packets from `senders` to `receivers`. The opposite direction still works. */
  async dropTraffic(senders: readonly Member[], receivers: readonly Member[]): Promise<void> {
    for (const from of senders) for (const to of receivers) await this.#network.dropTraffic(from.host, to.host);
  }

  /** Removes all partitions. */
  healNetwork(): Promise<void> {
    return this.#network.heal();
  }

  /** Requests the cluster's integrity report from one member. */
  async integrity(): Promise<unknown> {
    const [first] = this.members;
    const response = await requestJson(`${first?.url ?? ""}/api/v1/cluster/integrity`, { headers: credentials });
    if (response.status !== 200) throw new Error(`integrity: ${response.status} ${JSON.stringify(response.body)}`);
    return response.body;
  }

  /** Kills all processes and removes the network. The folder is kept, without the members' disks. */
  async remove(): Promise<void> {
    await this.#network.remove();
    for (const { dataDirectory, group } of this.nodes) {
      if (this.#options.disk !== undefined) await unmountDisk(dataDirectory);
      await group?.remove();
    }
  }
}

/** Which of a member's processes to select. */
type ProcessSelector = "all" | "node" | "engine";

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
