/**
 * Finds the clusters of a stack in its Pulumi state. The state is used instead of the stack file because it also
 * describes clusters that another program creates with the components.
 */
import { isMap } from "@quorumkit/schema";
import * as z from "zod";
import { kubernetesConnectionSchema } from "@quorumkit/components/internal/resources/host/inputs/kubernetes.ts";
import { sshAccessInputs } from "@quorumkit/components/internal/resources/host/inputs/ssh.ts";
import { memberInput } from "@quorumkit/components/internal/provider/kubernetes/members.ts";
import { secretSignature, signatureKey } from "@quorumkit/components/internal/provider/core/values.ts";

const resource = z.object({
  type: z.string(),
  parent: z.string().optional(),
  /** Set on the old copy of a resource that is being replaced. */
  delete: z.boolean().default(false),
  outputs: z.unknown().optional(),
});

const exportedStack = z.object({ deployment: z.object({ resources: z.array(resource).default([]) }) });

const dockerCluster = z.object({
  cluster: z.string(),
  joinToken: z.string(),
  nodes: z.array(z.object({ id: z.string(), address: z.string(), checksum: z.string() })),
});

const membersType = "quorumkit:cluster:ClusterMembers";

const dockerHost = z.object({ dockerHost: z.string(), stack: z.string() });

const hostsCluster = z.object({
  cluster: z.string(),
  joinToken: z.string(),
  nodes: z.array(z.object({ id: z.string(), address: z.string(), ssh: z.object(sshAccessInputs) })),
});

/** The recorded state that is needed to reach the members on Kubernetes. */
export const kubernetesMembers = z.object({
  cluster: z.string(),
  joinToken: z.string(),
  nodes: z.array(memberInput),
  connection: kubernetesConnectionSchema.default({}),
  namespace: z.string(),
  statefulSet: z.string(),
});

const kubernetesCluster = kubernetesMembers.extend({
  /** Members in other regions. */
  elsewhere: z.array(z.unknown()).nullish(),
});

export type DockerCluster = { platform: "docker" } & z.output<typeof dockerCluster> & z.output<typeof dockerHost>;
export type KubernetesCluster = { platform: "kubernetes" } & z.output<typeof kubernetesCluster>;
export interface HostsCluster extends z.output<typeof hostsCluster> {
  platform: "hosts";
  /** The members that a failed update has yet to remove. */
  leaving: z.output<typeof hostsCluster>["nodes"];
}
export type DeployedCluster = DockerCluster | KubernetesCluster | HostsCluster;

/** @param exported the output of `pulumi stack export --show-secrets` */
export function findClusters(exported: unknown): DeployedCluster[] {
  const resources = exportedStack.parse(exported).deployment.resources.filter((each) => !each.delete);
  return resources.flatMap(({ type, parent, outputs }): DeployedCluster[] => {
    if (type === "quorumkit:kubernetes:MembersBefore") {
      return [{ platform: "kubernetes", ...kubernetesCluster.parse(revealSecrets(outputs)) }];
    }
    // It precedes the members, so it knows a new host even if the update then failed for lack of a quorum.
    if (type === "quorumkit:cluster:LeaderLast" && parent?.includes("quorumkit:hosts:HostCluster::") === true) {
      const cluster = hostsCluster.parse(revealSecrets(outputs));
      const members = resources.find((each) => each.type === membersType && each.parent === parent);
      const { nodes = [] } = hostsCluster.safeParse(revealSecrets(members?.outputs)).data ?? {};
      const leaving = nodes.filter(({ id }) => !cluster.nodes.some((node) => node.id === id));
      return [{ platform: "hosts", ...cluster, leaving }];
    }
    if (type !== membersType) return [];
    // Clusters of local processes have the same resource, but no Docker host.
    const host = resources.find((each) => each.type === "quorumkit:docker:DockerHost" && each.parent === parent);
    if (host === undefined) return [];
    const cluster = dockerCluster.parse(revealSecrets(outputs));
    return [{ platform: "docker", ...cluster, ...dockerHost.parse(revealSecrets(host.outputs)) }];
  });
}

/** @throws unless exactly one cluster matches */
export function selectCluster(clusters: readonly DeployedCluster[], name: string | undefined): DeployedCluster {
  if (clusters.length === 0) {
    throw new Error(
      "the stack has no ComposeCluster, KubernetesCluster or HostCluster. For a single node or a local cluster, run `quorumkit-node recover` on its host.",
    );
  }
  const [match, ...others] = clusters.filter((each) =>
    name === undefined ? !isWitnessOf(each, clusters) : getClusterNames(each).includes(name),
  );
  if (match !== undefined && others.length === 0) return match;
  const choices = clusters.map((each) => getClusterNames(each).at(-1)).join(", ");
  const problem = match === undefined ? `has no cluster ${name ?? ""}` : "has several clusters";
  throw new Error(`the stack ${problem}. Choose one with --cluster: ${choices}`);
}

/** A region's witness runs beside its members, and is selected only by name. */
function isWitnessOf(witness: DeployedCluster, clusters: readonly DeployedCluster[]): boolean {
  if (witness.platform !== "kubernetes") return false;
  return clusters.some(
    (each) =>
      each.platform === "kubernetes" &&
      each.namespace === witness.namespace &&
      `${each.cluster}-witness` === witness.cluster,
  );
}

/** Clusters in different namespaces may have the same name. */
function getClusterNames(cluster: DeployedCluster): string[] {
  return cluster.platform === "kubernetes"
    ? [cluster.cluster, `${cluster.namespace}/${cluster.cluster}`]
    : [cluster.cluster];
}

export function revealSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(revealSecrets);
  if (!isMap(value)) return value;
  if (value[signatureKey] === secretSignature) return revealSecrets(JSON.parse(String(value["plaintext"])));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, revealSecrets(item)]));
}
