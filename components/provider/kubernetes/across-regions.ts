/** Members whose cluster has others in other regions, which an update of this one neither makes nor waits for. Pure. */
import { z } from "zod";
import { quorumOf } from "../../plan/clustered.ts";
import { isReady, isView, type Sighting } from "../cluster/formation.ts";

/** Those others, as an input. */
export const elsewhereInput = z
  .array(z.object({ id: z.string().min(1), host: z.string().min(1), ports: z.array(z.int()) }))
  .min(1)
  .optional();

export type Elsewhere = NonNullable<z.output<typeof elsewhereInput>>;

/** Whether all that a node lacks is other members: at its start, or since it has lost their majority. */
export function waitsForOthers({ node, answer }: Sighting): boolean {
  if (answer?.nodeId !== node.id) return false;
  return answer.waitingForMembers || answer.reasons.some((reason) => reason.includes("knows of no leader"));
}

/** One line with both ends and the ports: of those that the node names, else of all. */
export function describeWaiting({ node, answer }: Sighting, elsewhere: Elsewhere): string {
  const reasons = answer?.reasons ?? [];
  const named = elsewhere.filter(({ id }) => reasons.some((reason) => reason.startsWith(`waits for ${id}:`)));
  const ends = (named.length > 0 ? named : elsewhere).map(({ host, ports }) => `${host} (TCP ${ports.join(", ")})`);
  const said = reasons.map((reason) => reason.replace(/^waits for /, "")).join("; ");
  return `${node.id} waits for ${ends.join(" and ")}, and goes on by itself when they answer: ${said}`;
}

/**
 * Why the quorum can't do without a member now; undefined where it can, or where the member is of none.
 *
 * @param repaired ids of those that are brought back before it stops
 */
export function neededForQuorum(sighting: Sighting, repaired: readonly string[] = []): string | undefined {
  const { node, view } = sighting;
  if (!isReady(sighting) || waitsForOthers(sighting)) return undefined;
  if (!isView(view)) return `${node.id} does not say who votes: ${view ?? "it was not asked"}`;
  const voters = view.members.filter(({ voter }) => voter);
  const away = voters
    .filter(({ id, unreachable }) => unreachable === true && id !== node.id && !repaired.includes(id))
    .map(({ id }) => id);
  const [left, needed] = [voters.length - away.length - 1, quorumOf(voters.length)];
  if (left >= needed) return undefined;
  const missing = away.length === 0 ? "" : `; not reached: ${away.join(", ")}`;
  return `the regions can't do without ${node.id} now: ${left} of ${voters.length} would vote, and a quorum is ${needed}${missing}`;
}
