/** Compacts and defragments etcd's databases so that the cluster accepts writes again. */
import { setTimeout as delay } from "node:timers/promises";
import { formatSize } from "../common/format-size.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { isCompacted } from "../store/etcd/failures.ts";

interface FreeSpaceMember {
  readonly name: string;
  readonly client: Pick<EtcdClient, "status" | "compact" | "defragment" | "alarms" | "disarmAlarm">;
}

interface FreeSpaceOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives one sentence per completed step. */
  readonly onProgress?: (text: string) => void;
  /** Called before each member. Throws to abort. */
  readonly assertMayContinue?: () => void;
}

/** The alarm is disarmed only below this fraction of the quota. Above it, the alarm would fire again immediately. */
const maxQuotaRatioToDisarm = 0.95;
/** Defragmentation reads and rewrites the entire database. This allows 6 MB/s for the largest. */
export const defragmentTimeoutMilliseconds = 30 * 60_000;
/** etcd compacts in batches. Compaction counts as finished once no space has been freed for this long. */
const settleMilliseconds = 1_000;
const pollIntervalMilliseconds = 250;
const compactionTimeoutMilliseconds = 60_000;

/**
 * Compacts, defragments one member at a time (leader last), and disarms the alarm. An unreachable member is skipped and
 * reported; repeat the operation when it is back.
 * @throws Error with instructions if too little space was freed; GrpcError
 */
export async function freeSpace(
  members: readonly FreeSpaceMember[],
  { signal, onProgress = () => undefined, assertMayContinue = () => undefined }: FreeSpaceOptions = {},
): Promise<void> {
  const queried = await Promise.all(
    members.map(async (member) => ({ ...member, status: await member.client.status().catch(() => undefined) })),
  );
  const reachable = queried.flatMap(({ status, ...member }) => (status === undefined ? [] : [{ ...member, status }]));
  const unreachable = queried.filter(({ status }) => status === undefined).map(({ name }) => name);
  const leaderRank = ({ status }: (typeof reachable)[number]): number =>
    Number(status.header.member_id === status.leader);
  const ordered = reachable.sort((left, right) => leaderRank(left) - leaderRank(right));
  const last = ordered.at(-1);
  if (last === undefined) throw new Error(`cannot reach ${unreachable.join(", ") || "any member"}`);
  if (last.status.leader === "0") {
    throw new Error(`the reachable members have no leader: bring ${unreachable.join(", ") || "the others"} back first`);
  }

  const revision = Math.max(...reachable.map(({ status }) => Number(status.header.revision)));
  await last.client.compact(revision, { signal }).catch((error: unknown) => {
    // Already compacted by another client.
    if (!isCompacted(error)) throw error;
  });
  onProgress(`compacted revisions before ${revision}`);
  for (const { name, client } of ordered) {
    assertMayContinue();
    await waitForCompaction(client, signal);
    await client.defragment({ timeoutMilliseconds: defragmentTimeoutMilliseconds, signal });
    const { dbSize, dbSizeQuota } = await client.status({ signal });
    onProgress(`defragmented ${name}: its database is now ${formatSize(Number(dbSize))}`);
    if (Number(dbSize) > Number(dbSizeQuota) * maxQuotaRatioToDisarm) {
      throw new Error(
        `the database of ${name} still uses ${formatSize(Number(dbSize))} of ${formatSize(Number(dbSizeQuota))}: delete keys or raise consensus.quota on all members, then retry`,
      );
    }
  }
  const { alarms } = await last.client.alarms({ signal });
  for (const { memberID, alarm } of alarms) {
    if (alarm === "NOSPACE") await last.client.disarmAlarm(memberID, alarm, { signal });
  }
  onProgress("the cluster accepts writes");
  if (unreachable.length > 0)
    onProgress(`${unreachable.join(", ")} did not respond: run free-space again when all members are back`);
}

async function waitForCompaction(client: FreeSpaceMember["client"], signal: AbortSignal | undefined): Promise<void> {
  const deadline = performance.now() + compactionTimeoutMilliseconds;
  let minInUse = Number.POSITIVE_INFINITY;
  let since = performance.now();
  while (performance.now() - since < settleMilliseconds && performance.now() < deadline) {
    const inUse = Number((await client.status({ signal })).dbSizeInUse);
    if (inUse < minInUse) {
      minInUse = inUse;
      since = performance.now();
    }
    await delay(pollIntervalMilliseconds, undefined, { signal });
  }
}
