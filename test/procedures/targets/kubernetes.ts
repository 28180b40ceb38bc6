/** The target kubernetes: members that are pods on a test cluster with one worker. */
import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { layer, mapAt } from "@quorumkit/schema";
import { tryRun } from "../../support/command.ts";
import type { KubernetesClient } from "../../support/kubernetes/client.ts";
import { getAddresses } from "../../support/kubernetes/network.ts";
import { provideKubernetes } from "../../support/kubernetes/shared.ts";
import type { Changes } from "../../support/pulumi-project.ts";
import { readStackCluster } from "../../support/stack-files.ts";
import type { Client } from "../../workloads/fixture.ts";
import { bucket, bucketRegion, startBucket } from "../bucket.ts";
import { connect, type Member } from "../cluster.ts";
import { addPlugins, createOperatorProject } from "../project.ts";
import { Stack, type StackSettings, type Target } from "../stack.ts";
import { getServiceOptions } from "./services.ts";

/** @param getBase returns the options that a cluster of several members starts from */
function createTarget(getBase: () => Changes): Target<KubernetesStack> {
  return async (shared) => {
    const kubernetes = shared.adopt(await provideKubernetes(), ({ stop }) => stop());
    return {
      address: kubernetes.hostAddress,
      addStack: async (settings) => {
        await addPlugins(settings.project, ["kubernetes"]);
        return KubernetesStack.init(kubernetes, settings);
      },
      createStack: async (cleanup, workload, members) => {
        const options = layer(workload, await startBucket(cleanup, kubernetes.hostAddress));
        const project = await createOperatorProject(cleanup, { needs: ["kubernetes"] });
        const base = members === 1 ? {} : getBase();
        return cleanup.use(await KubernetesStack.init(kubernetes, { project, options, members }, base));
      },
    };
  };
}

export const startKubernetesTarget = createTarget(() => ({}));

/** Clusters of several members are the stack prod-us-west, before its standby regions exist. */
export const startFirstRegion = createTarget(() => {
  const production = readStackCluster("prod-us-west", { regions: true });
  const [west = {}, ...standbys] = mapAt(production, "regions")["list"] as Changes[];
  const list = [layer(west, { machines: { region: bucketRegion }, backups: { bucket } }), ...standbys];
  return layer(production, { regions: { list, secret: "the-secret-that-the-regions-of-this-test-share" } });
});

/** The members' addresses are taken from the end of the range, and the test cluster assigns others from its start. */
let lastAddress = 255;

export class KubernetesStack extends Stack {
  readonly #kubernetes: KubernetesClient;
  /** The Service of a member that has left keeps its address. */
  readonly #everDeployed: Member[] = [];
  #address: string | undefined;

  private constructor(kubernetes: KubernetesClient, settings: StackSettings) {
    super(settings);
    this.#kubernetes = kubernetes;
  }

  static async init(
    kubernetes: KubernetesClient,
    settings: StackSettings,
    base: Changes = {},
  ): Promise<KubernetesStack> {
    const stack = new KubernetesStack(kubernetes, settings);
    const own = {
      target: {
        kind: "kubernetes",
        kubernetes: {
          kubeconfig: kubernetes.kubeconfig,
          storage_class: "standard",
          balancers: 1,
          keep_data: stack.name === "prod",
          scheduling: { spread: "preferred" },
          network_policies: { egress_networks: [`${kubernetes.hostAddress}/32`] },
        },
      },
      // The members share two CPUs.
      resources: { requests: { cpu: "100m", memory: "256Mi" } },
    };
    await stack.create(settings.members, layer(base, getServiceOptions(settings), own));
    await stack.editConfig({ "kubernetes:enableConfigMapMutable": true, "kubernetes:enableSecretMutable": true });
    return stack;
  }

  /** Runs kubectl in the cluster's namespace. */
  kubectl(...args: string[]): Promise<string> {
    return this.#kubernetes.kubectl("--namespace", this.clusterName, ...args);
  }

  override get clients(): Client[] {
    return this.#address === undefined ? [] : [connect({ url: this.#address })];
  }

