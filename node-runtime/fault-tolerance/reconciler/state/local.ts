/** Inspects the local node's process, files and disk without calling its API. */
import { execFile } from "node:child_process";
import { copyFile, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { exists } from "../../../common/files.ts";
import { createTemporaryDirectory } from "../../../common/temporary-files.ts";
import { ForeignDataError } from "../../../cluster/data-ownership.ts";
import { readLocalData } from "../../../cluster/formation/records.ts";
import { locateEtcd } from "../../../etcd/binary.ts";
import { checkLog } from "../../../etcd/log/check.ts";
import { logDirectory } from "../../../etcd/plan.ts";
import { findDatabase } from "../../../store/embedded/location.ts";
import { findNodeProcess } from "../actions/local-node.ts";
import type { LocalFacts } from "./cluster-facts.ts";

/** Never throws: an unreadable directory is also a fact. */
export async function gatherLocal(config: NodeConfig, files: readonly string[]): Promise<LocalFacts> {
  const { dataDir } = config.storage;
  const etcd = engineOfNode(config) === "etcd";
  const [found, disk] = await Promise.all([findNodeProcess(config, files), readDisk(dataDir)]);
  const base = { nodeId: config.node.id, process: found === undefined ? null : { pid: found.pid }, disk };
  const running = found !== undefined;
  if (!etcd) {
    const file = await findDatabase(join(dataDir, "store"));
    const hasLog = file !== undefined && (await exists(`${file}-wal`));
    const database = running || file === undefined ? {} : await checkSqlite(file, config);
    return {
      ...base,
      hasData: file !== undefined,
      removed: false,
      crashed: hasLog && !running,
      ...toFileFacts(database, null),
    };
  }
  const own = await readLocalData(config.storage).catch((error: unknown) => error as Error);
  if (own instanceof Error) {
    // Corrupted data is replaced automatically, which a missing permission must not cause.
    const isCorrupted = own instanceof ForeignDataError;
    const check = isCorrupted ? { corruption: own.message } : { unchecked: own.message };
    return { ...base, hasData: true, removed: false, crashed: isCorrupted && !running, ...toFileFacts(check, null) };
  }
  const hasData = own.kind === "member" || own.kind === "started" || own.kind === "lost";
  // The node removes etcd's PID file on a graceful stop.
  const crashed = !running && (await exists(join(dataDir, "etcd.pid")));
  const [database, log] =
    running || own.kind === "removed" || !hasData
      ? [{}, null]
      : await Promise.all([checkEtcdDatabase(config), checkLog(logDirectory(config.storage))]);
  return { ...base, hasData, removed: own.kind === "removed", crashed, ...toFileFacts(database, log) };
}

/** Empty if the file is intact. */
export interface FileCheck {
  corruption?: string;
  /** Why the check could not run. */
  unchecked?: string;
}

function toFileFacts(
  { corruption, unchecked }: FileCheck,
  log: string | null,
): Pick<LocalFacts, "corruption" | "unchecked"> {
  return { corruption: { database: corruption ?? null, log }, unchecked: unchecked === undefined ? [] : [unchecked] };
}

async function readDisk(directory: string): Promise<LocalFacts["disk"]> {
  for (let path = directory; ; path = dirname(path)) {
    const found = await statfs(path).catch(() => undefined);
    if (found !== undefined) return { freeBytes: found.bavail * found.bsize, totalBytes: found.blocks * found.bsize };
    if (path === dirname(path)) return null;
  }
}

const checkTimeoutMilliseconds = 120_000;

export async function checkEtcdDatabase({ storage, consensus }: NodeConfig): Promise<FileCheck> {
  const file = join(storage.dataDir, "etcd", "member", "snap", "db");
  return (await exists(file)) ? checkEtcd(file, consensus.binary) : { corruption: `${file} is missing` };
}

/** Uses etcdutl, which is next to the etcd binary and reads every page and key. */
export async function checkEtcd(file: string, binary: string | undefined): Promise<FileCheck> {
  const etcd = await locateEtcd(binary).catch(() => undefined);
  const etcdutl = etcd === undefined ? undefined : join(dirname(etcd.path), "etcdutl");
  if (etcdutl === undefined || !(await exists(etcdutl)))
    return { unchecked: `${file} was not verified: etcdutl was not found` };
  try {
    await promisify(execFile)(etcdutl, ["snapshot", "status", file, "--write-out", "json"], {
      timeout: checkTimeoutMilliseconds,
      maxBuffer: 16 * 1024 * 1024,
    });
    return {};
  } catch (error) {
    const { code, stderr = "" } = error as { code?: unknown; stderr?: string };
    // There is no exit code if etcdutl did not start, timed out or was killed.
    const isCorrupted =
      typeof code === "number" && !/permission denied|out of memory|cannot allocate memory/.test(stderr);
    return describeFailure(file, isCorrupted, stderr || "etcdutl did not finish");
  }
}

/** Runs SQLite's integrity check on a copy, because opening a killed node's database writes to it. */
async function checkSqlite(file: string, config: NodeConfig): Promise<FileCheck> {
  if (!(await exists(file)))
    return { corruption: `${file} is missing or inaccessible; check that its volume is mounted` };
  const { DatabaseSync } = await import("node:sqlite");
  try {
    await using folder = await createTemporaryDirectory(config, (await stat(file)).size);
    const copy = join(folder.path, "copy.sqlite");
    await copyFile(file, copy);
    if (await exists(`${file}-wal`)) await copyFile(`${file}-wal`, `${copy}-wal`);
    using database = new DatabaseSync(copy);
    const result = database.prepare("PRAGMA integrity_check(1)").get()?.["integrity_check"] ?? "ok";
    return result === "ok" ? {} : describeFailure(file, true, String(result));
  } catch (error) {
    const { errstr, message } = error as { errstr?: string; message: string };
    // A full disk or a permission error does not mean that the file is corrupted.
    const isCorrupted = /malformed|not a database|corrupt/i.test(`${errstr ?? ""} ${message}`);
    return describeFailure(file, isCorrupted, message);
  }
}

function describeFailure(file: string, isCorrupted: boolean, detail: string): FileCheck {
  return isCorrupted
    ? { corruption: `${file} is corrupted: ${firstLine(detail)}` }
    : { unchecked: `${file} was not verified: ${firstLine(detail)}` };
}

function firstLine(text: string): string {
  const line = text.split("\n").find((each) => each.trim() !== "") ?? "";
  return line.length > 200 ? `${line.slice(0, 200)}…` : line;
}
