/** Discovers a Kubernetes cluster's capabilities, for options that are set to `auto`. */
import * as zlib from "node:zlib";
import * as pulumi from "@pulumi/pulumi";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { anyArg, requirePlain } from "../../plan/args/plain.ts";
import { offlinePreviewPrefix } from "../../plan/kubernetes-names.ts";
import { BootstrapCheck } from "../../resources/host/backup.ts";
import { ClusterIdentity } from "../../resources/host/identity.ts";
import {
  type KubernetesConnection,
  KubernetesPreflight,
  KubernetesWorkloadPreflight,
} from "../../resources/host/kubernetes.ts";
import { connectKubernetes } from "../../provider/kubernetes/connection.ts";
import { discover } from "../../provider/kubernetes/discovery.ts";
import type { Discovered } from "./plan.ts";

/** Timeout for the entire discovery. */
const timeoutMs = 5_000;

/** The discovery result. It uses no types of the client library, because users of the kit do not have them. */
export interface DiscoveredKubernetes extends Discovered {
  /** Version of Kubernetes, for example `1.33.3`. */
  version: string;
}

/**
 * Queries the Kubernetes cluster of a context.
 * @throws pulumi.RunError, which Pulumi prints without a stack trace, if no cluster responds within 5 s. The message names
 * the option and the fix.
 */
export async function discoverKubernetes(connection: KubernetesConnection): Promise<DiscoveredKubernetes> {
  requirePlain("discoverKubernetes", connection, [anyArg]);
  try {
    return await queryCluster(connection);
  } catch (error) {
    throw new pulumi.RunError(getErrorMessage(error));
  }
}

/** Args and options for a `KubernetesCluster`. */
export interface KubernetesDiscovery {
  /** Empty if the Kubernetes cluster was unreachable. */
  args: { discovered?: DiscoveredKubernetes };
  options: pulumi.ComponentResourceOptions;
}

/**
 * Like {@link discoverKubernetes}, but a preview logs a warning and continues if it cannot connect to a cluster: `new
 * KubernetesCluster(name, { ...spec, ...args }, options)`. An update still fails.
 */
export async function discoverOrPreviewOffline(connection: KubernetesConnection): Promise<KubernetesDiscovery> {
  requirePlain("discoverOrPreviewOffline", connection, [anyArg]);
  try {
    return { args: { discovered: await queryCluster(connection) }, options: {} };
  } catch (error) {
    const { message } = error as Error;
    // After a timeout, the Kubernetes provider would hang too, and an update would be slow to report the cause.
    if (!pulumi.runtime.isDryRun() || error instanceof DiscoveryTimeoutError) throw new pulumi.RunError(message);
    const what = "its version, storage classes, operators and running workloads are unknown";
    void pulumi.log.warn(`${offlinePreviewPrefix} ${what}. An update requires access to it: ${message}`);
    return { args: {}, options: { transformations: [skipLiveChecks] } };
  }
}

/** These resources skip their checks while the input that locates the cluster is unknown. */
const connectionInputs: Readonly<Record<string, string>> = {
  [KubernetesPreflight.__pulumiType]: "connection",
  [KubernetesWorkloadPreflight.__pulumiType]: "connection",
  [BootstrapCheck.__pulumiType]: "members",
  [ClusterIdentity.__pulumiType]: "members",
};

const skipLiveChecks: pulumi.ResourceTransformation = ({ type, props, opts }) => {
  const input = connectionInputs[type];
  return input === undefined ? undefined : { props: { ...props, [input]: pulumi.output(pulumi.unknown) }, opts };
};

/** The cluster may exist but does not respond. */
class DiscoveryTimeoutError extends Error {}

async function queryCluster(connection: KubernetesConnection): Promise<DiscoveredKubernetes> {
  requireZstandard();
  const kubernetes = await connectKubernetes(connection);
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    return await discover(kubernetes, timeout);
  } catch (error) {
    if (!timeout.aborted) throw error;
    throw new DiscoveryTimeoutError(
      `target.kubernetes.context: the Kubernetes cluster of the context ${kubernetes.context} did not respond within ${timeoutMs / 1_000} s. ` +
        "Fix: start it, or set target.kubernetes.context to a different context",
      { cause: error },
    );
  }
}

/** The Kubernetes client fails to load without zstd. The rest of a program runs on Node.js 18 or later. */
function requireZstandard(): void {
  if ("createZstdDecompress" in zlib) return;
  throw new Error(
    `discoverKubernetes requires Node.js 24, but this program runs on ${process.versions.node}. Fix: install Node.js 24, or ` +
      "npm install --save-dev node@24 and run npx quorumkit start, which uses it",
  );
}
