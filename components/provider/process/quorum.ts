/** Checks that a cluster keeps its quorum while one member restarts. */
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { quorumSize } from "../../plan/clustered.ts";
import { peerApiAddress } from "../../plan/endpoints.ts";
import { poll } from "../core/requests.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";

/**
 * Waits until enough other members are ready to form a quorum without this one. Otherwise throws before changing anything,
 * and lists the members that are not ready and why. `config` is the running config. Members that were already restarted for
 * this change may listen at their addresses in `wanted`.
 */
export async function requireQuorumWithout(
  config: NodeConfig,
  wanted: NodeConfig,
  timeout: number,
  signal: AbortSignal,
): Promise<void> {
  const others = config.cluster.peers.filter(({ role }) => role === "member");
  if (config.node.role !== "member" || others.length === 0) return;
  const needed = quorumSize(others.length + 1);
  const deadline = Date.now() + timeout;
  const responses = await Promise.all(
    others.map(async (peer) => {
      const later = wanted.cluster.peers.find(({ id }) => id === peer.id);
      const addresses = [peerApiAddress(config, peer), ...(later === undefined ? [] : [peerApiAddress(wanted, later)])];
      const probe = async () => {
        const responses = await Promise.all(
          [...new Set(addresses)].map((address) => fetchReadiness(address, 2_000, signal)),
        );
        return (
          responses.find((answer) => answer?.nodeId === peer.id) ?? responses.find((answer) => answer !== undefined)
        );
      };
      const { seen: answer } = await poll(probe, (now) => now?.ready === true, deadline - Date.now(), signal);
      return { id: peer.id, answer: answer?.nodeId === peer.id ? answer : undefined };
    }),
  );
  const ready = responses.filter(({ answer }) => answer?.ready === true).length;
  if (ready >= needed) return;
  const missing = responses
    .filter(({ answer }) => answer?.ready !== true)
    .map(({ id, answer }) => `${id} ${describeNotReady(answer)}`);
  throw new Error(
    `cannot restart ${config.node.id}: ${ready} of ${others.length + 1} members would be ready, but a quorum needs ${needed}. ` +
      `Not ready: ${missing.join("; ")}. Nothing was changed. ` +
      "Fix: revert the changed options and run pulumi up to start the members that are down, then apply the change again.",
  );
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
