/** Checks that a cluster keeps its quorum and its copies while one member restarts. */
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import type { NodeConfig } from "@quorumkit/schema";
import { peerApiAddress } from "../../plan/endpoints.ts";
import { getRestartPolicy, requireSafeRestart, type WaitOptions } from "../cluster/safe-stop.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";

/**
 * Waits until the cluster can do without this member. Otherwise throws before changing anything,
 * and lists the members that are not ready and why. `config` is the running config. Members that were already restarted for
 * this change may listen at their addresses in `wanted`.
 * @param responds false if the member runs but does not respond. Its etcd may still vote
 */
export async function requireQuorumWithout(
  config: NodeConfig,
  wanted: NodeConfig,
  options: WaitOptions & { probe?: (address: string) => Promise<ReadyResponse | undefined> },
  responds = true,
): Promise<void> {
  const others = config.cluster.peers.filter(({ role }) => role === "member");
  if (config.node.role !== "member" || others.length === 0) return;
  const { probe: probeAddress = (address: string) => fetchReadiness(address, 2_000, options.signal) } = options;
  const probe = async (peer: (typeof others)[number]): Promise<MemberView> => {
    const later = wanted.cluster.peers.find(({ id }) => id === peer.id);
    const addresses = [peerApiAddress(config, peer), ...(later === undefined ? [] : [peerApiAddress(wanted, later)])];
    const responses = await Promise.all([...new Set(addresses)].map((address) => probeAddress(address)));
    const response = responses.find((each) => each?.nodeId === peer.id);
    return response?.ready === true
      ? { id: peer.id, voter: true, state: "ready", redundancy: response.redundancy }
      : { id: `${peer.id} ${describeNotReady(response)}`, voter: true, state: "unready" };
  };
  const { id } = config.node;
  const check = async () => {
    const peers = await Promise.all(others.map(probe));
    const hasQuorum = peers.some(({ state }) => state === "ready");
    const members: MemberView[] = [
      { id, voter: true, state: responds ? "ready" : hasQuorum ? "unready" : "down" },
      ...peers,
    ];
    return { members, decision: decideStop(members, [id], getRestartPolicy(members.length)) };
  };
  await requireSafeRestart([id], check, options);
}

function describeNotReady(response: ReadyResponse | undefined): string {
  return response === undefined ? "(does not respond)" : `(${response.reasons.join("; ")})`;
}

/**
 * A removed node does not rejoin automatically, because its data directory records the removal. Recreating the resource
 * readmits it, so this renames the record. The node moved its old data when it was removed.
 * @returns whether there was a removal record
 */
export async function archiveRemovalRecord(dataDirectory: string): Promise<boolean> {
  const file = join(dataDirectory, "member.json");
  let record: unknown;
  try {
    record = JSON.parse(await readFile(file, "utf8"));
  } catch {
    // The record is missing, or it is corrupted and the node reports that.
    return false;
  }
  if (typeof record !== "object" || record === null) return false;
  const { removed_at: removedAt, member_id: memberId } = record as Record<string, unknown>;
  if (typeof removedAt !== "string" || typeof memberId !== "string") return false;
  await rename(join(dataDirectory, "formation.json"), join(dataDirectory, `formation-removed-${memberId}.json`)).catch(
    (error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    },
  );
  await rename(file, join(dataDirectory, `member-removed-${memberId}.json`));
  return true;
}
