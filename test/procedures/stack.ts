/**
 * A cluster that `pulumi up` deploys from the packed package. Each target has a subclass in targets/, so that the gate and the
 * procedures run on all of them.
 */
import { hash } from "node:crypto";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { inspect } from "node:util";
import { layer } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { findCommands } from "../support/markdown.ts";
import type { ConsumerProject } from "../support/packed-kit.ts";
import type { Changes } from "../support/pulumi-project.ts";
import type { Client } from "../workloads/fixture.ts";
import { bucket } from "./bucket.ts";
import { apiKey, Cluster, connect, type Member } from "./cluster.ts";

export const apiKeyEntry = { name: "tests", key_hash: hash("sha256", apiKey), permissions: ["*"] };

/** The most members that a procedure needs. */
export const maxMembers = 5;

/** The stacks of docs/restore.md and docs/move.md. */
export type StackName = "prod" | "clone" | "new";

export interface StackSettings {
  project: ConsumerProject;
  /** Default: prod. */
  name?: StackName;
  /** The options that are the same on every target, such as the workload's. The cluster's name defaults to `orders`. */
  options: Changes;
  members: number;
}

/** What the stacks of a target share, such as a Docker daemon or a control plane. */
export interface Environment<Kind extends Stack = Stack> {
  /** The address at which the nodes reach this host. */
  address: string;
  /** Creates a project with the stack `prod`, and deploys nothing. */
  createStack: (cleanup: AsyncDisposableStack, options: Changes, members: number) => Promise<Kind>;
  /** Adds a stack to an existing project, which may be that of another target. */
  addStack: (settings: StackSettings) => Promise<Kind>;
}

/** Starts the environment of a target. */
export type Target<Kind extends Stack = Stack> = (cleanup: AsyncDisposableStack) => Promise<Environment<Kind>>;

export abstract class Stack<Node extends Member = Member> extends Cluster<Node> implements AsyncDisposable {
  readonly name: StackName;
  readonly clusterName: string;
  readonly options: Changes;

  protected constructor({ project, name = "prod", options }: StackSettings) {
    super(project, []);
    this.name = name;
    this.options = options;
    const source = typeof options["name"] === "string" ? options["name"] : "orders";
    this.clusterName = name === "clone" ? `${source}-clone` : source;
  }

  /** Returns a value that changes if the member's node restarts. */
  abstract findIncarnation(member: Node): Promise<string>;

  /** Kills all members, and starts them with their data, without Pulumi. */
  abstract restart(): Promise<void>;

  /** Kills all members, and runs a shell script in the data directory of each. */
  abstract editDisks(script: string): Promise<void>;

  /** Takes down the member that a rolling update would reach last, and keeps its data. */
  abstract stopLastToRestart(): Promise<void>;

  /** Starts the killed members as their supervisor would, and does not wait for them. */
  abstract startMembers(): Promise<void>;

  /** Replaces a member whose disk was destroyed, as docs/runbooks/procedures/replace-node.md says. */
  abstract replace(lost: Node): Promise<void>;

  /** Creates the stack `clone` with one member, in the same project. */
  abstract initClone(): Promise<Stack>;

  /** Removes whatever remains of the cluster. */
  abstract [Symbol.asyncDispose](): Promise<void>;

  /** Sets `members`, and returns the options that deploy them. */
  protected abstract resize(members: number): Promise<Changes>;

  /** Returns the logs by name. */
  protected abstract readLogs(): Promise<Map<string, string>>;

  /** Creates the stack and its stack file. */
  protected async create(members: number, targetOptions: Changes): Promise<this> {
    await this.shell(`pulumi stack init ${this.name}`);
    const common = {
      security: { auth: { enabled: true }, api_keys: [apiKeyEntry] },
      ...(members > 1 && { consensus: { quota: "64Mi" } }),
    };
    await this.edit(layer(common, targetOptions, this.options, { name: this.clusterName, members }));
    return this;
  }

  /** The ways in which an application reaches the cluster. */
  get clients(): Client[] {
    return this.members.map(connect);
  }

  /** The location of the backups, as `restore.from` takes it. */
  protected get backupLocation(): string {
    return `s3://${bucket}/${this.clusterName}`;
  }

  /** Merges changes into the stack file. `undefined` removes an option. */
  async edit({ members, ...changes }: Changes): Promise<void> {
    const size = typeof members === "number" ? await this.resize(members) : {};
    await this.editConfig({ "quorumkit:cluster": layer(changes, size) });
  }

  /** Reverts the stack file to before these members were added. */
  removeNewest(count: number): Promise<void> {
    return this.edit({ members: this.members.length - count });
  }

  protected async editConfig(config: Changes): Promise<void> {
    const file = join(this.project.directory, `Pulumi.${this.name}.yaml`);
    const current = parse(await readFile(file, "utf8")) as Changes;
    await writeFile(file, stringify(layer(current, { config })));
  }

  /** Runs commands that deploy this stack, after which its addresses may be different. */
  deploy(commands: string): Promise<void> {
    return this.shell(commands);
  }

  /** @param flags by default, there is no preview, which would run the program twice */
  async up(changes: Changes = {}, flags = "--skip-preview"): Promise<void> {
    await this.edit(changes);
    await this.deploy(`pulumi up --stack ${this.name} ${flags}`);
  }

  /** Runs a `quorumkit-node` command of the docs, which call the member's config `node.yaml`. */
  runOnMember({ id }: Node, commands: string): Promise<void> {
    const exec = `quorumkit recover exec --stack prod --member ${id} --`;
    return this.shell(commands.replace("quorumkit-node", exec).replace("--config node.yaml", ""));
  }

  /** `quorumkit recover` finds the survivor itself. */
  recoverQuorum(_survivor: Node): Promise<void> {
    const find = (part: string) => findCommands("runbooks/procedures/quorum-lost", part);
    return this.shell(`${find("recover --stack prod || true")}\n${find("recover quorum --stack prod")}`);
  }

  /** Follows docs/restore.md after all disks were destroyed. The Pulumi state has survived. */
  restoreAfterTotalLoss(from: string): Promise<void> {
    return this.restoreFrom(from, findCommands("restore", "pulumi up --stack prod --refresh --yes"));
  }

  /** Runs commands of docs/restore.md that set `restore`. The next update removes the option, which restarts no member. */
  protected async restoreFrom(from: string, commands: string): Promise<void> {
    await this.deploy(commands.replace(/s3:\S+/, from));
    await this.edit({ restore: undefined });
  }

  saveBackupPassword(): Promise<void> {
    return this.shell(findCommands("restore", "backupPassword >"));
  }

  /** @param restorePoint options of `restore-data`. The default is the latest state */
  restoreInPlace(restorePoint = ""): Promise<void> {
    const commands = findCommands("restore", "recover stop").replace(/--at \S+/, restorePoint);
    return this.shell(commands.replaceAll("orders-1", this.first.id));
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
    return { from: this.backupLocation, revision };
  }

  /** If `work` fails, copies the logs to a directory that outlives the test. */
  async withLogs(t: TestContext, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      await this.saveLogs(t);
      throw error;
    }
  }

  async saveLogs(t: TestContext): Promise<void> {
    t.diagnostic(`${t.fullName}: the logs are in ${await this.copyLogs()}`);
  }

  /** Returns the directory of the copies. */
  async copyLogs(): Promise<string> {
    const target = await mkdtemp(join(tmpdir(), "quorumkit-logs-"));
    const logs = await this.readLogs().catch((error: unknown) => [["unreadable", inspect(error)] as const]);
    for (const [name, text] of logs) await writeFile(join(target, `${name}.log`), text);
    return target;
  }
}
