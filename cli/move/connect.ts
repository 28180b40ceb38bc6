/** Connects to the API of a stack's cluster in the same ways as `quorumkit doctor`. */
import type { JsonRequest } from "@quorumkit/schema/internal/node-api/transport.ts";
import type { z } from "zod";
import type { Finding } from "../doctor/checks.ts";
import { type Endpoint, isSafeForToken } from "../doctor/deployment/client.ts";
import type { CheckContext } from "../doctor/deployment/context.ts";
import { examineEndpoints } from "../doctor/deployment/endpoints.ts";
import { forwardToMember } from "../doctor/deployment/kubernetes.ts";
import { type DeployedCluster, readStackState } from "../doctor/deployment/state.ts";
import { openProject, openPulumi } from "../preview/setup.ts";

export interface ClusterApi {
  stack: string;
  /** @throws ApiError unless the status is 200 */
  call: <Body>(path: string, schema: z.ZodType<Body>, request?: Pick<JsonRequest, "method" | "body">) => Promise<Body>;
}

interface ClusterLocation {
  directory: string;
  cluster: string | undefined;
}

export async function connect(
  { directory, cluster: name }: ClusterLocation,
  context: CheckContext,
  cleanup: AsyncDisposableStack,
): Promise<ClusterApi> {
  const { stack, client } = context;
  const pulumi = await openPulumi(openProject(directory));
  const { components } = await readStackState(pulumi, stack);
  const clusters = components.filter((component) => component.kind === "cluster");
  // A relative kubeconfig path in the state is relative to the project.
  process.chdir(pulumi.project);
  const endpoint = await findEndpoint(selectCluster(stack, clusters, name), context, cleanup);
  return { stack, call: (path, schema, request) => client.json(endpoint, path, schema, { ...request, slow: true }) };
}

function selectCluster(stack: string, clusters: readonly DeployedCluster[], name: string | undefined): DeployedCluster {
  if (clusters.length === 0) {
    throw new Error(`the stack ${stack} has no deployed cluster. Check its name, and that pulumi up has succeeded.`);
  }
  const [match, ...others] = clusters.filter(({ spec }) => name === undefined || spec.name === name);
  if (match !== undefined && others.length === 0) return match;
  const names = clusters.map(({ spec }) => spec.name).join(", ");
  throw new Error(`choose one cluster of the stack ${stack} with --cluster: ${names}`);
}

async function findEndpoint(
  cluster: DeployedCluster,
  context: CheckContext,
  cleanup: AsyncDisposableStack,
): Promise<Endpoint> {
  const findings: Finding[] = [];
  if (cluster.spec.target.kind === "kubernetes") {
    const forward = await forwardToMember(cluster, context);
    if ("endpoint" in forward) return cleanup.adopt(forward, ({ close }) => close()).endpoint;
    findings.push(forward);
  }
  const checks = examineEndpoints(cluster, context);
  let step = await checks.next();
  for (; step.done !== true; step = await checks.next()) findings.push(step.value);
  if (step.value !== undefined && isSafeForToken(step.value)) return step.value;
  const problems = findings
    .filter(({ state }) => state !== "ok")
    .map(({ found, fix }) => (fix === undefined ? found : `${found}. Fix: ${fix}`));
  throw new Error([`cannot connect to the stack ${context.stack}:`, ...problems].join("\n  "));
}
