/** Finds what a stack has deployed in its Pulumi state, which also describes the clusters that a program defines in code. */
import { type ClusterSpec, defaultsOf, layer } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import * as z from "zod";
import type { Pulumi } from "../../preview/engine/pulumi.ts";
import { findSecrets } from "../../preview/engine/state.ts";
import { kubernetesMembers, revealSecrets } from "../../recover/stack-state.ts";

const exportTimeout = 120_000;

const targetKinds: Readonly<Record<string, ClusterSpec["target"]["kind"]>> = {
  "quorumkit:single-node:SingleNode": "single-node",
  "quorumkit:local-cluster:LocalCluster": "local-cluster",
  "quorumkit:compose:ComposeCluster": "compose",
  "quorumkit:kubernetes:KubernetesCluster": "kubernetes",
  "quorumkit:hosts:HostCluster": "hosts",
};

const properties = z.record(z.string(), z.unknown()).default({});

const resourceSchema = z.object({
  urn: z.string(),
  type: z.string(),
  parent: z.string().optional(),
  /** Set on the old copy of a resource that is being replaced. */
  delete: z.boolean().default(false),
  inputs: properties,
  outputs: properties,
});

type Resource = z.output<typeof resourceSchema>;

const exportSchema = z.object({ deployment: z.object({ resources: z.array(resourceSchema).nullish() }).nullish() });

const clusterOutputs = z.object({
  address: z.string(),
  clusterAddress: z.string().optional(),
  namespace: z.string().optional(),
  adminToken: z.string().nullish(),
  caCertificate: z.string().nullish(),
  nodeId: z.string().optional(),
  nodeIds: z.array(z.string()).optional(),
});

const statefulSetSchema = kubernetesMembers.extend({ statefulSetUid: z.string() });

export type DeployedStatefulSet = z.output<typeof statefulSetSchema>;

const recordsSchema = z.object({
  host: z.string(),
  mode: z.enum(["standby", "stretched"]),
  regions: z.array(z.object({ name: z.string(), endpoint: z.string() })).min(1),
  nameServers: z.array(z.string()).default([]),
});

export interface DeployedCluster {
  kind: "cluster";
  /** The component's name. */
  name: string;
  spec: ClusterSpec;
  /** The URL of the load balancer or of a node. Undefined if it can be reached only inside Kubernetes. */
  address: string | undefined;
  adminToken: string | undefined;
  /** Undefined if the kit does not issue the certificate that clients see. */
  caCertificate: string | undefined;
  nodeIds: readonly string[];
  /** On Kubernetes, the members and the region's witness. */
  members: DeployedStatefulSet | undefined;
  witness: DeployedStatefulSet | undefined;
}

/** The DNS records that all regions share. */
export type DeployedRecords = { kind: "records"; name: string } & z.output<typeof recordsSchema>;

/** A component whose state lacks the args or the outputs that the checks need. */
interface IncompleteComponent {
  kind: "incomplete";
  name: string;
  missing: "args" | "outputs";
}

export interface StackState {
  /** False if the stack does not exist or has no resources. */
  deployed: boolean;
  components: (DeployedCluster | DeployedRecords | IncompleteComponent)[];
  /** In plain text, for masking. */
  secrets: string[];
}

/** @throws with Pulumi's error message if the state cannot be read */
export async function readStackState({ cli, env, project }: Pulumi, stack: string): Promise<StackState> {
  const args = ["stack", "export", `--stack=${stack}`, "--show-secrets", "--non-interactive"];
  const { code, stdout, stderr } = await capture(cli, args, { cwd: project, env, timeout: exportTimeout });
  if (code === 0) return parseStackState(parseJson(stdout));
  if (stderr.includes("no stack named")) return parseStackState({});
  throw new Error(stderr.trim().replace(/^error: /, ""));
}

/** @param exported the output of `pulumi stack export --show-secrets` */
export function parseStackState(exported: unknown): StackState {
  const { deployment } = exportSchema.parse(revealSecrets(exported));
  const resources = (deployment?.resources ?? []).filter((each) => !each.delete);
  return {
    deployed: resources.some(({ type }) => !type.startsWith("pulumi:")),
    components: resources.flatMap((resource) => parseComponent(resource, resources) ?? []),
    secrets: findSecrets(exported),
  };
}

function parseComponent(
  { urn, type, inputs, outputs }: Resource,
  resources: readonly Resource[],
): StackState["components"][number] | undefined {
  const name = urn.split("::").slice(3).join("::");
  if (type === "quorumkit:aws:RegionRecords") {
    const records = recordsSchema.safeParse({ ...inputs, ...outputs }).data;
    return records === undefined
      ? { kind: "incomplete", name, missing: "args" }
      : { ...records, kind: "records", name };
  }
  const kind = targetKinds[type];
  if (kind === undefined) return undefined;
  const published = clusterOutputs.safeParse(outputs).data;
  if (published === undefined) return { kind: "incomplete", name, missing: "outputs" };
  const { address, clusterAddress, namespace, adminToken, caCertificate, nodeId, nodeIds } = published;
  const args = Object.entries(inputs).filter(([key]) => !["overrides", "runtime", "discovered"].includes(key));
  const target = { kind, ...(namespace === undefined ? {} : { kubernetes: { namespace } }) };
  // The rules are skipped, because a deployed cluster must be checked even if this release would reject its spec.
  const spec = defaultsOf(layer(Object.fromEntries(args), { target }))?.spec;
  if (spec === undefined) return { kind: "incomplete", name, missing: "args" };
  const statefulSets = resources
    .filter((child) => child.parent === urn && child.type === "quorumkit:kubernetes:MembersReady")
    .flatMap((child) => statefulSetSchema.safeParse(child.outputs).data ?? []);
  return {
    kind: "cluster",
    name,
    spec,
    address: address === clusterAddress ? undefined : address,
    adminToken: adminToken ?? spec.security.adminToken,
    caCertificate: caCertificate ?? undefined,
    nodeIds: nodeIds ?? (nodeId === undefined ? [] : [nodeId]),
    members: statefulSets.find(({ cluster }) => cluster !== `${spec.name}-witness`),
    witness: statefulSets.find(({ cluster }) => cluster === `${spec.name}-witness`),
  };
}
