/** Returns a cluster to an earlier state, so that the next test file can use it. */
import { createHash } from "node:crypto";
import { until } from "../until.ts";
import type { KubernetesClient } from "./client.ts";

/** A digest of each object, by `NAMESPACE/KIND.GROUP/NAME`. The namespace is empty for a cluster-scoped object. */
export type Snapshot = Record<string, string>;

interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string; uid?: string; labels?: object; annotations?: object };
}

/** Kubernetes changes these all the time, and no test depends on them. */
const volatileResources = new Set(["events", "events.events.k8s.io", "leases.coordination.k8s.io"]);

/** Controllers get their service accounts on first use, and the endpoints of the add-ons follow their readiness. */
const volatileObjects = /^kube-system\/(ServiceAccount|Endpoints|EndpointSlice)\./;

export async function takeSnapshot(kubernetes: KubernetesClient): Promise<Snapshot> {
  // Discovery fails while the metrics API is unavailable, but still lists all other resources.
  const discovery = await kubernetes.tryKubectl(["api-resources", "--verbs=list,delete", "--output=name"]);
  const resources = discovery.stdout.split("\n").filter((name) => name !== "" && !volatileResources.has(name));
  const json = await kubernetes.kubectl("get", resources.join(), "--all-namespaces", "--output=json");
  const entries = (JSON.parse(json) as { items: KubernetesObject[] }).items.map((object) => {
    const { name, namespace = "", uid, labels, annotations } = object.metadata;
    const group = object.apiVersion.replace(/\/?[^/]+$/, "");
    const content = JSON.stringify({ ...object, metadata: { uid, labels, annotations }, status: undefined });
    return [
      `${namespace}/${object.kind}.${group}/${name}`,
      createHash("sha256").update(content).digest("hex"),
    ] as const;
  });
  return Object.fromEntries(entries.filter(([key]) => !volatileObjects.test(key)));
}

/** Lists the objects that were added, changed or removed since the snapshot. */
export async function findDifferences(kubernetes: KubernetesClient, baseline: Snapshot): Promise<string[]> {
  const current = await takeSnapshot(kubernetes);
  return Object.keys({ ...baseline, ...current }).filter((key) => baseline[key] !== current[key]);
}

/** Deletes everything that was added since the snapshot. Throws if an object of the snapshot was changed or removed. */
export async function resetCluster(kubernetes: KubernetesClient, baseline: Snapshot): Promise<void> {
  // They could forbid the other deletions.
  await kubernetes.kubectl("delete", "validatingadmissionpolicybindings", "--all");
  const changed = await until("the objects of the test are deleted", 180_000, async () => {
    const differences = await findDifferences(kubernetes, baseline);
    const added = differences.filter((key) => !(key in baseline));
    if (added.length === 0) return differences;
    await deleteObjects(kubernetes, added);
    throw new Error(`these remain: ${added.join(", ")}`);
  });
  if (changed.length > 0) throw new Error(`the test changed ${changed.join(", ")}, so it must use startKubernetes`);
}

async function deleteObjects(kubernetes: KubernetesClient, keys: readonly string[]): Promise<void> {
  for (const [namespace, group] of Map.groupBy(keys, (key) => key.slice(0, key.indexOf("/")))) {
    const names = group.map((key) => key.slice(namespace.length + 1));
    // Members would drain for minutes, and no client is left.
    const options = ["--grace-period=1", "--wait=false", "--ignore-not-found"];
    await kubernetes.kubectl("delete", `--namespace=${namespace}`, ...options, ...names);
  }
}
