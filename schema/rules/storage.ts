/** Validation rules for storage and resources. */
import { parseSize } from "../kit/size.ts";
import { capRequestsToLimits } from "../resource-requests.ts";
import { knownEngine, type SharedScope } from "./consensus.ts";
import { type Rule, violationIf } from "./rule.ts";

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
    id: "wal-directory-needs-etcd",
    severity: "warning",
    description: "wal_dir applies only to etcd. SQLite keeps its log next to the database.",
    reads: ["storage.walDir", "consensus.engine", "consensus.mode", "members", "gateways"],
    check: (scope) => {
      if (scope.storage.walDir === undefined || knownEngine(scope) !== "embedded") return [];
      const message = "wal_dir has no effect with the embedded engine: SQLite keeps its log next to the database";
      return [{ path: "storage.walDir", message, want: "no wal_dir, or engine: etcd" }];
    },
    counterexample: { storage: { wal_dir: "/var/lib/quorumkit-wal" } },
  },
  {
    id: "database-path-needs-embedded",
    severity: "warning",
    description: "storage.database.path applies only to the embedded engine.",
    reads: ["storage.database.path", "consensus.engine", "consensus.mode", "members", "gateways"],
    check: (scope) =>
      violationIf(scope.storage.database.path !== undefined && knownEngine(scope) === "etcd", {
        path: "storage.database.path",
        message: "storage.database.path has no effect with etcd, whose data is in the data directory",
        want: "no path",
      }),
    counterexample: { members: 3, storage: { database: { path: "/srv/a.db" } } },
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
];
