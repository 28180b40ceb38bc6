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

const wantedVersion = "3.6";
const howToGet = `Install etcd ${wantedVersion}, and name it in consensus.binary or QUORUMKIT_ETCD or put it on the PATH`;

/** Tries `consensus.binary`, then QUORUMKIT_ETCD, then `etcd` on the PATH. @throws EtcdError etcd-missing, etcd-wrong-version */
export async function locateEtcd(configured?: string, environment: Environment = process.env): Promise<EtcdBinary> {
  const path = await locateProgram("etcd", {
    ...{ configured, option: "consensus.binary", variable: "QUORUMKIT_ETCD", environment },
    createError: (problem) => new EtcdError("etcd-missing", `${problem}. ${howToGet}`),
  });
  const [version, launcher] = await Promise.all([checkVersion(path), getLauncherPrefix(path, environment)]);
  return { path, version, launcher };
}

async function checkVersion(path: string): Promise<string> {
  const refuse = (problem: string, cause?: unknown): EtcdError =>
    new EtcdError("etcd-wrong-version", `${path} ${problem}. ${howToGet}`, { cause });
  const { stdout } = await promisify(execFile)(path, ["--version"], { timeout: 10_000 }).catch((error: unknown) => {
    throw refuse(`--version failed: ${error instanceof Error ? error.message.trim() : String(error)}`, error);
  });
  const version = /^etcd Version: (\d+\.\d+\.\d+\S*)$/m.exec(stdout)?.[1];
  if (version === undefined) throw refuse("does not say that it is an etcd");
  if (!version.startsWith(`${wantedVersion}.`)) throw refuse(`is etcd ${version}, not ${wantedVersion}`);
  return version;
}
