/** The steps of a replacement that move data between members. They time out only without progress. */
import { setTimeout as delay } from "node:timers/promises";
import { ProgressTracker } from "@quorumkit/schema/internal/kit/progress.ts";
import {
  catchUpStallMilliseconds,
  describeBacklog,
  hasAllCopies,
  measureCatchUp,
  parseRedundancy,
  type Redundancy,
  unknownRedundancy,
} from "@quorumkit/schema/internal/redundancy.ts";
import type { NodeApiClient } from "../../../cluster/node-api-client.ts";
import { ActionError, MemberDrainingError, NotAMemberError, requestAny } from "./cluster-calls.ts";
import type { LocalNode } from "./local-node.ts";

type Caller = Pick<LocalNode, "client" | "report">;

interface MemberCopies {
  id: string;
  redundancy?: Redundancy;
}

const pollMilliseconds = 500;
const reportMilliseconds = 5_000;

/**
 * Removes a node through another member, once the others have its data.
 * @returns whether the node was a member
 * @throws ActionError
 */
export async function removeNode(caller: Caller, nodeId: string): Promise<boolean> {
  const others = caller.client.targets.filter((target) => target.nodeId !== nodeId && !target.gateway);
  const request = { method: "POST", path: "/api/v1/cluster/remove-node", body: { node_id: nodeId } } as const;
  let wasMember = true;
  const advice = `${nodeId} is still a member. If its disk is lost, start it with an empty one: it rejoins automatically`;
  await waitWhileCopying(caller, advice, async () => {
    try {
      await requestAny(caller.client, others, request);
    } catch (error) {
      if (error instanceof MemberDrainingError) return error.message.replace(/; repeat the request.*/, "");
      if (!(error instanceof NotAMemberError)) throw error;
      wasMember = false;
    }
    return undefined;
  });
  return wasMember;
}

/** @throws ActionError */
export function waitForCopies(caller: Caller, nodeId: string): Promise<void> {
  return waitWhileCopying(caller, `${nodeId} has rejoined and keeps trying: check its log`, (members) => {
    const { redundancy } = members.find(({ id }) => id === nodeId) ?? { redundancy: unknownRedundancy };
    return Promise.resolve(hasAllCopies(redundancy) ? undefined : "the new member must get its copies");
  });
}

/** @param check returns what it waits for, or undefined when it is done. A new reason counts as progress. */
async function waitWhileCopying(
  { client, report }: Caller,
  advice: string,
  check: (members: readonly MemberCopies[]) => Promise<string | undefined>,
): Promise<void> {
  const tracker = new ProgressTracker();
  let progressedAt = performance.now();
  let reportedAt = progressedAt;
  for (;;) {
    const members = await fetchCopies(client);
    const reason = await check(members);
    if (reason === undefined) return;
    const status = [reason, ...members.flatMap(({ id, redundancy }) => describeBacklog(id, redundancy) ?? [])].join(
      "; ",
    );
    const now = performance.now();
    if (tracker.advance({ ...measureCatchUp(members), [reason]: 0 }).length > 0) progressedAt = now;
    if (now - progressedAt > catchUpStallMilliseconds) {
      throw new ActionError(`no progress for ${catchUpStallMilliseconds / 1000} s: ${status}. ${advice}`);
    }
    if (now - reportedAt >= reportMilliseconds) {
      reportedAt = now;
      report(`waiting: ${status}`);
    }
    await delay(pollMilliseconds);
  }
}

/** Omits the nodes that are not ready. */
async function fetchCopies(client: NodeApiClient): Promise<MemberCopies[]> {
  const outcomes = await Promise.all(client.targets.map((target) => client.request(target, { path: "/api/v1/ready" })));
  return outcomes.flatMap((outcome) =>
    outcome.kind === "response" && outcome.body["ready"] === true
      ? [{ id: String(outcome.body["node_id"]), ...parseRedundancy(outcome.body["redundancy"]) }]
      : [],
  );
}
