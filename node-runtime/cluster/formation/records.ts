/**
 * The two files in a data directory that record the node's cluster state. `formation.json` is written before etcd starts and
 * holds its start parameters. `member.json` is written afterwards and identifies the data's owner.
 */
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { fileError } from "../../etcd/errors.ts";
import { type EtcdStart, logDirectory } from "../../etcd/plan.ts";
import { ifExists, writeJsonDurably } from "../durable-file.ts";
import { ForeignDataError } from "../data-ownership.ts";

export interface RecordIdentity {
  cluster: string;
  nodeId: string;
  system: string;
}

/** Prefix of the formation id of a cluster that started from restored state. */
export const restoredPrefix = "restored-";

/** Parameters for etcd's first start. */
export interface FormationRecord extends RecordIdentity {
  /** The bootstrap's id (see {@link computeFormationId}), or null for a joining node. */
  formationId: string | null;
  start: EtcdStart;
  /** ISO 8601. */
  at: string;
}

/** The node's identity in its cluster. */
export interface MemberRecord extends RecordIdentity {
  /** etcd's cluster id, in decimal. */
  clusterId: string;
  memberId: string;
  /** Whether the node bootstrapped the cluster or joined it. */
  origin: "founded" | "joined";
  /** ISO 8601. */
  at: string;
  /** The node's admission time when its etcd last ran (see readmission.ts), ISO 8601. Absent if admission is not used. */
  admittedAt?: string | undefined;
  /** When the node was removed, ISO 8601. Null for a current member. */
  removedAt: string | null;
}

const names = { cluster: z.string(), node_id: z.string(), system: z.string() };

const formationFile = z.object({
  ...names,
  formation_id: z.string().nullable(),
  initial_cluster: z.array(z.object({ name: z.string(), peer_url: z.string() })),
  state: z.enum(["new", "existing"]),
  at: z.string(),
});

const memberFile = z.object({
  ...names,
  cluster_id: z.string(),
  member_id: z.string(),
  origin: z.enum(["founded", "joined"]),
  at: z.string(),
  admitted_at: z.string().optional(),
  removed_at: z.string().nullable(),
});

export function formationPath(dataDirectory: string): string {
  return join(dataDirectory, "formation.json");
}

export function memberPath(dataDirectory: string): string {
  return join(dataDirectory, "member.json");
}

/** @throws EtcdError if the write fails */
export function writeFormation(dataDirectory: string, record: FormationRecord): Promise<void> {
  const value: z.input<typeof formationFile> = {
    ...toFile(record),
    formation_id: record.formationId,
    initial_cluster: record.start.initialCluster.map(({ name, peerUrl }) => ({ name, peer_url: peerUrl })),
    state: record.start.state,
    at: record.at,
  };
  return writeJsonDurably(formationPath(dataDirectory), value);
}

/** @throws EtcdError if the write fails */
export function writeMember(dataDirectory: string, record: MemberRecord): Promise<void> {
  const value: z.input<typeof memberFile> = {
    ...toFile(record),
    cluster_id: record.clusterId,
    member_id: record.memberId,
    origin: record.origin,
    at: record.at,
    admitted_at: record.admittedAt,
    removed_at: record.removedAt,
  };
  return writeJsonDurably(memberPath(dataDirectory), value);
}

/**
 * Returns undefined if the file does not exist.
 * @throws ForeignDataError if it is corrupted
 */
export async function readFormation(dataDirectory: string): Promise<FormationRecord | undefined> {
  const value = await readRecord(formationPath(dataDirectory), formationFile);
  if (value === undefined) return undefined;
  const initialCluster = value.initial_cluster.map(({ name, peer_url: peerUrl }) => ({ name, peerUrl }));
  const { formation_id: formationId, state, at } = value;
  return { ...fromFile(value), formationId, start: { initialCluster, state }, at };
}

/**
 * Returns undefined if the file does not exist.
 * @throws ForeignDataError if it is corrupted
 */
export async function readMember(dataDirectory: string): Promise<MemberRecord | undefined> {
  const value = await readRecord(memberPath(dataDirectory), memberFile);
  if (value === undefined) return undefined;
  const { cluster_id: clusterId, member_id: memberId, removed_at: removedAt, origin, at } = value;
  const admitted = value.admitted_at === undefined ? {} : { admittedAt: value.admitted_at };
  return { ...fromFile(value), clusterId, memberId, origin, at, ...admitted, removedAt };
}

async function readRecord<Value>(path: string, schema: z.ZodType<Value>): Promise<Value | undefined> {
  const text = await ifExists(path, readFile(path, "utf8"));
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch (error) {
    throw new ForeignDataError(
      `${path} is corrupted, so the node cannot determine who owns this data. Restore the file from a backup of the directory, or ` +
        "remove the member from the cluster (POST remove-node) and start the node with an empty storage.data_dir",
      { cause: error },
    );
  }
}

function toFile({ cluster, nodeId, system }: RecordIdentity) {
  return { cluster, node_id: nodeId, system };
}

