/** Moves a member's blocks to the others before it is removed. */
import { ApiProblem } from "../../../http/problem.ts";
import type { ArtifactContext } from "../context.ts";
import { decode, type DrainRecord, keys, put, read, type UploadRecord } from "../layout.ts";

/** A member stores blocks again if nobody has asked for its removal for this long. */
const drainMilliseconds = 15 * 60_000;

/** @throws ApiProblem `member-draining` until the other members have all blocks without this one; StoreError */
export async function drainMember(
  { rawStore: store, topology, settings, now }: ArtifactContext,
  nodeId: string,
): Promise<void> {
  const { members } = topology;
  const member = members.find((each) => each.nodeId === nodeId);
  if (members.length < 2 || member === undefined) return;
  const { incarnation } = member;
  // The only copy of a block that an open request has written, and not listed yet, may be on this member.
  const hasEarlierUploads = async (revision = Infinity): Promise<boolean> => {
    if (topology.required > 1) return false;
    const { entries } = await store.range({ prefix: keys.upload() });
    const activeSince = now() - 2 * settings().idleTimeout;
    return entries.some(
      (entry) => entry.createRevision < revision && decode<UploadRecord>(entry).value.touchedAt > activeSince,
    );
  };
  const { entries: lists } = await store.range({ prefix: keys.blockLists, limit: 1, keysOnly: true });
  if (lists.length === 0 && !(await hasEarlierUploads())) return;
  const marker = await store.get(keys.draining(nodeId));
  const previous = marker && decode<DrainRecord>(marker).value;
  // Changing `since` makes all members check their blocks again.
  const isCurrent =
    previous !== null &&
    previous.incarnation === incarnation &&
    previous.until > now() &&
    !(await hasEarlierUploads(marker?.createRevision));
  await store.txn({
    then: [
      put(keys.draining(nodeId), {
        incarnation,
        since: isCurrent ? previous.since : now(),
        until: now() + drainMilliseconds,
      }),
    ],
  });
  await topology.refresh("linearizable");
  const { active, membership } = topology;
  const waiting: string[] = [];
  for (const { nodeId: other, isReachable } of active) {
    if (!isReachable || (await read(store, keys.settled(other)))?.value !== membership) waiting.push(other);
  }
  if (waiting.length === 0 && active.length > 0 && topology.isDraining(nodeId)) return;
  const detail = `${waiting.join(", ")} must first confirm or copy the blocks of ${nodeId}; repeat the request until it succeeds`;
  throw new ApiProblem("member-draining", detail, { headers: { "retry-after": "2" } });
}
