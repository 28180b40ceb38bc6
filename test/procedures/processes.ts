/** Members that run as processes on this host: how they fail, and how an operator starts them. */
import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import {
  findNodes,
  identify,
  type ProcessIdentity,
  signalProcess,
  waitForExit,
} from "../../components/provider/process/process-table.ts";
import { type Cluster, debug, type Member } from "./cluster.ts";

export interface ProcessMember extends Member {
  /** Its config file. */
  file: string;
  dataDirectory: string;
}

/** Returns the member's node, followed by its engines. */
export async function listProcesses({ file }: Pick<ProcessMember, "file">): Promise<ProcessIdentity[]> {
  const [node] = await findNodes(file);
  if (node === undefined) return [];
  const children = await readFile(`/proc/${node.pid}/task/${node.pid}/children`, "utf8").catch(() => "");
  const engines = await Promise.all(children.split(" ").filter(Boolean).map(Number).map(identify));
  return [node, ...engines.filter((engine) => engine !== undefined)];
}

/** Kills the nodes and their engines at the same time. */
export async function crash(members: readonly Pick<ProcessMember, "file">[]): Promise<void> {
  const processes = (await Promise.all(members.map(listProcesses))).flat();
  for (const process of processes) await signalProcess(process, "SIGKILL");
  for (const process of processes) assert.ok(await waitForExit(process, 60_000));
}

export async function destroyDisks(members: readonly ProcessMember[]): Promise<void> {
  await crash(members);
  for (const { id, dataDirectory } of members) {
    debug("destroying the disk of %s", id);
    await rm(dataDirectory, { recursive: true });
  }
}

/** Starts members whose hosts are up again. */
export async function start(cluster: Cluster, members: readonly Pick<ProcessMember, "file">[]): Promise<void> {
  for (const { file } of members) await cluster.shell(`quorumkit-node recover restart --config ${file} --start --yes`);
}
