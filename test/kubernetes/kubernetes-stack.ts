/** One of this repository's stacks on a test's Kubernetes cluster. */
import { layer } from "@quorumkit/schema";
import { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { type Changes, createProject, type Project, StackUnderTest } from "../support/pulumi-project.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { readStackCluster } from "../support/stack-files.ts";
import { until } from "../support/until.ts";

/** The pod fields that tests check. */
export interface Pod {
  name: string;
  uid: string;
  /** The Kubernetes node that it runs on. */
  machine: string;
  ready: boolean;
  createdAt: number;
  /** Restart count of its first container. */
  restarts: number;
  /** That container's last termination message. Empty if it never terminated. */
  lastWords: string;
}

/** Namespace and name of the coordinator cluster. */
export const clusterName = "coordinator";

export const memberNames = (count: number) =>
  Array.from({ length: count }, (_, index) => `${clusterName}-${index + 1}`);

/** A stack and the cluster that it creates. */
export interface StackTarget {
  stack: string;
  cluster: string;
  /** Whether it remains one of several regions. Otherwise it is a standalone cluster. */
  regions?: boolean;
}

export const coordinators: StackTarget = { stack: "prod-us-west", cluster: clusterName };

/** For tests that are not about access: clients need no credential and no CA. */
const openAccess = { security: { auth: { enabled: false } }, load_balancer: { tls: { enabled: false } } };

/** The stack, with helpers that inspect its resources. */
export class KubernetesStack extends StackUnderTest {
  readonly kubernetes: KubernetesClient;
  readonly place: StackTarget;
  readonly #api: CoreV1Api;
  readonly #changes: Changes;
  readonly #file: Changes;

  private constructor(
    kubernetes: KubernetesClient,
    project: Project,
    stack: Stack,
    { place: location, file, changes }: { place: StackTarget; file: Changes; changes: Changes },
  ) {
    super(project, stack);
    this.kubernetes = kubernetes;
    this.place = location;
    this.#changes = changes;
    const config = new KubeConfig();
    config.loadFromFile(kubernetes.kubeconfig);
    this.#api = config.makeApiClient(CoreV1Api);
    this.#file = file;
  }

  /** @param changes to the stack file's spec, applied before the changes of each update */
  static async open(
    kubernetes: KubernetesClient,
    changes: Changes = {},
    location: StackTarget = coordinators,
    access: Changes = openAccess,
  ): Promise<KubernetesStack> {
    const project = await createProject();
    const file = readStackCluster(location.stack, location);
    return new KubernetesStack(kubernetes, project, await project.stack(location.stack), {
      place: location,
      file,
      changes: layer(access, changes),
    });
  }

  /** Returns the stack file's spec, adapted to a test host and with these changes. */
  cluster(changes: Changes = {}): Record<string, unknown> {
    const testSettings = {
      target: { kubernetes: { kubeconfig: this.kubernetes.kubeconfig } },
      // Three members and their supporting services share two CPUs.
      resources: { requests: { cpu: "100m", memory: "256Mi", storage: "1Gi" } },
      // All of the test's clients share one address.
      load_balancer: { rate_limits: { api: { requests_per_second: 10_000, burst: 1_000 } } },
      monitoring: { scrape_interval: "5s" },
      // Amazon S3 is unreachable from here, and a failed backup fires an alert.
      backup: { enabled: false },
    };
    const layers = [testSettings, this.#changes, changes];
    return layer(this.#file, ...layers);
  }

  /** Writes the stack file with these changes. Lists and scalars are replaced, and maps are merged. */
  async write(changes: Changes = {}, overrides?: Record<string, unknown>): Promise<void> {
    const cluster = this.cluster(changes);
    await this.project.write(this.place.stack, { cluster, ...(overrides === undefined ? {} : { overrides }) });
  }

  /** Returns the cluster's address for clients outside Kubernetes. */
  async address(): Promise<string> {
    const address: unknown = (await this.stack.outputs())["address"]?.value;
    if (typeof address !== "string") throw new Error("the stack has no output address");
    return address;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.kubernetes.kubectl("--namespace", this.place.cluster, ...args);
  }

  /** Returns one component's pods that are not being deleted, sorted by name. */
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

  /** Returns the UIDs of the members' pods. A UID changes if the pod is recreated. */
  async uids(): Promise<string[]> {
    return (await this.pods()).map(({ uid }) => uid);
  }

  /** Waits until this many members are ready. */
  allReady(count = 3): Promise<Pod[]> {
    return until(`${count} members are ready`, 540_000, async () => {
      const pods = await this.pods();
      return pods.length === count && pods.every(({ ready }) => ready) ? pods : undefined;
    });
  }

  /** Returns the name of the leader's pod. */
  leader(address: string): Promise<string> {
    return until("a leader is known", 90_000, async () => {
      const response = await fetch(`${address}/api/v1/cluster/leader`).catch(() => undefined);
      if (response?.ok !== true) return undefined;
      return ((await response.json()) as { leader: string | null }).leader ?? undefined;
    });
  }

  remove(): Promise<void> {
    return this.project.remove();
  }
}
