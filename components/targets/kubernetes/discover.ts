/** What a Kubernetes cluster has, for options whose value is `auto`. */
import * as zlib from "node:zlib";
import * as pulumi from "@pulumi/pulumi";
import { anyArg, requirePlain } from "../../plan/args/plain.ts";
import { unseenMark } from "../../plan/kubernetes-names.ts";
import { type KubernetesConnection, KubernetesPreflight } from "../../resources/host/kubernetes.ts";
import { connectKubernetes } from "../../provider/kubernetes/connection.ts";
import { discover } from "../../provider/kubernetes/discovery.ts";
import type { Discovered } from "./plan.ts";

/** How long all of it may take, in milliseconds. */
const limit = 5_000;

/** What was found out. Its type names nothing of the library that asks: users of the kit don't have that library's types. */
export interface DiscoveredKubernetes extends Discovered {
  /** Version of Kubernetes, as `1.33.3`. */
  version: string;
}

/**
 * Asks the Kubernetes cluster of a context.
 * @throws pulumi.RunError, which Pulumi shows without a stack, where none answers within 5 s; the message names the option,
 *   and the fix
 */
export async function discoverKubernetes(connection: KubernetesConnection): Promise<DiscoveredKubernetes> {
  requirePlain("discoverKubernetes", connection, [anyArg]);
  try {
    return await ask(connection);
  } catch (error) {
    throw new pulumi.RunError(error instanceof Error ? error.message : String(error));
  }
}

/** What a `KubernetesCluster` is made with. */
export interface KubernetesSight {
  /** Empty where nothing could be asked. */
  args: { discovered?: DiscoveredKubernetes };
  options: pulumi.ComponentResourceOptions;
}

/**
 * As {@link discoverKubernetes}, but a preview goes on where there is no way to a cluster, and says so in one line:
 * `new KubernetesCluster(name, { ...spec, ...args }, options)`. An update fails there as ever.
 */
export async function discoverOrPreviewUnseen(connection: KubernetesConnection): Promise<KubernetesSight> {
  requirePlain("discoverOrPreviewUnseen", connection, [anyArg]);
  try {
    return { args: { discovered: await ask(connection) }, options: {} };
  } catch (error) {
    const { message } = error as Error;
    // The provider of Kubernetes would wait for a silent one, too, and an update would be late in naming the cause.
    if (!pulumi.runtime.isDryRun() || error instanceof SilenceError) throw new pulumi.RunError(message);
    const what = "its version, storage classes, operators and what runs there";
    void pulumi.log.warn(`${unseenMark} ${what}. An update needs it: ${message}`);
    return { args: {}, options: { transformations: [askNothing] } };
  }
}

/** The preflight asks nothing while it doesn't know the way. */
const askNothing: pulumi.ResourceTransformation = ({ type, props, opts }) =>
  type === KubernetesPreflight.__pulumiType
    ? { props: { ...props, connection: pulumi.output(pulumi.unknown) }, opts }
    : undefined;

/** A cluster that may be there, and doesn't answer. */
class SilenceError extends Error {}

async function ask(connection: KubernetesConnection): Promise<DiscoveredKubernetes> {
  requireZstandard();
  const kubernetes = await connectKubernetes(connection);
  const timeout = AbortSignal.timeout(limit);
  try {
    return await discover(kubernetes, timeout);
  } catch (error) {
    if (!timeout.aborted) throw error;
    throw new SilenceError(
      `target.kubernetes.context: the Kubernetes cluster of the context ${kubernetes.context} did not answer within ${limit / 1_000} s. ` +
        "Fix: start it, or set target.kubernetes.context to another",
      { cause: error },
    );
  }
}

/** The client of Kubernetes doesn't load without it. Other parts of a program run on any Node.js from 18 on. */
function requireZstandard(): void {
  if ("createZstdDecompress" in zlib) return;
  throw new Error(
    `discoverKubernetes needs Node.js 24, and this program runs on ${process.versions.node}. Fix: install Node.js 24, or ` +
      "npm install --save-dev node@24 and run npx quorumkit start, which uses it",
  );
}
