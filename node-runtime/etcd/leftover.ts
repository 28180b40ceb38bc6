/**
 * An etcd that outlived its node. It is stopped and started anew, not adopted: what it writes goes nowhere, it may run
 * with another config, and nobody would be told of its end. A file in the data directory says which process it is.
 */
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "pino";
import { exists } from "../common/files.ts";
import { endProcess, notedProcess, noteProcess, type ProcessIdentity } from "../process/process-identity.ts";
import { EtcdError, fileError } from "./errors.ts";
import type { EtcdPlan } from "./plan.ts";

type Place = Pick<EtcdPlan, "dataDirectory" | "configFile">;

/** Says which process runs on the data of a directory. */
export function processFile(dataDirectory: string): string {
  return join(dataDirectory, "etcd.pid");
}

/** Notes the process that runs on this data now. @throws EtcdError where it can't be noted */
export async function recordProcess({ dataDirectory }: Place, pid: number): Promise<void> {
  const file = processFile(dataDirectory);
  await noteProcess(file, pid).catch((error: unknown) => {
    throw fileError(error, file, "storage.data_dir");
  });
}

export async function forgetProcess({ dataDirectory }: Place): Promise<void> {
  await rm(processFile(dataDirectory), { force: true });
}

/**
 * Stops an etcd that still runs on this data: only a process with the noted number and start that was started with this
 * config file is signalled.
 * @param limitMilliseconds until SIGKILL follows SIGTERM
 * @returns whether there was one
 * @throws EtcdError etcd-data-in-use where it does not end
 */
export async function stopLeftover(plan: Place, log: Logger, limitMilliseconds: number): Promise<boolean> {
  const found = (await notedProcess(processFile(plan.dataDirectory)))?.running;
  const leftover = found !== undefined && isOurs(found, plan) ? found : undefined;
  if (leftover !== undefined) {
    const { pid } = leftover;
    log.warn({ pid }, "an etcd of an earlier run of this node is still there and is stopped");
    if (!(await endProcess(leftover, limitMilliseconds))) {
      throw new EtcdError("etcd-data-in-use", `etcd of an earlier run (process ${pid}) does not end. Stop it`);
    }
  }
  await forgetProcess(plan);
  return leftover !== undefined;
}

/** A process that is ending has no command line any more, and may still hold ports. */
function isOurs({ command }: ProcessIdentity, { configFile }: Place): boolean {
  return command.length === 0 || command[command.indexOf("--config-file") + 1] === configFile;
}

/**
 * Moves the data of a member that was removed out of the way, since etcd would refuse it for ever and a person may still
 * want it: `<data_dir>/etcd` to `<data_dir>/etcd-removed-<member id>-<n>`, and a log directory of its own likewise.
 * @returns where the data is now
 * @throws EtcdError etcd-data-not-moved
 */
export async function moveAside(
  { dataDirectory, etcdDirectory, walDirectory }: EtcdPlan,
  memberId: string | undefined,
): Promise<string> {
  const to = await freeName(join(dataDirectory, `etcd-removed-${memberId ?? "unknown"}`));
  try {
    await rename(etcdDirectory, to);
    if (walDirectory !== undefined && (await exists(walDirectory))) {
      await rename(walDirectory, await freeName(`${walDirectory}-removed-${memberId ?? "unknown"}`));
    }
  } catch (error) {
    throw new EtcdError(
      "etcd-data-not-moved",
      `the data of the removed member could not be moved to ${to}: ${(error as Error).message}. ` +
        `Move ${etcdDirectory} away yourself before this node joins again`,
      { cause: error },
    );
  }
  return to;
}

async function freeName(base: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const name = `${base}-${number}`;
    if (!(await exists(name))) return name;
  }
}
