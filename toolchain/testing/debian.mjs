import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { toolsDirectory, withLock } from "../installer/cache.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { startProgress } from "../installer/terminal.mjs";

/** Debian packages run this before they start a service. Exit code 101 forbids the start. */
const policyFile = "/usr/sbin/policy-rc.d";

/**
 * @param {string[]} packages
 * @returns {Promise<string[]>} those that aren't installed
 */
async function findMissingPackages(packages) {
  const result = await capture("dpkg-query", ["-W", "-f", "${Package} ${db:Status-Status}\n", ...packages]);
  const installed = new Set(
    result.stdout
      .split("\n")
      .filter((line) => line.endsWith(" installed"))
      .map((line) => line.split(" ")[0]),
  );
  return packages.filter((name) => !installed.has(name));
}

/** @param {string[]} args */
async function apt(args) {
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const result = await capture("apt-get", ["-qq", "-o", "DPkg::Lock::Timeout=300", ...args], { env });
  if (result.code !== 0)
    throw new Error(`apt-get ${args[0]}: ${result.stderr.trim().split("\n").slice(-6).join("\n")}`);
}

/** @param {string[]} packages */
async function install(packages) {
  const createsPolicy = !existsSync(policyFile);
  if (createsPolicy) writeFileSync(policyFile, "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  try {
    await apt(["update"]);
    await apt(["install", "--yes", "--no-install-recommends", ...packages]);
  } finally {
    if (createsPolicy) rmSync(policyFile, { force: true });
  }
}

/**
 * Installs missing Debian packages without starting their services. If the user is not root, throws with the command to run.
 * @param {string[]} packages
 */
export async function ensureDebianPackages(packages) {
  const missing = await findMissingPackages(packages);
  if (missing.length === 0) return;
  const step = `Installing ${missing.join(", ")}`;
  const command = `apt-get update && apt-get install --no-install-recommends ${missing.join(" ")}`;
  if ((await capture("apt-get", ["--version"])).code !== 0) {
    throw new Problem(step, "this is not a Debian system, so the packages cannot be installed automatically", [
      `install the equivalents of these Debian packages: ${missing.join(", ")}`,
    ]);
  }
  if (process.getuid?.() !== 0)
    throw new Problem(step, "installing packages requires root", [`run: sudo sh -c '${command}'`]);
  const progress = startProgress(`installing ${missing.join(", ")} (apt-get)`);
  try {
    // Otherwise, one installation could remove the policy file while another still needs it.
    await withLock(
      join(toolsDirectory(), "apt.lock"),
      () => undefined,
      () => install(missing),
    );
    progress.succeed(`installed ${missing.join(", ")}`);
  } catch (error) {
    progress.clear();
    throw new Problem(step, /** @type {Error} */ (error).message, [`run it yourself: ${command}`]);
  }
}
