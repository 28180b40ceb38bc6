/** Real etcd clusters for tests, run as local processes with their own ports and directories. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freeze } from "../../../../test/support/freeze.ts";
import { freePorts } from "../../../../test/support/ports.ts";
import { EtcdClient } from "../client.ts";
import { eventually } from "./eventually.ts";

export interface ClusterOptions {
  /** Default 1. */
  readonly members?: number;
  /** Additional etcd arguments for each member. */
  readonly flags?: readonly string[];
  /** Whether acknowledged writes also survive a host crash. Default false, which is faster. */
  readonly durable?: boolean;
}

/** `etcd` from QUORUMKIT_ETCD, else from PATH. */
export function etcdBinary(): string {
  return process.env["QUORUMKIT_ETCD"] ?? "etcd";
}

/** One etcd process. */
export class TestMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly directory: string;
  readonly #arguments: readonly string[];
  #process: ChildProcess | undefined;
  #errors = "";

  constructor(name: string, clientUrl: string, peerUrl: string, directory: string, all: readonly string[]) {
    this.name = name;
    this.directory = directory;
    this.clientUrl = clientUrl;
    this.peerUrl = peerUrl;
    this.#arguments = all;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Starts with `--force-new-cluster`, which drops all other members. */
  async startAsNewCluster(): Promise<void> {
    this.start(["--force-new-cluster"]);
    await this.ready();
  }

  start(extraArguments: readonly string[] = []): void {
    const child = spawn(etcdBinary(), [...this.#arguments, ...extraArguments], { stdio: ["ignore", "ignore", "pipe"] });
    child.stderr.on("data", (text: Buffer) => {
      this.#errors = `${this.#errors}${text.toString()}`.slice(-4000);
    });
    child.on("error", (error) => {
      this.#errors = `${this.#errors}${error.message}`;
    });
    this.#process = child;
  }

  /** Waits until the member responds and has a leader. */
  async ready(): Promise<void> {
    const client = new EtcdClient({ endpoints: [this.clientUrl], timeoutMilliseconds: 1000 });
    try {
      await eventually(`etcd ${this.name} knows its leader`, async () => {
        if (this.#process?.exitCode !== null) throw new Error(`etcd ${this.name} did not start: ${this.#errors}`);
        return client.status().then(
          ({ leader }) => leader !== "0",
          () => false,
        );
      });
    } finally {
      client.close();
    }
  }

  async freeze(): Promise<void> {
    if (this.pid === undefined) throw new Error(`member ${this.name} does not run`);
    await freeze(this.pid);
  }

  thaw(): void {
    this.#process?.kill("SIGCONT");
  }

  /** Kills the process to simulate a crash. */
  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.exitCode !== null || child.signalCode !== null) return;
    const exited = once(child, "exit");
    child.kill("SIGKILL");
    await exited;
  }
}

export class TestCluster {
  readonly members: readonly TestMember[];
  readonly #directory: string;

  private constructor(directory: string, members: readonly TestMember[]) {
    this.#directory = directory;
    this.members = members;
  }

  /** Starts a new cluster and waits until every member has a leader. */
  static async start({ members: count = 1, flags = [], durable = false }: ClusterOptions = {}): Promise<TestCluster> {
    const directory = await mkdtemp(join(tmpdir(), "quorumkit-etcd-"));
    const ports = await freePorts(2 * count);
    const getUrl = (index: number): string => `http://127.0.0.1:${ports[index] ?? 0}`;
    const initial = Array.from({ length: count }, (_, index) => `m${index}=${getUrl(2 * index + 1)}`).join(",");
    const members = Array.from({ length: count }, (_, index) => {
      const clientUrl = getUrl(2 * index);
      const peerUrl = getUrl(2 * index + 1);
      const dataDirectory = join(directory, `m${index}`);
      return new TestMember(`m${index}`, clientUrl, peerUrl, dataDirectory, [
        `--name=m${index}`,
        `--data-dir=${dataDirectory}`,
        `--listen-client-urls=${clientUrl}`,
        `--advertise-client-urls=${clientUrl}`,
        `--listen-peer-urls=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${initial}`,
        "--heartbeat-interval=50",
        "--election-timeout=500",
        "--log-level=error",
        ...(durable ? [] : ["--unsafe-no-fsync"]),
        ...flags,
      ]);
    });
    const cluster = new TestCluster(directory, members);
    for (const member of members) member.start();
    try {
      await Promise.all(members.map((member) => member.ready()));
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  get endpoints(): string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  member(index: number): TestMember {
    const member = this.members[index];
    if (member === undefined) throw new RangeError(`the cluster has no member ${index}`);
    return member;
  }

  /** Returns the current leader and followers. */
  async roles(): Promise<{ leader: TestMember; followers: TestMember[] }> {
    const client = new EtcdClient({ endpoints: [this.member(0).clientUrl], timeoutMilliseconds: 5000 });
    try {
      const [{ leader: leaderId }, { members }] = await Promise.all([client.status(), client.memberList(false)]);
      const name = members.find(({ ID }) => ID === leaderId)?.name;
      const leader = this.members.find((member) => member.name === name);
      if (leader === undefined) throw new Error("the cluster has no leader");
      return { leader, followers: this.members.filter((member) => member !== leader) };
    } finally {
      client.close();
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    await rm(this.#directory, { recursive: true, force: true });
  }
}
