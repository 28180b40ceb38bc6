/** A cluster of real node processes, each on a host of its own in a network that can be cut. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdir, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stringify } from "yaml";
import { nodeCommand } from "../support/runtime.ts";
import { provideEtcd } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { askJson } from "../support/ask.ts";
import { testAuthority, writeCertificate } from "../support/certificates.ts";
import { configOf, credentials, joinToken, placesOf, type Member, type Sections } from "./configs.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { MemoryGroup } from "./memory-group.ts";
import { Network, processesOf } from "./network.ts";

/** How long a cluster may take to be ready, in ms: after a start, and after a fault is over. */
const readyLimit = 120_000;

/** How often a supervisor starts a node. */
const maximumStarts = 4;

/** What a node says of itself at `/api/status`. */
interface Status {
  term: number;
  current_leader: string | null;
}

/** How a cluster is made. */
export interface ClusterOptions {
  members: number;
  /** Default: none. */
  gateways?: number;
  /** Gives each member a disk of its own of this size, as mount(8) writes it, which can be filled. */
  disk?: string;
  /** Puts each member into a control group of its own, so that its memory can be bounded. */
  memoryGroups?: boolean;
  /** Laid over each node's config. */
  more?: Sections;
  /** Laid over that, for the node at a place from 0 on. */
  moreOf?: (place: number) => Sections;
  /** Done when the hosts are there, before any node starts. */
  prepare?: (cluster: Cluster) => Promise<void>;
  /** The program of the nodes. Default: the runtime under test. */
  entry?: string;
}

export class Cluster {
  readonly members: readonly Member[];
  readonly gateways: readonly Member[];
  readonly directory: string;
  /** What was seen while a fault went on, for the summary of the run. */
  readonly notes: string[] = [];
  readonly #options: ClusterOptions;
  readonly #network: Network;
  readonly #etcd: string;

  private constructor(directory: string, options: ClusterOptions, network: Network, etcd: string) {
    this.directory = directory;
    this.#options = options;
    this.#network = network;
    this.#etcd = etcd;
    const nodes = placesOf(directory, network.hosts, options.members);
    this.members = nodes.filter(({ role }) => role === "member");
    this.gateways = nodes.filter(({ role }) => role === "gateway");
  }

