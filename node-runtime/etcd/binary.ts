/** Locates the etcd binary and checks that its version is supported. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type Environment, getLauncherPrefix, locateProgram } from "../common/programs.ts";
import { EtcdError } from "./errors.ts";

/** A verified etcd binary. */
export interface EtcdBinary {
  path: string;
  version: string;
  /** The launcher command prefix. If it is empty, etcd can outlive the node, and the next start stops it. */
  launcher: readonly string[];
}

const supportedVersion = "3.6";
const installHint = `Install etcd ${supportedVersion}, then put it on the PATH or set consensus.binary or QUORUMKIT_ETCD to its path`;

/**
 * Tries `consensus.binary`, then QUORUMKIT_ETCD, then `etcd` on the PATH.
 * @throws EtcdError etcd-missing, etcd-wrong-version
 */
export async function locateEtcd(configured?: string, environment: Environment = process.env): Promise<EtcdBinary> {
  const path = locateProgram("etcd", {
    configured,
    option: "consensus.binary",
    variable: "QUORUMKIT_ETCD",
    environment,
    createError: (problem) => new EtcdError("etcd-missing", `${problem}. ${installHint}`),
  });
  const [version, launcher] = await Promise.all([checkVersion(path), getLauncherPrefix(path, environment)]);
  return { path, version, launcher };
}

async function checkVersion(path: string): Promise<string> {
  const createError = (problem: string, cause?: unknown): EtcdError =>
    new EtcdError("etcd-wrong-version", `${path} ${problem}. ${installHint}`, { cause });
  const { stdout } = await promisify(execFile)(path, ["--version"], { timeout: 10_000 }).catch((error: unknown) => {
    throw createError(`--version failed: ${error instanceof Error ? error.message.trim() : String(error)}`, error);
  });
  const version = /^etcd Version: (\d+\.\d+\.\d+\S*)$/m.exec(stdout)?.[1];
  if (version === undefined) throw createError("does not report an etcd version");
  if (!version.startsWith(`${supportedVersion}.`)) throw createError(`is etcd ${version}, not ${supportedVersion}`);
  return version;
}
