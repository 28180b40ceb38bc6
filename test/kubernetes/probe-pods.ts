/** Unrelated pods that try to reach a cluster. */
import type { Kubernetes } from "../support/kubernetes/cluster.ts";
import { podImage } from "../support/kubernetes/containerd.ts";
import { until } from "../support/until.ts";

interface ProbePod {
  status: { phase: string; containerStatuses?: { restartCount: number }[] };
}

/** Retries of a pod that gets no response. The firewall learns of a new pod only after it has started. */
const retries = 2;

const namespace = "default";
const podName = (target: string) => `stranger-${target}`;

/** Returns the names of the URLs that respond to a pod in the `default` namespace, sorted. Each URL gets its own pod. */
export async function findReachable(kubernetes: Kubernetes, urls: Readonly<Record<string, string>>): Promise<string[]> {
  const names = Object.keys(urls).map(podName);
  await kubernetes.apply(
    Object.entries(urls).map(([target, url]) => ({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: podName(target), namespace },
      spec: {
        restartPolicy: "OnFailure",
        containers: [{ name: "get", image: podImage, imagePullPolicy: "Never", args: ["get", url] }],
      },
    })),
  );
  await until("every stranger has an answer or none", 360_000, async () => {
    const text = await kubernetes.kubectl("get", "pods", "--namespace", namespace, "--output", "json", ...names);
    const { items } = JSON.parse(text) as { items: ProbePod[] };
    const ended = items.every(
      ({ status: { phase, containerStatuses = [] } }) =>
        phase === "Succeeded" || (containerStatuses[0]?.restartCount ?? 0) >= retries,
    );
    return ended ? true : undefined;
  });
  const reached: string[] = [];
  for (const target of Object.keys(urls)) {
    const logs = await kubernetes.kubectl("logs", "--namespace", namespace, podName(target));
    // An invalid response (plain HTTP to a TLS port) also shows that the port is reachable.
    if (!/deadline exceeded|timeout|refused|no route/i.test(logs)) reached.push(target);
  }
  await kubernetes.kubectl("delete", "pods", "--namespace", namespace, "--now", ...names);
  return reached.sort();
}
