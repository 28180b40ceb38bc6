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
      description: "Database file; <system>.db in the data directory where none is given.",
      apply: "migrate",
      writes: "file",
      planned: "the database is store.sqlite in storage.data_dir",
      env: ["DB_PATH"],
      example: "/var/lib/quorumkit/coordinator.db",
    }),
    memoryLimit: option(size({ min: "16MB", max: "64GB" }).default("512MB"), {
      description: "Memory that the database may take.",
      apply: "rolling",
      planned: true,
    }),
    cacheSize: option(z.int().min(100).max(10_000_000).default(10_000), {
      description: "Pages of 4 KiB that the database keeps in memory.",
      unit: "pages",
      apply: "rolling",
      planned: true,
    }),
    journalMode: option(z.literal("WAL").default("WAL"), {
      description: "Journal of the database. Group commit needs the write-ahead log.",
      apply: "restart",
    }),
    // NORMAL can lose acknowledged writes. It is parsed only so that a rule can reject it with that reason.
    synchronous: option(z.enum(["FULL", "EXTRA", "NORMAL"]).default("FULL"), {
      description: "When the database waits for the disk. NORMAL is rejected: it can lose acknowledged writes.",
      apply: "rolling",
      planned: "it is FULL",
    }),
  },
);

export const storage = section(
  { title: "Storage", description: "Directories, limits and retention of a node." },
  {
    dataDir: option(absolutePath().default("/var/lib/quorumkit"), {
      description: "Directory of the node's data. One node at a time can use it.",
      apply: "migrate",
      env: ["DATA_DIR"],
    }),
    walDir: option(absolutePath().optional(), {
      description:
        "Directory of etcd's write-ahead log, for a disk of its own; in the data directory where none is given.",
      apply: "migrate",
      writes: "directory",
      example: "/var/lib/quorumkit-wal",
    }),
    tempDir: option(absolutePath().default("/tmp/quorumkit"), {
      description: "Directory of half-made files. Each node empties a directory of its own in it when it starts.",
      apply: "rolling",
      planned: true,
    }),
    // Fits into the default volume size.
    maxSize: option(size({ min: "100MB", max: "1000TB" }).default("50GB"), {
      description:
        "Limit of a node's database, without its write-ahead log: history goes first, then writes that add are refused. On etcd the smaller of this and consensus.quota holds, from a member's next start on. Also the limit of one blob that is uploaded for a model.",
      apply: "hot",
    }),
    cleanupInterval: option(duration({ min: "1m", max: "7d" }).default("1h"), {
      description: "How often what retention_period lets go is removed.",
      apply: "hot",
      planned: true,
    }),
    retentionPeriod: option(duration({ min: "1h", max: "3650d" }).default("7d"), {
      description:
        "How long old revisions and temporary files are kept; finished tasks have tasks.retention. Live data never expires.",
      apply: "hot",
      planned: true,
    }),
    database: database.prefault({}),
  },
);
