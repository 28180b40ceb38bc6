/**
 * Implements Services of type LoadBalancer like a cloud does: assigns addresses that this host can reach, and forwards
 * connections to all workers, or with `externalTrafficPolicy: Local` only to those with a ready pod.
 */
import {
  CoreV1Api,
  DiscoveryV1Api,
  PatchStrategy,
  setHeaderOptions,
  type KubeConfig,
  type V1EndpointSlice,
  type V1Service,
} from "@kubernetes/client-node";
import { join } from "node:path";
import type { Addresses } from "./network.ts";
import type { SimulatedHost } from "./simulated-host.ts";
import { watchObjects } from "./watch.ts";
import type { WorkerSetup } from "./worker.ts";

/** A listening address and its targets. */
export interface Listener {
  address: string;
  port: number;
  /** As `address:port`. */
  targets: string[];
}

interface Cluster {
  addresses: Addresses;
  controlPlane: SimulatedHost;
  workers: readonly WorkerSetup[];
}

const merge = setHeaderOptions("Content-Type", PatchStrategy.MergePatch);
const program = join(import.meta.dirname, "load-balancer-program.ts");

/** Reconciles LoadBalancer Services until it is stopped. */
export function startLoadBalancers(config: KubeConfig, cluster: Cluster): { stop: () => Promise<void> } {
  const balancers = new LoadBalancers(config.makeApiClient(CoreV1Api), cluster);
  const core = config.makeApiClient(CoreV1Api);
  const discovery = config.makeApiClient(DiscoveryV1Api);
  const services = watchObjects(
    config,
    "/api/v1/services",
    () => core.listServiceForAllNamespaces(),
    balancers.services,
  );
  const slices = watchObjects(
    config,
    "/apis/discovery.k8s.io/v1/endpointslices",
    () => discovery.listEndpointSliceForAllNamespaces(),
    balancers.slices,
  );
  return {
    stop: async () => {
      await Promise.all([services.stop(), slices.stop()]);
    },
  };
}

class LoadBalancers {
  readonly #api: CoreV1Api;
  readonly #cluster: Cluster;
  readonly #listen: (line: string) => void;
  readonly #services = new Map<string, { service: V1Service; address: string }>();
  readonly #slices = new Map<string, V1EndpointSlice>();

  constructor(api: CoreV1Api, cluster: Cluster) {
    this.#api = api;
    this.#cluster = cluster;
    const { write } = cluster.controlPlane.launchWithStdin("load-balancer", [process.execPath, program]);
    this.#listen = write;
  }

  readonly services = {
    changed: async (service: V1Service) => {
      const key = namespacedName(service);
      if (service.spec?.type !== "LoadBalancer" || service.metadata?.deletionTimestamp !== undefined) {
        if (this.#services.delete(key)) this.#publishListeners();
        return;
      }
      const address = this.#services.get(key)?.address ?? this.#freeAddress(service.spec.loadBalancerIP);
      this.#services.set(key, { service, address });
      this.#publishListeners();
      if (service.status?.loadBalancer?.ingress?.[0]?.ip === address) return;
      const body = { status: { loadBalancer: { ingress: [{ ip: address }] } } };
      const name = service.metadata?.name ?? "";
      const namespace = service.metadata?.namespace ?? "";
      await this.#api.patchNamespacedServiceStatus({ name, namespace, body }, merge);
    },
    deleted: (service: V1Service) => {
      if (this.#services.delete(namespacedName(service))) this.#publishListeners();
      return Promise.resolve();
    },
  };

  readonly slices = {
    changed: (slice: V1EndpointSlice) => {
      this.#slices.set(namespacedName(slice), slice);
      this.#publishListeners();
      return Promise.resolve();
    },
    deleted: (slice: V1EndpointSlice) => {
      this.#slices.delete(namespacedName(slice));
      this.#publishListeners();
      return Promise.resolve();
    },
  };

  #lastPublished = "";

  #publishListeners(): void {
    const listeners = [...this.#services.values()].flatMap(({ service, address }) => this.#listeners(service, address));
    const line = JSON.stringify(listeners);
    if (line !== this.#lastPublished) this.#listen(line);
    this.#lastPublished = line;
  }

  #listeners(service: V1Service, address: string): Listener[] {
    const ports = service.spec?.ports ?? [];
    const eligible = service.spec?.externalTrafficPolicy === "Local" ? this.#nodesWithReadyPods(service) : undefined;
    const targets = this.#cluster.workers
      .filter(({ machine }) => eligible?.has(machine.name) ?? true)
      .map(({ ordinal }) => this.#cluster.addresses.worker(ordinal));
    return ports
      .filter(({ protocol = "TCP", nodePort }) => protocol === "TCP" && nodePort !== undefined)
      .map(({ port, nodePort }) => ({ address, port, targets: targets.map((target) => `${target}:${nodePort ?? 0}`) }));
  }

  #nodesWithReadyPods({ metadata }: V1Service): Set<string> {
    const slices = [...this.#slices.values()].filter(
      (slice) =>
        slice.metadata?.namespace === metadata?.namespace &&
        slice.metadata?.labels?.["kubernetes.io/service-name"] === metadata?.name,
    );
    const nodes = new Set<string>();
    for (const { conditions, nodeName } of slices.flatMap((slice) => slice.endpoints ?? [])) {
      if (conditions?.ready === true && nodeName !== undefined) nodes.add(nodeName);
    }
    return nodes;
  }

  #freeAddress(wanted: string | undefined): string {
    const taken = new Set([...this.#services.values()].map(({ address }) => address));
    if (wanted !== undefined && !taken.has(wanted)) return wanted;
    const { addresses } = this.#cluster;
    for (let number = 1; number < 255; number += 1) {
      const address = addresses.loadBalancer(number);
      if (!taken.has(address)) return address;
    }
    throw new Error(`all addresses of ${addresses.loadBalancers} are in use`);
  }
}

function namespacedName({ metadata }: V1Service | V1EndpointSlice): string {
  return `${metadata?.namespace ?? ""}/${metadata?.name ?? ""}`;
}
