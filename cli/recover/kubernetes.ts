/** Recovery operations on Kubernetes, through the provider's API client. */
import { randomBytes } from "node:crypto";
import { PassThrough } from "node:stream";
import * as z from "zod";
import { selectorLabels } from "@quorumkit/components/internal/plan/kubernetes-names.ts";
import { poll } from "@quorumkit/components/internal/provider/core/requests.ts";
import { connectKubernetes, loadKubeConfig } from "@quorumkit/components/internal/provider/kubernetes/connection.ts";
import { execInPod } from "@quorumkit/components/internal/provider/kubernetes/exec.ts";
import { withForwards } from "@quorumkit/components/internal/provider/kubernetes/members.ts";
import {
  corePath,
  type Pod,
  readPod,
  readLatestWarning,
} from "@quorumkit/components/internal/provider/kubernetes/objects.ts";
import { docsPath } from "../docs.ts";
import { memberConfigOptions, nodeContainer, oneOffPod, type StatefulSet, statefulSetSchema } from "./one-off-pod.ts";
import { type CommandOutput, oneOffLabel, type Platform, type WaitOptions } from "./platform.ts";
import type { KubernetesCluster } from "./stack-state.ts";

const fieldManager = "quorumkit-recover";

const claim = z.object({ spec: z.object({ volumeName: z.string().optional() }) });

export async function kubernetesPlatform(cluster: KubernetesCluster, options: WaitOptions): Promise<Platform> {
  const { namespace, statefulSet, nodes, connection } = cluster;
  const { timeout, signal } = options;
  const api = await connectKubernetes(connection);
  const config = await loadKubeConfig(connection);
  const setPath = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`;
  const podsPath = `/api/v1/namespaces/${namespace}/pods`;
  const getPod = (name: string): Promise<Pod | undefined> => readPod(api, namespace, name, signal);

  const getSet = async (): Promise<StatefulSet> => {
    const found = await api.get(setPath, signal);
    if (found !== undefined) return statefulSetSchema.parse(found);
    throw new Error(`StatefulSet ${namespace}/${statefulSet} does not exist in context ${api.context}.`);
  };

  const scale = async (replicas: number): Promise<void> => {
    await api.patch(`${setPath}?fieldManager=${fieldManager}`, { spec: { replicas } }, signal);
    // While this command owns spec.replicas, Pulumi's server-side apply fails on the next change of `members`.
    const managedFields = (await getSet()).metadata.managedFields.filter(({ manager }) => manager !== fieldManager);
    await api.patch(setPath, { metadata: { managedFields } }, signal);
  };

  /** Returns when the pod is gone or has been replaced. */
  const deletePod = async (name: string): Promise<void> => {
    const uid = (await getPod(name))?.metadata.uid;
    if (uid === undefined) return;
    await api.remove(corePath(namespace, "pods", name), uid, signal);
    const isGone = (pod: Pod | undefined): boolean => pod?.metadata.uid !== uid;
    if ((await poll(() => getPod(name), isGone, timeout, signal)).done) return;
    throw new Error(
      `pod ${namespace}/${name} did not terminate. If its Kubernetes node is down, see ${docsPath("runbooks/NodeDown.md")}`,
    );
  };

  const deletePods = async (labels: Readonly<Record<string, string>>): Promise<void> => {
    const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
    const names = await api.names(`${podsPath}?labelSelector=${encodeURIComponent(selector.join(","))}`, signal);
    await Promise.all(names.map(deletePod));
  };

  const waitUntilRunning = async (name: string, member: string): Promise<void> => {
    const hasLeftPending = (pod: Pod | undefined): boolean => pod?.status.phase !== "Pending";
    const { seen } = await poll(() => getPod(name), hasLeftPending, timeout, signal);
    if (seen?.status.phase === "Running") return;
    const reason =
      (await readLatestWarning(api, namespace, { kind: "Pod", name }, signal)) ?? seen?.status.phase ?? "deleted";
    throw new Error(
      `the one-off pod for ${member} did not start (${reason}). If the volume is permanently lost, delete the PVC ` +
        `data-${member} and the pod ${member}, then run this command again.`,
    );
  };

  const exec = (pod: string, args: readonly string[], output: CommandOutput): Promise<number> =>
    execInPod(config, {
      namespace,
      pod,
      container: nodeContainer,
      signal,
      command: ["quorumkit-node", ...args],
      stdout: new PassThrough({ encoding: "utf8" }).on("data", output.stdout),
      stderr: new PassThrough({ encoding: "utf8" }).on("data", output.stderr),
    });

  // Without this check, a wrong context or expired credentials would look like members that are down.
  await getSet();

  return {
    withNodes: (work) => withForwards(api, namespace, nodes, work),

    async stopAll() {
      await scale(0);
      await deletePods({ [oneOffLabel]: statefulSet });
      const listPods = (): Promise<(Pod | undefined)[]> => Promise.all(nodes.map(({ id }) => getPod(id)));
      const { seen } = await poll(listPods, (pods) => pods.every((pod) => pod === undefined), timeout, signal);
      const remaining = seen.flatMap((pod) => pod?.metadata.name ?? []);
      if (remaining.length === 0) return;
      throw new Error(
        `${remaining.join(", ")} did not terminate. If a Kubernetes node is down, see ${docsPath("runbooks/NodeDown.md")}`,
      );
    },

    async startAll() {
      // Gateways cache the state of the old cluster.
      await deletePods(selectorLabels({ name: statefulSet }, "gateway"));
      await scale(nodes.length);
    },

    restart: deletePod,

    async hasVolume(member) {
      const found = await api.get(corePath(namespace, "persistentvolumeclaims", `data-${member}`), signal);
      return found !== undefined && claim.parse(found).spec.volumeName !== undefined;
    },

    async runOneOff(member, args, output) {
      const set = await getSet();
      const name = `${member}-recover-${randomBytes(3).toString("hex")}`;
      const nodeName = (await getPod(member))?.spec.nodeName;
      try {
        await api.post(podsPath, oneOffPod(set, { name, member, nodeName }), signal);
        await waitUntilRunning(name, member);
        return await exec(name, [...args, ...memberConfigOptions(set, member)], output);
      } finally {
        await api.remove(corePath(namespace, "pods", name), undefined);
      }
    },

    exec,
  };
}
