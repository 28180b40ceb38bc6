/**
 * Handles an etcd that outlived its node, found through a PID file in the data directory. It is restarted rather than
 * adopted: its output is lost, its config may differ, and its exit would go unnoticed.
 */
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { exists } from "../common/files.ts";
import { terminateProcess, readPidFile, writePidFile, type ProcessIdentity } from "../process/process-identity.ts";
import { EtcdError, fileError } from "./errors.ts";
import type { EtcdPlan } from "./plan.ts";

type EtcdPaths = Pick<EtcdPlan, "dataDirectory" | "configFile">;

export function getPidFile(dataDirectory: string): string {
  return join(dataDirectory, "etcd.pid");
}

/** @throws EtcdError if the PID file cannot be written */
export async function recordProcess({ dataDirectory }: EtcdPaths, pid: number): Promise<void> {
  const file = getPidFile(dataDirectory);
  await writePidFile(file, pid).catch((error: unknown) => {
    throw fileError(error, file, "storage.data_dir");
  });
}

export async function removePidFile({ dataDirectory }: EtcdPaths): Promise<void> {
  await rm(getPidFile(dataDirectory), { force: true });
}

/**
 * Stops an etcd that is still running on this data. Signals the process only if its PID and start time match the PID file
 * and it was started with this config file.
 * @param limitMilliseconds delay between SIGTERM and SIGKILL
 * @returns whether there was such a process
 * @throws EtcdError etcd-data-in-use if it does not exit
 */
export async function stopLeftover(plan: EtcdPaths, log: Logger, limitMilliseconds: number): Promise<boolean> {
  const found = (await readPidFile(getPidFile(plan.dataDirectory)))?.running;
  const leftover = found !== undefined && isOurs(found, plan) ? found : undefined;
  if (leftover !== undefined) {
    const { pid } = leftover;
    log.warn({ pid }, "stopping an etcd process left over from an earlier run of this node");
    if (!(await terminateProcess(leftover, limitMilliseconds))) {
      throw new EtcdError(
        "etcd-data-in-use",
        `etcd from an earlier run (process ${pid}) did not exit. Stop it manually`,
      );
    }
  }
  await removePidFile(plan);
  return leftover !== undefined;
}

/** An exiting process has an empty command line but may still hold ports. */
function isOurs({ command }: ProcessIdentity, { configFile }: EtcdPaths): boolean {
  return command.length === 0 || command[command.indexOf("--config-file") + 1] === configFile;
}

/**
 * Moves a removed member's data from `<data_dir>/etcd` to `<data_dir>/etcd-removed-<member id>-<n>`, and a separate WAL
 * directory likewise. etcd would never accept the data again, but an operator may still need it.
 * @returns the new path
 * @throws EtcdError etcd-data-not-moved
 */
export async function moveAside(
  { dataDirectory, etcdDirectory, walDirectory }: EtcdPlan,
  memberId: string | undefined,
): Promise<string> {
  const to = await findUnusedName(join(dataDirectory, `etcd-removed-${memberId ?? "unknown"}`));
  try {
    await rename(etcdDirectory, to);
    if (walDirectory !== undefined && (await exists(walDirectory))) {
      await rename(walDirectory, await findUnusedName(`${walDirectory}-removed-${memberId ?? "unknown"}`));
    }
  } catch (error) {
    throw new EtcdError(
      "etcd-data-not-moved",
      `cannot move the removed member's data to ${to}: ${(error as Error).message}. ` +
        `Move ${etcdDirectory} away manually before this node rejoins`,
      { cause: error },
    );
  }
  return to;
}

async function findUnusedName(base: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const name = `${base}-${number}`;
    if (!(await exists(name))) return name;
  }
}
