/** Selects the component for a stack's target. */
import * as pulumi from "@pulumi/pulumi";
import {
  ComposeCluster,
  discoverKubernetes,
  discoverOrPreviewOffline,
  HostCluster,
  KubernetesCluster,
  LocalCluster,
  SingleNode,
  type StackArgs,
  logFailureImpact,
} from "@quorumkit/components";
import { moveAdvice } from "@quorumkit/components/internal/plan/move-advice.ts";
import { FixedOptions } from "@quorumkit/components/internal/resources/host/cloud.ts";
import { loadAws } from "./aws.ts";
import { getRegions, usesEks, withRegionsSecret } from "./regions.ts";

/** Creates the cluster and returns the stack outputs. */
export async function createCluster(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  const outputs = await createForTarget(name, args);
  // Pulumi warns about an undefined output, but omits a null output.
  const orNull = (output: unknown) =>
    pulumi.Output.isInstance(output) ? output.apply((value) => value ?? null) : output;
  return Object.fromEntries(Object.entries(outputs).map(([key, output]) => [key, orNull(output)]));
}

async function createForTarget(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  const { mode, here } = getRegions(args);
  if (mode !== undefined && here === undefined) {
    logFailureImpact("kubernetes", args);
    return { ...(await (await loadAws()).joinRegions(name, args)) };
  }
  const outputs = await createNodes(name, args);
  // Last, so that an update that is rejected before it creates anything does not fix the target.
  fixTarget(name, args);
  return outputs;
}

async function createNodes(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  if (usesEks(args)) {
    const { cluster, eks } = await (await loadAws()).createEksRegion(name, args);
    return { ...getKubernetesOutputs(cluster), kubeconfig: eks.kubeconfig, natAddresses: eks.natAddresses };
  }
  if (args.target?.kind === "kubernetes") return getKubernetesOutputs(await createOnKubernetes(name, args));
  if (args.target?.kind === "local-cluster") {
    return getOutputs(new LocalCluster(name, args), ["addresses", "metricsAddresses", "statusPages", ...memberOutputs]);
  }
  const monitoring = ["prometheusAddress", "alertmanagerAddress", "grafanaAddress", "grafanaPassword"] as const;
  if (args.target?.kind === "hosts") {
    const own = [
      "addresses",
      "loadBalancerAddresses",
      "monitoringTunnel",
      "privatePorts",
      "scrapeConfig",
      "alertRules",
    ] as const;
    return getOutputs(new HostCluster(name, args), [...own, ...monitoring, ...memberOutputs]);
  }
  if (args.target?.kind === "compose") {
    return getOutputs(new ComposeCluster(name, args), ["addresses", ...monitoring, "statusPages", ...memberOutputs]);
  }
  const node = new SingleNode(name, args);
  return getOutputs(node, ["metricsAddress", "statusPage", "nodeId", "dataDirectory", "configChecksum"]);
}

async function createOnKubernetes(name: string, args: StackArgs): Promise<KubernetesCluster> {
  const { kubeconfig, context } = (args.target?.kubernetes ?? {}) as { kubeconfig?: string; context?: string };
  const connection = {
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
  };
  if (getRegions(args).mode === undefined) {
    return new KubernetesCluster(name, { ...args, discovered: await discoverKubernetes(connection) });
  }
  const region = withRegionsSecret(args);
  // A region can be previewed before its Kubernetes cluster exists.
  const discovery = await discoverOrPreviewOffline(connection);
  return new KubernetesCluster(name, { ...region, ...discovery.args }, discovery.options);
}

function getKubernetesOutputs(cluster: KubernetesCluster): Record<string, unknown> {
  return getOutputs(cluster, ["clusterAddress", "namespace", "grafanaPassword", ...memberOutputs]);
}

type Cluster = SingleNode | LocalCluster | ComposeCluster | HostCluster | KubernetesCluster;

const accessOutputs = [
  "address",
  "tryIt",
  "access",
  "adminToken",
  "apiKeys",
  "caCertificate",
  "backupPassword",
  "registryHost",
  "containerdFiles",
  "pullSecrets",
] as const;
const memberOutputs = ["nodeIds", "clusterId", "configChecksums"] as const;

/** Returns the outputs that users need to access any cluster, and the named ones. */
function getOutputs<Target extends Cluster>(cluster: Target, names: (keyof Target)[]): Record<string, unknown> {
  return Object.fromEntries([...accessOutputs, ...names].map((name): [keyof Target, unknown] => [name, cluster[name]]));
}

/** A different target or platform is a different component, which would start without the data and delete the old one. */
export function fixTarget(name: string, args: StackArgs): void {
  const kind = args.target?.kind ?? "single-node";
  const platform = kind === "kubernetes" && { "regions.list[].platform": usesEks(args) ? "eks" : "existing" };
  new FixedOptions(`${name}-target`, {
    values: { "target.kind": kind, ...platform },
    way: `${moveAdvice}.`,
  });
}
