/** The component configurations that lead to different sets of resources. */
import type * as pulumi from "@pulumi/pulumi";
import type { ClusterArgs } from "../../../components/generated/args.ts";
import { ComposeCluster } from "../../../components/targets/compose/compose-cluster.ts";
import { KubernetesCluster } from "../../../components/targets/kubernetes/kubernetes-cluster.ts";
import { HostCluster } from "../../../components/targets/hosts/host-cluster.ts";
import { LocalCluster } from "../../../components/targets/local-cluster/local-cluster.ts";
import { SingleNode } from "../../../components/targets/single-node/single-node.ts";

/** The name of every component in the list. */
export const componentName = "orders";

const args = { name: "orders", system: "coordinator" } satisfies ClusterArgs;
const off = { enabled: false };
const withoutAddons = {
  loadBalancer: off,
  observability: { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off },
};
const ownCertificates = {
  p2p: { tls: { enabled: true, certFile: "/etc/a.crt", keyFile: "/etc/a.key", caFile: "/etc/ca.crt" } },
};
const modelServers = { system: "ollamamax", modelServers: { placement: "beside" } } as const;
const s3 = { backup: { enabled: true, storage: { type: "s3", bucket: "backups" } } } as const;

const singleNode = (singleNode: NonNullable<ClusterArgs["target"]>["singleNode"] & object, overrides: object = {}) =>
  new SingleNode(componentName, { ...args, ...overrides, target: { singleNode } });
const local = (overrides: object) =>
  new LocalCluster(componentName, { ...args, ...overrides, target: { kind: "local-cluster" } });
const compose = (overrides: object) =>
  new ComposeCluster(componentName, { ...args, ...overrides, target: { kind: "compose" } });
const onKubernetes = (overrides: object, kubernetes: object = {}, found = false) =>
  new KubernetesCluster(componentName, {
    ...args,
    ...overrides,
    target: { kind: "kubernetes", kubernetes },
    discovered: { operator: found, certManager: found },
  });

/** The variants by their titles in the list. */
export const variants: Readonly<Record<string, () => pulumi.ComponentResource>> = {
  "SingleNode, a process": () => singleNode({ runOn: "process" }),
  "SingleNode, a container": () => singleNode({ runOn: "container" }),
  "SingleNode, a systemd unit": () => singleNode({ runOn: "systemd", systemd: { host: "orders.example.com" } }),
  "LocalCluster, 1 member": () => local({ members: 1 }),
  "LocalCluster, 3 members": () => local({ members: 3, ...modelServers, backup: { enabled: true } }),
  "LocalCluster, 3 members with certificates of their own": () => local({ members: 3, ...ownCertificates }),
  "HostCluster, everything": () =>
    new HostCluster(componentName, {
      ...args,
      ...s3,
      target: {
        kind: "hosts",
        hosts: {
          firewall: { enabled: true },
          list: [
            { name: "a", address: "10.0.0.1", roles: ["member", "load-balancer"] },
            { name: "b", address: "10.0.0.2", roles: ["gateway", "monitoring"] },
          ],
        },
      },
    }),
  "ComposeCluster, 1 member with nothing around it": () => compose({ members: 1, ...withoutAddons }),
  "ComposeCluster, everything": () => compose({ members: 3, ...modelServers, backup: { enabled: true } }),
  "ComposeCluster, 3 members with certificates of their own": () =>
    compose({ members: 3, ...withoutAddons, ...ownCertificates }),
  "KubernetesCluster, 1 member with nothing around it": () => onKubernetes({ members: 1, ...withoutAddons }),
  "KubernetesCluster, 1 member with backups": () =>
    onKubernetes({ members: 1, ...withoutAddons, backup: { enabled: true } }),
  "KubernetesCluster, everything of its own": () =>
    onKubernetes(
      {
        members: 3,
        ...modelServers,
        ...s3,
        autoscaling: { enabled: true, minGateways: 2, maxGateways: 4, vertical: { mode: "recommend" } },
      },
      { context: "prod", ingress: { kind: "ingress", host: "orders.example.com" } },
    ),
  "KubernetesCluster, with the Prometheus operator and cert-manager": () =>
    onKubernetes({ members: 3 }, { certificates: { issuer: "authority" } }, true),
};
