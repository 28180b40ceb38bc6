/** A worker of a test cluster: a host with containerd, a kubelet, kube-proxy, and a firewall for NetworkPolicies. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import { containerdSocket, registriesFolder } from "./containerd.ts";
import { type ClusterContext, writeKubeconfig } from "./control-plane.ts";
import type { SimulatedHost } from "./simulated-host.ts";

export interface WorkerSetup {
  machine: SimulatedHost;
  /** From 1. */
  ordinal: number;
  zone: string;
  /** Its cgroup. */
  group: string;
}

/** Starts the kubelet and kube-proxy. The API server must already be up. */
export function startKubelet(worker: WorkerSetup, context: ClusterContext): void {
  const { machine, group } = worker;
  const { programs, addresses } = context;
  createCgroup(group);
  mkdirSync(join(machine.folder, "static-pods"), { recursive: true });
  // External names are resolved through the real host, which refuses the connection, so lookups fail fast.
  writeFileSync(join(machine.folder, "resolv.conf"), `nameserver ${addresses.host}\n`);
  const config = join(machine.folder, "kubelet.json");
  writeFileSync(config, JSON.stringify(kubeletConfig(worker, context), undefined, 2));
  machine.launch("kubelet", [
    programs.kubelet,
    `--config=${config}`,
    `--kubeconfig=${writeKubeconfig(context, machine.name)}`,
    `--root-dir=${join(machine.folder, "kubelet")}`,
    `--hostname-override=${machine.name}`,
    `--node-ip=${addresses.worker(worker.ordinal)}`,
    `--node-labels=topology.kubernetes.io/zone=${worker.zone},topology.kubernetes.io/region=lab`,
  ]);
  machine.launch("kube-proxy", [
    programs.kubeProxy,
    `--kubeconfig=${writeKubeconfig(context, "proxy")}`,
    "--proxy-mode=iptables",
    `--hostname-override=${machine.name}`,
    `--cluster-cidr=${addresses.pods}`,
    // This setting is host-wide and not needed here.
    "--conntrack-max-per-core=0",
  ]);
}

/** Starts the firewall. The node must already be registered. */
export function startFirewall({ machine }: WorkerSetup, context: ClusterContext): void {
  const roles = ["--run-firewall=true", "--run-router=false", "--run-service-proxy=false", "--run-loadbalancer=false"];
  const command = [
    context.programs.kubeRouter,
    `--kubeconfig=${writeKubeconfig(context, "firewall")}`,
    ...roles,
    `--service-cluster-ip-range=${context.addresses.services}`,
    `--hostname-override=${machine.name}`,
  ];
  machine.launch("kube-router", command, { NODE_NAME: machine.name });
}

/**
 * Lets the worker itself resolve and reach a LoadBalancer Service, and gives it `/etc/containerd/certs.d`. An overlay keeps the
 * changes to `/etc` away from the real host.
 */
export async function prepareRegistryClient({ machine }: WorkerSetup, name: string, address: string): Promise<void> {
  const script = `mkdir -p /run/own/etc /run/own/etc-work "$3"
mount -t overlay -o lowerdir=/etc,upperdir=/run/own/etc,workdir=/run/own/etc-work overlay /etc
printf '127.0.0.1 localhost\\n%s %s\\n' "$2" "$1" > /etc/hosts
mkdir -p /etc/containerd/certs.d
mount --bind "$3" /etc/containerd/certs.d
# kube-proxy redirects the address, but without a route nothing would be sent.
ip route replace "$2" dev eth0`;
  await machine.run(["sh", "-euc", script, "sh", name, address, registriesFolder(machine)]);
}

function kubeletConfig({ machine, group }: WorkerSetup, { addresses, certificates: { file } }: ClusterContext): object {
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: file("ca.crt") },
    },
    authorization: { mode: "Webhook" },
    tlsCertFile: file(`${machine.name}.crt`),
    tlsPrivateKeyFile: file(`${machine.name}.key`),
    cgroupDriver: "cgroupfs",
    cgroupRoot: group,
    clusterDNS: [addresses.dnsService],
    clusterDomain: "cluster.local",
    containerRuntimeEndpoint: `unix://${containerdSocket}`,
    evictionHard: { "memory.available": "50Mi", "nodefs.available": "1%", "imagefs.available": "1%" },
    failSwapOn: false,
    imageGCHighThresholdPercent: 100,
    resolvConf: join(machine.folder, "resolv.conf"),
    staticPodPath: join(machine.folder, "static-pods"),
    volumePluginDir: join(machine.folder, "volume-plugins"),
  };
}

const cgroupMount = "/sys/fs/cgroup";
const perController = !existsSync(join(cgroupMount, "cgroup.controllers"));

/** Creates a cgroup that can serve as a kubelet's root. `path` has the form `/name/of/it`. */
function createCgroup(path: string): void {
  if (!perController) {
    let parent = cgroupMount;
    for (const name of path.split("/").filter(Boolean)) {
      const controllers = readFileSync(join(parent, "cgroup.controllers"), "utf8").trim().split(" ");
      writeFileSync(join(parent, "cgroup.subtree_control"), controllers.map((each) => `+${each}`).join(" "));
      parent = join(parent, name);
      mkdirSync(parent, { recursive: true });
    }
    return;
  }
  for (const hierarchy of hierarchies()) {
    let parent = hierarchy;
    for (const name of path.split("/").filter(Boolean)) {
      const group = join(parent, name);
      mkdirSync(group, { recursive: true });
      // A new cpuset has no CPUs and no memory nodes until they are assigned.
      for (const file of ["cpuset.cpus", "cpuset.mems"]) {
        if (existsSync(join(group, file))) writeFileSync(join(group, file), readFileSync(join(parent, file)));
      }
      parent = group;
    }
  }
}

/** Removes a cgroup and its descendants once their processes have exited. */
export async function removeCgroup(path: string): Promise<void> {
  for (const hierarchy of hierarchies()) {
    await until(`${join(hierarchy, path)} is gone`, 60_000, () => {
      removeBelow(join(hierarchy, path));
      return Promise.resolve(true);
    });
  }
}

function removeBelow(group: string): void {
  if (!existsSync(group)) return;
  for (const entry of readdirSync(group, { withFileTypes: true })) {
    if (entry.isDirectory()) removeBelow(join(group, entry.name));
  }
  rmdirSync(group);
}

/** cgroup v1 has one hierarchy per controller; v2 has a single one. */
function hierarchies(): string[] {
  if (!perController) return [cgroupMount];
  const folders = readdirSync(cgroupMount, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return folders
    .map(({ name }) => join(cgroupMount, name))
    .filter((folder) => existsSync(join(folder, "cgroup.procs")));
}
