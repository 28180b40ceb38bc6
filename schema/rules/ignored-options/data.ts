/** The options of the store and its backups that are ignored. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { usesEtcd } from "./conditions.ts";
import { type IgnoringMode, within } from "./mode.ts";

const managedEtcdOptions = [
  ...within("consensus", "electionTimeout", "heartbeatInterval", "snapshotThreshold"),
  "monitoring.logRaftEvents",
];
const bucketOptions = ["region", "endpoint", "checksums", "accessKeyId", "secretAccessKey", "sessionToken"];

function getCopyType({ backup }: ClusterSpec, index: number): string | undefined {
  return backup.copies?.[index]?.type;
}

export const storeModes: readonly IgnoringMode[] = [
  {
    options: ["consensus.quota"],
    when: (spec) => !usesEtcd(spec),
    because: "a single node uses SQLite",
    fix: "set storage.max_size",
  },
  {
    options: [
      ...managedEtcdOptions,
      ...within("consensus", "binary", "maxBatchSize", "requestTimeout", "cacheSize"),
      ...within("observability.alerts.thresholds", "fsync", "commit"),
    ],
    when: (spec) => !usesEtcd(spec),
    because: "a single node uses SQLite",
    fix: "deploy it with consensus.engine: etcd",
  },
  {
    options: [...managedEtcdOptions, "storage.walDir"],
    when: ({ consensus }) => consensus.mode === "external",
    because: "quorumkit does not run the external etcd",
    fix: "configure the etcd at consensus.endpoints",
  },
  {
    options: within("storage.database", "memoryLimit", "cacheSize", "synchronous"),
    when: usesEtcd,
    because: "the cluster uses etcd instead of SQLite",
    fix: "size the nodes' cache with consensus.cache_size",
  },
  {
    options: within("consensus.tls", "certFile", "keyFile", "caFile"),
    when: ({ consensus }) => !consensus.tls.enabled,
    because: "the nodes do not connect to an external etcd with TLS",
    fix: "set consensus.tls.enabled to true; a managed etcd uses p2p.tls",
  },
];

export const backupModes: readonly IgnoringMode[] = [
  {
    options: ["backup"],
    except: within("backup", "storage", "copies"),
    when: ({ backup }) => !backup.enabled,
    because: "backups are disabled",
    fix: "set backup.enabled to true",
  },
  {
    options: within("backup", "storage", "copies"),
    // A restore reads them.
    when: ({ backup, restore }) => !backup.enabled && restore === undefined,
    because: "backups are disabled",
    fix: "set backup.enabled to true",
  },
  {
    options: within("backup.storage", "bucket", ...bucketOptions),
    when: ({ backup, restore }) => backup.storage.type === "filesystem" && restore === undefined,
    because: "backups are written to a directory",
    fix: "set backup.storage.type to s3",
  },
  {
    options: ["backup.storage.path"],
    when: ({ backup }) => backup.storage.type === "s3",
    because: "backups are written to a bucket",
    fix: "set backup.storage.prefix",
  },
  {
    options: within("backup.storage", "passwordFile", "recoveryRecipients"),
    when: ({ backup, restore }) => !backup.storage.encryption && restore === undefined,
    because: "backups are not encrypted",
    fix: "set backup.storage.encryption to true",
  },
  {
    options: within("backup.copies.[]", "bucket", ...bucketOptions),
    when: (spec, index) => getCopyType(spec, index) === "filesystem",
    because: "the copy is a directory",
    fix: "set the copy's type to s3",
  },
  {
    options: ["backup.copies.[].path"],
    when: (spec, index) => getCopyType(spec, index) === "s3",
    because: "the copy is a bucket",
    fix: "set the copy's prefix",
  },
  {
    options: ["backup.delta.interval"],
    when: ({ backup }) => !backup.delta.enabled,
    because: "incremental backups are disabled",
    fix: "set backup.delta.enabled to true",
  },
  {
    options: ["backup.drill.schedule"],
    when: ({ backup }) => !backup.drill.enabled,
    because: "scheduled restore drills are disabled",
    fix: "set backup.drill.enabled to true",
  },
  {
    options: within("recovery", "checkpointInterval", "maxCheckpoints"),
    when: ({ recovery }) => !recovery.enabled,
    because: "checkpoints are disabled",
    fix: "set recovery.enabled to true",
  },
];
