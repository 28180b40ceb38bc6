/** Installs the npm packages of this repository, for the commands that need them. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { startProgress } from "../installer/terminal.mjs";
import { minimumNodeVersion } from "../installer/tools.mjs";
import { isAtLeast } from "../installer/versions.mjs";

const lockFile = join(root, "package-lock.json");

/** Stores the hash of the installed lock file. */
const hashFile = join(root, "node_modules", ".quorumkit-lock-hash");

/** Runs `npm ci` if the installed packages differ from package-lock.json. This also installs the pinned Node.js. */
export async function ensurePackages() {
  if (!isAtLeast(process.version, minimumNodeVersion)) {
    throw new Problem("Starting", `Node.js is ${process.version}, older than ${minimumNodeVersion}`, [
      "install a newer Node.js: https://nodejs.org",
    ]);
  }
  if (packagesAreInstalled()) return;
  const progress = startProgress("installing the npm packages");
  // npm must run on a Node.js outside node_modules, because it replaces the one inside.
  const path = (process.env.PATH ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  const result = await capture("npm", ["ci", "--no-audit", "--no-fund", "--loglevel=error"], {
    cwd: root,
    env: { ...process.env, PATH: path.join(delimiter) },
  });
  if (result.code !== 0) {
    progress.clear();
    const reason = result.stderr.trim().split("\n").slice(-12).join("\n") || `npm ci exited with code ${result.code}`;
    throw new Problem("Installing the npm packages (npm ci)", reason, [
      "if the registry was unreachable: check the network and `npm config get registry`, then run this again",
      "if npm is not installed: install it with Node.js, https://nodejs.org",
    ]);
  }
  writeFileSync(hashFile, `${lockHash()}\n`);
  progress.succeed("installed the npm packages");
}

/** @returns {boolean} */
function packagesAreInstalled() {
  if (!existsSync(join(root, "node_modules", ".bin", "node"))) return false;
  if (!existsSync(hashFile)) return npmRecordMatchesLock();
  return readFileSync(hashFile, "utf8").trim() === lockHash();
}

/** Whether npm's own record of node_modules matches the lock file, as it does after a manual `npm install`. */
function npmRecordMatchesLock() {
  const record = join(root, "node_modules", ".package-lock.json");
  if (!existsSync(record)) return false;
  const [installed, packages] = [record, lockFile].map((file) => JSON.parse(readFileSync(file, "utf8")).packages);
  return Object.entries(packages).every(([path, wanted]) => {
    if (!path.includes("node_modules/") || wanted.link) return true;
    const found = installed[path];
    return found ? found.version === wanted.version : Boolean(wanted.optional || wanted.devOptional || wanted.peer);
  });
}

function lockHash() {
  return createHash("sha256").update(readFileSync(lockFile)).digest("hex");
}
