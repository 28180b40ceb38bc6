/** Options for a node's data directories, size limits and database. Acknowledged writes survive a power failure regardless. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath } from "../kit/string-formats.ts";
import { hides, locksOut } from "../kit/impact.ts";
import { changed, sizeLowered } from "../kit/triggers.ts";

const database = section(
  { title: "Database", description: "The SQLite database of the embedded engine." },
  {
    path: option(absolutePath().optional(), {
      description:
        "Path at which a new node creates its database, instead of store/store.sqlite in the data directory, which then links to it. An existing database is never moved, and a restore writes to the data directory. In containers and under systemd, the path must be inside the data directory.",
      apply: "rolling",
      impact: "none",
      writes: "optional-file",
      env: ["DB_PATH"],
      example: "/var/lib/quorumkit/coordinator.db",
    }),
    memoryLimit: option(size({ min: "16MB", max: "64GB" }).default("512MB"), {
      description:
        "Upper limit for the page caches of the write and the read connection together. It lowers cache_size if necessary, as does half of resources.limits.memory, and never causes a request to fail.",
      apply: "rolling",
      impact: "none",
    }),
    cacheSize: option(z.int().min(100).max(10_000_000).default(2_048), {
      description: "Size of SQLite's page cache, in pages of 4 KiB. The write and the read connection each have one.",
      unit: "pages",
      apply: "rolling",
      impact: "none",
    }),
    journalMode: option(z.literal("WAL").default("WAL"), {
      description: "SQLite journal mode. Group commit requires the write-ahead log (WAL).",
      apply: "restart",
      impact: "none",
    }),
    // NORMAL can lose acknowledged writes. It is parsed only so that a rule can reject it with that reason.
    synchronous: option(z.enum(["FULL", "EXTRA", "NORMAL"]).default("FULL"), {
      description:
        "SQLite's `synchronous` setting, which controls when it calls fsync. With the WAL, FULL and EXTRA are equally durable. NORMAL is rejected because it can lose acknowledged writes.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const storage = section(
  { title: "Storage", description: "A node's data directories, size limits and retention." },
  {
    dataDir: option(absolutePath().default("/var/lib/quorumkit"), {
      description: "Directory for the node's data. Only one node can use it at a time.",
      apply: "migrate",
      impact: hides(changed, "the data in the old directory"),
      env: ["DATA_DIR"],
    }),
    walDir: option(absolutePath().optional(), {
      description:
        "Directory for etcd's write-ahead log (WAL), to put it on a dedicated disk. By default, the WAL is in the data directory.",
      apply: "migrate",
      impact: hides(changed, "the data in the old directory"),
      writes: "directory",
      example: "/var/lib/quorumkit-wal",
    }),
    tempDir: option(absolutePath().default("/tmp/quorumkit"), {
      description:
        "Directory for temporary files: heap snapshots, and the copy of the database that recover checks. Nodes can share it. If it is read-only, too small or controlled by another user, a node uses tmp in its data directory.",
      apply: "rolling",
      impact: "none",
      shares: "directory",
    }),
    // Fits into the default volume size.
    maxSize: option(size({ min: "100MB", max: "1000TB" }).default("50GB"), {
      description:
        "Maximum size of a node's database, excluding its write-ahead log. At the limit, the node first compacts history and then rejects writes that add data. On etcd, the smaller of this value and consensus.quota applies, and a change takes effect when a member next starts. It also limits the size of an uploaded model blob.",
      apply: "hot",
      impact: locksOut(sizeLowered, "writers once the store reaches the limit"),
    }),
    cleanupInterval: option(duration({ min: "1m", max: "7d" }).default("1h"), {
      description: "How often a node deletes its temporary files that are older than retention_period.",
      apply: "hot",
      impact: "none",
    }),
    retentionPeriod: option(duration({ min: "1h", max: "3650d" }).default("7d"), {
      description:
        "How long a node keeps the temporary files that a crash left behind. Nothing else expires: see consensus.max_log_size for old revisions, and tasks.retention for finished tasks.",
      apply: "hot",
      impact: "none",
    }),
    database: database.prefault({}),
  },
);
