/** The target local-cluster: members that are processes on this host. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { findCommands, readSteps } from "../../support/markdown.ts";
import { freePortBlock } from "../../support/ports.ts";
import type { Changes } from "../../support/pulumi-project.ts";
import { crash, destroyDisks, listProcesses, type ProcessMember, start } from "../processes.ts";
import { createOperatorProject } from "../project.ts";
import { type Environment, maxMembers, Stack, type StackSettings } from "../stack.ts";

const portStep = 10;

export class LocalStack extends Stack<ProcessMember> {
  /** The directory of the members' files and the backups. */
  protected readonly directory: string;
  #candidates: ProcessMember[] = [];

  protected constructor(settings: StackSettings) {
    super(settings);
    this.directory = join(this.project.env["XDG_STATE_HOME"] ?? "", "quorumkit", "orders", this.name, "cluster");
  }

  /** Creates the stack and its stack file, and deploys nothing. */
  static async init(settings: StackSettings): Promise<LocalStack> {
    const stack = new this(settings);
    const port = await freePortBlock(portStep, portStep, maxMembers);
    stack.#candidates = Array.from({ length: maxMembers }, (_, index) => {
      const id = `${stack.clusterName}-${index + 1}`;
      const directory = stack.getNodeDirectory(id);
      const url = `http://127.0.0.1:${port + index * portStep}`;
      return { id, url, file: join(directory, "node.yaml"), dataDirectory: join(directory, "data") };
    });
    return stack.create(settings.members, {
      target: stack.getTarget({ start_timeout: "3m", keep_data: stack.name === "prod" }),
      api: { port },
      monitoring: { metrics_port: port + 1 },
      p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${port + 2}` },
      ...(settings.members > 1 && { consensus: { client_port: port + 3, peer_port: port + 4 } }),
      ...("vectors" in stack.options && { vectors: { weaviate: { port: port + 5 } } }),
    });
  }

  /** @param tarball the package. The default is the package under test */
  static createEnvironment(tarball?: string): Environment<LocalStack> {
    return {
      address: "127.0.0.1",
      addStack: (settings) => this.init(settings),
      createStack: async (cleanup, options, members) => {
        const project = await createOperatorProject(cleanup, { tarball });
        // An operator's shell does not know the engines that `pulumi up` provides.
        Object.assign(project.env, { QUORUMKIT_ETCD: undefined, QUORUMKIT_WEAVIATE: undefined });
        return cleanup.use(await this.init({ project, options, members }));
      },
    };
  }

  protected getTarget(lifecycle: Changes): Changes {
    return { kind: "local-cluster", local_cluster: { port_step: portStep, ...lifecycle } };
  }

  protected getNodeDirectory(id: string): string {
    return join(this.directory, id);
  }

  protected override get backupLocation(): string {
    return join(this.directory, "backups", this.clusterName);
  }

  protected resize(members: number): Promise<Changes> {
    this.members = this.#candidates.slice(0, members);
    return Promise.resolve({ members });
  }

  initClone(): Promise<LocalStack> {
    return LocalStack.init({ project: this.project, name: "clone", options: this.options, members: 1 });
  }

  destroyDisks(members: readonly ProcessMember[]): Promise<void> {
    return destroyDisks(members);
  }

  async editDisks(script: string): Promise<void> {
    await crash(this.members);
    for (const { dataDirectory } of this.members) await this.shell(`cd ${dataDirectory}\n${script}`);
  }

  stopLastToRestart(): Promise<void> {
    return crash(this.members.slice(-1));
  }

  async startMembers(): Promise<void> {
    for (const { file } of this.members)
      await this.shell(`setsid -f quorumkit-node start --config ${file} >> ${dirname(file)}/node.log 2>&1`);
  }

  async findIncarnation(member: ProcessMember): Promise<string> {
    const [node] = await listProcesses(member);
    return String(node?.pid ?? assert.fail(`${member.id} is not running`));
  }

  async restart(): Promise<void> {
    await crash(this.members);
    await start(this, this.members);
  }

  replace(lost: ProcessMember): Promise<void> {
    return this.#followRunbook("replace-node", [...this.others(lost).slice(0, 2), lost]);
  }

  override recoverQuorum(survivor: ProcessMember): Promise<void> {
    return this.#followRunbook("quorum-lost", [survivor, ...this.others(survivor)]);
  }

  override runOnMember({ file }: ProcessMember, commands: string): Promise<void> {
    return this.shell(commands.replace("node.yaml", file));
  }

  override restoreInPlace(restorePoint = ""): Promise<void> {
    return this.shell(findCommands("restore", "quorumkit-node recover restart").replace(/--at \S+/, restorePoint));
  }

  /**
   * Runs the steps for processes of a page in docs/runbooks/procedures.
   * @param roles the members that the page calls node-1, node-2 and node-3
   */
  async #followRunbook(page: string, roles: readonly ProcessMember[]): Promise<void> {
    const steps = readSteps(`docs/runbooks/procedures/${page}.md`).filter(
      ({ heading }) => heading === "Processes and systemd",
    );
    assert.ok(steps.length > 0, `${page}.md has no steps for processes`);
    const resolve = (name: string, number: string, extension?: string): string => {
      const { id, file } = roles[Number(number) - 1] ?? assert.fail(`no member is ${name}`);
      return extension === undefined ? id : file;
    };
    for (const { commands } of steps) await this.shell(commands.replaceAll(/node-(\d)(\.yaml)?/g, resolve));
  }

  protected async readLogs(): Promise<Map<string, string>> {
    const logs = new Map<string, string>();
    for (const { id } of this.#candidates) {
      const file = join(this.getNodeDirectory(id), "node.log");
      if (existsSync(file)) logs.set(id, await readFile(file, "utf8"));
    }
    return logs;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return crash(this.#candidates);
  }
}

export function startLocalCluster(): Promise<Environment<LocalStack>> {
  return Promise.resolve(LocalStack.createEnvironment());
}
