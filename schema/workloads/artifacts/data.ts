import { defaultReplicationFactor } from "../../redundancy.ts";
import type { NodeConfig } from "../../node-config.ts";
import type { WorkloadData } from "../data.ts";

export function artifactDirectory({ artifacts, storage }: NodeConfig): string {
  return artifacts.storage.directory ?? `${storage.dataDir}/artifacts`;
}

export const data: WorkloadData = {
  keyspaces: [
    { prefix: "artifacts/content/", backup: true, replication: "standby", isClientWrite: () => false },
    {
      prefix: "artifacts/names/",
      backup: true,
      replication: "standby",
      isClientWrite: (key) => /^artifacts\/names\/(?:tags|manifests)\//.test(key),
    },
    { prefix: "artifacts/storage/", backup: true, replication: "regional" },
    { prefix: "artifacts/local/", backup: false, replication: "regional" },
  ],
  datasets: [
    {
      name: "artifacts",
      kind: "primary",
      backup: true,
      replication: "standby",
      managed: true,
      directory: artifactDirectory,
    },
  ],
  replicationFactor: ({ artifacts }) =>
    artifacts.storage.backend === "s3" ? undefined : (artifacts.replicationFactor ?? defaultReplicationFactor),
  drillOptions: { garbage_collection: { enabled: false }, repair: { enabled: false } },
};
