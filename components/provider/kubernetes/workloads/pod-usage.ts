/** Computes what a pod counts against a ResourceQuota, as Kubernetes does. Pure. */
import { parseQuantity } from "../volumes.ts";
import type { Admission } from "./admission.ts";
import type { Container, PodSpec, WorkloadUpdate } from "./workload.ts";

/** Amounts by the names in a quota: `pods`, `requests.cpu`, `limits.memory`. */
export type Usage = Readonly<Record<string, number>>;

/** The defaults of a namespace's LimitRanges. */
export interface ContainerDefaults {
  requests: Readonly<Record<string, string>>;
  limits: Readonly<Record<string, string>>;
}

/** Maps a quota's aliases to one name. */
export function toUsageName(name: string): string {
  if (/^(?:cpu|memory|ephemeral-storage|hugepages-.+)$/.test(name)) return `requests.${name}`;
  return name.replace(/^count\//, "");
}

export function sumUsage(usages: readonly Usage[]): Usage {
  return combine(usages, (a, b) => a + b);
}

export function getPodUsage({ containers, initContainers, overhead = {} }: PodSpec): Usage {
  const isSidecar = ({ restartPolicy }: Container) => restartPolicy === "Always";
  const getTotal = (running: readonly Container[]) => sumUsage(running.map(({ resources }) => toUsage(resources)));
  // Each init container runs beside the sidecars that precede it.
  const startup = initContainers.map((each, index) =>
    getTotal([...initContainers.slice(0, index).filter(isSidecar), each]),
  );
  const peak = combine([getTotal([...containers, ...initContainers.filter(isSidecar)]), ...startup], Math.max);
  return sumUsage([{ pods: 1 }, peak, toUsage({ requests: overhead, limits: overhead })]);
}

/**
 * Returns the usage of a planned pod. A dry run that exceeds a quota returns no pod. The estimate then has the containers
 * that were injected into a live pod, and the amounts that the rejection names.
 */
export function getPlannedUsage(update: WorkloadUpdate, admission: Admission, defaults: ContainerDefaults): Usage {
  if (admission.kind === "admitted" && admission.spec !== undefined) return getPodUsage(admission.spec);
  const { spec } = update.planned.spec.template;
  const complete = (list: "containers" | "initContainers"): Container[] => {
    const declared = [...spec[list], ...(update.live?.spec.template.spec[list] ?? [])].map(({ name }) => name);
    const injected = update.pods[0]?.spec[list].filter(({ name }) => !declared.includes(name)) ?? [];
    return [...spec[list], ...injected].map((container) => withDefaults(container, defaults));
  };
  const estimate = getPodUsage({
    ...spec,
    containers: complete("containers"),
    initContainers: complete("initContainers"),
  });
  const requested =
    admission.kind === "quota-exceeded" ? /requested: (\S+), used: /.exec(admission.reason)?.[1] : undefined;
  const named = (requested?.split(",") ?? []).map((entry) => {
    const [name = "", quantity = ""] = entry.split("=");
    return [toUsageName(name), parseQuantity(quantity)] as const;
  });
  return { ...estimate, ...Object.fromEntries(named) };
}

/** A missing request defaults to the container's own limit, and only then to the LimitRange. */
function withDefaults(container: Container, defaults: ContainerDefaults): Container {
  const { requests, limits } = container.resources;
  const resources = {
    requests: { ...defaults.requests, ...limits, ...requests },
    limits: { ...defaults.limits, ...limits },
  };
  return { ...container, resources };
}

function toUsage(resources: ContainerDefaults): Usage {
  const entries = (["requests", "limits"] as const).flatMap((kind) =>
    Object.entries(resources[kind]).map(([name, quantity]) => [`${kind}.${name}`, parseQuantity(quantity)] as const),
  );
  return Object.fromEntries(entries);
}

function combine(usages: readonly Usage[], merge: (a: number, b: number) => number): Usage {
  const result: Record<string, number> = {};
  for (const [name, amount] of usages.flatMap((usage) => Object.entries(usage))) {
    result[name] = merge(result[name] ?? 0, amount);
  }
  return result;
}
