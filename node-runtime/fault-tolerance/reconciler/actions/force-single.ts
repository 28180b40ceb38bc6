/** Turns the stopped local member into a single-member cluster. */
import { cp, mkdir, readdir, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration, type NodeConfig, writeYaml } from "@quorumkit/schema";
import { parse } from "yaml";
import type { ForceSingleResult } from "@quorumkit/schema/internal/recovery.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { bootstrapFromSnapshot } from "../../../backup/restore/build-etcd.ts";
import { getDataPaths, findLeftovers } from "../../../backup/restore/data-paths.ts";
import { recordRestore } from "../../../backup/restore/build.ts";
import { freePorts, writeSnapshot } from "../../../backup/restore/private-etcd.ts";
import { lockData } from "../../../backup/restore/guard.ts";
import {
  discardWork,
  finishSwitch,
  planSwitch,
  switchData,
  createWorkPaths,
  type WorkPaths,
} from "../../../backup/restore/switch.ts";
import { revisionGap } from "../../../backup/restore/restore-data.ts";
import type { ClusterEvent } from "../../../cluster/events/event.ts";
import { readLocalData } from "../../../cluster/formation/records.ts";
import { locateEtcd } from "../../../etcd/binary.ts";
import { commitWholeLog } from "../../../etcd/log/commit.ts";
import { etcdConfigYaml, type EtcdPlan, logDirectory, planEtcd } from "../../../etcd/plan.ts";
import { type ProcessExit, startProcess } from "../../../process/child-process.ts";
import { EtcdClient } from "../../../store/etcd/client.ts";
import { allKeys } from "../../../store/etcd/convert.ts";
import type { Store } from "../../../store/store.ts";
import { ActionError } from "./cluster-calls.ts";
import type { LocalNode } from "./local-node.ts";

type SurvivingData = Omit<ForceSingleResult, "moved_to">;

const stopTimeoutMilliseconds = 30_000;

/**
 * Copies the data, runs etcd with force-new-cluster on the copy, and bootstraps a single-member cluster from the result.
 * Revisions are raised far above the old ones so that none is reused. The new data then replaces the old, which is moved
 * aside unmodified. The node must be stopped.
 * @throws BackupError if the node is running or the data cannot be built; ActionError with the reason. Nothing is
 *   changed on failure
 */
export async function forceSingle(node: LocalNode): Promise<ForceSingleResult> {
  const { config, report } = node;
  const own = await readLocalData(config.storage);
  if (own.kind !== "member" && own.kind !== "started") {
    throw new ActionError(
      `${config.storage.dataDir} contains no member data: restore a backup (quorumkit-node restore-data) instead`,
    );
  }
  const plan = planEtcd(config, { initialCluster: [], state: "existing" });
  const paths = getDataPaths(config);
  const lock = await lockData(paths);
  const work = createWorkPaths(paths, "etcd");
  try {
    // An interrupted run leaves its working copy behind, and this run may need the space.
    await finishSwitch(paths.dataDirectory);
    for (const path of await findLeftovers(paths)) await rm(path, { recursive: true, force: true });
    const surviving = await buildNewCluster(node, plan, work);
    const { journal: note, replaced } = await planSwitch(paths, work, Date.now());
    await switchData(paths.dataDirectory, note);
    report(`${plan.name} is now the only member`);
    return { moved_to: replaced ?? paths.dataDirectory, ...surviving };
  } catch (error) {
    await discardWork(work);
    throw error;
  } finally {
    lock.release();
  }
}

/** Builds the new cluster's data next to the old data. */
async function buildNewCluster(node: LocalNode, plan: EtcdPlan, work: WorkPaths): Promise<SurvivingData> {
  const { config, report } = node;
  const { path: program } = await locateEtcd(config.consensus.binary);
  const copy = join(work.directory, "copy");
  await mkdir(copy, { recursive: true, mode: 0o700 });
  await copyData(plan, copy);
  await commitWholeLog(planForCopy(plan, copy).logDirectory);
  report(`copied the data of ${plan.name}`);
  const snapshot = join(copy, "alone.db");
  const limit = parseDuration(config.faultTolerance.recoveryTimeout);
  const surviving = await runForceNewCluster(planForCopy(plan, copy), { program, folder: copy, snapshot, limit });
  report(`${plan.name} has ${surviving.keys} keys at revision ${surviving.revision}`);
  const fill = (store: Store): Promise<void> =>
    recordRestore(store, createForceSingleEvent(config, surviving, Date.now()));
  await bootstrapFromSnapshot({ config, ...work, snapshot, raiseRevision: revisionGap, fill, signal: undefined });
  await rm(copy, { recursive: true });
  return surviving;
}

