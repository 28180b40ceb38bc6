/**
 * The members' ConfigMaps and Secrets have a checksum in their names. An outdated one must be kept while a pod references
 * it: the pod's containers may restart at any time, including during a stalled rollout.
 */
import { instanceLabel } from "../../plan/kubernetes-names.ts";
import type { Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import type { KubernetesClient } from "./connection.ts";
import { corePath, readStatefulSet } from "./objects.ts";
import type { KubernetesRequests } from "./requests.ts";

const kinds = ["configmaps", "secrets"] as const;

/** Deletes the cluster's files that no pod references. `all` includes cert-manager's Secret, which nothing else deletes. */
export async function deleteOldFiles(
  kubernetes: KubernetesRequests,
  { namespace, cluster, all = false }: { namespace: string; cluster: string; all?: boolean },
  signal: AbortSignal,
): Promise<void> {
  const selector = encodeURIComponent(`${instanceLabel}=${cluster}`);
  const path = (kind: string) => `${corePath(namespace, kind)}?labelSelector=${selector}`;
  // Volumes reference them in several ways, so search the JSON; a name with a checksum is unambiguous.
  const pods = all ? "" : JSON.stringify(await kubernetes.get(path("pods"), signal));
  const pattern = new RegExp(`^${cluster}-(?:(?:config|secret)-[0-9a-f]{10}${all ? "|certificate" : ""})$`);
  for (const kind of kinds) {
    for (const name of await kubernetes.names(path(kind), signal)) {
      if (!pattern.test(name) || pods.includes(JSON.stringify(name))) continue;
      await kubernetes.remove(corePath(namespace, kind, name), undefined, signal);
    }
  }
}

/** A deleted StatefulSet remains until its pods have stopped. Pods on a lost Kubernetes node may never stop. */
export async function waitForStatefulSetDeletion(
  kubernetes: KubernetesClient,
  { namespace, statefulSet }: { namespace: string; statefulSet: string },
  { log, signal }: Pick<Context, "log" | "signal">,
): Promise<void> {
  const readCurrent = () => readStatefulSet(kubernetes, namespace, statefulSet, signal);
  const found = await readCurrent();
  if (found?.metadata.deletionTimestamp === undefined) return;
  const seconds = found.spec.template.spec.terminationGracePeriodSeconds + 30;
  const { done } = await poll(
    readCurrent,
    (now) => now?.metadata.deletionTimestamp === undefined,
    seconds * 1_000,
    signal,
  );
  if (!done) {
    await log(
      "warning",
      `pods of StatefulSet ${statefulSet} are still running after ${seconds} s; continuing without waiting for them`,
    );
  }
}
