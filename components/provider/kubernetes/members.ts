/** Reaches the members of a cluster in their pods. */
import * as z from "zod";
import { kubernetesMemberSchema, kubernetesMembersBeforeInputs } from "../../resources/host/inputs/kubernetes.ts";
import type { ClusterNode } from "../cluster/node-api.ts";
import type { Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { type KubernetesClient, openForward } from "./connection.ts";

export const memberInput = kubernetesMemberSchema.extend({
  /** Checksum of the config that the member must run, if relevant. */
  checksum: z.string().default(""),
});

export type Member = z.output<typeof memberInput>;

/** Runs `work` with a local address for each node, and always releases the addresses afterwards. */
export type WithNodes = <Result>(
  kubernetes: Pick<KubernetesClient, "dial">,
  namespace: string,
  members: readonly Member[],
  work: (nodes: ClusterNode[]) => Promise<Result>,
) => Promise<Result>;

export const withForwards: WithNodes = async (kubernetes, namespace, members, work) => {
  const forwards = await Promise.all(
    members.map(({ id, port }) => openForward(kubernetes, { namespace, pod: id, port })),
  );
  try {
    return await work(
      members.map(({ id, secure, checksum }, index) => ({
        id,
        address: `${secure ? "https" : "http"}://${forwards[index]?.address ?? ""}`,
        checksum,
      })),
    );
  } finally {
    await Promise.all(forwards.map(({ close }) => close()));
  }
};

const recordedNodesSchema = kubernetesMembersBeforeInputs.pick({ nodes: true });

export function getRecordedNodes(old: Properties): Omit<Member, "checksum">[] {
  // An unreadable list must not count as empty, or leaving members would be stopped without being removed.
  return old["nodes"] === undefined ? [] : readInputs(recordedNodesSchema, old).nodes;
}
