/** The members' volumes. A StatefulSet's claim template is immutable, so existing claims are updated individually. */
import { z } from "zod";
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
  wanted: Volume;
  /** The currently requested size. */
  size: string;
  /** The actual capacity; undefined until the claim is bound. */
  capacity: string | undefined;
  storageClass: string | undefined;
  /** The conditions that Kubernetes reports about its expansion. */
  said: string;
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
  const names = volumes.flatMap((wanted) =>
    nodes.map(({ id }) => ({ wanted, member: id, name: `${wanted.name}-${id}` })),
  );
  const claims = await Promise.all(
    names.map(async ({ name, member, wanted }): Promise<Claim[]> => {
      const path = corePath(namespace, "persistentvolumeclaims", name);
      const found = await get(path, signal);
      if (found === undefined) return [];
      const { spec, status } = claimSchema.parse(found);
      const said = status.conditions.map(({ type, message }) => (message === "" ? type : message)).join("; ");
      const { storageClassName: storageClass, resources } = spec;
      const sizes = { size: resources.requests.storage, capacity: status.capacity.storage };
      return [{ name, member, path, wanted, ...sizes, storageClass, said }];
    }),
  );
  return claims.flat();
}

const needsExpansion = ({ size, wanted }: Claim) => parseQuantity(wanted.size) > parseQuantity(size);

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
      ({ wanted, storageClass = "" }) =>
        `target.kubernetes.storage_class: the members' PVCs use storage class ${storageClass}, which cannot change to ${wanted.storageClass ?? ""}. ` +
        `Fix: set it back to ${storageClass}`,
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
        ({ wanted, size }) =>
          `${wanted.option}: PVCs of storage class ${storageClass} cannot be expanded from ${size} to ${wanted.size} (allowVolumeExpansion is off). ` +
          `Fix: set it back to ${size}, or enable allowVolumeExpansion in the storage class if its driver supports expansion`,
      ),
    );
  }
  return [...new Set(reasons)].map((reason) => ({ property: "volumes", reason }));
}

function hasDifferentClass({ wanted, storageClass }: Claim): boolean {
  return wanted.storageClass !== undefined && wanted.storageClass !== storageClass;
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
    .map(({ name, size, wanted }) => `expands PVC ${name} from ${size} to ${wanted.size}`);
}

/** Expands the claims that are smaller than planned. Returns a line for each volume that has not reached its size yet. */
export async function expandVolumes(
  kubernetes: KubernetesRequests,
  memberVolumes: MemberVolumes,
  signal: AbortSignal,
): Promise<string[]> {
  const claims = await findClaims(kubernetes, memberVolumes, signal);
  for (const { path, wanted } of claims.filter(needsExpansion)) {
    await kubernetes.patch(path, { spec: { resources: { requests: { storage: wanted.size } } } }, signal);
  }
  return claims
    .filter(({ capacity, wanted }) => capacity !== undefined && parseQuantity(capacity) < parseQuantity(wanted.size))
    .map(
      ({ name, capacity = "", wanted, said }) =>
        `PVC ${name} is being expanded from ${capacity} to ${wanted.size}${said === "" ? "" : `: ${said}`}`,
    );
}

const unitBytes: Readonly<Record<string, number>> = Object.fromEntries(
  ["k", "M", "G", "T", "P", "E"].flatMap((unit, index) => [
    [unit, 1_000 ** (index + 1)],
    [`${unit.toUpperCase()}i`, 1_024 ** (index + 1)],
  ]),
);

/** Converts a Kubernetes quantity to bytes. */
export function parseQuantity(quantity: string): number {
  const [, amount = "", unit = ""] = /^([\d.]+(?:e\d+)?)(\w*)$/.exec(quantity) ?? [];
  return Number(amount) * (unit === "" ? 1 : (unitBytes[unit] ?? Number.NaN));
}
