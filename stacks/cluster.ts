/** Selects the component for a stack's target. */
import * as pulumi from "@pulumi/pulumi";
import {
  ComposeCluster,
  discoverKubernetes,
  discoverOrPreviewUnseen,
  KubernetesCluster,
  LocalCluster,
  SingleNode,
  type StackArgs,
  tellLosses,
} from "@quorumkit/components";
import { makeGlobal } from "./global.ts";
import { regionsOf, withRegionsSecret } from "./regions.ts";

/** Creates the cluster and returns the stack outputs. */
export async function makeCluster(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  const outputs = await createForTarget(name, args);
  // Pulumi warns about an undefined output, but omits a null output.
  const orNull = (output: unknown) =>
    pulumi.Output.isInstance(output) ? output.apply((value) => value ?? null) : output;
  return Object.fromEntries(Object.entries(outputs).map(([key, output]) => [key, orNull(output)]));
}

async function createForTarget(name: string, args: StackArgs): Promise<Record<string, unknown>> {
  const { mode, here } = regionsOf(args);
  if (mode !== undefined && here === undefined) {
    tellLosses("kubernetes", args);
    return makeGlobal(name, args);
  }
  if (args.target?.kind === "kubernetes") {
    const made = await makeOnKubernetes(name, args);
    const { address, clusterAddress, namespace, grafanaPassword, nodeIds, clusterId, configChecksums } = made;
    return {
      address,
      clusterAddress,
      namespace,
      grafanaPassword,
      ...accessOf(made),
      nodeIds,
      clusterId,
      configChecksums,
    };
  }
  if (args.target?.kind === "local-cluster") {
    const made = new LocalCluster(name, args);
    const { addresses, address, metricsAddresses, statusPages, nodeIds, clusterId, configChecksums } = made;
    const reached = { addresses, address, metricsAddresses, statusPages };
    return { ...reached, ...accessOf(made), nodeIds, clusterId, configChecksums };
  }
  if (args.target?.kind === "compose") {
    const made = new ComposeCluster(name, args);
    const { address, addresses, prometheusAddress, alertmanagerAddress, grafanaAddress, grafanaPassword } = made;
    const { statusPages, nodeIds, clusterId, configChecksums } = made;
    const watching = { prometheusAddress, alertmanagerAddress, grafanaAddress, grafanaPassword };
    return { address, addresses, ...watching, statusPages, ...accessOf(made), nodeIds, clusterId, configChecksums };
  }
  const made = new SingleNode(name, args);
  const { address, metricsAddress, statusPage, nodeId, dataDirectory, configChecksum } = made;
  return { address, metricsAddress, statusPage, ...accessOf(made), nodeId, dataDirectory, configChecksum };
}

async function makeOnKubernetes(name: string, args: StackArgs): Promise<KubernetesCluster> {
  const { kubeconfig, context } = (args.target?.kubernetes ?? {}) as { kubeconfig?: string; context?: string };
  const connection = {
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
  };
  if (regionsOf(args).mode === undefined) {
    return new KubernetesCluster(name, { ...args, discovered: await discoverKubernetes(connection) });
  }
  const region = withRegionsSecret(args);
  // A region can be previewed before its Kubernetes cluster exists.
  const sight = await discoverOrPreviewUnseen(connection);
  return new KubernetesCluster(name, { ...region, ...sight.args }, sight.options);
}

type Cluster = SingleNode | LocalCluster | ComposeCluster | KubernetesCluster;

/** Returns the outputs that users need to access the cluster. */
function accessOf({ tryIt, access, adminToken, caCertificate, backupPassword }: Cluster): Record<string, unknown> {
  return { tryIt, access, adminToken, caCertificate, backupPassword };
}
