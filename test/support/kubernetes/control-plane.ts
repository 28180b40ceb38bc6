/** The control plane of a test cluster: one host, with the flags that kubeadm sets. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import type { Addresses } from "./network.ts";
import { kubeconfigText, type Certificates } from "./certificates.ts";
import { tail, type SimulatedHost, type HostProgram } from "./simulated-host.ts";
import type { KubernetesPrograms } from "../../../toolchain/testing/kubernetes.mjs";

/** In ms. Allows for a busy host. */
const startTimeout = 360_000;

/** Everything needed to start a cluster's components. */
export interface ClusterContext {
  folder: string;
  addresses: Addresses;
  certificates: Certificates;
  programs: KubernetesPrograms;
  /** Whether admission policy expressions are type-checked. */
  checksPolicies: boolean;
}

/** Writes the kubeconfig of a user that has a certificate. */
export function writeKubeconfig({ folder, addresses, certificates }: ClusterContext, user: string): string {
  const read = (name: string) => readFileSync(certificates.file(name), "utf8");
  const file = join(folder, `kubeconfig-${user}`);
  const server = `https://${addresses.controlPlane}:6443`;
  const parts = [read("ca.crt"), read(`${user}.crt`), read(`${user}.key`)] as const;
  writeFileSync(file, kubeconfigText(server, parts), { mode: 0o600 });
  return file;
}

/** Starts etcd and the API server, waits until it is ready, then starts the controller manager and the scheduler. */
export async function startControlPlane(machine: SimulatedHost, context: ClusterContext): Promise<void> {
  const { programs } = context;
  const data = join(machine.folder, "etcd");
  mkdirSync(data, { recursive: true, mode: 0o700 });
  machine.launch("etcd", [programs.etcd, ...etcdFlags(data)]);
  const api = machine.launch("kube-apiserver", [programs.kubeApiserver, ...apiFlags(context)]);
  await waitForApiServer(machine, context, api);
  machine.launch("kube-controller-manager", [programs.kubeControllerManager, ...controllerFlags(context)]);
  const scheduler = [`--kubeconfig=${writeKubeconfig(context, "scheduler")}`, "--leader-elect=false"];
  machine.launch("kube-scheduler", [programs.kubeScheduler, ...scheduler, "--bind-address=127.0.0.1"]);
}

async function waitForApiServer(machine: SimulatedHost, context: ClusterContext, api: HostProgram): Promise<void> {
  const readyArgs = ["get", "--raw", "/readyz", "--kubeconfig", writeKubeconfig(context, "admin")];
  try {
    await until("the API server is ready", startTimeout, async () => {
      if (api.hasEnded()) return false;
      return (await machine.tryRun([context.programs.kubectl, ...readyArgs])).code === 0 || undefined;
    });
  } catch (error) {
    throw new Error(`the API server says:\n${tail(api.log)}`, { cause: error });
  }
  if (api.hasEnded()) throw new Error(`the API server ended; it said:\n${tail(api.log)}`);
}

/** Test data need not survive a power loss. */
function etcdFlags(data: string): string[] {
  return [`--data-dir=${data}`, "--unsafe-no-fsync", "--log-level=warn"];
}

function apiFlags({ addresses, certificates: { file } }: ClusterContext): string[] {
  return [
    "--etcd-servers=http://127.0.0.1:2379",
    "--secure-port=6443",
    `--advertise-address=${addresses.controlPlane}`,
    `--service-cluster-ip-range=${addresses.services}`,
    "--authorization-mode=Node,RBAC",
    "--enable-admission-plugins=NodeRestriction",
    "--allow-privileged=true",
    `--client-ca-file=${file("ca.crt")}`,
    `--tls-cert-file=${file("apiserver.crt")}`,
    `--tls-private-key-file=${file("apiserver.key")}`,
    "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
    `--service-account-key-file=${file("tokens.pub")}`,
    `--service-account-signing-key-file=${file("tokens.key")}`,
    `--kubelet-certificate-authority=${file("ca.crt")}`,
    `--kubelet-client-certificate=${file("apiserver-to-kubelet.crt")}`,
    `--kubelet-client-key=${file("apiserver-to-kubelet.key")}`,
    "--kubelet-preferred-address-types=InternalIP",
    // Aggregated API servers, such as metrics-server, are reached at their pod addresses, to which this host has routes.
    "--enable-aggregator-routing=true",
    `--requestheader-client-ca-file=${file("front-proxy-ca.crt")}`,
    "--requestheader-allowed-names=front-proxy-client",
    "--requestheader-username-headers=X-Remote-User",
    "--requestheader-group-headers=X-Remote-Group",
    "--requestheader-extra-headers-prefix=X-Remote-Extra-",
    `--proxy-client-cert-file=${file("front-proxy.crt")}`,
    `--proxy-client-key-file=${file("front-proxy.key")}`,
  ];
}

function controllerFlags(context: ClusterContext): string[] {
  const { file } = context.certificates;
  const kubeconfig = writeKubeconfig(context, "controller-manager");
  return [
    `--kubeconfig=${kubeconfig}`,
    `--authentication-kubeconfig=${kubeconfig}`,
    `--authorization-kubeconfig=${kubeconfig}`,
    "--bind-address=127.0.0.1",
    "--leader-elect=false",
    "--use-service-account-credentials=true",
    `--root-ca-file=${file("ca.crt")}`,
    `--service-account-private-key-file=${file("tokens.key")}`,
    `--cluster-signing-cert-file=${file("ca.crt")}`,
    `--cluster-signing-key-file=${file("ca.key")}`,
    ...(context.checksPolicies ? [] : ["--controllers=*,-validatingadmissionpolicy-status-controller"]),
    // A third of the default, to speed up tests.
    "--horizontal-pod-autoscaler-sync-period=5s",
  ];
}
