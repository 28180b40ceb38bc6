/** A cluster that `pulumi up` deploys to the target local-cluster. */
import { hash } from "node:crypto";
import { cp, glob, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { layer } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import type { ConsumerProject } from "../support/packed-kit.ts";
import { findCommands } from "../support/markdown.ts";
import { freePortBlock } from "../support/ports.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { apiKey, Cluster, crash, type Member } from "./cluster.ts";

export const apiKeyEntry = { name: "tests", key_hash: hash("sha256", apiKey), permissions: ["*"] };

const portStep = 10;
const maxMembers = 5;

/** The stacks of docs/restore.md, with the names of their clusters. */
export const clusterNames = { prod: "orders", clone: "orders-clone" };
export type StackName = keyof typeof clusterNames;

export class Stack extends Cluster {
  /** The options that select and configure the workload. */
  readonly workload: Changes;
  /** The directory of the members' files and the backups. */
  readonly directory: string;
  readonly #name: StackName;
  readonly #hosts: Member[];

  protected constructor(project: ConsumerProject, name: StackName, workload: Changes, port: number) {
    super(project, []);
    this.workload = workload;
    this.directory = join(project.env["XDG_STATE_HOME"] ?? "", "quorumkit", "orders", name, "cluster");
    this.#name = name;
    this.#hosts = Array.from({ length: maxMembers }, (_, index) => {
      const id = `${clusterNames[name]}-${index + 1}`;
      const url = `http://127.0.0.1:${port + index * portStep}`;
      return { id, url, file: join(this.directory, id, "node.yaml"), dataDirectory: join(this.directory, id, "data") };
    });
  }

  /** Creates the stack and its stack file, and deploys nothing. */
  static async init(project: ConsumerProject, name: StackName, workload: Changes, members: number): Promise<Stack> {
    const port = await freePortBlock(portStep, portStep, maxMembers);
    const stack = new Stack(project, name, workload, port);
    await stack.shell(`pulumi stack init ${name}`);
    await stack.edit(
      layer(workload, {
        name: clusterNames[name],
        members,
        target: {
          kind: "local-cluster",
          local_cluster: { port_step: portStep, start_timeout: "3m", keep_data: name === "prod" },
        },
        api: { port },
        monitoring: { metrics_port: port + 1 },
        p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${port + 2}` },
        security: { auth: { enabled: true }, api_keys: [apiKeyEntry] },
        ...(members > 1 && { consensus: { client_port: port + 3, peer_port: port + 4, quota: "64Mi" } }),
        ...("vectors" in workload && { vectors: { weaviate: { port: port + 5 } } }),
      }),
    );
    return stack;
  }

  /** As in docs/restore.md, the clone is a single node. */
  initClone(): Promise<Stack> {
    return Stack.init(this.project, "clone", this.workload, 1);
  }

  /** @param restorePoint options of `restore-data`. The default is the latest state */
  restoreInPlace(restorePoint = ""): Promise<void> {
    return this.shell(findCommands("restore", "quorumkit-node recover restart").replace(/--at \S+/, restorePoint));
  }

  /** Merges changes into the stack file. `undefined` removes an option. */
  async edit(changes: Changes): Promise<void> {
    const file = join(this.project.directory, `Pulumi.${this.#name}.yaml`);
    const current = parse(await readFile(file, "utf8")) as Changes;
    await writeFile(file, stringify(layer(current, { config: { "quorumkit:cluster": changes } })));
    if (typeof changes["members"] === "number") this.members = this.#hosts.slice(0, changes["members"]);
  }

  async up(changes: Changes): Promise<void> {
    await this.edit(changes);
    await this.shell(`pulumi up --stack ${this.#name}`);
  }

  /** Waits until the scheduled backups contain all writes so far. Returns their location, and a revision with those writes. */
  async waitForBackup(): Promise<{ from: string; revision: number }> {
    const untilCovered = (revision: number) =>
      this.poll<{ backups: { to_revision: number }[] }>("/api/v1/backups", ({ backups }) =>
        backups.some((backup) => backup.to_revision >= revision),
      );
    // A revision before the first full backup cannot be restored.
    await untilCovered(0);
    const revision = await this.writeMarker();
    await untilCovered(revision);
    return { from: join(this.directory, "backups", clusterNames[this.#name]), revision };
  }

  /** Copies the members' logs to a directory that outlives a failed test. */
  async saveLogs(t: TestContext): Promise<void> {
    const target = await mkdtemp(join(tmpdir(), "quorumkit-logs-"));
    for await (const log of glob("*/node.log", { cwd: this.directory }))
      await cp(join(this.directory, log), join(target, log));
    t.diagnostic(`${t.fullName}: the members' logs are in ${target}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return crash(this.#hosts);
  }
}
