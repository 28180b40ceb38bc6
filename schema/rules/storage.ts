/** Validation rules for storage, replication and resources. */
import { engineOf } from "../concerns/consensus.ts";
import { parseSize } from "../kit/size.ts";
import { capRequestsToLimits } from "../resource-requests.ts";
import type { SharedScope } from "./consensus.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

/** Returns the number of replicas that a synchronous write waits for. */
export function getMinReplicas({ minReplicas }: SharedScope["replication"], members: number): number {
  return minReplicas ?? Math.min(2, members);
}

function isInside(path: string, directory: string): boolean {
  const withSlash = (text: string) => `${text.replace(/\/+$/, "")}/`;
  return withSlash(path).startsWith(withSlash(directory));
}

export const storageRules: readonly Rule<SharedScope>[] = [
  {
    id: "acknowledged-writes-reach-the-disk",
    severity: "error",
    description:
      "storage.database.synchronous must be FULL or EXTRA, so that acknowledged writes survive a power failure.",
    reads: ["storage.database.synchronous"],
    check: ({ storage: { database } }) =>
      violationIf(database.synchronous === "NORMAL", {
        path: "storage.database.synchronous",
        message: "synchronous NORMAL can lose acknowledged writes if the host fails",
        want: "FULL or EXTRA",
      }),
    counterexample: { storage: { database: { synchronous: "NORMAL" } } },
  },
  {
    id: "temporary-directory-holds-no-data",
    severity: "error",
    description:
      "data_dir, wal_dir and the database must be outside temp_dir, where a node deletes files when it starts.",
    reads: ["storage.dataDir", "storage.walDir", "storage.tempDir", "storage.database.path"],
    check: ({ storage: { dataDir, walDir, tempDir, database } }) =>
      Object.entries({ dataDir, walDir, "database.path": database.path }).flatMap(([name, directory]): Violation[] =>
        directory === undefined || !isInside(directory, tempDir)
          ? []
          : [
              {
                path: `storage.${name}`,
                message: `${directory} is inside temp_dir ${tempDir}, where a node deletes files when it starts`,
                want: "a path outside temp_dir",
              },
            ],
      ),
    counterexample: { storage: { temp_dir: "/srv", data_dir: "/srv/data" } },
  },
  {
    id: "wal-directory-needs-etcd",
    severity: "warning",
    description: "wal_dir applies only to etcd. SQLite keeps its log next to the database.",
    reads: ["storage.walDir", "consensus.engine", "consensus.mode", "members", "gateways"],
    check: ({ storage: { walDir }, consensus, members, gateways }) => {
      const engine = members === undefined ? consensus.engine : engineOf(consensus, members, gateways);
      if (walDir === undefined || engine !== "embedded") return [];
      const message = "wal_dir has no effect with the embedded engine: SQLite keeps its log next to the database";
      return [{ path: "storage.walDir", message, want: "no wal_dir, or engine: etcd" }];
    },
    counterexample: { storage: { wal_dir: "/var/lib/quorumkit-wal" } },
  },
  {
    id: "max-size-fits-the-volume",
    severity: "warning",
    description:
      "storage.max_size should not exceed resources.requests.storage, or the disk fills up before the limit is reached.",
    reads: ["storage.maxSize", "resources.requests.storage"],
    check: ({ storage: { maxSize }, resources: { requests } }) =>
      violationIf(parseSize(maxSize) > parseSize(requests.storage), {
        path: "storage.maxSize",
        message: `storage.max_size ${maxSize} exceeds the volume size, resources.requests.storage ${requests.storage}`,
        want: `at most ${requests.storage}, or a larger volume`,
      }),
    counterexample: { resources: { requests: { storage: "20Gi" } } },
  },
  {
    id: "min-replicas-at-most-members",
    severity: "error",
    description: "replication.min_replicas must not exceed the number of members.",
    reads: ["replication.mode", "replication.minReplicas", "members"],
    check: ({ replication, members }) =>
      replication.mode === "async" || members === undefined || getMinReplicas(replication, members) <= members
        ? []
        : [
            {
              path: "replication.minReplicas",
              message: `a write that waits for ${getMinReplicas(replication, members)} replicas can never be acknowledged with members: ${members}`,
              want: `at most ${members}, or more members`,
            },
          ],
    counterexample: { replication: { min_replicas: 2 } },
  },
  {
    id: "min-replicas-at-most-replication-factor",
    severity: "error",
    description: "replication.min_replicas must not exceed fault_tolerance.replication_factor.",
    reads: ["replication.mode", "replication.minReplicas", "faultTolerance.replicationFactor"],
    check: ({ replication: { mode, minReplicas }, faultTolerance: { replicationFactor } }) =>
      mode === "async" || minReplicas === undefined || minReplicas <= replicationFactor
        ? []
        : [
            {
              path: "replication.minReplicas",
              message: `min_replicas ${minReplicas} exceeds fault_tolerance.replication_factor ${replicationFactor}`,
              want: `at most ${replicationFactor}, or a higher replication_factor`,
            },
          ],
    counterexample: { members: 3, replication: { min_replicas: 3 } },
  },
  {
    id: "asynchronous-replication-can-lose-writes",
    severity: "warning",
    description: "With async replication, a node failure loses the acknowledged writes that were not replicated yet.",
    reads: ["replication.mode"],
    check: ({ replication: { mode } }) =>
      violationIf(mode === "async", {
        path: "replication.mode",
        message: "in async mode, a node failure loses the acknowledged writes that were not replicated yet",
        want: "sync, unless the data can be recreated",
      }),
    counterexample: { replication: { mode: "async" } },
  },
  {
    id: "cross-region-needs-two-regions",
    severity: "error",
    description: "Cross-region replication requires at least two different regions.",
    reads: ["replication.crossRegion"],
    check: ({ replication: { crossRegion } }) =>
      violationIf(crossRegion.enabled && new Set(crossRegion.regions).size < 2, {
        path: "replication.crossRegion.regions",
        message: "cross-region replication requires at least two different regions",
        want: "two or more regions, or cross_region.enabled: false",
      }),
    counterexample: { replication: { cross_region: { enabled: true, regions: ["us-west-2"] } } },
  },
  {
    id: "requests-within-limits",
    severity: "error",
    description:
      "A resource request must not exceed its limit. A default request is lowered to the limit automatically.",
    reads: ["resources.requests", "resources.limits"],
    check: ({ resources: { requests, limits } }) => {
      const exceeding = capRequestsToLimits({ requests, limits }).requests;
      return (["cpu", "memory"] as const)
        .filter((name) => name in exceeding)
        .map((name) => ({
          path: `resources.requests.${name}`,
          message: `resources.requests.${name} ${requests[name]} exceeds resources.limits.${name} ${limits[name]}`,
          want: `at most ${limits[name]}, or a higher limit`,
        }));
    },
    counterexample: { resources: { requests: { cpu: "4500m" } } },
  },
  {
    id: "database-memory-within-limit",
    severity: "error",
    description:
      "storage.database.memory_limit must be less than resources.limits.memory, at which the node is OOM-killed.",
    reads: ["storage.database.memoryLimit", "resources.limits.memory"],
    check: ({ storage: { database }, resources: { limits } }) =>
      violationIf(parseSize(database.memoryLimit) >= parseSize(limits.memory), {
        path: "storage.database.memoryLimit",
        message: `storage.database.memory_limit ${database.memoryLimit} must be less than resources.limits.memory ${limits.memory}`,
        want: `less than ${limits.memory}, or a higher limit`,
      }),
    counterexample: { storage: { database: { memory_limit: "16GB" } } },
  },
];
