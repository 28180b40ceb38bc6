/** The members' volumes. A StatefulSet's claim template is immutable, so existing claims are updated individually. */
import * as z from "zod";
import { kubernetesVolumeSchema } from "../../resources/host/inputs/kubernetes.ts";
import type { CheckFailure, Context } from "../core/handler.ts";
import { corePath } from "./objects.ts";
import { isForbidden, type KubernetesRequests } from "./requests.ts";

type Volume = z.output<typeof kubernetesVolumeSchema>;

const claimSchema = z.object({
  spec: z.object({
    storageClassName: z.string().optional(),
    resources: z.object({ requests: z.object({ storage: z.string() }) }),
  }),
  status: z
    .object({
      capacity: z.object({ storage: z.string() }).partial().default({}),
      conditions: z.array(z.object({ type: z.string(), message: z.string().default("") })).default([]),
    })
    .prefault({}),
});

const storageClassSchema = z.object({ allowVolumeExpansion: z.boolean().default(false) });

export interface Claim {
  name: string;
  /** The ID of its member. */
  member: string;
  path: string;
  planned: Volume;
  /** The currently requested size. */
  size: string;
  /** The actual capacity; undefined until the claim is bound. */
  capacity: string | undefined;
  storageClass: string | undefined;
  /** The conditions that Kubernetes reports about its expansion. */
  conditions: string;
}

export interface MemberVolumes {
  namespace: string;
  nodes: readonly { id: string }[];
  volumes: readonly Volume[];
}

export async function findClaims(
  { get }: KubernetesRequests,
  { namespace, nodes, volumes }: MemberVolumes,
  signal: AbortSignal,
) {
  const names = volumes.flatMap((planned) =>
    nodes.map(({ id }) => ({ wanted: planned, member: id, name: `${planned.name}-${id}` })),
  );
  const claims = await Promise.all(
    names.map(async ({ name, member, wanted: planned }): Promise<Claim[]> => {
      const path = corePath(namespace, "persistentvolumeclaims", name);
      const found = await get(path, signal);
      if (found === undefined) return [];
      const { spec, status } = claimSchema.parse(found);
      const conditions = status.conditions.map(({ type, message }) => (message === "" ? type : message)).join("; ");
      const { storageClassName: storageClass, resources } = spec;
      const sizes = { size: resources.requests.storage, capacity: status.capacity.storage };
      return [{ name, member, path, planned, ...sizes, storageClass, conditions }];
    }),
  );
  return claims.flat();
}

const needsExpansion = ({ size, planned }: Claim) => parseQuantity(planned.size) > parseQuantity(size);

/**
 * Finds changes that existing claims do not support.
 * @param log if given, a storage class that the user may not read is only a warning: Kubernetes checks the expansion too
 */
export async function checkVolumes(
  kubernetes: KubernetesRequests,
  memberVolumes: MemberVolumes,
  signal: AbortSignal,
  log?: Context["log"],
): Promise<CheckFailure[]> {
  const claims = await findClaims(kubernetes, memberVolumes, signal);
  const reasons = claims
    .filter(hasDifferentClass)
    .map(
      ({ planned, storageClass = "" }) =>
        `target.kubernetes.storage_class: the members' PVCs use storage class ${storageClass}, which cannot change to ${planned.storageClass ?? ""}. ` +
        `Fix: set it back to ${storageClass}, or move the data to a new stack (docs/move.md)`,
    );
  const expanding = Map.groupBy(
    claims.filter((claim) => !hasDifferentClass(claim) && needsExpansion(claim)),
    ({ storageClass = "" }) => storageClass,
  );
  for (const [storageClass, classClaims] of expanding) {
    try {
      const found = await kubernetes.get(`/apis/storage.k8s.io/v1/storageclasses/${encodeURIComponent(storageClass)}`);
      if (found !== undefined && storageClassSchema.parse(found).allowVolumeExpansion) continue;
    } catch (error) {
      if (log === undefined || !isForbidden(error)) throw error;
      await log("warning", `this user may not check whether storage class ${storageClass} allows expansion`);
      continue;
    }
    reasons.push(
      ...classClaims.map(
        ({ planned, size }) =>
          `${planned.option}: PVCs of storage class ${storageClass} cannot be expanded from ${size} to ${planned.size} (allowVolumeExpansion is off). ` +
          `Fix: set it back to ${size}, or enable allowVolumeExpansion in the storage class if its driver supports expansion`,
      ),
    );
  }
  return [...new Set(reasons)].map((reason) => ({ property: "volumes", reason }));
}

function hasDifferentClass({ planned, storageClass }: Claim): boolean {
  return planned.storageClass !== undefined && planned.storageClass !== storageClass;
}

/** Returns a preview line for each volume that will be expanded. */
export async function describeVolumes(
  kubernetes: KubernetesRequests,
  memberVolumes: MemberVolumes,
  signal: AbortSignal,
): Promise<string[]> {
  const claims = await findClaims(kubernetes, memberVolumes, signal);
  return claims
    .filter(needsExpansion)
    .map(({ name, size, planned }) => `expands PVC ${name} from ${size} to ${planned.size}`);
}

/** Expands the claims that are smaller than planned. Returns a line for each volume that has not reached its size yet. */
export async function expandVolumes(
  kubernetes: KubernetesRequests,
  memberVolumes: MemberVolumes,
  signal: AbortSignal,
): Promise<string[]> {
  const claims = await findClaims(kubernetes, memberVolumes, signal);
  for (const { path, planned } of claims.filter(needsExpansion)) {
    await kubernetes.patch(path, { spec: { resources: { requests: { storage: planned.size } } } }, signal);
  }
  return claims
    .filter(({ capacity, planned }) => capacity !== undefined && parseQuantity(capacity) < parseQuantity(planned.size))
    .map(
      ({ name, capacity = "", planned, conditions }) =>
        `PVC ${name} is being expanded from ${capacity} to ${planned.size}${conditions === "" ? "" : `: ${conditions}`}`,
    );
}

const unitBytes: Readonly<Record<string, number>> = Object.fromEntries(
  ["k", "M", "G", "T", "P", "E"].flatMap((unit, index) => [
    [unit, 1_000 ** (index + 1)],
    [`${unit.toUpperCase()}i`, 1_024 ** (index + 1)],
  ]),
);

/** Converts a Kubernetes quantity to bytes or CPUs. */
export function parseQuantity(quantity: string): number {
  const [, amount, unit = ""] = /^([\d.]+(?:e\d+)?)(\w*)$/.exec(quantity) ?? [];
  if (unit === "m") return Number(amount) / 1_000;
  return Number(amount) * (unit === "" ? 1 : (unitBytes[unit] ?? Number.NaN));
}
