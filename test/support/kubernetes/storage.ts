/**
 * Provisions volumes of the storage class `standard` as folders on the real host, which all workers can reach. Like cloud
 * volumes, they belong to root until Kubernetes applies a pod's fsGroup.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  CoreV1Api,
  PatchStrategy,
  setHeaderOptions,
  type KubeConfig,
  type V1PersistentVolume,
  type V1PersistentVolumeClaim,
} from "@kubernetes/client-node";
import { provisionerName } from "./add-ons.ts";
import { watchObjects } from "./watch.ts";

/** It also stands in for the EBS driver of EKS Auto Mode. */
const servedProvisioners = [provisionerName, "ebs.csi.eks.amazonaws.com"];
export const provisionerAnnotation = "volume.kubernetes.io/storage-provisioner";
const merge = setHeaderOptions("Content-Type", PatchStrategy.MergePatch);

/**
 * Reconciles claims until it is stopped.
 * @param folder holds the volumes
 */
export function startProvisioner(config: KubeConfig, folder: string): { stop: () => Promise<void> } {
  const api = config.makeApiClient(CoreV1Api);
  const claims = watchObjects(
    config,
    "/api/v1/persistentvolumeclaims",
    () => api.listPersistentVolumeClaimForAllNamespaces(),
    { changed: (claim) => reconcileClaim(api, claim, folder) },
  );
  const volumes = watchObjects(config, "/api/v1/persistentvolumes", () => api.listPersistentVolume(), {
    changed: (volume) => removeReleased(api, volume, folder),
  });
  return {
    stop: async () => {
      await Promise.all([claims.stop(), volumes.stop()]);
    },
  };
}

async function reconcileClaim(api: CoreV1Api, claim: V1PersistentVolumeClaim, folder: string): Promise<void> {
  const { metadata, spec, status } = claim;
  if (
    !servedProvisioners.includes(metadata?.annotations?.[provisionerAnnotation] ?? "") ||
    metadata?.deletionTimestamp !== undefined
  )
    return;
  if (spec?.volumeName === undefined) await provisionVolume(api, claim, folder);
  else await expandVolume(api, spec.volumeName, claim, status?.capacity?.["storage"]);
}

async function provisionVolume(api: CoreV1Api, { metadata, spec }: V1PersistentVolumeClaim, folder: string) {
  const name = `pvc-${metadata?.uid ?? ""}`;
  const path = join(folder, name);
  mkdirSync(path, { recursive: true, mode: 0o755 });
  const everywhere = [{ matchExpressions: [{ key: "kubernetes.io/os", operator: "In", values: ["linux"] }] }];
  const volume = {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": provisionerName } },
    spec: {
      accessModes: spec?.accessModes,
      capacity: spec?.resources?.requests,
      claimRef: {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        name: metadata?.name,
        namespace: metadata?.namespace,
        uid: metadata?.uid,
      },
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: everywhere } },
      persistentVolumeReclaimPolicy: "Delete",
      storageClassName: spec?.storageClassName,
      volumeMode: "Filesystem",
    },
  };
  await ignoreStatus(409, api.createPersistentVolume({ body: volume as unknown as V1PersistentVolume }));
}

/** Expands a volume immediately if its claim requests more. */
async function expandVolume(
  api: CoreV1Api,
  volume: string,
  claim: V1PersistentVolumeClaim,
  current: string | undefined,
) {
  const wanted = claim.spec?.resources?.requests?.["storage"];
  const name = claim.metadata?.name ?? "";
  const namespace = claim.metadata?.namespace ?? "";
  if (wanted === undefined || current === undefined || wanted === current) return;
  const capacity = { storage: wanted };
  await api.patchPersistentVolume({ name: volume, body: { spec: { capacity } } }, merge);
  await api.patchNamespacedPersistentVolumeClaimStatus({ name, namespace, body: { status: { capacity } } }, merge);
}

async function removeReleased(api: CoreV1Api, { metadata, spec, status }: V1PersistentVolume, folder: string) {
  const name = metadata?.name ?? "";
  const isOurs = metadata?.annotations?.["pv.kubernetes.io/provisioned-by"] === provisionerName;
  if (!isOurs || status?.phase !== "Released" || spec?.persistentVolumeReclaimPolicy !== "Delete") return;
  await ignoreStatus(404, api.deletePersistentVolume({ name }));
  rmSync(join(folder, name), { recursive: true, force: true });
}

async function ignoreStatus(code: number, request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if ((error as { code?: number }).code !== code) throw error;
  }
}
