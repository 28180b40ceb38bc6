/** Requests cluster changes from any node that can apply them. */
import { engineOfNode, type NodeConfig, parseDuration } from "@quorumkit/schema";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { freeSpace } from "../../../cluster/free-space.ts";
import { createClientOpener } from "../../../cluster/membership/member-clients.ts";
import { readPeerTls } from "../../../cluster/peer-auth/peer-tls.ts";
import { otherMembers, planEtcd } from "../../../etcd/plan.ts";
import {
  getErrorDetail,
  type NodeApiClient,
  type NodeApiRequest,
  type NodeTarget,
} from "../../../cluster/node-api-client.ts";

/** An action failed. The message describes the fix. */
export class ActionError extends Error {
  override readonly name = "ActionError";
}

const changeTimeoutMilliseconds = 30_000;

/**
 * Tries each node in turn until one succeeds.
 * @throws ActionError with the last error
 */
export async function requestAny(
  client: NodeApiClient,
  targets: readonly NodeTarget[],
  request: NodeApiRequest,
): Promise<Record<string, unknown>> {
  let last = "no other node is reachable";
  for (const target of targets) {
    const outcome = await client.request(target, {
      ...request,
      peers: true,
      timeoutMilliseconds: changeTimeoutMilliseconds,
    });
    if (outcome.kind === "response" && outcome.status < 300) return outcome.body;
    const detail = outcome.kind === "failure" ? outcome.detail : getErrorDetail(outcome);
    last = `${target.nodeId ?? target.url}: ${detail}`;
    // Every other node would give the same response.
    if (outcome.kind === "response" && outcome.body["code"] === "not-a-member") throw new NotAMemberError(last);
    if (outcome.kind === "response" && outcome.body["code"] === "member-draining")
      throw new MemberDrainingError(detail);
  }
  throw new ActionError(last);
}

export class NotAMemberError extends ActionError {}
export class MemberDrainingError extends ActionError {}

/** @throws ActionError */
export async function moveLeadership(client: NodeApiClient, to: string | undefined): Promise<void> {
  const targets = client.targets.filter(({ gateway }) => !gateway);
  const request = { method: "POST", path: "/api/v1/cluster/transfer-leadership", body: { target_node: to } } as const;
  await requestAny(client, targets, request);
}

/**
 * Reclaims space in the databases of all listed members and disarms the alarm.
 * @throws ActionError
 */
export async function freeEngineSpace(config: NodeConfig, onProgress: (text: string) => void): Promise<void> {
  if (engineOfNode(config) !== "etcd" || config.consensus.mode === "external") {
    throw new ActionError("the cluster has no managed etcd, so there is no space to free");
  }
  const open = await createClientFactory(config);
  const { localUrl } = planEtcd(config, { initialCluster: [], state: "existing" });
  const own = config.node.role === "member" ? [localUrl] : [];
  const all = open([...own, ...otherMembers(config).map(({ url }) => url)]);
  const opened = [all];
  try {
    const { members } = await all.memberList(false);
    const found = members.map(({ name, clientURLs }) => {
      const client = open(name === config.node.id ? [localUrl] : clientURLs);
      opened.push(client);
      return { name, client };
    });
    await freeSpace(found, { onProgress });
  } catch (error) {
    throw new ActionError(getErrorMessage(error), { cause: error });
  } finally {
    for (const client of opened) client.close();
  }
}

async function createClientFactory(config: NodeConfig): Promise<ReturnType<typeof createClientOpener>> {
  const { ca: [ca] = [], cert, key } = await readPeerTls(config);
  const tls =
    config.p2p.tls.enabled && cert !== undefined && key !== undefined
      ? { cert, key, ...(ca === undefined ? {} : { ca }) }
      : undefined;
  return createClientOpener(() => tls, parseDuration(config.consensus.requestTimeout));
}
