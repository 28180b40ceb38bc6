import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { homedir, hostname } from "node:os";
import { dirname, join, relative } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

const lockStaleAfterMs = 30_000;
const lockRefreshMs = 5_000;

/**
 * @param {NodeJS.ProcessEnv} env
 * @returns {string} the cache folder for downloaded and built tools
 */
export function toolsDirectory(env = process.env) {
  return join(env.XDG_CACHE_HOME || join(homedir(), ".cache"), "quorumkit", "tools");
}

/**
 * @param {string} folder
 * @returns {string[]} all files under it, in a deterministic order
 */
function listFiles(folder) {
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) => (entry.isDirectory() ? listFiles(join(folder, entry.name)) : [join(folder, entry.name)]))
    .sort();
}

/**
 * Computes a cache key from the inputs of a build. It does not depend on the location of the folders.
 * @param {string[]} folders whose files are hashed
 * @param {string[]} settings flags, versions, platform
 * @returns {string} 16 hexadecimal digits
 */
export function contentKey(folders, settings) {
  const hash = createHash("sha256");
  for (const folder of folders) {
    for (const file of listFiles(folder)) {
      hash
        .update(`${relative(folder, file).replaceAll("\\", "/")}\0`)
        .update(readFileSync(file))
        .update("\0");
    }
  }
  return hash.update(JSON.stringify(settings)).digest("hex").slice(0, 16);
}

/**
 * Creates a folder atomically: `fill` writes to a temporary folder, which is then renamed. If a concurrent run has created
 * the folder first, that one is kept.
 * @param {string} directory
 * @param {(temporary: string) => Promise<void>} fill
 */
export async function publishDirectory(directory, fill) {
  mkdirSync(dirname(directory), { recursive: true });
  const temporary = mkdtempSync(join(dirname(directory), ".making-"));
  try {
    await fill(temporary);
    try {
      renameSync(temporary, directory);
    } catch (error) {
      if (!existsSync(directory)) throw error;
    }
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/**
 * @param {string} file
 * @returns {{ pid: number, stale: boolean } | undefined}
 */
function readLock(file) {
  try {
    const { pid, host } = JSON.parse(readFileSync(file, "utf8"));
    if (Date.now() - statSync(file).mtimeMs > lockStaleAfterMs) return { pid, stale: true };
    if (host !== hostname()) return { pid, stale: false };
    try {
      process.kill(pid, 0);
      return { pid, stale: false };
    } catch (error) {
      return { pid, stale: /** @type {NodeJS.ErrnoException} */ (error).code === "ESRCH" };
    }
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === "ENOENT") return undefined;
    // The file is incomplete: its owner is still writing it, or died while doing so.
    return { pid: 0, stale: existsSync(file) && Date.now() - statSync(file).mtimeMs > lockStaleAfterMs };
  }
}

/**
 * Runs `work` while holding the lock file, so that two runs do not build the same tool. The lock only saves work: {@link
 * publishDirectory} is correct without it, so a stale lock is simply removed.
 * @template T
 * @param {string} file
 * @param {(pid: number) => void} onWait called once with the owner's pid
 * @param {() => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function withLock(file, onWait, work) {
  mkdirSync(dirname(file), { recursive: true });
  const token = JSON.stringify({ pid: process.pid, host: hostname(), id: randomUUID() });
  let notified = false;
  for (;;) {
    try {
      writeFileSync(file, token, { flag: "wx" });
      break;
    } catch (error) {
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EEXIST") throw error;
    }
    const owner = readLock(file);
    if (owner?.stale) rmSync(file, { force: true });
    else if (owner) {
      if (!notified) onWait(owner.pid);
      notified = true;
      await sleep(250);
    }
  }
  const timer = setInterval(() => {
    if (existsSync(file)) utimesSync(file, new Date(), new Date());
  }, lockRefreshMs);
  try {
    return await work();
  } finally {
    clearInterval(timer);
    if (existsSync(file) && readFileSync(file, "utf8") === token) rmSync(file, { force: true });
  }
}
