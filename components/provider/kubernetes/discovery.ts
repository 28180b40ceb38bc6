/** Discovers a Kubernetes cluster's version, capabilities and objects. */
import * as z from "zod";
import { KubernetesError, type KubernetesRequests } from "./requests.ts";

const versionSchema = z.object({ gitVersion: z.string() });
const resourcesSchema = z.object({ resources: z.array(z.object({ name: z.string() })) });

/** The CRDs that the kit uses if they are installed, named as in `kubectl get crd`. */
const knownDefinitions = {
  operator: [
    { name: "servicemonitors.monitoring.coreos.com", version: "v1" },
    { name: "podmonitors.monitoring.coreos.com", version: "v1" },
    { name: "prometheusrules.monitoring.coreos.com", version: "v1" },
  ],
  certManager: [{ name: "certificates.cert-manager.io", version: "v1" }],
} as const;

/** Queries API discovery, which every user may do. */
export async function discover(kubernetes: KubernetesRequests, signal?: AbortSignal) {
  const all = (definitions: readonly { name: string; version: string }[]) =>
    Promise.all(definitions.map((definition) => isServed(kubernetes, definition, signal)));
  const [version, operator, certManager] = await Promise.all([
    readVersion(kubernetes, signal),
    all(knownDefinitions.operator),
    all(knownDefinitions.certManager),
  ]);
  return { version, operator: operator.every(Boolean), certManager: certManager.every(Boolean) };
}

/** Returns whether the API serves a resource, such as `certificates.cert-manager.io`, in a version. */
export async function isServed(
  { get }: KubernetesRequests,
  { name, version }: { name: string; version: string },
  signal?: AbortSignal,
): Promise<boolean> {
  const [plural = "", ...group] = name.split(".");
  try {
    const found = resourcesSchema.safeParse(await get(`/apis/${group.join(".")}/${version}`, signal));
    return found.success && found.data.resources.some((resource) => resource.name === plural);
  } catch (error) {
    // The metrics API is served by an in-cluster service, which may be down. Any other API that counted as absent
    // would make `auto` options delete its objects.
    if (error instanceof KubernetesError && error.status === 503 && name.endsWith(".metrics.k8s.io")) return false;
    throw error;
  }
}

/** Returns the version without the distribution's suffix, for example `1.33.3`. */
async function readVersion({ get }: KubernetesRequests, signal: AbortSignal | undefined): Promise<string> {
  const found = versionSchema.safeParse(await get("/version", signal));
  if (!found.success) {
    throw new Error(
      "target.kubernetes.context: the context's server is not a Kubernetes API server. Fix: set target.kubernetes.context to a different context, or correct the server address in the kubeconfig",
    );
  }
  const { gitVersion } = found.data;
  return /\d+\.\d+(?:\.\d+)?/.exec(gitVersion)?.[0] ?? gitVersion;
}

const kinds = {
  StorageClass: { apiVersion: "storage.k8s.io/v1", namespaced: false },
  RuntimeClass: { apiVersion: "node.k8s.io/v1", namespaced: false },
  PriorityClass: { apiVersion: "scheduling.k8s.io/v1", namespaced: false },
  IngressClass: { apiVersion: "networking.k8s.io/v1", namespaced: false },
  ClusterIssuer: { apiVersion: "cert-manager.io/v1", namespaced: false },
  Issuer: { apiVersion: "cert-manager.io/v1", namespaced: true },
  Gateway: { apiVersion: "gateway.networking.k8s.io/v1", namespaced: true },
  Namespace: { apiVersion: "v1", namespaced: false },
  ServiceAccount: { apiVersion: "v1", namespaced: true },
  Secret: { apiVersion: "v1", namespaced: true },
  ConfigMap: { apiVersion: "v1", namespaced: true },
} as const;

export interface ObjectLookup {
  kind: keyof typeof kinds;
  name: string;
  /** Default: the cluster's namespace. */
  namespace?: string | undefined;
}

