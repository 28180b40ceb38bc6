/** The namespace `orders` with workloads and their pods, for tests of the workload preflight. */
import type { Properties } from "../../core/handler.ts";
import { objectPath } from "../discovery.ts";
import { corePath } from "../objects.ts";
import { KubernetesError } from "../requests.ts";
import { workloadPreflight } from "../workloads/handler.ts";
import { FakeKubernetes, testContext } from "./fake-kubernetes.ts";

export interface WorkloadOptions {
  replicas?: number;
  image?: string;
  memory?: string;
  /** The value of the rollout annotation. */
  rolls?: string;
  /** Replaces fields of the pod's spec. */
  spec?: object;
}

function createTemplate(component: string, { image = "node:1", memory = "1Gi", rolls = "a", spec }: WorkloadOptions) {
  const labels = { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": component };
  const containers = [{ name: component, image, resources: { requests: { cpu: "500m" }, limits: { memory } } }];
  return { metadata: { labels, annotations: { "quorumkit.io/checksum": rolls } }, spec: { containers, ...spec } };
}

export function members(options: WorkloadOptions = {}) {
  const template = createTemplate("node", options);
  const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: { resources: { requests: { storage: "10Gi" } } } }];
  const spec = { replicas: options.replicas ?? 3, ordinals: { start: 1 }, template, volumeClaimTemplates };
  return { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "orders" }, spec };
}

export function balancers(options: WorkloadOptions = {}) {
  const template = createTemplate("load-balancer", { image: "balancer:1", ...options });
  const spec = { replicas: options.replicas ?? 2, strategy: { rollingUpdate: { maxUnavailable: 0 } }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "orders-load-balancer" }, spec };
}

export function backup(options: WorkloadOptions = {}) {
  const spec = { jobTemplate: { spec: { template: createTemplate("backup", { memory: "256Mi", ...options }) } } };
  return { apiVersion: "batch/v1", kind: "CronJob", metadata: { name: "orders-backup" }, spec };
}

type Manifest = ReturnType<typeof members | typeof balancers | typeof backup>;

export class FakeNamespace {
  readonly kubernetes = new FakeKubernetes();
  readonly handler = workloadPreflight(() => Promise.resolve(this.kubernetes), 0);
  readonly run = testContext();
  /** By component. */
  readonly pods = new Map<string, object[]>();

  constructor(...deployed: Manifest[]) {
    this.kubernetes.objects.set("/api/v1/namespaces/orders", { metadata: { name: "orders" } });
    for (const manifest of deployed) this.deploy(manifest);
    this.kubernetes.onGet = (path) => {
      const component = /component=([a-z-]+)/.exec(decodeURIComponent(path))?.[1];
      if (component !== undefined) this.setList("pods", ...(this.pods.get(component) ?? []));
    };
  }

  /** Adds a workload with ready pods, each on its own Kubernetes node. */
  deploy(manifest: Manifest, { injected = [] as object[], revision = "r1" } = {}): void {
    const { metadata, spec, kind } = manifest;
    const status = kind === "StatefulSet" ? { updateRevision: "r1" } : {};
    const path = objectPath({ ...manifest, name: metadata.name }, "orders");
    this.kubernetes.objects.set(path, { ...manifest, metadata: { ...metadata, uid: "uid" }, status });
    if (!("template" in spec)) return;
    const { template, replicas } = spec;
    const pods = Array.from({ length: replicas }, (_, index) => ({
      metadata: {
        name: `${metadata.name}-${index + 1}`,
        labels: kind === "StatefulSet" ? { "controller-revision-hash": revision } : {},
        ownerReferences: [{}],
      },
      spec: {
        ...template.spec,
        containers: [...injected, ...template.spec.containers],
        nodeName: `worker-${index + 1}`,
      },
      status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
    }));
    this.pods.set(template.metadata.labels["app.kubernetes.io/component"], pods);
  }

  setList(kind: string, ...items: object[]): void {
    this.kubernetes.objects.set(corePath("orders", kind), { items });
  }

  /** Rejects every pod with this message. */
  reject(message: string): void {
    this.kubernetes.onPost = (path) => {
      throw new KubernetesError(403, `POST ${path}: pods "orders" is forbidden: ${message}`);
    };
  }

  /** Returns the errors of a preview. */
  async check(workloads: Manifest[], more: Properties = {}): Promise<string[]> {
    const failures = await this.handler.check?.(this.run.context, undefined, toInputs(workloads, more));
    return (failures ?? []).map(({ reason }) => reason);
  }

  get warnings(): string[] {
    return this.run.lines.filter((line) => line.startsWith("warning: "));
  }
}

export function toInputs(workloads: Manifest[], more: Properties = {}): Properties {
  return { connection: {}, namespace: "orders", workloads, ...more };
}
