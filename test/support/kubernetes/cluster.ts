/**
 * Real Kubernetes for tests: a control plane and workers, each a simulated host (simulated-host.ts) on this host's kernel.
 * Needs root, containerd, the standard CNI plugins, iptables, ipset and conntrack. Several clusters can run at once.
 */
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { ensureDebianPackages } from "../toolchain.ts";
import { until } from "../until.ts";
import { addOnObjects } from "./add-ons.ts";
import { type Addresses, getAddresses, connectHub, connectWorker, disconnect, linkPrefix, reserve } from "./network.ts";
import { createCertificates } from "./certificates.ts";
import { KubernetesClient } from "./client.ts";
import { importImages, startContainerd } from "./containerd.ts";
import { removeCgroup, startFirewall, startKubelet, type WorkerSetup } from "./worker.ts";
import { startControlPlane, type ClusterContext } from "./control-plane.ts";
import { copyStore, provideImageStore, preloadedImages, type PreloadedImage } from "./image-store.ts";
import { startLoadBalancers } from "./load-balancer.ts";
import { SimulatedHost, tail } from "./simulated-host.ts";
import { ensureCrds, ensureKubernetes, type CrdProject } from "../../../toolchain/testing/kubernetes.mjs";
import { startProvisioner } from "./storage.ts";

/** Dependencies other than Kubernetes. */
const debianPackages = ["containerd", "containernetworking-plugins", "iptables", "ipset", "conntrack", "iproute2"];

/** How long nodes and add-ons may take to become ready, in ms. */
const timeout = 360_000;

export interface KubernetesOptions {
  /** Workers, 1 to 9. Default: 3, in zones a, b and c. */
  nodes?: number;
  /** The index of its network, from 1. Default: the first free one. */
  index?: number;
  /** Images preloaded on all workers. Default: all that a quorumkit cluster may run. */
  images?: readonly PreloadedImage[];
  /** Third-party CRDs to install. Default: none. */
  customResources?: readonly CrdProject[];
  /**
   * Whether admission policy expressions are type-checked, with the result in their status. This is slow: see
   * `docs/internals/kubernetes.md`. Default: false.
   */
  checksPolicies?: boolean;
  /** Aborts the startup and tears down whatever was started. */
  signal?: AbortSignal;
}

interface Controller {
  stop: () => Promise<void>;
}

/** A cluster that this process runs, so a test can also reach and break its hosts. */
export class Kubernetes extends KubernetesClient {
  readonly controlPlane: SimulatedHost;
  readonly workers: readonly WorkerSetup[];
  readonly #context: ClusterContext;

  constructor(
    index: number,
    context: ClusterContext,
    machines: { controlPlane: SimulatedHost; workers: readonly WorkerSetup[] },
    stop: () => Promise<void>,
  ) {
    const kubeconfig = join(context.folder, "kubeconfig-admin");
    super({ index, kubeconfig, hostAddress: context.addresses.host, kubectlPath: context.programs.kubectl }, stop);
    this.controlPlane = machines.controlPlane;
    this.workers = machines.workers;
    this.#context = context;
  }

  /** Applies CRD files and waits until the CRDs are established. */
  async applyCrds(files: readonly string[]): Promise<void> {
    if (files.length === 0) return;
    const all = files.flatMap((file) => ["--filename", file]);
    await this.kubectl("apply", "--server-side", "--force-conflicts", ...all);
    await this.kubectl("wait", "--for=condition=Established", `--timeout=${timeout / 1000}s`, ...all);
  }

  /** Imports `docker save` archives on all running workers. */
  async loadImages(files: readonly string[]): Promise<void> {
    await Promise.all(
      this.workers
        .filter(({ machine }) => machine.isOn)
        .map(async ({ machine }) => {
          for (const file of files) await importImages(machine, file);
        }),
    );
  }

  /** Simulates a power loss on a worker. Its disk is kept. */
  async cutPower(name: string): Promise<void> {
    await this.#worker(name).machine.stop();
  }

