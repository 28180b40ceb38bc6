/**
 * Builds the data of a node's managed etcd from a restored state. The result is the only member of a new cluster, so that
 * old members cannot reach it. An empty etcd is first bumped to a revision that the old cluster never reached and is then
 * filled, so that revisions, and the fencing tokens derived from them, only increase.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { quotaOf } from "@quorumkit/schema";
import { findOnPath, isExecutable } from "@quorumkit/schema/internal/kit/find-on-path.ts";
import { restoredPrefix, writeFormation } from "../../cluster/formation/records.ts";
import { ownPeerUrl } from "../../cluster/formation/view.ts";
import { locateEtcd } from "../../etcd/binary.ts";
import type { PutOperation, Store } from "../../store/store.ts";
import { countGrowth } from "../../common/progress.ts";
import { BackupError } from "../errors.ts";
import type { StateEntry } from "../types.ts";
import type { BuildRequest, BuildTarget } from "./build.ts";
import { startPrivateEtcd } from "./private-etcd.ts";

const outputBytes = 16 * 1024 * 1024;

/**
 * Finds `etcdutl` next to the node's etcd binary, or else on the PATH.
 * @param etcd path of the etcd binary
 * @throws BackupError restore-failed if it is not found
 */
function locateEtcdutl(etcd: string): string {
  const sibling = join(dirname(etcd), "etcdutl");
  if (isExecutable(sibling)) return sibling;
  const onPath = findOnPath("etcdutl");
  if (onPath !== undefined) return onPath;
  throw new BackupError(
    "restore-failed",
    `etcdutl was not found next to ${etcd} or on the PATH, and a restore with consensus.engine etcd requires it; ` +
      "install etcdutl from the same etcd release",
  );
}

interface SnapshotRestore extends Pick<BuildTarget, "walDirectory" | "signal"> {
  readonly etcdutl: string;
  readonly snapshot: string;
  /** A new directory for etcd's data. */
  readonly dataDirectory: string;
  /** Name of the only member. */
  readonly name: string;
  readonly peerUrl: string;
  /** Raises the revision by this amount and marks all earlier revisions as compacted. */
  readonly bumpRevision?: number;
}

/**
 * Creates an etcd data directory from a snapshot.
 * @throws BackupError restore-failed with etcdutl's error
 */
async function restoreSnapshot(request: SnapshotRestore): Promise<void> {
  const { etcdutl, snapshot, dataDirectory, walDirectory, name, peerUrl, bumpRevision, signal } = request;
  // Unique per restore, because etcd derives the cluster and member ids from it.
  const token = newToken();
  const args = [
    "snapshot",
    "restore",
    snapshot,
    "--data-dir",
    dataDirectory,
    ...(walDirectory === undefined ? [] : ["--wal-dir", walDirectory]),
    "--name",
    name,
    "--initial-cluster",
    `${name}=${peerUrl}`,
    "--initial-advertise-peer-urls",
    peerUrl,
    "--initial-cluster-token",
    token,
    ...(bumpRevision === undefined ? [] : ["--bump-revision", String(bumpRevision), "--mark-compacted"]),
  ];
  try {
    const restoring = promisify(execFile)(etcdutl, args, {
      env: { PATH: process.env["PATH"] ?? "" },
      maxBuffer: outputBytes,
      signal,
    });
    await countGrowth("snapshot bytes restored", join(dataDirectory, "member", "snap", "db"), restoring);
  } catch (error) {
    signal?.throwIfAborted();
    const { stderr = "", message } = error as { stderr?: string; message: string };
    const lastLine = stderr.trim().split("\n").at(-1) ?? "";
    throw new BackupError(
      /no space left/i.test(stderr) ? "restore-no-room" : "restore-failed",
      `etcdutl could not create the data directory: ${lastLine === "" ? message : lastLine}`,
      { cause: error },
    );
  }
}

/** etcd's limits for one request, with headroom for the encoding overhead. */
const batchOperations = 128;
const batchBytes = 1024 * 1024;

/**
 * Creates `<directory>/etcd` and `<directory>/formation.json`.
 * @throws EtcdError, StoreError, BackupError restore-failed, and errors from `finish`
 */
