/** Options for a node's data directories, size limits and database. Acknowledged writes survive a power failure regardless. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath } from "../kit/string-formats.ts";

const database = section(
  { title: "Database", description: "The SQLite database of the embedded engine." },
  {
    path: option(absolutePath().optional(), {
      description: "Path of the database file. Defaults to `<system>.db` in the data directory.",
      apply: "migrate",
      writes: "file",
      planned: "the database is store.sqlite in storage.data_dir",
      env: ["DB_PATH"],
      example: "/var/lib/quorumkit/coordinator.db",
    }),
    memoryLimit: option(size({ min: "16MB", max: "64GB" }).default("512MB"), {
      description: "Memory limit of the SQLite database.",
      apply: "rolling",
      planned: true,
    }),
    cacheSize: option(z.int().min(100).max(10_000_000).default(10_000), {
      description: "Size of SQLite's page cache, in pages of 4 KiB.",
      unit: "pages",
      apply: "rolling",
      planned: true,
    }),
    journalMode: option(z.literal("WAL").default("WAL"), {
      description: "SQLite journal mode. Group commit requires the write-ahead log (WAL).",
      apply: "restart",
    }),
    // NORMAL can lose acknowledged writes. It is parsed only so that a rule can reject it with that reason.
    synchronous: option(z.enum(["FULL", "EXTRA", "NORMAL"]).default("FULL"), {
      description:
        "SQLite's `synchronous` setting, which controls when it calls fsync. NORMAL is rejected because it can lose acknowledged writes.",
      apply: "rolling",
      planned: "FULL is always used",
    }),
  },
);

export const storage = section(
  { title: "Storage", description: "A node's data directories, size limits and retention." },
  {
    dataDir: option(absolutePath().default("/var/lib/quorumkit"), {
      description: "Directory for the node's data. Only one node can use it at a time.",
      apply: "migrate",
      env: ["DATA_DIR"],
    }),
    walDir: option(absolutePath().optional(), {
      description:
        "Directory for etcd's write-ahead log (WAL), to put it on a dedicated disk. By default, the WAL is in the data directory.",
      apply: "migrate",
      writes: "directory",
      example: "/var/lib/quorumkit-wal",
    }),
    tempDir: option(absolutePath().default("/tmp/quorumkit"), {
      description: "Directory for temporary files. Each node clears its own subdirectory when it starts.",
      apply: "rolling",
      planned: true,
    }),
    // Fits into the default volume size.
    maxSize: option(size({ min: "100MB", max: "1000TB" }).default("50GB"), {
      description:
        "Maximum size of a node's database, excluding its write-ahead log. At the limit, the node first compacts history and then rejects writes that add data. On etcd, the smaller of this value and consensus.quota applies, and a change takes effect when a member next starts. It also limits the size of an uploaded model blob.",
      apply: "hot",
    }),
    cleanupInterval: option(duration({ min: "1m", max: "7d" }).default("1h"), {
      description: "How often data older than retention_period is deleted.",
      apply: "hot",
      planned: true,
    }),
    retentionPeriod: option(duration({ min: "1h", max: "3650d" }).default("7d"), {
      description:
        "How long old revisions and temporary files are kept. For finished tasks, see tasks.retention. Live data never expires.",
      apply: "hot",
      planned: true,
    }),
    database: database.prefault({}),
  },
);
