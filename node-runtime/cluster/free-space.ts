/** Compacts and defragments etcd's databases so that the cluster accepts writes again. */
import { setTimeout as delay } from "node:timers/promises";
import { formatSize } from "../common/format-size.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { isCompacted } from "../store/etcd/failures.ts";

interface SpaceMember {
  readonly name: string;
  readonly client: Pick<EtcdClient, "status" | "compact" | "defragment" | "alarms" | "disarm">;
}

interface SpaceOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives one sentence per completed step. */
  readonly tell?: (text: string) => void;
  /** Called before each member. Throws to abort. */
  readonly mayGoOn?: () => void;
}

/** The alarm is disarmed only below this fraction of the quota. Above it, the alarm would fire again immediately. */
const roomShare = 0.9;
/** Defragmentation reads and rewrites the entire database. */
export const defragmentMilliseconds = 5 * 60_000;
/** etcd compacts in batches. Compaction counts as finished once no space has been freed for this long. */
const quietMilliseconds = 1_000;
const lookMilliseconds = 250;
const droppingMilliseconds = 60_000;

/**
 * Compacts, defragments one member at a time (leader last), and disarms the alarm. An unreachable member is skipped and
 * reported; repeat the operation when it is back.
 * @throws Error with instructions if too little space was freed; EtcdCallError
 */
export async function freeSpace(
  members: readonly SpaceMember[],
  { signal, tell = () => undefined, mayGoOn = () => undefined }: SpaceOptions = {},
): Promise<void> {
  const asked = await Promise.all(
    members.map(async (member) => ({ ...member, status: await member.client.status().catch(() => undefined) })),
  );
  const there = asked.flatMap(({ status, ...member }) => (status === undefined ? [] : [{ ...member, status }]));
  const silent = asked.filter(({ status }) => status === undefined).map(({ name }) => name);
  const leads = ({ status }: (typeof there)[number]): number => Number(status.header.member_id === status.leader);
  const ordered = there.sort((left, right) => leads(left) - leads(right));
  const last = ordered.at(-1);
  if (last === undefined) throw new Error(`${silent.join(", ") || "no member"} can't be reached`);
  if (last.status.leader === "0") {
    throw new Error(`the members that answer know no leader: bring ${silent.join(", ") || "the others"} back first`);
  }

  const revision = Math.max(...there.map(({ status }) => Number(status.header.revision)));
  await last.client.compact(revision, { signal }).catch((error: unknown) => {
    // Already compacted by another client.
    if (!isCompacted(error)) throw error;
  });
  tell(`revisions before ${revision} are gone`);
  for (const { name, client } of ordered) {
    mayGoOn();
    await untilDropped(client, signal);
    await client.defragment({ timeoutMilliseconds: defragmentMilliseconds, signal });
    const { dbSize, dbSizeQuota } = await client.status({ signal });
    tell(`the database of ${name} has ${formatSize(Number(dbSize))} now`);
    if (Number(dbSize) > Number(dbSizeQuota) * roomShare) {
      throw new Error(
        `the database of ${name} still has ${formatSize(Number(dbSize))} of ${formatSize(Number(dbSizeQuota))}: delete keys, or raise consensus.quota on all members, and try again`,
      );
    }
  }
  const { alarms } = await last.client.alarms({ signal });
  for (const { memberID, alarm } of alarms) {
    if (alarm === "NOSPACE") await last.client.disarm(memberID, alarm, { signal });
  }
  tell("the cluster takes writes");
  if (silent.length > 0) tell(`${silent.join(", ")} did not answer: do it again when it is back`);
}

async function untilDropped(client: SpaceMember["client"], signal: AbortSignal | undefined): Promise<void> {
  const end = performance.now() + droppingMilliseconds;
  let [least, since] = [Number.POSITIVE_INFINITY, performance.now()];
  while (performance.now() - since < quietMilliseconds && performance.now() < end) {
    const inUse = Number((await client.status({ signal })).dbSizeInUse);
    if (inUse < least) [least, since] = [inUse, performance.now()];
    await delay(lookMilliseconds, undefined, { signal });
  }
}
