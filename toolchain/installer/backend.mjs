import { randomBytes } from "node:crypto";
import { existsSync, linkSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { pulumiHome } from "./locate.mjs";
import { Problem } from "./problem.mjs";
import { capture } from "./process.mjs";

const pulumiCloudUrl = "https://api.pulumi.com";

/**
 * Returns the URL of the state backend set by the environment or by `pulumi login`, if any.
 * @param {NodeJS.ProcessEnv} env
 * @returns {string | undefined}
 */
export function getConfiguredBackend(env = process.env) {
  if (env.PULUMI_BACKEND_URL) return env.PULUMI_BACKEND_URL;
  const file = join(pulumiHome(env), "credentials.json");
  let current;
  try {
    if (existsSync(file)) ({ current } = JSON.parse(readFileSync(file, "utf8")));
  } catch {
    throw new Problem("Reading the Pulumi login", `${file} is not valid JSON`, ["log in again: pulumi login --local"]);
  }
  return current || (env.PULUMI_ACCESS_TOKEN ? pulumiCloudUrl : undefined);
}

/**
 * @param {string} url
 * @returns {boolean} whether it is a Pulumi service, which manages the encryption keys
 */
export function isServiceBackend(url) {
  return /^https?:/.test(url);
}

/** @param {NodeJS.ProcessEnv} env */
export function passphraseFile(env = process.env) {
  return join(env.XDG_CONFIG_HOME || join(homedir(), ".config"), "quorumkit", "passphrase");
}

/**
 * Creates the file with a random passphrase, readable only by its owner, unless it exists.
 * @param {string} file
 * @returns {boolean} whether this call created it
 */
export function ensurePassphrase(file) {
  if (existsSync(file)) return false;
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const temporary = mkdtempSync(join(dirname(file), ".making-"));
  try {
    const draft = join(temporary, "passphrase");
    writeFileSync(draft, `${randomBytes(32).toString("base64url")}\n`, { mode: 0o600 });
    linkSync(draft, file);
    return true;
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === "EEXIST") return false;
    throw error;
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/**
 * Ensures a backend and, if secrets are encrypted locally, a passphrase. The defaults are a local file backend and a
 * generated passphrase.
 * @param {string} cli
 * @param {(message: string) => void} log
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<NodeJS.ProcessEnv>} the variables to add for Pulumi
 */
export async function prepareBackend(cli, log, env = process.env) {
  let backend = getConfiguredBackend(env);
  if (!backend) {
    const result = await capture(cli, ["login", "--local"], {
      env: { ...env, PULUMI_SKIP_UPDATE_CHECK: "true" },
      timeout: 60_000,
    });
    if (result.code !== 0) {
      throw new Problem("Logging in to a local Pulumi backend", result.stderr.trim(), [
        "choose a backend yourself: pulumi login <url>",
      ]);
    }
    log(
      `logged in to a local Pulumi backend: the state is in ${join(userInfo().homedir, ".pulumi")} (to change it: pulumi login <url>)`,
    );
    backend = "file://~";
  }
  if (isServiceBackend(backend) || env.PULUMI_CONFIG_PASSPHRASE !== undefined || env.PULUMI_CONFIG_PASSPHRASE_FILE)
    return {};
  const file = passphraseFile(env);
  if (ensurePassphrase(file))
    log(`generated a passphrase for your stacks' secrets: ${file} (back it up: the state cannot be read without it)`);
  return { PULUMI_CONFIG_PASSPHRASE_FILE: file };
}
