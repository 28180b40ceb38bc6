/** The target compose: members that are containers on the test's Docker daemon. */
import { layer } from "@quorumkit/schema";
import { tryRun } from "../../support/command.ts";
import { buildImages, type Docker, nodeImage, provideDocker } from "../../support/docker.ts";
import { freePortBlock } from "../../support/ports.ts";
import type { Changes } from "../../support/pulumi-project.ts";
import type { Client } from "../../workloads/fixture.ts";
import { startBucket } from "../bucket.ts";
import { connect, type Member } from "../cluster.ts";
import { addPlugins, createOperatorProject } from "../project.ts";
import { type Environment, maxMembers, Stack, type StackSettings } from "../stack.ts";
import { getServiceOptions } from "./services.ts";

/** This host's address in a network that outlives the clusters' own. */
const address = "10.213.92.1";
const network = "quorumkit-test-services";

export async function startCompose(shared: AsyncDisposableStack): Promise<Environment> {
  const docker = shared.adopt(await provideDocker(), ({ stop }) => stop());
  await buildImages(docker);
  await docker.docker("network", "create", "--subnet", `${address}/24`, "--gateway", address, network);
  shared.defer(async () => {
    await docker.docker("network", "rm", network);
  });
  return {
    address,
    addStack: async (settings) => {
      await addPlugins(settings.project, ["docker"]);
      return ComposeStack.init(docker, settings);
    },
    createStack: async (cleanup, workload, members) => {
      const options = layer(workload, await startBucket(cleanup, address));
      const project = await createOperatorProject(cleanup, { needs: ["docker"] });
      return cleanup.use(await ComposeStack.init(docker, { project, options, members }));
    },
  };
}

class ComposeStack extends Stack {
  readonly #docker: Docker;
  readonly #nodePort: number;
  readonly #balancerPort: number;

  private constructor(docker: Docker, settings: StackSettings, port: number) {
    super(settings);
    this.#docker = docker;
    this.#nodePort = port;
    this.#balancerPort = port + maxMembers;
  }

  static async init(docker: Docker, settings: StackSettings): Promise<ComposeStack> {
    const stack = new ComposeStack(docker, settings, await freePortBlock(maxMembers + 1, 1, 1));
    const compose = {
      docker_host: docker.host,
      node_port: stack.#nodePort,
      start_timeout: "3m",
      keep_data: stack.name === "prod",
    };
    const own = { target: { kind: "compose", compose }, load_balancer: { http_port: stack.#balancerPort } };
    return stack.create(settings.members, layer(getServiceOptions(settings), own));
  }

  override get clients(): Client[] {
    return this.members.length === 1 ? super.clients : [connect({ url: `http://127.0.0.1:${this.#balancerPort}` })];
  }

  #getContainer({ id }: Member): string {
    return `${this.name}-${id}`;
  }

  protected resize(members: number): Promise<Changes> {
    this.members = Array.from({ length: members }, (_, index) => ({
      id: `${this.clusterName}-${index + 1}`,
      url: `http://127.0.0.1:${this.#nodePort + index}`,
    }));
    return Promise.resolve({ members });
  }

  initClone(): Promise<Stack> {
    return ComposeStack.init(this.#docker, { project: this.project, name: "clone", options: this.options, members: 1 });
  }

  destroyDisks(members: readonly Member[]): Promise<void> {
    return this.editDisks("rm -rf ./* ./.[!.]*", members);
  }

  async editDisks(script: string, members = this.members): Promise<void> {
    const containers = members.map((member) => this.#getContainer(member));
    await this.#docker.docker("kill", ...containers);
    for (const container of containers) {
      const options = ["--rm", "--network", "none", "--volumes-from", container, "--workdir", "/var/lib/quorumkit"];
      await this.#docker.docker("run", ...options, "--entrypoint", "sh", nodeImage, "-c", script);
    }
  }

  stopLastToRestart(): Promise<void> {
    return this.editDisks("true", this.members.slice(-1));
  }

  async startMembers(): Promise<void> {
    await this.#docker.docker("start", ...this.members.map((member) => this.#getContainer(member)));
  }

  findIncarnation(member: Member): Promise<string> {
    return this.#docker.docker("inspect", "--format", "{{.State.StartedAt}}", this.#getContainer(member));
  }

  async restart(): Promise<void> {
    await this.#docker.docker("kill", ...this.members.map((member) => this.#getContainer(member)));
    await this.startMembers();
  }

  async replace(lost: Member): Promise<void> {
    await this.#docker.docker("rm", this.#getContainer(lost));
    await this.#docker.docker("volume", "rm", `${this.#getContainer(lost)}-data`);
    await this.up({}, "--skip-preview --refresh");
  }

  /** Returns the names of the cluster's containers, networks or volumes. */
  async #list(kind: "container" | "network" | "volume"): Promise<string[]> {
    const format = kind === "container" ? ["--all", "--format", "{{.Names}}"] : ["--format", "{{.Name}}"];
    // Volumes have no labels.
    const filter =
      kind === "volume" ? `name=^${this.name}-${this.clusterName}` : `label=quorumkit.cluster=${this.clusterName}`;
    const listed = await this.#docker.docker(kind, "ls", "--filter", filter, ...format);
    return listed.split("\n").filter(Boolean);
  }

  protected async readLogs(): Promise<Map<string, string>> {
    const logs = new Map<string, string>();
    for (const container of await this.#list("container")) {
      const { stdout, stderr } = await tryRun("docker", ["--host", this.#docker.host, "logs", container]);
      logs.set(container, stdout + stderr);
    }
    return logs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const kind of ["container", "network", "volume"] as const) {
      const names = await this.#list(kind);
      if (names.length > 0) await this.#docker.docker(kind, "rm", ...(kind === "network" ? [] : ["--force"]), ...names);
    }
  }
}
