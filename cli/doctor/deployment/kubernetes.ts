/** Reaches pods through the Kubernetes API: witnesses, and members that have no usable external address. */
import { isView, probeMembers } from "@quorumkit/components/internal/provider/cluster/formation.ts";
import { nodeApi } from "@quorumkit/components/internal/provider/cluster/node-api.ts";
import {
  connectKubernetes,
  type KubernetesClient,
  loadKubeConfig,
  openForward,
} from "@quorumkit/components/internal/provider/kubernetes/connection.ts";
import { withForwards } from "@quorumkit/components/internal/provider/kubernetes/members.ts";
import * as z from "zod";
import type { Finding } from "../checks.ts";
import { describeError, type Endpoint } from "./client.ts";
import { type CheckContext, notChecked, peeringFix } from "./context.ts";
import type { DeployedCluster, DeployedStatefulSet } from "./state.ts";

const timeout = 30_000;
const accessFix = "give this host access to the Kubernetes API, with the kubeconfig and context that pulumi up uses";

/** @throws unless the API server's certificate is verified and it has this very StatefulSet */
async function connect(set: DeployedStatefulSet): Promise<KubernetesClient> {
  const { connection, namespace, statefulSet, statefulSetUid } = set;
  const api = await connectKubernetes(connection);
  if ((await loadKubeConfig(connection)).getCurrentCluster()?.skipTLSVerify === true) {
    throw new Error(`the context ${api.context} does not verify the certificate of the Kubernetes API`);
  }
  const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`;
  const live = z
    .object({ metadata: z.object({ uid: z.string() }) })
    .safeParse(await api.get(path, AbortSignal.timeout(timeout)));
  if (live.data?.metadata.uid === statefulSetUid) return api;
  throw new Error(`the context ${api.context} does not have this stack's StatefulSet ${namespace}/${statefulSet}`);
}

function probe(api: KubernetesClient, { namespace, nodes, cluster, joinToken }: DeployedStatefulSet) {
  return withForwards(api, namespace, nodes, (forwarded) =>
    probeMembers(nodeApi(cluster, joinToken), forwarded, AbortSignal.timeout(timeout)),
  );
}

/** Forwards a local port to a member, preferably a ready one. Returns a finding if that is not possible. */
export async function forwardToMember(
  { members, caCertificate, adminToken }: DeployedCluster,
  context: CheckContext,
): Promise<{ endpoint: Endpoint; pod: string; close: () => Promise<void> } | Finding> {
  const name = "Port forward";
  if (members === undefined) return notChecked(name, "the state has no members", `pulumi up --stack ${context.stack}`);
  try {
    const api = await connect(members);
    const responding = (await probe(api, members)).filter(({ response: readiness }) => readiness !== undefined);
    const chosen = responding.find(({ response: readiness }) => readiness?.ready) ?? responding[0];
    const member = members.nodes.find(({ id }) => id === chosen?.node.id);
    if (member === undefined) {
      const fix = `npx quorumkit recover --stack ${context.stack}`;
      return { name, state: "failed", found: "no member's pod responds", fix };
    }
    const { address, close } = await openForward(api, { ...member, namespace: members.namespace, pod: member.id });
    const ca = [...(caCertificate === undefined ? [] : [caCertificate]), ...context.extraCa];
    const url = `${member.secure ? "https" : "http"}://${address}`;
    return { endpoint: { url, ca, token: adminToken ?? context.adminToken }, pod: member.id, close };
  } catch (error) {
    return notChecked(name, describeError(error), accessFix);
  }
}

/** Checks a region's witness and its view of the others. `alone`: the other witnesses are not expected to exist yet. */
export async function checkWitness(witness: DeployedStatefulSet, alone: boolean): Promise<Finding> {
  const name = "Witness";
  let statuses: Awaited<ReturnType<typeof probe>>;
  try {
    statuses = await probe(await connect(witness), witness);
  } catch (error) {
    return notChecked(name, describeError(error), accessFix);
  }
  const [{ node, response: readiness, view } = { node: { id: witness.statefulSet } }] = statuses;
  if (readiness === undefined) {
    const fix = `kubectl --namespace ${witness.namespace} describe pod ${node.id}`;
    return { name, state: "failed", found: `${node.id} does not respond`, fix };
  }
  const others = isView(view) ? view.members.filter(({ id }) => id !== node.id) : [];
  const unreachable = others.filter((member) => member.unreachable).map(({ id }) => id);
  if (isView(view) && view.leader !== undefined && unreachable.length === 0) {
    return { name, state: "ok", found: `${node.id} reaches ${others.map(({ id }) => id).join(" and ")}` };
  }
  const reasons = [...readiness.reasons, ...(typeof view === "string" ? [view] : [])];
  const problem =
    unreachable.length > 0 ? `cannot reach ${unreachable.join(" and ")}` : `has no quorum: ${reasons.join("; ")}`;
  return { name, state: alone ? "warning" : "failed", found: `${node.id} ${problem}`, fix: peeringFix };
}
