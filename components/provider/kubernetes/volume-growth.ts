/** Decides whether the members' data volumes grow (`autoscaling.vertical.storage`). volumes.ts expands them. */
import { send } from "@quorumkit/schema/internal/node-api/transport.ts";
import * as z from "zod";
import { kubernetesVolumeGrowthSchema } from "../../resources/host/inputs/kubernetes.ts";
import type { Context } from "../core/handler.ts";
import { nodeRequestOptions } from "../core/requests.ts";
import type { KubernetesClient } from "./connection.ts";
import type { WithNodes } from "./members.ts";
import { checkVolumes, type Claim, findClaims, type MemberVolumes, parseQuantity } from "./volumes.ts";

type Growth = z.output<typeof kubernetesVolumeGrowthSchema>;

export interface GrowingVolumes extends MemberVolumes {
  growth?: Growth | undefined;
  /** The size to which the volume has grown, if any. */
  grownSize?: string | undefined;
}

/** Raises the planned size of the growing volume to `grownSize`. */
export function withGrownSize({ namespace, nodes, volumes, growth, grownSize }: GrowingVolumes): MemberVolumes {
  const grow = (volume: MemberVolumes["volumes"][number]) =>
    volume.name === growth?.volume && grownSize !== undefined && parseQuantity(grownSize) > parseQuantity(volume.size)
      ? { ...volume, size: grownSize }
      : volume;
  return { namespace, nodes, volumes: volumes.map(grow) };
}

interface GrowthDeps extends Pick<Context, "log" | "signal"> {
  kubernetes: KubernetesClient;
  withNodes: WithNodes;
}

const option = "autoscaling.vertical.storage";

/** Returns the new size if a member's disk usage exceeds the threshold. Logs a warning if something prevents the growth. */
export async function planGrowth(deps: GrowthDeps, inputs: GrowingVolumes): Promise<string | undefined> {
  const { kubernetes, log, signal } = deps;
  const { growth } = inputs;
  if (growth === undefined) return undefined;
  const planned = withGrownSize(inputs);
  const volumes = planned.volumes.filter(({ name }) => name === growth.volume);
  const claims = await findClaims(kubernetes, { ...planned, volumes }, signal);
  const steps: GrowthStep[] = [];
  for (const claim of claims.filter(isSettled)) {
    try {
      const step = planStep(growth, claim, await readDisk(deps, inputs.namespace, claim.member, growth));
      if (step !== undefined) steps.push(step);
    } catch (error) {
      signal.throwIfAborted();
      await log("warning", `${option} is not applied to PVC ${claim.name}: ${(error as Error).message}`);
    }
  }
  // Members store the same data, so all of them get the largest size.
  const [step] = steps.sort((a, b) => parseQuantity(b.size) - parseQuantity(a.size));
  if (step === undefined) return undefined;
  const grown = withGrownSize({ ...inputs, volumes, grownSize: step.size });
  if ((await checkVolumes(kubernetes, grown, signal)).length > 0) {
    const fix = "enable allowVolumeExpansion in the storage class if its driver supports expansion";
    await log("warning", `${step.reason}, but its storage class does not allow expansion. Fix: ${fix}`);
    return undefined;
  }
  await log("info", `${step.reason}, so the members' volumes grow to ${step.size}`);
  return step.size;
}

/** During an expansion, the usage still refers to the old size and would cause a second one. */
function isSettled({ capacity, size, planned }: Claim): boolean {
  return (
    capacity !== undefined && parseQuantity(capacity) >= Math.max(parseQuantity(size), parseQuantity(planned.size))
  );
}

/** In bytes. */
interface Disk {
  free: number;
  total: number;
}

interface GrowthStep {
  size: string;
  reason: string;
}

const gibibyte = 2 ** 30;

/** A file system is slightly smaller than its volume. Outside this range it is shared with others, or was not resized. */
const fileSystemShare = { min: 0.85, max: 1.05 };

/** Throws if the volume is too full but growing it is impossible or would not help. */
function planStep(growth: Growth, { name, capacity = "" }: Claim, { free, total }: Disk): GrowthStep | undefined {
  const usage = (100 * (total - free)) / total;
  if (usage <= growth.threshold) return undefined;
  const full = `${Math.round(usage)}% full`;
  const bytes = parseQuantity(capacity);
  if (total < bytes * fileSystemShare.min || total > bytes * fileSystemShare.max) {
    const actual = `${(total / gibibyte).toFixed(1)}Gi`;
    throw new Error(`its file system is ${full} but has ${actual} instead of ${capacity}, so expansion would not help`);
  }
  if (bytes >= parseQuantity(growth.max)) {
    throw new Error(`it is ${full} but has reached the maximum of ${growth.max}. Fix: raise ${option}.max`);
  }
  const scaled = Math.ceil(Math.max(bytes * growth.factor, parseQuantity(growth.min)) / gibibyte);
  return {
    size: scaled * gibibyte > parseQuantity(growth.max) ? growth.max : `${scaled}Gi`,
    reason: `PVC ${name} is ${full} (${option}.growth_threshold is ${growth.threshold})`,
  };
}

const timeoutMs = 10_000;

/** Reads the gauges that the alert VolumeExpansionAdvised uses. Their endpoint needs no credential on any cluster. */
async function readDisk(
  { kubernetes, withNodes, signal }: GrowthDeps,
  namespace: string,
  id: string,
  { metrics }: Growth,
): Promise<Disk> {
  const unreadable = (reason: string) => new Error(`the disk usage of ${id} cannot be read (${reason})`);
  if (metrics === undefined) throw unreadable("monitoring.enabled is false");
  const member = { id, port: metrics.port, secure: metrics.secure, checksum: "" };
  const options = { ...nodeRequestOptions, signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) };
  const { status, text } = await withNodes(kubernetes, namespace, [member], ([node]) =>
    send(`${node?.address ?? ""}/metrics`, options),
  ).catch((error: unknown) => {
    throw unreadable((error as Error).message);
  });
  const gauge = (name: string) => Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, "m").exec(text)?.[1]);
  const disk = { free: gauge(metrics.free), total: gauge(metrics.total) };
  if (disk.free >= 0 && disk.total > 0) return disk;
  throw unreadable(status === 200 ? "its metrics do not include it" : `status ${status}`);
}
