/** Decides whether a recovery is safe, and which member it keeps. Pure. */
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import { quorumSize } from "@quorumkit/components/internal/plan/clustered.ts";
import { docsPath } from "../docs.ts";
import type { MemberData, MemberStatus } from "./members.ts";

/** The requested recovery is unsafe or cannot work. The message says what to do instead. */
export class RefusalError extends Error {
  override readonly name = "RefusalError";
}

export interface QuorumRequest {
  /** The member whose data to keep. Default: the one with the newest data. */
  member?: string | undefined;
  /** Continue although a majority still has its data. */
  force?: boolean | undefined;
  /** Continue although the survivor has only some of the shards or blocks. */
  acceptPartialData?: boolean | undefined;
}

export interface QuorumPlan {
  survivor: string;
  /** False if an earlier run, or `restore-data`, has already made the survivor a single-member cluster. */
  forceSingle: boolean;
  /** Members whose data is newer than the survivor's. */
  newer: string[];
  partial?: true;
}

/** A member is ready only while it is part of a quorum. */
export function hasQuorum(members: readonly MemberStatus[]): boolean {
  return members.some(({ state }) => state === "ready");
}

/** @throws RefusalError */
export function planQuorumRecovery(members: readonly MemberData[], request: QuorumRequest): QuorumPlan {
  const recovered = members.filter(({ state }) => state === "recovered");
  const intact = members.filter((data) => data.state === "intact").sort(newestFirst);
  const clusters = Map.groupBy(intact, (data) => data.cluster_id);

  // Log positions of different clusters are not comparable.
  const isAmbiguous = recovered.length > 1 || (recovered.length === 0 && clusters.size > 1);
  if (request.member === undefined && isAmbiguous) {
    throw new RefusalError("The members have data of different clusters. Choose the data to keep with --member.");
  }
  const candidates = [...recovered, ...intact];
  const survivor = candidates.find(({ id }) => request.member === undefined || id === request.member);
  if (survivor === undefined) {
    throw new RefusalError(
      candidates.length === 0
        ? `No member has usable data. Restore a backup: ${docsPath("runbooks/procedures/complete-loss.md")}`
        : `${request.member ?? ""} has no usable data. These members do: ${listIds(candidates)}.`,
    );
  }
  if (survivor.state !== "intact") return { survivor: survivor.id, forceSingle: false, newer: [] };

  const majority = [...clusters.values()].find((group) => group.length >= quorumSize(members.length));
  if (majority !== undefined && request.force !== true) {
    throw new RefusalError(
      `A majority of the members (${listIds(majority)}) still has its data, so the quorum can return without data loss. ` +
        "Run `quorumkit recover restart`. If that does not help, run `quorumkit recover quorum --force`.",
    );
  }
  const { partial = false } = survivor;
  if (partial && request.acceptPartialData !== true) {
    throw new RefusalError(
      `${survivor.id} has only a part of the data, because replication_factor is below the number of members. ` +
        `Restore a backup (${docsPath("runbooks/procedures/complete-loss.md")}), or accept the loss of the rest with ` +
        "`quorumkit recover quorum --accept-partial-data`.",
    );
  }
  const newer = intact.filter((other) => other.cluster_id === survivor.cluster_id && newestFirst(other, survivor) < 0);
  return { survivor: survivor.id, forceSingle: true, newer: newer.map(({ id }) => id), ...(partial && { partial }) };
}

/**
 * Checks that the members which keep their data can rebuild the replaced ones.
 * @throws RefusalError
 */
export function checkReplacement(members: readonly MemberStatus[], replaced: readonly string[]): void {
  const kept = members.filter(({ id }) => !replaced.includes(id));
  const unready = kept.filter(({ view }) => view === undefined);
  if (unready.length > 0) {
    throw new RefusalError(
      `All other members must be ready, but these are not: ${listIds(unready)}. ` +
        (hasQuorum(members)
          ? "Bring them back, or replace them too."
          : "The cluster has no quorum: run `quorumkit recover` for a diagnosis."),
    );
  }
  const view = kept[0]?.view;
  if (view === undefined) throw new RefusalError("At least one member must keep its data.");
  if (kept.some((member) => member.view?.clusterId !== view.clusterId)) {
    throw new RefusalError(
      `The other members (${listIds(kept)}) belong to different clusters. Replace the whole smaller side of the split brain.`,
    );
  }
  const views = view.voters.map((id): MemberView => {
    const member = members.find((each) => each.id === id && each.view?.clusterId === view.clusterId);
    return { id, voter: true, state: member === undefined ? "unready" : "ready", redundancy: member?.redundancy };
  });
  const decision = decideStop(views, replaced, "planned");
  if (!decision.allowed) {
    throw new RefusalError(
      `Replacing ${replaced.join(", ")} is not safe now: ${decision.reason}. Nothing was changed.`,
    );
  }
  const otherSide = members.filter((member) => member.view !== undefined && member.view.clusterId !== view.clusterId);
  if (otherSide.length >= kept.length) {
    throw new RefusalError(
      `${listIds(otherSide)} are not the smaller side of the split brain. To discard them anyway, run ` +
        "`quorumkit recover stop`, then `quorumkit recover quorum --force` with the --member to keep.",
    );
  }
}

/** The next step for a cluster that is not healthy. */
export function recommend(members: readonly MemberStatus[], data: readonly MemberData[]): string {
  if (!hasQuorum(members)) {
    try {
      const { survivor } = planQuorumRecovery(data, {});
      return `The quorum is lost. Run \`quorumkit recover quorum\` to rebuild the cluster from ${survivor}.`;
    } catch (error) {
      if (error instanceof RefusalError) return `The cluster has no quorum. ${error.message}`;
      throw error;
    }
  }
  const ready = members.filter(({ view }) => view !== undefined);
  const sides = [...Map.groupBy(ready, ({ view }) => view?.clusterId).values()].sort((a, b) => b.length - a.length);
  const [largest = [], ...smaller] = sides;
  if (smaller[0]?.length === largest.length) return "Split brain without a larger side. Choose the side to keep.";
  if (smaller.length > 0) return `Split brain. ${suggestReplacement(members, smaller.flat())}`;
  const clusterId = largest[0]?.view?.clusterId;
  const unusable = data.filter(
    (each) =>
      each.state === "corrupted" ||
      (each.state === "empty" && !ready.some(({ id }) => id === each.id)) ||
      (each.state === "intact" && clusterId !== undefined && (each.cluster_id ?? clusterId) !== clusterId),
  );
  if (unusable.length > 0)
    return `The cluster has a quorum, but not all members have usable data. ${suggestReplacement(members, unusable)}`;
  return "The cluster has a quorum. Check the logs of the members that are not ready; `pulumi up` starts stopped containers.";
}

function newestFirst(left: { term: number; index: number }, right: typeof left): number {
  return right.term - left.term || right.index - left.index;
}

/** Recommends the command only if it would accept these members. */
function suggestReplacement(members: readonly MemberStatus[], replaced: readonly { id: string }[]): string {
  const ids = replaced.map(({ id }) => id);
  const command = `\`quorumkit recover replace --member ${ids.join(" ")}\``;
  try {
    checkReplacement(members, ids);
    return `Run ${command}.`;
  } catch (error) {
    if (error instanceof RefusalError) return `${command} cannot run yet. ${error.message}`;
    throw error;
  }
}

function listIds(members: readonly { id: string }[]): string {
  return members.map(({ id }) => id).join(", ");
}
