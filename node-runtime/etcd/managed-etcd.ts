/** Starts the node's managed etcd, which is supervised, restarted if it exits, and stopped last. */
import { X509Certificate } from "node:crypto";
import { lookup } from "node:dns/promises";
import { constants } from "node:fs";
import { access, mkdir } from "node:fs/promises";
import { isIP } from "node:net";
import { dirname } from "node:path";
import { commonHostOf } from "@quorumkit/schema";
import type { Logger } from "pino";
import { tryToBind } from "@quorumkit/schema/internal/kit/try-to-bind.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { BackoffLimits } from "../process/child-process.ts";
import { replaceFile } from "../common/files.ts";
import { type DirectoryLock, lockDirectory } from "../store/embedded/lock.ts";
import { readMaterial } from "../tls/material.ts";
import { type EtcdBinary, locateEtcd } from "./binary.ts";
import { isTooLargeToHash } from "./database-file.ts";
import { EtcdError, fileError } from "./errors.ts";
import { stopLeftover } from "./leftover.ts";
import { etcdConfigYaml, type EtcdPlan, type EtcdHostInfo } from "./plan.ts";
import { EtcdSupervisor, type ManagedEtcd } from "./supervisor.ts";

export interface ManagedEtcdOptions {
  plan: EtcdPlan;
  log: Logger;
  /** Defaults to the result of `locateEtcd`. */
  binary?: EtcdBinary;
  /** How long etcd may take to stop before it is killed. Default 15,000 ms. */
  stopLimitMilliseconds?: number;
  /** Delay between restarts. Default 100 ms to 10 s, with jitter. */
  backoff?: BackoffLimits;
  /** Aborts a startup that is still waiting for other members. */
  signal?: AbortSignal | undefined;
}

const defaultStopLimit = 15_000;
const defaultBackoff: BackoffLimits = { initial: 100, max: 10_000 };

/**
 * Starts etcd on the plan's data directory and keeps it running until `stop`. Resolves once the member participates in Raft.
 * etcd 3.6 opens its client port only after it has a quorum; `whenServing` waits for that. If the member has been removed,
 * the result is in the phase `removed`. A failed start leaves nothing running and the directory unchanged except for the
 * config file.
 * @throws EtcdError
 */
export async function startManagedEtcd(options: ManagedEtcdOptions): Promise<ManagedEtcd> {
  const { plan, log, stopLimitMilliseconds = defaultStopLimit, backoff = defaultBackoff, signal } = options;
  const binary = options.binary ?? (await locateEtcd(plan.binary));
  const { dataDirectory } = plan;
  const lock = await lockData(dataDirectory);
  try {
    const hostInfo = await prepareHost(plan, log, stopLimitMilliseconds);
    const configure = () => writeConfig(plan, etcdConfigYaml(plan, { ...hostInfo, isLarge: isTooLargeToHash(plan) }));
    const { release } = lock;
    const supervisor = new EtcdSupervisor({ plan, log, binary, stopLimitMilliseconds, backoff, configure, release });
    await supervisor.start(signal);
    return supervisor;
  } catch (error) {
    lock.release();
    throw error;
  }
}

/**
 * Checks that etcd could start, without starting it. This reports host problems before the cluster adds a member that cannot
 * run.
 * @throws EtcdError
 */
export async function requireStartable(plan: EtcdPlan, log: Logger): Promise<void> {
  const lock = await lockData(plan.dataDirectory);
  try {
    await prepareHost(plan, log, defaultStopLimit);
  } finally {
    lock.release();
  }
}

async function prepareHost(plan: EtcdPlan, log: Logger, limitMilliseconds: number): Promise<EtcdHostInfo> {
  await stopLeftover(plan, log, limitMilliseconds);
  const commonHost = await checkCertificates(plan);
  const listenAddress = await resolveListenHost(plan);
  await requireFreePorts(plan, listenAddress);
  return { listenAddress, commonHost };
}

async function lockData(directory: string): Promise<DirectoryLock> {
  await access(directory, constants.R_OK | constants.W_OK | constants.X_OK).catch((error: unknown) => {
    // The lock creates a missing directory.
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw fileError(error, directory, "storage.data_dir");
  });
  try {
    return lockDirectory(directory);
  } catch (error) {
    const { code, message } = error as { code?: unknown; message: string };
    if (code === "store_locked") throw new EtcdError("etcd-data-in-use", message, { cause: error });
    throw fileError((error as Error).cause ?? error, directory, "storage.data_dir");
  }
}

/**
 * etcd's own certificate errors do not name the option.
 * @returns the host name shared by all nodes' certificates
 */
async function checkCertificates({ tls, clientUrl }: EtcdPlan): Promise<string | undefined> {
  if (tls === undefined) return undefined;
  const { cert } = await readMaterial("p2p.tls", tls).catch((error: unknown) => {
    throw new EtcdError("etcd-certificates", getErrorMessage(error), { cause: error });
  });
  // A wildcard match implies nothing about the other nodes' certificates.
  return new X509Certificate(cert).checkHost(commonHostOf(new URL(clientUrl).hostname), {
    subject: "never",
    wildcards: false,
  });
}

async function writeConfig({ configFile, walDirectory }: EtcdPlan, text: string): Promise<void> {
  try {
    if (walDirectory !== undefined) await mkdir(dirname(walDirectory), { recursive: true, mode: 0o700 });
    await replaceFile(configFile, text, 0o600);
  } catch (error) {
    throw fileError(error, configFile, "storage.data_dir");
  }
}

// The listen address and ports are checked here because etcd's own errors do not name the option.

type Listener = Pick<EtcdPlan, "listenHost" | "clientPort" | "peerPort">;

/**
 * etcd binds IP addresses, not host names.
 * @throws EtcdError etcd-address-unavailable
 */
async function resolveListenHost({ listenHost }: Listener): Promise<string> {
  if (isIP(listenHost) !== 0) return listenHost;
  try {
    return (await lookup(listenHost)).address;
  } catch (error) {
    throw new EtcdError(
      "etcd-address-unavailable",
      `api.host: cannot resolve ${listenHost}. Set it to one of this host's addresses`,
      { cause: error },
    );
  }
}

/** @throws EtcdError etcd-port-in-use, etcd-address-unavailable; it names every port that can't be bound */
async function requireFreePorts({ clientPort, peerPort }: Listener, address: string): Promise<void> {
  const wanted = [
    { option: "consensus.client_port", port: clientPort },
    { option: "consensus.peer_port", port: peerPort },
  ];
  const problems = await Promise.all(
    wanted.map(async ({ option, port }) => {
      const code = await tryToBind(address, port);
      return code === undefined ? undefined : { code, message: describeBindError(option, address, port, code) };
    }),
  );
  const found = problems.filter((problem) => problem !== undefined);
  const [first] = found;
  if (first === undefined) return;
  const code = first.code === "EADDRINUSE" ? "etcd-port-in-use" : "etcd-address-unavailable";
  throw new EtcdError(code, found.map(({ message }) => message).join("\n"));
}

function describeBindError(option: string, address: string, port: number, code: string): string {
  if (code === "EADDRINUSE") {
    return `${option}: port ${port} is already in use on ${address}. Stop the process that uses it, or set ${option} to a different port`;
  }
  if (code === "EACCES") return `${option}: port ${port} requires root privileges. Set ${option} to 1024 or higher`;
  if (code === "EADDRNOTAVAIL")
    return `api.host: ${address} is not an address of this host. Set it to one of this host's addresses`;
  return `${option}: etcd cannot listen on ${address} port ${port} (${code})`;
}
