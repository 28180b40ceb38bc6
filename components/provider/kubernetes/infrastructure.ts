/** Finds out what a Kubernetes cluster runs on: its nodes, and the cloud that they belong to. */
import * as z from "zod";
import { type KubernetesRequests, unlessForbidden } from "./requests.ts";

const nodeList = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string() }),
      spec: z
        .object({
          providerID: z.string().default(""),
          taints: z.array(z.object({ effect: z.string() })).default([]),
        })
        .prefault({}),
      status: z
        .object({ images: z.array(z.object({ names: z.array(z.string()).nullish() })).default([]) })
        .prefault({}),
    }),
  ),
});

export interface KubernetesNode {
  name: string;
  providerId: string;
  /** Whether a taint keeps ordinary pods away. */
  tainted: boolean;
  /** The names of its 50 largest images, without the `docker.io/` prefix. */
  images: string[];
}

/** Lists up to `limit` nodes that have the labels. Returns undefined if RBAC denies it. */
export async function listNodes(
  { get }: KubernetesRequests,
  labels: Readonly<Record<string, string>> = {},
  limit = 50,
): Promise<KubernetesNode[] | undefined> {
  const path = `/api/v1/nodes?limit=${limit}&labelSelector=${encodeURIComponent(formatSelector(labels))}`;
  const found = await unlessForbidden(async () => nodeList.parse((await get(path)) ?? { items: [] }));
  return found?.items.map(({ metadata, spec, status }) => ({
    name: metadata.name,
    providerId: spec.providerID,
    tainted: spec.taints.some(({ effect }) => effect !== "PreferNoSchedule"),
    images: status.images.flatMap(({ names }) => names ?? []).map((name) => name.replace(/^docker\.io\//, "")),
  }));
}

export function formatSelector(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
}

/** Local clusters set a provider ID too (`kind://`, `k3s://`), so only known schemes count. */
const clouds: readonly { name: string; providerId: RegExp; version?: RegExp }[] = [
  { name: "AWS", providerId: /^aws:/, version: /-eks-/ },
  { name: "Google Cloud", providerId: /^gce:/, version: /-gke\./ },
  { name: "Azure", providerId: /^azure:/ },
  { name: "DigitalOcean", providerId: /^digitalocean:/ },
  { name: "Hetzner Cloud", providerId: /^hcloud:/ },
  { name: "Linode", providerId: /^linode:/ },
];

/** Returns the name of the cloud, or undefined if there is no evidence of one. */
export async function findCloud(kubernetes: KubernetesRequests): Promise<string | undefined> {
  const nodes = (await listNodes(kubernetes, {}, 5)) ?? [];
  if (nodes.length > 0) {
    return clouds.find(({ providerId }) => nodes.some((node) => providerId.test(node.providerId)))?.name;
  }
  // EKS Auto Mode has no nodes until a pod needs one, and a user may not be allowed to list them.
  const found = z.object({ gitVersion: z.string() }).safeParse(await kubernetes.get("/version"));
  return clouds.find(({ version }) => version?.test(found.data?.gitVersion ?? ""))?.name;
}
