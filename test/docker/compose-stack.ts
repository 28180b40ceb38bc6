/** One of this repository's stacks, on the test's Docker daemon and on dedicated ports. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { layer } from "@quorumkit/schema";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { parse } from "yaml";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { type Changes, createProject, type Project, StackUnderTest } from "../support/pulumi-project.ts";
import { tryRun } from "../support/command.ts";
import type { Docker } from "../support/docker.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

interface Ports {
  node: number;
  http: number;
  prometheus: number;
  alertmanager: number;
  grafana: number;
  webhook: number;
}

/** One sample of a Prometheus query. */
export interface Sample {
  metric: Record<string, string>;
  value: [number, string];
}

/** A stack and its network. Container names start with the stack name. */
export interface StackNetwork {
  name: string;
  /** The containers' network, and this host's address in it. */
  subnet: string;
  gateway: string;
}

export const coordinators = { name: "coordinator-compose", subnet: "10.213.85.0/24", gateway: "10.213.85.1" } as const;

/** The stack, with helpers that inspect its resources. */
export class ComposeStack extends StackUnderTest {
  readonly docker: Docker;
  readonly ports: Ports;
  readonly place: StackNetwork;
  readonly #file: { config: { "quorumkit:cluster": Record<string, unknown> } };

  private constructor(
    docker: Docker,
    project: Project,
    stack: Stack,
    { ports, place: location, file }: { ports: Ports; place: StackNetwork; file: string },
  ) {
    super(project, stack);
    this.docker = docker;
    this.ports = ports;
    this.place = location;
    this.#file = parse(file) as { config: { "quorumkit:cluster": Record<string, unknown> } };
  }

  static async open(docker: Docker, location: StackNetwork = coordinators): Promise<ComposeStack> {
    const project = await createProject();
    const file = await readFile(join(root, "stacks", `Pulumi.${location.name}.yaml`), "utf8");
    const stack = await project.stack(location.name);
    const node = await freePortBlock(5, 1, 1);
    const [http = 0, prometheus = 0, alertmanager = 0, grafana = 0, webhook = 0] = await freePorts(5);
    const ports = { node, http, prometheus, alertmanager, grafana, webhook };
    return new ComposeStack(docker, project, stack, { ports, place: location, file });
  }

  /** Writes the stack file with these changes. Lists and scalars are replaced, and maps are merged. */
  async write(changes: Changes = {}): Promise<void> {
    const { ports, place: location } = this;
    const { subnet, gateway } = location;
    const overrides = {
      target: { compose: { docker_host: this.docker.host, node_port: ports.node, subnet } },
      // All of the test's clients share one address.
      load_balancer: {
        http_port: ports.http,
        rate_limits: { api: { requests_per_second: 10_000, burst: 1_000 } },
      },
      observability: {
        prometheus: { port: ports.prometheus },
        alertmanager: {
          port: ports.alertmanager,
          group_wait: "1s",
          group_interval: "5s",
          receivers: [
            { name: "test", url: `http://${gateway}:${ports.webhook}/`, severities: ["critical", "warning"] },
          ],
        },
        grafana: { port: ports.grafana },
      },
      monitoring: { scrape_interval: "2s" },
    };
    const cluster = layer(layer(this.#file.config["quorumkit:cluster"], overrides), changes);
    await this.project.write(location.name, { cluster });
  }

  /** The load balancer's URL for clients. */
  get balancer(): string {
    return `http://127.0.0.1:${this.ports.http}`;
  }

  nodeAddress(number: number): string {
    return `http://127.0.0.1:${this.ports.node + number - 1}`;
  }

  container(service: string): string {
    return `${this.place.name}-${service}`;
  }

  /** Returns the name and state of each container, sorted. */
  async states(): Promise<[string, string][]> {
    const format = "{{.Names}}\t{{.State}} {{.Status}}";
    const lines = (await this.docker.docker("ps", "--all", "--format", format)).trim().split("\n");
    return lines
      .filter((line) => line.startsWith(`${this.place.name}-`))
      .map((line): [string, string] => {
        const [name = "", state = ""] = line.split("\t");
        const health = /\((\w+)\)/.exec(state)?.[1];
        return [name.slice(this.place.name.length + 1), health ?? state.split(" ")[0] ?? ""];
      })
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }

  async startedAt(service: string): Promise<number> {
    const text = await this.docker.docker("inspect", "--format", "{{.State.StartedAt}}", this.container(service));
    return Date.parse(text.trim());
  }

  async query(expression: string): Promise<Sample[]> {
    const url = `http://127.0.0.1:${this.ports.prometheus}/api/v1/query?query=${encodeURIComponent(expression)}`;
    const response = await fetch(url);
    const body = (await response.json()) as { status: string; error?: string; data: { result: Sample[] } };
    if (body.status !== "success") throw new Error(`${expression}: ${body.error ?? ""}`);
    return body.data.result;
  }

  /** Returns the leader's node number, queried through the load balancer. */
  leader(): Promise<number> {
    return until("a leader is known", 90_000, async () => {
      // The request may reach a node that was just partitioned, which never responds.
      const signal = AbortSignal.timeout(5_000);
      const response = await fetch(`${this.balancer}/api/v1/cluster/leader`, { signal }).catch(() => undefined);
      if (response?.ok !== true) return undefined;
      const { leader } = (await response.json()) as { leader: string | null };
      const number = Number(/-(\d+)$/.exec(leader ?? "")?.[1]);
      return Number.isNaN(number) ? undefined : number;
    });
  }

  /** Waits until a different node is the leader. */
  waitForOtherLeader(number: number): Promise<true> {
    return until("another leads", 180_000, async () => ((await this.leader()) === number ? undefined : true));
  }

  /** Whether a node reports itself as ready. */
  async isReady(number: number): Promise<boolean> {
    const signal = AbortSignal.timeout(10_000);
    const response = await fetch(`${this.nodeAddress(number)}/api/v1/ready`, { signal }).catch(() => undefined);
    return response?.ok === true;
  }

  /** Removes everything that remains of the stack on the daemon. */
  async remove(): Promise<void> {
    const docker = (...args: string[]) => tryRun("docker", ["--host", this.docker.host, ...args]);
    for (const [service] of await this.states()) await docker("rm", "--force", this.container(service));
    for (const kind of ["network", "volume"]) {
      const { stdout } = await docker(kind, "ls", "--quiet", "--filter", `name=^${this.place.name}-`);
      for (const id of stdout.split("\n").filter((line) => line !== "")) await docker(kind, "rm", id);
    }
    await this.project.remove();
  }
}