const dataMap = z.record(z.string(), z.unknown()).nullish();
const stringMap = z.record(z.string(), z.string()).default({});
const object = z
  .object({
    metadata: z.object({ name: z.string(), uid: z.string().default(""), labels: stringMap, annotations: stringMap }),
    data: dataMap,
    binaryData: dataMap,
    volumeBindingMode: z.string().optional(),
    provisioner: z.string().optional(),
  })
  .transform(({ metadata, data, binaryData, volumeBindingMode, provisioner }) => ({
    ...metadata,
    /** The keys of its data. */
    keys: Object.keys({ ...data, ...binaryData }),
    /** These two only for a storage class. */
    volumeBindingMode,
    provisioner,
  }));
const list = z.object({ items: z.array(object) });

export type FoundObject = z.output<typeof object>;

/** Returns undefined if the object does not exist. */
export async function findObject(
  { get }: KubernetesRequests,
  lookup: ObjectLookup,
  namespace: string,
): Promise<FoundObject | undefined> {
  return object.safeParse(await get(`${getLookupCollectionPath(lookup, namespace)}/${encodeURIComponent(lookup.name)}`))
    .data;
}

/** Lists the names of existing objects of that kind. Skips Secrets, which many users may not list. */
export async function listNames(
  { names }: KubernetesRequests,
  lookup: ObjectLookup,
  namespace: string,
): Promise<string[] | undefined> {
  if (lookup.kind === "Secret") return undefined;
  return (await names(`${getLookupCollectionPath(lookup, namespace)}?limit=50`)).toSorted();
}

/** Returns the default storage class, if any, and the names of all storage classes. */
export async function findDefaultClass({
  get,
}: KubernetesRequests): Promise<{ storageClass: FoundObject | undefined; names: string[] }> {
  const { items } = list.parse(await get("/apis/storage.k8s.io/v1/storageclasses"));
  const annotation = "storageclass.kubernetes.io/is-default-class";
  return {
    storageClass: items.find(({ annotations }) => annotations[annotation] === "true"),
    names: items.map(({ name }) => name).toSorted(),
  };
}

/** Returns up to two zones that have Kubernetes nodes. Avoids listing all nodes, which may be many. */
export async function findZones({ get }: KubernetesRequests): Promise<string[]> {
  const label = "topology.kubernetes.io/zone";
  const findZone = async (selector: string) => {
    const found = list.parse(await get(`/api/v1/nodes?limit=1&labelSelector=${encodeURIComponent(selector)}`));
    return found.items.flatMap(({ labels }) => labels[label] ?? []);
  };
  const [first] = await findZone(label);
  return first === undefined ? [] : [first, ...(await findZone(`${label},${label}!=${first}`))];
}

/** Identifies a Kubernetes cluster by the UID of kube-system, which is created with it and cannot be deleted. */
export async function findClusterUid(kubernetes: KubernetesRequests): Promise<string | undefined> {
  return (await findObject(kubernetes, { kind: "Namespace", name: "kube-system" }, ""))?.uid;
}

/** A namespaced object that the kit creates for a cluster. */
export interface ManagedObject {
  apiVersion: string;
  kind: string;
  name: string;
}

/** Returns the existing object with that name, regardless of what created it. */
export async function findExistingObject(
  { get }: KubernetesRequests,
  managed: ManagedObject,
  namespace: string,
): Promise<FoundObject | undefined> {
  return object.safeParse(await get(objectPath(managed, namespace))).data;
}

/** The API path of an object. A cluster-scoped one has no namespace. */
export function objectPath({ apiVersion, kind, name }: ManagedObject, namespace: string | undefined): string {
  return `${getCollectionPath(apiVersion, kind, namespace)}/${encodeURIComponent(name)}`;
}

function getLookupCollectionPath({ kind, namespace }: ObjectLookup, defaultNamespace: string): string {
  const { apiVersion, namespaced } = kinds[kind];
  return getCollectionPath(apiVersion, kind, namespaced ? (namespace ?? defaultNamespace) : undefined);
}

function getCollectionPath(apiVersion: string, kind: string, namespace: string | undefined): string {
  const singular = kind.toLowerCase();
  const plural = `${singular.replace(/s$/, "se").replace(/([^aeiou])y$/, "$1ie")}s`;
  const scope = namespace === undefined ? "" : `namespaces/${encodeURIComponent(namespace)}/`;
  return `/${apiVersion.includes("/") ? "apis" : "api"}/${apiVersion}/${scope}${plural}`;
}