  protected resize(members: number): Promise<Changes> {
    const { loadBalancer } = getAddresses(this.#kubernetes.index);
    const create = (index: number): Member => ({
      id: `${this.clusterName}-${index + 1}`,
      url: `http://${loadBalancer(--lastAddress)}:8080`,
    });
    this.members = Array.from({ length: members }, (_, index) => (this.#everDeployed[index] ??= create(index)));
    return Promise.resolve({ members });
  }

  override async deploy(commands: string): Promise<void> {
    await super.deploy(commands);
    await this.#exposeMembers();
    this.#address = (await this.project.run("pulumi", "stack", "output", "address", "--stack", this.name)).trim();
  }

  /** Gives each member an address that this host reaches, and that survives the replacement of its pod. */
  #exposeMembers(): Promise<void> {
    const namespace = this.clusterName;
    const services = this.members.map(({ id, url }) => ({
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: `test-${id}`, namespace },
      spec: {
        type: "LoadBalancer",
        loadBalancerIP: new URL(url).hostname,
        selector: { "statefulset.kubernetes.io/pod-name": id },
        publishNotReadyAddresses: true,
        ports: [{ port: 8080 }],
      },
    }));
    const cidr = `${getAddresses(this.#kubernetes.index).controlPlane}/32`;
    const policy = {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name: "test-members", namespace },
      spec: {
        podSelector: { matchLabels: { "app.kubernetes.io/component": "node" } },
        ingress: [{ from: [{ ipBlock: { cidr } }], ports: [{ port: 8080 }] }],
      },
    };
    return this.#kubernetes.apply([...services, policy]);
  }

  initClone(): Promise<Stack> {
    const settings = { project: this.project, name: "clone", options: this.options, members: 1 } as const;
    return KubernetesStack.init(this.#kubernetes, settings);
  }

  /** Deletes pods without a graceful shutdown: a stopped process ignores SIGTERM, so the kubelet kills it. */
  async #crash(members: readonly Member[], meanwhile?: () => Promise<void>): Promise<void> {
    await this.#freeze(members);
    await meanwhile?.();
    await this.kubectl("delete", "pods", ...members.map(({ id }) => id), "--grace-period=1");
  }

  /** The kubelet would restart a killed member at once. */
  stopLastToRestart(): Promise<void> {
    return this.#freeze([this.first]);
  }

  async #freeze(members: readonly Member[]): Promise<void> {
    const pods = members.map(({ id }) => id);
    const listed = await this.kubectl(
      "get",
      "pods",
      ...pods,
      "--output",
      "jsonpath={..containerStatuses[*].containerID}",
    );
    const containers = listed.match(/[\da-f]{64}/g) ?? assert.fail(`${pods.join(", ")} have no containers`);
    const pids: string[] = [];
    for (const pid of await readdir("/proc")) {
      const groups = await readFile(`/proc/${pid}/cgroup`, "utf8").catch(() => "");
      if (containers.some((id) => groups.includes(id))) pids.push(pid);
    }
    assert.ok(pids.length > 0, `${pods.join(", ")} have no processes`);
    // A short-lived process may have exited meanwhile.
    await tryRun("kill", ["-STOP", ...pids]);
  }

  /** The StatefulSet restarts the members at once, on new volumes. */
  async destroyDisks(members: readonly Member[]): Promise<void> {
    await this.kubectl("delete", "pvc", ...members.map(({ id }) => `data-${id}`), "--wait=false");
    await this.#crash(members);
  }

  /** A process that is started after the others were stopped still runs. */
  editDisks(script: string): Promise<void> {
    return this.#crash(this.members, async () => {
      for (const { id } of this.members)
        await this.kubectl(
          "exec",
          id,
          "--container",
          "node",
          "--",
          "sh",
          "-c",
          `cd /var/lib/quorumkit && { ${script}; }`,
        );
    });
  }

  /** The StatefulSet has done that. */
  startMembers(): Promise<void> {
    return Promise.resolve();
  }

  findIncarnation({ id }: Member): Promise<string> {
    return this.kubectl("get", "pod", id, "--output", "jsonpath={.metadata.uid}");
  }

  restart(): Promise<void> {
    return this.#crash(this.members);
  }

  /** A member with an empty volume rejoins automatically. */
  replace(lost: Member): Promise<void> {
    return this.waitUntilRejoined(lost);
  }

  protected async readLogs(): Promise<Map<string, string>> {
    const logs = new Map([["objects", await this.kubectl("get", "pods,pvc,services,events", "--output", "wide")]]);
    for (const pod of (await this.kubectl("get", "pods", "--output", "name")).split("\n").filter(Boolean)) {
      const args = ["--namespace", this.clusterName, "logs", "--all-containers", pod];
      logs.set(pod.replace("pod/", ""), (await this.#kubernetes.tryKubectl(args)).stdout);
    }
    return logs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const policies = "validatingadmissionpolicies,validatingadmissionpolicybindings";
    await this.kubectl("delete", policies, "--selector", `app.kubernetes.io/instance=${this.clusterName}`);
    // Otherwise the load balancer's pods would drain for minutes.
    await this.kubectl("delete", "statefulsets,deployments,replicasets", "--all", "--cascade=orphan");
    await this.kubectl("delete", "pods", "--all", "--grace-period=1");
    await this.kubectl("delete", "namespace", this.clusterName, "--ignore-not-found");
  }
}