export async function buildEtcd(request: BuildRequest): Promise<void> {
  const { config, directory, entries, revisionBeyond, finish, signal } = request;
  const work = join(directory, "work");
  await mkdir(work, { recursive: true, mode: 0o700 });
  const snapshot = join(work, "empty.db");
  const binary = await locateEtcd(config.consensus.binary);
  const options = { binary, quotaBytes: quotaOf(config), directory: join(work, "empty"), signal };
  const empty = await startPrivateEtcd(options);
  await empty.snapshotTo(snapshot).finally(() => empty.stop());
  const fill = async (store: Store): Promise<void> => {
    for await (const batch of toBatches(entries)) {
      signal?.throwIfAborted();
      await store.txn({ then: batch });
    }
    await finish(store);
  };
  await bootstrapFromSnapshot({ ...request, snapshot, raiseRevision: revisionBeyond, fill });
  await rm(work, { recursive: true });
}

interface SnapshotBootstrap extends BuildTarget {
  /** An etcd snapshot with the new cluster's initial data. */
  readonly snapshot: string;
  /** How far to bump the revision above the snapshot's. */
  readonly raiseRevision: number;
  /** Writes additional data, with exclusive access to the store. */
  readonly fill: (store: Store) => Promise<void>;
}

/**
 * Bootstraps a new single-member cluster from a snapshot, in `<directory>/etcd` and `<directory>/formation.json`.
 * @throws the same errors as {@link buildEtcd}
 */
export async function bootstrapFromSnapshot(request: SnapshotBootstrap): Promise<void> {
  const { config, directory, walDirectory, snapshot, raiseRevision, fill, signal } = request;
  const binary = await locateEtcd(config.consensus.binary);
  const etcdutl = locateEtcdutl(binary.path);
  const work = join(directory, "founding");
  const filledDirectory = join(work, "filled");
  const filledSnapshot = join(work, "filled.db");
  await mkdir(filledDirectory, { recursive: true, mode: 0o700 });
  await restoreSnapshot({
    etcdutl,
    signal,
    snapshot,
    dataDirectory: join(filledDirectory, "etcd"),
    name: "restore",
    peerUrl: "http://127.0.0.1:1",
    bumpRevision: raiseRevision,
  });
  const filled = await startPrivateEtcd({
    binary,
    quotaBytes: quotaOf(config),
    directory: filledDirectory,
    signal,
  });
  try {
    await fill(await filled.openStore());
    await filled.snapshotTo(filledSnapshot);
  } finally {
    await filled.stop();
  }
  // Otherwise the disk would need space for three copies.
  await rm(filledDirectory, { recursive: true });
  const peerUrl = ownPeerUrl(config);
  await restoreSnapshot({
    etcdutl,
    signal,
    snapshot: filledSnapshot,
    dataDirectory: join(directory, "etcd"),
    walDirectory,
    name: config.node.id,
    peerUrl,
  });
  await writeFormation(directory, {
    cluster: config.cluster.name,
    nodeId: config.node.id,
    system: config.system,
    // No other node has recorded a bootstrap with this id, so a node that starts without data joins.
    formationId: restoredPrefix + newToken(),
    start: { initialCluster: [{ name: config.node.id, peerUrl }], state: "new" },
    at: new Date().toISOString(),
  });
  await rm(work, { recursive: true });
}

/** Splits entries into transactions within etcd's limits. A single value always fits, because the store rejects larger ones. */
async function* toBatches(entries: AsyncIterable<readonly StateEntry[]>): AsyncGenerator<PutOperation[], void> {
  let batch: PutOperation[] = [];
  let bytes = 0;
  for await (const page of entries) {
    for (const { key, value } of page) {
      const size = Buffer.byteLength(key) + Buffer.byteLength(value);
      if (batch.length === batchOperations || (batch.length > 0 && bytes + size > batchBytes)) {
        yield batch;
        batch = [];
        bytes = 0;
      }
      batch.push({ operation: "put", key, value });
      bytes += size;
    }
  }
  if (batch.length > 0) yield batch;
}

function newToken(): string {
  return randomBytes(16).toString("hex");
}
