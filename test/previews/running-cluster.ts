/** A running three-node cluster, a pull request that changes it, and a fake forge that receives the comment. */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { findNodes } from "../../components/provider/process/process-table.ts";
import type { Preview } from "../../cli/preview/report.ts";
import { tryRun, type CommandResult, run } from "../support/command.ts";
import { freePortBlock } from "../support/ports.ts";
import { type Changes, createProject, type Project } from "../support/pulumi-project.ts";
import { type JobOptions, type RunningForge, startForge } from "../support/stand-ins/forge.ts";
import { runtimeDirectory } from "../support/runtime.ts";
import { root } from "../support/toolchain.ts";

export const stack = "shop";

/** Comments show fixed ports, regardless of which ports were free. */
const shownPort = 21_000;
const step = 10;

export interface UpdateOutcome {
  code: number;
  /** Node IDs, by what happened to their processes. */
  kept: string[];
  restarted: string[];
  started: string[];
  stopped: string[];
}

export class PreviewedCluster implements AsyncDisposable {
  readonly project: Project;
  readonly forge: RunningForge;
  readonly #port: number;
  /** The first node's API port. */
  #api: number;
  #runs = 0;

  private constructor(project: Project, forge: RunningForge, port: number) {
    this.project = project;
    this.forge = forge;
    this.#port = port;
    this.#api = port;
  }

  /** Starts the nodes and commits the stack file. */
  static async start(): Promise<PreviewedCluster> {
    const cluster = new PreviewedCluster(await createProject(), await startForge(), await freePortBlock(6, step, 5));
    await cluster.write({});
    await cluster.project.stack(stack);
    const { code, text } = await cluster.project.pulumi("up", "--yes", "--skip-preview", "--stack", stack);
    if (code !== 0) throw new Error(text);
    await cluster.git("init", "--quiet", "--initial-branch", "main");
    // The rest of the folder is symlinks to this repository, and the state of Pulumi, nodes and jobs.
    await writeFile(join(cluster.project.directory, ".git", "info", "exclude"), "*\n");
    await cluster.commit("Declare the shop");
    return cluster;
  }

  /** The URLs of the first three nodes. After `moveApi`, also their previous URLs. */
  get addresses(): string[] {
    const ports = [...new Set([this.#port, this.#api])].flatMap((port) => [port, port + step, port + 2 * step]);
    return ports.map((port) => `http://127.0.0.1:${port}`);
  }

  /** Moves the API to different ports in the next spec. */
  moveApi(): void {
    this.#api = this.#port + 5;
  }

  /** Copies this repository's runtime as a different release, and returns its folder. */
  async createRelease(version: string): Promise<string> {
    const folder = join(this.project.directory, `runtime-${version}`);
    await cp(runtimeDirectory, folder, { recursive: true });
    const file = join(folder, "package.json");
    await writeFile(file, JSON.stringify({ ...(JSON.parse(await readFile(file, "utf8")) as object), version }));
    return folder;
  }

  get file(): string {
    return join(this.project.directory, "stacks", `Pulumi.${stack}.yaml`);
  }

  /** Returns the cluster's spec with some sections changed. */
  spec(changes: Changes = {}): Record<string, unknown> {
    const own: Record<string, unknown> = {
      name: stack,
      system: "coordinator",
      preset: "development",
      members: 3,
      target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "90s" } },
      api: { port: this.#api },
      monitoring: { metrics_port: this.#port + 1 },
      p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${this.#port + 2}` },
      consensus: {
        client_port: this.#port + 3,
        peer_port: this.#port + 4,
        heartbeat_interval: "100ms",
        election_timeout: "1s",
      },
    };
    const merge = (before: unknown, change: unknown) =>
      typeof before === "object" && typeof change === "object" ? { ...before, ...change } : change;
    const changed = Object.entries(changes).map(([section, values]) => [section, merge(own[section], values)]);
    return { ...own, ...(Object.fromEntries(changed) as Record<string, unknown>) };
  }

  write(changes: Changes, overrides?: Record<string, unknown>): Promise<void> {
    return this.project.write(stack, {
      cluster: this.spec(changes),
      ...(overrides === undefined ? {} : { overrides }),
    });
  }

  git(...args: string[]): Promise<string> {
    const author = ["-c", "user.name=Ada", "-c", "user.email=ada@example.com"];
    return run("git", [...author, ...args], { cwd: this.project.directory });
  }

  async commit(subject: string): Promise<void> {
    await this.git("add", "--force", "stacks", "Pulumi.yaml");
    await this.git("commit", "--quiet", "--message", subject);
  }

  /** Runs `quorumkit preview` as a pull request job or, without `job`, as a user. */
  preview(args: readonly string[], job?: JobOptions, env: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
    this.#runs += 1;
    const { directory, environment } = this.project;
    const jobEnvironment = job && this.forge.job("github", directory, { run: this.#runs, ...job });
    return tryRun(process.execPath, [join(root, "cli/quorumkit.mjs"), "preview", ...args], {
      cwd: directory,
      env: { ...process.env, ...environment, ...jobEnvironment, ...env },
    });
  }

  /** Runs a job for the current files and returns its comment. */
  async comment(): Promise<string> {
    const { code, stderr } = await this.preview(["--stack", stack, "--comment", "github"], {});
    if (code !== 0 || stderr !== "") throw new Error(`${code}: ${stderr}`);
    return this.normalize(this.forge.forge.comments[0]?.text ?? "");
  }

  /** Runs the command and returns its JSON output. */
  async report(...args: string[]): Promise<Preview> {
    const { stdout } = await this.preview([...args, "--format", "json"]);
    return JSON.parse(stdout) as Preview;
  }

  /** Replaces the parts that differ between runs. */
  normalize(text: string): string {
    return text
      .replaceAll(this.project.directory, "/project")
      .replace(/\b[23]\d{4}\b/g, (digits) => {
        const offset = Number(digits) - this.#port;
        return offset >= 0 && offset < 5 * step ? String(shownPort + offset) : digits;
      })
      .replace(/ run=\d+\.1 text=\w+ /, " run=1.1 text=… ");
  }

  /** Runs an update and reports what happened to the nodes. */
  async up(): Promise<UpdateOutcome & { text: string }> {
    const before = await this.#processes();
    const { code, text } = await this.project.pulumi("up", "--yes", "--skip-preview", "--stack", stack);
    const after = await this.#processes();
    const ids = [...new Set([...before.keys(), ...after.keys()])].sort();
    return {
      code,
      text,
      kept: ids.filter((id) => before.has(id) && before.get(id) === after.get(id)),
      restarted: ids.filter((id) => before.has(id) && after.has(id) && before.get(id) !== after.get(id)),
      started: ids.filter((id) => !before.has(id)),
      stopped: ids.filter((id) => !after.has(id)),
    };
  }

  /** Returns PIDs by node ID. */
  async #processes(): Promise<Map<string, number>> {
    const folder = this.project.nodeDirectory(stack);
    const found = new Map<string, number>();
    for (const name of [stack, "store"]) {
      for (const number of [1, 2, 3, 4, 5]) {
        const id = `${name}-${number}`;
        const [identity] = await findNodes(join(folder, id, "node.yaml"));
        if (identity !== undefined) found.set(id, identity.pid);
      }
    }
    return found;
  }

  readFile(): Promise<string> {
    return readFile(this.file, "utf8");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.forge[Symbol.asyncDispose]();
    await this.project.remove();
  }
}
