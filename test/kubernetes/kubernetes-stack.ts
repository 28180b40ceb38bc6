/** A stack of this repository on the Kubernetes cluster of a test. */
import { layer } from "@quorumkit/schema";
import { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { type Changes, makeProject, type Project, StackUnderTest } from "../support/pulumi-project.ts";
import type { Kubernetes } from "../support/kubernetes/cluster.ts";
import { clusterOfStack } from "../support/stack-files.ts";
import { until } from "../support/until.ts";

/** A pod, as far as tests look at it. */
export interface Pod {
  name: string;
  uid: string;
  /** The machine that it is on. */
  machine: string;
  ready: boolean;
  /** When it was made. */
  createdAt: number;
  /** Starts of its first container beyond the first one. */
  restarts: number;
  /** What that container said when it ended last; empty where it never did. */
  lastWords: string;
}

/** Namespace and name of the cluster of coordinators. */
export const clusterName = "coordinator";

/** Names of its first members. */
export const memberNames = (count: number) =>
  Array.from({ length: count }, (_, index) => `${clusterName}-${index + 1}`);

/** Which stack, and which cluster it makes. */
export interface StackPlace {
  stack: string;
  cluster: string;
  /** Whether it stays one of several regions; else it is a cluster by itself. */
  regions?: boolean;
}

export const coordinators: StackPlace = { stack: "prod-us-west", cluster: clusterName };

/** For tests of anything but access: clients need no credential, and no authority to trust. */
const openByName = { security: { auth: { enabled: false } }, load_balancer: { tls: { enabled: false } } };

/** The stack, and ways to look at what it made. */
export class KubernetesStack extends StackUnderTest {
  readonly kubernetes: Kubernetes;
  readonly place: StackPlace;
  readonly #api: CoreV1Api;
  readonly #changes: Changes;
  readonly #file: Changes;

  private constructor(
    kubernetes: Kubernetes,
    project: Project,
    stack: Stack,
    { place, file, changes }: { place: StackPlace; file: Changes; changes: Changes },
  ) {
    super(project, stack);
    this.kubernetes = kubernetes;
    this.place = place;
    this.#changes = changes;
    const config = new KubeConfig();
    config.loadFromFile(kubernetes.kubeconfig);
    this.#api = config.makeApiClient(CoreV1Api);
    this.#file = file;
  }

  /** @param changes of the stack file's spec, before those of an update */
  static async open(
    kubernetes: Kubernetes,
    changes: Changes = {},
    place: StackPlace = coordinators,
    access: Changes = openByName,
  ): Promise<KubernetesStack> {
    const project = await makeProject();
    const file = clusterOfStack(place.stack, place);
    return new KubernetesStack(kubernetes, project, await project.stack(place.stack), {
      place,
      file,
      changes: layer(access, changes),
    });
  }

  /** The spec of the stack file with what a test machine needs, and with these changes. */
  cluster(changes: Changes = {}): Record<string, unknown> {
    const places = {
      target: { kubernetes: { kubeconfig: this.kubernetes.kubeconfig } },
      // Three members and everything around them share two processors.
      resources: { requests: { cpu: "100m", memory: "256Mi", storage: "1Gi" } },
      // All clients of the test are one address.
      load_balancer: { rate_limits: { api: { requests_per_second: 10_000, burst: 1_000 } } },
      monitoring: { scrape_interval: "5s" },
      // Amazon's buckets can't be reached from here, and a backup that fails is an alert.
      backup: { enabled: false },
    };
    const layers = [places, this.#changes, changes];
    return layer(this.#file, ...layers);
  }

  /** Writes the stack file with these changes; lists and values replace, maps are laid over one another. */
  async write(changes: Changes = {}, overrides?: Record<string, unknown>): Promise<void> {
    const cluster = this.cluster(changes);
    await this.project.write(this.place.stack, { cluster, ...(overrides === undefined ? {} : { overrides }) });
  }

  /** Where clients outside of Kubernetes reach the cluster. */
  async address(): Promise<string> {
    const address: unknown = (await this.stack.outputs())["address"]?.value;
    if (typeof address !== "string") throw new Error("the stack has no output address");
    return address;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.kubernetes.kubectl("--namespace", this.place.cluster, ...args);
  }

  /** The pods of one component of the cluster that aren't being deleted, sorted by name. */
  async pods(component = "node"): Promise<Pod[]> {
    const { cluster } = this.place;
    const labelSelector = `app.kubernetes.io/instance=${cluster},app.kubernetes.io/component=${component}`;
    const { items } = await this.#api.listNamespacedPod({ namespace: cluster, labelSelector });
    return items
      .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
      .map(({ metadata, spec, status }) => ({
        name: metadata?.name ?? "",
        uid: metadata?.uid ?? "",
        machine: spec?.nodeName ?? "",
        ready: status?.conditions?.some(({ type, status: is }) => type === "Ready" && is === "True") === true,
        createdAt: metadata?.creationTimestamp?.getTime() ?? 0,
        restarts: status?.containerStatuses?.[0]?.restartCount ?? 0,
        lastWords: status?.containerStatuses?.[0]?.lastState?.terminated?.message ?? "",
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Which pods the members have: another uid is another pod. */
  async uids(): Promise<string[]> {
    return (await this.pods()).map(({ uid }) => uid);
  }

  /** Waits until this many members are ready. */
  allReady(count = 3): Promise<Pod[]> {
    return until(`${count} members are ready`, 180_000, async () => {
      const pods = await this.pods();
      return pods.length === count && pods.every(({ ready }) => ready) ? pods : undefined;
    });
  }

  /** The name of the pod of the node that leads. */
  leader(address: string): Promise<string> {
    return until("a leader is known", 30_000, async () => {
      const response = await fetch(`${address}/api/v1/cluster/leader`).catch(() => undefined);
      if (response?.ok !== true) return undefined;
      return ((await response.json()) as { leader: string | null }).leader ?? undefined;
    });
  }

  remove(): Promise<void> {
    return this.project.remove();
  }
}
