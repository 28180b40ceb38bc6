/** The workload's options, converted to its internal units: milliseconds and bytes. */
import { type NodeConfig, parseDuration, parseSize } from "@quorumkit/schema";
import { artifactDirectory } from "@quorumkit/schema/internal/workloads/artifacts/data.ts";

type Options = NodeConfig["artifacts"];

export interface ArtifactSettings extends Pick<
  Options,
  "storage" | "replicationFactor" | "consistencyLevel" | "publicRepositories" | "retention" | "placement"
> {
  readonly directory: string;
  readonly isGateway: boolean;
  /** Whether this node keeps the durable copies of blocks on its disk. */
  readonly storesOriginals: boolean;
  readonly blockSize: number;
  readonly maxBlobSize: number;
  readonly cacheSize: number;
  readonly idleTimeout: number;
  readonly collection: { enabled: boolean; interval: number; gracePeriod: number; uploadTtl: number };
  readonly repair: { enabled: boolean; interval: number };
  readonly failureDetection: { interval: number; lostAfter: number };
}

export function artifactSettings(config: NodeConfig): ArtifactSettings {
  const { artifacts } = config;
  const { garbageCollection, repair, failureDetection } = artifacts;
  const isGateway = config.node.role === "gateway";
  const checkInterval = parseDuration(failureDetection.interval);
  return {
    ...artifacts,
    directory: artifactDirectory(config),
    isGateway,
    storesOriginals: !isGateway && artifacts.storage.backend === "filesystem",
    blockSize: parseSize(artifacts.blockSize),
    maxBlobSize: parseSize(artifacts.maxArtifactSize),
    cacheSize: parseSize(artifacts.cacheSize),
    idleTimeout: parseDuration(config.api.requestTimeout),
    collection: {
      enabled: garbageCollection.enabled,
      interval: parseDuration(garbageCollection.interval),
      gracePeriod: parseDuration(garbageCollection.gracePeriod),
      uploadTtl: parseDuration(garbageCollection.uploadTtl),
    },
    repair: { enabled: repair.enabled, interval: parseDuration(repair.interval) },
    failureDetection: { interval: checkInterval, lostAfter: checkInterval * failureDetection.threshold },
  };
}
