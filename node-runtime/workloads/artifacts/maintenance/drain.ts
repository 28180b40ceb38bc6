/** Moves a member's blocks to the others before it is removed. */
import { ApiProblem } from "../../../http/problem.ts";
import type { WorkloadContext } from "../../workload.ts";
import type { Topology } from "../blocks/topology.ts";
import { keys, put, read } from "../layout.ts";

/** A member stores blocks again if nobody has asked for its removal for this long. */
const drainMilliseconds = 15 * 60_000;

/** @throws ApiProblem `member-draining` until the other members have all blocks without this one; StoreError */
export async function drainMember(
  { rawStore: store, now }: Pick<WorkloadContext, "rawStore" | "now">,
  topology: Topology,
  nodeId: string,
): Promise<void> {
  const { members } = topology;
  if (members.length < 2 || !members.some((member) => member.nodeId === nodeId)) return;
  if ((await store.range({ prefix: keys.blockLists, limit: 1, keysOnly: true })).entries.length === 0) return;
  const previous = (await read(store, keys.draining(nodeId)))?.value;
  const since = previous !== undefined && previous.until > now() ? previous.since : now();
  await store.txn({ then: [put(keys.draining(nodeId), { since, until: now() + drainMilliseconds })] });
  await topology.refresh("linearizable");
  const { active, signature } = topology;
  const waiting: string[] = [];
  for (const { nodeId: other } of active) {
    if ((await read(store, keys.settled(other)))?.value !== signature) waiting.push(other);
  }
  if (waiting.length === 0 && active.length > 0) return;
  const detail = `the blocks of ${nodeId} are being copied to ${waiting.join(", ")}; repeat the request until it succeeds`;
  throw new ApiProblem("member-draining", detail, { headers: { "retry-after": "2" } });
}
