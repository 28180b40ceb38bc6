/** Inspects the local node's process, files and disk without calling its API. */
import { execFile } from "node:child_process";
import { copyFile, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { exists } from "../../../common/files.ts";
import { createTemporaryDirectory } from "../../../common/temporary-files.ts";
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
    const database = running || file === undefined ? null : await checkSqlite(file, config);
    return {
      ...base,
      hasData: file !== undefined,
      removed: false,
      crashed: hasLog && !running,
      damage: { database, log: null },
    };
  }
  const own = await readLocalData(config.storage).catch((error: unknown) => (error as Error).message);
  if (typeof own === "string") {
    return { ...base, hasData: true, removed: false, crashed: !running, damage: { database: own, log: null } };
  }
  const hasData = own.kind === "member" || own.kind === "started" || own.kind === "lost";
  // The node removes etcd's PID file on a graceful stop.
  const crashed = !running && (await exists(join(dataDir, "etcd.pid")));
  const [database, log] =
    running || own.kind === "removed" || !hasData
      ? [null, null]
      : await Promise.all([
          checkEtcdDatabase(join(dataDir, "etcd", "member", "snap", "db"), config.consensus.binary),
          checkLog(logDirectory(config.storage)),
        ]);
  return { ...base, hasData, removed: own.kind === "removed", crashed, damage: { database, log } };
}

async function readDisk(directory: string): Promise<LocalFacts["disk"]> {
  for (let path = directory; ; path = dirname(path)) {
    const found = await statfs(path).catch(() => undefined);
    if (found !== undefined) return { freeBytes: found.bavail * found.bsize, totalBytes: found.blocks * found.bsize };
    if (path === dirname(path)) return null;
  }
}

const checkTimeoutMilliseconds = 120_000;

/** @returns a description of the corruption, or null if the file is intact or cannot be checked here */
async function checkEtcdDatabase(file: string, binary: string | undefined): Promise<string | null> {
  return (await exists(file)) ? checkEtcd(file, binary) : `${file} is missing`;
}

/** Uses etcdutl, which is next to the etcd binary and reads every page and key. */
export async function checkEtcd(file: string, binary: string | undefined): Promise<string | null> {
  const etcd = await locateEtcd(binary).catch(() => undefined);
  const etcdutl = etcd === undefined ? undefined : join(dirname(etcd.path), "etcdutl");
  if (etcdutl === undefined || !(await exists(etcdutl))) return null;
  try {
    await promisify(execFile)(etcdutl, ["snapshot", "status", file, "--write-out", "json"], {
      timeout: checkTimeoutMilliseconds,
      maxBuffer: 16 * 1024 * 1024,
    });
    return null;
  } catch (error) {
    const { killed, stderr } = error as { killed?: boolean; stderr?: string };
    if (killed === true) return null;
    return `${file} is corrupted: ${firstLine(stderr ?? String(error))}`;
  }
}

/** Runs SQLite's integrity check on a copy, because opening a killed node's database writes to it. */
async function checkSqlite(file: string, config: NodeConfig): Promise<string | null> {
  if (!(await exists(file))) return `${file} is missing or inaccessible; check that its volume is mounted`;
  const { DatabaseSync } = await import("node:sqlite");
  try {
    await using folder = await createTemporaryDirectory(config, (await stat(file)).size);
    const copy = join(folder.path, "copy.sqlite");
    await copyFile(file, copy);
    if (await exists(`${file}-wal`)) await copyFile(`${file}-wal`, `${copy}-wal`);
    const database = new DatabaseSync(copy);
    try {
      const row = database.prepare("PRAGMA integrity_check(1)").get();
      const result = row?.["integrity_check"] ?? "ok";
      return result === "ok" ? null : `${file} is corrupted: ${firstLine(String(result))}`;
    } finally {
      database.close();
    }
  } catch (error) {
    const { errstr, message } = error as { errstr?: string; message: string };
    // A full disk or a permission error does not mean that the file is corrupted.
    const broken = /malformed|not a database|corrupt/i.test(`${errstr ?? ""} ${message}`);
    return broken ? `${file} is corrupted: ${firstLine(message)}` : null;
  }
}

function firstLine(text: string): string {
  const line = text.split("\n").find((each) => each.trim() !== "") ?? "";
  return line.length > 200 ? `${line.slice(0, 200)}…` : line;
}