function fromFile({ cluster, node_id: nodeId, system }: ReturnType<typeof toFile>): RecordIdentity {
  return { cluster, nodeId, system };
}

// Inspection of the data directory: whether the node has been a member, and whether this engine may use the directory.

/** The state of the node's own disk. */
export type LocalData =
  /** Empty: the node has never started, or its disk was replaced. */
  | { kind: "fresh" }
  /** The node agreed to bootstrap, and etcd has not run. */
  | { kind: "prepared"; formation: FormationRecord }
  /** The node was added to a running cluster, and etcd has not run. */
  | { kind: "joining"; formation: FormationRecord }
  /** etcd has run, but the node stopped before it recorded the data's owner. */
  | { kind: "started"; formation: FormationRecord }
  | { kind: "member"; member: MemberRecord; formation: FormationRecord | undefined }
  /** The node was a member, and its WAL is gone. */
  | { kind: "lost"; member: MemberRecord }
  /** The node was removed from its cluster. */
  | { kind: "removed"; member: MemberRecord };

type StorageDirectories = Pick<NodeConfig["storage"], "dataDir" | "walDir">;

/** @throws ForeignDataError if the directory's contents are invalid; EtcdError if it is unreadable */
export async function readLocalData(storage: StorageDirectories): Promise<LocalData> {
  const { dataDir } = storage;
  const [formation, member, log] = await Promise.all([readFormation(dataDir), readMember(dataDir), hasWal(storage)]);
  if (member !== undefined) {
    if (member.removedAt !== null) return { kind: "removed", member };
    return log ? { kind: "member", member, formation } : { kind: "lost", member };
  }
  if (formation !== undefined) {
    if (log) return { kind: "started", formation };
    return { kind: formation.start.state === "new" ? "prepared" : "joining", formation };
  }
  if (!log) return { kind: "fresh" };
  throw new ForeignDataError(
    `${join(dataDir, "etcd")} contains etcd data, but neither ${memberPath(dataDir)} nor ` +
      `${formationPath(dataDir)} identifies its owner. Restore the missing file, or give the node an empty storage.data_dir`,
  );
}

/** Whether the data comes from a restore or a quorum recovery, and has not served yet. Its member is the only voter. */
export function isNewlyRestored(data: LocalData): boolean {
  return data.kind === "started" && data.formation.formationId?.startsWith(restoredPrefix) === true;
}

/**
 * Rejects a directory that holds the other engine's state, which would appear empty.
 * @throws ForeignDataError
 */
export async function assertNoOtherEngineData(config: NodeConfig): Promise<void> {
  const { storage } = config;
  const { dataDir } = storage;
  if (engineOfNode(config) === "etcd") {
    const path = join(dataDir, "store", "store.sqlite");
    if ((await ifExists(path, stat(path))) === undefined) return;
    throw new ForeignDataError(
      `${dataDir} contains the state of an embedded store (store/store.sqlite), which a node with etcd would ignore. ` +
        "Set consensus.engine to embedded to keep using it, or set a different storage.data_dir to start without it",
    );
  }
  const member = await readMember(dataDir);
  if (member === undefined && !(await hasWal(storage))) return;
  const owner = member === undefined ? "of an etcd member" : `of a member of cluster ${member.cluster}`;
  throw new ForeignDataError(
    `${dataDir} contains the state ${owner}, which a node with the embedded store would ignore. ` +
      "Set consensus.engine to etcd to keep using it, or set a different storage.data_dir to start without it",
  );
}

/**
 * Returns the last time at which the node was certainly a member, in ms since the epoch, or undefined if it has no WAL. This
 * is the later of its last WAL write (etcd writes every entry that it acknowledges) and the admission that it last ran with.
 * @throws ForeignDataError if the directory's contents are invalid; EtcdError if it is unreadable
 */
export async function getLastMembershipTime(storage: StorageDirectories): Promise<number | undefined> {
  const path = logDirectory(storage);
  const [names, member] = await Promise.all([listWalFiles(storage), readMember(storage.dataDir)]);
  if (names.length === 0) return undefined;
  const admitted = Date.parse(member?.admittedAt ?? "");
  try {
    const found = await Promise.all(names.map((name) => stat(join(path, name))));
    return Math.max(...found.map(({ mtimeMs }) => Math.ceil(mtimeMs)), Number.isNaN(admitted) ? 0 : admitted);
  } catch (error) {
    throw fileError(error, path, "storage.data_dir");
  }
}

async function hasWal(storage: StorageDirectories): Promise<boolean> {
  return (await listWalFiles(storage)).length > 0;
}

/** etcd creates the WAL directory atomically, by renaming it once it contains the first entries. */
async function listWalFiles(storage: StorageDirectories): Promise<string[]> {
  const path = logDirectory(storage);
  const names = await ifExists(path, readdir(path));
  return names?.filter((name) => name.endsWith(".wal")) ?? [];
}