function createForceSingleEvent({ node }: NodeConfig, { revision, keys }: SurvivingData, now: number): ClusterEvent {
  return {
    type: "recovery",
    id: `force-single/${node.id}/${now}`,
    at: new Date(now).toISOString(),
    written_by: node.id,
    condition: "quorum-lost",
    node: node.id,
    action: "force-single",
    outcome: "succeeded",
    detail: `${node.id} is now a single-member cluster with ${keys} keys as of revision ${revision}; writes that only the lost members had are lost`,
  };
}

async function copyData(plan: EtcdPlan, to: string): Promise<void> {
  const from = [plan.etcdDirectory, ...(plan.walDirectory === undefined ? [] : [plan.walDirectory])];
  const bytes = (await Promise.all(from.map(getTotalSize))).reduce((sum, size) => sum + size, 0);
  const { bavail, bsize } = await statfs(to);
  // Space for the copy, its snapshot, and the data restored from that.
  if (bavail * bsize < bytes * 4) {
    throw new ActionError(
      `${plan.dataDirectory} has ${bavail * bsize} bytes free, but ${bytes * 4} are required: free disk space`,
    );
  }
  for (const [index, path] of from.entries()) {
    await cp(path, join(to, index === 0 ? "etcd" : "wal"), { recursive: true, preserveTimestamps: true });
  }
}

function planForCopy(plan: EtcdPlan, copy: string): EtcdPlan {
  const walDirectory = plan.walDirectory === undefined ? undefined : join(copy, "wal");
  const log = walDirectory ?? logDirectory({ dataDir: copy, walDir: undefined });
  return { ...plan, dataDirectory: copy, etcdDirectory: join(copy, "etcd"), walDirectory, logDirectory: log };
}

async function getTotalSize(path: string): Promise<number> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return 0;
  if (!found.isDirectory()) return found.size;
  const names = await readdir(path);
  const sizes = await Promise.all(names.map((name) => getTotalSize(join(path, name))));
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** Runs etcd on private ports to drop the other members, and writes a snapshot. */
async function runForceNewCluster(
  plan: EtcdPlan,
  { program, folder, snapshot, limit }: { program: string; folder: string; snapshot: string; limit: number },
): Promise<SurvivingData> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const isolated: EtcdPlan = { ...plan, tls: undefined, listenHost: "127.0.0.1", clientPort, peerPort };
  const url = `http://127.0.0.1:${clientPort}`;
  const config = {
    ...(parse(etcdConfigYaml({ ...isolated, clientUrl: url })) as Record<string, unknown>),
    "force-new-cluster": true,
    // There are no peers to compare hashes with.
    "feature-gates": "",
  };
  const file = join(folder, "etcd.yaml");
  await writeFile(file, writeYaml(config), { mode: 0o600 });
  let fatal: string | undefined;
  const take = (line: string): string => {
    // A stack trace would push this line out of the last lines that are kept.
    if (/"level":"(?:fatal|panic|error)"|panic:/.test(line)) fatal = line;
    return line;
  };
  const child = await startProcess([program, "--config-file", file], { cwd: folder, onLine: take });
  let exit: ProcessExit | undefined;
  void child.ended.then((end) => {
    exit = end;
  });
  const client = new EtcdClient({ endpoints: [url], timeoutMilliseconds: 2_000 });
  try {
    const deadline = performance.now() + limit;
    for (let last = "it does not respond"; ;) {
      if (exit !== undefined) throw new ActionError(describeExit(exit, fatal));
      if (performance.now() > deadline)
        throw new ActionError(`etcd did not form a single-member cluster in time: ${last}`);
      try {
        const { members } = await client.memberList(true);
        const names = members.map(({ name }) => name).join(", ");
        if (members.length !== 1) throw new ActionError(`etcd still lists ${names} as members`);
        const { header, count } = await client.range({ ...allKeys, count_only: true });
        await writeSnapshot(client, snapshot);
        return { revision: Number(header.revision), keys: Number(count) };
      } catch (error) {
        if (error instanceof ActionError) throw error;
        last = getErrorMessage(error);
      }
      await delay(100);
    }
  } finally {
    client.close();
    await child.end(stopTimeoutMilliseconds);
  }
}

function describeExit({ code, signal, lastLines }: ProcessExit, fatal: string | undefined): string {
  const status = signal ?? `exit code ${String(code)}`;
  return `etcd exited (${status}) before it formed a single-member cluster: ${fatal ?? lastLines.at(-1) ?? ""}`;
}