  /** Restarts a worker after a power loss. */
  async restorePower(name: string): Promise<void> {
    const worker = this.#worker(name);
    await removeCgroup(worker.group);
    await startWorkerHost(this, worker, this.#context.addresses);
    await runContainerd(worker, this.#context.addresses);
    startKubelet(worker, this.#context);
    startFirewall(worker, this.#context);
  }

  #worker(name: string): WorkerSetup {
    const worker = this.workers.find(({ machine }) => machine.name === name);
    if (worker === undefined) throw new Error(`there is no worker ${name}`);
    return worker;
  }
}

/** Starts a cluster and waits until its nodes are ready and the add-ons are available. */
export async function startKubernetes(options: KubernetesOptions = {}): Promise<Kubernetes> {
  if (process.getuid?.() !== 0) throw new Error("a test cluster of Kubernetes needs root: use sudo");
  const { nodes = 3, images = preloadedImages, customResources = [], checksPolicies = false, signal } = options;
  await ensureDebianPackages(debianPackages);
  const programs = await ensureKubernetes();
  const definitions = await ensureCrds(customResources);
  const { index, release } = await reserve(options.index);
  const addresses = getAddresses(index);
  const folder = join(tmpdir(), `quorumkit-kubernetes-${index}`);
  const group = `/${linkPrefix}${index}`;
  const machine = (name: string) => new SimulatedHost(name, join(folder, name));
  const controlPlane = machine("control-plane");
  const workers: WorkerSetup[] = Array.from({ length: nodes }, (_, at) => ({
    machine: machine(`worker-${at + 1}`),
    ordinal: at + 1,
    zone: "abc"[at % 3] ?? "a",
    group: `${group}/worker-${at + 1}`,
  }));
  const machines = [controlPlane, ...workers.map((worker) => worker.machine)];
  const controllers: Controller[] = [];
  const clear = async () => {
    await disconnect(addresses);
    await removeCgroup(group);
    rmSync(folder, { recursive: true, force: true });
  };
  const stop = async () => {
    await Promise.all(controllers.map((controller) => controller.stop()));
    await Promise.all(machines.map((each) => each.stop()));
    await clear();
    await release();
  };
  try {
    // Remove leftovers of a killed test.
    await clear();
    mkdirSync(folder, { mode: 0o700 });
    const workerAddresses = workers.map(({ ordinal, machine: { name } }) => ({
      name,
      address: addresses.worker(ordinal),
    }));
    const certificates = await createCertificates(join(folder, "certificates"), addresses, workerAddresses);
    const context: ClusterContext = { folder, addresses, certificates, programs, checksPolicies };
    const kubernetes = new Kubernetes(index, context, { controlPlane, workers }, stop);
    const up = bringUp(kubernetes, context, images, controllers).then(() => kubernetes.applyCrds(definitions));
    await (signal === undefined ? up : Promise.race([up, aborted(signal)]));
    return kubernetes;
  } catch (error) {
    await stop();
    throw error;
  }
}

async function bringUp(
  kubernetes: Kubernetes,
  context: ClusterContext,
  images: readonly PreloadedImage[],
  controllers: Controller[],
): Promise<void> {
  const { addresses, folder } = context;
  const { controlPlane, workers } = kubernetes;
  await controlPlane.start();
  await connectHub(controlPlane, addresses);
  await Promise.all(workers.map((worker) => startWorkerHost(kubernetes, worker, addresses)));
  await Promise.all([startControlPlane(controlPlane, context), prepareWorkers(workers, context, images)]);
  for (const worker of workers) startKubelet(worker, context);
  const config = new KubeConfig();
  config.loadFromFile(kubernetes.kubeconfig);
  controllers.push(
    startProvisioner(config, join(folder, "volumes")),
    startLoadBalancers(config, { addresses, controlPlane, workers }),
  );
  await kubernetes.apply(addOnObjects(context, workers.length));
  await waitForNodes(kubernetes);
  for (const worker of workers) startFirewall(worker, context);
  await waitForAddOns(kubernetes);
}

async function startWorkerHost(
  { controlPlane, workers }: Kubernetes,
  { machine, ordinal }: WorkerSetup,
  to: Addresses,
) {
  await machine.start();
  await connectWorker({ hub: controlPlane, worker: machine, ordinal, workers: workers.length }, to);
}

async function aborted(signal: AbortSignal): Promise<never> {
  if (!signal.aborted) await once(signal, "abort");
  throw new Error("the start of the cluster was ended", { cause: signal.reason });
}

async function prepareWorkers(
  workers: readonly WorkerSetup[],
  { addresses, programs }: ClusterContext,
  images: readonly PreloadedImage[],
): Promise<void> {
  const store = await provideImageStore(images, programs.pod);
  await Promise.all(
    workers.map(async (worker) => {
      await copyStore(store, containerdData(worker));
      await runContainerd(worker, addresses);
    }),
  );
}

function containerdData({ machine }: WorkerSetup): string {
  return join(machine.folder, "containerd");
}

function runContainerd(worker: WorkerSetup, addresses: Addresses): Promise<void> {
  return startContainerd(worker.machine, { data: containerdData(worker), pods: addresses.podCidr(worker.ordinal) });
}

async function waitForNodes(kubernetes: Kubernetes): Promise<void> {
  const count = kubernetes.workers.length;
  await until(`${count} nodes are known`, timeout, async () => {
    const names = await kubernetes.kubectl("get", "nodes", "--output", "name");
    return names.split("\n").filter(Boolean).length === count || undefined;
  });
}

async function waitForAddOns(kubernetes: Kubernetes): Promise<void> {
  const wait = (condition: string, ...what: string[]) =>
    kubernetes.kubectl("wait", `--for=condition=${condition}`, `--timeout=${timeout / 1000}s`, ...what);
  try {
    await Promise.all([
      wait("Ready", "nodes", "--all"),
      wait("Available", "--namespace", "kube-system", "deployments", "--all"),
      wait("Available", "apiservices", "v1beta1.metrics.k8s.io"),
    ]);
  } catch (error) {
    const pods = await kubernetes.tryKubectl(["get", "pods,events", "--all-namespaces", "--output", "wide"]);
    const logs = kubernetes.workers.map(({ machine }) => tail(join(machine.folder, "kubelet.log"), 1500));
    throw new Error(`the cluster does not come up:\n${pods.stdout}\n${logs.join("\n")}`, { cause: error });
  }
}