  /** Makes a cluster in a folder and waits until it is ready. */
  static async start(directory: string, options: ClusterOptions): Promise<Cluster> {
    const etcd = await provideEtcd();
    const network = await Network.make(options.members + (options.gateways ?? 0));
    const cluster = new Cluster(directory, options, network, etcd);
    try {
      await cluster.#makePlaces();
      await options.prepare?.(cluster);
      await Promise.all(cluster.members.map((member) => cluster.launch(member)));
      await cluster.ready();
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

  async #makePlaces(): Promise<void> {
    const { disk, memoryGroups = false, more = {}, moreOf } = this.#options;
    const authority = await testAuthority();
    const tokenFile = join(this.directory, "join-token");
    await writeFile(tokenFile, joinToken, { mode: 0o600 });
    for (const [place, node] of this.nodes.entries()) {
      const folder = join(this.directory, node.id);
      const files = await writeCertificate(authority, folder, node.id, node.host.address);
      await mkdir(node.dataDirectory, { recursive: true });
      if (disk !== undefined) await mountDisk(node.dataDirectory, disk);
      if (memoryGroups) node.group = await MemoryGroup.make(node.id);
      const config = configOf(node, this.nodes, files, tokenFile, more, moreOf?.(place) ?? {});
      await writeFile(node.configFile, stringify(config));
    }
  }

  /** Starts the process of a member, without waiting for anything but that there is one. */
  async launch(member: Member): Promise<ChildProcess> {
    const [log, errors] = [await open(member.logFile, "a"), await open(`${member.logFile}.errors`, "a")];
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
   * Starts nodes as a supervisor of services does, and waits until they are ready: a node whose start fails, because others
   * took too long, is started again, and that is noted.
   */
  async launchSupervised(nodes: readonly Member[]): Promise<void> {
    await Promise.all(
      nodes.map(async (node) => {
        for (let start = 1; ; start += 1) {
          if (await this.#readyOrEnded(node, await this.launch(node))) return;
          const errors = await readFile(`${node.logFile}.errors`, "utf8");
          const said = errors.trim().split("\n").at(-1) ?? "";
          if (start === maximumStarts) throw new Error(`${node.id} ended ${start} times: ${said}`);
          this.notes.push(`${node.id} was started again: ${said}`);
        }
      }),
    );
  }

  /** @returns whether it is ready; otherwise its process has ended */
  async #readyOrEnded(node: Member, child: ChildProcess): Promise<boolean> {
    const { ready } = await until(`${node.id} is ready, or has ended`, readyLimit, async () => {
      if (child.exitCode !== null || child.signalCode !== null) return { ready: false };
      const { status } = await askJson(`${node.url}/api/v1/ready`, { headers: credentials });
      return status === 200 ? { ready: true } : undefined;
    });
    return ready;
  }

  /** The command line of the node's program on its host. */
  commandOn(member: Member, ...args: readonly string[]): string[] {
    const { entry = nodeCommand } = this.#options;
    return ["ip", "netns", "exec", member.host.namespace, process.execPath, entry, ...args];
  }

  /** The environment of the node's program. */
  get environment(): Record<string, string> {
    return { PATH: process.env["PATH"] ?? "", HOME: process.env["HOME"] ?? "", QUORUMKIT_ETCD: this.#etcd };
  }

  /** Waits until these members, or all, say that they are ready. */
  async ready(members: readonly Member[] = this.members): Promise<void> {
    await Promise.all(members.map((member) => this.#memberReady(member)));
  }

  async #memberReady(member: Member): Promise<void> {
    let last = "it does not answer";
    try {
      await until(`${member.id} is ready`, readyLimit, async () => {
        const { status, body } = await askJson(`${member.url}/api/v1/ready`, { headers: credentials });
        last = JSON.stringify((body as { reasons?: unknown }).reasons);
        return status === 200 || undefined;
      });
    } catch (error) {
      const errors = await readFile(`${member.logFile}.errors`, "utf8").catch(() => "");
      throw new Error(`${member.id} was not ready within ${readyLimit / 1000} s: ${last}\n${errors.slice(-2000)}`, {
        cause: error,
      });
    }
  }

  /** Who leads, as the members that answer see it in the latest term. */
  leader(): Promise<Member> {
    return until("somebody leads", readyLimit, async () => {
      const answers = await Promise.allSettled(
        this.members.map((member) => askJson(`${member.url}/api/status`, { headers: credentials, timeout: 1_000 })),
      );
      const views = answers
        .flatMap((answer) => (answer.status === "fulfilled" ? [answer.value.body as Status] : []))
        .filter(({ current_leader: leader }) => typeof leader === "string")
        .sort((a, b) => b.term - a.term);
      return this.members.find(({ id }) => id === views[0]?.current_leader);
    });
  }

  /** Every member but the leader. */
  async followers(): Promise<Member[]> {
    const leader = await this.leader();
    return this.others(leader);
  }

  /** Every member but this one. */
  others(member: Member): Member[] {
    return this.members.filter(({ id }) => id !== member.id);
  }

  /** Sends a signal to the node of a member, to its etcd, or to both. */
  async signal(member: Member, signal: NodeJS.Signals, part: Part = "all"): Promise<void> {
    for (const pid of await this.processes(member, part)) sendSignal(pid, signal);
  }

  /** Ids of the processes of a member. */
  async processes(member: Member, part: Part = "all"): Promise<number[]> {
    const found: number[] = [];
    for (const pid of await processesOf(member.host)) {
      const name = (await readFile(`/proc/${pid}/comm`, "utf8").catch(() => "")).trim();
      if (part === "all" || (name === "etcd") === (part === "engine")) found.push(pid);
    }
    return found;
  }

  /** Kills everything on a member's host. */
  async kill(member: Member): Promise<void> {
    await until(`${member.id} is gone`, 10_000, async () => {
      await this.signal(member, "SIGKILL");
      return (await processesOf(member.host)).length === 0 || undefined;
    });
  }

  /** Stops a member as an operator does, and waits until it is gone. */
  async stop(member: Member): Promise<void> {
    await this.signal(member, "SIGTERM", "node");
    await until(`${member.id} has stopped`, readyLimit, async () =>
      (await processesOf(member.host)).length === 0 ? true : undefined,
    );
  }

  /** Removes a member through another one, and lets it join again with an empty disk. */
  async replace(member: Member): Promise<void> {
    await this.#removeNode(member);
    await this.kill(member);
    await this.emptyDisk(member);
    await this.launch(member);
  }

  /** Takes away all data of a member that doesn't run. */
  async emptyDisk({ dataDirectory }: Member): Promise<void> {
    for (const name of await readdir(dataDirectory)) {
      await rm(join(dataDirectory, name), { recursive: true, force: true });
    }
  }

  /** Asks again while the cluster refuses: it takes no change until all members have been in touch for 5 s. */
  async #removeNode(member: Member): Promise<void> {
    const body = { node_id: member.id };
    await until(`remove-node takes ${member.id}`, readyLimit, async () => {
      const leader = await this.leader();
      const through = leader === member ? this.others(member)[0] : leader;
      const url = `${through?.url ?? ""}/api/v1/cluster/remove-node`;
      const answer = await askJson(url, { method: "POST", headers: credentials, body });
      if (answer.status < 300) return true;
      throw new Error(`${through?.id ?? ""}: ${answer.status} ${JSON.stringify(answer.body)}`);
    });
  }

  /** Cuts the connection between each of the one and each of the other side, both ways. */
  async separate(side: readonly Member[], other: readonly Member[]): Promise<void> {
    await this.silence(side, other);
    await this.silence(other, side);
  }

  /** Loses whatever these members send to those; the answers still come through. */
  async silence(senders: readonly Member[], receivers: readonly Member[]): Promise<void> {
    for (const from of senders) for (const to of receivers) await this.#network.cut(from.host, to.host);
  }

  /** Mends every connection. */
  mend(): Promise<void> {
    return this.#network.mend();
  }

  /** Asks one member about the integrity of all. */
  async integrity(): Promise<unknown> {
    const [first] = this.members;
    const answer = await askJson(`${first?.url ?? ""}/api/v1/cluster/integrity`, { headers: credentials });
    if (answer.status !== 200) throw new Error(`integrity: ${answer.status} ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  /** Ends every process and takes the network down. The folder stays, without the members' disks. */
  async remove(): Promise<void> {
    await this.#network.remove();
    for (const { dataDirectory, group } of this.nodes) {
      if (this.#options.disk !== undefined) await unmountDisk(dataDirectory);
      await group?.remove();
    }
  }
}

/** Which processes of a member. */
type Part = "all" | "node" | "engine";

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
