/** The workload's options, converted to its internal units: milliseconds and bytes. */
import { type NodeConfig, parseDuration, parseSize } from "@quorumkit/schema";
import { artifactDirectory } from "@quorumkit/schema/internal/workloads/artifacts/data.ts";

export type ArtifactSettings = ReturnType<typeof artifactSettings>;

export function artifactSettings(config: NodeConfig) {
  const { garbageCollection, repair, failureDetection, maxArtifactSize, ...artifacts } = config.artifacts;
  const isGateway = config.node.role === "gateway";
  const checkInterval = parseDuration(failureDetection.interval);
  return {
    ...artifacts,
    directory: artifactDirectory(config),
    isGateway,
    /** Whether this node keeps the durable copies of blocks on its disk. */
    storesOriginals: !isGateway && artifacts.storage.backend === "filesystem",
    blockSize: parseSize(artifacts.blockSize),
    maxBlobSize: parseSize(maxArtifactSize),
    cacheSize: parseSize(artifacts.cacheSize),
    idleTimeout: parseDuration(config.api.requestTimeout),
    collection: {
      enabled: garbageCollection.enabled,
      interval: parseDuration(garbageCollection.interval),
      gracePeriod: parseDuration(garbageCollection.gracePeriod),
      undeleteWindow: parseDuration(garbageCollection.undeleteWindow ?? garbageCollection.gracePeriod),
      uploadTtl: parseDuration(garbageCollection.uploadTtl),
    },
    repair: { enabled: repair.enabled, interval: parseDuration(repair.interval) },
    failureDetection: { interval: checkInterval, lostAfter: checkInterval * failureDetection.threshold },
  } as const;
}
